package dev.mosey.tools.run;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.Caller;
import dev.mosey.tools.Signals;
import dev.mosey.tools.client.CallerKeys;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class InputSenderTest {
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  @TempDir Path directory;

  /** Simulates a node that lost power: the node stops reading but never closes the connection. */
  @Test
  @Timeout(120)
  void aNodeThatTakesNoMoreInputDoesNotHoldUpItsSuccessor() throws Exception {
    try (ServerSocket deaf = new ServerSocket()) {
      deaf.setReceiveBufferSize(4096);
      deaf.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      Client client = client("http://127.0.0.1:" + deaf.getLocalPort());
      InputSender uplink =
          new InputSender(() -> client.send(Request.send("POST", "/x", "").streamed()), false);
      uplink.open();
      // Otherwise the sender would block on flow control instead of the socket.
      uplink.taken(Long.MAX_VALUE);
      InputStream much = new ByteArrayInputStream(new byte[32 << 20]);
      Thread.ofPlatform().daemon().start(() -> uplink.pump(much, () -> false));
      Thread waits = asks(uplink);
      while (waits.join(Duration.ofMillis(300))) {
        waits = asks(uplink);
      }

      Thread reset = Thread.ofPlatform().daemon().start(uplink::reset);
      assertThat(reset.join(PATIENCE)).as("reset closes the stalled connection").isTrue();
      assertThat(waits.join(PATIENCE)).isTrue();
      uplink.close();
    }
  }

  /** Starts a thread that exits immediately unless a write is in progress. */
  private static Thread asks(InputSender uplink) {
    return Thread.ofPlatform().daemon().start(() -> uplink.taken(0));
  }

  private Client client(String url) {
    PrintStream out =
        new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8);
    Caller caller =
        new Caller(
            Map.of("HOME", directory.toString(), "MOSEY_TOKEN", "secret"),
            directory,
            InputStream.nullInputStream(),
            out,
            out,
            Caller.Terminal.NONE,
            Signals.NONE);
    return Client.of(caller, url, CallerKeys.of(caller, null));
  }
}
