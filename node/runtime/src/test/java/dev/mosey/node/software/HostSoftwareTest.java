package dev.mosey.node.software;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.script.JobScan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostSoftwareTest {
  @TempDir Path root;

  @Test
  void jobGetsSubmittersZoneByNameOrElseByRule() throws IOException {
    Path file = Files.createDirectories(root.resolve("usr/share/zoneinfo/Asia")).resolve("Tokyo");
    Files.createSymbolicLink(
        Files.createDirectory(root.resolve("etc")).resolve("localtime"),
        Files.writeString(file, "TZif2\nJST-9\n"));
    MachineZone home = new MachineZone(root);
    MachineZone bareHost = new MachineZone(root.resolve("bare"));
    assertThat(home.applyTo(Map.of(), home.current(), false)).isEmpty();
    assertThat(home.applyTo(Map.of(), home.current(), true)).containsEntry("TZ", "Asia/Tokyo");
    assertThat(bareHost.applyTo(Map.of(), home.current(), false)).containsEntry("TZ", "JST-9");
    assertThat(bareHost.applyTo(Map.of("TZ", "EST5"), home.current(), false))
        .containsEntry("TZ", "EST5");
  }

  @Test
  void findsInterpreterBehindEnvAndVenvLink() throws IOException {
    Files.createSymbolicLink(root.resolve("python"), Path.of("/bin/cat"));
    Files.setAttribute(
        Files.writeString(root.resolve("job"), "#!/usr/bin/env -S python -u\n"), "unix:mode", 0755);
    assertThat(find(List.of("./job"), null, root, root + ":/bin")).containsExactly("/bin/cat");
    assertThat(
            find(
                List.of("job"), "#!/bin/sh\n# not ls; ls \necho 'a; ls ' | ./python", root, "/bin"))
        .containsExactly("/bin/sh", "/bin/cat");
  }

  @Test
  void notesOfSeveralHostsMergeAndSurviveRestart() {
    DifferenceLog log = new DifferenceLog(root.resolve("log"));
    log.add(new DifferenceLog.Difference(7, List.of("/bin/awk"), List.of("beta")));
    log.add(new DifferenceLog.Difference(7, List.of("/bin/awk"), List.of("gamma")));
    log.save();
    assertThat(new DifferenceLog(root.resolve("log")).noteOf(7, false))
        .containsOnlyOnce("/bin/awk")
        .contains("beta, gamma", "--system home");
    assertThat(log.noteOf(8, false)).isNull();
  }

  @Test
  void findsProgramsBehindWrappersAndInTheUsersScripts() throws IOException {
    Files.setAttribute(
        Files.writeString(root.resolve("job"), "#!/bin/sh\nX=1 nice -n 5 cat ls\n./job\n"),
        "unix:mode",
        0755);
    for (String command :
        List.of("timeout 5 env A=1 cat ls", "./job", "sh -e job", "nice sh -ec cat")) {
      assertThat(find(List.of(command.split(" ")), null, root, "/bin:/usr/bin"))
          .as(command)
          .contains("/bin/cat")
          .doesNotContain("/bin/ls");
    }
  }

  private static List<String> find(List<String> command, String script, Path cwd, String path) {
    return JobScanner.scan(command, script, cwd, Map.of("PATH", path)).programs().stream()
        .filter(JobScan.Program::isInstalled)
        .map(JobScan.Program::path)
        .toList();
  }
}
