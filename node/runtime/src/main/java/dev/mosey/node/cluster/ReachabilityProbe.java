package dev.mosey.node.cluster;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.wire.Envelope;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.util.function.BiConsumer;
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
  static final byte MARK = 'H';

  private static final Logger LOG = LoggerFactory.getLogger(ReachabilityProbe.class);
  private static final int CONNECT_MILLIS = 3_000;
  private static final int SILENCE_MILLIS = 10_000;
  private static final int BYTES_MOST = 256 * 1024;

  private final Supplier<SSLContext> key;
  private volatile BiConsumer<String, Envelope> hellos = (address, hello) -> {};

  ReachabilityProbe(Supplier<SSLContext> key) {
    this.key = key;
  }

  /**
   * The result of a probe.
   *
   * @param there the error in reaching the peer, or null
   * @param back the peer's error in reaching this node, or null
   * @param lives true if the peer accepted a connection on its cluster port or, failing that, its
   *     HTTP port
   */
  record Visit(String there, String back, boolean lives) {}

  /**
   * Sets the listener that receives each hello delivered by a probe, with the sender's HOST:PORT.
   */
  void onHello(BiConsumer<String, Envelope> listener) {
    hellos = listener;
  }

  /**
   * Probes a node, blocking for at most several seconds.
   *
   * @param own this node's HOST:PORT
   * @param address the peer's HOST:PORT
   * @param httpUrl the peer's HTTP URL, or null if unknown
   */
  Visit visit(String own, Envelope hello, String address, String httpUrl) {
    try (Socket plain = new Socket()) {
      try {
        connect(plain, address);
      } catch (IOException | IllegalArgumentException blocked) {
        return new Visit(String.valueOf(blocked.getMessage()), null, lives(httpUrl));
      }
      plain.getOutputStream().write(MARK);
      try (SSLSocket socket =
          (SSLSocket) key.get().getSocketFactory().createSocket(plain, address, 0, true)) {
        byte[] bytes = WireCodec.encode(hello);
        DataOutputStream out = new DataOutputStream(socket.getOutputStream());
        out.writeUTF(own);
        out.writeInt(bytes.length);
        out.write(bytes);
        out.flush();
        String back = new DataInputStream(socket.getInputStream()).readUTF();
        return new Visit(null, back.isEmpty() ? null : back, true);
      }
    } catch (IOException notUnderstood) {
      // The peer runs an older version or has a different key, but the route to it is open.
      LOG.debug("event=visit-ended address={} reason=\"{}\"", address, notUnderstood.getMessage());
      return new Visit(null, null, true);
    }
  }

  /** Asynchronously handles an incoming probe whose marker byte has been read. */
  void serve(Socket visitor) {
    Thread.ofVirtual().name("node-visitor").start(() -> receive(visitor));
  }

  private void receive(Socket plain) {
    try (plain;
        SSLSocket socket =
            (SSLSocket) key.get().getSocketFactory().createSocket(plain, null, true)) {
      socket.setSSLParameters(ClusterKey.serving(socket.getSSLParameters()));
      plain.setSoTimeout(SILENCE_MILLIS);
      DataInputStream in = new DataInputStream(socket.getInputStream());
      String sender = in.readUTF();
      int length = in.readInt();
      if (length < 0 || length > BYTES_MOST) {
        throw new IOException("invalid greeting length: " + length + " bytes");
      }
      Envelope hello = WireCodec.decode(in.readNBytes(length));
      String back = blocked(sender);
      new DataOutputStream(socket.getOutputStream()).writeUTF(back == null ? "" : back);
      if (back == null) {
        hellos.accept(sender, hello);
      }
    } catch (IOException gone) {
      LOG.debug("event=visitor-gone reason=\"{}\"", gone.getMessage());
    }
  }

  /** Tries to connect to the address, and returns the error message or null on success. */
  private static String blocked(String address) {
    try (Socket probe = new Socket()) {
      connect(probe, address);
      return null;
    } catch (IOException | IllegalArgumentException failed) {
      return String.valueOf(failed.getMessage());
    }
  }

  private static void connect(Socket socket, String address) throws IOException {
    NodeAddress at = NodeAddress.parse(address);
    socket.connect(new InetSocketAddress(at.host(), at.port()), CONNECT_MILLIS);
    socket.setSoTimeout(SILENCE_MILLIS);
  }

  private static boolean lives(String httpUrl) {
    return httpUrl != null && blocked(URI.create(httpUrl).getAuthority()) == null;
  }
}
