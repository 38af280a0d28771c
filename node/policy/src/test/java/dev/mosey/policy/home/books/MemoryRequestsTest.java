package dev.mosey.policy.home.books;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeMachineFixture;
import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.Guest;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests the memory request of a retry, and the estimate derived from earlier tasks of an array. */
class MemoryRequestsTest {
  private static final long MIB = 1 << 20;

  private final HomeMachineFixture home = new HomeMachineFixture();

  private List<QueueHead> heads() {
    return home.machine().view().heads(9, Map.of(), home.now());
  }

  private static GuestState.Ended exitedWith(Exit exit) {
    return new GuestState.Ended(exit, OutputEnds.NONE, 1, 2);
  }

  /** Returns the largest memory request in the last start orders, or -1 if there were none. */
  private double orderedMemoryMb() {
    return home.effects().stream()
        .filter(HomeEffect.SendOrders.class::isInstance)
        .map(effect -> ((HomeEffect.SendOrders) effect).orders())
        .filter(orders -> orders.orders().stream().anyMatch(Order.Start.class::isInstance))
        .flatMap(orders -> orders.specs().values().stream())
        .mapToDouble(spec -> spec.resources().memoryMb())
        .max()
        .orElse(-1);
  }

  @Test
  void retryMemoryScalesRequestInQueueAndOrders() {
    JobSpec spec =
        JobFixtures.job().retries(9).retryMemory(2).resources(Resources.of(1, 4096)).spec();
    long jobNumber = home.submit(spec);
    for (double megabytes : List.of(4096.0, 8192.0, 16384.0)) {
      assertThat(heads().getFirst().spec().resources().memoryMb()).isEqualTo(megabytes);
      home.place(jobNumber, BETA, 0);
      assertThat(orderedMemoryMb()).isEqualTo(megabytes);
      int incarnation = home.task(jobNumber, 0).incarnation();
      Exit exit = Exit.signal(9).withReason(ExitReasons.memoryLimit(5324.8, 4096));
      home.report(BETA, guest(jobNumber, incarnation, exitedWith(exit)));
      assertThat(home.task(jobNumber, 0).cause()).isEqualTo(Cause.MEMORY_LIMIT);
      home.advance(3_600_000);
    }
  }

  @Test
  void retryKeepsMemoryRequestByDefault() {
    long jobNumber =
        home.submit(JobFixtures.job().retries(2).resources(Resources.of(1, 64)).spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, guest(jobNumber, 1, exitedWith(Exit.code(3))));
    home.advance(3_600_000);
    assertThat(heads().getFirst().spec().resources().memoryMb()).isEqualTo(64);
  }

  private Guest arrayGuest(long job, int index, GuestState state, long megabytes) {
    return new Guest(new ProcessId(HOME, job, index), 1, state, 0, megabytes * MIB, null);
  }

  @Test
  void arrayPeakMemoryGuidesPlacementWithoutSettingLimit() {
    long jobNumber = home.submit(JobFixtures.job().array("1-9").spec());
    Job job = home.machine().books().job(jobNumber);
    home.place(jobNumber, BETA, 0, 1, 2);
    home.report(
        BETA,
        arrayGuest(jobNumber, 1, exitedWith(Exit.code(0)), 700),
        arrayGuest(jobNumber, 2, exitedWith(Exit.code(0)), 900),
        arrayGuest(jobNumber, 3, HomeMachineFixture.running(), 0));
    assertThat(home.machine().view().expectedMemoryBytes(job)).isEqualTo(900 * MIB);
    assertThat(heads().getFirst().spec().resources().memoryMb()).isEqualTo(900);
    home.place(jobNumber, BETA, 3);
    assertThat(orderedMemoryMb()).as("no limit").isZero();
  }

  @Test
  void memoryEstimateNeverBlocksWholeArray() {
    long jobNumber = home.submit(JobFixtures.job().array("1-9").spec());
    home.place(jobNumber, BETA, 0);
    home.report(BETA, arrayGuest(jobNumber, 1, exitedWith(Exit.code(0)), 900_000));
    assertThat(heads()).singleElement().satisfies(head -> assertThat(head.count()).isEqualTo(1));
    assertThat(heads().getFirst().spec().resources().memoryMb()).isZero();
  }

  @Test
  void explicitMemoryRequestOverridesEstimate() {
    JobSpec spec = JobFixtures.job().array("1-9").resources(Resources.of(1, 64)).spec();
    long jobNumber = home.submit(spec);
    home.place(jobNumber, BETA, 0, 1);
    home.report(BETA, arrayGuest(jobNumber, 1, exitedWith(Exit.code(0)), 900));
    assertThat(heads().getFirst().spec().resources().memoryMb()).isEqualTo(64);
  }
}
