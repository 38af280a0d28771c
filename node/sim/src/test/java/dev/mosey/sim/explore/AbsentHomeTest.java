package dev.mosey.sim.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.sim.cluster.PlainJob;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Follows one task, which starts on host {@code a}, through the absence of its home or host. */
class AbsentHomeTest {
  private static final long QUARTER_HOUR = 900;
  private ScriptedCluster cluster;

  private void submit(String hosts, MoveMode move, ExpiryAction onExpiry) {
    cluster = new ScriptedCluster(hosts);
    JobSpec spec =
        PlainJob.of(
            "p",
            Resources.of(1, 0),
            1_000,
            move.moves() ? 10_000 : 600_000,
            move,
            NodeLoss.RESTART);
    cluster.tell(
        new BooksCommand.Submit("key", spec.toBuilder().onExpiry(onExpiry).build(), false));
  }

  private void start(String hosts, MoveMode move, ExpiryAction onExpiry) {
    submit(hosts, move, onExpiry);
    runOn("a");
    assertThat(cluster.executing()).containsExactly("a/1");
  }

  private void runOn(String host) {
    cluster.placeOn(host);
    cluster.runSeconds(10);
  }

  private void disconnect(String machine, long seconds) {
    cluster.offline.add(machine);
    cluster.runSeconds(seconds);
  }

  private void reconnect() {
    cluster.offline.clear();
    cluster.cutFromHome.clear();
    cluster.runSeconds(5);
  }

  private TaskState task() {
    return cluster.job().taskState(0);
  }

  private void assertFirstAttemptEnded(Outcome outcome) {
    assertThat(cluster.job().exitOf(0))
        .returns(outcome, RecordedExit::outcome)
        .returns(1, RecordedExit::incarnation);
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "a b", "a laptop-2", "a a-2", "a b c d"})
  void ordinaryTaskKeepsRunningWhileHomeIsOfflineAndReboots(String hosts) {
    start(hosts, MoveMode.NEVER, ExpiryAction.EXTEND);
    disconnect("laptop", QUARTER_HOUR);
    cluster.restartHome();
    disconnect("d", QUARTER_HOUR);
    assertThat(cluster.executing()).containsExactly("a/1");
    assertThat(task().restarts()).isZero();
    cluster.finishOn("a");
    reconnect();
    assertFirstAttemptEnded(Outcome.DONE);
  }

  @ParameterizedTest
  @CsvSource({"EXTEND, false", "EXTEND, true", "KILL, false", "KILL, true"})
  void taskThatFinishesDuringPartitionRunsOnce(ExpiryAction onExpiry, boolean hostReboots) {
    start("a b", MoveMode.NEVER, onExpiry);
    disconnect("laptop", 30);
    cluster.finishOn("a");
    cluster.runSeconds(QUARTER_HOUR);
    if (hostReboots) {
      cluster.host("a").restart(cluster);
    }
    cluster.offline.clear();
    runOn("a"); // The host's capacity offer overtakes its report.
    assertFirstAttemptEnded(Outcome.DONE);
  }

  @ParameterizedTest
  @CsvSource({"a, false", "a b, false", "a b, true", "a laptop-2, false", "a old, false"})
  void suspendedTaskResumesAlthoughHomeReachesItsHostLast(String hosts, boolean sleeps) {
    start(hosts, MoveMode.RESTART, ExpiryAction.SUSPEND);
    cluster.isHomeAsleep = sleeps;
    disconnect("laptop", QUARTER_HOUR);
    assertThat(cluster.executing()).isEmpty();
    cluster.isHomeAsleep = false;
    cluster.offline.clear();
    disconnect("a", 25);
    reconnect();
    assertThat(cluster.executing()).containsExactly("a/1");
  }

  @Test
  void checkpointedTaskFreesItsSlotAndBlamesHome() {
    start("a", MoveMode.LIVE, ExpiryAction.SUSPEND);
    disconnect("laptop", QUARTER_HOUR);
    assertThat(cluster.host("a").hostMachine.freeSlots()).isEqualTo(1);
    reconnect();
    assertThat(task().image()).isNotNull();
    assertThat(task().reason())
        .isEqualTo(InterruptionReasons.leaseNotRenewed(ScriptedCluster.HOME, NodeName.of("a")));
  }

  @Test
  void taskIsSuspendedWhenItsWitnessLeavesToo() {
    start("a b", MoveMode.NEVER, ExpiryAction.EXTEND);
    disconnect("laptop", 60);
    disconnect("b", QUARTER_HOUR);
    assertThat(cluster.executing()).isEmpty();
    reconnect();
    assertThat(cluster.executing()).containsExactly("a/1");
  }

  @Test
  void restartedWitnessDoesNotDenyEarlierExtensions() {
    start("a b", MoveMode.NEVER, ExpiryAction.EXTEND);
    cluster.cutFromHome.add("a");
    cluster.runSeconds(QUARTER_HOUR);
    cluster.host("b").restart(cluster);
    disconnect("a", 60);
    runOn("b");
    assertThat(cluster.executing()).containsExactly("a/1");
  }

  @ParameterizedTest
  @CsvSource({
    "a b, NEVER, EXTEND, 608",
    "a b old, NEVER, EXTEND, 608",
    "a old, NEVER, EXTEND, 608",
    "a b, RESTART, SUSPEND, 12",
    "a old, RESTART, SUSPEND, 12",
    "a, RESTART, KILL, 12"
  })
  void lostHostsTaskIsRequeuedOnTime(
      String hosts, MoveMode move, ExpiryAction onExpiry, long seconds) {
    start(hosts, move, onExpiry);
    disconnect("a", seconds);
    assertThat(task().isPlaced()).isFalse();
    reconnect();
    assertThat(cluster.host("a").workloads).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "a b", "a b c d"})
  void taskPlacedOnUnpluggedHostIsRequeuedSoon(String hosts) {
    submit(hosts, MoveMode.NEVER, ExpiryAction.EXTEND);
    cluster.runSeconds(10);
    cluster.offline.add("a");
    runOn("a");
    assertThat(task().isPlaced()).isTrue();
    cluster.runSeconds(12);
    assertThat(task().isPlaced()).isFalse();
    reconnect();
    assertThat(cluster.executing()).isEmpty();
  }

  @Test
  void taskContinuesWhileAllItsWitnessesAreOff() {
    start("a b c d", MoveMode.NEVER, ExpiryAction.EXTEND);
    cluster.offline.addAll(List.of("b", "c", "d"));
    cluster.runSeconds(QUARTER_HOUR);
    assertThat(cluster.executing()).containsExactly("a/1");
  }

  @ParameterizedTest
  @CsvSource({"SUSPEND, 290, true", "SUSPEND, 310, false", "KILL, 15, false"})
  void homeWaitsForAnnouncedRestartOfHost(ExpiryAction onExpiry, long seconds, boolean waits) {
    start("a b", MoveMode.RESTART, onExpiry);
    cluster
        .host("a")
        .handle(new HostInput.HandOver(InterruptionReasons.DAEMON_RESTART, 300_000), cluster);
    cluster.runSeconds(1);
    disconnect("a", seconds);
    assertThat(task().isPlaced()).isEqualTo(waits);
  }

  @Test
  void homeOfTwoMachinesWaitsUntilHostIsForgotten() {
    start("a", MoveMode.NEVER, ExpiryAction.EXTEND);
    cluster.host("a").restart(cluster);
    disconnect("a", QUARTER_HOUR);
    assertThat(
            cluster
                .home
                .machine
                .view()
                .waitsForLostHost(cluster.job(), 0, cluster.nowAt(ScriptedCluster.HOME)))
        .isTrue();
    cluster.tell(new BooksCommand.ForgetNode(NodeName.of("a")));
    assertThat(task().isPlaced()).isFalse();
  }

  @Test
  void explicitLeaseKillsTaskAndBlamesIsolatedHome() {
    start("a b", MoveMode.NEVER, ExpiryAction.KILL);
    disconnect("laptop", QUARTER_HOUR);
    assertThat(cluster.host("a").workloads).isEmpty();
    assertThat(task().reason())
        .isEqualTo(InterruptionReasons.homeCutOff(ScriptedCluster.HOME, NodeName.of("a")));
  }

  @Test
  void taskOfForgottenHomeIsKilled() {
    start("a", MoveMode.NEVER, ExpiryAction.EXTEND);
    cluster.host("a").handle(new HostInput.HomeForgotten(ScriptedCluster.HOME), cluster);
    disconnect("laptop", QUARTER_HOUR);
    assertThat(cluster.host("a").workloads).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"NEVER, EXTEND", "NEVER, KILL", "RESTART, SUSPEND", "LIVE, SUSPEND"})
  void cancellationOnHostSurvivesItsReboot(MoveMode move, ExpiryAction onExpiry) {
    start("a b", move, onExpiry);
    disconnect("laptop", QUARTER_HOUR);
    cluster.host("a").handle(new HostInput.Cancel(ScriptedCluster.TASK, "ann"), cluster);
    assertThat(cluster.host("a").workloads).isEmpty();
    cluster.host("a").restart(cluster);
    reconnect();
    assertFirstAttemptEnded(Outcome.CANCELLED);
  }

  @Test
  void cancellationOnHostAlsoStopsLaterAttempt() {
    start("a b", MoveMode.RESTART, ExpiryAction.SUSPEND);
    disconnect("a", 15);
    runOn("b");
    cluster.host("a").handle(new HostInput.Cancel(ScriptedCluster.TASK, "ann"), cluster);
    reconnect();
    assertThat(cluster.job().exitOf(0).outcome()).isEqualTo(Outcome.CANCELLED);
  }

  @Test
  void restoredBackupWaitsForHostThatMayBeExtending() {
    submit("a b", MoveMode.NEVER, ExpiryAction.EXTEND);
    HomeNode.JournalEntry backup = cluster.home.journal;
    runOn("a");
    cluster.cutFromHome.add("a");
    cluster.restore(backup);
    cluster.runSeconds(QUARTER_HOUR);
    runOn("b");
    assertThat(cluster.executing()).containsExactly("a/1");
    reconnect();
    cluster.runSeconds(QUARTER_HOUR);
    runOn("b");
    assertThat(cluster.executing()).containsExactly("b/1000");
  }

  @Test
  void restoredBackupDoesNotResumeSupersededAttemptBesideItsSuccessor() {
    start("a b", MoveMode.NEVER, ExpiryAction.SUSPEND);
    HomeNode.JournalEntry backup = cluster.home.journal;
    disconnect("a", QUARTER_HOUR);
    runOn("b");
    cluster.restore(backup);
    cluster.offline.clear();
    disconnect("b", QUARTER_HOUR);
    assertThat(cluster.executing()).containsExactly("a/1");
  }
}
