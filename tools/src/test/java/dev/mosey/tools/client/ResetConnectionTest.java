package dev.mosey.tools.client;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class ResetConnectionTest {
  @Test
  void resetConnectionFailsOnlyWithIoErrors() throws IOException {
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        HttpConnection connection =
            HttpConnection.open(
                Endpoint.parse("http://127.0.0.1:" + server.getLocalPort(), null), null)) {
      try (Socket peer = server.accept()) {
        peer.setSoLinger(true, 0);
      }
      while (connection.isOpen()) {
        Thread.onSpinWait();
      }
      assertThatThrownBy(
              () -> connection.exchange(Request.get("/status"), null, Duration.ofSeconds(5)))
          .isInstanceOf(IOException.class);
    }
  }
}
