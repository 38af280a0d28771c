package dev.mosey.node.home;

import static dev.mosey.node.testcluster.TestUsers.ANN;
import static dev.mosey.node.testcluster.TestUsers.BOB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.testcluster.TestUsers;
import dev.mosey.node.user.SystemUsers;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that, in a multi-user cluster, the home writes output files with the permissions of the
 * job's user.
 */
class UserFilesTest {
  @TempDir Path directory;
  private TestUsers people;
  private TestHome home;
  private FakeHost beta;
  private Path secret;

  @BeforeEach
  void begin() throws IOException {
    people = new TestUsers(TestUsers.open(directory));
    secret =
        Files.writeString(
            Files.createDirectory(directory.resolve("roots")).resolve("file"), "as it was");
    SystemUsers users = new SystemUsers(false, Duration.ofSeconds(20));
    home =
        new TestHome(
            directory.resolve("data"),
            TestHome.SETTINGS,
            parts -> TestSettings.withUsers(parts, users));
    beta = home.host("beta", 1, false);
    home.awaitOpen();
    home.placeAt(beta.id());
  }

  @AfterEach
  void end() {
    if (home != null) {
      home.close();
    }
    people.close();
  }

  /**
   * Runs a job that writes one line to the given output file. Returns the failure reason, or an
   * empty string on success.
   */
  private String written(Path to) {
    JobSpec spec = SpecVariants.withUser(TestHome.spec("true"), ANN);
    JobId job = home.submit(SpecVariants.withFiles(spec, to.toString(), null));
    ConditionWait.until(() -> home.stateOf(job).equals("running"));
    ProcessId process = job.process(ProcessId.SINGLE);
    beta.write(process, 1, 1, 0, "mine\n");
    beta.end(process, Exit.code(0), new OutputEnds(5, 0));
    ConditionWait.until(() -> home.history().find(process).isPresent());
    JobView ended = home.history().find(process).get();
    return ended.exit().why() == null ? "" : ended.exit().why();
  }

  @Test
  void whatAJobHasWrittenIsItsUsersAndGoesOnlyWhereThatOneMayWrite() throws IOException {
    Path own = people.home(ANN).resolve("out.txt");
    assertThat(written(own)).isEmpty();
    assertThat(own).hasContent("mine");
    assertThat(Files.getAttribute(own, "unix:uid")).isEqualTo(people.number(ANN));

    assertThat(written(secret)).contains("permission denied");
    Path bobs = people.home(BOB).resolve("out.txt");
    people.shell(BOB, "echo bobs > " + bobs);
    assertThat(written(bobs)).contains("permission denied");
    assertThat(bobs).hasContent("bobs");
  }

  @Test
  void noLinkLeadsItToAnotherUsersFileOrToRoots() throws IOException {
    Path link = people.home(ANN).resolve("link");
    people.shell(ANN, "ln -s " + secret + " " + link);
    assertThat(written(link)).contains("permission denied");
    Path folder = people.home(ANN).resolve("folder");
    people.shell(ANN, "ln -s " + secret.getParent() + " " + folder);
    assertThat(written(folder.resolve("file"))).contains("permission denied");
    assertThat(written(folder.resolve("new"))).contains("permission denied");
    assertThat(secret).hasContent("as it was");
    assertThat(Files.exists(secret.resolveSibling("new"))).isFalse();
  }
}
