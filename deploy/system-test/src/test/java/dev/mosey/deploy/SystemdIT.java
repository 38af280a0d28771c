package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the units in the distribution's {@code share/systemd}. No service manager runs here, so the
 * tests run the units' commands directly.
 */
class SystemdIT {
  private static final String SYSTEM_UNIT = "mosd.service";
  private static final String USER_UNIT = "user/mosd.service";
  private static final String AWAIT_READY =
      """
      import socket, sys
      server = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
      server.bind(sys.argv[1])
      server.settimeout(120)
      print("listening")
      while server.recv(4096) != b"READY=1":
          pass
      """;

  @ParameterizedTest
  @ValueSource(strings = {SYSTEM_UNIT, USER_UNIT})
  void stopTimeoutLeavesTimeToDrain(String name) throws IOException {
    List<String> unit = readUnit(name);
    assertThat(unit).contains("KillSignal=SIGTERM", "KillMode=mixed", "Delegate=yes");
    Config shutdown = ConfigFactory.defaultReference().getConfig("mosd.shutdown");
    Duration shutdownTime = shutdown.getDuration("drain").plus(shutdown.getDuration("leave"));
    assertThat(Duration.ofSeconds(Long.parseLong(value(unit, "TimeoutStopSec"))))
        .isGreaterThan(shutdownTime);
  }

  @ParameterizedTest
  @ValueSource(strings = {SYSTEM_UNIT, USER_UNIT})
  void unitPassesSystemdVerification(String name) throws IOException {
    try (Installation mosey = new Installation()) {
      Path copy = mosey.folder().resolve("mosd.service");
      List<String> unit = new ArrayList<>(readUnit(name));
      unit.replaceAll(line -> adaptLine(mosey, line));
      Files.write(copy, unit);
      for (String line : unit) {
        assertThat(line).matches("|#.*|\\[(Unit|Service|Install)]|[A-Z][A-Za-z]+=.+");
      }
      assertThat(Path.of(value(unit, "ExecStart"))).isExecutable();
      if (isOnPath("systemd-analyze")) {
        String scope = name.equals(USER_UNIT) ? "--user" : "--system";
        CommandResult result =
            mosey.run("systemd-analyze", scope, "--man=no", "verify", copy.toString());
        assertThat(result.out() + result.err()).isEmpty();
        assertThat(result.status()).isZero();
      }
    }
  }

  @Test
  void unitCommandsStartReloadAndStopNodeCleanly() throws Exception {
    try (Installation mosey = new Installation()) {
      List<String> unit = readUnit(SYSTEM_UNIT);
      ProcessBuilder builder = new ProcessBuilder(adaptLine(mosey, value(unit, "ExecStart")));
      builder.environment().putAll(mosey.environment());
      for (String setting : value(unit, "Environment").split(" ")) {
        String[] parts = setting.split("=", 2);
        builder.environment().put(parts[0], parts[1].replace("/var/lib", mosey.folder() + "/lib"));
      }
      // The settings that an administrator would put in /etc/default/mosd.
      builder.environment().putAll(Map.of("MOSD_PORT", "0", "MOSD_HTTP_PORT", "0"));
      Path keyDirectory = Path.of(builder.environment().get("MOSEY_KEY_DIR"));
      mosey.environment().put("MOSEY_KEY_DIR", keyDirectory.toString());
      Path variables = Files.writeString(mosey.folder().resolve("mosd.env"), "MOSD_LABEL=old\n");
      Path socket = mosey.folder().resolve("notify");
      builder
          .environment()
          .putAll(
              Map.of(
                  "MOSD_LABEL",
                  "old",
                  "INVOCATION_ID",
                  "1",
                  "MOSEY_ENVIRONMENT_FILE",
                  variables.toString(),
                  "NOTIFY_SOCKET",
                  socket.toString()));
      ProcessBuilder managerBuilder =
          new ProcessBuilder("python3", "-uc", AWAIT_READY, socket.toString());
      managerBuilder.environment().putAll(mosey.environment());
      Process manager = managerBuilder.start();
      assertThat(manager.inputReader().readLine()).isEqualTo("listening");
      Process node = builder.redirectError(mosey.folder().resolve("mosd.log").toFile()).start();
      assertThat(node.inputReader().readLine()).contains(" is up in a cluster of 1, http://");
      assertThat(manager.waitFor()).isZero();
      Path script = mosey.folder().resolve("saves");
      Files.writeString(script, "trap 'exit 85' TERM; echo begun; while :; do sleep 0.1; done\n");
      String id =
          mosey
              .run("mosq", "submit", "--move", "checkpoint", "--", "sh", script.toString())
              .ok()
              .line();
      mosey.await("the job to run", () -> mosey.run("mosq", "logs", id).out(), "begun\n"::equals);
      String[] reload = adaptLine(mosey, value(unit, "ExecReload")).split(" ");
      Files.writeString(variables, "MOSD_SLOTS=7\n");
      mosey.run(reload).ok();
      assertThat(mosey.run("mosctl", "status", "--json").ok().out())
          .contains("\"slots\":7")
          .doesNotContain("\"old\"");
      assertThat(node.inputReader().readLine()).contains(" is up in a cluster of 1, http://");
      assertThat(mosey.json("mosq", "show", id).path("restarts").asInt()).isZero();
      // A stop signal that arrives during the handover must be handled by the new daemon.
      mosey.run("sh", "-c", "mosctl restart && kill -TERM " + node.pid()).ok();
      long timeoutSeconds = Long.parseLong(value(unit, "TimeoutStopSec"));
      assertThat(node.waitFor(timeoutSeconds, TimeUnit.SECONDS)).isTrue();
      assertThat(node.exitValue()).isZero();
      assertThat(ProcessHandle.allProcesses())
          .noneMatch(
              process -> process.info().commandLine().orElse("").contains(script.toString()));
    }
  }

  /** Runs on private overlays of the system directories, starting from version 0.1's layout. */
  @Test
  void setupInstallsAndRemovesWhatThePackageProvides() {
    Prerequisites.assumeRoot();
    Prerequisites.assumeInstalled("apparmor_parser");
    String script =
        """
        mkdir layers && mount -t tmpfs none layers
        for directory in /etc /opt /usr/local /var/lib /var/log; do
          layer=$PWD/layers$directory
          mkdir -p $layer $layer.work
          options=lowerdir=$directory,upperdir=$layer,workdir=$layer.work
          mount -t overlay -o $options none $directory
        done
        mount -t tmpfs none /run
        mkdir -p /opt/mosey-old/share/systemd /opt/mosey-new /etc/systemd/system
        cp -r "$0/../bin" "$0/../libexec" "$0/../share" /opt/mosey-new
        ln -sfn mosey-old /opt/mosey
        echo old | tee /opt/mosey/share/systemd/mosd.service /etc/systemd/system/mosd.service
        echo pam_env | tee /etc/pam.d/cron /etc/pam.d/mosey
        echo other >/usr/local/bin/mon
        [ -e /etc/apparmor.d/abi/4.0 ] || install -D /dev/null /etc/apparmor.d/abi/4.0
        # The profile must not reach this machine's kernel.
        mount -t tmpfs none /sys
        /opt/mosey-new/libexec/setup upgrade
        grep -x RemoveIPC=no /usr/local/lib/systemd/logind.conf.d/50-mosey.conf
        perl -e 'do "/etc/needrestart/conf.d/mosey.conf"; ($unit, $on) = %{$nrconf{override_rc}};
          exit !("mosd.service" =~ $unit && "sshd.service" !~ $unit && $on eq 0)'
        grep -x '  userns,' /etc/apparmor.d/mosey
        # AppArmor 3 can check everything but the two lines that need version 4.
        [ -s /etc/apparmor.d/abi/4.0 ] || sed -i '/^abi /d; /userns,/d' /etc/apparmor.d/mosey
        apparmor_parser --skip-kernel-load --skip-cache /etc/apparmor.d/mosey
        cd /usr/local
        ls -L bin/features share/man/man1/mosq.1 share/bash-completion/completions/mosq
        ls /etc/default/mosd lib/systemd/system/mosd.service lib/systemd/system-generators/mosey
        test ! -e /etc/systemd/system/mosd.service
        grep pam_limits /etc/pam.d/mosey
        getent group mosey-admin
        /opt/mosey/libexec/setup remove
        test "$(find $OLDPWD/layers/usr/local -type f,l -printf %f)" = mon
        grep other bin/mon
        test ! -e /etc/apparmor.d/mosey
        test ! -e /etc/needrestart/conf.d/mosey.conf
        """;
    try (Installation mosey = new Installation()) {
      mosey.run("unshare", "-m", "sh", "-exc", script, mosey.binDirectory().toString()).ok();
    }
  }

  /** Adapts the paths and the user in a unit file line to the test installation. */
  private static String adaptLine(Installation mosey, String line) {
    return line.replaceFirst("(%h/.local/lib|/opt)/mosey/bin", mosey.binDirectory().toString())
        .replace("User=mosey", "User=root");
  }

  private static List<String> readUnit(String unit) throws IOException {
    Path home = Path.of(System.getProperty("mosey.root"), "deploy/target/mosey");
    return Files.readAllLines(home.resolve("share/systemd").resolve(unit));
  }

  private static String value(List<String> unit, String directive) {
    return unit.stream()
        .filter(line -> line.startsWith(directive + "="))
        .map(line -> line.substring(directive.length() + 1))
        .findFirst()
        .orElseThrow(() -> new AssertionError("the unit has no " + directive));
  }

  private static boolean isOnPath(String program) {
    return List.of(System.getenv("PATH").split(":")).stream()
        .anyMatch(folder -> Files.isExecutable(Path.of(folder, program)));
  }
}
