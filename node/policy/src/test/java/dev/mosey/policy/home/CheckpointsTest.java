package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.id;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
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
class CheckpointsTest {
  private final HomeMachineFixture home = new HomeMachineFixture();
  private final long number = home.submit(HomeSamples.job().spec());

  private TaskState element() {
    return home.element(number, 0);
  }

  private static Image kept(int image) {
    return HomeSamples.image(image, HOME);
  }

  /** Runs the task on beta and stores the checkpoints with the given numbers on the home. */
  private void saves(int... images) {
    home.place(number, BETA, 0);
    int incarnation = element().incarnation();
    for (int image : images) {
      GuestState.Running running = new GuestState.Running(1, HomeSamples.image(image, BETA.node()));
      home.report(BETA, guest(number, incarnation, running));
      home.run(new BooksCommand.ImageKept(id(number), incarnation, kept(image)));
    }
  }

  private void isLost() {
    home.millis += 2 * HomeMachineFixture.LEASE;
    home.run(new BooksCommand.Tick());
    assertThat(element().phase()).isEqualTo(TaskState.Phase.WAITING);
  }

  private Image startedFrom(HostId host) {
    home.place(number, host, 0);
    Order order =
        home.orders(host).stream().filter(Order.Start.class::isInstance).findFirst().orElseThrow();
    return ((Order.Start) order).image();
  }

  private void refuses(HostId host) {
    GuestState.Refused refused = new GuestState.Refused(RefusalCode.NO_IMAGE, "wrong bytes");
    home.report(host, guest(number, element().incarnation(), refused));
  }

  private List<BooksEvent> damaged(int image) {
    Blob blob = kept(image).blob();
    return home.events(new BooksCommand.ImageDamaged(id(number), blob, "a bit has flipped"));
  }

  private boolean isChecked(int image) {
    return home.effects.contains(new HomeEffect.CheckImage(id(number), kept(image)));
  }

  private void failsToRestore(HostId host, RefusalCode code) {
    startedFrom(host);
    GuestState.Refused refused = new GuestState.Refused(code, "/data/out was changed");
    home.report(host, guest(number, element().incarnation(), refused));
  }

  private void waitOutTheRefusal() {
    home.millis += 600_000;
  }

  @Test
  void aStaleCheckpointLeadsToARestartThatNamesTheFile() {
    saves(1, 2);
    isLost();

    failsToRestore(GAMMA, RefusalCode.IMAGE_STALE);

    assertThat(avoided()).isEmpty();
    assertThat(startedFrom(GAMMA)).as("the earlier checkpoint is stale too").isNull();
    assertThat(element().attempts().getLast().why()).endsWith("/data/out was changed");
    assertThat(element().attempts().getLast().resumedFromMillis()).isZero();
  }

  @Test
  void theOnlyRemainingHostGivesUpACheckpointAtItsSecondFailure() {
    saves(1);
    isLost();

    failsToRestore(GAMMA, RefusalCode.RESTORE_FAILED);
    assertThat(element().image()).isEqualTo(kept(1));
    assertThat(avoided()).containsExactly(GAMMA.node());
    waitOutTheRefusal();
    failsToRestore(GAMMA, RefusalCode.RESTORE_FAILED);

    assertThat(avoided()).isEmpty();
    assertThat(startedFrom(GAMMA)).isNull();
  }

  @Test
  void aTaskWaitsForTheNodeThatTookItsCheckpointButNotForever() {
    saves(1);
    isLost();

    for (int tries = 0; tries < RestoreFailures.TRIES_WHILE_WAITING_FOR_SOURCE; tries++) {
      assertThat(element().image()).isEqualTo(kept(1));
      waitOutTheRefusal();
      home.report(BETA);
      failsToRestore(GAMMA, RefusalCode.RESTORE_FAILED);
    }

    assertThat(element().image()).isNull();
  }

  @Test
  void aCheckpointThatNoNodeCanRestoreIsGivenUpAfterAnHour() {
    home.place(number, BETA, 0);
    String format = MachineCompatibility.of(Set.of("avx512f"), "glibc", "build").format();
    Image image = new Image(kept(1).blob(), format, HOME, 0, 0, 1);
    home.run(new BooksCommand.ImageKept(id(number), element().incarnation(), image));
    isLost();
    BooksCommand noneFits =
        new BooksCommand.NoHostFitsImage(number, List.of(Run.of(0)), "gamma lacks avx512");

    home.run(noneFits);
    assertThat(element().image()).isEqualTo(image);
    home.millis += HomeCommands.SUITABLE_HOST_TIMEOUT_MILLIS;
    home.run(noneFits);

    assertThat(element().image()).isNull();
    assertThat(element().why()).contains("gamma lacks avx512");
  }

  @Test
  void keepsTheTwoNewestAndNoThird() {
    saves(1, 2, 3);
    assertThat(element().checkpoint()).isEqualTo(kept(3));
    assertThat(element().earlier()).isEqualTo(kept(2));
    assertThat(home.machine.books().blobsNeeded())
        .contains(kept(3).blob(), kept(2).blob())
        .doesNotContain(kept(1).blob());
  }

  @Test
  void aDamagedCheckpointGivesWayToTheOneBeforeAndSaysSo() {
    saves(1, 2);
    isLost();
    assertThat(startedFrom(GAMMA)).isEqualTo(kept(2));
    refuses(GAMMA);
    assertThat(isChecked(2)).isTrue();
    damaged(2);
    assertThat(element().reason())
        .isEqualTo(
            InterruptionReasons.withFallback(
                InterruptionReasons.checkpointUnreadable("a bit has flipped"), kept(1)));
    assertThat(startedFrom(GAMMA)).isEqualTo(kept(1));
  }

  @Test
  void aHostThatCouldNotReadADamagedCheckpointGetsTheOneBeforeAtOnce() {
    saves(1, 2);
    isLost();
    // The refusals arrive before the home has finished verifying a large image.
    for (int attempt = 0; attempt < 3; attempt++) {
      startedFrom(GAMMA);
      refuses(GAMMA);
    }
    assertThat(avoided()).contains(GAMMA.node());
    damaged(2);
    assertThat(avoided()).isEmpty();
    assertThat(home.effects)
        .as("the scheduler is notified")
        .contains(new HomeEffect.QueueChanged());
    assertThat(startedFrom(GAMMA)).isEqualTo(kept(1));
  }

  @Test
  void whoWasStillSentADamagedCheckpointIsNotBlamedForIt() {
    saves(1, 2);
    isLost();
    startedFrom(GAMMA);
    refuses(GAMMA);
    startedFrom(GAMMA);
    damaged(2);
    refuses(GAMMA);
    assertThat(avoided()).isEmpty();
    assertThat(isChecked(2)).as("already known to be corrupt").isFalse();
    assertThat(startedFrom(GAMMA)).isEqualTo(kept(1));
  }

  private Set<NodeName> avoided() {
    return home.machine.view().heads(1, Map.of(), home.now()).getFirst().avoid();
  }

  @Test
  void withBothDamagedItBeginsAgainAndSaysSo() {
    saves(1, 2);
    isLost();
    damaged(2);
    damaged(1);
    assertThat(element().why()).endsWith("a bit has flipped; restarting from the beginning");
    assertThat(startedFrom(GAMMA)).isNull();
    home.restart();
    assertThat(element().image()).isNull();
    assertThat(element().checkpoint()).isNull();
  }

  @Test
  void whatIsDamagedAfterItWasGivenOutIsTakenFromTheOneBeforeNextTime() {
    saves(1, 2);
    isLost();
    assertThat(startedFrom(GAMMA)).isEqualTo(kept(2));
    damaged(2);
    refuses(GAMMA);
    assertThat(element().why()).contains("gamma: wrong bytes; resuming from the checkpoint of");
    assertThat(startedFrom(GAMMA)).isEqualTo(kept(1));
  }

  @Test
  void aDamagedEarlierOneIsNoMoreThanForgotten() {
    saves(1, 2);
    damaged(1);
    assertThat(element().checkpoint()).isEqualTo(kept(2));
    assertThat(element().earlier()).isNull();
    assertThat(damaged(1)).as("recorded only once").isEmpty();
  }

  @Test
  void oneThatSeveralHostsFailToGetThoughItIsSoundGivesWayToo() {
    saves(1, 2);
    isLost();
    List<HostId> both = List.of(GAMMA, BETA, GAMMA);
    for (HostId host : both) {
      assertThat(startedFrom(host)).isEqualTo(kept(2));
      refuses(host);
    }
    for (HostId host : both) {
      assertThat(startedFrom(host)).isEqualTo(kept(1));
      refuses(host);
    }
    assertThat(element().why()).endsWith("restarting from the beginning");
    assertThat(startedFrom(GAMMA)).isNull();
  }

  @Test
  void oneHostAloneNeverGivesACheckpointUp() {
    saves(1, 2);
    isLost();
    for (int attempt = 0; attempt < 5; attempt++) {
      assertThat(startedFrom(GAMMA)).isEqualTo(kept(2));
      refuses(GAMMA);
    }
    assertThat(startedFrom(BETA)).isEqualTo(kept(2));
  }

  @Test
  void whereADiskIsFullNothingIsSaidAgainstTheCheckpointAndOthersArePreferred() {
    saves(1, 2);
    isLost();
    for (HostId host : List.of(GAMMA, BETA, GAMMA, BETA)) {
      assertThat(startedFrom(host)).isEqualTo(kept(2));
      GuestState.Refused refused = new GuestState.Refused(RefusalCode.NO_SPACE, "disk full");
      home.report(host, guest(number, element().incarnation(), refused));
      assertThat(home.machine.view().heads(1, Map.of(), home.now()).getFirst().avoid())
          .contains(host.node());
    }
    assertThat(startedFrom(GAMMA)).isEqualTo(kept(2));
  }

  @Test
  void aHostThatStillHasWhatWasDamagedAtHomeBringsItAgain() {
    saves(1, 2);
    isLost();
    damaged(2);
    int incarnation = element().incarnation();
    GuestState left = HomeMachineFixture.left(HomeSamples.image(2, BETA.node()));
    home.report(BETA, guest(number, incarnation, left));
    assertThat(home.effects)
        .contains(
            new HomeEffect.FetchImage(id(number), incarnation, HomeSamples.image(2, BETA.node())));
  }

  @Test
  void anImageThatIsNotAtHomeIsNotLookedForThere() {
    saves(1);
    home.report(
        BETA,
        guest(number, 1, HomeMachineFixture.asks(1, GAMMA, HomeSamples.image(2, GAMMA.node()))));
    home.report(GAMMA, guest(number, 2, new GuestState.Refused(RefusalCode.NO_IMAGE, "gone")));
    assertThat(home.effects).noneMatch(HomeEffect.CheckImage.class::isInstance);
    assertThat(startedFrom(GAMMA)).isEqualTo(kept(1));
  }
}
