package dev.mosey.node.stream;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import java.util.List;

/**
 * What the next daemon of this node needs to go on with the streams.
 *
 * @param id whose they are
 * @param output what the client has not acknowledged, in the order of its arrival
 * @param stdout how much of it there was in all
 * @param stderr the same
 * @param input what the program has not been given
 * @param inputReceived how much there was in all
 * @param inputEnds whether that is all that will come
 * @param inputEnded whether the program was told so
 * @param terminal whether its streams are a terminal
 * @param readsItself whether its standard input is its client's own
 * @param stops how often it has stopped
 * @param detached whether it goes on without a client
 * @param unread whether nobody will come for its output any more
 * @param exit how it has ended, or null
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
    Exit exit) {
  /** The same for a program that goes on with a new pipe, whose end it has not been told. */
  public StreamHandoverState elsewhere() {
    return new StreamHandoverState(
        id,
        output,
        stdout,
        stderr,
        input,
        inputReceived,
        inputEnds,
        false,
        terminal,
        readsItself,
        stops,
        detached,
        unread,
        exit);
  }

  /**
   * A part of what the program wrote.
   *
   * @param stream 0 = stdout, 1 = stderr
   * @param offset of its first byte
   * @param bytes at least one
   */
  public record Chunk(int stream, long offset, byte[] bytes) {
    long end() {
      return offset + bytes.length;
    }
  }
}
