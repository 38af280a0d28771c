package dev.mosey.node.home;

import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.PostgresServer;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Orders.Order;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a home that stores its job records in a real PostgreSQL database. */
@Tag("extended")
class HomeSharedStoreTest {
  private static PostgresServer server;

  @TempDir Path directory;
  private SharedSettings sharedSettings;

  @BeforeAll
  static void startServer() throws IOException {
    server = PostgresServer.start();
  }

  @AfterAll
  static void stopServer() throws IOException {
    if (server != null) {
      server.close();
    }
  }

  private TestHome open(String machine) {
    if (sharedSettings == null) {
      sharedSettings = server.freshSchema(Duration.ofSeconds(30));
    }
    return new TestHome(
        StoreFixtures.openShared(directory.resolve(machine), sharedSettings),
        TestHome.SETTINGS,
        UnaryOperator.identity());
  }

  @Test
  void losesNoJobsWhenDatabaseCrashesUnderLoad() throws Exception {
    try (TestHome home = open("one")) {
      home.awaitOpen();
      FakeHost beta = home.addHost("beta", 1, true);
      home.placeOn(beta.id());
      AtomicBoolean shouldStop = new AtomicBoolean();
      AtomicInteger acceptedCount = new AtomicInteger();
      List<CompletableFuture<Set<JobId>>> clients = new ArrayList<>();
      for (int client = 0; client < 8; client++) {
        String keyPrefix = "client" + client + "-";
        clients.add(
            CompletableFuture.supplyAsync(
                () -> submitUntilStopped(home, keyPrefix, shouldStop, acceptedCount)));
      }
      for (int crashes = 0; crashes < 2; crashes++) {
        int countBefore = acceptedCount.get();
        ConditionWait.until(() -> acceptedCount.get() > countBefore + 200);
        server.crash();
        assertThat(server.restart()).isZero();
      }
      int countBefore = acceptedCount.get();
      ConditionWait.until(() -> acceptedCount.get() > countBefore + 200);
      shouldStop.set(true);
      Set<JobId> allJobs = new HashSet<>();
      for (CompletableFuture<Set<JobId>> client : clients) {
        Set<JobId> acceptedJobs = client.join();
        assertThat(allJobs).doesNotContainAnyElementsOf(acceptedJobs);
        allJobs.addAll(acceptedJobs);
      }
      ConditionWait.until(() -> home.read(HomeView::liveTaskCount) == 0);
      ConditionWait.until(() ->
          allJobs.stream()
              .allMatch(job -> home.history().find(job.process(ProcessId.SINGLE)).isPresent()));
      assertThat(home.fatalErrors).isEmpty();
    }
  }

  /**
   * Submits jobs like the CLI does, retrying with the same idempotency key until each is accepted.
   */
  private static Set<JobId> submitUntilStopped(
      TestHome home, String keyPrefix, AtomicBoolean shouldStop, AtomicInteger acceptedCount) {
    Set<JobId> acceptedJobs = new HashSet<>();
    for (int number = 0; !shouldStop.get(); number++) {
      BooksReply reply = null;
      while (!(reply instanceof BooksReply.Accepted acceptedReply)) {
        try {
          reply = home.execute(new BooksCommand.Submit(keyPrefix + number, spec("true"), false));
        } catch (CompletionException e) {
          reply = null;
        }
      }
      acceptedJobs.add(acceptedReply.id());
      acceptedCount.incrementAndGet();
    }
    return acceptedJobs;
  }

  @Test
  void refetchesCorruptLocalBlobFromDatabase() throws IOException {
    try (TestHome home = open("one")) {
      FakeHost beta = home.addHost("beta", 1, true);
      home.awaitOpen();
      Blob lines = home.store.blobs().put(Json.bytes(List.of("as it was")));
      JobId job = home.submit(SpecVariants.withEntries(spec("echo", "{}"), lines));
      Files.writeString(home.store.blobs().path(lines.sha256()), "[\"as it is!\"]");
      home.placeOn(beta.id());
      ConditionWait.until(() -> {
        beta.report();
        return home.stateOf(job).equals("done");
      });
      assertThat(beta.receivedOrders())
          .filteredOn(Order.Start.class::isInstance)
          .allSatisfy(order -> assertThat(((Order.Start) order).entry()).isEqualTo("as it was"));
    }
  }

  @Test
  void anotherMachineOpensJobRecordsWithHigherEpoch() {
    BooksId previousId;
    JobId job;
    try (TestHome home = open("one")) {
      previousId = home.awaitOpen();
      job = home.submit(spec("true"));
    }
    try (TestHome home = open("two")) {
      BooksId newId = home.awaitOpen();
      assertThat(newId.epoch()).isGreaterThan(previousId.epoch());
      assertThat(newId.succeeds(previousId)).isTrue();
      assertThat(previousId.succeeds(newId)).isFalse();
      assertThat(home.stateOf(job)).isEqualTo("waiting");
      previousId = newId;
    }
    try (TestHome home = open("two")) {
      assertThat(home.awaitOpen().epoch()).isEqualTo(previousId.epoch());
    }
  }
}
