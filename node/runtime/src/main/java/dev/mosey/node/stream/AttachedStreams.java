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

  private final Predicate<NodeName> isSelf;
  private final Attachments attachments;
  private final AttachConnections connections;
  private final JobPorts ports;

  /**
   * Creates an instance that connects on demand.
   *
   * @param isSelf tests whether a name refers to this node
   * @param attachments the attached programs on this node
   * @param fetcher connects to other nodes
   */
  public AttachedStreams(Predicate<NodeName> isSelf, Attachments attachments, BlobFetcher fetcher) {
    this.isSelf = isSelf;
    this.attachments = attachments;
    this.connections = new AttachConnections((host, line) -> fetcher.open(host, line));
    this.ports = new JobPorts(isSelf, attachments, fetcher);
  }

  public JobPorts ports() {
    return ports;
  }

  /**
   * Sends a program's output to its client. Blocks until the program exits or either side
   * disconnects.
   *
   * @param waitMillis how long the host waits for the program to start
   * @param stdoutOffset the stdout bytes that the client already has
   * @param stderrOffset the stderr bytes that the client already has
   * @return false if the program was not found
   * @throws IOException if the connection to the host or the client breaks
   */
  public boolean streamOutput(
      NodeName host,
      ProcessId id,
      long waitMillis,
      long stdoutOffset,
      long stderrOffset,
      OutputStream out)
      throws IOException, InterruptedException {
    if (isSelf.test(host)) {
      return attachments.streamOutput(id, waitMillis, stdoutOffset, stderrOffset, out);
    }
    String line =
        COMMAND + "OUT " + id + " " + waitMillis + " " + stdoutOffset + " " + stderrOffset;
    try (AttachConnections.Exchange connection = open(host, line)) {
      if (connection == null) {
        return false;
      }
      connection.receive(out);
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
  public boolean streamInput(NodeName host, ProcessId id, long waitMillis, InputStream in)
      throws IOException, InterruptedException {
    if (isSelf.test(host)) {
      return attachments.streamInput(id, waitMillis, in);
    }
    try (AttachConnections.Exchange connection =
        open(host, COMMAND + "IN " + id + " " + waitMillis)) {
      if (connection == null) {
        return false;
      }
      connection.send(in);
      return true;
    }
  }

  /** Throws a distinct exception type, so that callers know that no stream data was consumed. */
  private AttachConnections.Exchange open(NodeName host, String line) throws StreamException {
    try {
      return connections.open(host, line);
    } catch (IOException e) {
      throw StreamException.retriable("node " + host + " is unreachable: " + e.getMessage(), e);
    }
  }

  /** Serves another node's connection, given its ATTACH line. */
  static void serve(Attachments attachments, String line, InputStream in, OutputStream out)
      throws IOException, InterruptedException {
    if (line.startsWith(JobPorts.COMMAND)) {
      JobPorts.serve(attachments, line, in, out);
      return;
    }
    if (!line.equals(AttachConnections.SESSION)) {
      serveStream(attachments, line, in, out, /* isDelimited= */ false);
      return;
    }
    BlobServer.send(out, "OK");
    for (String next = BlobServer.readLine(in); next != null; next = BlobServer.readLine(in)) {
      serveStream(attachments, next, in, out, /* isDelimited= */ true);
    }
  }

  private static void serveStream(
      Attachments attachments, String line, InputStream in, OutputStream out, boolean isDelimited)
      throws IOException, InterruptedException {
    String[] fields = line.split(" ");
    try {
      ProcessId id = ProcessId.parse(fields[2]);
      Attachment attachment = attachments.await(id, Math.min(Long.parseLong(fields[3]), 10_000));
      if (attachment == null) {
        BlobServer.send(out, "NO not found");
        return;
      }
      BlobServer.send(out, "OK");
      if (fields[1].equals("IN")) {
        Attachments.forwardFrames(attachment, isDelimited ? new DelimitedStreams.Receiver(in) : in);
      } else if (isDelimited) {
        DelimitedStreams.Sender sender = new DelimitedStreams.Sender(out);
        attachment.streamOutput(Long.parseLong(fields[4]), Long.parseLong(fields[5]), sender);
        sender.finish();
      } else {
        attachment.streamOutput(Long.parseLong(fields[4]), Long.parseLong(fields[5]), out);
      }
    } catch (IllegalArgumentException | ArrayIndexOutOfBoundsException e) {
      BlobServer.send(out, "NO malformed ATTACH request");
      throw new IOException("malformed ATTACH request", e);
    }
  }
}
