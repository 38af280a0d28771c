package dev.mosey.policy.home;

import static dev.mosey.policy.home.HomeMachineFixture.exited;
import static dev.mosey.policy.home.JobFixtures.BETA;
import static dev.mosey.policy.home.JobFixtures.HOME;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.JobSpecBuilder;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

class JobUpdateTest {
  private final HomeMachineFixture home = new HomeMachineFixture();

  private Job job(long number) {
    return home.machine().books().job(number);
  }

  private BooksReply update(long job, UnaryOperator<JobSpecBuilder> change) {
    JobSpec base = job(job).spec();
    return home.run(
        new BooksCommand.Update(job, base, change.apply(base.toBuilder()).build(), null, true));
  }

  private static String codeOf(BooksReply reply) {
    return ((BooksReply.Refused) reply).code();
  }

  private List<QueueHead> heads() {
    return home.machine().view().heads(9, Map.of(), home.now());
  }

  @Test
  void runningTasksKeepTheirAllocationAcrossRestarts() {
    long job = home.submit(JobFixtures.job().array("1-3").spec());
    home.place(job, BETA, 0);
    assertThat(update(job, spec -> spec.resources(Resources.of(4, 0))))
        .isEqualTo(new BooksReply.Done(2));
    home.restart();
    Books books = home.machine().books();
    for (Books copy :
        List.of(books, books.copy(), Books.restore(books.snapshot(), BooksLimits.DEFAULTS))) {
      assertThat(List.of(0, 1))
          .map(position -> copy.job(job).specOf(position).resources().cores())
          .containsExactly(1.0, 4.0);
    }
    home.place(job, BETA, 1);
    home.report(BETA, Report.Guest.of(new ProcessId(HOME, job, 1), 1, exited(1)));
    assertThat(books.index().usage().cores("ann")).isEqualTo(4);
    home.run(new BooksCommand.Retry(job, null, true));
    assertThat(job(job).specOf(0).resources().cores()).isEqualTo(4);
  }

  @Test
  void queueFollowsBeginTimeAndDependencies() {
    long job = home.submit(JobFixtures.job().spec());
    update(job, spec -> spec.beginMillis(Long.MAX_VALUE));
    assertThat(heads()).isEmpty();
    update(job, spec -> spec.beginMillis(0).after(List.of(After.parse(After.Kind.OK, "delta.1"))));
    assertThat(home.effects()).contains(new HomeEffect.AskDependency(JobId.parse("delta.1")));
    assertThat(heads()).isEmpty();
    update(job, spec -> spec.after(List.of()));
    assertThat(heads()).hasSize(1);
  }

  @Test
  void refusesCycleLostUpdateAndStartedJob() {
    JobSpec original = JobFixtures.job().spec();
    long job = home.submit(original);
    home.submit(JobFixtures.job().after(After.parse(After.Kind.OK, "alpha.1")).spec());
    assertThat(
            codeOf(
                update(job, spec -> spec.after(List.of(After.parse(After.Kind.ANY, "alpha.2"))))))
        .isEqualTo("bad-request");
    update(job, spec -> spec.name("new"));
    assertThat(
            codeOf(
                home.run(
                    new BooksCommand.Update(job, original, original.withMemory(5), null, true))))
        .isEqualTo("conflict");
    home.place(job, BETA, 0);
    assertThat(codeOf(update(job, spec -> spec.timeLimitMillis(5)))).isEqualTo("not-pending");
  }

  @Test
  void submissionStaysIdempotent() {
    BooksCommand submit = new BooksCommand.Submit("key", JobFixtures.job().spec(), false);
    home.run(submit);
    update(1, spec -> spec.name("new"));
    assertThat(home.run(submit)).isEqualTo(new BooksReply.Accepted(new JobId(HOME, 1), true));
  }

  @Test
  void enlargedJobLosesImmediateStart() {
    long job = home.submit(JobFixtures.job().array("1-99%1").spec());
    home.run(new BooksCommand.RunNow(job));
    update(job, spec -> spec.array(ArraySpec.parse("1-99")));
    assertThat(job(job).runsNow()).isFalse();
  }

  @Test
  void renamedJobKeepsOutputFileOnceStarted() {
    SlurmSpec slurm = new SlurmSpec(null, null, null, null, null);
    long job =
        home.submit(
            JobFixtures.job().array("1-2").stdoutFile("/%x-%%x-%j").spec().toBuilder()
                .slurm(slurm)
                .build());
    update(job, spec -> spec.name("a/5%"));
    assertThat(job(job).spec().stdoutFile()).isEqualTo("/%x-%%x-%j");
    home.place(job, BETA, 0);
    update(job, spec -> spec.name("new"));
    assertThat(job(job).spec().stdoutFile()).isEqualTo("/a_5%%-%%x-%j");
  }

  private BooksReply setLimit(long job, long millis) {
    JobSpec base = job(job).spec();
    return home.run(
        new BooksCommand.Update(
            job, base, base.toBuilder().timeLimitMillis(millis).build(), null, false));
  }

  @Test
  void runningArrayTasksLimitOnlyGrowsAndIsResentAfterRestart() {
    long job =
        home.submit(
            JobFixtures.job().array("1-2").spec().toBuilder().timeLimitMillis(60_000).build());
    ProcessId id = new ProcessId(HOME, job, 1);
    home.place(job, BETA, 0);
    setLimit(job, 90_000);
    setLimit(job, 70_000);
    home.restart();
    home.report(BETA, Report.Guest.of(id, 1, new Report.GuestState.Running(1, null)));
    assertThat(home.effects())
        .filteredOn(HomeEffect.SendOrders.class::isInstance)
        .flatMap(effect -> ((HomeEffect.SendOrders) effect).orders().orders())
        .contains(new Orders.Order.TimeLimit(id, 1, 90_000));
    assertThat(job(job).specOf(1).timeLimitMillis()).isEqualTo(70_000);
    home.place(job, BETA, 1);
    assertThat(codeOf(setLimit(job, 1_000))).isEqualTo("not-pending");
  }

  @Test
  void refusedChangeDoesNotRetry() {
    long job = home.submit(JobFixtures.job().spec());
    home.run(new BooksCommand.Cancel(job, null, "ann"));
    JobSpec base = job(job).spec();
    JobSpec cyclic = base.toBuilder().after(List.of(After.parse(After.Kind.OK, "alpha.1"))).build();
    BooksCommand.Update change = new BooksCommand.Update(job, base, cyclic, null, true);
    assertThat(
            codeOf(home.run(new BooksCommand.Retry(job, null, false, false, null, change, false))))
        .isEqualTo("bad-request");
    assertThat(job(job).isEnded()).isTrue();
  }

  @Test
  void failureLimitCancelsOnlyPendingTasksAndRetryRestoresThem() {
    long job =
        home.submit(
            JobFixtures.job().array("1-9").spec().toBuilder()
                .options(JobOptions.NONE.withFailuresMax(2))
                .build());
    List.of(0, 1, 2).forEach(position -> home.place(job, BETA, position));
    home.report(BETA, Report.Guest.of(new ProcessId(HOME, job, 1), 1, exited(1)));
    assertThat(job(job).waiting().size()).isEqualTo(6);
    home.report(BETA, Report.Guest.of(new ProcessId(HOME, job, 2), 1, exited(2)));
    assertThat(job(job).waiting().size()).isZero();
    assertThat(job(job).taskState(2).cancelled()).isFalse();
    home.restart();
    home.run(new BooksCommand.Retry(job, null, true));
    assertThat(job(job).waiting().size()).isEqualTo(8);
  }

  @Test
  void softwareAndNodeCountChangeOnlyIfAllStartedTasksRestart() {
    long job = home.submit(JobFixtures.job().array("1-3").spec());
    home.place(job, BETA, 0);
    JobOptions software = JobOptions.NONE.withSnapshot(HOME, "new");
    for (JobOptions options : List.of(software, JobOptions.NONE.withNodeCount(2))) {
      assertThat(codeOf(update(job, spec -> spec.options(options)))).isEqualTo("not-pending");
    }
    JobSpec base = job(job).spec();
    BooksCommand.Update update =
        new BooksCommand.Update(job, base, base.toBuilder().options(software).build(), null, false);
    home.run(new BooksCommand.Retry(job, null, false, true, null, update, false));
    assertThat(job(job).spec().options().snapshot()).isEqualTo("new");
  }
}
