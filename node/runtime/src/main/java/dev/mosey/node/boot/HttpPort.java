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
 * Where the HTTP interface is: plain on loopback, with TLS everywhere else. A node that others
 * reach has both, so that what is typed on its machine waits for no handshake, and what goes
 * through {@code mosrun} is not encrypted on the way to the next process.
 */
final class HttpPort {
  private static final String LOOPBACK = "127.0.0.1";

  private HttpPort() {}

  /**
   * Its addresses.
   *
   * @param url for everybody
   * @param here for tools on this machine; may be the same
   */
  record Urls(String url, String here) {}

  /**
   * Binds the port; returns its address.
   *
   * @throws DaemonException when it can't be had
   */
  static Urls open(Gateway gateway, NetworkSettings network, ClusterKey key) {
    String address = network.host();
    boolean loopback = network.loopback();
    int wanted = network.httpPort();
    try {
      int port = bind(gateway, network.bindHost(), wanted, loopback ? null : key::sslContext);
      String authority = NodeAddress.bracketed(address) + ":" + port;
      return loopback
          ? new Urls("http://" + authority, "http://" + authority)
          : new Urls(
              "https://" + authority,
              "http://" + LOOPBACK + ":" + bind(gateway, LOOPBACK, 0, null));
    } catch (CompletionException inUse) {
      throw new DaemonException(
          DaemonException.REFUSED,
          "cannot open http-port "
              + wanted
              + " on "
              + address
              + ": "
              + inUse.getCause().getMessage(),
          "choose another port with --http-port (0 picks a free one)");
    }
  }

  private static int bind(Gateway gateway, String host, int port, Supplier<SSLContext> tls) {
    return gateway.bind(host, port, tls).toCompletableFuture().join().localAddress().getPort();
  }

  /** The names and addresses under which the interface may be asked. */
  static Set<String> hostNames(NetworkSettings network) {
    Set<String> names = new TreeSet<>(Set.of("127.0.0.1", "localhost", "::1"));
    names.add(network.host());
    names.add(network.bindHost());
    return names;
  }
}
