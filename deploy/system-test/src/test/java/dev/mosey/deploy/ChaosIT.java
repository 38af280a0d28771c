package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.deploy.Installation.CommandResult;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;

/** Runs five nodes under load while injecting faults. Use deploy/chaos for longer runs. */
@Isolated("sensitive to timing")
class ChaosIT {
  /** Network and disk faults need root, which .ci/run provides. */
  private static final List<String> FAULTS =
      Stream.of(
              "KILL_DAEMON FREEZE_DAEMON FREEZE_BOTH FREEZE_KEEPER KILL_KEEPER KILL_WARDEN"
                  + " FREEZE_WARDEN",
              "KILL_WORKLOAD FREEZE_WORKLOAD RESTART REPLACE HALT_AT TORN_JOURNAL FLIPPED_JOURNAL",
              "FLIPPED_IMAGE POWER_CUT",
              System.getProperty("user.name").equals("root")
                  ? "CUT CUT_ONE_WAY LONG_ABSENCE FULL_DISK STALLED_DISK"
                  : "")
          .flatMap(line -> Stream.of(line.split(" ")))
          .filter(name -> !name.isEmpty())
          .map(name -> name + "=")
          .toList();

  @Test
  @Timeout(value = 9, unit = TimeUnit.MINUTES)
  void guaranteesHoldUnderFaultsWithEmbeddedStore() {
    assertSurvivesEveryFaultKind("embedded", Duration.ofMinutes(8));
  }

  /** Takes longer, because each outage also starts a deputy for the absent home. */
  @Test
  @Tag("long")
  @Timeout(value = 21, unit = TimeUnit.MINUTES)
  void guaranteesHoldUnderFaultsWithPostgres() {
    assertSurvivesEveryFaultKind("postgresql", Duration.ofMinutes(20));
  }

  private static void assertSurvivesEveryFaultKind(String store, Duration timeout) {
    try (Installation mosey = new Installation()) {
      String chaos = mosey.root().resolve("deploy/chaos").toString();
      String line = chaos + " --minutes 0.3 --lease 2 --work 8 --seed 1 --store " + store;
      CommandResult result = mosey.run(timeout, line.split(" "));
      assumeTrue(!result.err().contains("needs PostgreSQL"), "PostgreSQL is not installed");
      assertThat(result.ok().out())
          .containsPattern("seed 1, " + store + ", lease 2 s: [1-9]\\d+ jobs")
          .contains(FAULTS)
          .doesNotContain("namespaces are unavailable")
          .containsPattern("halted right before [A-Z]")
          .containsPattern("lost +0\n")
          .containsPattern("doubled +0\n");
      assertThat(result.out().contains("CRASH_DATABASE=")).isEqualTo(store.equals("postgresql"));
    }
  }

  @Test
  @Tag("long")
  void terminationLeavesNoNodeRunning() throws Exception {
    try (Installation mosey = new Installation()) {
      Path log = mosey.folder().resolve("chaos.log");
      Process chaos =
          new ProcessBuilder(mosey.root().resolve("deploy/chaos").toString())
              .redirectErrorStream(true)
              .redirectOutput(log.toFile())
              .start();
      List<ProcessHandle> daemons;
      try {
        daemons =
            mosey.await(
                "five daemons", () -> chaos.children().toList(), children -> children.size() >= 5);
      } finally {
        chaos.destroy();
      }
      try {
        assertThat(chaos.waitFor(1, TimeUnit.MINUTES)).isTrue();
        assertThat(daemons).noneMatch(ProcessHandle::isAlive);
        assertThat(log).content().containsOnlyOnce("logs and journals in ");
      } finally {
        daemons.forEach(ProcessHandle::destroyForcibly);
      }
    }
  }

  @Test
  void unknownOptionPrintsErrorAndHint() {
    try (Installation mosey = new Installation()) {
      CommandResult result =
          mosey.run(mosey.root().resolve("deploy/chaos").toString(), "--minuets", "3");
      assertThat(result.status()).isEqualTo(2);
      assertThat(result.err())
          .contains("chaos: unknown option --minuets")
          .contains("hint: did you mean --minutes?");
    }
  }
}
