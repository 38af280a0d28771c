package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.host.Guest.Phase;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.protocol.wire.TakeImage;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class HostMachineTest {
  private static final long LEASE_MILLIS = 10_000;
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final HostId BETA = JobFixtures.BETA;
  private static final HostId GAMMA = JobFixtures.GAMMA;
  private static final BooksId BOOKS = new BooksId(HOME, "store", 1, 1);

  private final HostMachine host =
      new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private final List<HostEffect> effects = new ArrayList<>();
  private JobSpec spec = JobFixtures.job().spec();
  private long nowMillis = 1_000_000;
  private long ordersSeq;
  private long reportSeq;

  @BeforeEach
  void setUp() {
    setCapacity(2, HostInput.Mode.OPEN);
  }

  private void setCapacity(int slots, HostInput.Mode mode) {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(slots, 0), slots), mode));
  }

  private void handle(HostInput input) {
    effects.clear();
    effects.addAll(host.handle(input, new ClockReading(nowMillis + 1_000_000_000, nowMillis)));
  }

  private void sendOrders(Order... orders) {
    sendOrders(BOOKS, BETA, ++ordersSeq, orders);
  }

  private void sendOrders(BooksId books, HostId recipient, long seq, Order... orders) {
    handle(
        new HostInput.OrdersReceived(
            new Orders(books, seq, recipient, reportSeq, List.of(orders), Map.of(1L, spec))));
  }

  /** Triggers a report. Subsequent orders acknowledge this report. */
  private Report report() {
    handle(new HostInput.ReportDue(HOME));
    Report report = sentMessage(Report.class);
    reportSeq = report.seq();
    return report;
  }

  private GuestState reportedState(int incarnation) {
    return report().guests().stream()
        .filter(guest -> guest.incarnation() == incarnation)
        .findFirst()
        .orElseThrow()
        .state();
  }

  private <T> T sentMessage(Class<T> type) {
    return effects.stream()
        .filter(HostEffect.Send.class::isInstance)
        .map(effect -> ((HostEffect.Send) effect).message())
        .filter(type::isInstance)
        .map(type::cast)
        .findFirst()
        .orElseThrow(() -> new AssertionError("no " + type.getSimpleName() + " in " + effects));
  }

  private <T extends HostEffect> T effect(Class<T> type) {
    return effects.stream()
        .filter(type::isInstance)
        .map(type::cast)
        .findFirst()
        .orElseThrow(() -> new AssertionError("no " + type.getSimpleName() + " in " + effects));
  }

  private boolean hasEffect(Class<? extends HostEffect> type) {
    return effects.stream().anyMatch(type::isInstance);
  }

  private static Order.Start startOrder(int incarnation, Image image) {
    return new Order.Start(ID, incarnation, image, 0, LEASE_MILLIS, null);
  }

  private Phase phase(int incarnation) {
    Guest guest = host.guest(ID, incarnation);
    return guest == null ? null : guest.phase();
  }

  private void startTask(int incarnation) {
    report();
    sendOrders(startOrder(incarnation, null));
    handle(new HostInput.WorkloadStarted(ID, incarnation, 5));
  }

  private void migrateUntilCommitRequest() {
    startTask(1);
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    handle(new HostInput.OfferAnswerReceived(new OfferAnswer(ID, 1, 1, GAMMA, null)));
    handle(
        new HostInput.WorkloadPaused(ID, 1, JobFixtures.image(1, BETA.node()), OutputEnds.NONE, 7));
    handle(new HostInput.ImageTakenReceived(new ImageTaken(ID, 1, 1, GAMMA, null)));
  }

  private void exitWorkload(int incarnation, Exit exit) {
    handle(new HostInput.WorkloadExited(ID, incarnation, exit, OutputEnds.NONE, 9, true));
  }

  @Test
  void measuresLeaseFromReportSendTime() {
    report();
    nowMillis += 300;
    sendOrders(startOrder(1, null));
    assertThat(effect(HostEffect.StartWorkload.class).deadlineBootMillis())
        .isEqualTo(nowMillis - 300 + LEASE_MILLIS);
    assertThat(reportedState(1)).isInstanceOf(GuestState.Running.class);
  }

  @Test
  void doesNotStartWithoutLease() {
    sendOrders(startOrder(1, null));
    assertThat(hasEffect(HostEffect.StartWorkload.class)).isFalse();
    assertThat(reportedState(1)).isEqualTo(new GuestState.Preparing());
    sendOrders(new Order.Renew(ID, 1, LEASE_MILLIS));
    assertThat(hasEffect(HostEffect.StartWorkload.class)).isTrue();
  }

  @Test
  void doesNotStartWithExpiredLease() {
    report();
    nowMillis += LEASE_MILLIS;
    sendOrders(startOrder(1, null));
    assertThat(hasEffect(HostEffect.StartWorkload.class)).isFalse();
  }

  @Test
  void defersStartUntilNearlyExpiredLeaseIsRenewed() {
    report();
    nowMillis += LEASE_MILLIS - 100;
    sendOrders(startOrder(1, null));
    assertThat(hasEffect(HostEffect.StartWorkload.class)).isFalse();
    assertThat(reportedState(1)).isEqualTo(new GuestState.Preparing());
    sendOrders(new Order.Renew(ID, 1, LEASE_MILLIS));
    assertThat(effect(HostEffect.StartWorkload.class).deadlineBootMillis())
        .isEqualTo(nowMillis + LEASE_MILLIS);
  }

  @Test
  void localTaskNeedsNoLease() {
    sendOrders(new Order.Start(ID, 1, null, 0, 0, null));
    assertThat(effect(HostEffect.StartWorkload.class).deadlineBootMillis())
        .isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void forwardsLeaseRenewalToKeeper() {
    startTask(1);
    nowMillis += 1_000;
    report();
    sendOrders(new Order.Renew(ID, 1, LEASE_MILLIS));
    assertThat(effect(HostEffect.SetLease.class).deadlineBootMillis())
        .isEqualTo(nowMillis + LEASE_MILLIS);
  }

  @Test
  void ignoresStaleDuplicateAndForeignOrders() {
    report();
    sendOrders(BOOKS, BETA, 5, startOrder(1, null));
    assertThat(phase(1)).isEqualTo(Phase.STARTING);
    Order stop = new Order.Stop(ID, 1, 0, "x");
    sendOrders(BOOKS, BETA, 5, stop);
    sendOrders(BOOKS, BETA, 4, stop);
    sendOrders(BOOKS, new HostId(BETA.node(), 2), 9, stop);
    sendOrders(new BooksId(HOME, "another", 1, 9), BETA, 9, stop);
    assertThat(phase(1)).isEqualTo(Phase.STARTING);
    sendOrders(new BooksId(HOME, "store", 1, 2), BETA, 1, stop);
    assertThat(phase(1))
        .as("sequence numbers restart when the job records are reopened")
        .isEqualTo(Phase.STOPPING);
    sendOrders(BOOKS, BETA, 99, new Order.Drop(ID, 1));
    assertThat(host.knownBooksIds()).containsExactly(new BooksId(HOME, "store", 1, 2));
  }

  @Test
  void sendsReportOnOrdersForEarlierSession() {
    sendOrders(BOOKS, new HostId(BETA.node(), 0), 1, startOrder(1, null));
    assertThat(effects).containsExactly(new HostEffect.ReportSoon(HOME, /* slackMillis= */ 0));
  }

  @Test
  void ignoresDuplicateStartAfterExit() {
    startTask(1);
    exitWorkload(1, Exit.code(0));
    assertThat(hasEffect(HostEffect.SpoolPut.class)).isTrue();
    sendOrders(startOrder(1, null));
    assertThat(hasEffect(HostEffect.StartWorkload.class)).isFalse();
    assertThat(reportedState(1)).isInstanceOf(GuestState.Ended.class);
    sendOrders(new Order.Drop(ID, 1));
    assertThat(hasEffect(HostEffect.SpoolDrop.class)).isTrue();
    assertThat(host.allGuests()).isEmpty();
  }

  @Test
  void reportsExitOnlyAfterOutputIsDelivered() {
    startTask(1);
    handle(new HostInput.WorkloadExited(ID, 1, Exit.code(0), OutputEnds.NONE, 9, false));
    assertThat(reportedState(1)).isInstanceOf(GuestState.Running.class);
    assertThat(host.freeSlots()).as("the slot is already free").isEqualTo(2);
    handle(new HostInput.OutputAcknowledged(ID, 1));
    assertThat(reportedState(1)).isInstanceOf(GuestState.Ended.class);
  }

  @Test
  void refusesAttemptPermanentlyWhenFull() {
    setCapacity(1, HostInput.Mode.OPEN);
    startTask(1);
    ProcessId otherId = new ProcessId(HOME, 1, 7);
    sendOrders(new Order.Start(otherId, 1, null, 0, LEASE_MILLIS, null));
    assertThat(host.guest(otherId, 1).refusal()).isEqualTo(RefusalCode.FULL);
    exitWorkload(1, Exit.code(0));
    sendOrders(new Order.Start(otherId, 1, null, 0, LEASE_MILLIS, null));
    assertThat(host.guest(otherId, 1).phase()).isEqualTo(Phase.REFUSED);
  }

  @Test
  void blockedHostRefusesGuests() {
    setCapacity(2, HostInput.Mode.BLOCKED);
    report();
    sendOrders(startOrder(1, null));
    assertThat(reportedState(1))
        .isEqualTo(new GuestState.Refused(RefusalCode.BLOCKED, "beta is not accepting guests"));
  }

  @Test
  void stopBeforeStartRefusesAttempt() {
    report();
    sendOrders(new Order.Stop(ID, 1, 0, "cancelled"));
    sendOrders(startOrder(1, null));
    assertThat(hasEffect(HostEffect.StartWorkload.class)).isFalse();
    assertThat(reportedState(1))
        .isEqualTo(new GuestState.Refused(RefusalCode.STOPPED, "cancelled"));
  }

  @Test
  void leaseExpiryKillsGuestAndKeepsCheckpoint() {
    startTask(1);
    Image image = JobFixtures.image(3, BETA.node());
    handle(new HostInput.WorkloadCheckpointed(ID, 1, image));
    assertThat(reportedState(1)).isEqualTo(new GuestState.Running(5, image));
    nowMillis += LEASE_MILLIS;
    handle(new HostInput.Tick());
    assertThat(hasEffect(HostEffect.KillWorkload.class)).isTrue();
    assertThat(effect(HostEffect.SpoolPut.class).guest().image()).isEqualTo(image);
    assertThat(reportedState(1))
        .as("the workload has not exited yet")
        .isEqualTo(new GuestState.Running(5, null));
    sendOrders(new Order.Stop(ID, 1, 0, "it is not to run here"));
    assertThat(hasEffect(HostEffect.ReportSoon.class)).as("nothing new to report").isFalse();
    exitWorkload(1, Exit.signal(9));
    assertThat(reportedState(1)).isInstanceOf(GuestState.Left.class);
    report();
    sendOrders(new Order.Renew(ID, 1, LEASE_MILLIS));
    assertThat(phase(1)).as("the expiry is final").isEqualTo(Phase.LEFT);
  }

  @Test
  void treatsKeeperKillAsLeaseExpiry() {
    startTask(1);
    nowMillis += LEASE_MILLIS;
    exitWorkload(1, Exit.signal(9));
    assertThat(phase(1)).isEqualTo(Phase.LEFT);
  }

  @Test
  void checkpointsBeforeLeaseExpiryAndResumesOnRenewal() {
    startTask(1);
    nowMillis += LEASE_MILLIS - HostPolicySettings.DEFAULTS.checkpointMarginMillis();
    handle(new HostInput.Tick());
    assertThat(hasEffect(HostEffect.PauseWorkload.class)).isTrue();
    handle(
        new HostInput.WorkloadPaused(ID, 1, JobFixtures.image(1, BETA.node()), OutputEnds.NONE, 7));
    assertThat(phase(1)).isEqualTo(Phase.PARKED);
    report();
    sendOrders(new Order.Renew(ID, 1, LEASE_MILLIS));
    assertThat(hasEffect(HostEffect.ResumeWorkload.class)).isTrue();
    assertThat(phase(1)).isEqualTo(Phase.RUNNING);
  }

  @Test
  void completesOutgoingMigration() {
    migrateUntilCommitRequest();
    Image image = JobFixtures.image(1, BETA.node());
    assertThat(reportedState(1))
        .isEqualTo(
            new GuestState.AsksToMove(
                1, GAMMA, image, OutputEnds.NONE, "hand", 0, 7, nowMillis + 1_000_000_000 - 7));
    sendOrders(new Order.Moved(ID, 1, 1));
    assertThat(effect(HostEffect.MigrationFinished.class).failure()).isNull();
    assertThat(effect(HostEffect.MigrationFinished.class).imageBytes())
        .isEqualTo(image.blob().bytes());
    assertThat(hasEffect(HostEffect.KillWorkload.class)).isTrue();
    sendOrders(new Order.Drop(ID, 1));
    assertThat(phase(1)).as("retained until the workload exits").isEqualTo(Phase.LEFT);
    exitWorkload(1, Exit.signal(9));
    assertThat(reportedState(1)).isInstanceOf(GuestState.Left.class);
    sendOrders(new Order.Drop(ID, 1));
    assertThat(phase(1)).isNull();
  }

  @Test
  void pendingCommitIgnoresTargetFailureUntilLeaseExpires() {
    migrateUntilCommitRequest();
    nowMillis += LEASE_MILLIS - 1;
    handle(new HostInput.Tick());
    handle(new HostInput.NodeUnreachable(GAMMA.node()));
    handle(new HostInput.ImageTakenReceived(new ImageTaken(ID, 1, 1, GAMMA, "lost it")));
    assertThat(phase(1)).isEqualTo(Phase.ASKING);
    nowMillis += 1;
    handle(new HostInput.Tick());
    assertThat(phase(1)).as("the lease still expires").isEqualTo(Phase.LEFT);
  }

  @Test
  void resumesWhenHomeAbortsMigration() {
    migrateUntilCommitRequest();
    sendOrders(new Order.MoveAborted(ID, 1, 1, "no"));
    assertThat(hasEffect(HostEffect.ResumeWorkload.class)).isTrue();
    assertThat(effect(HostEffect.MigrationFinished.class).failure()).isEqualTo("no");
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    assertThat(sentMessage(Offer.class).move()).as("a new attempt has a new number").isEqualTo(2);
  }

  @Test
  void withdrawsOfferWhenTargetDoesNotRespond() {
    startTask(1);
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    nowMillis += HostPolicySettings.DEFAULTS.offerTimeoutMillis();
    handle(new HostInput.Tick());
    assertThat(sentMessage(OfferWithdrawn.class).move()).isEqualTo(1);
    assertThat(effect(HostEffect.MigrationFinished.class).failure()).contains("gamma");
    assertThat(phase(1)).isEqualTo(Phase.RUNNING);
  }

  @Test
  void declinedOfferDoesNotPauseTask() {
    startTask(1);
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    handle(new HostInput.OfferAnswerReceived(new OfferAnswer(ID, 1, 1, GAMMA, "no room")));
    assertThat(hasEffect(HostEffect.PauseWorkload.class)).isFalse();
    assertThat(phase(1)).isEqualTo(Phase.RUNNING);
  }

  @Test
  void rejectsMigrationOfNonMigratableTask() {
    spec = JobFixtures.job().moveMode(MoveMode.NEVER).spec();
    startTask(1);
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
    assertThat(effect(HostEffect.MigrationFinished.class).failure()).contains("--move never");
    assertThat(phase(1)).isEqualTo(Phase.RUNNING);
  }

  @Test
  void reservesSlotForIncomingMigrationAndUsesLocalImage() {
    setCapacity(1, HostInput.Mode.OPEN);
    Image image = JobFixtures.image(1, GAMMA.node());
    Image localImage = JobFixtures.image(1, BETA.node());
    handle(new HostInput.OfferReceived(GAMMA.node(), new Offer(ID, 1, 1, spec, 100), null));
    assertThat(sentMessage(OfferAnswer.class).declined()).isNull();
    assertThat(host.freeSlots()).isZero();
    handle(
        new HostInput.TakeImageReceived(GAMMA.node(), new TakeImage(ID, 1, 1, image, new byte[3])));
    assertThat(effect(HostEffect.FetchImage.class).inline()).hasSize(3);
    handle(new HostInput.ImageFetched(ID, 1, localImage));
    assertThat(sentMessage(ImageTaken.class).failed()).isNull();
    report();
    sendOrders(startOrder(2, image));
    assertThat(effect(HostEffect.StartWorkload.class).image()).isEqualTo(localImage);
    assertThat(host.incomingMigrations()).isEmpty();
    assertThat(host.freeSlots()).isZero();
  }

  @Test
  void unusedReservationExpires() {
    handle(new HostInput.OfferReceived(GAMMA.node(), new Offer(ID, 1, 1, spec, 0), null));
    nowMillis += HostPolicySettings.DEFAULTS.reservationMillis();
    handle(new HostInput.Tick());
    assertThat(host.incomingMigrations()).isEmpty();
    assertThat(host.freeResources()).isEqualTo(Resources.of(2, 0));
  }

  @Test
  void fetchesImageForStartWithoutOffer() {
    report();
    sendOrders(startOrder(2, JobFixtures.image(1, GAMMA.node())));
    assertThat(effect(HostEffect.FetchImage.class).from()).isEqualTo(GAMMA.node());
    handle(new HostInput.ImageFetchFailed(ID, 2, RefusalCode.NO_SPACE, "disk full"));
    assertThat(reportedState(2))
        .isEqualTo(new GuestState.Refused(RefusalCode.NO_SPACE, "disk full"));
  }

  @Test
  void newAttemptWaitsForOldWorkloadToExit() {
    migrateUntilCommitRequest();
    report();
    sendOrders(new Order.Moved(ID, 1, 1));
    sendOrders(new Order.Start(ID, 3, null, 2, LEASE_MILLIS, null));
    assertThat(hasEffect(HostEffect.StartWorkload.class)).isFalse();
    exitWorkload(1, Exit.signal(9));
    assertThat(effect(HostEffect.StartWorkload.class).incarnation()).isEqualTo(3);
  }

  @Test
  void newSessionReportsSpooledExit() {
    startTask(1);
    exitWorkload(1, Exit.code(0));
    Guest spooledGuest = effect(HostEffect.SpoolPut.class).guest();
    HostMachine restartedHost =
        new HostMachine(
            new HostId(BETA.node(), 2),
            HostPolicySettings.DEFAULTS,
            SafetyRules.SAFE,
            List.of(spooledGuest),
            List.of(BOOKS));
    effects.clear();
    effects.addAll(restartedHost.handle(new HostInput.Tick(), new ClockReading(0, 0)));
    assertThat(sentMessage(Report.class).guests())
        .singleElement()
        .satisfies(guest -> assertThat(guest.state()).isInstanceOf(GuestState.Ended.class));
  }

  @Test
  void persistsBooksIdBeforeFirstStart() {
    report();
    sendOrders(startOrder(1, null));
    assertThat(effects.get(0)).isEqualTo(new HostEffect.RememberBooks(BOOKS));
  }

  @Test
  void shutdownCheckpointsTask() {
    startTask(1);
    handle(new HostInput.EvictAll(InterruptionReasons.HOST_SHUTDOWN));
    assertThat(hasEffect(HostEffect.PauseWorkload.class)).isTrue();
    Image image = JobFixtures.image(1, BETA.node());
    handle(new HostInput.WorkloadPaused(ID, 1, image, OutputEnds.NONE, 7));
    exitWorkload(1, Exit.signal(9));
    assertThat(reportedState(1))
        .isEqualTo(
            new GuestState.Left(
                image,
                OutputEnds.NONE,
                InterruptionReasons.HOST_SHUTDOWN.text(),
                false,
                null,
                Cause.HOST_SHUTDOWN));
  }

  @Test
  void shutdownInterruptsTaskThatCannotCheckpoint() {
    spec = JobFixtures.job().moveMode(MoveMode.NEVER).spec();
    startTask(1);
    handle(new HostInput.EvictAll(InterruptionReasons.HOST_SHUTDOWN));
    assertThat(effect(HostEffect.StopWorkload.class).graceMillis()).isEqualTo(1_000);
    exitWorkload(1, Exit.signal(15));
    assertThat(reportedState(1))
        .isEqualTo(
            new GuestState.Left(
                null,
                OutputEnds.NONE,
                InterruptionReasons.HOST_SHUTDOWN.text(),
                false,
                null,
                Cause.HOST_SHUTDOWN));
  }

  @Test
  void marksTruncatedReportAsPartial() {
    HostPolicySettings settings =
        new HostPolicySettings(
            /* offerTimeoutMillis= */ 1,
            /* transferTimeoutMillis= */ 1,
            /* reservationMillis= */ 1,
            /* reportIntervalMillis= */ 1,
            /* lingerMillis= */ 1,
            /* checkpointMarginMillis= */ 1,
            /* sendTimesMax= */ 10,
            /* reportGuestsMax= */ 1,
            /* prefetchMillis= */ 0,
            /* prefetchMax= */ 0,
            /* prefetchTimeoutMillis= */ 0,
            /* batchMax= */ 0,
            /* baseAgeMillis= */ 0);
    HostMachine limitedHost =
        new HostMachine(BETA, settings, SafetyRules.SAFE, List.of(), List.of());
    ClockReading now = new ClockReading(0, 0);
    for (int i = 1; i <= 2; i++) {
      Order stop = new Order.Stop(new ProcessId(HOME, i, ProcessId.SINGLE), 1, 0, "x");
      limitedHost.handle(
          new HostInput.OrdersReceived(new Orders(BOOKS, i, BETA, 0, List.of(stop), Map.of())),
          now);
    }
    effects.clear();
    effects.addAll(limitedHost.handle(new HostInput.ReportDue(HOME), now));
    assertThat(sentMessage(Report.class).partial()).isTrue();
    assertThat(sentMessage(Report.class).guests()).hasSize(1);
  }

  @Test
  void keepsReportingBrieflyAfterLastGuest() {
    startTask(1);
    exitWorkload(1, Exit.code(0));
    report();
    sendOrders(new Order.Drop(ID, 1));
    nowMillis += HostPolicySettings.DEFAULTS.reportIntervalMillis();
    handle(new HostInput.Tick());
    assertThat(sentMessage(Report.class).guests()).isEmpty();
    nowMillis += HostPolicySettings.DEFAULTS.lingerMillis();
    handle(new HostInput.Tick());
    assertThat(effects).isEmpty();
    assertThat(NodeName.of("beta")).isEqualTo(host.self().node());
  }

  /** Another actor reads the returned map, so a concurrent modification would crash the daemon. */
  @Test
  void acceptedByHomeReturnsSnapshot() {
    Map<?, Long> snapshot = host.acceptedByHome();
    report();
    sendOrders(new Order.Start(ID, 1, null, 0, LEASE_MILLIS, null));
    assertThat(host.acceptedByHome()).containsEntry(HOME, 1L);
    assertThat(snapshot).isEmpty();
  }
}
