package dev.mosey.bench;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.node.home.Home;
import dev.mosey.node.home.HomeDependencies;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.StoreBench;
import dev.mosey.node.store.blob.BlobReferences;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.journal.StoreSetup;
import dev.mosey.node.user.Users;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.image.Trees;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.WireMessage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.slf4j.LoggerFactory;

/**
 * Measures how fast a home durably acknowledges submissions, both one at a time and with many in
 * flight. The baseline is the disk's sync latency in the same directory at the same time.
 */
final class HomeBench {
  private static final int ROUNDS = 5;
  private static final int IN_FLIGHT = 2000;
  static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final NodeName NAME = NodeName.of("bench");

  private static final List<String> TRUE_COMMAND = List.of("true");

  private final ActorSystem<Home.Command> home;
  private long nextKey;

  HomeBench(ActorSystem<Home.Command> home) {
    this.home = home;
  }

  static List<BenchResult> run(Path parentDirectory, boolean quick) throws Exception {
    // Initialize logging before several threads race to do so.
    LoggerFactory.getILoggerFactory();
    Path directory = Files.createTempDirectory(Files.createDirectories(parentDirectory), "home-");
    Duration phaseDuration = quick ? Duration.ofMillis(400) : Duration.ofSeconds(3);
    Measurements syncLatencies = new Measurements();
    Measurements submitLatencies = new Measurements();
    Measurements submitRates = new Measurements();
    int rounds = quick ? 1 : ROUNDS;
    try {
      for (int round = 0; round < rounds; round++) {
        Duration rowDuration = quick ? Duration.ofMillis(100) : Duration.ofMillis(300);
        List<StoreBench.Row> rows =
            new StoreBench(directory.resolve("disk" + round), rowDuration).run();
        syncLatencies.add(rows.getFirst().medianMicros() / 1e3);
        // Use a new store in each round, because a home limits the number of jobs.
        try (NodeStore store = openStore(directory.resolve("data" + round))) {
          HomeBench bench = new HomeBench(startHome(store));
          bench.measureThroughput(phaseDuration.dividedBy(3));
          submitLatencies.add(bench.measureLatency(phaseDuration));
          submitRates.add(bench.measureThroughput(phaseDuration));
          bench.home.terminate();
          bench.home.getWhenTerminated().toCompletableFuture().join();
        }
      }
    } finally {
      Trees.delete(directory);
    }
    return List.of(
        new BenchResult(
            "home", "single submit, p50", submitLatencies.median(), "ms", "< 1", rounds),
        new BenchResult(
            "home",
            "floor: 4 KiB appended and synced, p50",
            syncLatencies.median(),
            "ms",
            null,
            rounds),
        new BenchResult(
            "home",
            "submits, " + IN_FLIGHT + " in flight",
            submitRates.median(),
            "/s",
            "> 10000",
            rounds));
  }

  static NodeStore openStore(Path data) {
    return NodeStore.open(
        data, NAME, StoreSettings.defaults(), Optional.empty(), Instant.now(), new Random(1));
  }

  static ActorSystem<Home.Command> startHome(NodeStore store) throws IOException {
    ConfigProblems problems = new ConfigProblems();
    NodeSettings settings = SettingsLoader.load(Map.of(), null, Map.of(), problems);
    HostId self = new HostId(NAME, store.directory().identity().session());
    Transport noopTransport =
        new Transport() {
          @Override
          public HostId self() {
            return self;
          }

          @Override
          public void send(NodeName recipient, WireMessage message) {
            // The benchmark runs no tasks, so messages are dropped.
          }
        };
    HomeDependencies dependencies =
        new HomeDependencies(
            noopTransport,
            HomeDependencies.Storage.of(
                store, store.output(), () -> new BlobReferences(Set.of(), Set.of())),
            new HomeDependencies.Peers(
                (from, blob) -> CompletableFuture.failedFuture(new IOException("no other node")),
                job -> CompletableFuture.completedFuture(Optional.empty()),
                check ->
                    CompletableFuture.completedFuture(
                        new BooksCommand.SingletonClaims(
                            check.job(), check.name(), List.of(), Set.of(), Set.of())),
                (process, user, after) -> CompletableFuture.completedFuture(Optional.empty())),
            settings.home(),
            new HomeDependencies.Rules(
                settings.policy().books(), settings.policy().lease(), settings.unsafe().rules()),
            effect -> {},
            Clock.systemUTC(),
            BootClock.system(),
            reason -> System.err.println("bench: " + reason),
            Users.SINGLE_USER);
    Config config =
        ConfigFactory.parseString(
                """
                pekko.actor {
                  serializers.mosey-books = "dev.mosey.node.home.journal.BooksSerializer"
                  serialization-bindings {
                    "dev.mosey.node.home.journal.BooksRecord" = mosey-books
                    "dev.mosey.node.home.journal.HomeSnapshot" = mosey-books
                  }
                }
                pekko.loglevel = WARNING
                pekko.jvm-shutdown-hooks = off
                """)
            .withFallback(ConfigFactory.load());
    ActorSystem<Home.Command> system =
        ActorSystem.create(
            Home.create(dependencies),
            "bench",
            ActorSystemSetup.create(BootstrapSetup.create(config), new StoreSetup(store.books())));
    AskPattern.<Home.Command, BooksId>ask(system, Home.AwaitOpen::new, TIMEOUT, system.scheduler())
        .toCompletableFuture()
        .join();
    return system;
  }

  /** Submits {@code count} jobs, each with a distinct argument of the given length. */
  void submit(int count, int length) throws InterruptedException {
    Semaphore permits = new Semaphore(IN_FLIGHT);
    for (int i = 0; i < count; i++) {
      permits.acquire();
      submit(List.of("echo", String.valueOf(i).repeat(length).substring(0, length)))
          .whenComplete((reply, failure) -> permits.release());
    }
    permits.acquire(IN_FLIGHT);
  }

  private CompletableFuture<BooksReply> submit(List<String> commandLine) {
    BooksCommand command = new BooksCommand.Submit("k" + nextKey++, spec(commandLine), false);
    return AskPattern.<Home.Command, BooksReply>ask(
            home, replyTo -> new Home.Request(command, replyTo), TIMEOUT, home.scheduler())
        .toCompletableFuture();
  }

  /** Returns the median latency of sequential submissions, in milliseconds. */
  private double measureLatency(Duration duration) {
    Measurements samples = new Measurements();
    long deadline = System.nanoTime() + duration.toNanos();
    while (System.nanoTime() < deadline) {
      long startNanos = System.nanoTime();
      submit(TRUE_COMMAND).join();
      samples.add((System.nanoTime() - startNanos) / 1e6);
    }
    return samples.median();
  }

  /** Returns the number of concurrent submissions acknowledged per second. */
  private double measureThroughput(Duration duration) throws InterruptedException {
    Semaphore permits = new Semaphore(IN_FLIGHT);
    AtomicLong accepted = new AtomicLong();
    long startNanos = System.nanoTime();
    while (System.nanoTime() < startNanos + duration.toNanos()) {
      permits.acquire();
      submit(TRUE_COMMAND)
          .whenComplete((reply, failure) -> {
            if (reply instanceof BooksReply.Accepted) {
              accepted.incrementAndGet();
            }
            permits.release();
          });
    }
    permits.acquire(IN_FLIGHT);
    return accepted.get() * 1e9 / (System.nanoTime() - startNanos);
  }

  private static JobSpec spec(List<String> command) {
    return new JobSpec(
        Kind.COMMAND,
        /* name= */ "bench",
        /* user= */ "ann",
        command,
        /* cwd= */ "/tmp",
        Resources.of(1, 100),
        /* priority= */ 50,
        /* array= */ null,
        /* entries= */ null,
        /* env= */ null,
        /* stdin= */ null,
        /* stdoutFile= */ null,
        /* stderrFile= */ null,
        /* timeLimitMillis= */ 0,
        /* graceMillis= */ 1_000,
        /* leaseMillis= */ 10_000,
        /* retries= */ 0,
        MoveMode.NEVER,
        NodeLoss.RESTART,
        /* lock= */ false,
        /* on= */ List.of(),
        /* not= */ List.of(),
        /* after= */ List.of(),
        /* beginMillis= */ 0,
        /* jar= */ null,
        /* className= */ null);
  }
}
