package dev.mosey.policy.home.books;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.policy.home.HomeMachineFixture;
import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.api.ShareView;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests that the queue orders users by their recent usage. */
class FairShareUsageTest {
  private static final long HOUR_MILLIS = 3_600_000;

  private final HomeMachineFixture home = new HomeMachineFixture();

  private List<QueueHead> heads(Map<String, Double> remoteUsage) {
    return home.machine().view().heads(100, remoteUsage, home.now());
  }

  private List<String> queuedUsers(Map<String, Double> remoteUsage) {
    return heads(remoteUsage).stream().map(head -> head.spec().user()).toList();
  }

  private long submit(String user) {
    return home.submit(JobFixtures.job().user(user).spec());
  }

  private double usedSeconds(String user) {
    return home.machine().view().shares(home.now()).stream()
        .filter(share -> share.user().equals(user))
        .mapToDouble(ShareView::usedSeconds)
        .sum();
  }

  @Test
  void interleavesJobsOfDifferentUsers() {
    submit("zoe");
    submit("zoe");
    submit("zoe");
    submit("bob");
    submit("bob");
    assertThat(queuedUsers(Map.of())).containsExactly("zoe", "bob", "zoe", "bob", "zoe");
  }

  @Test
  void userWithRunningTaskRanksLast() {
    long first = submit("ann");
    submit("ann");
    submit("bob");
    home.place(first, BETA, 0);
    assertThat(queuedUsers(Map.of())).containsExactly("bob", "ann");
  }

  @Test
  void countsUsageOnOtherHomes() {
    submit("ann");
    submit("ann");
    submit("bob");
    assertThat(queuedUsers(Map.of("ann", 100.0))).containsExactly("bob", "ann", "ann");
    assertThat(queuedUsers(Map.of("bob", 100.0))).containsExactly("ann", "ann", "bob");
  }

  @Test
  void priorityTakesPrecedenceOverFairShare() {
    long first = submit("ann");
    home.place(first, BETA, 0);
    submit("bob");
    home.submit(JobFixtures.job().user("ann").priority(10).spec());
    assertThat(queuedUsers(Map.of())).containsExactly("ann", "bob");
  }

  @Test
  void interleavesArraysInGrowingChunks() {
    home.submit(JobFixtures.job().user("ann").array("1-1000").spec());
    home.submit(JobFixtures.job().user("bob").array("1-1000").spec());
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
  void usageAccruesWhileRunningAndThenDecays() {
    long job = submit("ann");
    assertThat(usedSeconds("ann")).isZero();
    home.place(job, BETA, 0);
    home.advance(4_000);
    assertThat(usedSeconds("ann")).isCloseTo(4, within(0.1));
    home.report(BETA, guest(job, 1, exited(0)));
    home.advance(HOUR_MILLIS);
    assertThat(usedSeconds("ann")).isCloseTo(2, within(0.1));
  }

  @Test
  void usageSurvivesSnapshotAndRestart() {
    long job = submit("ann");
    home.place(job, BETA, 0);
    home.advance(4_000);
    Books restored = Books.restore(home.machine().books().snapshot(), BooksLimits.DEFAULTS);
    restored.restoreUsage(home.machine().books().usageSnapshot());
    FairShareUsage usage = restored.index().usage();
    assertThat(usage.coreSeconds("ann", home.now().epochMillis())).isCloseTo(4, within(0.1));
    assertThat(usage.cores("ann")).isEqualTo(1);
    home.restart();
    assertThat(usedSeconds("ann")).isCloseTo(4, within(0.1));
  }

  @Test
  void evictsUsersWithLowestUsageWhenFull() {
    FairShareUsage usage = new FairShareUsage(HOUR_MILLIS);
    List<String> users = new ArrayList<>();
    for (int i = 1; i <= 1_500; i++) {
      String user = "user" + i;
      users.add(user);
      usage.adjustCores(user, 1, HOUR_MILLIS);
      usage.adjustCores(user, -1, HOUR_MILLIS + i);
    }
    assertThat(usage.users()).hasSize(1_000).contains(users.getLast()).doesNotContain("user1");
  }
}
