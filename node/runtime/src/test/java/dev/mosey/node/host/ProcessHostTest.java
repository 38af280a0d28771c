package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.stream.FileBlobs;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.wire.CallAnswer;
import dev.mosey.protocol.wire.Envelope;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.pekko.actor.testkit.typed.javadsl.LoggingTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests two hosts and a home with the real keeper and an unreliable transport. */
@Order(1) // This class is slow, so it starts first.
class ProcessHostTest {
  private static final String SAVING =
      """
      cd "$MOSEY_CHECKPOINT_DIR"; i=0; [ -f at ] && i=$(cat at)
      trap 'echo $i > at; exit 85' TERM
      while [ $i -lt 100 ] || [ ! -e %s ]; do echo "line $((i=i+1))"; sleep 0.05; done; exit 4
      """;

  /**
   * Shortens the resend interval, because the default of two seconds makes tests with heavy message
   * loss slow.
   */
  private static final HostSettings IMPATIENT =
      HostSettings.from(ConfigFactory.parseString("mosd.processes.output.resend = 200ms"));

  @TempDir Path directory;

  private static String lines(int count) {
    return IntStream.rangeClosed(1, count)
        .mapToObj(each -> "line " + each + "\n")
        .collect(Collectors.joining());
  }

  @ParameterizedTest(name = "seed={0}")
  @ValueSource(longs = {1, 2, 3})
  void commandsEndWithAllTheirOutputWhateverThePostLoses(long seed) {
    try (TwoHosts two = new TwoHosts(directory, seed, 0.2, IMPATIENT)) {
      List<FakeHome.Kept> all = new ArrayList<>();
      for (int job = 1; job <= 8; job++) {
        JobSpec spec = HostSpecs.shell(MoveMode.NEVER, "seq 1 20000; exit " + job);
        HostId host = job % 2 == 0 ? TwoHosts.BETA : TwoHosts.GAMMA;
        all.add(two.home.place(ProcessId.parse("alpha." + job), spec, null, host));
      }
      two.await("all tasks finish", () -> all.stream().allMatch(two.home::over));
      String expected =
          IntStream.rangeClosed(1, 20_000).mapToObj(n -> n + "\n").collect(Collectors.joining());
      for (int job = 1; job <= 8; job++) {
        assertThat(all.get(job - 1).exit).isEqualTo(Exit.code(job));
        assertThat(two.home.log(all.get(job - 1), 1)).as("seed %d", seed).isEqualTo(expected);
      }
      assertThat(two.home.wrong).isEmpty();
    }
  }

  @Test
  void saysWhichMessageItDoesNotKnow() {
    try (TwoHosts two = new TwoHosts(directory, 1, 0, IMPATIENT)) {
      NodeName beta = TwoHosts.BETA.node();
      Envelope strange = new Envelope(TwoHosts.GAMMA, beta, new CallAnswer(1, 200, null));
      LoggingTestKit.warn("event=unknown-message message=call-answer/1")
          .expect(
              two.kit.system(),
              () -> {
                two.hosts.get(beta).tell(new ProcessHost.Received(strange));
                return beta;
              });
    }
  }

  @ParameterizedTest(name = "seed={0}")
  @ValueSource(longs = {4, 5})
  void aSavingCommandMovesToAndFroAndSaysEveryLineOnce(long seed) throws IOException {
    Path enough = directory.resolve("enough");
    List<String> failed = new ArrayList<>();
    try (TwoHosts two = new TwoHosts(directory, seed, 0.05, IMPATIENT)) {
      JobSpec spec = HostSpecs.shell(MoveMode.CHECKPOINT, SAVING.formatted(enough));
      FakeHome.Kept kept = two.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHosts.BETA);
      while (!two.home.over(kept)) {
        if (two.home.moves(kept) > 1) {
          Files.writeString(enough, "");
        }
        two.await("the task is running", () -> two.home.over(kept) || two.home.runs(kept));
        int before = two.home.log(kept, 1).length();
        two.await(
            "the task writes more output",
            () -> two.home.over(kept) || two.home.log(kept, 1).length() > before);
        if (!two.home.over(kept)) {
          failed.add(two.move(kept.id, two.home.hostOf(kept)));
        }
      }
      String log = two.home.log(kept, 1);
      assertThat(log)
          .as("seed %d", seed)
          .isEqualTo(lines(Math.max(100, (int) log.lines().count())));
      assertThat(kept.exit).isEqualTo(Exit.code(4));
      assertThat(two.home.wrong).isEmpty();
      assertThat(two.home.moves(kept)).as("seed %d: %s", seed, failed).isGreaterThan(1);
    }
  }

  @Test
  void aSavingCommandIsAskedAsOftenAsWantedAndSaysEveryLineOnce() throws IOException {
    Path enough = directory.resolve("enough");
    try (TwoHosts two = new TwoHosts(directory, 8, 0, HostSettings.defaults())) {
      JobSpec spec = HostSpecs.saving(1_000, SAVING.formatted(enough));
      FakeHome.Kept kept = two.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHosts.BETA);
      two.await(
          "three checkpoints",
          () -> {
            synchronized (two.home) {
              return kept.checkpoints.size() > 2;
            }
          });
      Files.createFile(enough);
      two.await("the task finishes", () -> two.home.over(kept));
      String log = two.home.log(kept, 1);
      assertThat(log).isEqualTo(lines(Math.max(100, (int) log.lines().count())));
      assertThat(kept.exit).isEqualTo(Exit.code(4));
      assertThat(two.home.moves(kept)).isZero();
    }
  }

  @Test
  void aRestartingCommandBeginsAgainElsewhere() {
    try (TwoHosts two = new TwoHosts(directory, 6, 0, HostSettings.defaults())) {
      JobSpec spec =
          HostSpecs.shell(
              MoveMode.RESTART, "echo begun on $MOSEY_HOST; [ $MOSEY_HOST = gamma ] || sleep 60");
      FakeHome.Kept kept = two.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHosts.BETA);
      two.await("the task writes output", () -> two.home.log(kept, 1).contains("beta"));
      two.await("the task is running", () -> two.home.runs(kept));
      assertThat(two.move(kept.id, TwoHosts.BETA)).isNull();
      two.await("the task finishes", () -> two.home.over(kept));
      assertThat(two.home.log(kept, 1)).isEqualTo("begun on gamma\n");
      assertThat(kept.exit).isEqualTo(Exit.code(0));
    }
  }

  @Test
  void nothingMovesToWhereTheDiskIsFullUntilItHasRoom() {
    try (TwoHosts two = new TwoHosts(directory, 9, 0, HostSettings.defaults())) {
      FakeHome.Kept kept =
          two.home.place(
              ProcessId.parse("alpha.1"),
              HostSpecs.shell(MoveMode.RESTART, "sleep 60"),
              null,
              TwoHosts.BETA);
      two.await("the task is running", () -> two.home.runs(kept));
      FileBlobs gamma = two.blobs.get(TwoHosts.GAMMA.node());
      gamma.full = true;
      two.await("the host reports the new disk state", () -> two.look(TwoHosts.GAMMA).diskFull());
      assertThat(two.move(kept.id, TwoHosts.BETA)).contains("the node's disk is full");
      gamma.full = false;
      two.await("the host reports the new disk state", () -> !two.look(TwoHosts.GAMMA).diskFull());
      assertThat(two.move(kept.id, TwoHosts.BETA)).isNull();
    }
  }

  @Test
  void whoHasNoRoomForABlobDoesNotSayThatItIsNotToBeHad() {
    try (TwoHosts two = new TwoHosts(directory, 10, 0, HostSettings.defaults())) {
      Blob input = two.blobs.get(two.home.books.home()).put(new byte[100]);
      two.blobs.get(TwoHosts.GAMMA.node()).full = true;
      JobSpec spec = HostSpecs.with(null, input, 0, "cat");
      FakeHome.Kept kept = two.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHosts.GAMMA);
      two.await("the task is refused", () -> two.home.over(kept));
      assertThat(kept.refused).isEqualTo("NO_SPACE: disk full");
    }
  }

  @Test
  void itIsToldHowLittleOfALargeStateChangesFromOneImageToTheNext() throws Exception {
    byte[] bytes = Programs.jar();
    String sha = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    String config =
        "mosd.processes.java { checkpoint-every = 50ms, node-loss-mean = 1s, trusted = [\""
            + sha
            + "\"] }";
    HostSettings settings = HostSettings.from(ConfigFactory.parseString(config));
    try (TwoHosts two = new TwoHosts(directory, 9, 0, settings)) {
      Blob jar = two.blobs.get(two.home.books.home()).put(bytes);
      JobSpec spec = HostSpecs.java(jar, Programs.Heavy.class, String.valueOf(4 << 20));
      FakeHome.Kept kept = two.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHosts.BETA);
      two.await("the task is running", () -> two.home.runs(kept));
      ActorRef<ProcessHost.Command> beta = two.hosts.get(TwoHosts.BETA.node());
      TestProbe<ProcessHost.Guests> watcher = two.kit.createTestProbe();
      beta.tell(new ProcessHost.Watch(watcher.getRef()));
      List<ProcessHost.GuestView> seen = new ArrayList<>();
      two.await(
          "only part of the image is reported as dirty",
          () -> {
            seen.addAll(watcher.receiveMessage(Duration.ofSeconds(30)).guests());
            return seen.getLast().dirtyBytes() < seen.getLast().imageBytes();
          });
      assertThat(seen.getLast().imageBytes()).isGreaterThan(4 << 20);
      assertThat(seen.getLast().dirtyBytes()).isBetween(1L, 1L << 20);
    }
  }

  /**
   * Migrations inside the daemon are fast. Untrusted programs start a JVM for each migration, so
   * they migrate less often.
   */
  @ParameterizedTest(name = "trusted={0}, moves={1}")
  @CsvSource({"true, 30", "false, 3"})
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void aJavaProgramThatMovesIsTheSameAsUnmoved(boolean trusted, int moves) throws Exception {
    byte[] bytes = Programs.jar();
    String sha = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    String config =
        "mosd.processes.java { options = [\"-XX:TieredStopAtLevel=1\"], trusted = ["
            + (trusted ? "\"" + sha + "\"" : "")
            + "] }";
    HostSettings settings = HostSettings.from(ConfigFactory.parseString(config));
    try (TwoHosts two = new TwoHosts(directory, 7, 0, settings)) {
      Blob jar = two.blobs.get(two.home.books.home()).put(bytes);
      Path moved = directory.resolve("moved");
      JobSpec spec = HostSpecs.java(jar, Programs.Walk.class, "3000", moved.toString());
      FakeHome.Kept still = two.home.place(ProcessId.parse("alpha.1"), spec, null, TwoHosts.GAMMA);
      FakeHome.Kept kept = two.home.place(ProcessId.parse("alpha.2"), spec, null, TwoHosts.BETA);
      while (two.home.moves(kept) < moves) {
        two.await("the task is running", () -> two.home.runs(kept));
        two.move(kept.id, two.home.hostOf(kept));
      }
      Files.createFile(moved);
      two.await("both tasks finish", () -> two.home.over(kept) && two.home.over(still));
      assertThat(kept.exit).isEqualTo(Exit.code(3));
      assertThat(two.home.log(kept, 1)).isEqualTo(two.home.log(still, 1)).contains("ends at");
      assertThat(two.home.wrong).isEmpty();
      System.out.println("pauses in ms: " + two.home.pausesMillis.stream().sorted().toList());
    }
  }
}
