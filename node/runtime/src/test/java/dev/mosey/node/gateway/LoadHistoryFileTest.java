package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.load.LoadHistory.Point;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LoadHistoryFileTest {
  @TempDir Path folder;

  private LoadHistoryFile curves() {
    return new LoadHistoryFile(
        folder.resolve("curves"), Duration.ofSeconds(15), Duration.ofMinutes(1));
  }

  private static Point point(long at) {
    return new Point(at, at / 100.0, at, 2 * at, 3);
  }

  @Test
  void theNewestAreThereAfterARestartAndTheFileDoesNotGrow() throws IOException {
    LongStream.rangeClosed(1, 100).forEach(i -> curves().write(point(15 * i)));
    assertThat(curves().read(1500))
        .containsExactly(point(1455), point(1470), point(1485), point(1500));
    assertThat(curves().read(1520)).containsExactly(point(1470), point(1485), point(1500));
    assertThat(Files.size(folder.resolve("curves"))).isEqualTo(4 * 40);
  }

  @Test
  void whatIsDamagedIsLeftOut() throws IOException {
    curves().write(point(1485));
    curves().write(point(1500));
    byte[] all = Files.readAllBytes(folder.resolve("curves"));
    all[1500 / 15 % 4 * 40 + 9]++;
    Files.write(folder.resolve("curves"), all);
    assertThat(curves().read(1500)).containsExactly(point(1485));
  }
}
