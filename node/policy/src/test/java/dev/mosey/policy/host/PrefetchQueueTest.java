package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.host.Guest.Phase;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests a host with one slot that receives several tasks at once. */
class PrefetchQueueTest {
  private static final BooksId BOOKS = new BooksId(HOME, "store", 1, 1);

  private final HostMachine host =
      new HostMachine(
          JobFixtures.BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();
  private long nowMillis = 1_000_000;
  private long seq;

  @BeforeEach
  void setUp() {
    setMode(HostInput.Mode.OPEN);
  }

  private void setMode(HostInput.Mode mode) {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(1, 0), 1), mode));
  }

  private void handle(HostInput input) {
    effects.addAll(host.handle(input, new ClockReading(nowMillis + 1_000_000_000, nowMillis)));
  }

  private static ProcessId id(int taskIndex) {
    return new ProcessId(HOME, 1, taskIndex);
  }

  private void start(int... taskIndexes) {
    start(false, taskIndexes);
  }

  private void start(boolean isImmediate, int... taskIndexes) {
    handle(new HostInput.ReportDue(HOME));
    long reportSeq =
        host.reportSendTimes(HOME).keySet().stream().mapToLong(Long::longValue).max().orElseThrow();
    List<Order> orders = new ArrayList<>();
    for (int taskIndex : taskIndexes) {
      orders.add(new Order.Start(id(taskIndex), 1, null, 0, 10_000, null, isImmediate));
    }
    JobSpec spec = JobFixtures.job().spec();
    handle(
        new HostInput.OrdersReceived(
            new Orders(BOOKS, ++seq, JobFixtures.BETA, reportSeq, orders, Map.of(1L, spec))));
  }

  private void runToCompletion(int taskIndex, long durationMillis) {
    run(taskIndex, durationMillis, Exit.code(0));
  }

  private void run(int taskIndex, long durationMillis, Exit exit) {
    long startEpochMillis = nowMillis + 1_000_000_000;
    handle(new HostInput.WorkloadStarted(id(taskIndex), 1, startEpochMillis));
    nowMillis += durationMillis;
    handle(
        new HostInput.WorkloadExited(
            id(taskIndex), 1, exit, OutputEnds.NONE, startEpochMillis + durationMillis, true));
  }

  private void failInTurn(int... taskIndexes) {
    for (int taskIndex : taskIndexes) {
      assertThat(host.freeSlots()).isOne();
      start(taskIndex);
      run(taskIndex, 5, Exit.code(1));
    }
  }

  private void drop(int taskIndex) {
    List<Order> orders = List.of(new Order.Drop(id(taskIndex), 1));
    handle(
        new HostInput.OrdersReceived(
            new Orders(BOOKS, ++seq, JobFixtures.BETA, 0, orders, Map.of())));
  }

  private Phase phase(int taskIndex) {
    return host.guest(id(taskIndex), 1).phase();
  }

  private List<ProcessId> startedTasks() {
    return effects.stream()
        .filter(HostEffect.StartWorkload.class::isInstance)
        .map(effect -> ((HostEffect.StartWorkload) effect).id())
        .toList();
  }

  @Test
  void doesNotPrefetchUntilRuntimeIsKnown() {
    assertThat(host.freePrefetchSlots()).isZero();
    start(1, 2);
    assertThat(phase(1)).isEqualTo(Phase.STARTING);
    assertThat(host.guest(id(2), 1).refusal()).isEqualTo(RefusalCode.FULL);
  }

  @Test
  void failingHostTakesNoTaskUntilTheHomeKnowsOfTheLastFailure() {
    failInTurn(1, 2, 3);
    assertThat(host.freeSlots()).isZero();
    start(4);
    assertThat(host.guest(id(4), 1).refusal()).isEqualTo(RefusalCode.FULL);

    drop(3);
    failInTurn(5);
    assertThat(host.freeSlots()).isZero();
  }

  @Test
  void failingHostDoesNotWaitForAnAbsentHome() {
    failInTurn(1, 2, 3);
    nowMillis += 1_000;
    handle(new HostInput.Tick());
    assertThat(host.freeSlots()).isZero();
    nowMillis += 4_000;
    handle(new HostInput.Tick());
    assertThat(host.freeSlots()).isOne();
  }

  @Test
  void successEndsARunOfFailures() {
    failInTurn(1, 2, 3);
    drop(3);
    start(4);
    runToCompletion(4, 5);
    failInTurn(5, 6);
    assertThat(host.freeSlots()).isOne();
  }

  @Test
  void refusesImmediateStartOnHostWithoutSlots() {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.NONE, 0), HostInput.Mode.OPEN));
    start(true, 1);
    assertThat(host.guest(id(1), 1).refusal()).isEqualTo(RefusalCode.FULL);
    assertThat(host.guest(id(1), 1).why().text()).isEqualTo("beta does not run tasks");
  }

  @Test
  void startsQueuedTasksInOrderWhenSlotIsFree() {
    start(1);
    runToCompletion(1, 5);
    start(2, 3, 4);
    assertThat(host.freeSlots()).isZero();
    assertThat(phase(3)).isEqualTo(Phase.QUEUED);
    runToCompletion(2, 5);
    assertThat(phase(3)).isEqualTo(Phase.STARTING);
    assertThat(phase(4)).isEqualTo(Phase.QUEUED);
    runToCompletion(3, 5);
    runToCompletion(4, 5);
    assertThat(startedTasks()).containsExactly(id(1), id(2), id(3), id(4));
  }

  @Test
  void derivesPrefetchDepthFromRuntime() {
    start(1);
    runToCompletion(1, 5);
    assertThat(host.freePrefetchSlots()).isEqualTo(250 / 5);
    start(2);
    runToCompletion(2, 10_000);
    assertThat(host.freePrefetchSlots()).as("after a long task").isZero();
  }

  @Test
  void countsPreparationOfFirstTaskAsRuntime() {
    start(1);
    nowMillis += 45;
    runToCompletion(1, 5);
    assertThat(host.freePrefetchSlots()).isEqualTo(250 / 50);
  }

  @Test
  void returnsQueuedTaskToHomeAfterTimeout() {
    start(1);
    runToCompletion(1, 5);
    start(2, 3);
    nowMillis += 499;
    handle(new HostInput.Tick());
    assertThat(phase(3)).isEqualTo(Phase.QUEUED);
    nowMillis += 1;
    handle(new HostInput.Tick());
    assertThat(host.guest(id(3), 1).refusal()).isEqualTo(RefusalCode.FULL);
    assertThat(host.allGuests()).extracting(Guest::phase).doesNotContain(Phase.QUEUED);
    assertThat(host.freePrefetchSlots()).as("the running task is not short").isZero();
    runToCompletion(2, 5);
    assertThat(host.freePrefetchSlots()).as("a short task has finished").isPositive();
  }

  @Test
  void keepsQueuedTasksWhileShortTasksFinish() {
    start(1);
    runToCompletion(1, 5);
    start(2, 3, 4);
    nowMillis += 600;
    runToCompletion(2, 5);
    handle(new HostInput.Tick());
    assertThat(phase(4)).isEqualTo(Phase.QUEUED);

    nowMillis += 250;
    handle(new HostInput.Tick());
    assertThat(phase(4)).as("behind a long task").isEqualTo(Phase.REFUSED);
  }

  @Test
  void acceptsTwiceTheOfferedDepth() {
    start(1);
    runToCompletion(1, 250);
    assertThat(host.freePrefetchSlots()).isEqualTo(1);
    start(2, 3, 4, 5);
    assertThat(phase(4)).isEqualTo(Phase.QUEUED);
    assertThat(phase(5)).isEqualTo(Phase.REFUSED);
  }

  @Test
  void delaysOnlyReportsThatNoWorkWaitsFor() {
    start(1);
    assertThat(lastReportSlack()).as("start").isEqualTo(Long.MAX_VALUE);
    start(9);
    assertThat(lastReportSlack()).as("refusal").isZero();
    runToCompletion(1, 10);
    assertThat(lastReportSlack()).as("exit that leaves the slot idle").isZero();

    start(2, 3, 4, 5);
    runToCompletion(2, 10);
    assertThat(lastReportSlack()).as("exit with queued tasks").isEqualTo(Long.MAX_VALUE);
    assertThat(host.capacitySlackMillis()).isEqualTo(25);

    runToCompletion(3, 10);
    runToCompletion(4, 10);
    assertThat(lastReportSlack()).as("exit that drains the queue").isZero();
    assertThat(host.capacitySlackMillis()).isZero();
  }

  @Test
  void delaysOffersWhileQueuedWorkOutlastsRefill() {
    start(1);
    runToCompletion(1, 50);
    start(2, 3, 4, 5, 6, 7);
    assertThat(host.capacitySlackMillis()).as("250 ms of work").isEqualTo(175);
    runToCompletion(2, 50);
    runToCompletion(3, 50);
    assertThat(host.capacitySlackMillis()).as("150 ms of work").isEqualTo(75);
    runToCompletion(4, 50);
    runToCompletion(5, 50);
    assertThat(host.capacitySlackMillis()).as("50 ms of work").isEqualTo(25);
  }

  @Test
  void reportsAtOnceIfTaskNeedsLease() {
    List<Order> orders = List.of(new Order.Start(id(1), 1, null, 0, 10_000, null, false));
    Map<Long, JobSpec> specs = Map.of(1L, JobFixtures.job().spec());
    handle(new HostInput.OrdersReceived(new Orders(BOOKS, 1, JobFixtures.BETA, 0, orders, specs)));

    assertThat(phase(1)).isEqualTo(Phase.PREPARING);
    assertThat(lastReportSlack()).isZero();
  }

  private long lastReportSlack() {
    return effects.stream()
        .filter(HostEffect.ReportSoon.class::isInstance)
        .map(effect -> ((HostEffect.ReportSoon) effect).slackMillis())
        .toList()
        .getLast();
  }

  @Test
  void immediateStartBypassesQueue() {
    start(1);
    runToCompletion(1, 5);
    start(2, 3, 4);
    start(true, 4);
    assertThat(phase(3)).isEqualTo(Phase.QUEUED);
    assertThat(phase(4)).as("was already queued").isEqualTo(Phase.STARTING);
    start(true, 5);
    assertThat(phase(5)).as("newly arrived").isEqualTo(Phase.STARTING);
    assertThat(host.freeSlots()).isZero();
    runToCompletion(2, 5);
    assertThat(phase(3)).as("the slot is still occupied").isEqualTo(Phase.QUEUED);
    runToCompletion(4, 5);
    runToCompletion(5, 5);
    assertThat(phase(3)).isEqualTo(Phase.STARTING);
  }

  @Test
  void returnsQueuedTasksWhenHostIsBlocked() {
    start(1);
    runToCompletion(1, 5);
    start(2, 3);
    setMode(HostInput.Mode.BLOCKED);
    assertThat(host.guest(id(3), 1).refusal()).isEqualTo(RefusalCode.BLOCKED);
    assertThat(phase(2)).isEqualTo(Phase.STARTING);
  }

  @Test
  void neverStartsTaskCancelledInQueue() {
    start(1);
    runToCompletion(1, 5);
    start(2, 3);
    handle(
        new HostInput.OrdersReceived(
            new Orders(
                BOOKS,
                ++seq,
                JobFixtures.BETA,
                0,
                List.of(new Order.Stop(id(3), 1, 0, "cancelled")),
                Map.of())));
    runToCompletion(2, 5);
    assertThat(host.guest(id(3), 1).refusal()).isEqualTo(RefusalCode.STOPPED);
    assertThat(startedTasks()).containsExactly(id(1), id(2));
  }

  @Test
  void refusesTaskThatCanNeverFit() {
    start(1);
    runToCompletion(1, 5);
    handle(
        new HostInput.CapacityChanged(new Capacity(Resources.of(0.5, 0), 1), HostInput.Mode.OPEN));
    start(2);
    assertThat(phase(2)).isEqualTo(Phase.REFUSED);
  }

  @Test
  void countsSlowStartsTowardPrefetchDepth() {
    start(1);
    runToCompletion(1, 5);
    start(2, 3);
    runToCompletion(2, 5);
    nowMillis += 40;
    runToCompletion(3, 5);
    assertThat(host.freePrefetchSlots()).isEqualTo(250 / 10);
  }
}
