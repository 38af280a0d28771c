package dev.mosey.node.host;

import static dev.mosey.node.testcluster.TestUsers.ANN;
import static dev.mosey.node.testcluster.TestUsers.BOB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.testcluster.TestUsers;
import dev.mosey.node.user.SystemUsers;
import dev.mosey.policy.host.HostInput.BodyEnded;
import dev.mosey.policy.host.HostInput.BodyFailedToStart;
import dev.mosey.policy.host.HostInput.BodyPaused;
import dev.mosey.policy.host.HostInput.BodyStarted;
import dev.mosey.policy.host.HostInput.OutputTakenAll;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that workloads in a multi-user cluster run as the job's user and that their files are
 * private.
 */
class UserBodiesTest {
  @TempDir Path directory;
  private TestUsers people;
  private ProcessFixture bench;

  @BeforeEach
  void begin() {
    people = new TestUsers(TestUsers.open(directory));
    SystemUsers users = new SystemUsers(false, Duration.ofSeconds(20));
    bench = new ProcessFixture(directory, HostSettings.defaults(), users);
  }

  @AfterEach
  void end() {
    if (bench != null) {
      bench.close();
    }
    people.close();
  }

  private BodyEnded runs(JobSpec spec) {
    bench.start(HostSpecs.of(ANN, spec), null);
    bench.await(BodyStarted.class);
    BodyEnded ended = bench.await(BodyEnded.class);
    if (!ended.outputTaken()) {
      bench.await(OutputTakenAll.class);
    }
    return ended;
  }

  private String unpacked(Image image, String name) throws IOException {
    Path place = Files.createTempDirectory(directory, "unpacked");
    try (InputStream bytes = bench.blobs.open(image.blob().sha256())) {
      DirectoryImage.unpack(bytes, place, DirectoryImage.Bounds.ANY);
    }
    return Files.readString(place.resolve(name));
  }

  @Test
  void aCommandIsToldWhoItIsAsByALogin() {
    BodyEnded ended =
        runs(HostSpecs.shell(MoveMode.NEVER, "id -un; echo $USER $LOGNAME $HOME $SHELL; umask"));
    assertThat(ended.exit()).isEqualTo(Exit.code(0));
    assertThat(bench.stdout())
        .isEqualTo(
            String.join(
                "\n", ANN, ANN + " " + ANN + " " + people.home(ANN) + " /bin/sh", "0022\n"));
  }

  @Test
  void whoIsUnknownHereOrRootIsRefusedForAllJobs() {
    JobSpec spec = HostSpecs.shell(MoveMode.NEVER, "true");
    for (String user : List.of("mosey-nobody-has-this", "root")) {
      bench.start(HostSpecs.of(user, spec), null);
      BodyFailedToStart refused = bench.await(BodyFailedToStart.class);
      assertThat(refused.code()).isEqualTo(RefusalCode.NO_USER);
      assertThat(refused.why()).contains(user);
    }
  }

  @Test
  void itsFilesAreItsUsersAloneAndComeBackFromThere() throws IOException {
    Path given = Files.createDirectories(directory.resolve("given"));
    Files.writeString(given.resolve("words"), "hello");
    Blob in;
    try (InputStream image = DirectoryImage.pack(given, DirectoryImage.Bounds.ANY)) {
      in = bench.blobs.put(image);
    }
    String script =
        "stat -c '%U %a' . words; cp words out; pwd > where; while [ ! -e go ]; do sleep 0.1; done";
    bench.start(HostSpecs.of(ANN, HostSpecs.staged(in, List.of("out"), script)), null);
    bench.await(BodyStarted.class);
    Path work = directory.resolve("processes/alpha.17-1/work");
    dev.mosey.node.testcluster.Await.until(
        Duration.ofSeconds(20),
        "the script has written its files",
        () -> Files.exists(work.resolve("where")));
    assertThat(people.shell(BOB, "cat " + work + "/out")).contains("Permission denied");
    assertThat(people.shell(ANN, "cat " + work + "/out; touch " + work + "/go")).isEqualTo("hello");
    BodyEnded ended = bench.await(BodyEnded.class);
    assertThat(ended.exit()).isEqualTo(Exit.code(0));
    assertThat(unpacked(ended.files(), "out")).isEqualTo("hello");
    assertThat(bench.stdout()).startsWith(ANN + " ");
  }

  @Test
  void aScriptAndItsInputAreReadByNameAndByNobodyElse() {
    Blob script =
        bench.blobs.put("#!/bin/sh\ncat /dev/stdin; cat $0\n".getBytes(StandardCharsets.UTF_8));
    BodyEnded ended = runs(HostSpecs.script(MoveMode.NEVER, script, "mine.sh"));
    assertThat(ended.exit()).isEqualTo(Exit.code(0));
    assertThat(bench.stdout()).contains("cat /dev/stdin");
    Blob input = bench.blobs.put("given".getBytes(StandardCharsets.UTF_8));
    bench.log.clear();
    runs(HostSpecs.with(null, input, 0, "sh", "-c", "cat /dev/stdin; readlink /proc/self/fd/0"));
    assertThat(bench.stdout()).startsWith("given");
    String lent = bench.stdout().substring("given".length()).strip();
    assertThat(people.shell(BOB, "cat " + lent)).contains("Permission denied");
    assertThat(people.shell(ANN, "echo x > " + lent)).contains("Permission denied");
    assertThat(people.shell(ANN, "cat " + lent)).isEqualTo("given");
  }

  /** Other users must not be able to read the checkpoint directory. */
  @Test
  void aProgramThatSavesItselfGoesOnAsItsUser() throws IOException {
    String script =
        "cd $MOSEY_CHECKPOINT_DIR; [ -e n ] && { stat -c %U n; id -un; exit 3; };"
            + " trap 'echo 1 > n; exit 85' TERM; echo ready; while :; do sleep 0.05; done";
    JobSpec spec = HostSpecs.of(ANN, HostSpecs.shell(MoveMode.CHECKPOINT, script));
    ActorRef<ProcessCommand> process = bench.start(spec, null);
    bench.await(BodyStarted.class);
    process.tell(new ProcessCommand.Pause(true));
    Image image = bench.await(BodyPaused.class).image();
    assertThat(people.shell(BOB, "ls " + directory.resolve("processes/alpha.17-1/checkpoint")))
        .contains("Permission denied");
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    bench.await(BodyEnded.class);
    bench.log.clear();
    bench.start(spec, image);
    bench.await(BodyStarted.class);
    assertThat(bench.await(BodyEnded.class).exit()).isEqualTo(Exit.code(3));
  }
}
