package dev.mosey.policy.host;

import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MemoryCopy;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.ImageTaken;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferAnswer;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.TakeImage;
import dev.mosey.protocol.wire.WireMessage;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests which image is pre-copied before a task is paused, and the order of the later migration
 * steps.
 */
class PreCopyTest {
  private static final ProcessId ID = new ProcessId(HOME, 1, ProcessId.SINGLE);

  private final HostMachine host =
      new HostMachine(BETA, HostPolicySettings.DEFAULTS, SafetyRules.SAFE, List.of(), List.of());
  private List<HostEffect> effects = List.of();
  private long nowMillis = 1_000_000;
  private long ordersSeq;

  private long epochMillis() {
    return nowMillis + 1_000_000_000;
  }

  private void handle(HostInput input) {
    effects = host.handle(input, new ClockReading(epochMillis(), nowMillis));
  }

  private void sendOrder(Order order) {
    BooksId books = new BooksId(HOME, "store", 1, 1);
    JobSpec spec = JobFixtures.job().moveMode(MoveMode.LIVE).spec();
    handle(
        new HostInput.OrdersReceived(
            new Orders(books, ++ordersSeq, BETA, 1, List.of(order), Map.of(1L, spec))));
  }

  private boolean hasEffect(Class<? extends HostEffect> type) {
    return effects.stream().anyMatch(type::isInstance);
  }

  private <T extends WireMessage> T sentMessage(Class<T> type) {
    return effects.stream()
        .filter(HostEffect.Send.class::isInstance)
        .map(effect -> ((HostEffect.Send) effect).message())
        .filter(type::isInstance)
        .map(type::cast)
        .findFirst()
        .orElse(null);
  }

  private GuestState reportedState() {
    return host.reportEntries(HOME).getFirst().state();
  }

  private static Image image(int imageNumber, long takenAtMillis) {
    Blob blob = JobFixtures.image(imageNumber, BETA.node()).blob();
    return new Image(blob, "java/1", BETA.node(), 0, 0, takenAtMillis);
  }

  private void requestMigration() {
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0));
  }

  private void acknowledgeImage() {
    handle(new HostInput.ImageTakenReceived(new ImageTaken(ID, 1, 1, GAMMA, null)));
  }

  @BeforeEach
  void startTask() {
    handle(new HostInput.CapacityChanged(new Capacity(Resources.of(2, 0), 2), HostInput.Mode.OPEN));
    handle(new HostInput.ReportDue(HOME));
    sendOrder(new Order.Start(ID, 1, null, 0, 10_000, null));
    handle(new HostInput.WorkloadStarted(ID, 1, epochMillis()));
  }

  @Test
  void offerUsesRecentCheckpointAsBase() {
    Image recentImage = image(1, epochMillis());
    handle(new HostInput.WorkloadCheckpointed(ID, 1, recentImage));
    requestMigration();
    assertThat(sentMessage(Offer.class).base()).isEqualTo(recentImage.blob());
    assertThat(hasEffect(HostEffect.CheckpointWorkload.class)).isFalse();
  }

  @Test
  void refreshesOldCheckpointBeforeOffer() {
    handle(new HostInput.WorkloadCheckpointed(ID, 1, image(1, 1)));
    requestMigration();
    assertThat(hasEffect(HostEffect.CheckpointWorkload.class)).isTrue();
    assertThat(sentMessage(Offer.class)).isNull();
    Image freshImage = image(2, epochMillis());
    handle(new HostInput.WorkloadCheckpointed(ID, 1, freshImage));
    assertThat(sentMessage(Offer.class).base()).isEqualTo(freshImage.blob());
  }

  @Test
  void refreshesIncrementalCheckpointWithOldBase() {
    Image lastImage = image(1, epochMillis());
    String format = Image.building(lastImage.format(), 1);
    handle(
        new HostInput.WorkloadCheckpointed(
            ID,
            1,
            new Image(lastImage.blob(), format, lastImage.at(), 0, 0, lastImage.takenAtMillis())));
    requestMigration();
    assertThat(hasEffect(HostEffect.CheckpointWorkload.class)).isTrue();
  }

  @Test
  void periodicIncrementDoesNotEndTheWaitForABase() {
    requestMigration();
    Image last = image(1, epochMillis());
    String format = Image.building(last.format(), 1);
    handle(
        new HostInput.WorkloadCheckpointed(
            ID, 1, new Image(last.blob(), format, last.at(), 0, 0, last.takenAtMillis())));
    assertThat(sentMessage(Offer.class)).isNull();
  }

  @Test
  void downtimeIncludesThePauseForTheBase() {
    handle(new HostInput.WorkloadCheckpointed(ID, 1, image(1, 1), /* pausedMillis= */ 77));
    requestMigration();
    handle(new HostInput.WorkloadCheckpointed(ID, 1, image(2, epochMillis()), 4_000));
    nowMillis += 2_000;
    handle(new HostInput.OfferAnswerReceived(new OfferAnswer(ID, 1, 1, GAMMA, null)));
    handle(
        new HostInput.WorkloadPaused(
            ID, 1, image(3, epochMillis()), OutputEnds.NONE, epochMillis()));
    nowMillis += 500;
    acknowledgeImage();
    assertThat(((GuestState.AsksToMove) reportedState()).pausedMillis()).isEqualTo(4_500);
  }

  @Test
  void offersWithoutBaseWhenCheckpointTimesOut() {
    nowMillis += HostPolicySettings.DEFAULTS.reportIntervalMillis();
    requestMigration();
    assertThat(hasEffect(HostEffect.CheckpointWorkload.class)).isTrue();
    handle(new HostInput.Tick());
    assertThat(sentMessage(Offer.class)).as("the checkpoint may still complete").isNull();
    nowMillis += HostPolicySettings.DEFAULTS.offerTimeoutMillis();
    handle(new HostInput.Tick());
    assertThat(sentMessage(Offer.class).base()).isNull();
  }

  @Test
  void offersImmediatelyAndResendsWhenCheckpointFails() {
    requestMigration();
    assertThat(sentMessage(Offer.class)).isNull();
    handle(new HostInput.WorkloadPauseFailed(ID, 1, "its home takes no output now"));
    assertThat(sentMessage(Offer.class).base()).isNull();
    handle(new HostInput.Tick());
    assertThat(sentMessage(Offer.class)).as("the message may be lost").isNotNull();
  }

  @Test
  void transfersImageEarlyButCommitsOnlyOnceDurable() {
    handle(new HostInput.WorkloadCheckpointed(ID, 1, image(1, epochMillis())));
    requestMigration();
    handle(new HostInput.OfferAnswerReceived(new OfferAnswer(ID, 1, 1, GAMMA, null)));
    Image image = image(2, epochMillis());
    handle(new HostInput.WorkloadDumped(ID, 1, image));
    assertThat(sentMessage(TakeImage.class).image()).isEqualTo(image);
    acknowledgeImage();
    assertThat(reportedState()).isInstanceOf(GuestState.Running.class);
    handle(new HostInput.WorkloadPaused(ID, 1, image, OutputEnds.NONE, 7));
    assertThat(sentMessage(TakeImage.class).image()).as("the request is resent").isEqualTo(image);
    assertThat(reportedState()).isInstanceOf(GuestState.Running.class);
    acknowledgeImage();
    assertThat(reportedState()).isInstanceOf(GuestState.AsksToMove.class);
  }

  private void startDirectMigration(boolean targetAgrees) {
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0, /* isDirect= */ true));
    assertThat(hasEffect(HostEffect.CheckpointWorkload.class)).isFalse();
    handle(new HostInput.OfferAnswerReceived(new OfferAnswer(ID, 1, 1, GAMMA, null, targetAgrees)));
  }

  private void reportRound(int round) {
    handle(new HostInput.MemoryCopying(ID, 1, 1, new MemoryCopy("gamma", round, 0, 0), 30));
  }

  private void pauseWithPartialImage() {
    Image partial = new Image(image(1, 1).blob(), Image.partial("java/1"), BETA.node(), 0, 0, 1);
    handle(new HostInput.WorkloadPaused(ID, 1, partial, OutputEnds.NONE, epochMillis()));
  }

  @Test
  void olderTargetGetsAStoredImage() {
    startDirectMigration(/* targetAgrees= */ false);
    assertThat(hasEffect(HostEffect.CheckpointWorkload.class)).isTrue();
    handle(new HostInput.WorkloadCheckpointed(ID, 1, image(1, epochMillis())));
    assertThat(sentMessage(Offer.class).directBytes()).isZero();
    assertThat(sentMessage(Offer.class).move()).isEqualTo(2);
  }

  @Test
  void downtimeIncludesTheStopOfEachRound() {
    startDirectMigration(/* targetAgrees= */ true);
    reportRound(1);
    reportRound(2);
    handle(new HostInput.MemoryCopied(ID, 1, 1, null));
    pauseWithPartialImage();
    nowMillis += 200;
    acknowledgeImage();
    assertThat(((GuestState.AsksToMove) reportedState()).pausedMillis()).isEqualTo(260);
  }

  @Test
  void progressCoversThePreparationAndThePause() {
    Supplier<String> progress =
        () -> InterruptionReasons.migrating(host.reportEntries(HOME).getFirst().copy()).text();
    startDirectMigration(/* targetAgrees= */ true);
    assertThat(progress.get()).endsWith("preparing");
    reportRound(1);
    assertThat(progress.get()).contains("round 1");
    handle(new HostInput.MemoryCopied(ID, 1, 1, null));
    assertThat(progress.get()).contains("paused");
  }

  @Test
  void shutdownDuringTheLastPassTakesACompleteImage() {
    startDirectMigration(/* targetAgrees= */ true);
    handle(new HostInput.MemoryCopied(ID, 1, 1, null));
    handle(new HostInput.EvictAll(InterruptionReasons.HOST_SHUTDOWN));
    pauseWithPartialImage();
    assertThat(effects)
        .containsSubsequence(
            new HostEffect.ResumeWorkload(ID, 1), new HostEffect.PauseWorkload(ID, 1));
    assertThat(hasEffect(HostEffect.KillWorkload.class)).isFalse();
  }

  @Test
  void sourceCompletesTheImageBeforeItsLeaseExpires() {
    startDirectMigration(/* targetAgrees= */ true);
    handle(new HostInput.MemoryCopied(ID, 1, 1, null));
    pauseWithPartialImage();
    acknowledgeImage();
    nowMillis += 5_000;
    handle(new HostInput.Tick());
    assertThat(hasEffect(HostEffect.CompleteImage.class)).isTrue();
    assertThat(hasEffect(HostEffect.KillWorkload.class)).isFalse();
    handle(new HostInput.ImageCompleted(ID, 1, image(2, 1).blob()));
    assertThat(hasEffect(HostEffect.KillWorkload.class)).isTrue();
    assertThat(host.guest(ID, 1).image()).isEqualTo(image(2, 1));
  }

  @Test
  void checkpointRequestEndsTheRounds() {
    startDirectMigration(/* targetAgrees= */ true);
    sendOrder(new Order.Save(ID, 1, "request"));
    assertThat(effects)
        .containsSubsequence(new HostEffect.CancelCopy(ID, 1), new HostEffect.PauseWorkload(ID, 1));
  }

  @Test
  void checkpointRequestDuringTheLastPassCompletesTheImage() {
    startDirectMigration(/* targetAgrees= */ true);
    handle(new HostInput.MemoryCopied(ID, 1, 1, null));
    sendOrder(new Order.Save(ID, 1, "request"));
    pauseWithPartialImage();
    acknowledgeImage();
    sendOrder(new Order.Moved(ID, 1, 1));
    assertThat(hasEffect(HostEffect.CompleteImage.class)).isTrue();
  }

  @Test
  void taskThatWasJustRestoredIsAsLargeAsItsImage() {
    Blob large = new Blob(image(1, 1).blob().sha256(), 1L << 30);
    handle(new HostInput.WorkloadCheckpointed(ID, 1, new Image(large, "x", BETA.node(), 0, 0, 1)));
    handle(new HostInput.MoveOut(ID, GAMMA.node(), "hand", 0, /* isDirect= */ true));
    assertThat(sentMessage(Offer.class).directBytes()).isEqualTo(1L << 30);
    assertThat(host.guest(ID, 1).move().until()).isGreaterThan(nowMillis + 100_000);
  }

  private OfferAnswer answerToOffer(int job, long mebibytes) {
    return answerToOffer(job, mebibytes, 0);
  }

  private OfferAnswer answerToOffer(int job, long mebibytes, long copiedMebibytes) {
    JobSpec spec = JobFixtures.job().moveMode(MoveMode.LIVE).spec();
    Offer offer =
        new Offer(
            new ProcessId(HOME, job, ProcessId.SINGLE),
            1,
            1,
            spec,
            0,
            null,
            false,
            false,
            new Offer.Task(null, true, 0),
            mebibytes << 20,
            copiedMebibytes << 20);
    handle(new HostInput.OfferReceived(GAMMA.node(), offer, null));
    return sentMessage(OfferAnswer.class);
  }

  @Test
  void targetReservesMemoryUntilTheSourceIsUnreachable() {
    handle(new HostInput.FreeMemoryMeasured(1_000L << 20));
    assertThat(answerToOffer(2, 600).direct()).isTrue();
    assertThat(answerToOffer(3, 600).declined())
        .isEqualTo("beta has 400 MiB of free memory, and the task uses 600 MiB");
    handle(new HostInput.NodeUnreachable(GAMMA.node()));
    assertThat(answerToOffer(3, 600).direct()).isTrue();
  }

  @Test
  void memoryThatHasArrivedIsNoLongerReserved() {
    handle(new HostInput.FreeMemoryMeasured(1_000L << 20));
    answerToOffer(2, 600);
    handle(new HostInput.FreeMemoryMeasured(500L << 20));
    answerToOffer(2, 600, 500);
    assertThat(answerToOffer(3, 401).declined()).isNotNull();
    assertThat(answerToOffer(3, 400).direct()).isTrue();
  }
}
