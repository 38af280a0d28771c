package dev.mosey.sim.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.sim.cluster.PlainJob;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Checks in virtual time that a lost host's task runs again within its lease plus three seconds.
 * {@code deploy/bench recovery} measures the same with real daemons.
 */
class RecoveryTimeTest {
  private static final int MARGIN_SECONDS = 3;

  /** The node {@code laptop-2} runs on the home's machine, so that cluster has two machines. */
  @ParameterizedTest
  @CsvSource({
    "a b, b, KILL",
    "a b, b, SUSPEND",
    "a b c d, d, KILL",
    "a b c d, d, SUSPEND",
    "a laptop-2, laptop-2, KILL"
  })
  void taskRunsAgainWithinLeasePlusThreeSeconds(
      String hosts, String survivor, ExpiryAction onExpiry) {
    for (int leaseSeconds : List.of(2, 5, 10, 30)) {
      // The loss falls into each second of the lease, and between the renewals.
      for (int runSeconds = 10; runSeconds <= 10 + leaseSeconds; runSeconds++) {
        for (boolean crashes : List.of(false, true)) {
          ScriptedCluster cluster = startOnFirstHost(hosts, leaseSeconds, onExpiry, runSeconds);
          if (crashes) {
            cluster.host("a").restart(cluster);
          }
          cluster.offline.add("a");

          assertThat(secondsUntilRestart(cluster, survivor))
              .as("lease of %d s, lost after %d s, crash: %s", leaseSeconds, runSeconds, crashes)
              .isLessThanOrEqualTo(leaseSeconds + MARGIN_SECONDS);
        }
      }
    }
  }

  private static ScriptedCluster startOnFirstHost(
      String hosts, int leaseSeconds, ExpiryAction onExpiry, int runSeconds) {
    ScriptedCluster cluster = new ScriptedCluster(hosts);
    JobSpec spec =
        PlainJob.of(
            "p",
            Resources.of(1, 0),
            1_000,
            leaseSeconds * 1_000L,
            MoveMode.RESTART,
            NodeLoss.RESTART);
    cluster.tell(
        new BooksCommand.Submit("key", spec.toBuilder().onExpiry(onExpiry).build(), false));
    cluster.placeOn("a");
    cluster.runSeconds(runSeconds);
    assertThat(cluster.executing()).containsExactly("a/1");
    return cluster;
  }

  /** Acts as a scheduler that offers the survivor once a second. */
  private static int secondsUntilRestart(ScriptedCluster cluster, String survivor) {
    int seconds = 0;
    while (!cluster.executing().contains(survivor + "/2") && seconds < 1_000) {
      if (!cluster.job().ready().isEmpty()) {
        cluster.placeOn(survivor);
      }
      cluster.runSeconds(1);
      seconds++;
    }
    return seconds;
  }
}
