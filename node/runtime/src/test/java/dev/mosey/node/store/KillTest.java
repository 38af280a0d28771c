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
class KillTest {
  private static final long SEED = Long.getLong("mosey.seed", 11);

  @TempDir Path directory;

  @Test
  void killedAtAnyTimeNothingAcknowledgedIsLost() throws Exception {
    kill(10);
  }

  @Test
  @Tag("long")
  @Timeout(value = 1, unit = TimeUnit.HOURS)
  void norAfterAThousandKills() throws Exception {
    kill(1_000);
  }

  private void kill(int times) throws Exception {
    Random random = new Random(SEED);
    Map<String, Long> acknowledged = new HashMap<>();
    long all = 0;
    for (int kill = 0; kill <= times; kill++) {
      ChildJvm child =
          ChildJvm.start(
              KillMain.class,
              directory.resolve("data").toString(),
              String.valueOf(acknowledged.getOrDefault("blob", 0L)));
      compare(child, acknowledged, kill);
      // These counters restart in every run.
      acknowledged.remove("output");
      acknowledged.remove("blob");
      all += killAfter(child, 1 + random.nextInt(kill % 10 == 0 ? 2000 : 120), acknowledged);
    }
    System.out.printf("KillTest: %d kills, %d acknowledgements, seed %d%n", times, all, SEED);
    assertThat(all).isGreaterThan(times * 20L);
  }

  private static void compare(ChildJvm child, Map<String, Long> acknowledged, int kill)
      throws Exception {
    Map<String, Long> found = new HashMap<>();
    String line = child.readLine();
    for (; line != null && line.startsWith("have "); line = child.readLine()) {
      String[] parts = line.split(" ", -1);
      found.put(parts[1], Long.valueOf(parts[2]));
    }
    assertThat(line).as("after kill %d", kill).isEqualTo("ready");
    acknowledged.forEach(
        (kind, number) ->
            assertThat(found.get(kind))
                .as("%s after kill %d", kind, kill)
                .isGreaterThanOrEqualTo(number));
    // Only in-flight writes may exist beyond the last acknowledgement: one event per writer.
    for (int writer = 0; kill > 0 && writer < KillMain.WRITERS; writer++) {
      String kind = "event" + writer;
      assertThat(found.get(kind))
          .as("%s after kill %d", kind, kill)
          .isLessThanOrEqualTo(acknowledged.getOrDefault(kind, 0L) + 1);
    }
    // Recovered data must stay durable, even if the next kill precedes any acknowledgement.
    acknowledged.putAll(found);
  }

  /**
   * Kills the child after the given number of acknowledgements and drains the pipe. Returns the
   * number of lines read.
   */
  private static long killAfter(ChildJvm child, int acknowledgements, Map<String, Long> numbers)
      throws Exception {
    long read = 0;
    for (String line = child.readLine(); line != null; line = child.readLine()) {
      assertThat(line).doesNotStartWith("wrong");
      int space = line.indexOf(' ');
      // Ignore a last line that the kill truncated.
      if (line.matches("[a-z]+[0-9]? [0-9]+")) {
        numbers.put(line.substring(0, space), Long.valueOf(line.substring(space + 1)));
      }
      if (++read == acknowledgements) {
        child.kill();
      }
    }
    child.kill();
    return read;
  }
}
