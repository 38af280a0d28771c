package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.linux.SystemCalls;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import dev.mosey.node.user.Account;
import dev.mosey.testkit.Prerequisites;
import dev.mosey.testkit.Programs;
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
class KeeperUserSwitchTest {
  private static final Account ANN =
      new Account("ann", 61_234, 61_235, List.of(61_235, 61_236), Path.of("/tmp"), "/bin/sh");

  @TempDir Path directory;
  private Keeper keeper;

  @BeforeEach
  void setUp() {
    Prerequisites.assumeRoot();
    keeper =
        KeeperTestSupport.startNativeKeeper(
            KeeperTestSupport.settings(Duration.ofMinutes(2)), KeeperTestSupport.newMarker());
  }

  @AfterEach
  void tearDown() {
    if (keeper != null) {
      keeper.close();
    }
  }

  private Recorder run(WorkloadSpec.Builder spec) {
    Recorder recorder = new Recorder();
    keeper.spawn(spec.runAs(ANN).directory(Path.of("/")).build(), recorder);
    return recorder;
  }

  private String outputOf(String script) {
    Recorder recorder = run(KeeperTestSupport.shell(script));
    recorder.awaitExit();
    return recorder.text(WorkloadStream.STDOUT) + recorder.text(WorkloadStream.STDERR);
  }

  @Test
  void dropsAllRootIdsAndCapabilities() {
    assertThat(
            outputOf("id -u; id -g; id -G; grep -E '^(Uid|Gid|CapEff|CapPrm)' /proc/self/status"))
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
  void jobEnvironmentCannotSetGroups() {
    Map<String, String> variables =
        new HashMap<>(KeeperTestSupport.environment(KeeperTestSupport.newMarker()));
    variables.put("MOSEY_GROUPS", "0 4");
    WorkloadSpec.Builder spec = WorkloadSpec.of("/bin/sh", "-c", "id -G; echo [$MOSEY_GROUPS]");
    Recorder recorder = run(spec.environment(variables));
    recorder.awaitExit();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("61235 61236\n[]\n");
  }

  @Test
  void workloadCannotInspectOrSignalKeeperOrWarden() {
    assertThat(outputOf("ls /proc/$$/fd")).isEqualTo("0\n1\n2\n");
    String probeScript =
        "w=$PPID; k=$(sed -n 's/^PPid:.//p' /proc/$w/status); for p in $w $k; do"
            + " kill -0 $p; kill -STOP $p; ls /proc/$p/fd; cat /proc/$p/environ; done";
    assertThat(outputOf(probeScript).lines().filter(line -> !line.isEmpty()))
        .hasSize(8)
        .allMatch(line -> line.matches("(?i).*(permission denied|not permitted).*"));
  }

  @Test
  void workloadCanOpenStandardStreamsByPath() throws IOException {
    assertThat(outputOf("echo out >/dev/stdout; echo err >/dev/stderr")).isEqualTo("out\nerr\n");
    Recorder recorder = run(KeeperTestSupport.shell("tty; echo x >$(tty)").terminal(24, 80, false));
    assertThat(recorder.awaitExit().value()).isZero();
    assertThat(recorder.text(WorkloadStream.STDOUT)).endsWith("x\r\n");
  }

  @Test
  void opensDirectoryAndFilesWithUserPermissions() throws IOException {
    Files.setAttribute(directory, "unix:mode", 0700);
    Path file = Files.writeString(directory.resolve("file"), "of root");
    Recorder directoryRecorder = new Recorder();
    keeper.spawn(
        KeeperTestSupport.shell("true").runAs(ANN).directory(directory).build(), directoryRecorder);
    assertThat(KeeperTestSupport.awaitResult(directoryRecorder.refused).reason())
        .isEqualTo(StartFailure.Reason.DIRECTORY);
    Recorder inputRecorder = run(KeeperTestSupport.shell("cat").stdinFile(file));
    assertThat(KeeperTestSupport.awaitResult(inputRecorder.refused).reason())
        .isEqualTo(StartFailure.Reason.INPUT);
    Path out = Files.createFile(directory.resolve("out"));
    Map<String, String> variables =
        new HashMap<>(KeeperTestSupport.environment(KeeperTestSupport.newMarker()));
    variables.put(WorkloadSpec.STDOUT, out.toString());
    run(WorkloadSpec.of("echo", "x").environment(variables)).awaitExit();
    assertThat(out).isEmptyFile();
  }

  /** The kernel clears the parent-death signal when a process changes its user. */
  @Test
  void killsWorkloadWhenWardenDies() {
    String marker = KeeperTestSupport.newMarker();
    Recorder recorder = run(KeeperTestSupport.shell("echo $PPID; exec sleep 300", marker));
    KeeperTestSupport.await(
        "the warden's pid is printed", () -> recorder.text(WorkloadStream.STDOUT).endsWith("\n"));
    long warden = Long.parseLong(recorder.text(WorkloadStream.STDOUT).strip());
    SystemCalls.kill(warden, SystemCalls.SIGKILL);
    KeeperTestSupport.awaitResult(recorder.lost);
    assertThat(KeeperTestSupport.livePids(marker)).isEmpty();
  }

  /**
   * Observes the session through pam_exec, which runs a command when the session opens and closes.
   */
  @Test
  void pamSessionSpansAllWorkloadProcesses() throws IOException {
    Prerequisites.assumeCanMount();
    Path pamDirectory = Files.createDirectory(directory.resolve("pam"));
    Path log = directory.resolve("log");
    Files.writeString(
        pamDirectory.resolve("mosey"),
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
    writeScript("note", "echo $PAM_TYPE $PAM_USER $(pgrep -c -G 61235 sleep) >> " + log);
    Path keeperBinary = Keepers.findBinary(KeeperTestSupport.settings(Duration.ofMinutes(2)));
    String mount = "mount --bind " + pamDirectory + " /etc/pam.d && exec " + keeperBinary;
    Path wrapper = writeScript("keeper", "exec unshare --mount sh -c '" + mount + "'");
    keeper.close();
    keeper =
        NativeKeeper.start(
            wrapper,
            KeeperTestSupport.settings(Duration.ofMinutes(2)),
            KeeperTestSupport.newMarker(),
            _ -> {});
    Account account = new Account("nobody", 61_234, 61_235, List.of(), Path.of("/"), "/bin/sh");
    Recorder recorder = new Recorder();
    String script = "id -u; echo $OF_SESSION; ulimit -n; ls /proc/$$/fd; sleep 300 & exit 3";
    keeper.spawn(
        KeeperTestSupport.shell(script).runAs(account).directory(Path.of("/")).build(), recorder);
    assertThat(recorder.awaitExit().value()).isEqualTo(3);
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("61234\nyes\n123\n0\n1\n2\n");
    assertThat(log).hasContent("open_session nobody 0\nclose_session nobody 0");

    Recorder childLister = new Recorder();
    keeper.spawn(
        KeeperTestSupport.shell("exec pgrep -c -P $$").runAs(account).build(), childLister);
    childLister.awaitExit();
    assertThat(childLister.text(WorkloadStream.STDOUT)).as("child processes").isEqualTo("0\n");

    Recorder missingRecorder = new Recorder();
    keeper.spawn(WorkloadSpec.of("no-such-program").runAs(account).build(), missingRecorder);
    assertThat(KeeperTestSupport.awaitResult(missingRecorder.refused).reason())
        .isEqualTo(StartFailure.Reason.NOT_FOUND);
    Recorder killedRecorder = new Recorder();
    keeper
        .spawn(KeeperTestSupport.shell("sleep 300").runAs(account).build(), killedRecorder)
        .kill();
    assertThat(killedRecorder.awaitExit().value()).isEqualTo(9);
    Files.writeString(pamDirectory.resolve("mosey"), "account required pam_deny.so\n");
    Recorder deniedRecorder = new Recorder();
    keeper.spawn(KeeperTestSupport.shell("true").runAs(account).build(), deniedRecorder);
    assertThat(KeeperTestSupport.awaitResult(deniedRecorder.refused).reason())
        .isEqualTo(StartFailure.Reason.USER);
    assertThat(KeeperTestSupport.awaitResult(deniedRecorder.refused).text())
        .startsWith("PAM rejected the user's account: ");
  }

  private Path writeScript(String name, String script) throws IOException {
    return Programs.writeScript(directory.resolve(name), script);
  }

  /** A workload can make its warden the terminal's foreground process group. */
  @Test
  void terminalSignalsDoNotKillWarden() {
    Prerequisites.assumeInstalled("python3");
    String script =
        "import os,fcntl,termios,time; import signal; signal.signal(signal.SIGTTOU,signal.SIG_IGN);"
            + " os.tcsetpgrp(0,os.getpgid(os.getppid())); os.killpg; os.write(1,b'now');"
            + " time.sleep(1); os.tcsetpgrp(0,os.getpgrp()); os.write(1,b'end')";
    Recorder recorder = new Recorder();
    KeeperWorkload workload =
        keeper.spawn(
            WorkloadSpec.of("python3", "-c", script)
                .environment(KeeperTestSupport.environment(KeeperTestSupport.newMarker()))
                .runAs(ANN)
                .directory(Path.of("/"))
                .terminal(24, 80, false)
                .build(),
            recorder);
    KeeperTestSupport.await(
        "the warden is in the foreground",
        () -> recorder.text(WorkloadStream.STDOUT).contains("now"));
    workload.write(WorkloadStream.STDIN, new byte[] {3, 28, 26}); // Ctrl-C, Ctrl-\, Ctrl-Z
    assertThat(recorder.awaitExit().value()).isZero();
    assertThat(recorder.text(WorkloadStream.STDOUT)).contains("end");
  }
}
