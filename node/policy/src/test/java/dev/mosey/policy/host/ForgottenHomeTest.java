package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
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
  private static final BooksId LOST_BOOKS = new BooksId(HOME, "lost", 1, 7);
  private static final BooksId NEW_BOOKS = new BooksId(HOME, "new", 1, 1);

  private HostMachine host = createHost(List.of());
  private long seq;
  private long reportSeq;
  private List<HostEffect> effects;

  private static HostMachine createHost(Collection<BooksId> storedBooks) {
    HostMachine machine =
        new HostMachine(
            BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), storedBooks);
    Capacity capacity = new Capacity(Resources.of(9, 0), 9);
    machine.handle(new HostInput.CapacityChanged(capacity, HostInput.Mode.OPEN), now());
    return machine;
  }

  private static ClockReading now() {
    return new ClockReading(1_000_000_000, 1_000_000);
  }

  /** Returns true if the host accepts a start order from the given job records. */
  private boolean acceptsOrdersFrom(BooksId books) {
    return tryStart(books, ++seq);
  }

  private boolean tryStart(BooksId books, long jobNumber) {
    ProcessId id = new ProcessId(HOME, jobNumber, ProcessId.SINGLE);
    Order start = new Order.Start(id, 1, null, 0, 10_000, null);
    Map<Long, JobSpec> specs = Map.of(jobNumber, JobFixtures.job().spec());
    Orders orders = new Orders(books, ++seq, BETA, reportSeq, List.of(start), specs);
    effects = host.handle(new HostInput.OrdersReceived(orders), now());
    return host.guest(id, 1) != null;
  }

  private List<HostEffect> forgetHome() {
    return host.handle(new HostInput.HomeForgotten(HOME), now());
  }

  @Test
  void acceptsOnlyNewHomeAfterForget() {
    assertThat(acceptsOrdersFrom(LOST_BOOKS)).isTrue();
    assertThat(acceptsOrdersFrom(NEW_BOOKS)).isFalse();
    forgetHome();
    assertThat(acceptsOrdersFrom(NEW_BOOKS)).isTrue();
    assertThat(acceptsOrdersFrom(LOST_BOOKS)).as("the lost home reappears").isFalse();
  }

  /** Both homes number jobs from 1, so a task of the lost home could be mistaken for a new job. */
  @Test
  void killsTasksOfLostHomeBeforeAcceptingNewHome() {
    host.handle(new HostInput.ReportDue(HOME), now());
    reportSeq = 1;
    assertThat(tryStart(LOST_BOOKS, 1)).isTrue();
    ProcessId id = new ProcessId(HOME, 1, ProcessId.SINGLE);
    forgetHome();
    tryStart(NEW_BOOKS, 1);
    assertThat(effects).hasAtLeastOneElementOfType(HostEffect.KillWorkload.class);
    assertThat(effects).doesNotHaveAnyElementsOfTypes(HostEffect.StartWorkload.class);
    host.handle(
        new HostInput.WorkloadLost(
            id, 1, InterruptionReasons.processLost("killed"), OutputEnds.NONE),
        now());
    assertThat(tryStart(NEW_BOOKS, 1)).isTrue();
    assertThat(effects).hasAtLeastOneElementOfType(HostEffect.StartWorkload.class);
  }

  @Test
  void forgetSurvivesHostRestart() {
    acceptsOrdersFrom(LOST_BOOKS);
    List<BooksId> storedBooks =
        forgetHome().stream()
            .filter(HostEffect.RememberBooks.class::isInstance)
            .map(effect -> ((HostEffect.RememberBooks) effect).books())
            .toList();
    host = createHost(storedBooks);
    assertThat(storedBooks).hasSize(1);
    assertThat(acceptsOrdersFrom(NEW_BOOKS)).isTrue();
  }

  @Test
  void acceptsForgottenHomeThatReturnsFirst() {
    acceptsOrdersFrom(LOST_BOOKS);
    forgetHome();
    assertThat(acceptsOrdersFrom(LOST_BOOKS)).isTrue();
    assertThat(acceptsOrdersFrom(NEW_BOOKS)).isFalse();
  }
}
