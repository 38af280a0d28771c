package dev.mosey.node.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.UserLimits;
import dev.mosey.protocol.wire.UserLoad;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that per-user limits count the usage reported by other homes, and that a home publishes its
 * local usage.
 */
class HomeUserLimitsTest {
  private final BlockingQueue<Home.Queue> queueUpdates = new LinkedBlockingQueue<>();

  private static HomeDependencies withUserLimit(HomeDependencies dependencies) {
    return TestSettings.withLimits(dependencies, oneTaskPerUser(dependencies.rules().limits()));
  }

  private static BooksLimits oneTaskPerUser(BooksLimits defaults) {
    return new BooksLimits(
        defaults.jobsMax(),
        defaults.tasksMax(),
        defaults.arrayMax(),
        defaults.commandBytesMax(),
        defaults.dependenciesMax(),
        defaults.idempotencyKeysMax(),
        defaults.leaseMillisDefault(),
        defaults.leaseMillisMin(),
        defaults.reportTimeoutMillis(),
        defaults.ordersBytesMax(),
        defaults.renewMillis(),
        defaults.refusalMillis(),
        defaults.orderResendMillis(),
        defaults.fetchAttempts(),
        defaults.poisonAfter(),
        defaults.poisonWindowMillis(),
        defaults.poisonCorrelationMillis(),
        defaults.backupGap(),
        defaults.retry(),
        defaults.circuitBreaker(),
        defaults.startNow(),
        defaults.shareHalfLifeMillis(),
        new UserLimits(new UserLimits.Limit(1, 0, 0, 0), Map.of(), 0));
  }

  private Home.Queue awaitQueue(Predicate<Home.Queue> condition) throws InterruptedException {
    while (true) {
      Home.Queue queue = queueUpdates.poll(TestHome.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      assertThat(queue).as("a queue update that matches the condition").isNotNull();
      if (condition.test(queue)) {
        return queue;
      }
    }
  }

  @Test
  void unblocksJobWhenUsageOnOtherHomesDrops(@TempDir Path directory) throws InterruptedException {
    try (TestHome home =
        new TestHome(directory, TestHome.SETTINGS, HomeUserLimitsTest::withUserLimit)) {
      home.actor.tell(new Home.SubscribeToQueue(queueUpdates::add));
      String user = TestHome.spec("true").user();
      UserLoad remoteLoad = new UserLoad(1, 0, 1, 0);
      home.actor.tell(new Home.SharesChanged(Map.of(), Map.of(user, remoteLoad)));
      home.submit(TestHome.spec("true"));
      Home.Queue blockedQueue = awaitQueue(queue -> queue.waiting() == 1);
      assertThat(blockedQueue.heads()).isEmpty();
      assertThat(blockedQueue.loads()).isEqualTo(Map.of(user, new UserLoad(0, 1, 0, 0)));
      home.actor.tell(new Home.SharesChanged(Map.of(), Map.of()));
      assertThat(awaitQueue(queue -> !queue.heads().isEmpty()).heads()).hasSize(1);
    }
  }
}
