package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.RoomWish;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests migrations from beta to gamma, which has four cores and a reservation for a pending job.
 */
class MigrationIntoReservationTest {
  private static final String RESERVED_MESSAGE = "gamma has reserved its capacity for alpha.9";

  private final HostMachine beta = createHost(BETA);
  private final HostMachine gamma = createHost(GAMMA);

  private static HostMachine createHost(HostId self) {
    return new HostMachine(
        self, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  }

  private static List<HostEffect> handle(HostMachine host, HostInput input) {
    return host.handle(input, new ClockReading(1_000_000_000, 1_000_000));
  }

  @BeforeEach
  void setUp() {
    for (HostMachine host : List.of(beta, gamma)) {
      Capacity capacity = new Capacity(Resources.of(4, 0), 4);
      handle(host, new HostInput.CapacityChanged(capacity, HostInput.Mode.OPEN));
    }
  }

  private static void startTask(HostMachine host, int job, JobSpec spec) {
    ProcessId id = new ProcessId(HOME, job, ProcessId.SINGLE);
    Orders.Order start = new Orders.Order.Start(id, 1, null, 0, 10_000, null, true);
    BooksId books = new BooksId(HOME, "store", 1, 1);
    long reportSeq = sentMessage(Report.class, host, new HostInput.ReportDue(HOME)).seq();
    Orders orders =
        new Orders(books, job, host.self(), reportSeq, List.of(start), Map.of((long) job, spec));
    handle(host, new HostInput.OrdersReceived(orders));
    handle(host, new HostInput.WorkloadStarted(id, 1, 5));
  }

  private void reserve(int cores) {
    RoomWish request = new RoomWish(new JobId(HOME, 9), Resources.of(cores, 0), 50, 0);
    handle(gamma, new HostInput.ReservationChanged(request));
  }

  /**
   * Starts a task on beta and offers it to gamma. Returns the reason for declining, or null if
   * accepted.
   */
  private String declineReason(int job, JobSpec spec, String migrationReason) {
    startTask(beta, job, spec);
    ProcessId id = new ProcessId(HOME, job, ProcessId.SINGLE);
    Offer offer =
        sentMessage(Offer.class, beta, new HostInput.MoveOut(id, GAMMA.node(), migrationReason, 0));
    return sentMessage(
            OfferAnswer.class, gamma, new HostInput.OfferReceived(BETA.node(), offer, null))
        .declined();
  }

  private static <T> T sentMessage(Class<T> type, HostMachine sender, HostInput input) {
    return handle(sender, input).stream()
        .filter(HostEffect.Send.class::isInstance)
        .map(effect -> ((HostEffect.Send) effect).message())
        .filter(type::isInstance)
        .map(type::cast)
        .findFirst()
        .orElseThrow();
  }

  private static JobSpec withTimeLimit(long millis) {
    return JobFixtures.job().timeLimit(millis).spec();
  }

  @ParameterizedTest
  @ValueSource(strings = {"balance", "memory"})
  void balancerCannotUseReservedCapacity(String reason) {
    startTask(gamma, 1, withTimeLimit(0));
    reserve(4);
    assertThat(declineReason(2, withTimeLimit(0), reason)).isEqualTo(RESERVED_MESSAGE);
    handle(gamma, new HostInput.ReservationChanged(null));
    assertThat(declineReason(3, withTimeLimit(0), reason)).isNull();
  }

  @ParameterizedTest
  @ValueSource(strings = {"hand", "drain", "expel", "isolate", "owner"})
  void manualMigrationAndEvacuationIgnoreReservation(String reason) {
    startTask(gamma, 1, withTimeLimit(0));
    reserve(4);
    assertThat(declineReason(2, withTimeLimit(0), reason)).isNull();
  }

  @Test
  void balancerUsesCapacityBeyondReservation() {
    startTask(gamma, 1, JobFixtures.job().resources(Resources.of(2, 0)).timeLimit(60_000).spec());
    reserve(3);
    assertThat(declineReason(2, withTimeLimit(0), "balance")).isNull();
    assertThat(declineReason(3, withTimeLimit(0), "balance")).isEqualTo(RESERVED_MESSAGE);
  }

  @Test
  void backfillsTaskThatFinishesBeforeReservationStarts() {
    startTask(gamma, 1, withTimeLimit(60_000));
    reserve(4);
    assertThat(declineReason(2, withTimeLimit(60_001), "balance")).isEqualTo(RESERVED_MESSAGE);
    assertThat(declineReason(3, withTimeLimit(60_000), "balance")).isNull();
  }
}
