package dev.mosey.chaos;

import dev.mosey.demo.DemoFailure;
import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.protocol.key.KeyDirectory;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.time.Duration;

/** An HTTP client that uses the cluster key, which the first node creates. */
final class AuthenticatedClient implements AutoCloseable {
  private static final Duration CONNECT = Duration.ofSeconds(2);

  private final Path keys;
  private ClusterKey key;
  private HttpClient client;

  /** Reads the key from the given directory on first use. */
  AuthenticatedClient(Path keys) {
    this.keys = keys;
  }

  synchronized HttpClient client() {
    open();
    return client;
  }

  synchronized String token() {
    open();
    return key.token();
  }

  private void open() {
    if (client != null) {
      return;
    }
    try {
      key = ClusterKey.open(new KeyDirectory(keys));
    } catch (IOException missing) {
      throw new DemoFailure("the cluster has no key: " + missing.getMessage());
    }
    client =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(CONNECT)
            .sslContext(key.sslContext())
            .build();
  }

  @Override
  public synchronized void close() {
    if (client != null) {
      client.shutdownNow();
    }
  }
}
