package dev.mosey.policy.host;

import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeSamples;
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
class KeptRoomTest {
  private static final String KEPT = "gamma has reserved its capacity for alpha.9";

  private final HostMachine beta = host(BETA);
  private final HostMachine gamma = host(GAMMA);

  private static HostMachine host(HostId self) {
    return new HostMachine(self, GuestsSettings.USUAL, SafetyRules.SAFE, List.of(), List.of());
  }

  private static List<HostEffect> handle(HostMachine host, HostInput input) {
    return host.handle(input, new ClockReading(1_000_000_000, 1_000_000));
  }

  @BeforeEach
  void open() {
    for (HostMachine host : List.of(beta, gamma)) {
      Capacity capacity = new Capacity(Resources.of(4, 0), 4);
      handle(host, new HostInput.CapacityChanged(capacity, HostInput.Mode.OPEN));
    }
  }

  private static void runs(HostMachine host, int job, JobSpec spec) {
    ProcessId id = new ProcessId(HOME, job, ProcessId.SINGLE);
    Orders.Order start = new Orders.Order.Start(id, 1, null, 0, 10_000, null, true);
    BooksId books = new BooksId(HOME, "store", 1, 1);
    long seen = sent(Report.class, host, new HostInput.ReportDue(HOME)).seq();
    Orders orders =
        new Orders(books, job, host.self(), seen, List.of(start), Map.of((long) job, spec));
    handle(host, new HostInput.OrdersIn(orders));
    handle(host, new HostInput.BodyStarted(id, 1, 5));
  }

  private void keep(int cores) {
    RoomWish wish = new RoomWish(new JobId(HOME, 9), Resources.of(cores, 0), 50, 0);
    handle(gamma, new HostInput.RoomKept(wish));
  }

  /**
   * Starts a task on beta and offers it to gamma. Returns the reason for declining, or null if
   * accepted.
   */
  private String declined(int job, JobSpec spec, String reason) {
    runs(beta, job, spec);
    ProcessId id = new ProcessId(HOME, job, ProcessId.SINGLE);
    Offer offer = sent(Offer.class, beta, new HostInput.MoveOut(id, GAMMA.node(), reason, 0));
    return sent(OfferAnswer.class, gamma, new HostInput.OfferIn(BETA.node(), offer, null))
        .declined();
  }

  private static <T> T sent(Class<T> type, HostMachine by, HostInput input) {
    return handle(by, input).stream()
        .filter(HostEffect.Send.class::isInstance)
        .map(effect -> ((HostEffect.Send) effect).message())
        .filter(type::isInstance)
        .map(type::cast)
        .findFirst()
        .orElseThrow();
  }

  private static JobSpec limited(long millis) {
    return HomeSamples.job().timeLimit(millis).spec();
  }

  @ParameterizedTest
  @ValueSource(strings = {"balance", "memory"})
  void theBalancerTakesNoRoomThatIsKept(String reason) {
    runs(gamma, 1, limited(0));
    keep(4);
    assertThat(declined(2, limited(0), reason)).isEqualTo(KEPT);
    handle(gamma, new HostInput.RoomKept(null));
    assertThat(declined(3, limited(0), reason)).isNull();
  }

  @ParameterizedTest
  @ValueSource(strings = {"hand", "drain", "expel", "isolate", "owner"})
  void whoIsToLeaveOrIsMovedByHandFindsItAllTheSame(String reason) {
    runs(gamma, 1, limited(0));
    keep(4);
    assertThat(declined(2, limited(0), reason)).isNull();
  }

  @Test
  void theBalancerTakesWhatTheJobLeavesOver() {
    runs(gamma, 1, HomeSamples.job().resources(Resources.of(2, 0)).timeLimit(60_000).spec());
    keep(3);
    assertThat(declined(2, limited(0), "balance")).isNull();
    assertThat(declined(3, limited(0), "balance")).isEqualTo(KEPT);
  }

  @Test
  void whatHasEndedBeforeTheJobCanStartMayComeMeanwhile() {
    runs(gamma, 1, limited(60_000));
    keep(4);
    assertThat(declined(2, limited(60_001), "balance")).isEqualTo(KEPT);
    assertThat(declined(3, limited(60_000), "balance")).isNull();
  }
}
