package dev.mosey.node.boot;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.gateway.Gateway;
import dev.mosey.protocol.id.NodeAddress;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;

/**
 * Binds the HTTP API: plain HTTP on loopback, and TLS on any other address. A node with an external
 * address listens on both, so that local commands skip the TLS handshake and local {@code mosrun}
 * streams are not encrypted.
 */
final class HttpPort {
  private static final String LOOPBACK = "127.0.0.1";

  private HttpPort() {}

  /**
   * The URLs of the HTTP API.
   *
   * @param url the advertised URL
   * @param localUrl the URL for tools on this machine, which may be the same
   */
  record Urls(String url, String localUrl) {}

  /**
   * Binds the listeners and returns their URLs.
   *
   * @throws DaemonException if a port cannot be bound
   */
  static Urls open(Gateway gateway, NetworkSettings network, ClusterKey key) {
    String address = network.host();
    boolean loopback = network.isLoopback();
    int requestedPort = network.httpPort();
    try {
      int port =
          bind(gateway, network.bindHost(), requestedPort, loopback ? null : key::sslContext);
      String authority = NodeAddress.bracketed(address) + ":" + port;
      return loopback
          ? new Urls("http://" + authority, "http://" + authority)
          : new Urls(
              "https://" + authority,
              "http://" + LOOPBACK + ":" + bind(gateway, LOOPBACK, /* port= */ 0, /* tls= */ null));
    } catch (CompletionException e) {
      throw new DaemonException(
          DaemonException.REFUSED,
          "cannot open http-port "
              + requestedPort
              + " on "
              + address
              + ": "
              + e.getCause().getMessage(),
          "choose another port with --http-port (0 picks a free one)");
    }
  }

  private static int bind(Gateway gateway, String host, int port, Supplier<SSLContext> tls) {
    return gateway.bind(host, port, tls).toCompletableFuture().join().localAddress().getPort();
  }

  /** Returns the host names and addresses that clients may use to reach the API. */
  static Set<String> hostNames(NetworkSettings network) {
    Set<String> names = new TreeSet<>(Set.of("127.0.0.1", "localhost", "::1"));
    names.add(network.host());
    names.add(network.bindHost());
    return names;
  }
}
