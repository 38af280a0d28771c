package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.GAMMA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * The home stores two checkpoints per task and falls back to the older one if the newer is
 * unreadable.
 */
class CheckpointFallbackTest {
  private final HomeMachineFixture home = new HomeMachineFixture();
  private final long jobNumber = home.submit(JobFixtures.job().spec());

  private TaskState task() {
    return home.task(jobNumber, 0);
  }

  private static Image storedImage(int imageNumber) {
    return JobFixtures.image(imageNumber, HOME);
  }

  /** Runs the task on beta and stores the checkpoints with the given numbers on the home. */
  private void runAndCheckpoint(int... imageNumbers) {
    home.place(jobNumber, BETA, 0);
    int incarnation = task().incarnation();
    for (int imageNumber : imageNumbers) {
      GuestState.Running running =
          new GuestState.Running(1, JobFixtures.image(imageNumber, BETA.node()));
      home.report(BETA, guest(jobNumber, incarnation, running));
      home.run(new BooksCommand.ImageStored(id(jobNumber), incarnation, storedImage(imageNumber)));
    }
  }

  private void expireLease() {
    home.advance(2 * HomeMachineFixture.LEASE_MILLIS);
    home.run(new BooksCommand.Tick());
    assertThat(task().phase()).isEqualTo(TaskState.Phase.WAITING);
  }

  private Image placeAndGetImage(HostId host) {
    home.place(jobNumber, host, 0);
    Order order =
        home.orders(host).stream().filter(Order.Start.class::isInstance).findFirst().orElseThrow();
    return ((Order.Start) order).image();
  }

  private void refuseImage(HostId host) {
    GuestState.Refused refusal = new GuestState.Refused(RefusalCode.NO_IMAGE, "wrong bytes");
    home.report(host, guest(jobNumber, task().incarnation(), refusal));
  }

  private List<BooksEvent> reportCorruption(int imageNumber) {
    Blob blob = storedImage(imageNumber).blob();
    return home.runForEvents(
        new BooksCommand.ImageDamaged(id(jobNumber), blob, "a bit has flipped"));
  }

  private boolean isVerificationRequested(int imageNumber) {
    return home.effects()
        .contains(new HomeEffect.CheckImage(id(jobNumber), storedImage(imageNumber)));
  }

  private void failRestore(HostId host, RefusalCode code) {
    placeAndGetImage(host);
    GuestState.Refused refusal = new GuestState.Refused(code, "/data/out was changed");
    home.report(host, guest(jobNumber, task().incarnation(), refusal));
  }

  private void skipRefusalBackoff() {
    home.advance(600_000);
  }

  @Test
  void staleCheckpointCausesRestartAndNamesFile() {
    runAndCheckpoint(1, 2);
    expireLease();

    failRestore(GAMMA, RefusalCode.IMAGE_STALE);

    assertThat(avoidedNodes()).isEmpty();
    assertThat(placeAndGetImage(GAMMA)).as("the earlier checkpoint is stale too").isNull();
    assertThat(task().attempts().getLast().why()).endsWith("/data/out was changed");
    assertThat(task().attempts().getLast().resumedFromMillis()).isZero();
  }

  @Test
  void discardsCheckpointAfterLastHostFailsTwice() {
    runAndCheckpoint(1);
    expireLease();

    failRestore(GAMMA, RefusalCode.RESTORE_FAILED);
    assertThat(task().image()).isEqualTo(storedImage(1));
    assertThat(avoidedNodes()).containsExactly(GAMMA.node());
    skipRefusalBackoff();
    failRestore(GAMMA, RefusalCode.RESTORE_FAILED);

    assertThat(avoidedNodes()).isEmpty();
    assertThat(placeAndGetImage(GAMMA)).isNull();
  }

  @Test
  void waitsForCheckpointSourceNodeForLimitedTries() {
    runAndCheckpoint(1);
    expireLease();

    for (int tries = 0; tries < RestoreFailures.TRIES_WHILE_WAITING_FOR_SOURCE; tries++) {
      assertThat(task().image()).isEqualTo(storedImage(1));
      skipRefusalBackoff();
      home.report(BETA);
      failRestore(GAMMA, RefusalCode.RESTORE_FAILED);
    }

    assertThat(task().image()).isNull();
  }

  @Test
  void discardsCheckpointWithoutCompatibleHostAfterTimeout() {
    home.place(jobNumber, BETA, 0);
    String format = MachineCompatibility.of(Set.of("avx512f"), "glibc", "build").format();
    Image image = new Image(storedImage(1).blob(), format, HOME, 0, 0, 1);
    home.run(new BooksCommand.ImageStored(id(jobNumber), task().incarnation(), image));
    expireLease();
    BooksCommand noCompatibleHost =
        new BooksCommand.NoHostFitsImage(jobNumber, List.of(Run.of(0)), "gamma lacks avx512");

    home.run(noCompatibleHost);
    assertThat(task().image()).isEqualTo(image);
    home.advance(HomeCommands.SUITABLE_HOST_TIMEOUT_MILLIS);
    home.run(noCompatibleHost);

    assertThat(task().image()).isNull();
    assertThat(task().why()).contains("gamma lacks avx512");
  }

  @Test
  void retainsOnlyTwoNewestCheckpoints() {
    runAndCheckpoint(1, 2, 3);
    assertThat(task().checkpoint()).isEqualTo(storedImage(3));
    assertThat(task().earlier()).isEqualTo(storedImage(2));
    assertThat(home.machine().books().referencedBlobs())
        .contains(storedImage(3).blob(), storedImage(2).blob())
        .doesNotContain(storedImage(1).blob());
  }

  @Test
  void releasesStartImageOnceTheAttemptHasCheckpoints() {
    runAndCheckpoint(1);
    expireLease();
    runAndCheckpoint(2, 3);
    assertThat(task().image()).isEqualTo(storedImage(1));
    assertThat(home.machine().books().referencedBlobs()).doesNotContain(storedImage(1).blob());
    assertThat(home.machine().books().currentImages()).containsExactly(storedImage(3).blob());
  }

  @Test
  void reportsCheckpointThatTheHomeCannotStore() {
    home.place(jobNumber, BETA, 0);
    GuestState.Running running = new GuestState.Running(1, JobFixtures.image(1, BETA.node()));
    Job job = home.machine().books().job(jobNumber);
    for (int i = 0; i < home.machine().books().limits().fetchAttempts(); i++) {
      assertThat(home.machine().view().checkpointFailure(job, 0)).isNull();
      home.report(BETA, guest(jobNumber, 1, running));
      home.run(new BooksCommand.ImageFetchFailed(id(jobNumber), 1, "no space"));
    }
    assertThat(home.machine().view().checkpointFailure(job, 0).why()).endsWith("no space");
  }

  @Test
  void fallsBackFromCorruptCheckpointWithReason() {
    runAndCheckpoint(1, 2);
    expireLease();
    assertThat(placeAndGetImage(GAMMA)).isEqualTo(storedImage(2));
    refuseImage(GAMMA);
    assertThat(isVerificationRequested(2)).isTrue();
    reportCorruption(2);
    assertThat(task().reason())
        .isEqualTo(
            InterruptionReasons.withFallback(
                InterruptionReasons.checkpointUnreadable("a bit has flipped"), storedImage(1)));
    assertThat(placeAndGetImage(GAMMA)).isEqualTo(storedImage(1));
  }

  @Test
  void clearsHostBackoffWhenCheckpointProvesCorrupt() {
    runAndCheckpoint(1, 2);
    expireLease();
    // The refusals arrive before the home has finished verifying a large image.
    for (int attempt = 0; attempt < 3; attempt++) {
      placeAndGetImage(GAMMA);
      refuseImage(GAMMA);
    }
    assertThat(avoidedNodes()).contains(GAMMA.node());
    reportCorruption(2);
    assertThat(avoidedNodes()).isEmpty();
    assertThat(home.effects())
        .as("the scheduler is notified")
        .contains(new HomeEffect.QueueChanged());
    assertThat(placeAndGetImage(GAMMA)).isEqualTo(storedImage(1));
  }

  @Test
  void doesNotPenalizeHostForKnownCorruptCheckpoint() {
    runAndCheckpoint(1, 2);
    expireLease();
    placeAndGetImage(GAMMA);
    refuseImage(GAMMA);
    placeAndGetImage(GAMMA);
    reportCorruption(2);
    refuseImage(GAMMA);
    assertThat(avoidedNodes()).isEmpty();
    assertThat(isVerificationRequested(2)).as("already known to be corrupt").isFalse();
    assertThat(placeAndGetImage(GAMMA)).isEqualTo(storedImage(1));
  }

  private Set<NodeName> avoidedNodes() {
    return home.machine().view().heads(1, Map.of(), home.now()).getFirst().excludedNodes();
  }

  @Test
  void restartsWhenBothCheckpointsAreCorrupt() {
    runAndCheckpoint(1, 2);
    expireLease();
    reportCorruption(2);
    reportCorruption(1);
    assertThat(task().why()).endsWith("a bit has flipped; restarting from the beginning");
    assertThat(placeAndGetImage(GAMMA)).isNull();
    home.restart();
    assertThat(task().image()).isNull();
    assertThat(task().checkpoint()).isNull();
  }

  @Test
  void fallsBackWhenCorruptionIsFoundAfterPlacement() {
    runAndCheckpoint(1, 2);
    expireLease();
    assertThat(placeAndGetImage(GAMMA)).isEqualTo(storedImage(2));
    reportCorruption(2);
    refuseImage(GAMMA);
    assertThat(task().why()).contains("gamma: wrong bytes; resuming from the checkpoint of");
    assertThat(placeAndGetImage(GAMMA)).isEqualTo(storedImage(1));
  }

  @Test
  void dropsCorruptOlderCheckpoint() {
    runAndCheckpoint(1, 2);
    reportCorruption(1);
    assertThat(task().checkpoint()).isEqualTo(storedImage(2));
    assertThat(task().earlier()).isNull();
    assertThat(reportCorruption(1)).as("recorded only once").isEmpty();
  }

  @Test
  void fallsBackWhenSeveralHostsCannotFetchCheckpoint() {
    runAndCheckpoint(1, 2);
    expireLease();
    List<HostId> hosts = List.of(GAMMA, BETA, GAMMA);
    for (HostId host : hosts) {
      assertThat(placeAndGetImage(host)).isEqualTo(storedImage(2));
      refuseImage(host);
    }
    for (HostId host : hosts) {
      assertThat(placeAndGetImage(host)).isEqualTo(storedImage(1));
      refuseImage(host);
    }
    assertThat(task().why()).endsWith("restarting from the beginning");
    assertThat(placeAndGetImage(GAMMA)).isNull();
  }

  @Test
  void keepsCheckpointWhenOnlyOneHostCannotFetch() {
    runAndCheckpoint(1, 2);
    expireLease();
    for (int attempt = 0; attempt < 5; attempt++) {
      assertThat(placeAndGetImage(GAMMA)).isEqualTo(storedImage(2));
      refuseImage(GAMMA);
    }
    assertThat(placeAndGetImage(BETA)).isEqualTo(storedImage(2));
  }

  @Test
  void keepsCheckpointAndAvoidsHostWithFullDisk() {
    runAndCheckpoint(1, 2);
    expireLease();
    for (HostId host : List.of(GAMMA, BETA, GAMMA, BETA)) {
      assertThat(placeAndGetImage(host)).isEqualTo(storedImage(2));
      GuestState.Refused refusal = new GuestState.Refused(RefusalCode.NO_SPACE, "disk full");
      home.report(host, guest(jobNumber, task().incarnation(), refusal));
      assertThat(home.machine().view().heads(1, Map.of(), home.now()).getFirst().excludedNodes())
          .contains(host.node());
    }
    assertThat(placeAndGetImage(GAMMA)).isEqualTo(storedImage(2));
  }

  @Test
  void refetchesCorruptCheckpointFromHost() {
    runAndCheckpoint(1, 2);
    expireLease();
    reportCorruption(2);
    int incarnation = task().incarnation();
    GuestState leftState = HomeMachineFixture.leftHost(JobFixtures.image(2, BETA.node()));
    home.report(BETA, guest(jobNumber, incarnation, leftState));
    assertThat(home.effects())
        .contains(
            new HomeEffect.FetchImage(
                id(jobNumber),
                incarnation,
                JobFixtures.image(2, BETA.node()),
                /* isBudgeted= */ false));
  }

  @Test
  void doesNotVerifyImageStoredOnAnotherNode() {
    runAndCheckpoint(1);
    home.report(
        BETA,
        guest(
            jobNumber,
            1,
            HomeMachineFixture.moveRequested(1, GAMMA, JobFixtures.image(2, GAMMA.node()))));
    home.report(GAMMA, guest(jobNumber, 2, new GuestState.Refused(RefusalCode.NO_IMAGE, "gone")));
    assertThat(home.effects()).noneMatch(HomeEffect.CheckImage.class::isInstance);
    assertThat(placeAndGetImage(GAMMA)).isEqualTo(storedImage(1));
  }

  @Test
  void attemptThatCouldNotBeSavedCountsAsLost() {
    runAndCheckpoint(1);
    home.report(BETA, guest(jobNumber, 1, HomeMachineFixture.leftHost(null)));
    assertThat(task().image()).isEqualTo(storedImage(1));
    assertThat(task().attempts().getLast().interruption()).isEqualTo(TaskState.Interruption.LOST);
  }

  @Test
  void targetThatDiesAtTheCommitOfADirectMigrationIsGivenUpEarly() {
    long job =
        home.submit(
            JobFixtures.job().lease(600_000).spec().toBuilder()
                .onExpiry(ExpiryAction.SUSPEND)
                .build());
    Image partial = new Image(storedImage(1).blob(), Image.partial("x"), BETA.node(), 0, 0, 9);
    Image completed = new Image(storedImage(2).blob(), "x", BETA.node(), 0, 0, 9);
    home.place(job, BETA, 0);
    home.report(GAMMA);
    home.report(BETA, guest(job, 1, HomeMachineFixture.moveRequested(1, GAMMA, partial)));
    assertThat(home.task(job, 0).host()).isEqualTo(GAMMA);
    for (int second = 0; second < 23; second++) {
      home.advance(1_000);
      home.report(BETA, guest(job, 1, HomeMachineFixture.leftHost(completed)));
      home.run(new BooksCommand.Tick());
    }
    assertThat(home.task(job, 0).phase()).isEqualTo(TaskState.Phase.WAITING);
    assertThat(home.task(job, 0).image()).isEqualTo(completed);
  }

  @Test
  void recordsTheHostsSinceTheCheckpointOfATaskThatMigratedDirectly() {
    runAndCheckpoint(1);
    Image partial = new Image(storedImage(2).blob(), Image.partial("x"), BETA.node(), 0, 0, 9);
    home.report(BETA, guest(jobNumber, 1, HomeMachineFixture.moveRequested(1, GAMMA, partial)));
    home.report(GAMMA, guest(jobNumber, 2, new GuestState.Running(1, null)));
    home.report(BETA);
    expireLease();
    home.restart();
    assertThat(task().image()).isEqualTo(storedImage(1));
    assertThat(task().attempts().getLast().earlierHosts()).containsExactly(BETA.node());
  }
}
