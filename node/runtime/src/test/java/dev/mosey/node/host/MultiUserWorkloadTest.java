package dev.mosey.node.host;

import static dev.mosey.testkit.TestUsers.ANN;
import static dev.mosey.testkit.TestUsers.BOB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.user.SystemUsers;
import dev.mosey.policy.host.HostInput.OutputAcknowledged;
import dev.mosey.policy.host.HostInput.WorkloadExited;
import dev.mosey.policy.host.HostInput.WorkloadPaused;
import dev.mosey.policy.host.HostInput.WorkloadStartFailed;
import dev.mosey.policy.host.HostInput.WorkloadStarted;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.testkit.TestUsers;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that workloads in a multi-user cluster run as the job's user and that their files are
 * private.
 */
class MultiUserWorkloadTest {
  @TempDir Path directory;
  private TestUsers testUsers;
  private ProcessFixture fixture;

  @BeforeAll
  static void checkPrerequisites() {
    TestUsers.assumeAvailable();
  }

  @BeforeEach
  void setUp() {
    testUsers = new TestUsers(TestUsers.makeTraversable(directory));
    SystemUsers users = new SystemUsers(false, Duration.ofSeconds(20));
    fixture = new ProcessFixture(directory, HostSettings.defaults(), users);
  }

  @AfterEach
  void tearDown() {
    if (fixture != null) {
      fixture.close();
    }
    testUsers.close();
  }

  private WorkloadExited runToCompletion(JobSpec spec) {
    fixture.start(HostSpecs.withUser(ANN, spec), null);
    fixture.await(WorkloadStarted.class);
    WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
    if (!exitEvent.outputAcknowledged()) {
      fixture.await(OutputAcknowledged.class);
    }
    return exitEvent;
  }

  private String readFromImage(Image image, String name) throws IOException {
    Path unpackDirectory = Files.createTempDirectory(directory, "unpacked");
    try (InputStream bytes = fixture.blobs.open(image.blob().sha256())) {
      DirectoryImage.unpack(bytes, unpackDirectory, DirectoryImage.Bounds.ANY);
    }
    return Files.readString(unpackDirectory.resolve(name));
  }

  @Test
  void runsCommandWithLoginEnvironment() {
    WorkloadExited exitEvent =
        runToCompletion(
            HostSpecs.shell(MoveMode.NEVER, "id -un; echo $USER $LOGNAME $HOME $SHELL; umask"));
    assertThat(exitEvent.exit()).isEqualTo(Exit.code(0));
    assertThat(fixture.stdout())
        .isEqualTo(
            String.join(
                "\n", ANN, ANN + " " + ANN + " " + testUsers.home(ANN) + " /bin/sh", "0022\n"));
  }

  @Test
  void refusesUnknownUserAndRoot() {
    JobSpec spec = HostSpecs.shell(MoveMode.NEVER, "true");
    for (String user : List.of("mosey-nobody-has-this", "root")) {
      fixture.start(HostSpecs.withUser(user, spec), null);
      WorkloadStartFailed failure = fixture.await(WorkloadStartFailed.class);
      assertThat(failure.code()).isEqualTo(RefusalCode.NO_USER);
      assertThat(failure.reason()).contains(user);
    }
  }

  @Test
  void keepsStagedFilesPrivateAndReturnsResults() throws IOException {
    Path inputDirectory = Files.createDirectories(directory.resolve("given"));
    Files.writeString(inputDirectory.resolve("words"), "hello");
    Blob inputs;
    try (InputStream image = DirectoryImage.pack(inputDirectory, DirectoryImage.Bounds.ANY)) {
      inputs = fixture.blobs.put(image);
    }
    String script =
        "stat -c '%U %a' . words; cp words out; pwd > where; while [ ! -e go ]; do sleep 0.1; done";
    fixture.start(HostSpecs.withUser(ANN, HostSpecs.staged(inputs, List.of("out"), script)), null);
    fixture.await(WorkloadStarted.class);
    Path workDirectory = directory.resolve("processes/alpha.17-1/work");
    dev.mosey.testkit.Await.until(
        Duration.ofSeconds(20),
        "the script has written its files",
        () -> Files.exists(workDirectory.resolve("where")));
    assertThat(testUsers.shell(BOB, "cat " + workDirectory + "/out")).contains("Permission denied");
    assertThat(
            testUsers.shell(ANN, "cat " + workDirectory + "/out; touch " + workDirectory + "/go"))
        .isEqualTo("hello");
    WorkloadExited exitEvent = fixture.await(WorkloadExited.class);
    assertThat(exitEvent.exit()).isEqualTo(Exit.code(0));
    assertThat(readFromImage(exitEvent.files(), "out")).isEqualTo("hello");
    assertThat(fixture.stdout()).startsWith(ANN + " ");
  }

  @Test
  void scriptAndStdinAreReadableByPathOnlyByJobUser() {
    Blob script =
        fixture.blobs.put("#!/bin/sh\ncat /dev/stdin; cat $0\n".getBytes(StandardCharsets.UTF_8));
    WorkloadExited exitEvent = runToCompletion(HostSpecs.script(MoveMode.NEVER, script, "mine.sh"));
    assertThat(exitEvent.exit()).isEqualTo(Exit.code(0));
    assertThat(fixture.stdout()).contains("cat /dev/stdin");
    Blob input = fixture.blobs.put("given".getBytes(StandardCharsets.UTF_8));
    fixture.log.clear();
    runToCompletion(
        HostSpecs.commandWith(
            null, input, 0, "sh", "-c", "cat /dev/stdin; readlink /proc/self/fd/0"));
    assertThat(fixture.stdout()).startsWith("given");
    String stdinPath = fixture.stdout().substring("given".length()).strip();
    assertThat(testUsers.shell(BOB, "cat " + stdinPath)).contains("Permission denied");
    assertThat(testUsers.shell(ANN, "echo x > " + stdinPath)).contains("Permission denied");
    assertThat(testUsers.shell(ANN, "cat " + stdinPath)).isEqualTo("given");
  }

  /** Other users must not be able to read the checkpoint directory. */
  @Test
  void resumesFromPrivateCheckpoint() throws IOException {
    String script =
        "cd $MOSEY_CHECKPOINT_DIR; [ -e n ] && { stat -c %U n; id -un; exit 3; };"
            + " trap 'echo 1 > n; exit 85' TERM; echo ready; while :; do sleep 0.05; done";
    JobSpec spec = HostSpecs.withUser(ANN, HostSpecs.shell(MoveMode.CHECKPOINT, script));
    ActorRef<ProcessCommand> process = fixture.start(spec, null);
    fixture.await(WorkloadStarted.class);
    process.tell(new ProcessCommand.Pause(true));
    Image image = fixture.await(WorkloadPaused.class).image();
    assertThat(testUsers.shell(BOB, "ls " + directory.resolve("processes/alpha.17-1/checkpoint")))
        .contains("Permission denied");
    process.tell(new ProcessCommand.Kill(InterruptionReasons.migrated(null)));
    fixture.await(WorkloadExited.class);
    fixture.log.clear();
    fixture.start(spec, image);
    fixture.await(WorkloadStarted.class);
    assertThat(fixture.await(WorkloadExited.class).exit()).isEqualTo(Exit.code(3));
  }
}
