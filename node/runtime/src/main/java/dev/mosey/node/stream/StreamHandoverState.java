package dev.mosey.node.stream;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import java.util.List;

/**
 * The state needed to resume an attached program's streams after a daemon handover or a migration.
 *
 * @param id the task
 * @param output the unacknowledged output, in order of arrival
 * @param stdout the total bytes written to stdout
 * @param stderr the total bytes written to stderr
 * @param input the input not yet delivered to the program
 * @param inputReceived the total input bytes received
 * @param inputEnds true if the client has sent EOF
 * @param inputEnded true if EOF has been delivered to the program
 * @param terminal true if the streams are a terminal
 * @param readsItself true if the program reads its client's stdin directly
 * @param stops how many times the program has stopped
 * @param detached true if the program may keep running without a client
 * @param unread true if output is discarded because the client is gone
 * @param exit the exit status, or null
 * @param lastSignalId the ID of the last signal accepted from a client, or 0
 */
public record StreamHandoverState(
    ProcessId id,
    List<Chunk> output,
    long stdout,
    long stderr,
    List<byte[]> input,
    long inputReceived,
    boolean inputEnds,
    boolean inputEnded,
    boolean terminal,
    boolean readsItself,
    long stops,
    boolean detached,
    boolean unread,
    Exit exit,
    long lastSignalId) {
  /** Returns a copy for a restored program, whose new stdin pipe has not received EOF yet. */
  public StreamHandoverState withEofUndelivered() {
    return new StreamHandoverState(
        id,
        output,
        stdout,
        stderr,
        input,
        inputReceived,
        inputEnds,
        /* inputEnded= */ false,
        terminal,
        readsItself,
        stops,
        detached,
        unread,
        exit,
        lastSignalId);
  }

  /**
   * A piece of the program's output.
   *
   * @param stream 0 for stdout, 1 for stderr
   * @param offset the stream offset of the first byte
   * @param bytes the data; never empty
   */
  public record Chunk(int stream, long offset, byte[] bytes) {
    long end() {
      return offset + bytes.length;
    }
  }
}
