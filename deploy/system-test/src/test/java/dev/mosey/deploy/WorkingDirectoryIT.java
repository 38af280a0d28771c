package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.machines.SeparateMachines;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** A job whose directory is not exported never runs in another directory with the same path. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class WorkingDirectoryIT {
  private static final String CONFINED_NOTE =
      "only alpha has this job's files: /var/tmp/project is not shared with beta, gamma; to use"
          + " other nodes, export the directory with ";

  private static TestMachines mosey;

  @BeforeAll
  static void createSamePathOnEveryMachine() {
    mosey = TestMachines.shared();
    for (String machine : TestMachines.NODES) {
      mosey
          .runOn(
              machine,
              "cd /var/tmp; mkdir project; hostname | tee project/params /tmp/params"
                  + " /var/tmp/params")
          .ok();
    }
  }

  private static CommandResult runInProject(String script) {
    return mosey.runOn("alpha", "cd /var/tmp/project && " + script);
  }

  @Test
  void machinesHaveSeparateFileSystems() {
    String probeScript =
        "cat /var/tmp/project/params /tmp/params; ls /dev/shm/only-* /usr/lib/*/libextra.so.1; id"
            + " -u";
    mosey.runOn("beta", "touch /dev/shm/only-beta").ok();

    assertThat(mosey.runOn("beta", probeScript).out())
        .startsWith("pc-beta\npc-beta\n/dev/shm/only-beta\n")
        .doesNotContain("libextra")
        .doesNotEndWith("\n0\n");
    assertThat(mosey.runOn("gamma", probeScript).out()).startsWith("pc-gamma\npc-gamma\n/usr/lib/");
  }

  @Test
  void arrayFromUnsharedDirectoryRunsOnlyOnSubmitMachine() {
    CommandResult result =
        runInProject(
                "mosq submit --wait -a 1-12 -- sh -c 'sleep 0.5; cat params >result-$MOSEY_TASK'")
            .ok();

    assertThat(result.err().lines()).singleElement().asString().contains(CONFINED_NOTE);
    assertThat(runInProject("cat result-*").out()).isEqualTo("pc-alpha\n".repeat(12));
    assertThat(runInProject("ls -A | grep -v '^result-'").out()).isEqualTo("params\n");
    assertThat(mosey.runOn("beta", "ls -A /var/tmp/project").out()).isEqualTo("params\n");
  }

  @Test
  void sbatchAndWhyNameDirectoryAndAlternatives() {
    String sbatch = SeparateMachines.DISTRIBUTION + "/share/slurm/bin/sbatch";
    CommandResult result =
        runInProject(sbatch + " --parsable --hold -o /dev/null --wrap true").ok();
    String id = result.line();

    assertThat(result.err()).contains(CONFINED_NOTE, "MOSEY_FILES=local").doesNotContain("--files");
    assertThat(mosey.run("mosq", "why", id).ok().out())
        .containsSubsequence(CONFINED_NOTE.split("; "));
    assertThat(mosey.run("mosq", "why", id, "beta").ok().out())
        .contains("directory /var/tmp/project is not shared with alpha");
    mosey.run("mosq", "cancel", id).ok();
  }

  @Test
  void jobInUnsharedDirectoryDoesNotMigrate() {
    String id = runInProject("mosq submit --move transparent -- sleep 600").ok().line();
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);

    CommandResult toBeta = mosey.run("migrate", id, "beta");
    CommandResult toAnyNode = mosey.run("migrate", id, "out");
    String host = mosey.host(id);
    mosey.run("mosq", "cancel", id).ok();

    assertThat(toBeta.status()).isOne();
    assertThat(toBeta.err()).contains("is not shared with alpha");
    assertThat(toAnyNode.err()).contains(CONFINED_NOTE);
    assertThat(host).isEqualTo("alpha");
  }

  @Test
  void sharedDirectoryIsUsedOnEveryNodeWithoutWarning() throws IOException {
    Path sharedDirectory = mosey.newFolder();
    String script = Installation.hostBarrierScript(3);

    CommandResult result =
        mosey
            .runOn(
                "beta",
                "cd "
                    + sharedDirectory
                    + " && mosq submit --wait -a 1-24 -- sh -c '"
                    + script
                    + "'")
            .ok();

    assertThat(result.err()).isEmpty();
    assertThat(sharedDirectory.toFile().list()).hasSize(3);
  }

  @Test
  void explicitlyNamedNodeRunsJobWithWarning() {
    CommandResult result = runInProject("mosrun -r beta cat params").ok();

    assertThat(result.out()).isEqualTo("pc-beta\n");
    assertThat(result.err().lines())
        .singleElement()
        .asString()
        .contains("warning: /var/tmp/project is not shared with beta");
    assertThat(runInProject("mosrun -r alpha cat params").ok().err()).isEmpty();
    assertThat(runInProject("mosq submit --dry-run --files shared --on beta -- true").out())
        .doesNotContain("would run");
  }

  @Test
  void warningForNamedNodesExplainsConsequences() {
    String dryRun = "mosq submit --dry-run --on ";
    assertThat(runInProject(dryRun + "alpha,beta --move transparent -- true").ok().err())
        .contains("not shared with beta", "sees different files after a migration");
    assertThat(runInProject(dryRun + "alpha,beta --move never -- true").ok().err())
        .contains("not shared with beta")
        .doesNotContain("after a migration");
    assertThat(
            mosey
                .runOn("alpha", "cd /var/tmp; mkdir mine; cd mine; " + dryRun + "beta -- true")
                .ok()
                .err())
        .contains("cannot run on beta until /var/tmp/mine exists there")
        .doesNotContain("files that it finds");
  }

  @Test
  void dryRunReportsConfinementToOneMachine() {
    assertThat(runInProject("mosq submit --dry-run -- true").ok().err()).contains(CONFINED_NOTE);
  }

  @Test
  void usesNodeLocalDirectoriesOnRequest() {
    String submitOnBeta = "mosq submit --follow --not alpha,gamma ";
    List<String> commands =
        List.of(
            "cd /tmp && " + submitOnBeta + "-- cat params",
            "cd /var/tmp && " + submitOnBeta + "-- cat params",
            "cd / && " + submitOnBeta + "-- cat tmp/params",
            submitOnBeta + "--cwd /usr -- cat ../tmp/params",
            submitOnBeta + "--files local -- cat params",
            "MOSEY_FILES=local " + submitOnBeta + "-- cat params",
            "mosrun --files local -r beta cat params");
    for (String command : commands) {
      CommandResult result = runInProject(command).ok();
      assertThat(result.out()).as(command).isEqualTo("pc-beta\n");
      assertThat(result.err()).as(command).doesNotContain("shared");
    }
  }

  @Test
  void warnsAboutSubmissionFromTemporaryDirectory() {
    for (String directory : List.of("/tmp", "/var/tmp")) {
      String prefix = "cd " + directory + " && ";
      for (String command :
          List.of(
              "mosq submit --wait -- true", "mosrun -r beta true", "mosq submit true ./params")) {
        assertThat(mosey.runOn("alpha", prefix + command).ok().err())
            .as(prefix + command)
            .containsOnlyOnce("other nodes do not see your " + directory)
            .contains("--files local");
      }
      for (String options : List.of("--files local", "--on alpha", "--cwd " + directory)) {
        assertThat(mosey.runOn("alpha", prefix + "mosq submit " + options + " true").ok().err())
            .as(prefix + options)
            .isEmpty();
      }
    }
  }

  @Test
  void filesSharedDisablesHomeDirectoryExport() {
    CommandResult result =
        mosey
            .runOn(
                "alpha",
                "mkdir unshared; cd / && mosq submit --files shared --wait --cwd ~/unshared --"
                    + " true")
            .ok();

    assertThat(result.err()).contains("only alpha has this job's files: /home/user/unshared");
  }

  @Test
  void jobSubmittedToRemoteNodeRunsInSubmitterDirectory() {
    String betaUrl = mosey.json("mosctl", "status").path("items").path(1).path("http").asText();

    CommandResult result =
        runInProject("mosq submit --node " + betaUrl + " --follow -- cat params").ok();

    assertThat(result.err()).contains("beta.", CONFINED_NOTE);
    assertThat(result.out()).isEqualTo("pc-alpha\n");
  }

  @Test
  void pythonFunctionsRunOnlyOnMachineWithWorkingDirectory() {
    String program =
        """
        import mosey, time
        with mosey.Executor(cwd=".", cores=8) as pool:
            print(set(pool.map(lambda n: time.sleep(0.5) or open("params").read(), range(4))))
        """;

    CommandResult result =
        runInProject(
            "PYTHONPATH="
                + SeparateMachines.DISTRIBUTION
                + "/share/python python3 -c '"
                + program
                + "'");

    assertThat(result.ok().out()).isEqualTo("{'pc-alpha\\n'}\n");
  }

  @Test
  void missingCommandExits127WhenJobIsConfinedToOneNode() {
    assertThat(runInProject("mosq submit --wait -- ./no-such-program").status()).isEqualTo(127);
  }
}
