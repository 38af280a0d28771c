package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.join;
import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.JobId;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HomeTest {
  @TempDir Path directory;

  @Test
  void acknowledgesSubmitOnlyAfterSync() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      home.journal.pauseAcks();
      TestProbe<BooksReply> probe = home.probe();

      home.actor.tell(
          new Home.Request(new BooksCommand.Submit("k", spec("true"), false), probe.ref()));
      probe.expectNoMessage(Duration.ofMillis(300));
      home.journal.resumeAcks();

      assertThat(probe.receiveMessage(TestHome.TIMEOUT))
          .isEqualTo(new BooksReply.Accepted(JobId.parse("alpha.1"), false));
    }
  }

  @Test
  void batchesCommandsThatArriveDuringWrite() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      int recordsBefore = home.journal.recordCount.get();
      home.journal.pauseAcks();
      List<CompletionStage<BooksReply>> replies = new ArrayList<>();
      for (int i = 0; i < 500; i++) {
        replies.add(home.executeAsync(new BooksCommand.Submit("key" + i, spec("true"), false)));
      }
      home.journal.resumeAcks();
      replies.forEach(TestHome::join);

      assertThat(home.journal.recordCount.get() - recordsBefore).isBetween(1, 4);
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(500);
    }
  }

  @Test
  void writesNothingForUnchangedReportsAndReads() {
    try (TestHome home = new TestHome(directory)) {
      FakeHost beta = home.addHost("beta", 1, false);
      home.awaitOpen();
      home.placeOn(beta.id());
      JobId job = home.submit(spec("true"));
      ConditionWait.until(() -> home.stateOf(job).equals("running"));
      int recordsBefore = home.journal.recordCount.get();
      long ordersBefore = beta.ordersCount();

      ConditionWait.until(() -> {
        beta.report();
        home.find(job);
        return beta.ordersCount() > ordersBefore;
      });

      assertThat(home.journal.recordCount.get()).isEqualTo(recordsBefore);
    }
  }

  @Test
  void recoversJobsAfterRestart() {
    JobId job;
    BooksId previousId;
    try (TestHome home = new TestHome(directory)) {
      previousId = home.awaitOpen();
      job = home.submit(spec("sleep", "10"));
      assertThat(home.execute(new BooksCommand.Hold(job.number())))
          .isInstanceOf(BooksReply.Done.class);
    }
    try (TestHome home = new TestHome(directory)) {
      BooksId newId = home.awaitOpen();

      assertThat(newId.opening()).isEqualTo(previousId.opening() + 1);
      assertThat(newId.epoch()).isEqualTo(previousId.epoch());
      assertThat(home.find(job)).get().returns("held", view -> view.state());
      assertThat(home.find(job)).get().returns(List.of("sleep", "10"), view -> view.command());
      assertThat(home.submit(spec("next")).number()).isEqualTo(job.number() + 1);
    }
  }

  @Test
  void repliesExactlyOnceAfterFailedWrite() {
    try (TestHome home = new TestHome(directory)) {
      BooksId previousId = home.awaitOpen();
      home.journal.failNextWrites(1, false);
      TestProbe<BooksReply> probe = home.probe();

      home.actor.tell(
          new Home.Request(new BooksCommand.Submit("key", spec("true"), false), probe.ref()));

      assertThat(probe.receiveMessage(TestHome.TIMEOUT))
          .isEqualTo(new BooksReply.Accepted(JobId.parse("alpha.1"), false));
      probe.expectNoMessage(Duration.ofMillis(200));
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(1);
      assertThat(home.awaitOpen().opening()).isEqualTo(previousId.opening() + 1);
    }
  }

  @Test
  void doesNotDuplicateJobWhenFailedWriteWasPersisted() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      home.journal.failNextWrites(1, true);
      CompletionStage<BooksReply> keyedReply =
          home.executeAsync(new BooksCommand.Submit("key", spec("true"), false));
      CompletionStage<BooksReply> unkeyedReply =
          home.executeAsync(new BooksCommand.Submit(null, spec("false"), false));

      assertThat(((BooksReply.Accepted) join(keyedReply)).id()).isEqualTo(JobId.parse("alpha.1"));
      assertThat(((BooksReply.Accepted) join(unkeyedReply)).id()).isEqualTo(JobId.parse("alpha.2"));
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(2);
    }
  }

  @Test
  void losesNoAcknowledgedJobWhenManyWritesFail() {
    List<JobId> acknowledgedJobs = new ArrayList<>();
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      List<CompletionStage<BooksReply>> replies = new ArrayList<>();
      for (int i = 0; i < 300; i++) {
        if (i % 50 == 0) {
          home.journal.failNextWrites(1, i % 100 == 0);
        }
        replies.add(home.executeAsync(new BooksCommand.Submit("key" + i, spec("true"), false)));
        if (i % 10 == 0) {
          join(replies.getLast());
        }
      }
      replies.forEach(reply -> acknowledgedJobs.add(((BooksReply.Accepted) join(reply)).id()));
    }
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();

      assertThat(acknowledgedJobs).doesNotHaveDuplicates();
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(300);
      assertThat(acknowledgedJobs).allMatch(job -> home.find(job).isPresent());
    }
  }

  @Test
  void repliesBusyWhenCommandQueueIsFull() {
    HomeSettings smallQueue = TestSettings.with(settings -> settings.pendingMax(5));
    try (TestHome home = new TestHome(directory, smallQueue, dependencies -> dependencies)) {
      home.awaitOpen();
      home.journal.pauseAcks();
      List<CompletionStage<BooksReply>> replies = new ArrayList<>();
      int recordsBefore = home.journal.recordCount.get();
      replies.add(home.executeAsync(new BooksCommand.Submit("key0", spec("true"), false)));
      ConditionWait.until(() -> home.journal.recordCount.get() > recordsBefore);
      for (int i = 1; i < 40; i++) {
        replies.add(home.executeAsync(new BooksCommand.Submit("key" + i, spec("true"), false)));
      }
      BooksReply.Refused lastReply = (BooksReply.Refused) join(replies.getLast());
      home.journal.resumeAcks();

      assertThat(lastReply.code()).isEqualTo("busy");
      assertThat(replies.stream().map(TestHome::join).filter(BooksReply.Accepted.class::isInstance))
          .hasSizeBetween(5, 7);
    }
  }

  @Test
  void rejectsSubmitButAllowsCancelWhenDiskIsFull() {
    JobId job;
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      job = home.submit(spec("true"));
    }
    try (TestHome home = new TestHome(directory, "space.reserve = 1000000 GiB")) {
      home.awaitOpen();
      BooksReply.Refused submitReply =
          (BooksReply.Refused) home.execute(new BooksCommand.Submit("k", spec("x"), false));
      BooksReply cancelReply = home.execute(new BooksCommand.Cancel(job.number(), null, "ann"));

      assertThat(submitReply.code()).isEqualTo("full");
      assertThat(submitReply.message())
          .contains("node alpha cannot accept new jobs: its disk is full");
      assertThat(cancelReply).isInstanceOf(BooksReply.Done.class);
      assertThat(home.stateOf(job)).isEqualTo("cancelled");
    }
  }

  @Test
  void rejectsCommandThatThrowsAndAcceptsRestOfBatch() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      home.journal.pauseAcks();
      home.executeAsync(new BooksCommand.Submit("first", spec("true"), false));
      CompletionStage<BooksReply> earlierReply =
          home.executeAsync(new BooksCommand.Submit("a", spec("true"), false));
      CompletionStage<BooksReply> invalidReply =
          home.executeAsync(new BooksCommand.Submit("b", null, false));
      CompletionStage<BooksReply> laterReply =
          home.executeAsync(new BooksCommand.Submit("c", spec("true"), false));
      home.journal.resumeAcks();

      assertThat(((BooksReply.Refused) join(invalidReply)).code()).isEqualTo("internal");
      assertThat(join(earlierReply)).isInstanceOf(BooksReply.Accepted.class);
      assertThat(join(laterReply)).isInstanceOf(BooksReply.Accepted.class);
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(3);
    }
  }

  @Test
  void recoversFromShutdownSnapshot() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      home.submit(spec("true"));
      home.stop();
    }
    try (TestHome home = new TestHome(directory)) {
      assertThat(home.awaitOpen().opening()).isEqualTo(2);
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(1);
    }
  }

  @Test
  void recoversFromPeriodicSnapshots() {
    HomeSettings frequentSnapshots = TestSettings.with(settings -> settings.snapshotRecords(10));
    try (TestHome home = new TestHome(directory, frequentSnapshots, dependencies -> dependencies)) {
      home.awaitOpen();
      for (int i = 0; i < 57; i++) {
        home.submit(spec("true"));
      }
    }
    try (TestHome home = new TestHome(directory, frequentSnapshots, dependencies -> dependencies)) {
      home.awaitOpen();
      assertThat(home.read(HomeView::pendingTaskCount)).isEqualTo(57);
      assertThat(home.submit(spec("true")).number()).isEqualTo(58);
    }
  }
}
