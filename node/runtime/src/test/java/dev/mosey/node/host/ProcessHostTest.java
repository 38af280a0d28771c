package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.stream.FakeBlobStore;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import dev.mosey.protocol.wire.WireMessage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.pekko.actor.testkit.typed.javadsl.LoggingTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests two hosts and a home with the real keeper and an unreliable transport. */
@Order(1) // This class is slow, so it starts first.
class ProcessHostTest {
  private static final String CHECKPOINTING_SCRIPT =
      """
      cd "$MOSEY_CHECKPOINT_DIR"; i=0; [ -f at ] && i=$(cat at)
      trap 'echo $i > at; exit 85' TERM
      while [ $i -lt 100 ] || [ ! -e %s ]; do echo "line $((i=i+1))"; sleep 0.05; done; exit 4
      """;

  /**
   * Shortens the resend interval, because the default of two seconds makes tests with heavy message
   * loss slow.
   */
  private static final HostSettings FAST_RESEND =
      HostSettings.from(ConfigFactory.parseString("mosd.processes.output.resend = 200ms"));

  @TempDir Path directory;

  private static String lines(int count) {
    return IntStream.rangeClosed(1, count)
        .mapToObj(number -> "line " + number + "\n")
        .collect(Collectors.joining());
  }

  @ParameterizedTest(name = "seed={0}")
  @ValueSource(longs = {1, 2, 3})
  void deliversExitAndOutputDespiteMessageLoss(long seed) {
    try (TwoHostCluster cluster = new TwoHostCluster(directory, seed, 0.2, FAST_RESEND)) {
      List<FakeHome.TaskRecord> tasks = new ArrayList<>();
      for (int job = 1; job <= 8; job++) {
        JobSpec spec = HostSpecs.shell(MoveMode.NEVER, "seq 1 20000; exit " + job);
        HostId host = job % 2 == 0 ? TwoHostCluster.BETA : TwoHostCluster.GAMMA;
        tasks.add(cluster.home.place(ProcessId.parse("alpha." + job), spec, null, host));
      }
      cluster.await("all tasks finish", () -> tasks.stream().allMatch(cluster.home::isFinished));
      String expected =
          IntStream.rangeClosed(1, 20_000).mapToObj(n -> n + "\n").collect(Collectors.joining());
      for (int job = 1; job <= 8; job++) {
        assertThat(tasks.get(job - 1).exit).isEqualTo(Exit.code(job));
        assertThat(cluster.home.log(tasks.get(job - 1), 1)).as("seed %d", seed).isEqualTo(expected);
      }
      assertThat(cluster.home.violations).isEmpty();
    }
  }

  @Test
  void offerThatIsWithdrawnDuringPreparationReservesNothing() {
    try (TwoHostCluster cluster = new TwoHostCluster(directory, 1, 0, FAST_RESEND)) {
      NodeName beta = TwoHostCluster.BETA.node();
      Consumer<WireMessage> send =
          message ->
              cluster
                  .hosts
                  .get(beta)
                  .tell(
                      new ProcessHost.Received(new Envelope(TwoHostCluster.GAMMA, beta, message)));
      TestProbe<Guests> watcher = cluster.testKit.createTestProbe();
      cluster.hosts.get(beta).tell(new ProcessHost.Watch(watcher.ref()));
      JobSpec spec = HostSpecs.shell(MoveMode.RESTART, "true");
      ProcessId withdrawn = ProcessId.parse("alpha.1");
      ProcessId expected = ProcessId.parse("alpha.2");

      List.of(
              new Offer(withdrawn, 1, 1, spec, 0),
              new OfferWithdrawn(withdrawn, 1, 1),
              new Offer(expected, 1, 1, spec, 0))
          .forEach(send);

      List<ProcessId> reserved = List.of();
      while (!reserved.contains(expected)) {
        reserved =
            watcher.receiveMessage(Duration.ofSeconds(30)).guests().stream()
                .map(GuestView::id)
                .toList();
      }
      assertThat(reserved).containsExactly(expected);
    }
  }

  @Test
  void logsUnknownMessageType() {
    try (TwoHostCluster cluster = new TwoHostCluster(directory, 1, 0, FAST_RESEND)) {
      NodeName beta = TwoHostCluster.BETA.node();
      Envelope unknownMessage =
          new Envelope(TwoHostCluster.GAMMA, beta, new CallAnswer(1, 200, null));
      LoggingTestKit.warn("event=unknown-message message=call-answer/1")
          .expect(
              cluster.testKit.system(),
              () -> {
                cluster.hosts.get(beta).tell(new ProcessHost.Received(unknownMessage));
                return beta;
              });
    }
  }

  @ParameterizedTest(name = "seed={0}")
  @ValueSource(longs = {4, 5})
  @Tag("extended")
  void repeatedMigrationDeliversEachLineOnce(long seed) throws IOException {
    Path exitTrigger = directory.resolve("enough");
    List<String> failures = new ArrayList<>();
    try (TwoHostCluster cluster = new TwoHostCluster(directory, seed, 0.05, FAST_RESEND)) {
      JobSpec spec =
          HostSpecs.shell(MoveMode.CHECKPOINT, CHECKPOINTING_SCRIPT.formatted(exitTrigger));
      FakeHome.TaskRecord task =
          cluster.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHostCluster.BETA);
      while (!cluster.home.isFinished(task)) {
        if (cluster.home.migrationCount(task) > 1) {
          Files.writeString(exitTrigger, "");
        }
        cluster.await(
            "the task is running",
            () -> cluster.home.isFinished(task) || cluster.home.isRunning(task));
        int previousLength = cluster.home.log(task, 1).length();
        cluster.await(
            "the task writes more output",
            () ->
                cluster.home.isFinished(task)
                    || cluster.home.log(task, 1).length() > previousLength);
        if (!cluster.home.isFinished(task)) {
          failures.add(cluster.migrate(task.id, cluster.home.hostOf(task)));
        }
      }
      String log = cluster.home.log(task, 1);
      assertThat(log)
          .as("seed %d", seed)
          .isEqualTo(lines(Math.max(100, (int) log.lines().count())));
      assertThat(task.exit).isEqualTo(Exit.code(4));
      assertThat(cluster.home.violations).isEmpty();
      assertThat(cluster.home.migrationCount(task))
          .as("seed %d: %s", seed, failures)
          .isGreaterThan(1);
    }
  }

  @Test
  void periodicCheckpointsDeliverEachLineOnce() throws IOException {
    Path exitTrigger = directory.resolve("enough");
    try (TwoHostCluster cluster = new TwoHostCluster(directory, 8, 0, HostSettings.defaults())) {
      JobSpec spec = HostSpecs.checkpointing(1_000, CHECKPOINTING_SCRIPT.formatted(exitTrigger));
      FakeHome.TaskRecord task =
          cluster.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHostCluster.BETA);
      cluster.await(
          "three checkpoints",
          () -> {
            synchronized (cluster.home) {
              return task.checkpoints.size() > 2;
            }
          });
      Files.createFile(exitTrigger);
      cluster.await("the task finishes", () -> cluster.home.isFinished(task));
      String log = cluster.home.log(task, 1);
      assertThat(log).isEqualTo(lines(Math.max(100, (int) log.lines().count())));
      assertThat(task.exit).isEqualTo(Exit.code(4));
      assertThat(cluster.home.migrationCount(task)).isZero();
    }
  }

  @Test
  void restartableCommandRestartsOnTarget() {
    try (TwoHostCluster cluster = new TwoHostCluster(directory, 6, 0, HostSettings.defaults())) {
      JobSpec spec =
          HostSpecs.shell(
              MoveMode.RESTART, "echo begun on $MOSEY_HOST; [ $MOSEY_HOST = gamma ] || sleep 60");
      FakeHome.TaskRecord task =
          cluster.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHostCluster.BETA);
      cluster.await("the task writes output", () -> cluster.home.log(task, 1).contains("beta"));
      cluster.await("the task is running", () -> cluster.home.isRunning(task));
      assertThat(cluster.migrate(task.id, TwoHostCluster.BETA)).isNull();
      cluster.await("the task finishes", () -> cluster.home.isFinished(task));
      assertThat(cluster.home.log(task, 1)).isEqualTo("begun on gamma\n");
      assertThat(task.exit).isEqualTo(Exit.code(0));
    }
  }

  @Test
  void rejectsMigrationWhileTargetDiskIsFull() {
    try (TwoHostCluster cluster = new TwoHostCluster(directory, 9, 0, HostSettings.defaults())) {
      FakeHome.TaskRecord task =
          cluster.home.place(
              ProcessId.parse("alpha.1"),
              HostSpecs.shell(MoveMode.RESTART, "sleep 60"),
              null,
              TwoHostCluster.BETA);
      cluster.await("the task is running", () -> cluster.home.isRunning(task));
      FakeBlobStore gammaBlobs = cluster.blobs.get(TwoHostCluster.GAMMA.node());
      gammaBlobs.isFull = true;
      cluster.await(
          "the host reports the new disk state",
          () -> cluster.queryGuests(TwoHostCluster.GAMMA).diskFull());
      assertThat(cluster.migrate(task.id, TwoHostCluster.BETA)).contains("the node's disk is full");
      gammaBlobs.isFull = false;
      cluster.await(
          "the host reports the new disk state",
          () -> !cluster.queryGuests(TwoHostCluster.GAMMA).diskFull());
      assertThat(cluster.migrate(task.id, TwoHostCluster.BETA)).isNull();
    }
  }

  @Test
  void refusesWithNoSpaceWhenBlobDoesNotFit() {
    try (TwoHostCluster cluster = new TwoHostCluster(directory, 10, 0, HostSettings.defaults())) {
      Blob input = cluster.blobs.get(cluster.home.books.home()).put(new byte[100]);
      cluster.blobs.get(TwoHostCluster.GAMMA.node()).isFull = true;
      JobSpec spec = HostSpecs.commandWith(null, input, 0, "cat");
      FakeHome.TaskRecord task =
          cluster.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHostCluster.GAMMA);
      cluster.await("the task is refused", () -> cluster.home.isFinished(task));
      assertThat(task.refusal).isEqualTo("NO_SPACE: disk full");
    }
  }

  @Test
  void reportsDirtyBytesBetweenCheckpoints() throws Exception {
    byte[] bytes = Programs.jar();
    String sha = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    String config =
        "mosd.processes.java { checkpoint-every = 50ms, node-loss-mean = 1s, trusted = [\""
            + sha
            + "\"] }";
    HostSettings settings = HostSettings.from(ConfigFactory.parseString(config));
    try (TwoHostCluster cluster = new TwoHostCluster(directory, 9, 0, settings)) {
      Blob jar = cluster.blobs.get(cluster.home.books.home()).put(bytes);
      JobSpec spec = HostSpecs.java(jar, Programs.LargePayload.class, String.valueOf(4 << 20));
      FakeHome.TaskRecord task =
          cluster.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHostCluster.BETA);
      cluster.await("the task is running", () -> cluster.home.isRunning(task));
      ActorRef<ProcessHost.Command> beta = cluster.hosts.get(TwoHostCluster.BETA.node());
      TestProbe<Guests> watcher = cluster.testKit.createTestProbe();
      beta.tell(new ProcessHost.Watch(watcher.getRef()));
      List<GuestView> views = new ArrayList<>();
      cluster.await(
          "only part of the image is reported as dirty",
          () -> {
            views.addAll(watcher.receiveMessage(Duration.ofSeconds(30)).guests());
            return views.getLast().dirtyBytes() < views.getLast().imageBytes();
          });
      assertThat(views.getLast().imageBytes()).isGreaterThan(4 << 20);
      assertThat(views.getLast().dirtyBytes()).isBetween(1L, 1L << 20);
    }
  }

  /**
   * Migrations inside the daemon are fast. Untrusted programs start a JVM for each migration, so
   * they migrate less often.
   */
  @ParameterizedTest(name = "trusted={0}, moves={1}")
  @CsvSource({"true, 30", "false, 3"})
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void migratedJavaProgramMatchesUnmigratedRun(boolean trusted, int migrations) throws Exception {
    byte[] bytes = Programs.jar();
    String sha = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    String config =
        "mosd.processes.java { options = [\"-XX:TieredStopAtLevel=1\"], trusted = ["
            + (trusted ? "\"" + sha + "\"" : "")
            + "] }";
    HostSettings settings = HostSettings.from(ConfigFactory.parseString(config));
    try (TwoHostCluster cluster = new TwoHostCluster(directory, 7, 0, settings)) {
      Blob jar = cluster.blobs.get(cluster.home.books.home()).put(bytes);
      Path exitTrigger = directory.resolve("moved");
      JobSpec spec = HostSpecs.java(jar, Programs.RandomWalk.class, "3000", exitTrigger.toString());
      FakeHome.TaskRecord baselineTask =
          cluster.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHostCluster.GAMMA);
      FakeHome.TaskRecord task =
          cluster.home.place(ProcessId.parse("alpha.2"), spec, null, TwoHostCluster.BETA);
      while (cluster.home.migrationCount(task) < migrations) {
        cluster.await("the task is running", () -> cluster.home.isRunning(task));
        cluster.migrate(task.id, cluster.home.hostOf(task));
      }
      Files.createFile(exitTrigger);
      cluster.await(
          "both tasks finish",
          () -> cluster.home.isFinished(task) && cluster.home.isFinished(baselineTask));
      assertThat(task.exit).isEqualTo(Exit.code(3));
      assertThat(cluster.home.log(task, 1))
          .isEqualTo(cluster.home.log(baselineTask, 1))
          .contains("ends at");
      assertThat(cluster.home.violations).isEmpty();
      System.out.println(
          "pauses in ms: " + cluster.home.downtimesMillis.stream().sorted().toList());
    }
  }
}
