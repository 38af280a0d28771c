package dev.mosey.node.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.BooksLimits;
import dev.mosey.policy.home.UserLimits;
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
  private final BlockingQueue<Home.Queue> seen = new LinkedBlockingQueue<>();

  private static HomeDependencies limited(HomeDependencies parts) {
    return new HomeDependencies(
        parts.post(),
        parts.store(),
        parts.journalPlugin(),
        parts.snapshotPlugin(),
        parts.output(),
        parts.history(),
        parts.space(),
        parts.fetcher(),
        parts.dependencies(),
        parts.results(),
        parts.keptByOthers(),
        parts.settings(),
        oneTaskForEach(parts.limits()),
        parts.leaseRules(),
        parts.rules(),
        parts.passing(),
        parts.wallClock(),
        parts.bootClock(),
        parts.broken(),
        parts.users());
  }

  private static BooksLimits oneTaskForEach(BooksLimits usual) {
    return new BooksLimits(
        usual.jobsMax(),
        usual.tasksMax(),
        usual.arrayMax(),
        usual.commandBytesMax(),
        usual.dependenciesMax(),
        usual.keysKept(),
        usual.leaseMillisDefault(),
        usual.leaseMillisMin(),
        usual.silentMillis(),
        usual.ordersBytesMax(),
        usual.renewMillis(),
        usual.refusalMillis(),
        usual.wishMillis(),
        usual.fetchAttempts(),
        usual.poisonAfter(),
        usual.poisonMemoryMillis(),
        usual.poisonTogetherMillis(),
        usual.backup(),
        usual.retry(),
        usual.trust(),
        usual.startNow(),
        usual.shareHalfLifeMillis(),
        new UserLimits(new UserLimits.Limit(1, 0, 0, 0), Map.of()));
  }

  private Home.Queue await(Predicate<Home.Queue> wanted) throws InterruptedException {
    while (true) {
      Home.Queue queue = seen.poll(TestHome.PATIENCE.toSeconds(), TimeUnit.SECONDS);
      assertThat(queue).as("a queue update that matches the condition").isNotNull();
      if (wanted.test(queue)) {
        return queue;
      }
    }
  }

  @Test
  void whatWaitsForAnEndElsewhereMayStartOnceThatIsTold(@TempDir Path directory)
      throws InterruptedException {
    try (TestHome home = new TestHome(directory, TestHome.SETTINGS, HomeUserLimitsTest::limited)) {
      home.home.tell(new Home.Observe(seen::add));
      String user = TestHome.spec("true").user();
      UserLoad one = new UserLoad(1, 0, 1, 0);
      home.home.tell(new Home.SharesChanged(Map.of(), Map.of(user, one)));
      home.submit(TestHome.spec("true"));
      Home.Queue waits = await(queue -> queue.waiting() == 1);
      assertThat(waits.heads()).isEmpty();
      assertThat(waits.loads()).isEqualTo(Map.of(user, new UserLoad(0, 1, 0, 0)));
      home.home.tell(new Home.SharesChanged(Map.of(), Map.of()));
      assertThat(await(queue -> !queue.heads().isEmpty()).heads()).hasSize(1);
    }
  }
}
