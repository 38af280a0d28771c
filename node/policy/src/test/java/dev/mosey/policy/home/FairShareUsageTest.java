package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.ended;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.HomeSamples.BETA;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.protocol.api.ShareView;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests that the queue orders users by their recent usage. */
class FairShareUsageTest {
  private static final long HOUR = 3_600_000;

  private final HomeMachineFixture home = new HomeMachineFixture();

  private List<QueueHead> heads(Map<String, Double> elsewhere) {
    return home.machine.view().heads(100, elsewhere, home.now());
  }

  private List<String> users(Map<String, Double> elsewhere) {
    return heads(elsewhere).stream().map(head -> head.spec().user()).toList();
  }

  private long submit(String user) {
    return home.submit(HomeSamples.job().user(user).spec());
  }

  private double used(String user) {
    return home.machine.view().shares(home.now()).stream()
        .filter(share -> share.user().equals(user))
        .mapToDouble(ShareView::usedSeconds)
        .sum();
  }

  @Test
  void whoSubmitsLaterDoesNotWaitForTheWholeQueueOfAnother() {
    submit("zoe");
    submit("zoe");
    submit("zoe");
    submit("bob");
    submit("bob");
    assertThat(users(Map.of())).containsExactly("zoe", "bob", "zoe", "bob", "zoe");
  }

  @Test
  void whoHasWhatRunsIsNextAfterTheOthers() {
    long first = submit("ann");
    submit("ann");
    submit("bob");
    home.place(first, BETA, 0);
    assertThat(users(Map.of())).containsExactly("bob", "ann");
  }

  @Test
  void whatWasUsedElsewhereCountsAlike() {
    submit("ann");
    submit("ann");
    submit("bob");
    assertThat(users(Map.of("ann", 100.0))).containsExactly("bob", "ann", "ann");
    assertThat(users(Map.of("bob", 100.0))).containsExactly("ann", "ann", "bob");
  }

  @Test
  void priorityComesBeforeTurns() {
    long first = submit("ann");
    home.place(first, BETA, 0);
    submit("bob");
    home.submit(HomeSamples.job().user("ann").priority(10).spec());
    assertThat(users(Map.of())).containsExactly("ann", "bob");
  }

  @Test
  void twoArraysShareAFewFreeSlotsAndStillNeedFewHeads() {
    home.submit(HomeSamples.job().user("ann").array("1-1000").spec());
    home.submit(HomeSamples.job().user("bob").array("1-1000").spec());
    List<QueueHead> heads = heads(Map.of());
    assertThat(heads.subList(0, 4)).extracting(QueueHead::count).containsExactly(1, 1, 2, 2);
    assertThat(heads).hasSizeLessThan(24);
    Map<String, TaskRangeSet> tasks = Map.of("ann", new TaskRangeSet(), "bob", new TaskRangeSet());
    for (QueueHead head : heads) {
      head.tasks().forEach(tasks.get(head.spec().user())::add);
    }
    assertThat(tasks.get("ann")).isEqualTo(TaskRangeSet.all(1000)).isEqualTo(tasks.get("bob"));
  }

  @Test
  void coreTimeIsCountedWhileItRunsAndFadesAfterwards() {
    long job = submit("ann");
    assertThat(used("ann")).isZero();
    home.place(job, BETA, 0);
    home.millis += 4_000;
    assertThat(used("ann")).isCloseTo(4, within(0.1));
    home.report(BETA, guest(job, 1, ended(0)));
    home.millis += HOUR;
    assertThat(used("ann")).isCloseTo(2, within(0.1));
  }

  @Test
  void whatWasUsedSurvivesASnapshotAndARestart() {
    long job = submit("ann");
    home.place(job, BETA, 0);
    home.millis += 4_000;
    Books again = Books.restore(home.machine.books().snapshot(), BooksLimits.USUAL);
    again.restoreUsed(home.machine.books().used());
    FairShareUsage usage = again.index().usage();
    assertThat(usage.seconds("ann", home.now().epochMillis())).isCloseTo(4, within(0.1));
    assertThat(usage.cores("ann")).isEqualTo(1);
    home.restart();
    assertThat(used("ann")).isCloseTo(4, within(0.1));
  }

  @Test
  void ofVeryManyUsersThoseAreForgottenWhoUsedLeast() {
    FairShareUsage usage = new FairShareUsage(HOUR);
    List<String> users = new ArrayList<>();
    for (int i = 1; i <= 1_500; i++) {
      String user = "user" + i;
      users.add(user);
      usage.change(user, 1, HOUR);
      usage.change(user, -1, HOUR + i);
    }
    assertThat(usage.users()).hasSize(1_000).contains(users.getLast()).doesNotContain("user1");
  }
}
