package dev.mosey.protocol.attach;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WindowedTunnelTest {
  private record Pair(Socket near, Socket far) {}

  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private final List<Socket> sockets = new ArrayList<>();
  private final List<Future<?>> relays = new ArrayList<>();
  private final byte[] data = new byte[24 << 20];

  @AfterEach
  void close() throws IOException {
    threads.shutdownNow();
    for (Socket socket : sockets) {
      socket.close();
    }
  }

  private Pair connect() throws IOException {
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      Socket near = new Socket(server.getInetAddress(), server.getLocalPort());
      Pair pair = new Pair(near, server.accept());
      sockets.addAll(List.of(near, pair.far()));
      return pair;
    }
  }

  /** Starts one end of a tunnel, and returns its program's socket. */
  private Socket startEnd(Socket link, boolean isWindowed) throws IOException {
    Pair pair = connect();
    Tunnel tunnel = isWindowed ? new WindowedTunnel(pair.far()) : new Tunnel.OfSocket(pair.far());
    relays.add(
        threads.submit(() -> {
          tunnel.relay(link.getInputStream(), link.getOutputStream());
          return null;
        }));
    return pair.near();
  }

  private void startSending(Socket socket) {
    new Random(1).nextBytes(data);
    relays.add(
        threads.submit(() -> {
          socket.getOutputStream().write(data);
          socket.shutdownOutput();
          return null;
        }));
  }

  private void assertReceivesData(Socket socket) throws IOException {
    assertThat(Arrays.mismatch(socket.getInputStream().readAllBytes(), data)).isEqualTo(-1);
  }

  @ParameterizedTest
  @CsvSource({"true, true", "true, false", "false, true"})
  void carriesReplyAfterHalfCloseBetweenAllVersions(boolean isClientNew, boolean isServerNew)
      throws Exception {
    Pair link = connect();
    Socket client = startEnd(link.near(), isClientNew);
    Socket server = startEnd(link.far(), isServerNew);
    server.getOutputStream().write(7);
    assertThat(client.getInputStream().read()).isEqualTo(7);
    startSending(client);
    assertReceivesData(server);
    startSending(server);
    assertReceivesData(client);
    for (Future<?> relay : relays) {
      relay.get();
    }
  }

  /** Copies frames as a relaying node does, and reports a heartbeat that follows data. */
  private void startCopying(Socket from, Socket to, CountDownLatch heartbeat) {
    relays.add(
        threads.submit(() -> {
          DataInputStream in = new DataInputStream(from.getInputStream());
          boolean hasData = false;
          for (AttachFrame frame = AttachFrame.read(in);
              frame != null;
              frame = AttachFrame.read(in)) {
            frame.writeTo(to.getOutputStream());
            hasData |= frame.kind() == AttachFrame.STDIN;
            if (hasData && frame.kind() == AttachFrame.ALIVE) {
              heartbeat.countDown();
            }
          }
          return null;
        }));
  }

  @Test
  void heartbeatsContinueWhileProgramDoesNotRead() throws Exception {
    Pair clientLink = connect();
    Pair serverLink = connect();
    CountDownLatch heartbeat = new CountDownLatch(1);
    startCopying(serverLink.far(), clientLink.far(), heartbeat);
    startCopying(clientLink.far(), serverLink.far(), heartbeat);
    Socket client = startEnd(clientLink.near(), /* isWindowed= */ true);
    startSending(startEnd(serverLink.near(), /* isWindowed= */ true));
    assertThat(heartbeat.await(60, TimeUnit.SECONDS)).isTrue();
    assertReceivesData(client);
  }

  @Test
  void resetsConnectionWhoseLinkBreaks() throws IOException {
    Pair link = connect();
    Socket client = startEnd(link.near(), /* isWindowed= */ true);
    AttachFrame.of(AttachFrame.OUTPUT_WINDOW, 0).writeTo(link.far().getOutputStream());
    link.far().shutdownOutput();
    assertThatThrownBy(() -> client.getInputStream().read()).isInstanceOf(SocketException.class);
  }
}
