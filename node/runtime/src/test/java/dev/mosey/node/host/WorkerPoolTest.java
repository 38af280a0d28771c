package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.ProcessId;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WorkerPoolTest {
  private final Keeper keeper = ProcessFixture.keeper();
  @TempDir private Path directory;
  private WorkerPool pool;
  private WorkerPool.Kind kind;

  private GuestFiles files() {
    return new GuestFiles(Users.ONE, directory.resolve("guests"), null);
  }

  @BeforeEach
  void make() {
    WorkerArchive.lendTo(directory);
    pool = new WorkerPool(keeper, HostSettings.defaults(), files());
    kind =
        new WorkerPool.Kind(
            null,
            directory,
            Map.of("PATH", "/usr/bin:/bin"),
            64,
            directory.resolve("no.jar"),
            "No");
  }

  @AfterEach
  void end() {
    pool.close();
    keeper.close();
  }

  @Test
  void itIsWarmWhenAWorkerWaitsForItsTaskAndNotBefore() throws Exception {
    CompletableFuture<Void> warm = pool.warm(kind);
    assertThat(warm).as("the JVM is still starting").isNotDone();
    assertThat(pool.warm(kind)).as("repeated request").isSameAs(warm);
    warm.get(60, TimeUnit.SECONDS);
    assertThat(pool.warm(kind)).as("the ready worker is reused").isSameAs(warm);
  }

  @Test
  void eachOfThoseThatArriveTogetherGetsAWorkerOfItsOwn() throws Exception {
    CompletableFuture<Void> warm = pool.warm(kind);
    CompletableFuture<Void> first = pool.promise(ProcessId.parse("alpha.1"), kind);
    CompletableFuture<Void> second = pool.promise(ProcessId.parse("alpha.2"), kind);
    assertThat(first).as("the existing worker").isSameAs(warm);
    assertThat(second).as("a new worker").isNotSameAs(first);
    assertThat(pool.promise(ProcessId.parse("alpha.2"), kind))
        .as("a repeated reservation starts no worker")
        .isIn(first, second);
    CompletableFuture.allOf(first, second).get(60, TimeUnit.SECONDS);
    assertThat(pool.warm(kind)).as("a reserved worker satisfies a warmup request").isDone();
  }

  @Test
  void ofSeveralThatStartTheFirstIsReadyBeforeTheNextBegins() throws Exception {
    Config settings = ConfigFactory.parseString("mosd.processes.java.workers-starting = 1");
    WorkerPool narrow = new WorkerPool(keeper, HostSettings.from(settings), files());
    try {
      List<CompletableFuture<Void>> coming = new ArrayList<>();
      for (int i = 1; i <= 4; i++) {
        coming.add(narrow.promise(ProcessId.parse("alpha." + i), kind));
      }
      List<CompletableFuture<Boolean>> ahead = new ArrayList<>();
      for (int i = 0; i < 2; i++) {
        List<CompletableFuture<Void>> later = coming.subList(i + 1, 4);
        ahead.add(coming.get(i).thenApply(_ -> later.stream().noneMatch(Future::isDone)));
      }
      for (CompletableFuture<Boolean> isAhead : ahead) {
        assertThat(isAhead.get(60, TimeUnit.SECONDS)).isTrue();
      }
      narrow.close();
      CompletableFuture.allOf(coming.toArray(CompletableFuture[]::new)).get(60, TimeUnit.SECONDS);
    } finally {
      narrow.close();
    }
  }

  @Test
  void whoWaitsForAWorkerThatIsEndedIsToldSo() throws Exception {
    CompletableFuture<Void> warm = pool.warm(kind);
    pool.close();
    warm.get(60, TimeUnit.SECONDS);
    assertThat(pool.warm(kind)).as("a new worker").isNotSameAs(warm);
  }
}
