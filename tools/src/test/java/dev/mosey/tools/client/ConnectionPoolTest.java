package dev.mosey.tools.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner;
import dev.mosey.tools.FakeNode;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConnectionPoolTest {
  private static final String ACCEPTED = "{\"id\":\"alpha.1\",\"home\":\"alpha\"}";
  private static final String TOKEN = "one";

  @TempDir Path directory;

  private final AtomicLong nanos = new AtomicLong();
  private final ConnectionPool pool = new ConnectionPool(nanos::get);

  @Test
  void sequentialCommandsReuseConnection() {
    try (FakeNode node = new FakeNode()) {
      node.on("POST /jobs", 201, ACCEPTED);
      CliRunner cli = new CliRunner(directory).withNode(node);
      for (int i = 0; i < 3; i++) {
        assertThat(cli.run("mosq submit true").out()).isEqualTo("alpha.1\n");
      }
      assertThat(node.requestLines()).hasSize(3);
      assertThat(node.connectionCount()).isEqualTo(1);
    }
  }

  @Test
  void silentlyReplacesConnectionClosedByNode() {
    try (FakeNode node = new FakeNode()) {
      node.on("POST /jobs", 201, ACCEPTED)
          .disconnectOn("POST /jobs")
          .on("POST /jobs", 201, ACCEPTED);
      CliRunner cli = new CliRunner(directory).withNode(node);
      cli.run("mosq submit true");
      assertThat(cli.run("mosq submit true"))
          .isEqualTo(new CliRunner.CliResult(0, "alpha.1\n", ""));
      assertThat(node.connectionCount()).isEqualTo(2);
      assertThat(node.requests().get(1).headers().get("Idempotency-key"))
          .isNotNull()
          .isEqualTo(node.requests().get(2).headers().get("Idempotency-key"));
    }
  }

  @Test
  void doesNotShareConnectionBetweenTokens() throws IOException {
    try (ServerSocket node = new ServerSocket(0, 9, InetAddress.getLoopbackAddress())) {
      HttpConnection connection = HttpConnection.open(endpointOf(node), null);
      pool.release(connection, TOKEN);
      assertThat(pool.take(endpointOf(node), "other")).isNull();
      assertThat(pool.take(endpointOf(node), TOKEN)).isSameAs(connection);
      assertThat(pool.take(endpointOf(node), TOKEN)).isNull();
      connection.close();
    }
  }

  @Test
  void closesIdleConnection() throws IOException {
    try (ServerSocket node = new ServerSocket(0, 9, InetAddress.getLoopbackAddress())) {
      pool.release(HttpConnection.open(endpointOf(node), null), TOKEN);
      nanos.set(31_000_000_000L);
      assertThat(pool.take(endpointOf(node), TOKEN)).isNull();
      try (Socket socket = node.accept()) {
        assertThat(socket.getInputStream().read()).isEqualTo(-1);
      }
    }
  }

  private static Endpoint endpointOf(ServerSocket node) {
    return new Endpoint(false, "127.0.0.1", node.getLocalPort(), null);
  }

  @Test
  void reusesTheConnectionOfACompletedStream() throws IOException {
    try (FakeNode node = new FakeNode()) {
      node.streamOn("GET /out", new byte[] {7}).on("POST /in", 204, "");
      Endpoint endpoint = Endpoint.parse(node.url(), /* node= */ null);
      try (InputStream in =
          HttpConnection.open(endpoint, null)
              .openResponseStream(Request.get("/out"), TOKEN, Duration.ofMinutes(1))) {
        assertThat(in.read()).isEqualTo(7);
      }
      ChunkedOutput out =
          awaitIdle(endpoint).openRequestStream(Request.post("/in").streamed(), TOKEN);
      out.close();
      try (HttpConnection connection = awaitIdle(endpoint)) {
        out.abort();
        assertThat(connection.isOpen()).isTrue();
      }
      assertThat(node.connectionCount()).isEqualTo(1);
    }
  }

  private static HttpConnection awaitIdle(Endpoint endpoint) {
    HttpConnection connection = null;
    while (connection == null && !Thread.currentThread().isInterrupted()) {
      Thread.yield();
      connection = ConnectionPool.SHARED.take(endpoint, TOKEN);
    }
    return connection;
  }
}
