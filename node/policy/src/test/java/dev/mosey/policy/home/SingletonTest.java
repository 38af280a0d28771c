package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.HomeMachineFixture.guest;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.message.SingletonClaim;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class SingletonTest {
  private static final JobId REMOTE = JobId.parse("delta.1");
  private final HomeMachineFixture home = new HomeMachineFixture();

  private Job job(long number) {
    return home.machine().books().job(number);
  }

  private long submit(String user, String name, Boolean singleton) {
    return home.submit(
        JobFixtures.job().user(user).spec().toBuilder().name(name).singleton(singleton).build());
  }

  /** Answers the job's check, and returns whether the job may start. */
  private boolean answer(
      long job, Set<NodeName> unreachable, Set<NodeName> departed, SingletonClaim... claims) {
    home.run(new BooksCommand.SingletonClaims(job, "x", List.of(claims), unreachable, departed));
    return !job(job).ready().isEmpty();
  }

  private boolean answer(long job, SingletonClaim... claims) {
    return answer(job, Set.of(), Set.of(), claims);
  }

  @Test
  void waitsForEarlierAndRunningJobsWithSameUserAndName() {
    submit("bob", "x", null);
    submit("ann", "y", null);
    long earlier = submit("ann", "x", null);
    long singleton = submit("ann", "x", true);
    long later = submit("ann", "x", null);
    assertThat(answer(singleton)).isFalse();
    home.place(later, BETA, 0);
    home.run(new BooksCommand.Cancel(earlier, null, "ann"));
    assertThat(answer(singleton)).isFalse();
    home.advance(1_000);
    home.report(BETA, guest(later, 1, exited(1)));
    assertThat(home.effects()).contains(new HomeEffect.CheckSingleton(singleton, "ann", "x"));
    assertThat(answer(singleton)).isTrue();
  }

  @Test
  void retriedJobWaitsForItsSuccessor() {
    long first = submit("ann", "x", true);
    long second = submit("ann", "x", true);
    assertThat(answer(first)).isTrue();
    home.run(new BooksCommand.Cancel(first, null, "ann"));
    assertThat(answer(second)).isTrue();
    home.run(new BooksCommand.Retry(first, null, false));
    assertThat(answer(first)).isFalse();
  }

  @Test
  void waitsForLaterContenderUntilItYields() {
    long job = submit("ann", "x", true);
    assertThat(answer(job, new SingletonClaim(REMOTE, Long.MAX_VALUE, false, true, null)))
        .isFalse();
    assertThat(
            answer(
                job, new SingletonClaim(REMOTE, Long.MAX_VALUE, false, true, new JobId(HOME, job))))
        .isTrue();
  }

  @Test
  void waitsForAbsentHomeThatIsMemberOrHasBlocker() {
    long job = submit("ann", "x", true);
    assertThat(answer(job, Set.of(BETA.node()), Set.of())).isFalse();
    assertThat(answer(job, new SingletonClaim(REMOTE, 1, false, false, null))).isFalse();
    home.restart();
    assertThat(answer(job, Set.of(), Set.of(REMOTE.home()))).isFalse();
    assertThat(answer(job, Set.of(), Set.of(BETA.node()))).isTrue();
  }
}
