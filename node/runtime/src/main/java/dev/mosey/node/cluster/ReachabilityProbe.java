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
 * Brings a hello to a node by a connection of its own, to the port between nodes. It is for those
 * that remoting does not bring together. Two clusters that removed each other hear nothing else of
 * one another: Pekko drops whatever comes from a removed node until one side has a new actor
 * system. And a firewall may block the port in one direction: who is visited tries the way back,
 * and takes the hello only if that is open, for else it could not join either.
 */
final class ReachabilityProbe {
  /** First byte of such a connection. */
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
   * What came of a visit.
   *
   * @param there why the other can't be reached, or null
   * @param back why it can't reach this node, or null
   * @param lives whether its HTTP interface takes connections, if it can't be reached
   */
  record Visit(String there, String back, boolean lives) {}

  /** Told of every hello that is brought here, with the sender's HOST:PORT. */
  void onHello(BiConsumer<String, Envelope> listener) {
    hellos = listener;
  }

  /**
   * Visits a node; blocks for some seconds at most.
   *
   * @param own HOST:PORT of this node
   * @param address HOST:PORT of the other
   * @param httpUrl of the other, or null when that is not known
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
      // A node of an earlier version, or one with another key: the way there is open.
      LOG.debug("event=visit-ended address={} reason=\"{}\"", address, notUnderstood.getMessage());
      return new Visit(null, null, true);
    }
  }

  /** Takes a visitor in, whose first byte has been read; returns at once. */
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

  /** Why nobody can be reached there, or null. */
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
