package dev.mosey.node.software;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.host.step.MpiSettings;
import dev.mosey.policy.script.JobScan;
import dev.mosey.protocol.job.OptionKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JobScannerTest {
  @TempDir Path root;

  private void program(String name, String text) throws IOException {
    Files.createDirectories(root.resolve(name).getParent());
    Files.setAttribute(Files.writeString(root.resolve(name), text), "unix:mode", 0755);
  }

  private JobScan scan(String script) throws IOException {
    program("bin/tool", "");
    return JobScanner.scan(
        List.of("job"),
        script,
        root,
        Map.of(
            "HOME",
            root.toString(),
            "PATH",
            root + "/bin:/usr/bin:/bin",
            "BASH_FUNC_exported%%",
            "() { :; }"));
  }

  private List<Boolean> certaintyOfTool(String script) throws IOException {
    return scan(script).programs().stream()
        .filter(program -> program.path().endsWith("/tool"))
        .map(JobScan.Program::isCertain)
        .toList();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "tool",
        "exec nice -n 5 tool ls",
        "srun -n $N -J name tool",
        "env -i tool -l",
        "sh -o errexit -c tool",
        "flock lock tool",
        "./inner",
        "sh inner",
        "eval tool",
        "cd $D; cd ${HOME:-.}/bin; ../inner",
        "~/inner",
        "sh \"${HOME}\"/inner",
        "cd bin && ../inner",
        "(cd bin); ./inner",
        "#!/usr/bin/env tool"
      })
  void findsCommandForCertain(String script) throws IOException {
    program("inner", "#!/bin/sh\n./inner\nsh inner\ntool\n");
    assertThat(certaintyOfTool(script)).containsExactly(true);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "srun -J tool ls",
        "srun -J tool $PROGRAM",
        "nice $PROGRAM tool",
        "cd $D; bin/tool",
        "print(1)\ntool"
      })
  void guessIsUncertain(String script) throws IOException {
    assertThat(certaintyOfTool(script)).containsExactly(false);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "cat <<END\ntool = 1.5\nEND",
        "nice ls tool",
        "command -v tool",
        "tool() { :; }; tool",
        "#!/bin/cat\ntool = 1"
      })
  void ignoresWordsThatAreNotCommands(String script) throws IOException {
    assertThat(certaintyOfTool(script)).isEmpty();
  }

  @Test
  void findsCommandLateInALongScriptOrReportsTheLimit() throws IOException {
    assertThat(certaintyOfTool(commands(900) + "# padding\n".repeat(10_000) + "tool"))
        .containsExactly(true);
    assertThat(scan(commands(900)).isComplete()).isTrue();
    assertThat(scan(commands(1_100)).isComplete()).isFalse();
    assertThat(scan("#".repeat(JobScanner.BYTES_MAX)).isComplete()).isFalse();
  }

  private static String commands(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> "command" + i + "\n")
        .collect(Collectors.joining());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "typo",
        "cd x; ls | typo",
        "timeout 5 typo",
        "sh -c typo",
        "sh typo",
        "set -e; ./typo",
        "#!/usr/bin/env typo",
        "typo; source x",
        "typo load x; other",
        "cd bin || exit 1; ./typo",
        "source ~/typo; other",
        "cd \"$HOME\"; mkdir -p out; date; ./typo",
        "echo starting >log; sh typo"
      })
  void reportsMissingCommand(String script) throws IOException {
    assertThat(scan(script).missing()).singleElement().asString().endsWith("typo");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "module load x; other",
        ". env/bin/activate; other",
        "[ -f ~/optional ] && . ~/optional",
        "source on-path; other",
        "declare -F ml && ml gcc",
        "conda activate x; other",
        "export PATH=x:$PATH; other",
        "env PATH=x other",
        "#!/bin/bash -l\nother",
        "tool; ./built",
        "cd x; ./built",
        "echo ls >written.sh; sh ./written.sh",
        "PATH=x other",
        "eval 'other x'",
        "f() { other; }; source x; f",
        "command -v other && other",
        "exported",
        "$X; {}",
        "time cd x",
        "srun 3dtool input",
        "nice --name other ls",
        "installed"
      })
  void doesNotReportCommandThatMayExistLater(String script) throws IOException {
    program("bin/srun", "");
    program("bin/3dtool", "");
    program("bin/module", "");
    program("bin/conda", "");
    Files.createDirectories(root.resolve("env/bin"));
    Files.createFile(root.resolve("env/bin/activate"));
    program("bin/installed", "#!/bin/sh\nother\n");
    assertThat(scan(script).missing()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "ssh nas true",
        "make && scp a nas:",
        "fit\n rsync -a result me@nas:",
        "rsync a \\\n \"$HOST:b\""
      })
  void findsLogins(String code) throws IOException {
    assertThat(scan(code).sshCommand()).isPresent();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "# a; ssh nas",
        "echo no ssh here",
        "ssh-keygen -l",
        "rsync a b; echo c:",
        "rsync nas::a b",
        "rsync rsync://nas/a b",
        "cat <<E\nssh nas\nE"
      })
  void ignoresCommandsThatDoNotLogIn(String code) throws IOException {
    assertThat(scan(code).sshCommand()).isEmpty();
  }

  @Test
  void findsMpiSettingsInCalledScriptsButNotInComments() throws IOException {
    program("inner", "#!/bin/sh\nmpirun --map-by node:PE=2 x # if_exclude\n");
    assertThat(MpiSettings.chosenIn(scan("./inner"))).isEqualTo(OptionKey.MpiChoices.BINDING);
    assertThat(scan("./inner").mayStartRanks()).isTrue();
    assertThat(scan("cat <<E # mpirun\nmpirun\nE").mayStartRanks()).isFalse();
  }
}
