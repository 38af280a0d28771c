package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.store.OutputStore;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.BooksReply;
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

  private volatile CompletableFuture<Void> disk = CompletableFuture.completedFuture(null);

  private OutputStore stalling(OutputStore real) {
    return (OutputStore)
        Proxy.newProxyInstance(
            OutputStore.class.getClassLoader(),
            new Class<?>[] {OutputStore.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("sync")) {
                disk.join();
              }
              return method.invoke(real, arguments);
            });
  }

  private HomeDependencies onThatDisk(HomeDependencies parts) {
    return new HomeDependencies(
        parts.post(),
        parts.store(),
        parts.journalPlugin(),
        parts.snapshotPlugin(),
        stalling(parts.output()),
        parts.history(),
        parts.space(),
        parts.fetcher(),
        parts.dependencies(),
        parts.results(),
        parts.keptByOthers(),
        parts.settings(),
        parts.limits(),
        parts.leaseRules(),
        parts.rules(),
        parts.passing(),
        parts.wallClock(),
        parts.bootClock(),
        parts.broken(),
        parts.users());
  }

  private static ProcessId run(TestHome home, FakeHost host) {
    home.placeAt(host.id());
    JobId job = home.submit(spec("true"));
    ConditionWait.until(() -> home.stateOf(job).equals("running"));
    home.placeAt(null);
    return new ProcessId(job.home(), job.number(), ProcessId.SINGLE);
  }

  private static long renewals(FakeHost host, ProcessId process) {
    return host.obeyed().stream()
        .filter(order -> order instanceof Order.Renew && order.id().equals(process))
        .count();
  }

  @Test
  void aFaultOfOneReaderLeavesTheOthersTheirs() {
    try (TestHome home = new TestHome(directory)) {
      JobId job = home.submit(spec("true"));
      home.home.tell(new Home.NextChange(null, new CompletableFuture<>()));
      ProcessId elsewhere = ProcessId.parse("beta.1");
      ConditionWait.until(
          () -> {
            CompletableFuture<Void> answered = new CompletableFuture<>();
            home.home.tell(new Home.NextChange(elsewhere, answered));
            return answered
                .completeOnTimeout(null, 1, TimeUnit.SECONDS)
                .handle((late, cancelled) -> cancelled != null)
                .join();
          });
      assertThat(home.stateOf(job)).isEqualTo("waiting");
    }
  }

  @Test
  void guestsElsewhereRunOnAndNothingIsLost() {
    try (TestHome home =
        new TestHome(directory, TestSettings.with(TestSettings::impatient), this::onThatDisk)) {
      home.awaitOpen();
      FakeHost beta = home.host("beta", 1, false);
      ProcessId runs = run(home, beta);
      ProcessId ends = run(home, beta);
      disk = new CompletableFuture<>();
      home.journal.hold();
      CompletionStage<BooksReply> submitted =
          home.asks(new BooksCommand.Submit("late", spec("true"), false));
      beta.write(ends, 1, 1, 0, "hello");
      beta.end(ends, Exit.code(0), new OutputEnds(5, 0));

      for (int seconds = 0; seconds < 60; seconds += STEP_SECONDS) {
        long before = renewals(beta, runs);
        home.skewMillis.addAndGet(STEP_SECONDS * 1_000);
        beta.report();
        ConditionWait.until(() -> renewals(beta, runs) > before);
      }
      assertThat(submitted.toCompletableFuture()).isNotDone();
      assertThat(beta.taken()).isEmpty();

      home.journal.release();
      disk.complete(null);
      assertThat(TestHome.join(submitted)).isInstanceOf(BooksReply.Accepted.class);
      ConditionWait.until(() -> !beta.taken().isEmpty());
      beta.report();
      ConditionWait.until(() -> home.stateOf(ends.jobId()).equals("done"));
      assertThat(home.stateOf(runs.jobId())).isEqualTo("running");
      assertThat(beta.obeyed()).noneMatch(Order.Stop.class::isInstance);
      assertThat(beta.guests()).singleElement().matches(guest -> guest.incarnation() == 1);
      assertThat(home.broken).isEmpty();
    }
  }
}
