package dev.mosey.policy.host;

import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.HomeSamples;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests how a host treats orders from a new home that reuses the name of a lost home. */
class ForgottenHomeTest {
  private static final BooksId LOST = new BooksId(HOME, "lost", 1, 7);
  private static final BooksId NEW = new BooksId(HOME, "new", 1, 1);

  private HostMachine guests = host(List.of());
  private long seq;
  private long reports;
  private List<HostEffect> effects;

  private static HostMachine host(Collection<BooksId> remembered) {
    HostMachine host =
        new HostMachine(BETA, GuestsSettings.USUAL, SafetyRules.SAFE, List.of(), remembered);
    Capacity capacity = new Capacity(Resources.of(9, 0), 9);
    host.handle(new HostInput.CapacityChanged(capacity, HostInput.Mode.OPEN), now());
    return host;
  }

  private static ClockReading now() {
    return new ClockReading(1_000_000_000, 1_000_000);
  }

  /** Returns true if the host accepts a start order from the given job records. */
  private boolean obeys(BooksId books) {
    return starts(books, ++seq);
  }

  private boolean starts(BooksId books, long number) {
    ProcessId id = new ProcessId(HOME, number, ProcessId.SINGLE);
    Order start = new Order.Start(id, 1, null, 0, 10_000, null);
    Map<Long, JobSpec> specs = Map.of(number, HomeSamples.job().spec());
    Orders orders = new Orders(books, ++seq, BETA, reports, List.of(start), specs);
    effects = guests.handle(new HostInput.OrdersIn(orders), now());
    return guests.guest(id, 1) != null;
  }

  private List<HostEffect> forget() {
    return guests.handle(new HostInput.HomeForgotten(HOME), now());
  }

  @Test
  void areObeyedOnceTheHomeIsForgottenAndThenTheyAlone() {
    assertThat(obeys(LOST)).isTrue();
    assertThat(obeys(NEW)).isFalse();
    forget();
    assertThat(obeys(NEW)).isTrue();
    assertThat(obeys(LOST)).as("the lost home reappears").isFalse();
  }

  /** Both homes number jobs from 1, so a task of the lost home could be mistaken for a new job. */
  @Test
  void areObeyedWhenNothingOfTheLostOnesRunsHereAnyMore() {
    guests.handle(new HostInput.ReportDue(HOME), now());
    reports = 1;
    assertThat(starts(LOST, 1)).isTrue();
    ProcessId id = new ProcessId(HOME, 1, ProcessId.SINGLE);
    forget();
    starts(NEW, 1);
    assertThat(effects).hasAtLeastOneElementOfType(HostEffect.KillBody.class);
    assertThat(effects).doesNotHaveAnyElementsOfTypes(HostEffect.StartBody.class);
    guests.handle(
        new HostInput.BodyLost(id, 1, InterruptionReasons.processLost("killed"), OutputEnds.NONE),
        now());
    assertThat(starts(NEW, 1)).isTrue();
    assertThat(effects).hasAtLeastOneElementOfType(HostEffect.StartBody.class);
  }

  @Test
  void areObeyedAlsoWhenTheHostIsRestartedInBetween() {
    obeys(LOST);
    List<BooksId> remembered =
        forget().stream()
            .filter(HostEffect.RememberBooks.class::isInstance)
            .map(effect -> ((HostEffect.RememberBooks) effect).books())
            .toList();
    guests = host(remembered);
    assertThat(remembered).hasSize(1);
    assertThat(obeys(NEW)).isTrue();
  }

  @Test
  void aForgottenHomeThatComesBackItselfIsObeyedAsBefore() {
    obeys(LOST);
    forget();
    assertThat(obeys(LOST)).isTrue();
    assertThat(obeys(NEW)).isFalse();
  }
}
