package dev.mosey.node.host.step;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StepSocketTest {
  @Test
  void answersAtALongPathAcrossRestarts(@TempDir Path directory) throws IOException {
    Path path = directory.resolve("d".repeat(150)).resolve("steps.sock");
    Path link = Files.createSymbolicLink(directory.resolve("link"), path);
    for (int session = 0; session < 2; session++) {
      try (StepSocket socket =
          new StepSocket(path, path.getParent(), null, () -> request -> request)) {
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

  @Test
  void relaysOnlyForTheOwnerOfAnAttempt(@TempDir Path directory) throws IOException {
    Path path = directory.resolve("steps.sock");
    Files.createDirectory(directory.resolve("alpha.1-1"));
    Path foreign = directory.resolve("alpha.2-1");
    if (Files.getAttribute(directory, "unix:uid").equals(0)) {
      Files.setAttribute(Files.createDirectory(foreign), "unix:uid", 65_534);
    } else {
      Files.createSymbolicLink(foreign, Path.of("/"));
    }
    List<String> lines = new CopyOnWriteArrayList<>();
    StepRelay relay =
        new StepRelay((node, line) -> {
          lines.add(node + " " + line);
          return null;
        });
    try (StepSocket socket = new StepSocket(path, directory, relay, () -> request -> request)) {
      socket.open();
      for (String attempt : List.of("alpha.1-1", "alpha.2-1", "alpha.3-1", "./alpha.1-1")) {
        try (SocketChannel client = SocketChannel.open(UnixDomainSocketAddress.of(path))) {
          Channels.newOutputStream(client)
              .write(String.join("\0", "launch-1", attempt, "beta", "x").getBytes(UTF_8));
          client.shutdownOutput();
          assertThat(Channels.newInputStream(client).readAllBytes())
              .asString()
              .doesNotContain("delivered");
        }
      }
    }
    assertThat(lines).containsExactly("beta STEP alpha.1-1 1");
  }
}
