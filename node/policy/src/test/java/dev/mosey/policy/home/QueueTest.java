package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.ended;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeMachineFixture.running;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static dev.mosey.policy.home.HomeSamples.GAMMA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class QueueTest {
  private final HomeMachineFixture home = new HomeMachineFixture();

  private List<Long> order(Map<String, Double> shares) {
    return home.machine.view().heads(100, shares, home.now()).stream()
        .map(head -> head.id().number())
        .toList();
  }

  private QueueHead head() {
    return home.machine.view().heads(1, Map.of(), home.now()).get(0);
  }

  private PendingReason why(long job, int position) {
    return home.machine.view().why(home.machine.books().job(job), position, Map.of(), home.now());
  }

  @Test
  void goesByPriorityThenShareThenAge() {
    long late = home.submit(HomeSamples.job().priority(60).spec());
    long annFirst = home.submit(HomeSamples.job().user("ann").spec());
    long bob = home.submit(HomeSamples.job().user("bob").spec());
    long annSecond = home.submit(HomeSamples.job().user("ann").spec());
    long urgent = home.submit(HomeSamples.job().priority(0).spec());
    assertThat(order(Map.of("ann", 5.0, "bob", 1.0)))
        .containsExactly(urgent, bob, annFirst, annSecond, late);
    assertThat(order(Map.of("bob", 9.0))).containsExactly(urgent, annFirst, annSecond, bob, late);
  }

  @Test
  void advanceRetardAndRunNowChangeTheOrder() {
    long one = home.submit(HomeSamples.job().spec());
    long two = home.submit(HomeSamples.job().spec());
    long three = home.submit(HomeSamples.job().begin(home.now().epochMillis() + 1_000_000).spec());
    home.run(new BooksCommand.Advance(two));
    assertThat(order(Map.of())).containsExactly(two, one);
    home.run(new BooksCommand.Retard(two));
    assertThat(order(Map.of())).containsExactly(one, two);
    home.run(new BooksCommand.RunNow(three));
    assertThat(order(Map.of())).containsExactly(three, one, two);
    assertThat(head().priority()).isZero();
  }

  @Test
  void aHeldJobWaitsUntilReleased() {
    long job = home.submit(HomeSamples.job().spec());
    home.run(new BooksCommand.Hold(job));
    assertThat(order(Map.of())).isEmpty();
    assertThat(home.place(job, BETA, 0)).isEqualTo(new BooksReply.Placed(List.of()));
    assertThat(why(job, 0).cause()).isEqualTo(Cause.HELD);
    home.run(new BooksCommand.Release(job));
    assertThat(order(Map.of())).containsExactly(job);
  }

  @Test
  void aJobIsInTheQueueFromItsTimeOn() {
    long job = home.submit(HomeSamples.job().begin(home.now().epochMillis() + 10).spec());
    assertThat(order(Map.of())).isEmpty();
    assertThat(why(job, 0).cause()).isEqualTo(Cause.BEGIN_TIME);
    assertThat(home.place(job, BETA, 0)).isEqualTo(new BooksReply.Placed(List.of()));
    home.millis += 10;
    home.run(new BooksCommand.Tick());
    assertThat(home.effects).contains(new HomeEffect.QueueChanged());
    assertThat(order(Map.of())).containsExactly(job);
  }

  @Test
  void neverRunsMoreOfAnArrayAtOnceThanAsked() {
    long job = home.submit(HomeSamples.job().array("1-10%3").spec());
    assertThat(head().count()).isEqualTo(3);
    Assignment all = new Assignment(job, List.of(new Run(0, 9)), BETA);
    assertThat(home.run(new BooksCommand.Place(List.of(all, all))))
        .isEqualTo(
            new BooksReply.Placed(List.of(new Assignment(job, List.of(new Run(0, 2)), BETA))));
    assertThat(order(Map.of())).isEmpty();
    assertThat(why(job, 5).cause()).isEqualTo(Cause.ARRAY_LIMIT);
  }

  @Test
  void oneTaskIsPlacedOnceOnly() {
    long job = home.submit(HomeSamples.job().array("1-4").spec());
    BooksReply reply =
        home.run(
            new BooksCommand.Place(
                List.of(
                    new Assignment(job, List.of(new Run(0, 2)), BETA),
                    new Assignment(job, List.of(new Run(1, 3)), GAMMA))));
    assertThat(reply)
        .isEqualTo(
            new BooksReply.Placed(
                List.of(
                    new Assignment(job, List.of(new Run(0, 2)), BETA),
                    new Assignment(job, List.of(new Run(3, 3)), GAMMA))));
  }

  @Test
  void placesOnlyWhereTheJobMayGo() {
    long job = home.submit(HomeSamples.job().on(GAMMA.node()).spec());
    assertThat(home.place(job, BETA, 0)).isEqualTo(new BooksReply.Placed(List.of()));
    assertThat(home.place(job, GAMMA, 0))
        .isEqualTo(new BooksReply.Placed(List.of(new Assignment(job, List.of(Run.of(0)), GAMMA))));
  }

  @Test
  void theSchedulerIsToldWhenTimeAloneChangesWhereATaskMayGo() {
    long job = home.submit(HomeSamples.job().spec());
    home.place(job, BETA, 0);
    GuestState.Refused refused = new GuestState.Refused(RefusalCode.NO_SPACE, "disk full");
    home.report(BETA, HomeMachineFixture.guest(job, 1, refused));
    assertThat(head().avoid()).containsExactly(BETA.node());
    home.millis += BooksLimits.USUAL.retry().elsewhereMillis();
    home.run(new BooksCommand.Tick());
    assertThat(head().avoid()).isEmpty();
    assertThat(home.effects).contains(new HomeEffect.QueueChanged());
  }

  @Test
  void saysHowManyAreAhead() {
    home.submit(HomeSamples.job().spec());
    long second = home.submit(HomeSamples.job().spec());
    assertThat(why(second, 0))
        .isEqualTo(
            new PendingReason(PendingReasons.queued(1, Map.of()), 0, 0, 0, 1, Map.of(), null));
  }

  @Test
  void theFirstOfTheQueueIsWhatMayStartSoonestElseWhatWaitsForSomethingElse() {
    assertThat(first()).isEmpty();
    long held = home.submit(HomeSamples.job().spec());
    home.run(new BooksCommand.Hold(held));
    assertThat(first()).contains(HomeMachineFixture.id(held));
    long array = home.submit(HomeSamples.job().array("3-4").spec());
    home.submit(HomeSamples.job().spec());
    home.place(array, BETA, 0);
    assertThat(first()).contains(new ProcessId(HomeSamples.HOME, array, 4));
  }

  private Optional<ProcessId> first() {
    return home.machine.view().first(Map.of(), home.now());
  }

  @Test
  void aKeyThatWasUsedForAnotherRequestIsRefused() {
    home.run(new BooksCommand.Submit("k", HomeSamples.job().spec(), false));
    BooksReply other =
        home.run(new BooksCommand.Submit("k", HomeSamples.job().command("other").spec(), false));
    assertThat(other)
        .isInstanceOfSatisfying(
            BooksReply.Refused.class, refused -> assertThat(refused.code()).isEqualTo("key-used"));
  }

  @Test
  void theSameKeyNamesTheSameJob() {
    BooksReply first = home.run(new BooksCommand.Submit("k", HomeSamples.job().spec(), false));
    BooksReply again = home.run(new BooksCommand.Submit("k", HomeSamples.job().spec(), false));
    JobId id = ((BooksReply.Accepted) first).id();
    assertThat(again).isEqualTo(new BooksReply.Accepted(id, true));
    home.restart();
    assertThat(home.run(new BooksCommand.Submit("k", HomeSamples.job().spec(), false)))
        .isEqualTo(new BooksReply.Accepted(id, true));
  }

  @Test
  void refusesWhatIsBeyondItsBounds() {
    assertThat(
            home.run(
                new BooksCommand.Submit(null, HomeSamples.job().array("1-100001").spec(), false)))
        .isInstanceOfSatisfying(
            BooksReply.Refused.class,
            refused -> {
              assertThat(refused.code()).isEqualTo("too-large");
              assertThat(refused.hint()).isNotBlank();
            });
    String longWord = "x".repeat(40_000);
    assertThat(
            home.run(
                new BooksCommand.Submit(null, HomeSamples.job().command(longWord).spec(), false)))
        .isInstanceOfSatisfying(
            BooksReply.Refused.class, refused -> assertThat(refused.code()).isEqualTo("too-large"));
    assertThat(home.machine.books().jobs()).isEmpty();
  }

  @Test
  void refusesWhatIsNotThere() {
    assertThat(home.run(new BooksCommand.Hold(7)))
        .isInstanceOfSatisfying(
            BooksReply.Refused.class, refused -> assertThat(refused.code()).isEqualTo("not-found"));
  }

  @Test
  void forgetsTheOldestEndedJobs() {
    for (int i = 0; i < Books.ENDED_KEPT + 5; i++) {
      long job = home.submit(HomeSamples.job().spec());
      home.run(new BooksCommand.Cancel(job, null, "ann"));
    }
    assertThat(home.machine.books().jobs()).hasSize(Books.ENDED_KEPT);
    assertThat(home.run(new BooksCommand.Retry(1, null, false)))
        .isInstanceOfSatisfying(
            BooksReply.Refused.class, refused -> assertThat(refused.code()).isEqualTo("ended"));
  }

  private static HomeMachineFixture startingNow(int urgent, int eachUser) {
    return new HomeMachineFixture(
        LimitsForTests.with(Map.of("startNow", new BooksLimits.StartNow(urgent, eachUser))));
  }

  private static HomeSamples of(String user) {
    return HomeSamples.job().user(user);
  }

  private static List<Long> startNow(HomeMachineFixture home) {
    return home.machine.view().heads(100, Map.of(), home.now()).stream()
        .filter(QueueHead::now)
        .map(head -> head.id().number())
        .sorted()
        .toList();
  }

  @Test
  void nobodyStartsWhateverTheLoadUnlessThatIsSet() {
    HomeMachineFixture home = new HomeMachineFixture();
    home.submit(of("ann").priority(0).spec());
    home.submit(of("bob").spec());
    assertThat(startNow(home)).isEmpty();
    assertThat(home.journal).noneMatch(BooksEvent.Ordered.class::isInstance);
  }

  @Test
  void theFirstOfEachUserStartAndTheNextWhenOneHasEnded() {
    HomeMachineFixture home = startingNow(0, 2);
    long first = home.submit(of("ann").spec());
    long second = home.submit(of("ann").spec());
    long third = home.submit(of("ann").spec());
    home.submit(of("ann").priority(0).spec());
    long other = home.submit(of("bob").spec());
    assertThat(startNow(home)).containsExactly(first, second, other);

    home.place(first, BETA, 0);
    assertThat(home.orders(BETA))
        .singleElement()
        .isInstanceOfSatisfying(Order.Start.class, start -> assertThat(start.now()).isTrue());
    home.place(second, BETA, 0);
    assertThat(startNow(home)).as("two of ann's jobs are running").containsExactly(other);
    home.run(new BooksCommand.Prioritise(third, 0));
    home.restart();
    assertThat(startNow(home)).as("unchanged after a restart").containsExactly(other);

    home.report(BETA, guest(first, 1, ended(0)), guest(second, 1, running()));
    assertThat(startNow(home)).containsExactly(third, other);
  }

  @Test
  void whatFoundRoomByItselfCountsForItsUser() {
    HomeMachineFixture home = startingNow(0, 2);
    long array = home.submit(of("ann").array("1-3").spec());
    assertThat(startNow(home)).as("three tasks exceed the limit of two").isEmpty();
    home.place(array, BETA, 0);
    long next = home.submit(of("ann").spec());
    assertThat(startNow(home)).as("the array does not block the next job").containsExactly(next);
    home.submit(of("ann").spec());
    assertThat(startNow(home)).containsExactly(next);
  }

  @Test
  void anArrayCountsWithAsManyTasksAsMayRunAtOnce() {
    HomeMachineFixture home = startingNow(0, 2);
    long array = home.submit(of("ann").array("1-9%2").spec());
    home.submit(of("ann").spec());
    assertThat(startNow(home)).containsExactly(array);
  }

  @Test
  void theFirstUrgentJobsOfAllStartBesideThoseOfEachUser() {
    HomeMachineFixture home = startingNow(1, 0);
    home.submit(of("ann").spec());
    long urgent = home.submit(of("ann").priority(0).spec());
    home.submit(of("bob").priority(0).spec());
    assertThat(startNow(home)).containsExactly(urgent);

    HomeMachineFixture both = startingNow(1, 1);
    long own = both.submit(of("ann").priority(0).spec());
    long beside = both.submit(of("ann").priority(0).spec());
    both.submit(of("ann").priority(0).spec());
    long bobs = both.submit(of("bob").priority(0).spec());
    both.submit(of("bob").priority(0).spec());
    assertThat(startNow(both)).containsExactly(own, beside, bobs);
  }

  @Test
  void whatIsHeldKeepsItsPlaceSoThatNoMoreStartWhenItIsReleased() {
    HomeMachineFixture home = startingNow(0, 1);
    long first = home.submit(of("ann").spec());
    home.submit(of("ann").spec());
    home.run(new BooksCommand.Hold(first));
    assertThat(startNow(home)).isEmpty();
    home.run(new BooksCommand.Release(first));
    assertThat(startNow(home)).containsExactly(first);
  }
}
