package dev.mosey.tools.run;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.Signals;
import dev.mosey.tools.client.CallerKeys;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class InputSenderTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  @TempDir Path directory;

  /** Simulates a node that lost power: the node stops reading but never closes the connection. */
  @Test
  @Timeout(120)
  void resetAbortsWriteToStalledNode() throws Exception {
    try (ServerSocket stalledServer = new ServerSocket()) {
      stalledServer.setReceiveBufferSize(4096);
      stalledServer.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      Client client = client("http://127.0.0.1:" + stalledServer.getLocalPort());
      InputSender sender =
          new InputSender(
              () -> client.openRequestStream(Request.json("POST", "/x", "").streamed()), false);
      sender.open();
      // Otherwise the sender would block on flow control instead of the socket.
      sender.onInputAck(Long.MAX_VALUE);
      InputStream largeInput = new ByteArrayInputStream(new byte[32 << 20]);
      Thread.ofPlatform().daemon().start(() -> sender.pump(largeInput, () -> false));
      Thread probe = startWriteProbe(sender);
      while (probe.join(Duration.ofMillis(300))) {
        probe = startWriteProbe(sender);
      }

      Thread resetThread = Thread.ofPlatform().daemon().start(sender::reset);
      assertThat(resetThread.join(TIMEOUT)).as("reset closes the stalled connection").isTrue();
      assertThat(probe.join(TIMEOUT)).isTrue();
      sender.close();
    }
  }

  /** Starts a thread that exits immediately unless a write is in progress. */
  private static Thread startWriteProbe(InputSender sender) {
    return Thread.ofPlatform().daemon().start(() -> sender.onInputAck(0));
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

  /** A host with a full window sends nothing more, so no later output would trigger these. */
  @Test
  void acknowledgesOutputWithinSmallWindowAndAgainAfterReconnecting() throws Exception {
    ByteArrayOutputStream ack = new ByteArrayOutputStream();
    AttachFrame.of(AttachFrame.STDOUT_TAKEN, 65_536).writeTo(ack);
    try (ServerSocket server = new ServerSocket(0, 2, InetAddress.getLoopbackAddress())) {
      Client client = client("http://127.0.0.1:" + server.getLocalPort());
      InputSender sender =
          new InputSender(() -> client.openRequestStream(Request.post("/x").streamed()), false);
      sender.setOutputWindow(65_536);
      for (int connection = 0; connection < 2; connection++) {
        sender.open();
        sender.onOutputWritten(65_536, 0);
        sender.reset();
        try (Socket socket = server.accept()) {
          assertThat(socket.getInputStream().readAllBytes()).containsSequence(ack.toByteArray());
        }
      }
    }
  }
}
