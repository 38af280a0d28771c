package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Checks jobs that alpha, the laptop, hands over to beta with a copy of their files. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class HandoverIT {
  private static final String SLURM =
      "PATH=" + SeparateMachines.DISTRIBUTION + "/share/slurm/bin:$PATH; ";

  /** Lets a task wait until the test opens a gate on the task's host. */
  private static final String GATE =
      "touch /tmp/at-$MOSEY_JOB; until [ -e /tmp/open-$MOSEY_JOB ]; do sleep 0.3; done; ";

  private static TestMachines mosey;
  private static int projectCount;

  private String project;

  @BeforeAll
  static void start() {
    mosey = TestMachines.sharedForFiles();
  }

  @BeforeEach
  void createProject() {
    project = "trip-" + ++projectCount;
    mosey.runOn("alpha", "mkdir " + project).ok();
  }

  private CommandResult onLaptop(String script) {
    return mosey.runOn("alpha", "set -e; cd " + project + "; " + script);
  }

  private Path file(String name) {
    return mosey.homeFile("alpha", project + "/" + name);
  }

  /** Opens the gates once both hosts have a task. */
  private static void openGate(String id) {
    List<String> hosts = List.of("beta", "gamma");
    for (String host : hosts) {
      mosey.await(
          "a task on " + host,
          () -> mosey.runOn(host, "test -e /tmp/at-" + id).status(),
          status -> status == 0);
    }
    hosts.forEach(host -> mosey.runOn(host, "touch /tmp/open-" + id).ok());
  }

  @Test
  void arrayFinishesWhileLaptopIsOffAndResultsReturn() {
    CommandResult submitted =
        onLaptop(
                "echo data >input; echo old | tee consumed >edited; mosq submit --home beta -a 1-16"
                    + " --stdout out.%t -- sh -c '"
                    + GATE
                    + "cp input result-{}; rm -f consumed; echo job >edited; hostname'")
            .ok();
    String id = submitted.line();
    assertThat(id).startsWith("beta.");
    assertThat(submitted.err()).contains("to beta; ").hasLineCount(1);
    onLaptop("echo user >edited").ok();
    mosey.powerOff("alpha");
    try {
      openGate(id);
      mosey.runOn("beta", "mosq wait " + id).ok();
      assertThat(mosey.runOn("gamma", "mosq show " + id).out()).containsPattern("results +pending");
      assertThat(mosey.runOn("gamma", "mosq results " + id).err()).contains("return to alpha");
      assertThat(
              mosey
                  .runOn("gamma", "mosq results -o quiet --to got " + id + "; cat got/result-7")
                  .out())
          .endsWith("data\n");
      assertThat(mosey.homeFile("beta", project)).doesNotExist();
      assertThat(
              mosey
                  .runOn(
                      "gamma", "mosq results --node " + mosey.url("beta") + " --to /tmp/got " + id)
                  .err())
          .contains("does not see your /tmp/got");
    } finally {
      mosey.powerOn("alpha");
    }

    mosey.await("the results", () -> Files.exists(file("result-9")), exists -> exists);
    assertThat(onLaptop("mosq wait " + id).ok().err()).contains("edited.from-beta");
    assertThat(onLaptop("cat result-*").out()).isEqualTo("data\n".repeat(16));
    assertThat(onLaptop("sort -u out.*").out()).isEqualTo("pc-beta\npc-gamma\n");
    assertThat(onLaptop("cat edited edited.from-beta").out()).isEqualTo("user\njob\n");
    assertThat(file("consumed")).doesNotExist();
    assertThat(onLaptop("mosq show " + id).out()).containsPattern("results +returned");
    assertThat(onLaptop("mosq show -o json " + id).out())
        .containsPattern("\"options\":\\{[^}]*\"copied_from\":\"alpha\"")
        .containsPattern("\"options\":\\{[^}]*\"results\":\"returned\"");
  }

  @Test
  void jobTakesItsEnvironmentAndIsToldWhatWasLeftOut() {
    Prerequisites.assumeInstalled("python3");
    String script =
        """
        python3 -m venv --without-pip ~/trip-env; . ~/trip-env/bin/activate
        mkdir ~/trip-source ~/trip-data large; touch ~/trip-data/set large/file
        echo 'answer = 42' >~/trip-source/editable.py
        echo ~/trip-source >$(echo ~/trip-env/lib/*/site-packages)/editable.pth
        mosq submit --home beta --no-copy large --on gamma --follow -- python -c '
        import editable, os
        print(editable.answer, os.path.exists(os.path.expanduser("~") + "/trip-" + "data/set"),
              os.path.exists("large"))'
        """;
    for (String command : List.of(script, script.substring(script.indexOf("mosq submit")))) {
      CommandResult result =
          onLaptop("[ ! -e ~/trip-env ] || . ~/trip-env/bin/activate\n" + command).ok();
      assertThat(result.out()).isEqualTo("42 True False\n");
      assertThat(result.err())
          .contains(
              "the job looked for /home/user/%s/large, which was not copied;".formatted(project));
    }
  }

  @Test
  void scriptTakesTheEnvironmentThatItActivates() {
    Prerequisites.assumeInstalled("python3");
    String script =
        """
        python3 -m venv --without-pip ~/script-env
        mkdir ~/settings; echo 'NAME=script-env; source ~/$NAME/bin/activate' >~/settings/env.sh
        printf '%s\\n' '#!/bin/bash' 'DIR=~/settings; source "$DIR/env.sh"' \\
          'python3 -c "import sys; print(sys.prefix)"' >job.sh
        MOSEY_SUBMIT_HOME=beta sbatch -W -o prefix job.sh
        """;
    assertThat(onLaptop(SLURM + script).ok().err()).doesNotContain("not copied");
    assertThat(file("prefix")).hasContent("/home/user/script-env");

    String computed =
        "python3 -m venv --without-pip ~/computed-env; mosq submit --home beta --follow -- bash -c"
            + " '. $(echo ~/computed)-env/bin/activate; python3 -c \"import sys;"
            + " print(sys.prefix)\"'";
    assertThat(onLaptop(computed).ok().out()).isEqualTo("/home/user/computed-env\n");
  }

  @Test
  void searchNeedsTheLaptopOnlyForTheEntryThatItFinds() {
    String script =
        """
        mkdir -p ~/lib/own ~/sw/lib/own ~/sw/conda/conda-meta ~/sw/conda/envs/used
        CONDA_PREFIX=~/sw/conda mosq submit --home beta --follow -- sh -c '
          cd; for name in lib/python3 sw/lib/python3 sw/conda/envs/used; do test -e $name; done'
        mosq show last -o json
        """;
    assertThat(onLaptop(script).ok().out()).contains("\"fetches\":\"1\"");
  }

  @Test
  void unreadableResultCausesNoConflictAndCanBeMadeReadable() {
    String script =
        """
        mosq submit --home beta --wait -- sh -c 'echo secret | tee opened >closed; chmod 0 *'
        chmod 644 opened
        mosq submit --home beta --follow -- cat opened; mosq results last >&2
        stat -c '%n %a' *
        """;
    CommandResult result = onLaptop(script).ok();
    assertThat(result.out()).endsWith("secret\nclosed 0\nopened 644\n");
    assertThat(result.err())
        .contains("did not copy /home/user/" + project + "/closed,")
        .doesNotContain("you deleted");
  }

  @Test
  void jobNeverReadsAnOutdatedFileOrAShortListingSilently() {
    String script =
        """
        mkdir a b; echo old >b/x; echo 1 >a/x; cd a
        mosq submit --home beta --hold -J parked-trip --files ../b true
        echo new >../b/x; echo 2 >x; cd ../b; cd ../a
        """;
    onLaptop(script).ok();
    CommandResult listing =
        onLaptop("cd a; mosq submit --home beta --follow -- sh -c 'cat ../*/x'").ok();
    assertThat(listing.out()).isEqualTo("2\nnew\n");
    assertThat(listing.err()).contains("unfinished jobs now also see");
    CommandResult reading =
        onLaptop("cd a; echo newer >../b/x; mosq submit --home beta --follow -- cat ../b/x");
    assertThat(reading.ok().out()).isEqualTo("newer\n");
    assertThat(onLaptop("cd b; cd ../a; mosq submit --home beta --wait -- bash -c :").ok().err())
        .doesNotContain("not copied");

    assertThat(onLaptop("mosq results last --discard").err()).contains("add --yes");
    assertThat(onLaptop("mosq results last --discard --yes").err()).contains("still works on");
    onLaptop("mosq cancel parked-trip; mosq wait parked-trip || mosq results last --discard --yes")
        .ok();
    onLaptop("mosq retry last; mosq wait last").ok();
  }

  @Test
  void deletedProjectIsInvisibleAndBlocksOnlyItsOwnJob() {
    String script =
        """
        mkdir gone kept; echo old >gone/input; cd gone
        mosq submit --home beta --hold -- cp input result
        cd ..; rm -r gone
        """;
    String blocked = onLaptop(script).ok().line();
    try {
      CommandResult reading =
          onLaptop("cd kept; mosq submit --home beta --follow -- sh -c 'ls ..; cat ../gone/input'");
      assertThat(reading.out()).isEqualTo("kept\n");
      assertThat(reading.err()).contains("No such file").doesNotContain("not copied");

      CommandResult waiting = onLaptop("mosq release %s; mosq wait %1$s".formatted(blocked));
      assertThat(waiting.status()).isEqualTo(125);
      assertThat(waiting.err()).contains(project + "/gone is no longer a directory");
      onLaptop("cd kept; mosq submit --home beta --wait -- touch result").ok();
      assertThat(file("kept/result")).exists();
      assertThat(onLaptop("mosq show " + blocked).out()).containsPattern("results +blocked");
      assertThat(onLaptop("mosq status").out()).contains("results cannot return");
      for (String command : List.of("squeue -l", "sacct -X")) {
        String slurm = SeparateMachines.DISTRIBUTION + "/share/slurm/bin/";
        assertThat(onLaptop(slurm + command + " -j " + blocked).ok().out()).contains("COMPLETI");
      }

      CommandResult retiring = onLaptop("mosctl retire beta --deadline 2s");
      assertThat(retiring.status()).isEqualTo(1);
      assertThat(retiring.out()).contains("results that have not returned");
      assertThat(retiring.err()).contains(blocked);
    } finally {
      onLaptop("mkdir gone; mosctl undrain beta").ok();
    }
    onLaptop("mosq wait " + blocked).ok();
    assertThat(file("gone/result")).hasContent("old");
  }

  @Test
  void newJobDoesNotTakeUnreturnedResultsForItsOwnSilently() {
    // Moving the project blocks the return, which is tried again only after a minute.
    String script =
        """
        mkdir -p fit/out; cd fit
        mosq submit --home beta --hold -J stale-trip -- sh -c 'echo old | tee out/1 >summary'
        cd ..; mv fit moved; mosq release stale-trip; mosq wait stale-trip || mv moved fit
        """;
    onLaptop(script).ok();
    CommandResult again =
        onLaptop(
                "cd fit; rm -r out; mosq submit --home beta --wait --"
                    + " sh -c 'mkdir -p out; [ -e out/1 ] || echo new >out/1'")
            .ok();

    assertThat(again.err())
        .contains("you do not have yet (/home/user/" + project + "/fit/summary)");
    assertThat(onLaptop("cat fit/out/1 fit/out.from-beta/1").out()).isEqualTo("new\nold\n");
  }

  @Test
  void discardedResultsDoNotCountAsReturned() {
    String script =
        """
        mkdir work; cd work; mosq submit --home beta --wait -J kept-trip -- touch first
        mosq submit --home beta --hold -J lost-trip -- touch second
        cd ..; mv work moved; mosq release lost-trip
        mosq wait lost-trip || mosq results lost-trip --discard --yes
        mv moved work
        """;
    onLaptop(script).ok();
    CommandResult waiting = onLaptop("mosq wait lost-trip");
    assertThat(waiting.status()).isEqualTo(125);
    assertThat(waiting.err()).contains("were discarded");
    assertThat(onLaptop("mosq show lost-trip").out()).containsPattern("results +discarded");
    assertThat(onLaptop("mosq wait kept-trip; mosq show kept-trip").ok().out())
        .containsPattern("results +returned");
    mosey.runOn("gamma", "mosq wait " + onLaptop("mosq show -o quiet lost-trip").line()).ok();
  }

  @Test
  void hostLossRollsBackTheCopyEvenIfItsChangesHaveReturned() {
    mosey.assumeLiveMigration();
    String script =
        """
        echo old >input; mosctl block beta >&2
        mosq submit --home beta --move transparent -A 1h --lease 8s --lock -- sh -ec '
          echo start >>log
          has_resumed() { [ $(hostname) = pc-beta ]; }
          echo ready; until [ -e /tmp/change-$MOSEY_JOB ] || has_resumed; do sleep 0.1; done
          cat input >>log; mv input used; echo changed
          until has_resumed; do sleep 0.1; done'
        """;
    String id;
    try {
      id = onLaptop(script).ok().line();
      mosey.await("the start", () -> onLaptop("mosq logs " + id).out(), "ready\n"::equals);
    } finally {
      onLaptop("mosctl noblock beta").ok();
    }
    onLaptop("migrate " + id + " checkpoint").ok();
    mosey.await("a checkpoint", () -> mosey.json("mosq", "show", id), job -> job.has("checkpoint"));
    mosey.runOn("gamma", "touch /tmp/change-" + id).ok();
    mosey.await("the changes", () -> onLaptop("mosq logs " + id).out(), "ready\nchanged\n"::equals);
    assertThat(onLaptop("mosq results " + id + " >&2; cat used").ok().line()).isEqualTo("old");
    mosey.powerOff("gamma");
    try {
      onLaptop("mosq wait " + id).ok();
    } finally {
      mosey.powerOn("gamma");
    }

    assertThat(onLaptop("mosq show " + id).out()).contains("resumed from its checkpoint");
    assertThat(onLaptop("ls; cat log used").out()).isEqualTo("log\nused\nstart\nold\nold\n");
  }

  @Test
  void nestedJobCannotAskForMoreThanIsExported() {
    String script =
        """
        mkdir work scratch; cd work; touch ../scratch/leftover
        TMPDIR=${PWD%/*}/scratch mosq submit --home beta --system host --follow -- sh -c '
          rm "$(mktemp)" && echo "used $TMPDIR"
          mosq submit --system home true || mosq submit --files /srv true || echo refused'
        """;
    CommandResult result = onLaptop(script).ok();
    assertThat(result.out()).isEqualTo("used /home/user/%s/scratch\nrefused\n".formatted(project));
    assertThat(result.err())
        .contains("beta does not have the software of alpha", "is not in the copy of your files")
        .doesNotContain("not copied");
  }

  @Test
  void taskCannotWriteBeyondTheQuota() {
    String script =
        """
        mosq submit --home beta --follow -- sh -c 'cd; trap "rm -f .reserved .written" EXIT
          fallocate -l 500M .reserved && echo reserved
          dd if=/dev/zero of=.written bs=1M count=20 conv=fsync'
        """;
    CommandResult result = onLaptop(script);
    assertThat(result.out()).isEqualTo("reserved\n");
    assertThat(result.err()).contains("Disk quota exceeded");
  }

  @Test
  @Tag("long")
  void submissionWarnsIfNoHostCanMountTheCopy() {
    mosey.powerOff("gamma");
    try {
      mosey.runOn("gamma", "MOSD_FILES_MOUNT=off mosixd start").ok();
      mosey.awaitReady("gamma");
      CommandResult waiting = onLaptop("mosq submit --home beta --on gamma true").ok();
      assertThat(waiting.err()).contains("none of its reachable hosts can mount the copy (gamma: ");
      onLaptop("mosq cancel " + waiting.line()).ok();
      assertThat(onLaptop("mosq submit --home beta --wait true").ok().err())
          .doesNotContain("can mount");
    } finally {
      mosey.powerOff("gamma");
      mosey.powerOn("gamma");
    }
  }

  @Test
  void laterSubmissionKeepsTheFilesThatATaskHasOpen() {
    String script =
        """
        echo old | tee edited >read
        mosq submit --home beta --on gamma -- sh -c 'exec 3>>moved 4>>edited 5<read; cat <&5
          echo 1 >&3; until [ -e go ]; do sleep 0.2; done; echo 2 >&3; echo job >&4'
        """;
    String id = onLaptop(script).ok().line();
    mosey.await(
        "the output",
        () -> onLaptop("mosq results " + id + " >&2; cat moved").out(),
        "1\n"::equals);
    onLaptop("mv moved peek; echo new | tee edited >read; touch go; mosq submit --home beta true")
        .ok();

    assertThat(onLaptop("mosq wait " + id).ok().err()).contains("edited.from-beta");
    assertThat(onLaptop("cat moved edited edited.from-beta").out())
        .isEqualTo("1\n2\nnew\nold\njob\n");
    assertThat(file("read.from-beta")).doesNotExist();
  }

  @Test
  void dependentAndNestedJobsShareTheCopy() {
    String script =
        """
        export MOSEY_SUBMIT_HOME=beta
        mkdir real-logs; ln -s $PWD/real-logs logs
        first=$(sbatch --parsable -H -o logs/first --wrap 'echo one | tee step')
        mosq submit --after $first --on gamma -- sh -c \\
          'mosq submit --wait --on beta --stdout nested -- cat step &&
           sbatch -W -o batch --wrap pwd'
        second=$(mosq show last -o quiet)
        mosq submit --home alpha --after $first true
        mosq show last -o quiet | grep -q ^alpha
        scontrol release $first; mosq wait last $second
        """;
    assertThat(onLaptop(SLURM + script).ok().err())
        .contains("the job may not see the files that beta.");
    assertThat(onLaptop("cat logs/first nested batch").out())
        .isEqualTo("one\none\n/home/user/" + project + "\n");
  }

  @Test
  void liveJobMigratesBetweenTheHomeAndOtherHostsButNotToTheLaptop() {
    mosey.assumeLiveMigration();
    String id =
        onLaptop(
                "mosq submit --home beta --move transparent -- sh -c 'exec 3>>log; flock 3; echo"
                    + " start >&3; echo up; until [ -e stop ]; do sleep 0.1; done; echo end >&3'")
            .ok()
            .line();
    mosey.await("the start", () -> onLaptop("mosq logs " + id).out(), "up\n"::equals);
    String first = mosey.host(id);
    onLaptop("migrate %s %s".formatted(id, first.equals("beta") ? "gamma" : "beta")).ok();
    onLaptop("migrate %s %s".formatted(id, first)).ok();
    assertThat(onLaptop("migrate " + id + " alpha").err()).contains("handed the job over");

    onLaptop("mosq results " + id).ok();
    assertThat(file("log")).hasContent("start");
    CommandResult result =
        onLaptop("touch stop; mosq submit --home beta --wait true; mosq wait " + id).ok();
    assertThat(result.err()).doesNotContain("not copied");
    assertThat(file("log")).hasContent("start\nend");
    assertThat(mosey.json("mosq", "show", id).path("restarts").asInt()).isZero();
  }

  @Test
  void unsuitableJobsAreRefusedBeforeAnythingIsCopied() {
    assertThat(onLaptop("mosq submit --home nowhere true").err()).contains("no such node");
    assertThat(onLaptop("mosq submit --home beta --on alpha true").err()).contains("--on alpha");
    assertThat(onLaptop("mosq submit --home beta --out x true").err()).contains("--in or --out");
    assertThat(onLaptop("mosq submit --no-copy . true").err()).contains("requires --home");
    assertThat(onLaptop("mosq submit --home beta --no-copy . true").err())
        .contains("working directory");
    assertThat(onLaptop("mosq submit --home beta --stdout ~/out true").err())
        .contains("outside the directories that are copied");
    assertThat(onLaptop("mkdir data; truncate -s 1T data/huge; mosq submit --home beta true").err())
        .contains("do not fit on beta", project + "/data (1024.0 GiB)", "--no-copy");
    onLaptop("rm data/huge").ok();
  }
}
