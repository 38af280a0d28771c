package dev.mosey.node.boot;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.address.ListenAddress;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.gateway.Gateway;
import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.protocol.id.NodeAddress;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.apache.pekko.http.javadsl.ServerBinding;

/**
 * Binds the HTTP API: plain HTTP on loopback, and TLS on any other address. A node with an external
 * address listens on both, so that local commands skip the TLS handshake and local {@code mosrun}
 * streams are not encrypted.
 */
final class HttpPort {
  private static final String LOOPBACK = "127.0.0.1";

  private final Gateway gateway;
  private final NetworkSettings network;
  private final Supplier<SSLContext> tls;
  private final String localUrl;
  private volatile ListenAddress address;
  private ServerBinding binding;

  /**
   * The URLs of the HTTP API.
   *
   * @param url the advertised URL
   * @param localUrl the URL for tools on this machine, which may be the same
   */
  record Urls(String url, String localUrl) {}

  /**
   * Binds the listeners.
   *
   * @throws DaemonException if a port cannot be bound
   */
  HttpPort(
      Gateway gateway,
      NetworkSettings network,
      ListenAddress address,
      ClusterKey key,
      AtomicFile localPortFile) {
    this.gateway = gateway;
    this.network = network;
    this.tls = network.isLoopback() ? null : key::sslContext;
    this.address = address;
    this.binding = bind(address.bindHost(), address.bindPort(network.httpPort()), tls);
    this.localUrl =
        tls == null ? advertisedUrl() : "http://" + LOOPBACK + ":" + bindLoopback(localPortFile);
  }

  /** Prefers the previous daemon's port, so that links to the web page stay valid. */
  private int bindLoopback(AtomicFile portFile) {
    try {
      return bindLoopback(Integer.parseInt(portFile.readText().orElse("")));
    } catch (StoreException | IllegalArgumentException | DaemonException unavailable) {
      int port = bindLoopback(0);
      try {
        portFile.writeText(Integer.toString(port));
      } catch (StoreException e) {
        // A node must start on a full disk. Its next daemon picks another port.
      }
      return port;
    }
  }

  private int bindLoopback(int port) {
    return bind(LOOPBACK, port, /* context= */ null).localAddress().getPort();
  }

  ListenAddress address() {
    return address;
  }

  Urls urls() {
    return new Urls(advertisedUrl(), localUrl);
  }

  /**
   * Moves the external listener. Local tools are not affected.
   *
   * @throws DaemonException if the port cannot be bound
   */
  void moveTo(ListenAddress next) {
    if (!next.bindHost().equals(address.bindHost())) {
      ServerBinding previous = binding;
      binding = bind(next.bindHost(), next.bindPort(network.httpPort()), tls);
      previous.unbind();
    }
    address = next;
  }

  private String advertisedUrl() {
    String host = address.isOffline() ? address.bindHost() : address.host();
    return (tls == null ? "http://" : "https://")
        + new NodeAddress(host, binding.localAddress().getPort());
  }

  private ServerBinding bind(String host, int port, Supplier<SSLContext> context) {
    try {
      return gateway.bind(host, port, context).toCompletableFuture().join();
    } catch (CompletionException e) {
      throw new DaemonException(
          DaemonException.REFUSED,
          "cannot open http-port " + port + " on " + host + ": " + e.getCause().getMessage(),
          "choose another port with --http-port (0 picks a free one)");
    }
  }

  /** Returns the host names and addresses that clients may use to reach the API. */
  static Set<String> hostNames(NetworkSettings network) {
    Set<String> names = new TreeSet<>(Set.of("127.0.0.1", "localhost", "::1"));
    names.add(network.host());
    names.add(network.bindHost());
    names.removeIf(NodeAddress::isAutomatic);
    return names;
  }
}
