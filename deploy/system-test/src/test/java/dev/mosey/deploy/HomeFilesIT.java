package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Checks that jobs see the submitter's files on machines that share no file system. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class HomeFilesIT {
  /**
   * A Python program that modifies its files in several ways between two synchronization points,
   * and then prints their contents.
   */
  private static final String CHANGE_EVERYTHING =
      """
      import mmap, os, sqlite3, time
      def gate(name):
          open(f"/tmp/at-{os.environ['MOSEY_ID']}-{name}", "w").close()
          while not os.path.exists(name): time.sleep(0.05)
      db = sqlite3.connect("db", isolation_level=None)
      db.execute("create table t(x)")
      for name in "mapped", "header", "rewritten", "consumed", "replaced":
          open(name, "w").write("0")
      mapped = mmap.mmap(os.open("mapped", os.O_RDWR), 1)
      header = os.open("header", os.O_RDWR)
      gate("checkpointed")
      mapped[0] += 1
      mapped.flush()
      os.pwrite(header, b"%d" % (int(os.pread(header, 1, 0)) + 1), 0)
      count = int(open("rewritten").read()) + 1
      open("rewritten", "w").write(str(count))
      open("next", "w").write(str(int(open("replaced").read()) + 1))
      os.rename("next", "replaced")
      os.unlink("consumed")
      os.mkdir("made")
      open("made/log", "a").write("1")
      db.execute("insert into t values (1)")
      gate("lost")
      names = "mapped", "header", "rewritten", "replaced", "made/log"
      rows, = db.execute("select count(*) from t").fetchone()
      print(*(open(name).read() for name in names), rows)
      """;

  private static TestMachines mosey;
  private static int projectCount;

  private String project;

  @BeforeAll
  static void createPerMachineFiles() {
    mosey = TestMachines.sharedForFiles();
    for (String machine : TestMachines.NODES) {
      mosey.runOn(machine, "mkdir .ssh; hostname | tee .ssh/key >machine").ok();
    }
  }

  @BeforeEach
  void createProjectOnAlpha() {
    project = "project " + ++projectCount;
    mosey.runOn("alpha", "mkdir '" + project + "'").ok();
  }

  private CommandResult runInProject(String script) {
    return mosey.runOn("alpha", "cd '" + project + "' && " + script);
  }

  private Path file(String name) {
    return mosey.homeFile("alpha", project + "/" + name);
  }

  private void awaitFile(String name) {
    mosey.await(name, () -> Files.exists(file(name)), exists -> exists);
  }

  @Test
  @Tag("core")
  void arrayTasksSeeSubmitterFilesOnEveryMachine() throws IOException {
    Files.writeString(
        file("task.sh"),
        "cat ~/machine >/dev/shm/$$; mv /dev/shm/$$ ../result-$MOSEY_TASK\n"
            + Installation.hostBarrierScript(3));
    CommandResult result =
        runInProject("mkdir hosts; cd hosts; mosq submit --wait -a 1-24 -- sh ../task.sh").ok();

    assertThat(result.err()).isEmpty();
    assertThat(file("hosts").toFile().list()).hasSize(3);
    assertThat(runInProject("cat result-*").out()).isEqualTo("pc-alpha\n".repeat(24));
    assertThat(mosey.homeFile("beta", project)).doesNotExist();
    assertThat(runInProject("mosq show last").out()).containsPattern("exports +/home/user\n");
    assertThat(runInProject("mosrun -r alpha stat -f -c %T .").line()).doesNotContain("fuse");
  }

  @Test
  void scriptsStdinNestedSubmitsAndPythonUseMount() throws IOException {
    Prerequisites.assumeInstalled("python3");
    Files.writeString(file("job.sh"), "#!/bin/sh\nhostname; cat - ~/machine\n");
    assertThat(
            runInProject("echo in >in; mosq submit --follow --on beta --stdin in --script job.sh")
                .ok()
                .out())
        .isEqualTo("pc-beta\nin\npc-alpha\n");
    assertThat(runInProject("mosrun -r gamma mosq submit --follow -- cat in").ok().out())
        .isEqualTo("in\n");
    assertThat(runInProject("mosrun -r beta ./missing").status()).isEqualTo(127);
    String program =
        """
        import mosey, socket
        with mosey.Executor(on=["gamma"]) as pool:
            print(*pool.submit(lambda: (socket.gethostname(), open("in").read().strip())).result())
        """;
    String python = "PYTHONPATH=" + SeparateMachines.DISTRIBUTION + "/share/python python3 -c '";
    assertThat(runInProject(python + program + "'").ok().line()).isEqualTo("pc-gamma in");
  }

  @Test
  @Tag("core")
  void exportsCredentialsOnlyOnRequest() {
    assertThat(runInProject("mosrun -r beta cat ~/.ssh/key").ok().line()).isEqualTo("pc-beta");
    assertThat(runInProject("mosrun -r beta --files ~/.ssh cat ~/.ssh/key").ok().line())
        .isEqualTo("pc-alpha");
    assertThat(
            runInProject(
                    "echo x >~/.netrc; mosq submit --wait --on beta -- cat ~/.netrc; mosq show"
                        + " last")
                .out())
        .contains("looked for /home/user/.netrc, which is exported only if --files names it");
  }

  @Test
  @Tag("core")
  void directoryExportedBySymlinkIsVisibleUnderBothPaths() {
    runInProject(
            "mkdir -p /var/tmp/disk/set; hostname >/var/tmp/disk/set/input;"
                + " ln -s disk /var/tmp/link; ln -s /var/tmp/link/set data")
        .ok();

    for (String path : List.of("/var/tmp/link", "data")) {
      String read = "cat data/input /var/tmp/link/set/input /var/tmp/disk/set/input";
      assertThat(runInProject("mosrun -r beta --files " + path + " " + read).ok().out())
          .isEqualTo("pc-alpha\n".repeat(3));
    }
    CommandResult unexported =
        runInProject("cd data; mosq submit --on gamma -- true; mosq cancel last");
    assertThat(unexported.err()).contains("export the directory with --files .");
    assertThat(
            runInProject("ln -s \"$PWD\" /var/tmp/back; mosrun --files /var/tmp/back true").err())
        .contains("/var/tmp/back is a symbolic link into another exported directory");
  }

  @Test
  @Tag("core")
  void otherDirectoriesAreExportedOnRequest() {
    String data = "/var/tmp/only/on/alpha";
    runInProject("mkdir -p %s; hostname >%1$s/input".formatted(data)).ok();
    assertThat(runInProject("mosrun -r beta cat " + data + "/input").status()).isOne();
    for (String commandPrefix :
        List.of("mosrun --files %s", "cd %s; mosrun --files .", "cd /; MOSEY_FILES=%s mosrun")) {
      assertThat(
              runInProject(commandPrefix.formatted(data) + " -r beta cat " + data + "/input")
                  .ok()
                  .line())
          .isEqualTo("pc-alpha");
    }
    assertThat(runInProject("mosrun --files /etc true").err())
        .contains("/etc is a system directory");
    assertThat(runInProject("mosrun --files nowhere true").err())
        .contains("no such directory: 'nowhere'");
    assertThat(runInProject("mosrun --files local --files . true").err())
        .contains("cannot be combined");
  }

  @Test
  void liveJobMigratesWithExecutableOpenFilesAndMappings() throws IOException {
    Prerequisites.assumeInstalled("python3");
    mosey.assumeLiveMigration();
    Files.writeString(
        file("count.py"),
        """
        import mmap, os, time
        log = open("log", "w", buffering=1)
        open("mapped", "wb").write(bytes(8))
        count = memoryview(mmap.mmap(os.open("mapped", os.O_RDWR), 8)).cast("q")
        while not os.path.exists("stop"):
            count[0] += 1
            print(count[0], file=log)
            time.sleep(0.02)
        print(count[0])
        """);
    String id =
        runInProject(
                "cp /usr/bin/python3 .; echo in >in; mosq submit --move transparent --lock --stdin"
                    + " in -- ./python3 count.py")
            .ok()
            .line();
    awaitFile("mapped");
    for (String target : List.of("alpha", "beta", "gamma", "alpha", "gamma")) {
      if (!mosey.host(id).equals(target)) {
        mosey.run("migrate", id, target).ok();
      }
    }
    assertThat(runInProject("mosq exec " + id + " -- sh -c 'hostname; ls log'").ok().out())
        .isEqualTo("pc-gamma\nlog\n");
    assertThat(mosey.run("mosq", "why", id).out()).contains("uses files from alpha");
    Files.createFile(file("stop"));
    mosey.run("mosq", "wait", id).ok();

    int count = Integer.parseInt(mosey.run("mosq", "logs", id).line());
    assertThat(file("log")).hasContent(Installation.counterOutput(count));
    assertThat(mosey.json("mosq", "show", id).path("restarts").asInt()).isZero();
  }

  @Test
  void locksStayHeldAcrossMigrationsAndDaemonRestarts() throws IOException {
    Prerequisites.assumeInstalled("python3");
    mosey.assumeLiveMigration();
    Files.writeString(
        file("hold.py"),
        """
        import fcntl, os, struct, time
        whole, ranges, described = (open(name, "w+") for name in ("whole", "ranges", "described"))
        fcntl.flock(whole, fcntl.LOCK_EX)
        fcntl.lockf(ranges, fcntl.LOCK_EX, 10, 0)
        fcntl.lockf(ranges, fcntl.LOCK_SH, 10, 20)
        fcntl.fcntl(described, fcntl.F_OFD_SETLK, struct.pack("hhqqi", fcntl.F_WRLCK, 0, 0, 0, 0))
        open("held", "w").close()
        while not os.path.exists("stop"): time.sleep(0.1)
        for each in whole, ranges, described: each.write("done"); each.flush()
        fcntl.flock(whole, fcntl.LOCK_UN)
        fcntl.lockf(ranges, fcntl.LOCK_UN, 10, 0)
        described.close()
        while not os.path.exists("exit"): time.sleep(0.1)
        """);
    mosey.run("mosctl", "block", "alpha").ok();
    String id =
        runInProject("mosq submit --move transparent --lease 2m --lock -- python3 hold.py")
            .ok()
            .line();
    try {
      awaitFile("held");
    } finally {
      mosey.run("mosctl", "noblock", "alpha").ok();
    }
    String range = "lockf(f, LOCK_EX, 1, 5)";
    List<Process> waiters =
        List.of(
            startLockWaiter("whole", "flock(f, LOCK_EX)"),
            startLockWaiter("ranges", range),
            startLockWaiter("described", range));
    for (int move = 0; move < 2; move++) {
      mosey.run("migrate", id, mosey.host(id).equals("beta") ? "gamma" : "beta").ok();
    }
    assertThat(mosey.run("migrate", id, "alpha").err())
        .contains("holds a lock on /home/user/" + project);
    for (String machine : List.of("alpha", mosey.host(id))) {
      mosey.restart(machine);
    }
    Files.createFile(file("stop"));
    for (Process waiter : waiters) {
      assertThat(waiter.getInputStream()).hasContent("done");
    }
    Files.createFile(file("exit"));
    mosey.run("mosq", "wait", id).ok();
    assertThat(mosey.json("mosq", "show", id).path("restarts").asInt()).isZero();
  }

  /** Starts a program on the home that prints a file as soon as it gets a lock on it. */
  private Process startLockWaiter(String name, String lock) throws IOException {
    String program =
        "from fcntl import *; f = open('%s', 'r+'); %s; print(f.read())"
            .formatted(file(name), lock);
    return new ProcessBuilder("python3", "-c", program).redirectErrorStream(true).start();
  }

  @Test
  void hostLossRollsBackFilesUnlessChangedByAnotherProgram() throws IOException {
    Prerequisites.assumeInstalled("python3");
    mosey.assumeLiveMigration();
    Files.writeString(file("change.py"), CHANGE_EVERYTHING);
    String submit = "mosq submit --move transparent -A 1h --lease 8s --lock --on beta,gamma -- ";
    mosey.run("mosctl", "block", "gamma").ok();
    String soleWriterId = runInProject(submit + "python3 change.py").ok().line();
    String sharedFileScript =
        "echo start >>both; touch /tmp/at-$MOSEY_ID-checkpointed; until [ -e checkpointed ]; do"
            + " sleep 0.1; done; echo mine >>both; touch /tmp/at-$MOSEY_ID-lost; until [ -e lost ];"
            + " do sleep 0.1; done";
    String sharedWriterId = runInProject(submit + "sh -c '" + sharedFileScript + "'").ok().line();
    for (String id : List.of(soleWriterId, sharedWriterId)) {
      awaitGate(id, "checkpointed");
      mosey.run("migrate", id, "checkpoint").ok();
      mosey.await(
          "a checkpoint", () -> mosey.json("mosq", "show", id), job -> job.has("checkpoint"));
    }
    mosey.run("mosctl", "noblock", "gamma").ok();
    Files.createFile(file("checkpointed"));
    awaitGate(soleWriterId, "lost");
    awaitGate(sharedWriterId, "lost");
    mosey.powerOff("beta");
    try {
      runInProject(
              "echo other >>both; touch lost; mosq wait " + soleWriterId + " " + sharedWriterId)
          .ok();
    } finally {
      mosey.powerOn("beta");
    }

    assertThat(mosey.run("mosq", "logs", soleWriterId).line()).isEqualTo("1 1 1 1 1 1");
    assertThat(mosey.run("mosq", "show", soleWriterId).out())
        .contains("resumed from its checkpoint");
    assertThat(mosey.json("mosq", "show", soleWriterId).path("note").asText())
        .contains("later changes to the exported files were rolled back, unless beta shares");
    assertThat(file("both")).hasContent("start\nmine\nother\nstart\nmine\n");
    assertThat(mosey.run("mosq", "show", sharedWriterId).out().replaceAll("\\s+", " "))
        .contains(
            "restarted from the beginning",
            "another program has also changed /home/user/" + project + "/both");
    Path logs = mosey.homeFile("alpha", ".local/state/mosey/alpha/undo-1");
    mosey.await(
        "the undo logs to be deleted",
        () -> List.of(logs.toFile().list()),
        remainingLogs -> !remainingLogs.contains(soleWriterId));
  }

  @Test
  void releasedDefaultsMountFilesWithoutSnapshotOrMigration() {
    String command =
        "mosq submit --move never --system host --follow --on gamma -- sh -c"
            + " 'cp ~/machine copy; echo ${MOSEY_SNAPSHOT-host} ${MOSEY_TMPDIR-never}'";
    assertThat(runInProject(command).ok().out()).isEqualTo("host never\n");
    assertThat(file("copy")).hasContent("pc-alpha");
  }

  @Test
  void taskBlocksWhileHomeIsDownThenContinues() {
    String script =
        "touch /tmp/at-$MOSEY_ID-started; until [ -e /tmp/$MOSEY_ID ]; do sleep 0.1; done;"
            + " cat ~/machine >copy";
    String id =
        runInProject("mosq submit --exclusive --on beta -- sh -c '" + script + "'").ok().line();
    awaitGate(id, "started");
    // Only the home's answer to the start report lets the host extend the lease.
    mosey.await("the start report", () -> mosey.state(id), "running"::equals);

    mosey.powerOff("alpha");
    try {
      mosey.runOn("beta", "touch /tmp/" + id).ok();
      mosey.await(
          "the reason",
          () -> mosey.runOn("gamma", "mosq why " + id).out().replaceAll("\\s+", " "),
          explanation -> explanation.contains("blocked on files from alpha"));
      assertThat(
              mosey
                  .runOn("gamma", "timeout 60 mosq submit --follow --on beta -- hostname")
                  .ok()
                  .line())
          .isEqualTo("pc-beta");
      // By default, mosq and mosps show only the caller's jobs, and gamma's user has another name.
      assertThat(mosey.runOn("beta", "mosq").out()).containsPattern(id + " .*blocked");
      for (String listing : List.of("mosq ls", "mosps -a")) {
        assertThat(mosey.runOn("gamma", listing).out()).containsPattern(id + " .*blocked");
      }
    } finally {
      mosey.powerOn("alpha");
    }

    mosey.run("mosq", "wait", id).ok();
    assertThat(file("copy")).hasContent("pc-alpha");
    assertThat(mosey.json("mosq", "show", id).path("restarts").asInt()).isZero();
  }

  private static void awaitGate(String id, String name) {
    mosey.await(
        name,
        () -> mosey.runOn("beta", "test -e /tmp/at-" + id + "-" + name).status(),
        status -> status == 0);
  }

  @Test
  @Tag("core")
  void warnsAboutPathsThatOtherNodesDoNotSee() {
    String data = "/var/tmp/outside";
    runInProject(
            "mkdir -p %s/bin linked; cp /bin/true %1$s/bin/tool; ln -s %1$s linked/data; >%1$s/in"
                .formatted(data))
        .ok();
    for (String command :
        List.of(
            "mosq submit -- cat %s/in",
            "mosq submit -- true --out=%s/new/result",
            "mosq submit -- sh -c 'cat %s/*.csv'",
            "PATH=%s/bin:$PATH mosq submit -- tool",
            "mosq submit --cwd %s -- true",
            "mosq submit --each -- cat ::: %s/in",
            "D=%s mosq submit -- sh -c 'cat \"$D/in\"'")) {
      assertThat(runInProject(command.formatted(data)).ok().err())
          .as(command)
          .contains("add --files " + data + "\n")
          .hasLineCount(1);
    }
    assertThat(runInProject("cd linked; mosq submit -- true").err())
        .contains("add --files '/home/user/" + project + "/linked/data'");
    assertThat(
            runInProject(
                    SeparateMachines.DISTRIBUTION
                        + "/share/slurm/bin/sbatch --wrap 'cat "
                        + data
                        + "/in'")
                .err())
        .contains("MOSEY_FILES=" + data);
    for (String command : List.of("cat %s/in", "%s/bin/tool")) {
      assertThat(
              runInProject(
                      "mosq submit --on beta -- "
                          + command.formatted(data)
                          + " 2>/dev/null; mosq wait last 2>&1")
                  .out())
          .contains("add --files " + data);
    }
    assertThat(
            runInProject("ln -s %s %1$s2; mosq submit --files %1$s -- cat %1$s2/in".formatted(data))
                .err())
        .contains("add --files " + data + "2");
    for (String options : List.of("--files local", "--files " + data, "--on alpha")) {
      assertThat(runInProject("mosq submit " + options + " -- true " + data).ok().err()).isEmpty();
    }
    assertThat(
            runInProject(
                    "mosq submit -- true /etc/passwd /usr/share /tmp/new s/a/b/ http://var/tmp ~ "
                        + mosey.folder())
                .ok()
                .err())
        .isEmpty();
  }

  @Test
  void taskHasWritableRuntimeDirectory() {
    runInProject(
            "mkdir -p -m 700 /tmp/session; XDG_RUNTIME_DIR=/tmp/session mosrun -r beta sh -c 'touch"
                + " $XDG_RUNTIME_DIR/f'")
        .ok();
  }

  @Test
  void waitNotesThatTheScriptWasEditedUnderAnArray() {
    String submit = "mosq submit --wait -a 1-2 --on beta -- sh run.sh";
    assertThat(runInProject("echo true >run.sh; " + submit).ok().err()).isEmpty();
    assertThat(runInProject("echo 'sleep 0.1; touch run.sh' >run.sh; " + submit).ok().err())
        .contains("run.sh was modified");
  }

  @Test
  void migratingAnArrayAsksForItsTasks() {
    String script =
        """
        id=$(mosq submit --move restart -a 1-2 -- sh -c ': >started; sleep 60')
        until [ -e started ]; do sleep 0.05; done
        migrate $id beta; mosq cancel $id
        """;
    assertThat(runInProject(script).err()).contains("it is an array", "migrate -j");
  }

  /** After sudo or su, the shell's pipes belong to another user. */
  @Test
  void mosrunRelaysPipesThatItsUserCannotReopen() {
    String script =
        "echo text | { chmod 0 /dev/stdin /dev/stdout; timeout 60 mosrun -r alpha cat; } | cat";
    assertThat(runInProject(script).ok().out()).isEqualTo("text\n");
  }

  /** A warden starts its next task before the mount has released the previous one. */
  @Test
  void shortTasksInQuickSuccessionEachWriteTheirFile() {
    runInProject("mosq submit --wait -a 1-600 --not alpha -- sh -c 'echo 1 >$MOSEY_TASK'").ok();
    assertThat(runInProject("cat *").out()).isEqualTo("1\n".repeat(600));
  }

  @Test
  void executorFollowsItsLiveJobToAnotherHost() throws IOException {
    Prerequisites.assumeInstalled("python3");
    mosey.assumeLiveMigration();
    Files.writeString(
        file("job.py"),
        """
        import mosey, socket, time
        with mosey.Executor() as pool:
            pool.submit(abs, -1).result()
            open("ready", "w").close()
            while socket.gethostname() == "pc-beta":
                time.sleep(0.1)
            print(pool.submit(abs, -2).result(), pool._node.json("GET", "status")["node"])
        """);
    String script =
        """
        id=$(PYTHONPATH=%s/share/python mosq submit --move transparent --on beta python3 job.py)
        until [ -e ready ] && migrate $id gamma; do sleep 0.2; done
        mosq wait $id; mosq logs $id
        """
            .formatted(SeparateMachines.DISTRIBUTION);
    assertThat(runInProject(script).ok().out()).endsWith("2 gamma\n");
  }

  @Test
  void whySuggestsStableDirectoryWhichRemovesTheWaits() {
    String script =
"""
mkdir -p data/a; echo 1 >data/a/f; ln -s data link
id=$(mosq submit --on beta -a 7 -- sh -c 'while read x <data/a/f; do :; done')
until mosq why $id | grep -- --stable; do sleep 0.5; done; mosq cancel $id
id=$(mosq submit --on beta --stable link -- bash -c \\
  'for i in {1..5000}; do read <data/a/f; done; sleep 1.5; touch done; sleep 60')
until [ -e done ]; do sleep 0.1; done; mosq why $id; mosq cancel $id
""";
    assertThat(runInProject(script).ok().out())
        .containsPattern("--stable '.*/" + project + "/data/a'")
        .containsPattern("waited in \\d\\d? requests");
  }

  @Test
  void runningTaskLosesStableTreeWhoseParentIsClosed() {
    String script =
"""
top=$(mktemp -d); mkdir $top/data; for i in $(seq 50); do echo 1 >$top/data/f$i; done; sleep 1
id=$(mosq submit --on beta --files $top/data --stable $top/data -- bash -c 'for ((n = 0; ; n++)); do
  read <$0/f$((n % 50 + 1)) || exit 0; ((n != 5000)) || touch warm; done' $top/data)
until [ -e warm ]; do sleep 0.1; done
chmod 0 $top; mosq wait --timeout 60 $id; mosq logs $id; chmod 700 $top; rm -r $top
""";
    CommandResult result = runInProject(script).ok();
    assertThat(result.out() + result.err()).contains(" done");
  }

  @Test
  void unusableStableDirectoryIsReported() {
    assertThat(runInProject("! mosrun --stable missing true").ok().err())
        .contains("not a directory");
    assertThat(runInProject("! mosrun --stable none --stable . true").ok().err())
        .contains("cannot be combined");
    assertThat(
            runInProject("MOSEY_STABLE=missing:/usr/share mosq submit --wait -- true").ok().err())
        .contains("'missing' is ignored", "/usr/share is ignored, because it is not exported");
  }

  @Test
  void pythonExecutorDeclaresRelativeStableDirectories() {
    Prerequisites.assumeInstalled("python3");
    String script =
"""
mkdir a b; MOSEY_STABLE=a PYTHONPATH=%s/share/python python3 -c 'import mosey, subprocess
for stable in (), "b":
  with mosey.Executor(stable=stable) as pool:
    print(pool.submit(subprocess.getoutput, "mosq show $MOSEY_ID | grep ^stable").result())'
"""
            .formatted(SeparateMachines.DISTRIBUTION);
    assertThat(runInProject(script).ok().out())
        .containsSubsequence(project + "/a\n", project + "/b\n");
  }
}
