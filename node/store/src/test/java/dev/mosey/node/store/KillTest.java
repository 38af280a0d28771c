package dev.mosey.node.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that SIGKILL right after an acknowledgement loses no job records, spool entries, output or
 * blobs. {@code -Dmosey.seed=N} determines the timing of the kills.
 */
@Tag("extended")
class KillTest {
  private static final long SEED = Long.getLong("mosey.seed", 11);

  @TempDir Path directory;

  @Test
  void losesNoAcknowledgedWriteWhenKilled() throws Exception {
    killRepeatedly(10);
  }

  @Test
  @Tag("long")
  @Timeout(value = 1, unit = TimeUnit.HOURS)
  void losesNoAcknowledgedWriteInThousandKills() throws Exception {
    killRepeatedly(1_000);
  }

  private void killRepeatedly(int killCount) throws Exception {
    Random random = new Random(SEED);
    Map<String, Long> ackedByKind = new HashMap<>();
    long totalAcks = 0;
    for (int round = 0; round <= killCount; round++) {
      ChildJvm child =
          ChildJvm.start(
              KillMain.class,
              directory.resolve("data").toString(),
              String.valueOf(ackedByKind.getOrDefault("blob", 0L)));
      verifyRecovery(child, ackedByKind, round);
      // These counters restart in every run.
      ackedByKind.remove("output");
      ackedByKind.remove("blob");
      totalAcks += killAfter(child, 1 + random.nextInt(round % 10 == 0 ? 2000 : 120), ackedByKind);
    }
    System.out.printf(
        "KillTest: %d kills, %d acknowledgements, seed %d%n", killCount, totalAcks, SEED);
    assertThat(totalAcks).isGreaterThan(killCount * 20L);
  }

  private static void verifyRecovery(ChildJvm child, Map<String, Long> ackedByKind, int round)
      throws Exception {
    Map<String, Long> recoveredByKind = new HashMap<>();
    String line = child.readLine();
    for (; line != null && line.startsWith("have "); line = child.readLine()) {
      String[] fields = line.split(" ", -1);
      recoveredByKind.put(fields[1], Long.valueOf(fields[2]));
    }
    assertThat(line).as("after kill %d", round).isEqualTo("ready");
    ackedByKind.forEach((kind, number) ->
        assertThat(recoveredByKind.get(kind))
            .as("%s after kill %d", kind, round)
            .isGreaterThanOrEqualTo(number));
    // Only in-flight writes may exist beyond the last acknowledgement: one event per writer.
    for (int writer = 0; round > 0 && writer < KillMain.WRITERS; writer++) {
      String kind = "event" + writer;
      assertThat(recoveredByKind.get(kind))
          .as("%s after kill %d", kind, round)
          .isLessThanOrEqualTo(ackedByKind.getOrDefault(kind, 0L) + 1);
    }
    // Recovered data must stay durable, even if the next kill precedes any acknowledgement.
    ackedByKind.putAll(recoveredByKind);
  }

  /**
   * Kills the child after the given number of acknowledgements and drains the pipe. Returns the
   * number of lines read.
   */
  private static long killAfter(ChildJvm child, int acknowledgements, Map<String, Long> ackedByKind)
      throws Exception {
    long linesRead = 0;
    for (String line = child.readLine(); line != null; line = child.readLine()) {
      assertThat(line).doesNotStartWith("wrong");
      int spaceIndex = line.indexOf(' ');
      // Ignore a last line that the kill truncated.
      if (line.matches("[a-z]+[0-9]? [0-9]+")) {
        ackedByKind.put(
            line.substring(0, spaceIndex), Long.valueOf(line.substring(spaceIndex + 1)));
      }
      if (++linesRead == acknowledgements) {
        child.kill();
      }
    }
    child.kill();
    return linesRead;
  }
}
