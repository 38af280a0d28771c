package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a job keeps the files that it has written on its host's disks, or stays there. */
class LiveScratchIT {
  private static final List<String> SCRATCH_DIRECTORIES = List.of("/tmp", "/var/tmp", "/dev/shm");

  /** Each writes "one" to the file $n in the directory $d. The JVM keeps running. */
  private static final Map<String, String> WRITERS =
      new TreeMap<>(
          Map.of(
              "shell", "echo one >$d/$n",
              "child", "(cd $d; perl -e 'open F, \">$ARGV[0]\"; print F \"one\\n\"' $n)",
              "static", "./static $d $n",
              "jvm", "echo $d/$n >>requests; until [ -s $d/$n ]; do sleep 0.01; done",
              "rename",
                  "echo one >$TMPDIR/new; perl -e 'rename shift, shift or exit 1' $TMPDIR/new $d/$n"
                      + " || mv $TMPDIR/new $d/$n"));

  /** Each sets $n from $c, the name of the case. Only the first is spelled out in the script. */
  private static final List<String> NAMINGS =
      List.of("n=%s", "n=.$(echo $c | sha1sum | cut -c -9)", "n=$c.d/deep/%41");

  private static final List<String> LATER_USES =
      List.of(
          "if [ -e $d/$n ]; then echo two >>$d/$n; else echo fresh >$d/$n; fi; cat $d/$n",
          "mv $d/$n $d/$n.old; stat -c '%a %s' $d/$n.old; cat $d/$n*",
          "rm $d/$n; ls $d/$n 2>/dev/null || echo deleted");

  private static final String JVM =
      """
      import java.nio.file.*;
      void main() throws Exception {
        for (int done = 0; Files.notExists(Path.of("go")); Thread.sleep(10)) {
          var paths = Files.readAllLines(Path.of("requests"));
          for (; done < paths.size(); done++) {
            Files.writeString(Path.of(paths.get(done)), "one\\n");
          }
        }
      }
      """;

  private final LiveProcess job = new LiveProcess();

  @AfterEach
  void stop() {
    job.close();
  }

  private String on(String machine, String command) {
    return job.runOn(machine, command).ok().out();
  }

  /** Returns a script that writes a file for every combination, and uses each after "ready". */
  private static String generatedScript() {
    StringBuilder before = new StringBuilder(": >requests; java -Xms256m -Xmx256m Writer.java &\n");
    StringBuilder after = new StringBuilder("ready\n");
    int count = 0;
    for (String directory : SCRATCH_DIRECTORIES) {
      for (String writer : WRITERS.values()) {
        for (String naming : NAMINGS) {
          for (String use : LATER_USES) {
            String name = "case" + ++count + "x";
            String variables =
                "c=%s d=%s; %s; ".formatted(name, directory, naming.replace("%s", name));
            before.append(variables + "mkdir -p $(dirname $d/$n); " + writer + "\n");
            after.append(variables + "echo $c; " + use + "\n");
          }
        }
      }
    }
    return before + after.toString() + "wait\n";
  }

  @ParameterizedTest
  @ValueSource(strings = {"migration", "sandbox", "freeze", "lost host", "rebooted host"})
  void generatedJobGivesTheLocalResult(String event) throws IOException {
    Files.writeString(job.folder().resolve("Writer.java"), JVM);
    Files.writeString(job.folder().resolve("script"), generatedScript());
    job.compile("append.c");
    on("alpha", "gcc -static -o static append.c");
    String local = on("gamma", "export TMPDIR=/tmp; ready() { touch go; }; . ./script; rm go");
    on("gamma", "rm -rf /tmp/case* /var/tmp/case* /dev/shm/case*");
    (event.equals("sandbox") ? job.sandboxed() : job).start(". ./script");
    switch (event) {
      case "freeze" -> job.migrate("alpha");
      case "lost host", "rebooted host" -> {
        job.checkpoint().powerOff("alpha");
        on("alpha", "echo later | tee -a /tmp/case*x /var/tmp/case*x; rm -r /dev/shm/case*");
        assertThat(job.restore(event.equals("lost host") ? "beta" : "alpha")).isEqualTo("up");
      }
      default -> job.checkpoint().migrate("beta").migrate("alpha");
    }
    assertThat(job.finish()).isEqualTo(local).contains("one\ntwo\n");
  }

  /** The home directories of these machines are separate, and are not exported. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "sh -c 'cd; echo one >state'",
        "sh -c 'cd; echo two >>old/file'",
        "sh -c 'cd; rm old/file'",
        "sh -c 'cd; mv old/file old/other'",
        "unshare -Urm sh -c 'cd; echo one >state'"
      })
  void staysWithTheDiskThatAnExitedChildHasChanged(String change) throws IOException {
    on("alpha", "mkdir ~/old; echo one >~/old/file; sleep 0.05");
    job.start(change + "; ready").checkpoint().migrate("alpha").checkpointAndExit();
    assertThat(job.restore("beta")).startsWith("lost the job may need /home/user,");
    assertThat(job.restore("alpha")).isEqualTo("up");
  }

  @Test
  void leavesADiskThatItHasOnlyRead() throws IOException {
    on("alpha", "echo input >~/input; sleep 0.05");
    job.start("text=$(cd; perl -pe 1 input); ready; echo $text");
    assertThat(job.migrate("beta").finish()).isEqualTo("input\n");
  }

  @Test
  void twoDisksAreNotOneBecauseTheirRootsShareAnInodeNumber() throws IOException {
    String mount =
        "mount -t tmpfs disk /mnt; exec setpriv --inh-caps=-all --ambient-caps=-all \"$@\"";
    job.through("unshare", "-Umc", "--keep-caps", "sh", "-ec", mount, "sh");
    job.start("(cd /mnt; echo 1 >sums; cd \"$OLDPWD\"; ready)").checkpointAndExit();
    assertThat(job.restore("beta")).startsWith("lost the job may need /mnt,");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void neighborsDoNotKeepAJobThatUsesOnlyItsOwnFiles(boolean isSandboxed) throws IOException {
    (isSandboxed ? job.sandboxed() : job)
        .start("echo own >$TMPDIR/f; ready; cat $TMPDIR/f; rm $TMPDIR/f");
    job.checkpoint();
    on(
        "alpha",
        "mkdir /tmp/mosey-task-abcdef; for d in ~ /tmp /var/tmp /dev/shm /tmp/mosey-task-abcdef; do"
            + " head -c 70M /dev/zero >$d/large; echo >$d/small; done");
    assertThat(job.migrate("beta").migrate("gamma").finish()).isEqualTo("own\n");
    assertThat(job.keepLeftovers()).isEmpty();
    assertThat(on("gamma", "ls /tmp /var/tmp")).doesNotContain("small", "mosey-migrated");
  }

  @Test
  void failsInsteadOfContinuingWithoutAFileThatStayedBehind() throws IOException {
    job.start("ready; cd /tmp; cat large* | wc -c");
    on("alpha", "head -c 70M /dev/zero >/tmp/large");
    assertThat(job.migrate("beta").migrate("gamma").finishWithStatus()).isEqualTo(125);
    assertThat(job.keepLeftovers()).contains("/tmp/large", "did not migrate");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          (cd /tmp; head -c 70M /dev/zero >f)                         | more than 64 MiB
          (mkdir /tmp/d; cd /tmp/d; seq 10001 >l; xargs touch <l)     | more than 10000 changed
          echo >$TMPDIR/f; ln $TMPDIR/f /tmp/f                        | hard link
          (py "import sqlite3; c = sqlite3.connect('/tmp/f.db'); ready()") | SQLite
          """)
  void staysWithFilesThatCannotBeCarried(String script, String reason) throws IOException {
    job.start(script + "; ready").checkpointAndExit();
    assertThat(job.restore("beta")).startsWith("lost the job may need /tmp/").contains(reason);
    assertThat(job.restore("alpha")).isEqualTo("up");
  }

  @Test
  void carriesAnOpenFileUnlessAnotherProgramUsesIt() throws IOException {
    job.start("exec 5>/var/tmp/log; echo one >&5; ready; echo two >&5; cat /var/tmp/log");
    on("alpha", "exec 6</var/tmp/log; sleep 300 >/dev/null 2>&1 & echo $! >other");
    assertThat(job.checkpointAndExit().restore("beta")).contains("/var/tmp/log", "using too");
    assertThat(job.restore("alpha")).isEqualTo("up");
    on("alpha", "p=$(cat other); kill $p; while [ -e /proc/$p/fd/6 ]; do :; done");
    assertThat(job.migrate("beta").finish()).isEqualTo("one\ntwo\n");
    assertThat(job.keepLeftovers()).contains("an outdated version of /var/tmp/log remains on");
  }

  @Test
  void carriesSparseFilesAndOlderFilesInChangedDirectories() throws IOException {
    on("alpha", "mkdir -p /tmp/a/in; echo old >/tmp/a/in/f; sleep 0.05");
    job.start(
        "(cd /tmp; mv a b; truncate -s 9G s; echo end >>s); ready; cd /tmp; cat b/*/f; tail -c 4"
            + " s");
    assertThat(job.migrate("beta").finish()).isEqualTo("old\nend\n");
  }

  @Test
  void keepsSmallOlderFilesEvenIfTheTargetHasOthers() throws IOException {
    on("alpha", "mkdir /tmp/in; echo one | tee /tmp/in/a /tmp/same; sleep 0.05");
    on("beta", "echo two >/tmp/same");
    job.start("ready; cd /tmp; cat in/* same");
    assertThat(job.migrate("beta").migrate("gamma").finish()).isEqualTo("one\none\n");
    assertThat(job.keepLeftovers()).isEmpty();
  }

  @Test
  void needsTheInputThatItNamesOnADiskThatItHasUsed() throws IOException {
    on("alpha", "echo input >~/input; sleep 0.05");
    job.start("cat /home/user/input; ready").checkpointAndExit();
    assertThat(job.restore("beta")).contains("/home/user/input, which is missing");
    on("beta", "echo input >~/input");
    assertThat(job.restore("beta")).isEqualTo("up");
  }

  @Test
  void needsTheOlderInputThatItNamesInVarTmp() throws IOException {
    on("alpha", "echo input >/var/tmp/input; sleep 0.05");
    job.start("ready; echo more >>/var/tmp/input").checkpointAndExit();
    assertThat(job.restore("beta")).contains("/var/tmp/input, which is missing");
  }

  @Test
  void reportsADirectoryThatItHasRemovedOnlyFromItsCopy() throws IOException {
    job.start("mkdir /tmp/lock; ready; rmdir /tmp/lock").migrate("beta").finish();
    assertThat(job.keepLeftovers()).contains("/tmp/lock remains on");
  }

  @Test
  void leavesCredentialsBehind() throws IOException {
    job.withEnvironment("KRB5CCNAME", "FILE:/tmp/ticket").start("ready; ls /tmp");
    on("alpha", "cd /tmp; touch ticket krb5cc_1000 x509up_u1000 other");
    assertThat(job.migrate("beta").finish()).contains("other").doesNotContain("ticket", "1000");
  }

  @Test
  void frozenJobKeepsItsHostsDirectoriesWhateverOthersDo() throws IOException {
    job.start("echo one >/tmp/result; ready; cat /tmp/later >>/tmp/result").checkpointAndExit();
    on("alpha", "echo two >/tmp/later");
    assertThat(job.restore("alpha")).isEqualTo("up");
    job.finish();
    assertThat(on("alpha", "cat /tmp/result")).isEqualTo("one\ntwo\n");
  }
}
