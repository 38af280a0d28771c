package dev.mosey.node.stream;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.function.Predicate;

/**
 * Connects clients to the streams of attached programs on any node. For a remote program it sends
 * {@code ATTACH OUT ID WAIT-MS STDOUT STDERR} or {@code ATTACH IN ID WAIT-MS} to the host. After
 * the reply {@code OK}, the connection carries frames in that one direction, which are relayed
 * without parsing.
 */
public final class AttachedStreams {
  static final String COMMAND = "ATTACH ";

  private static final int BUFFER_BYTES = 256 * 1024;

  private final Predicate<NodeName> isSelf;
  private final Attachments here;
  private final BlobFetcher elsewhere;

  /**
   * Creates an instance that connects on demand.
   *
   * @param isSelf tests whether a name refers to this node
   * @param here the attached programs on this node
   * @param elsewhere connects to other nodes
   */
  public AttachedStreams(Predicate<NodeName> isSelf, Attachments here, BlobFetcher elsewhere) {
    this.isSelf = isSelf;
    this.here = here;
    this.elsewhere = elsewhere;
  }

  /**
   * Sends a program's output to its client. Blocks until the program exits or either side
   * disconnects.
   *
   * @param waitMillis how long the host waits for the program to start
   * @param stdout the stdout bytes that the client already has
   * @param stderr the stderr bytes that the client already has
   * @return false if the program was not found
   * @throws IOException if the connection to the host or the client breaks
   */
  public boolean output(
      NodeName host, ProcessId id, long waitMillis, long stdout, long stderr, OutputStream to)
      throws IOException, InterruptedException {
    if (isSelf.test(host)) {
      return here.output(id, waitMillis, stdout, stderr, to);
    }
    String line = COMMAND + "OUT " + id + " " + waitMillis + " " + stdout + " " + stderr;
    try (BlobConnectionPool.Duplex link = open(host, line)) {
      if (link == null) {
        return false;
      }
      copy(link.in(), to);
      return true;
    }
  }

  /**
   * Forwards a client's input to a program. Blocks until either side disconnects.
   *
   * @param waitMillis how long the host waits for the program to start
   * @return false if the program was not found
   * @throws IOException if a connection breaks
   */
  public boolean input(NodeName host, ProcessId id, long waitMillis, InputStream from)
      throws IOException, InterruptedException {
    if (isSelf.test(host)) {
      return here.input(id, waitMillis, from);
    }
    try (BlobConnectionPool.Duplex link = open(host, COMMAND + "IN " + id + " " + waitMillis)) {
      if (link == null) {
        return false;
      }
      copy(from, link.out());
      return true;
    }
  }

  /** Throws a distinct exception type, so that callers know that no stream data was consumed. */
  private BlobConnectionPool.Duplex open(NodeName host, String line) throws StreamException {
    try {
      return elsewhere.open(host, line);
    } catch (IOException failed) {
      throw new StreamException(
          "node " + host + " is unreachable: " + failed.getMessage(), false, failed);
    }
  }

  private static void copy(InputStream from, OutputStream to) throws IOException {
    byte[] bytes = new byte[BUFFER_BYTES];
    for (int count = from.read(bytes); count >= 0; count = from.read(bytes)) {
      to.write(bytes, 0, count);
      to.flush();
    }
  }

  /** Serves another node's connection, given its ATTACH line. */
  static void serve(Attachments here, String line, InputStream in, OutputStream out)
      throws IOException, InterruptedException {
    String[] words = line.split(" ");
    try {
      ProcessId id = ProcessId.parse(words[2]);
      Attachment attachment = here.await(id, Math.min(Long.parseLong(words[3]), 10_000));
      if (attachment == null) {
        BlobServer.send(out, "NO not found");
        return;
      }
      BlobServer.send(out, "OK");
      if (words[1].equals("IN")) {
        Attachments.feed(attachment, in);
      } else {
        attachment.follow(Long.parseLong(words[4]), Long.parseLong(words[5]), out);
      }
    } catch (IllegalArgumentException | ArrayIndexOutOfBoundsException malformed) {
      BlobServer.send(out, "NO malformed ATTACH request");
    }
  }
}
