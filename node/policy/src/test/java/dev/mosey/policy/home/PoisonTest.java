package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static dev.mosey.policy.home.HomeSamples.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * A task that appears to crash its hosts is held, but a task that merely ran on a failed host is
 * not.
 */
class PoisonTest {
  private static final HostId DELTA = new HostId(NodeName.of("delta"), 1);
  private static final long FAR_APART = 400_000;

  private final HomeMachineFixture home = new HomeMachineFixture();

  private static HostId again(HostId host) {
    return new HostId(host.node(), host.session() + 1);
  }

  private Job job(long number) {
    return home.machine.books().job(number);
  }

  private State state(long number) {
    return home.machine.view().state(job(number), 0, home.now());
  }

  private void runs(HostId host, long... numbers) {
    List<Report.Guest> guests = new ArrayList<>();
    for (long number : numbers) {
      home.place(number, host, 0);
      guests.add(guest(number, home.element(number, 0).incarnation(), running()));
    }
    home.report(host, guests.toArray(Report.Guest[]::new));
  }

  private void goesSilent() {
    home.millis += 2 * HomeMachineFixture.LEASE;
    home.run(new BooksCommand.Tick());
  }

  /** Runs the jobs on the host, then lets their leases expire. */
  private void dies(HostId host, long... numbers) {
    runs(host, numbers);
    goesSilent();
    home.millis += FAR_APART;
  }

  @Test
  void isHeldWithTheReasonWhenTwoNodesDiedWhileItRan() {
    long number = home.submit(HomeSamples.job().spec());
    dies(GAMMA, number);
    assertThat(state(number)).isEqualTo(State.WAITING);
    dies(BETA, number);
    assertThat(state(number)).isEqualTo(State.HELD);
    Reason died = PendingReasons.hostsDied(List.of(GAMMA.node(), BETA.node()));
    assertThat(home.element(number, 0).holdReason()).isEqualTo(died);
    PendingReason why = home.machine.view().why(job(number), 0, Map.of(), home.now());
    assertThat(why.reason()).isEqualTo(died);
    assertThat(home.machine.view().heads(10, Map.of(), home.now())).isEmpty();
    home.place(number, DELTA, 0);
    assertThat(state(number)).isEqualTo(State.HELD);
    assertThat(home.machine.view().states(job(number), home.now()))
        .isEqualTo(Map.of(State.HELD, 1));
  }

  @Test
  void aReleaseLetsItGoAndForgetsTheCount() {
    long number = home.submit(HomeSamples.job().spec());
    dies(BETA, number);
    dies(GAMMA, number);
    home.run(new BooksCommand.Release(number));
    assertThat(state(number)).isEqualTo(State.WAITING);
    dies(BETA, number);
    assertThat(state(number)).isEqualTo(State.WAITING);
    dies(GAMMA, number);
    assertThat(state(number)).isEqualTo(State.HELD);
  }

  @Test
  void theHoldIsKeptOverARestartOfTheHome() {
    long number = home.submit(HomeSamples.job().spec());
    dies(BETA, number);
    dies(GAMMA, number);
    home.restart();
    assertThat(state(number)).isEqualTo(State.HELD);
    assertThat(home.machine.view().heads(10, Map.of(), home.now())).isEmpty();
  }

  @Test
  void whoWasThereAtOneOfTheTwoOnlyGoesOn() {
    long poison = home.submit(HomeSamples.job().spec());
    long innocent = home.submit(HomeSamples.job().spec());
    dies(BETA, poison, innocent);
    dies(GAMMA, poison);
    assertThat(state(poison)).isEqualTo(State.HELD);
    assertThat(state(innocent)).isEqualTo(State.WAITING);
  }

  @Test
  void oneNodeThatDiesAgainAndAgainIsToBlameItself() {
    long number = home.submit(HomeSamples.job().spec());
    for (int i = 0; i < 5; i++) {
      dies(new HostId(BETA.node(), BETA.session() + i), number);
    }
    assertThat(state(number)).isEqualTo(State.WAITING);
  }

  @Test
  void aNodeThatComesBackWithoutItWasLostToo() {
    long number = home.submit(HomeSamples.job().spec());
    runs(BETA, number);
    home.report(again(BETA));
    home.millis += FAR_APART;
    runs(GAMMA, number);
    home.report(again(GAMMA));
    assertThat(state(number)).isEqualTo(State.HELD);
  }

  @Test
  void whatHadNotStartedIsNotHeldResponsible() {
    long number = home.submit(HomeSamples.job().spec());
    for (HostId host : List.of(BETA, GAMMA, DELTA)) {
      home.place(number, host, 0);
      home.report(host, guest(number, home.element(number, 0).incarnation(), preparing()));
      home.report(again(host));
      home.millis += FAR_APART;
    }
    assertThat(state(number)).isEqualTo(State.WAITING);
  }

  private static GuestState preparing() {
    return new GuestState.Preparing();
  }

  @Test
  void aDrainIsNoLoss() {
    long number = home.submit(HomeSamples.job().spec());
    for (HostId host : List.of(BETA, GAMMA, DELTA)) {
      runs(host, number);
      int incarnation = home.element(number, 0).incarnation();
      home.report(again(host), guest(number, incarnation, HomeMachineFixture.left(null)));
      home.millis += FAR_APART;
    }
    assertThat(state(number)).isEqualTo(State.WAITING);
    assertThat(home.element(number, 0).losses()).isEmpty();
  }

  @Test
  void lossesLongAgoAreForgotten() {
    long number = home.submit(HomeSamples.job().spec());
    dies(BETA, number);
    home.millis += BooksLimits.USUAL.poisonMemoryMillis();
    dies(GAMMA, number);
    assertThat(state(number)).isEqualTo(State.WAITING);
    dies(BETA, number);
    assertThat(state(number)).isEqualTo(State.HELD);
  }

  @Test
  void nodesThatAreLostTogetherHaveACauseOfTheirOwn() {
    long number = home.submit(HomeSamples.job().spec());
    long other = home.submit(HomeSamples.job().spec());
    // Two power failures take down both nodes, and each time the job runs on one of them.
    runs(BETA, number);
    runs(GAMMA, other);
    goesSilent();
    home.millis += FAR_APART;
    runs(GAMMA, number);
    runs(BETA, other);
    goesSilent();
    assertThat(state(number)).isEqualTo(State.WAITING);
    assertThat(state(other)).isEqualTo(State.WAITING);
    assertThat(home.element(number, 0).losses()).hasSize(2);
  }

  @Test
  void twoThatKillNodesAtTheSameTimeExcuseEachOtherNotForEver() {
    long one = home.submit(HomeSamples.job().spec());
    long two = home.submit(HomeSamples.job().spec());
    List<HostId> hosts = new ArrayList<>();
    for (int i = 1; i <= 8; i++) {
      hosts.add(new HostId(NodeName.of("n" + i), 1));
    }
    for (int i = 0; i < 8; i += 2) {
      assertThat(state(one)).isEqualTo(State.WAITING);
      runs(hosts.get(i), one);
      runs(hosts.get(i + 1), two);
      goesSilent();
      home.millis += FAR_APART;
    }
    assertThat(state(one)).isEqualTo(State.HELD);
    assertThat(state(two)).isEqualTo(State.HELD);
  }

  @Test
  void elementsOfOneArrayDoNotExcuseEachOther() {
    long number = home.submit(HomeSamples.job().array("1-2").spec());
    for (int round = 0; round < 2; round++) {
      for (int position = 0; position < 2; position++) {
        HostId host = position == round ? BETA : GAMMA;
        home.place(number, host, position);
        ProcessId id = new ProcessId(HOME, number, position + 1);
        home.report(host, Report.Guest.of(id, round + 1, running()));
      }
      goesSilent();
      home.millis += FAR_APART;
    }
    assertThat(home.machine.view().states(job(number), home.now()))
        .isEqualTo(Map.of(State.HELD, 2));
  }

  @Test
  void onlyTheElementOfAnArrayIsHeldThatKills() {
    long number = home.submit(HomeSamples.job().array("1-3").spec());
    for (HostId host : List.of(BETA, GAMMA)) {
      home.place(number, host, 1);
      int incarnation = home.element(number, 1).incarnation();
      ProcessId id = new ProcessId(HOME, number, 2);
      home.report(host, Report.Guest.of(id, incarnation, running()));
      goesSilent();
      home.millis += FAR_APART;
    }
    assertThat(home.machine.view().states(job(number), home.now()))
        .isEqualTo(Map.of(State.HELD, 1, State.WAITING, 2));
    assertThat(job(number).startable()).isEqualTo(2);
    home.run(new BooksCommand.RunNow(number));
    assertThat(job(number).startable()).as("RunNow releases the hold").isEqualTo(3);
  }

  @Test
  void aNodeThatWasCutOffAndSaysSoWasNotLost() {
    long number = home.submit(HomeSamples.job().spec());
    dies(BETA, number);
    dies(GAMMA, number);
    assertThat(state(number)).isEqualTo(State.HELD);
    GuestState.Left left = new GuestState.Left(null, OutputEnds.NONE, "lease lapsed", true);
    home.report(BETA, guest(number, 1, left));
    assertThat(state(number)).isEqualTo(State.WAITING);
    assertThat(home.element(number, 0).losses())
        .extracting(TaskState.Loss::node)
        .containsExactly(GAMMA.node());
    assertThat(home.report(BETA, guest(number, 1, left))).as("recorded only once").isEmpty();
  }

  @Test
  void aNodeThatStoodStillWasLost() {
    long number = home.submit(HomeSamples.job().spec());
    dies(BETA, number);
    dies(GAMMA, number);
    home.report(BETA, guest(number, 1, HomeMachineFixture.left(null)));
    assertThat(state(number)).isEqualTo(State.HELD);
  }

  @Test
  void aBoundOfNoneHoldsNothing() {
    HomeMachineFixture never = new HomeMachineFixture(limits(0));
    long number = never.submit(HomeSamples.job().spec());
    for (HostId host : List.of(BETA, GAMMA, DELTA)) {
      never.place(number, host, 0);
      never.report(host, guest(number, never.element(number, 0).incarnation(), running()));
      never.report(again(host));
      never.millis += FAR_APART;
    }
    assertThat(never.machine.view().state(never.machine.books().job(number), 0, never.now()))
        .isEqualTo(State.WAITING);
    assertThat(never.element(number, 0).losses()).isEmpty();
  }

  private static BooksLimits limits(int poisonAfter) {
    return LimitsForTests.with(Map.of("poisonAfter", poisonAfter));
  }
}
