package dev.mosey.chaos;

import dev.mosey.machines.TestbedException;
import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.protocol.key.KeyDirectory;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.time.Duration;

/** An HTTP client that uses the cluster key, which the first node creates. */
final class AuthenticatedClient implements AutoCloseable {
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(2);

  private final Path keyDirectory;
  private ClusterKey key;
  private HttpClient client;

  /** Reads the key from the given directory on first use. */
  AuthenticatedClient(Path keyDirectory) {
    this.keyDirectory = keyDirectory;
  }

  synchronized HttpClient client() {
    ensureOpen();
    return client;
  }

  synchronized String token() {
    ensureOpen();
    return key.token();
  }

  private void ensureOpen() {
    if (client != null) {
      return;
    }
    try {
      key = ClusterKey.open(new KeyDirectory(keyDirectory));
    } catch (IOException e) {
      throw new TestbedException("the cluster has no key: " + e.getMessage());
    }
    client =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(CONNECT_TIMEOUT)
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
