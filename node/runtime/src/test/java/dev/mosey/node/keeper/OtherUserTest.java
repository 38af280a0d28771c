package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.node.keeper.Keeping.Recorder;
import dev.mosey.node.user.Account;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a keeper that runs as root and starts workloads as another user. */
class OtherUserTest {
  private static final Account ANN =
      new Account("ann", 61_234, 61_235, List.of(61_235, 61_236), Path.of("/tmp"), "/bin/sh");

  @TempDir Path directory;
  private Keeper keeper;

  @BeforeEach
  void begin() {
    boolean isRoot = "root".equals(System.getProperty("user.name"));
    assumeTrue(isRoot || System.getenv("MOSEY_NO_SKIP") != null, "requires root to switch users");
    keeper = Keeping.nativeKeeper(Keeping.settings(Duration.ofMinutes(2)), Keeping.newMark());
  }

  @AfterEach
  void end() {
    if (keeper != null) {
      keeper.close();
    }
  }

  private Recorder run(WorkloadSpec.Builder spec) {
    Recorder recorder = new Recorder();
    keeper.spawn(spec.as(ANN).directory(Path.of("/")).build(), recorder);
    return recorder;
  }

  private String said(String script) {
    Recorder recorder = run(Keeping.shell(script));
    recorder.exit();
    return recorder.text(WorkloadStream.STDOUT) + recorder.text(WorkloadStream.STDERR);
  }

  @Test
  void itIsThatUserInAllAndForGood() {
    assertThat(said("id -u; id -g; id -G; grep -E '^(Uid|Gid|CapEff|CapPrm)' /proc/self/status"))
        .isEqualTo(
            """
            61234
            61235
            61235 61236
            Uid:\t61234\t61234\t61234\t61234
            Gid:\t61235\t61235\t61235\t61235
            CapPrm:\t0000000000000000
            CapEff:\t0000000000000000
            """);
  }

  @Test
  void noVariableOfAJobSaysWhoItIs() {
    Map<String, String> variables = new HashMap<>(Keeping.environment(Keeping.newMark()));
    variables.put("MOSEY_GROUPS", "0 4");
    WorkloadSpec.Builder spec = WorkloadSpec.of("/bin/sh", "-c", "id -G; echo [$MOSEY_GROUPS]");
    Recorder recorder = run(spec.environment(variables));
    recorder.exit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("61235 61236\n[]\n");
  }

  @Test
  void itHasNothingOfTheKeepersAndCanDoNothingToIt() {
    assertThat(said("ls /proc/$$/fd")).isEqualTo("0\n1\n2\n");
    String look =
        "w=$PPID; k=$(sed -n 's/^PPid:.//p' /proc/$w/status); for p in $w $k; do"
            + " kill -0 $p; kill -STOP $p; ls /proc/$p/fd; cat /proc/$p/environ; done";
    assertThat(said(look).lines().filter(line -> !line.isEmpty()))
        .hasSize(8)
        .allMatch(line -> line.matches("(?i).*(permission denied|not permitted).*"));
  }

  @Test
  void itOpensItsStreamsByNameLikeAnyProgram() throws IOException {
    assertThat(said("echo out >/dev/stdout; echo err >/dev/stderr")).isEqualTo("out\nerr\n");
    Recorder recorder = run(Keeping.shell("tty; echo x >$(tty)").terminal(24, 80, false));
    assertThat(recorder.exit().value()).isZero();
    assertThat(recorder.text(WorkloadStream.STDOUT)).endsWith("x\r\n");
  }

  @Test
  void itEntersAndReadsOnlyWhatItsUserMay() throws IOException {
    Files.setAttribute(directory, "unix:mode", 0700);
    Path file = Files.writeString(directory.resolve("file"), "of root");
    Recorder entering = new Recorder();
    keeper.spawn(Keeping.shell("true").as(ANN).directory(directory).build(), entering);
    assertThat(Keeping.get(entering.refused).reason()).isEqualTo(StartFailure.Reason.DIRECTORY);
    Recorder reading = run(Keeping.shell("cat").stdinFile(file));
    assertThat(Keeping.get(reading.refused).reason()).isEqualTo(StartFailure.Reason.INPUT);
    Path out = Files.createFile(directory.resolve("out"));
    Map<String, String> variables = new HashMap<>(Keeping.environment(Keeping.newMark()));
    variables.put(WorkloadSpec.STDOUT, out.toString());
    run(WorkloadSpec.of("echo", "x").environment(variables)).exit();
    assertThat(out).isEmptyFile();
  }

  /** The kernel clears the parent-death signal when a process changes its user. */
  @Test
  void itEndsWithItsWarden() {
    String mark = Keeping.newMark();
    Recorder recorder = run(Keeping.shell("echo $PPID; exec sleep 300", mark));
    Keeping.await(
        "the warden's pid is printed", () -> recorder.text(WorkloadStream.STDOUT).endsWith("\n"));
    long warden = Long.parseLong(recorder.text(WorkloadStream.STDOUT).strip());
    SystemCalls.kill(warden, SystemCalls.SIGKILL);
    Keeping.get(recorder.lost);
    assertThat(Keeping.alive(mark)).isEmpty();
  }

  /**
   * Observes the session through pam_exec, which runs a command when the session opens and closes.
   */
  @Test
  void aMachinesSessionIsOpenedBeforeItAndClosedAfterAllThatItHasStarted() throws IOException {
    Path modules = Files.createDirectory(directory.resolve("pam"));
    Path log = directory.resolve("log");
    Files.writeString(
        modules.resolve("mosey"),
        "account required pam_permit.so\n"
            + "session required pam_exec.so "
            + directory.resolve("note")
            + "\n"
            + "session required pam_env.so readenv=1 conffile="
            + directory.resolve("env")
            + "\n"
            + "session required pam_limits.so conf="
            + directory.resolve("limits")
            + "\n");
    Files.writeString(directory.resolve("env"), "OF_SESSION DEFAULT=yes\n");
    Files.writeString(directory.resolve("limits"), "* hard nofile 123\n* soft nofile 123\n");
    program("note", "echo $PAM_TYPE $PAM_USER $(pgrep -c -u 61234 sleep) >> " + log);
    Path real = Keepers.find(Keeping.settings(Duration.ofMinutes(2))).orElseThrow();
    String mount = "mount --bind " + modules + " /etc/pam.d && exec " + real;
    Path ours = program("keeper", "exec unshare --mount sh -c '" + mount + "'");
    keeper.close();
    keeper =
        NativeKeeper.start(
            ours, Keeping.settings(Duration.ofMinutes(2)), Keeping.newMark(), _ -> {});
    Account nobody = new Account("nobody", 61_234, 61_235, List.of(), Path.of("/"), "/bin/sh");
    Recorder recorder = new Recorder();
    String script = "id -u; echo $OF_SESSION; ulimit -n; ls /proc/$$/fd; sleep 300 & exit 3";
    keeper.spawn(Keeping.shell(script).as(nobody).directory(Path.of("/")).build(), recorder);
    assertThat(recorder.exit().value()).isEqualTo(3);
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("61234\nyes\n123\n0\n1\n2\n");
    assertThat(log).hasContent("open_session nobody 0\nclose_session nobody 0");

    Recorder missing = new Recorder();
    keeper.spawn(WorkloadSpec.of("no-such-program").as(nobody).build(), missing);
    assertThat(Keeping.get(missing.refused).reason()).isEqualTo(StartFailure.Reason.NOT_FOUND);
    Recorder killed = new Recorder();
    keeper.spawn(Keeping.shell("sleep 300").as(nobody).build(), killed).kill();
    assertThat(killed.exit().value()).isEqualTo(9);
    Files.writeString(modules.resolve("mosey"), "account required pam_deny.so\n");
    Recorder denied = new Recorder();
    keeper.spawn(Keeping.shell("true").as(nobody).build(), denied);
    assertThat(Keeping.get(denied.refused).reason()).isEqualTo(StartFailure.Reason.USER);
    assertThat(Keeping.get(denied.refused).text()).startsWith("PAM rejected the user's account: ");
  }

  private Path program(String name, String script) throws IOException {
    Path file = Files.writeString(directory.resolve(name), "#!/bin/sh\n" + script + "\n");
    Files.setAttribute(file, "unix:mode", 0755);
    return file;
  }

  /** A workload can make its warden the terminal's foreground process group. */
  @Test
  void whatIsTypedDoesNotEndItsWarden() {
    String script =
        "import os,fcntl,termios,time; import signal; signal.signal(signal.SIGTTOU,signal.SIG_IGN);"
            + " os.tcsetpgrp(0,os.getpgid(os.getppid())); os.killpg; os.write(1,b'now');"
            + " time.sleep(1); os.tcsetpgrp(0,os.getpgrp()); os.write(1,b'end')";
    Recorder recorder = new Recorder();
    KeeperWorkload body =
        keeper.spawn(
            WorkloadSpec.of("python3", "-c", script)
                .environment(Keeping.environment(Keeping.newMark()))
                .as(ANN)
                .directory(Path.of("/"))
                .terminal(24, 80, false)
                .build(),
            recorder);
    Keeping.await(
        "the warden is in the foreground",
        () -> recorder.text(WorkloadStream.STDOUT).contains("now"));
    body.write(WorkloadStream.STDIN, new byte[] {3, 28, 26}); // Ctrl-C, Ctrl-\, Ctrl-Z
    assertThat(recorder.exit().value()).isZero();
    assertThat(recorder.text(WorkloadStream.STDOUT)).contains("end");
  }
}
