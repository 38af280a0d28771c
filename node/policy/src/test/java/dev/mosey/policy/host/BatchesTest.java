package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.host.Guest.Phase;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how a host with one slot forms batches, and what becomes of their tasks. */
class BatchesTest {
  private static final BooksId BOOKS = new BooksId(HOME, "store", 1, 1);

  private final HostMachine host =
      new HostMachine(
          JobFixtures.BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();
  private JobSpec spec =
      JobFixtures.job().spec().toBuilder()
          .move(MoveMode.NEVER)
          .resources(Resources.of(1, 0))
          .build();
  private long nowMillis = 1_000_000;
  private long seq;
  private int lastTask;

  @BeforeEach
  void open() {
    handle(
        new HostInput.CapacityChanged(
            new Capacity(Resources.of(1, 1_000), 1), HostInput.Mode.OPEN));
  }

  private void handle(HostInput input) {
    effects.addAll(host.handle(input, new ClockReading(nowMillis, nowMillis)));
  }

  private static ProcessId id(int task) {
    return new ProcessId(HOME, 1, task);
  }

  private void order(List<? extends Order> orders) {
    handle(new HostInput.ReportDue(HOME));
    long reportSeq = Collections.max(host.reportSendTimes(HOME).keySet());
    effects.clear();
    handle(
        new HostInput.OrdersReceived(
            new Orders(
                BOOKS, ++seq, JobFixtures.BETA, reportSeq, List.copyOf(orders), Map.of(1L, spec))));
  }

  private void place(int count) {
    order(
        IntStream.range(0, count)
            .mapToObj(_ -> new Order.Start(id(++lastTask), 1, null, 0, 60_000, null, false))
            .toList());
  }

  private HostInput.WorkloadExited exit(ProcessId id) {
    return new HostInput.WorkloadExited(id, 1, Exit.code(0), OutputEnds.NONE, nowMillis, true);
  }

  private void runAlone(int task, long millis) {
    handle(new HostInput.WorkloadStarted(id(task), 1, nowMillis));
    nowMillis += millis;
    handle(exit(id(task)));
  }

  private List<StartWorkload> lastBatch() {
    return effects.reversed().stream()
        .filter(HostEffect.StartBatch.class::isInstance)
        .map(effect -> ((HostEffect.StartBatch) effect).tasks())
        .findFirst()
        .orElse(List.of());
  }

  private void finishBatch() {
    List<StartWorkload> batch = lastBatch();
    effects.clear();
    nowMillis += 2;
    handle(new HostInput.BatchStopped(batch.getFirst(), null, List.of(), false));
    handle(
        new HostInput.BatchExited(
            batch.stream()
                .map(task -> new HostInput.LaneExit(nowMillis - 2, 1, 1, exit(task.id())))
                .toList()));
  }

  /** Returns a running batch of several tasks, behind which more are queued. */
  private List<StartWorkload> warmUp() {
    place(1);
    runAlone(1, 2);
    place(60);
    while (lastBatch().size() < 4) {
      finishBatch();
    }
    return lastBatch();
  }

  private Phase phase(StartWorkload task) {
    return host.guest(task.id(), 1).phase();
  }

  @ParameterizedTest
  @CsvSource({"2, 0, RESTART, 1", "150, 0, RESTART, 0", "2, 100, RESTART, 0", "2, 0, FAIL, 0"})
  void onlyShortRepeatableTasksInPlainSlotsUseLanes(
      long millis, int memoryMb, NodeLoss nodeLoss, int size) {
    spec = spec.toBuilder().resources(Resources.of(1, memoryMb)).nodeLoss(nodeLoss).build();
    place(1);
    assertThat(lastBatch()).as("before any measurement").isEmpty();
    runAlone(1, millis);
    place(1);

    assertThat(lastBatch()).hasSize(size);
    assertThat(host.guest(id(2), 1).phase()).isEqualTo(Phase.STARTING);
  }

  @Test
  void batchOccupiesOneSlotAndCountsAsPrefetchedWork() {
    warmUp();
    long waiting =
        host.allGuests().stream()
            .filter(guest -> guest.phase() == Phase.QUEUED || guest.phase() == Phase.BATCHED)
            .count();

    assertThat(host.allGuests()).filteredOn(guest -> guest.phase().usesCapacity()).hasSize(1);
    assertThat(waiting + host.freePrefetchSlots())
        .isEqualTo(HostPolicySettings.DEFAULTS.prefetchMillis() / 2);
  }

  @Test
  void promotedTaskKeepsTheSlotAndTheRestReturnsInOrder() {
    List<StartWorkload> batch = warmUp();
    effects.clear();
    handle(
        new HostInput.BatchStopped(
            batch.getFirst(),
            new HostInput.WorkloadStarted(batch.get(1).id(), 1, nowMillis),
            batch.subList(2, batch.size()),
            false));
    assertThat(batch.subList(0, 3))
        .map(this::phase)
        .containsExactly(Phase.BATCHED, Phase.RUNNING, Phase.QUEUED);
    assertThat(lastBatch()).isEmpty();

    handle(exit(batch.get(1).id()));
    assertThat(lastBatch()).map(StartWorkload::id).containsExactly(batch.get(2).id());
  }

  @Test
  void cancelledTaskIsRefusedOnlyOnceItsLaneHasReturnedIt() {
    List<StartWorkload> batch = warmUp();
    order(List.of(new Order.Stop(batch.get(2).id(), 1, 1_000, "cancelled")));
    assertThat(phase(batch.get(2))).isEqualTo(Phase.STOPPING);

    handle(
        new HostInput.BatchStopped(batch.getFirst(), null, batch.subList(1, batch.size()), false));
    assertThat(host.guest(batch.get(2).id(), 1).refusal()).isEqualTo(RefusalCode.STOPPED);
    assertThat(lastBatch()).map(StartWorkload::id).startsWith(batch.get(1).id(), batch.get(3).id());
  }

  @Test
  void taskOfAFailedLaneStartsAlone() {
    List<StartWorkload> batch = warmUp();
    effects.clear();
    handle(new HostInput.BatchStopped(batch.getFirst(), null, batch, true));

    assertThat(effects).contains(batch.getFirst());
    assertThat(lastBatch()).isEmpty();
  }

  @Test
  void finishedTasksBeyondOneReportFollowWithoutDelay() {
    int count = HostPolicySettings.DEFAULTS.reportGuestsMax() + 1;
    order(
        IntStream.rangeClosed(1, count)
            .mapToObj(task -> new Order.Stop(id(task), 1, 0, "cancelled"))
            .toList());
    order(List.of(new Order.Drop(id(1), 1)));

    assertThat(effects).contains(new HostEffect.ReportSoon(HOME, 0));
  }

  @Test
  void manyRunningTasksDoNotDisplaceFinishedOnesFromAReport() {
    int count = HostPolicySettings.DEFAULTS.reportGuestsMax() + 2;
    handle(
        new HostInput.CapacityChanged(
            new Capacity(Resources.of(count, 0), count), HostInput.Mode.OPEN));
    place(count);
    runAlone(1, 1_000);
    effects.clear();
    handle(new HostInput.ReportDue(HOME));

    assertThat(((Report) ((HostEffect.Send) effects.getFirst()).message()).guests()).hasSize(count);
  }
}
