package dev.mosey.node.gateway.nodes;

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
  @TempDir Path directory;

  private LoadHistoryFile historyFile() {
    return new LoadHistoryFile(
        directory.resolve("curves"), Duration.ofSeconds(15), Duration.ofMinutes(1));
  }

  private static Point point(long epochSeconds) {
    return new Point(epochSeconds, epochSeconds / 100.0, epochSeconds, 2 * epochSeconds, 3);
  }

  @Test
  void keepsNewestPointsAcrossRestartsInFixedSizeFile() throws IOException {
    LongStream.rangeClosed(1, 100).forEach(i -> historyFile().write(point(15 * i)));
    assertThat(historyFile().read(1500))
        .containsExactly(point(1455), point(1470), point(1485), point(1500));
    assertThat(historyFile().read(1520)).containsExactly(point(1470), point(1485), point(1500));
    assertThat(Files.size(directory.resolve("curves"))).isEqualTo(4 * 40);
  }

  @Test
  void skipsCorruptPoint() throws IOException {
    historyFile().write(point(1485));
    historyFile().write(point(1500));
    byte[] bytes = Files.readAllBytes(directory.resolve("curves"));
    bytes[1500 / 15 % 4 * 40 + 9]++;
    Files.write(directory.resolve("curves"), bytes);
    assertThat(historyFile().read(1500)).containsExactly(point(1485));
  }
}
