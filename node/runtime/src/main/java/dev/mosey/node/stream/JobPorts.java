package dev.mosey.node.stream;

import dev.mosey.node.stream.BlobConnectionPool.Duplex;
import dev.mosey.protocol.attach.TcpSocket;
import dev.mosey.protocol.attach.Tunnel;
import dev.mosey.protocol.attach.WindowedTunnel;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.Inet4Address;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.Socket;
import java.util.List;
import java.util.function.Predicate;

/**
 * Connects to the TCP ports of attached programs on any node, but never to another program's. For a
 * remote program it sends {@code ATTACH PORTS ID}, or {@code ATTACH PORT:N ID} for a {@link
 * Tunnel}. Older hosts refuse both. Blocks.
 */
public final class JobPorts {
  static final String COMMAND = AttachedStreams.COMMAND + "PORT";
  private static final int CONNECT_TIMEOUT_MILLIS = 5_000;
  private static final InetAddress IPV4_LOOPBACK = InetAddress.ofLiteral("127.0.0.1");
  private static final InetAddress IPV6_LOOPBACK = InetAddress.ofLiteral("::1");

  /** A listening socket. By its inode, a client recognizes a socket of its own machine. */
  public record Listener(int port, long inode) {}

  private final Predicate<NodeName> isSelf;
  private final Attachments attachments;
  private final BlobFetcher fetcher;

  JobPorts(Predicate<NodeName> isSelf, Attachments attachments, BlobFetcher fetcher) {
    this.isSelf = isSelf;
    this.attachments = attachments;
    this.fetcher = fetcher;
  }

  /** Returns null if the host is too old. */
  public List<Listener> list(NodeName host, ProcessId id) throws IOException, InterruptedException {
    if (isSelf.test(host)) {
      return listeners(attachments, id);
    }
    try (Duplex connection = fetcher.open(host, COMMAND + "S " + id)) {
      return connection == null
          ? null
          : List.of(Json.MAPPER.readValue(connection.in(), Listener[].class));
    }
  }

  /** Returns null if the program does not listen on the port. */
  public Tunnel open(NodeName host, ProcessId id, int port)
      throws IOException, InterruptedException {
    if (isSelf.test(host)) {
      return connect(attachments, id, port);
    }
    Duplex connection = fetcher.open(host, COMMAND + ":" + port + " " + id);
    return connection == null
        ? null
        : new Tunnel.Remote(connection.socket(), connection.in(), connection.out());
  }

  static void serve(Attachments attachments, String line, InputStream in, OutputStream out)
      throws IOException, InterruptedException {
    String[] fields = line.substring(COMMAND.length()).split(" ");
    ProcessId id = ProcessId.parse(fields[1]);
    if (fields[0].equals("S")) {
      BlobServer.send(out, "OK");
      out.write(Json.bytes(listeners(attachments, id)));
      out.flush();
      return;
    }
    try (Tunnel tunnel = connect(attachments, id, Integer.parseInt(fields[0].substring(1)))) {
      BlobServer.send(out, tunnel == null ? "NO not listening" : "OK");
      if (tunnel != null) {
        tunnel.relay(in, out);
      }
    }
  }

  private static List<TcpSocket> sockets(Attachments attachments, ProcessId id)
      throws IOException, InterruptedException {
    Attachment attachment = attachments.await(id, 0);
    return attachment == null ? List.of() : attachment.listeningSockets();
  }

  private static List<Listener> listeners(Attachments attachments, ProcessId id)
      throws IOException, InterruptedException {
    return sockets(attachments, id).stream()
        .map(socket -> new Listener(socket.local().getPort(), socket.inode()))
        .toList();
  }

  private static Tunnel connect(Attachments attachments, ProcessId id, int port)
      throws IOException, InterruptedException {
    for (TcpSocket listener : sockets(attachments, id)) {
      if (listener.local().getPort() == port) {
        return new WindowedTunnel(connect(listener.local()));
      }
    }
    return null;
  }

  /**
   * A socket on {@code ::} normally accepts IPv4 too, which helps on a host without {@code ::1}.
   */
  static Socket connect(InetSocketAddress listener) throws IOException {
    if (!listener.getAddress().isAnyLocalAddress()) {
      return connect(listener.getAddress(), listener.getPort());
    }
    if (listener.getAddress() instanceof Inet6Address
        && NetworkInterface.getByInetAddress(IPV6_LOOPBACK) != null) {
      return connect(IPV6_LOOPBACK, listener.getPort());
    }
    if (listener.getAddress() instanceof Inet6Address && hasIpv4Listener(listener.getPort())) {
      throw new ConnectException("it accepts only IPv6, and the host lacks the address ::1");
    }
    return connect(IPV4_LOOPBACK, listener.getPort());
  }

  /** Another program can have the IPv4 port of a socket that accepts only IPv6. */
  private static boolean hasIpv4Listener(int port) throws IOException {
    return TcpSocket.read(TcpSocket.TABLES).stream()
        .filter(socket -> socket.listens() && socket.local().getPort() == port)
        .anyMatch(socket -> socket.local().getAddress() instanceof Inet4Address);
  }

  private static Socket connect(InetAddress address, int port) throws IOException {
    Socket socket = new Socket();
    socket.connect(new InetSocketAddress(address, port), CONNECT_TIMEOUT_MILLIS);
    return socket;
  }
}
