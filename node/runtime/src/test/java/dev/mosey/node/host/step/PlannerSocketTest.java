package dev.mosey.node.host.step;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PlannerSocketTest {
  @Test
  void answersAtALongPathAcrossRestarts(@TempDir Path directory) throws IOException {
    Path path = directory.resolve("d".repeat(150)).resolve("steps.sock");
    Path link = Files.createSymbolicLink(directory.resolve("link"), path);
    for (int session = 0; session < 2; session++) {
      try (PlannerSocket socket = new PlannerSocket(path, () -> request -> request)) {
        socket.open();
        try (SocketChannel client = SocketChannel.open(UnixDomainSocketAddress.of(link))) {
          Channels.newOutputStream(client).write(session);
          client.shutdownOutput();
          assertThat(Channels.newInputStream(client).readAllBytes()).containsExactly(session);
        }
      }
      assertThat(path).exists();
    }
  }
}
