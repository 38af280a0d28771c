package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.Said;
import dev.mosey.machines.SeparateMachines;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** A job whose directory is not exported never runs in another directory with the same path. */
@ResourceLock(TestMachines.SHARED)
class WorkingDirectoryIT {
  private static final String CONFINED =
      "only alpha has this job's files: /var/tmp/project is not shared with beta, gamma; to use"
          + " other nodes, export the directory with ";

  private static TestMachines mosey;

  @BeforeAll
  static void createTheSamePathOnEveryMachine() {
    mosey = TestMachines.shared();
    for (String machine : TestMachines.NODES) {
      mosey
          .on(
              machine,
              "cd /var/tmp; mkdir project; hostname | tee project/params /tmp/params"
                  + " /var/tmp/params")
          .ok();
    }
  }

  private static Said inProject(String script) {
    return mosey.on("alpha", "cd /var/tmp/project && " + script);
  }

  @Test
  void theMachinesShareNothingButOneDirectory() {
    String facts =
        "cat /var/tmp/project/params /tmp/params; ls /dev/shm/only-* /usr/lib/*/libextra.so.1; id"
            + " -u";
    mosey.on("beta", "touch /dev/shm/only-beta").ok();

    assertThat(mosey.on("beta", facts).out())
        .startsWith("pc-beta\npc-beta\n/dev/shm/only-beta\n")
        .doesNotContain("libextra")
        .doesNotEndWith("\n0\n");
    assertThat(mosey.on("gamma", facts).out()).startsWith("pc-gamma\npc-gamma\n/usr/lib/");
  }

  @Test
  void anArrayFromAnUnsharedDirectoryReadsAndWritesOnlyThere() {
    Said submitted =
        inProject("mosq submit --wait -a 1-12 -- sh -c 'sleep 0.5; cat params >result-$MOSEY_TASK'")
            .ok();

    assertThat(submitted.err().lines()).singleElement().asString().contains(CONFINED);
    assertThat(inProject("cat result-*").out()).isEqualTo("pc-alpha\n".repeat(12));
    assertThat(inProject("ls -A | grep -v '^result-'").out()).isEqualTo("params\n");
    assertThat(mosey.on("beta", "ls -A /var/tmp/project").out()).isEqualTo("params\n");
  }

  @Test
  void sbatchAndWhyNameTheDirectoryAndTheAlternatives() {
    String sbatch = SeparateMachines.DISTRIBUTION + "/share/slurm/bin/sbatch";
    Said submitted = inProject(sbatch + " --parsable --hold -o /dev/null --wrap true").ok();
    String id = submitted.line();

    assertThat(submitted.err()).contains(CONFINED, "MOSEY_FILES=local").doesNotContain("--files");
    assertThat(mosey.run("mosq", "why", id).ok().out()).contains(CONFINED);
    assertThat(mosey.run("mosq", "why", id, "beta").ok().out())
        .contains("directory /var/tmp/project is not shared with alpha");
    mosey.run("mosq", "cancel", id).ok();
  }

  @Test
  void aRunningJobDoesNotMigrateOutOfItsDirectory() {
    String id = inProject("mosq submit --move live -- sleep 600").ok().line();
    mosey.await("the job to run", () -> mosey.state(id), "running"::equals);

    Said toBeta = mosey.run("migrate", id, "beta");
    Said out = mosey.run("migrate", id, "out");
    String host = mosey.host(id);
    mosey.run("mosq", "cancel", id).ok();

    assertThat(toBeta.status()).isOne();
    assertThat(toBeta.err()).contains("is not shared with alpha");
    assertThat(out.err()).contains(CONFINED);
    assertThat(host).isEqualTo("alpha");
  }

  @Test
  void aSharedDirectoryIsUsedOnEveryNodeWithoutANote() throws IOException {
    Path shared = mosey.newFolder();
    String script = Installation.untilHostsHaveOne(3);

    Said submitted =
        mosey
            .on("beta", "cd " + shared + " && mosq submit --wait -a 1-24 -- sh -c '" + script + "'")
            .ok();

    assertThat(submitted.err()).isEmpty();
    assertThat(shared.toFile().list()).hasSize(3);
  }

  @Test
  void aNamedNodeRunsTheJobWithAWarning() {
    Said run = inProject("mosrun -r beta cat params").ok();

    assertThat(run.out()).isEqualTo("pc-beta\n");
    assertThat(run.err().lines())
        .singleElement()
        .asString()
        .contains("warning: /var/tmp/project is not shared with beta");
    assertThat(inProject("mosrun -r alpha cat params").ok().err()).isEmpty();
    assertThat(inProject("mosq submit --dry-run --files shared --on beta -- true").out())
        .doesNotContain("would run");
  }

  @Test
  void theWarningForNamedNodesSaysWhatWillHappen() {
    String dryRun = "mosq submit --dry-run --on ";
    assertThat(inProject(dryRun + "alpha,beta --move live -- true").ok().err())
        .contains("not shared with beta", "sees different files after a migration");
    assertThat(inProject(dryRun + "alpha,beta -- true").ok().err())
        .contains("not shared with beta")
        .doesNotContain("migrates");
    assertThat(
            mosey
                .on("alpha", "cd /var/tmp; mkdir mine; cd mine; " + dryRun + "beta -- true")
                .ok()
                .err())
        .contains("cannot run on beta until /var/tmp/mine exists there")
        .doesNotContain("files that it finds");
  }

  @Test
  void aDryRunSaysThatTheJobWouldStayOnOneMachine() {
    assertThat(inProject("mosq submit --dry-run -- true").ok().err()).contains(CONFINED);
  }

  @Test
  void nodeLocalDirectoriesAreUsedWhenAskedFor() {
    String away = "mosq submit --follow --not alpha,gamma ";
    List<String> ways =
        List.of(
            "cd /tmp && " + away + "-- cat params",
            "cd /var/tmp && " + away + "-- cat params",
            "cd / && " + away + "-- cat tmp/params",
            away + "--cwd /usr -- cat ../tmp/params",
            away + "--files local -- cat params",
            "MOSEY_FILES=local " + away + "-- cat params",
            "mosrun --files local -r beta cat params");
    for (String way : ways) {
      Said said = inProject(way).ok();
      assertThat(said.out()).as(way).isEqualTo("pc-beta\n");
      assertThat(said.err()).as(way).doesNotContain("shared");
    }
  }

  @Test
  void filesSharedTurnsTheExportOfTheHomeDirectoryOff() {
    Said submitted =
        mosey
            .on(
                "alpha",
                "mkdir unshared; cd / && mosq submit --files shared --wait --cwd ~/unshared --"
                    + " true")
            .ok();

    assertThat(submitted.err()).contains("only alpha has this job's files: /home/user/unshared");
  }

  @Test
  void aJobSubmittedToAnotherMachinesNodeRunsInTheSubmittersDirectory() {
    String beta = mosey.json("mosctl", "status").path("items").path(1).path("http").asText();

    Said said = inProject("mosq submit --node " + beta + " --follow -- cat params").ok();

    assertThat(said.err()).contains("beta.", CONFINED);
    assertThat(said.out()).isEqualTo("pc-alpha\n");
  }

  @Test
  void pythonFunctionsRunOnlyWhereTheirDirectoryIs() {
    String program =
        """
        import mosey, time
        with mosey.Executor(cwd=".", cores=8) as pool:
            print(set(pool.map(lambda n: time.sleep(0.5) or open("params").read(), range(4))))
        """;

    Said said =
        inProject(
            "PYTHONPATH="
                + SeparateMachines.DISTRIBUTION
                + "/share/python python3 -c '"
                + program
                + "'");

    assertThat(said.ok().out()).isEqualTo("{'pc-alpha\\n'}\n");
  }

  @Test
  void aMissingCommandStillFailsWhenOnlyOneNodeMayRunIt() {
    assertThat(inProject("mosq submit --wait -- ./no-such-program").status()).isEqualTo(127);
  }
}
