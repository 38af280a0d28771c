package dev.mosey.tools.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.FakeNode;
import dev.mosey.tools.Typist;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConnectionPoolTest {
  private static final String TAKEN = "{\"id\":\"alpha.1\",\"home\":\"alpha\"}";
  private static final String TOKEN = "one";

  @TempDir Path directory;

  private final AtomicLong nanos = new AtomicLong();
  private final ConnectionPool kept = new ConnectionPool(nanos::get);

  @Test
  void commandsThatComeOneAfterTheOtherGoOverOneConnection() {
    try (FakeNode node = new FakeNode()) {
      node.on("POST /jobs", 201, TAKEN);
      Typist typist = new Typist(directory).at(node);
      for (int i = 0; i < 3; i++) {
        assertThat(typist.types("mosq submit true").out()).isEqualTo("alpha.1\n");
      }
      assertThat(node.lines()).hasSize(3);
      assertThat(node.connections()).isEqualTo(1);
    }
  }

  @Test
  void whatTheNodeHasClosedMeanwhileIsReplacedWithoutAWord() {
    try (FakeNode node = new FakeNode()) {
      node.on("POST /jobs", 201, TAKEN).dies("POST /jobs").on("POST /jobs", 201, TAKEN);
      Typist typist = new Typist(directory).at(node);
      typist.types("mosq submit true");
      assertThat(typist.types("mosq submit true")).isEqualTo(new Typist.Seen(0, "alpha.1\n", ""));
      assertThat(node.connections()).isEqualTo(2);
      assertThat(node.asked().get(1).headers().get("Idempotency-key"))
          .isNotNull()
          .isEqualTo(node.asked().get(2).headers().get("Idempotency-key"));
    }
  }

  @Test
  void whoHasAnotherTokenGetsNoConnectionThatThisOneWasTrustedWith() throws IOException {
    try (ServerSocket node = new ServerSocket(0, 9, InetAddress.getLoopbackAddress())) {
      HttpConnection one = HttpConnection.open(to(node), null);
      kept.keep(one, TOKEN);
      assertThat(kept.take(to(node), "other")).isNull();
      assertThat(kept.take(to(node), TOKEN)).isSameAs(one);
      assertThat(kept.take(to(node), TOKEN)).isNull();
      one.close();
    }
  }

  @Test
  void oneThatTheNodeMayCloseAnyMomentIsClosedHere() throws IOException {
    try (ServerSocket node = new ServerSocket(0, 9, InetAddress.getLoopbackAddress())) {
      kept.keep(HttpConnection.open(to(node), null), TOKEN);
      nanos.set(31_000_000_000L);
      assertThat(kept.take(to(node), TOKEN)).isNull();
      try (Socket accepted = node.accept()) {
        assertThat(accepted.getInputStream().read()).isEqualTo(-1);
      }
    }
  }

  private static Endpoint to(ServerSocket node) {
    return new Endpoint(false, "127.0.0.1", node.getLocalPort(), null);
  }
}
