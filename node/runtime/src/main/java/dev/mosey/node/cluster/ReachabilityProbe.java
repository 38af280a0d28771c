package dev.mosey.node.cluster;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.protocol.wire.Envelope;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.security.cert.CertificateException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delivers a hello over a direct connection to a node's cluster port, for nodes that Pekko remoting
 * cannot reach. This covers two cases. Two clusters that removed each other have no other contact,
 * because Pekko drops traffic from a removed node until one side restarts its actor system. Also, a
 * firewall may block one direction, so the receiver tests the reverse route and accepts the hello
 * only if that is open, as joining requires.
 */
final class ReachabilityProbe {
  /** The first byte of a probe connection. */
  static final byte MARKER = 'H';

  private static final Logger LOG = LoggerFactory.getLogger(ReachabilityProbe.class);
  private static final int CONNECT_TIMEOUT_MILLIS = TimeFactor.scale(3_000);
  private static final int READ_TIMEOUT_MILLIS = TimeFactor.scale(10_000);
  private static final int HELLO_BYTES_MAX = 256 * 1024;

  private final Supplier<SSLContext> sslContext;
  private volatile BiConsumer<String, Envelope> helloListener = (address, hello) -> {};

  private volatile Consumer<String> keyMismatchListener = address -> {};

  ReachabilityProbe(Supplier<SSLContext> sslContext) {
    this.sslContext = sslContext;
  }

  /**
   * The result of a probe.
   *
   * @param forwardError the error in reaching the peer, or null
   * @param reverseError the peer's error in reaching this node, or null
   * @param peerAlive true if the peer accepted a connection on its cluster port or, failing that,
   *     its HTTP port
   */
  record Result(String forwardError, String reverseError, boolean peerAlive) {
    static final Result OPEN = new Result(null, null, true);

    static Result forwardBlocked(String error, boolean peerAlive) {
      return new Result(error, null, peerAlive);
    }

    static Result reverseBlocked(String error) {
      return new Result(null, error, true);
    }
  }

  /**
   * Sets the listener that receives each hello delivered by a probe, with the sender's HOST:PORT.
   */
  void onHello(BiConsumer<String, Envelope> listener) {
    helloListener = listener;
  }

  /** Sets the listener that receives the HOST:PORT of a probed node that has a different key. */
  void onKeyMismatch(Consumer<String> listener) {
    keyMismatchListener = listener;
  }

  /**
   * Probes a node, blocking for at most several seconds.
   *
   * @param selfAddress this node's HOST:PORT
   * @param address the peer's HOST:PORT
   * @param httpUrl the peer's HTTP URL, or null if unknown
   */
  Result send(String selfAddress, Envelope hello, String address, String httpUrl) {
    try (Socket plainSocket = new Socket()) {
      try {
        connect(plainSocket, address);
      } catch (IOException | IllegalArgumentException e) {
        return Result.forwardBlocked(String.valueOf(e.getMessage()), isHttpReachable(httpUrl));
      }
      plainSocket.getOutputStream().write(MARKER);
      try (SSLSocket socket =
          (SSLSocket)
              sslContext.get().getSocketFactory().createSocket(plainSocket, address, 0, true)) {
        byte[] bytes = WireCodec.encode(hello);
        DataOutputStream out = new DataOutputStream(socket.getOutputStream());
        out.writeUTF(selfAddress);
        out.writeInt(bytes.length);
        out.write(bytes);
        out.flush();
        String reverseError = new DataInputStream(socket.getInputStream()).readUTF();
        return reverseError.isEmpty() ? Result.OPEN : Result.reverseBlocked(reverseError);
      }
    } catch (IOException e) {
      if (e.getCause() instanceof CertificateException) {
        keyMismatchListener.accept(address);
      }
      // The peer runs an older version or has a different key, but the route to it is open.
      LOG.debug("event=visit-ended address={} reason=\"{}\"", address, e.getMessage());
      return Result.OPEN;
    }
  }

  /** True if a node with the cluster key listens at the address. Blocks for several seconds. */
  boolean hasClusterKey(NodeAddress address) {
    try (Socket plainSocket = new Socket()) {
      connect(plainSocket, address.toString());
      plainSocket.getOutputStream().write(MARKER);
      try (SSLSocket socket =
          (SSLSocket)
              sslContext
                  .get()
                  .getSocketFactory()
                  .createSocket(plainSocket, address.toString(), 0, true)) {
        socket.startHandshake();
        return true;
      }
    } catch (IOException e) {
      return false;
    }
  }

  /** Asynchronously handles an incoming probe whose marker byte has been read. */
  void serve(Socket socket) {
    Thread.ofVirtual().name("node-visitor").start(() -> receive(socket));
  }

  private void receive(Socket plainSocket) {
    try (plainSocket;
        SSLSocket socket =
            (SSLSocket) sslContext.get().getSocketFactory().createSocket(plainSocket, null, true)) {
      socket.setSSLParameters(ClusterKey.configureServer(socket.getSSLParameters()));
      plainSocket.setSoTimeout(READ_TIMEOUT_MILLIS);
      DataInputStream in = new DataInputStream(socket.getInputStream());
      String sender = in.readUTF();
      int length = in.readInt();
      if (length < 0 || length > HELLO_BYTES_MAX) {
        throw new IOException("invalid hello length: " + length + " bytes");
      }
      Envelope hello = WireCodec.decode(in.readNBytes(length));
      String reverseError = connectError(sender);
      new DataOutputStream(socket.getOutputStream())
          .writeUTF(reverseError == null ? "" : reverseError);
      if (reverseError == null) {
        helloListener.accept(sender, hello);
      }
    } catch (IOException e) {
      LOG.debug("event=visitor-gone reason=\"{}\"", e.getMessage());
    }
  }

  /** Tries to connect to the address, and returns the error message or null on success. */
  static String connectError(String address) {
    try (Socket probe = new Socket()) {
      connect(probe, address);
      return null;
    } catch (IOException | IllegalArgumentException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private static void connect(Socket socket, String address) throws IOException {
    NodeAddress nodeAddress = NodeAddress.parse(address);
    socket.connect(
        new InetSocketAddress(nodeAddress.host(), nodeAddress.port()), CONNECT_TIMEOUT_MILLIS);
    socket.setSoTimeout(READ_TIMEOUT_MILLIS);
  }

  private static boolean isHttpReachable(String httpUrl) {
    return httpUrl != null && connectError(URI.create(httpUrl).getAuthority()) == null;
  }
}
