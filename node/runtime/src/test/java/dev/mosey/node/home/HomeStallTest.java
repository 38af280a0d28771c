package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.output.OutputStore;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a home whose journal and output syncs stall for a minute. */
class HomeStallTest {
  private static final int STEP_SECONDS = 3;

  @TempDir Path directory;

  private volatile CompletableFuture<Void> syncGate = CompletableFuture.completedFuture(null);

  private OutputStore withStallingSync(OutputStore delegate) {
    return (OutputStore)
        Proxy.newProxyInstance(
            OutputStore.class.getClassLoader(),
            new Class<?>[] {OutputStore.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("sync")) {
                syncGate.join();
              }
              return method.invoke(delegate, arguments);
            });
  }

  private HomeDependencies withStallingOutput(HomeDependencies dependencies) {
    return TestSettings.withOutput(dependencies, withStallingSync(dependencies.storage().output()));
  }

  private static ProcessId startJob(TestHome home, FakeHost host) {
    home.placeOn(host.id());
    JobId job = home.submit(spec("true"));
    ConditionWait.until(() -> home.stateOf(job).equals("running"));
    home.placeOn(null);
    return new ProcessId(job.home(), job.number(), ProcessId.SINGLE);
  }

  private static long countRenewals(FakeHost host, ProcessId processId) {
    return host.receivedOrders().stream()
        .filter(order -> order instanceof Order.Renew && order.id().equals(processId))
        .count();
  }

  @Test
  void failingReaderDoesNotAffectOtherReaders() {
    try (TestHome home = new TestHome(directory)) {
      JobId job = home.submit(spec("true"));
      home.actor.tell(new Home.NextChange(null, new CompletableFuture<>()));
      ProcessId remoteTask = ProcessId.parse("beta.1");
      ConditionWait.until(() -> {
        CompletableFuture<Void> nextChange = new CompletableFuture<>();
        home.actor.tell(new Home.NextChange(remoteTask, nextChange));
        return nextChange
            .completeOnTimeout(null, 1, TimeUnit.SECONDS)
            .handle((result, failure) -> failure != null)
            .join();
      });
      assertThat(home.stateOf(job)).isEqualTo("waiting");
    }
  }

  @Test
  void renewsLeasesAndLosesNothingDuringDiskStall() {
    try (TestHome home =
        new TestHome(
            directory,
            TestSettings.with(TestSettings::shortExitDeferral),
            this::withStallingOutput)) {
      home.awaitOpen();
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId runningTask = startJob(home, beta);
      ProcessId exitingTask = startJob(home, beta);
      syncGate = new CompletableFuture<>();
      home.journal.pauseAcks();
      CompletionStage<BooksReply> submitReply =
          home.executeAsync(new BooksCommand.Submit("late", spec("true"), false));
      beta.sendOutput(exitingTask, 1, 1, 0, "hello");
      beta.reportExit(exitingTask, Exit.code(0), new OutputEnds(5, 0));

      for (int seconds = 0; seconds < 60; seconds += STEP_SECONDS) {
        long renewalsBefore = countRenewals(beta, runningTask);
        home.skewMillis.addAndGet(STEP_SECONDS * 1_000);
        beta.report();
        ConditionWait.until(() -> countRenewals(beta, runningTask) > renewalsBefore);
      }
      assertThat(submitReply.toCompletableFuture()).isNotDone();
      assertThat(beta.outputAcks()).isEmpty();

      home.journal.resumeAcks();
      syncGate.complete(null);
      assertThat(TestHome.join(submitReply)).isInstanceOf(BooksReply.Accepted.class);
      ConditionWait.until(() -> !beta.outputAcks().isEmpty());
      beta.report();
      ConditionWait.until(() -> home.stateOf(exitingTask.jobId()).equals("done"));
      assertThat(home.stateOf(runningTask.jobId())).isEqualTo("running");
      assertThat(beta.receivedOrders()).noneMatch(Order.Stop.class::isInstance);
      assertThat(beta.guests()).singleElement().matches(guest -> guest.incarnation() == 1);
      assertThat(home.fatalErrors).isEmpty();
    }
  }

  @Test
  void renewsLeasesWhileWriteWaitsForSpace() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      FakeHost beta = home.addHost("beta", 1, false);
      ProcessId task = startJob(home, beta);

      home.isDiskFull = true;
      CompletionStage<BooksReply> reply =
          home.executeAsync(new BooksCommand.Submit("late", spec("true"), false));
      ConditionWait.until(() -> home.refusedCommits.get() > 2);
      long renewalsBefore = countRenewals(beta, task);
      beta.report();
      ConditionWait.until(() -> countRenewals(beta, task) > renewalsBefore);
      assertThat(reply.toCompletableFuture()).isNotDone();

      home.isDiskFull = false;
      assertThat(TestHome.join(reply)).isInstanceOf(BooksReply.Accepted.class);
    }
  }

  @Test
  void distinguishesDeferredChangesFromRefusedOnes() {
    try (TestHome home = new TestHome(directory)) {
      home.awaitOpen();
      home.isDiskFull = true;
      CompletionStage<BooksReply> early =
          home.executeAsync(new BooksCommand.Submit("early", spec("true"), false));
      ConditionWait.until(() -> home.refusedCommits.get() > 0);
      home.reportsFullDisk = true;

      assertThat(TestHome.join(early)).isEqualTo(Home.deferral(TestHome.ALPHA));
      assertThat(
              TestHome.join(
                  home.executeAsync(new BooksCommand.Submit("late", spec("true"), false))))
          .hasFieldOrPropertyWithValue("code", "full");

      home.isDiskFull = false;
      home.reportsFullDisk = false;
      assertThat(home.submit(spec("true")).number()).as("only the early job exists").isEqualTo(2);
    }
  }
}
