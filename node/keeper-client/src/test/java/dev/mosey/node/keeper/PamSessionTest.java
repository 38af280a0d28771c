package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import dev.mosey.node.user.Account;
import dev.mosey.testkit.Prerequisites;
import dev.mosey.testkit.Programs;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the keeper in a mount namespace with a private PAM configuration. */
class PamSessionTest {
  private static final Account USER =
      new Account("nobody", 61_244, 61_245, List.of(), Path.of("/"), "/bin/sh");

  @TempDir Path directory;
  private final Recorder recorder = new Recorder();
  private Keeper keeper;

  @BeforeEach
  void configurePam() throws IOException {
    Prerequisites.assumeCanMount();
    Files.writeString(
        directory.resolve("mosey"),
        """
        account required pam_permit.so
        session required pam_env.so conffile=/dev/null envfile=/etc/pam.d/environment
        """);
  }

  @AfterEach
  void stopKeeper() {
    if (keeper != null) {
      keeper.close();
    }
  }

  @Test
  void keepsSubmittedVariablesExceptThoseOfSession() throws IOException {
    Files.write(
        directory.resolve("environment"),
        List.of(
            "PATH=/bin",
            "LANG=de_DE",
            "LC_ALL=de_DE",
            "KRB5CCNAME=new",
            "SITE=lab",
            "HIP_VISIBLE_DEVICES=1"));
    printEnvironment(
        "true", Map.of("PATH", "/venv/bin", "LANG", "C", "KRB5CCNAME", "old", "MOSEY_GPU", "0"));
    recorder.awaitExit();
    assertThat(recorder.text(WorkloadStream.STDOUT).lines())
        .contains("PATH=/venv/bin", "LANG=C", "KRB5CCNAME=new", "SITE=lab")
        .doesNotContain("PATH=/bin", "LC_ALL=de_DE", "KRB5CCNAME=old", "HIP_VISIBLE_DEVICES=1");
  }

  @Test
  void reportsLoaderErrorAsFailedStart() throws IOException {
    String binary =
        Files.readString(Path.of("target/native/mosd-session"), StandardCharsets.ISO_8859_1);
    Path newer = writeProgram("newer", binary.replace("GLIBC_2.17", "GLIBC_9.99"));
    printEnvironment(
        "mount --bind " + newer + " " + Keepers.sessionHelper().orElseThrow(), Map.of());
    assertRefused("GLIBC_9.99");
  }

  @Test
  void refusesToSkipBrokenPamLibrary() throws IOException {
    printEnvironment(
        "mount --bind /dev/null $(/sbin/ldconfig -p | grep -om1 '/.*/libpam.so.0')", Map.of());
    assertRefused("cannot load libpam");
  }

  @ParameterizedTest
  @CsvSource({"acct_expired, true", "auth_err, true", "authinfo_unavail, false"})
  void distinguishesRejectedAccountFromOutage(String status, boolean isRejected)
      throws IOException {
    Files.writeString(
        directory.resolve("mosey"), "account required pam_debug.so acct=" + status + "\n");

    printEnvironment("true", Map.of());

    assertRefused("the user's account");
    assertThat(recorder.refused.join().isAccountRejected()).isEqualTo(isRejected);
  }

  @Test
  void renewsLeaseAndKeepsInputWhileModuleIsSlow() throws IOException {
    Path marker = startKeeperWithSlowModule();
    long expiryMillis = BootClock.system().millis() + 3_000;
    KeeperWorkload workload =
        spawn(WorkloadSpec.of("/bin/cat").stdinPipe().leaseBootMillis(expiryMillis));
    workload.write(WorkloadStream.STDIN, new byte[] {'x'});
    workload.closeStream(WorkloadStream.STDIN);
    workload.leaseUntil(expiryMillis + 300_000);
    KeeperTestSupport.await(
        "the module outlasts the first lease",
        () -> Files.exists(marker) && BootClock.system().millis() > expiryMillis + 500);

    Files.delete(marker);

    assertThat(recorder.lost).isNotDone();
    assertThat(recorder.awaitExit().shellStatus()).isZero();
    assertThat(recorder.text(WorkloadStream.STDOUT)).isEqualTo("x");
  }

  @Test
  void killsWorkloadWhileModuleIsSlow() throws IOException {
    Path marker = startKeeperWithSlowModule();
    KeeperWorkload workload = spawn(WorkloadSpec.of("/bin/true"));
    KeeperTestSupport.await("the module runs", () -> Files.exists(marker));

    workload.kill();

    assertThat(recorder.awaitExit().shellStatus()).isEqualTo(137);
  }

  private void assertRefused(String text) {
    KeeperTestSupport.await(
        "the start ends", () -> recorder.refused.isDone() || recorder.started.isDone());
    assertThat(recorder.started).isNotDone();
    assertThat(recorder.refused.join().reason()).isEqualTo(StartFailure.Reason.USER);
    assertThat(recorder.refused.join().text()).contains(text);
  }

  private void printEnvironment(String setup, Map<String, String> submitted) throws IOException {
    startKeeper(setup);
    spawn(WorkloadSpec.of("/usr/bin/env").environment(submitted));
  }

  private KeeperWorkload spawn(WorkloadSpec.Builder spec) {
    return keeper.spawn(spec.runAs(USER).directory(Path.of("/")).build(), recorder);
  }

  /** The module creates the file "entered", and returns once that file is deleted. */
  private Path startKeeperWithSlowModule() throws IOException {
    Path marker = directory.resolve("entered");
    Path module =
        writeProgram(
            "slow",
            "#!/bin/sh\n: >%1$s; while [ -e %1$s ]; do /bin/sleep 0.1; done\n".formatted(marker));
    Files.writeString(
        directory.resolve("mosey"),
        "account required pam_permit.so\nsession required pam_exec.so " + module + "\n");
    startKeeper("true");
    return marker;
  }

  private void startKeeper(String setup) throws IOException {
    KeeperSettings settings = KeeperTestSupport.settings(Duration.ofMinutes(2));
    String script =
        """
        #!/bin/sh
        exec unshare --mount sh -c "mount --bind %s /etc/pam.d && %s && exec %s"
        """
            .formatted(directory, setup, Keepers.findBinary(settings));
    keeper =
        NativeKeeper.start(
            writeProgram("keeper", script), settings, KeeperTestSupport.newMarker(), _ -> {});
  }

  private Path writeProgram(String name, String content) throws IOException {
    return Programs.write(directory.resolve(name), content.getBytes(StandardCharsets.ISO_8859_1));
  }
}
