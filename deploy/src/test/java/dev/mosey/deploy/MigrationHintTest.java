package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks the advice that a build prints if it cannot download CRIU. */
class MigrationHintTest {
  private static final Path LIBEXEC = Path.of("src/dist/libexec");

  private static final String RESTRICTION = "proc/sys/kernel/apparmor_restrict_unprivileged_userns";

  @TempDir Path root;

  @BeforeAll
  static void assumeSupportedCpu() {
    assumeTrue(System.getProperty("os.arch").equals("amd64"), "needs x86-64");
  }

  private void write(String path, String text) throws IOException {
    Files.createDirectories(root.resolve(path).getParent());
    Files.writeString(root.resolve(path), text);
  }

  private void writeProgram(String path, String script) throws IOException {
    write(path, "#!/bin/sh\n" + script + "\n");
    Files.setAttribute(root.resolve(path), "unix:mode", 0755);
  }

  private static String run(String... command) throws Exception {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }

  private String hint(Path libexec) throws Exception {
    return run("sh", libexec.resolve("migration-hint").toString(), root.toString());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          ID=ubuntu;ID_LIKE=debian;UBUNTU_CODENAME=noble    | ppa:criu/ppa && sudo apt install criu
          ID=linuxmint;ID_LIKE="ubuntu";UBUNTU_CODENAME=jammy;VERSION_CODENAME=vera | ppa:criu/ppa
          ID=ubuntu;ID_LIKE=debian;UBUNTU_CODENAME=resolute | run: sudo apt install criu
          ID=debian;VERSION_CODENAME=trixie                 | run: sudo apt install criu
          ID=debian;VERSION_CODENAME=bookworm               | /libexec/get-criu
          ID=fedora;VERSION_CODENAME=""                     | run: sudo dnf install criu
          ID="rocky";ID_LIKE="rhel centos fedora"           | install CRIU 4 or later
          ID=manjaro;ID_LIKE=arch                           | run: sudo pacman -S criu
          NAME=Other                                        | install CRIU 4 or later
          """)
  void namesCommandForDistribution(String release, String advice) throws Exception {
    write("etc/os-release", release.replace(';', '\n'));
    assertThat(hint(LIBEXEC)).contains(advice).hasLineCount(1);
  }

  @Test
  void namesAppArmorCommandThatShellCanRun() throws Exception {
    write(RESTRICTION, "1\n");
    Path libexec = Files.createDirectory(root.resolve("ann's $HOME")).toRealPath();
    Files.copy(LIBEXEC.resolve("migration-hint"), libexec.resolve("migration-hint"));

    String command = hint(libexec).replaceFirst("(?s).* allow them, run: ", "");

    assertThat(run("sh", "-c", "printf '%s\\n' " + command).lines())
        .containsExactly("sudo", libexec.resolve("system-settings").toString(), "install");
  }

  @Test
  void namesOnlyStepsThatAreStillNeeded() throws Exception {
    Path libexec = Files.createDirectories(root.resolve("mosey/libexec"));
    Files.copy(LIBEXEC.resolve("migration-hint"), libexec.resolve("migration-hint"));
    write(RESTRICTION, "1\n");
    writeProgram("usr/sbin/criu", "echo Version: 3.19");
    assertThat(hint(libexec)).contains("CRIU 4", "system-settings");

    writeProgram("usr/sbin/criu", "echo Version: 4.2; echo GitID: v4.2");
    assertThat(hint(libexec)).contains("system-settings").hasLineCount(1);

    writeProgram("mosey/lib/node/native/mosd-view", "exit 0");
    assertThat(hint(libexec)).isEmpty();
  }

  @Test
  void failedDownloadEndsWithHint() throws Exception {
    writeProgram("bin/apt-get", "exit 100");

    // With --package, the script ignores a CRIU that this machine has.
    String script = "PATH=$0/bin:$PATH exec sh \"$1\" --package \"$0/sources\" \"$0/criu\"";
    assertThat(run("sh", "-c", script, root.toString(), LIBEXEC.resolve("get-criu").toString()))
        .startsWith("get-criu: cannot download CRIU")
        .endsWith("CRIU 4 or later\n" + run("sh", LIBEXEC.resolve("migration-hint").toString()));
  }
}
