package dev.mosey.node.stream;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.function.Predicate;

/**
 * The streams of attached programs wherever they run. To another node goes the line {@code ATTACH
 * OUT ID WAIT-MS STDOUT STDERR} or {@code ATTACH IN ID WAIT-MS}; after {@code OK} the connection
 * carries frames in that one direction, which nobody in between looks into.
 */
public final class AttachedStreams {
  static final String COMMAND = "ATTACH ";

  private static final int BUFFER_BYTES = 256 * 1024;

  private final Predicate<NodeName> isSelf;
  private final Attachments here;
  private final BlobFetcher elsewhere;

  /**
   * Nothing is connected yet.
   *
   * @param isSelf whether it is this node
   * @param here the programs of this node
   * @param elsewhere connects to other nodes
   */
  public AttachedStreams(Predicate<NodeName> isSelf, Attachments here, BlobFetcher elsewhere) {
    this.isSelf = isSelf;
    this.here = here;
    this.elsewhere = elsewhere;
  }

  /**
   * Sends the output of a program to its client, until it has ended, its host or the client is
   * gone. Blocks.
   *
   * @param waitMillis how long its host waits for it to start there
   * @param stdout how much of it the client has
   * @param stderr how much of it the client has
   * @return whether it is there at all
   * @throws IOException when the connection to its host or to the client breaks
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
   * Gives a program what its client sends, until that leaves or its host is gone. Blocks.
   *
   * @param waitMillis how long its host waits for it to start there
   * @return whether it is there at all
   * @throws IOException when a connection breaks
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

  /** Fails in a way of its own, for nothing of a stream has been used up yet. */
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

  /** Serves a connection of another node, whose first line this is. */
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
