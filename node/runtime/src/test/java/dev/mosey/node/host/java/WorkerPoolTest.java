package dev.mosey.node.host.java;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.host.ProcessFixture;
import dev.mosey.node.host.workload.GuestFiles;
import dev.mosey.node.host.workload.HostSettings;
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
  private final Keeper keeper = ProcessFixture.startKeeper();
  @TempDir private Path directory;
  private WorkerPool pool;
  private WorkerPool.Profile profile;

  private GuestFiles files() {
    return new GuestFiles(Users.SINGLE_USER, directory.resolve("guests"), null);
  }

  @BeforeEach
  void setUp() {
    WorkerArchive.linkInto(directory);
    pool = new WorkerPool(keeper, HostSettings.defaults(), files());
    profile =
        new WorkerPool.Profile(
            null,
            directory,
            Map.of("PATH", "/usr/bin:/bin"),
            64,
            directory.resolve("no.jar"),
            "No");
  }

  @AfterEach
  void tearDown() {
    pool.close();
    keeper.close();
  }

  @Test
  void warmupCompletesOnlyWhenWorkerIsReady() throws Exception {
    CompletableFuture<Void> warmup = pool.prestart(profile);
    assertThat(warmup).as("the JVM is still starting").isNotDone();
    assertThat(pool.prestart(profile)).as("repeated request").isSameAs(warmup);
    warmup.get(60, TimeUnit.SECONDS);
    assertThat(pool.prestart(profile)).as("the ready worker is reused").isSameAs(warmup);
  }

  @Test
  void reservesSeparateWorkerForEachTask() throws Exception {
    CompletableFuture<Void> warmup = pool.prestart(profile);
    CompletableFuture<Void> first = pool.reserve(ProcessId.parse("alpha.1"), profile);
    CompletableFuture<Void> second = pool.reserve(ProcessId.parse("alpha.2"), profile);
    assertThat(first).as("the existing worker").isSameAs(warmup);
    assertThat(second).as("a new worker").isNotSameAs(first);
    assertThat(pool.reserve(ProcessId.parse("alpha.2"), profile))
        .as("a repeated reservation starts no worker")
        .isIn(first, second);
    CompletableFuture.allOf(first, second).get(60, TimeUnit.SECONDS);
    assertThat(pool.prestart(profile)).as("a reserved worker satisfies a warmup request").isDone();
  }

  @Test
  void startsWorkersSequentiallyWhenLimitIsOne() throws Exception {
    Config settings = ConfigFactory.parseString("mosd.processes.java.workers-starting = 1");
    WorkerPool serialPool = new WorkerPool(keeper, HostSettings.from(settings), files());
    try {
      List<CompletableFuture<Void>> reservations = new ArrayList<>();
      for (int i = 1; i <= 4; i++) {
        reservations.add(serialPool.reserve(ProcessId.parse("alpha." + i), profile));
      }
      List<CompletableFuture<Boolean>> orderChecks = new ArrayList<>();
      for (int i = 0; i < 2; i++) {
        List<CompletableFuture<Void>> laterReservations = reservations.subList(i + 1, 4);
        orderChecks.add(
            reservations
                .get(i)
                .thenApply(_ -> laterReservations.stream().noneMatch(Future::isDone)));
      }
      for (CompletableFuture<Boolean> orderCheck : orderChecks) {
        assertThat(orderCheck.get(60, TimeUnit.SECONDS)).isTrue();
      }
      serialPool.close();
      CompletableFuture.allOf(reservations.toArray(CompletableFuture[]::new))
          .get(60, TimeUnit.SECONDS);
    } finally {
      serialPool.close();
    }
  }

  @Test
  void closeCompletesPendingWarmup() throws Exception {
    CompletableFuture<Void> warmup = pool.prestart(profile);
    pool.close();
    warmup.get(60, TimeUnit.SECONDS);
    assertThat(pool.prestart(profile)).as("a new worker").isNotSameAs(warmup);
  }
}
