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
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.JobSpecBuilder;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SlurmSpec;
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
}
