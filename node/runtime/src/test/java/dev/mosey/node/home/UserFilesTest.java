package dev.mosey.node.home;

import static dev.mosey.testkit.TestUsers.ANN;
import static dev.mosey.testkit.TestUsers.BOB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.output.OutputCopies;
import dev.mosey.node.user.SystemUsers;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.testkit.TestUsers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that, in a multi-user cluster, the home writes output files with the permissions of the
 * job's user.
 */
class UserFilesTest {
  @TempDir Path directory;
  private TestUsers testUsers;
  private TestHome home;
  private FakeHost beta;
  private Path rootOwnedFile;

  @BeforeAll
  static void checkPrerequisites() {
    TestUsers.assumeAvailable();
  }

  @BeforeEach
  void setUp() throws IOException {
    testUsers = new TestUsers(TestUsers.makeTraversable(directory));
    rootOwnedFile =
        Files.writeString(
            Files.createDirectory(directory.resolve("roots")).resolve("file"), "as it was");
    SystemUsers users = new SystemUsers(false, Duration.ofSeconds(20));
    home =
        new TestHome(
            directory.resolve("data"),
            TestHome.SETTINGS,
            dependencies -> TestSettings.withUsers(dependencies, users));
    beta = home.addHost("beta", 1, false);
    home.awaitOpen();
    home.placeOn(beta.id());
  }

  @AfterEach
  void tearDown() {
    if (home != null) {
      home.close();
    }
    testUsers.close();
  }

  /**
   * Runs a job that writes one line to the given output file. Returns the failure reason, or an
   * empty string on success.
   */
  private String runWithOutputFile(Path outputFile) {
    JobSpec spec = SpecVariants.withUser(TestHome.spec("true"), ANN);
    JobId job = home.submit(SpecVariants.withOutputFiles(spec, outputFile.toString(), null));
    ConditionWait.until(() -> home.stateOf(job).equals("running"));
    ProcessId processId = job.process(ProcessId.SINGLE);
    beta.sendOutput(processId, 1, 1, 0, "mine\n");
    beta.reportExit(processId, Exit.code(0), new OutputEnds(5, 0));
    ConditionWait.until(() -> home.history().find(processId).isPresent());
    JobView finishedJob = home.history().find(processId).get();
    return finishedJob.exit().why() == null ? "" : finishedJob.exit().why();
  }

  @Test
  void writesOutputWithOwnershipAndPermissionsOfJobUser() throws IOException {
    Path annFile = testUsers.home(ANN).resolve("out.txt");
    assertThat(runWithOutputFile(annFile)).isEmpty();
    assertThat(annFile).hasContent("mine");
    assertThat(Files.getAttribute(annFile, "unix:uid")).isEqualTo(testUsers.uid(ANN));

    assertThat(runWithOutputFile(rootOwnedFile)).contains("permission denied");
    Path bobFile = testUsers.home(BOB).resolve("out.txt");
    testUsers.shell(BOB, "echo bobs > " + bobFile);
    assertThat(runWithOutputFile(bobFile)).contains("permission denied");
    assertThat(bobFile).hasContent("bobs");
  }

  @Test
  void symlinksDoNotGrantAccessToRootOwnedFiles() throws IOException {
    Path link = testUsers.home(ANN).resolve("link");
    testUsers.shell(ANN, "ln -s " + rootOwnedFile + " " + link);
    assertThat(runWithOutputFile(link)).contains("permission denied");
    Path directoryLink = testUsers.home(ANN).resolve("folder");
    testUsers.shell(ANN, "ln -s " + rootOwnedFile.getParent() + " " + directoryLink);
    assertThat(runWithOutputFile(directoryLink.resolve("file"))).contains("permission denied");
    assertThat(runWithOutputFile(directoryLink.resolve("new"))).contains("permission denied");
    assertThat(rootOwnedFile).hasContent("as it was");
    assertThat(Files.exists(rootOwnedFile.resolveSibling("new"))).isFalse();
  }

  @Test
  void writesOutputFilesOfCancelledArrayAsJobUser() throws IOException {
    home.placeOn(null);
    JobSpec spec = SpecVariants.withUser(TestHome.spec(ArraySpec.parse("1-2"), "true"), ANN);
    String pattern = testUsers.home(ANN).resolve("out.%t").toString();
    JobId job = home.submit(SpecVariants.withOutputFiles(spec, pattern, null));
    home.execute(new BooksCommand.Cancel(job.number(), null, ANN));
    ConditionWait.until(() -> home.history().find(job.process(2)).isPresent());
    assertThat(Files.getAttribute(testUsers.home(ANN).resolve("out.2"), "unix:uid"))
        .isEqualTo(testUsers.uid(ANN));
  }

  /** Snapshots of earlier releases do not record the owner of a finished array task. */
  @Test
  void reportsFailedCopyWhenOwnerIsUnknown() {
    String file = testUsers.home(ANN).resolve("out").toString();
    OutputCopies copies =
        new OutputCopies(null, null, new SystemUsers(false, Duration.ofSeconds(20)));
    OutputCopies.CopyRequest request =
        new OutputCopies.CopyRequest(
            ProcessId.parse("alpha.1.2"), null, file, null, null, null, null);
    assertThat(copies.copy(request).failure()).contains("the task's owner is not recorded");
  }
}
