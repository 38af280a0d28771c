package dev.mosey.node.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.software.JobScanner;
import dev.mosey.policy.script.JobScan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class UserSoftwareTest {
  @TempDir Path home;

  private void write(String name, String content) throws IOException {
    Files.createDirectories(home.resolve(name).getParent());
    Files.writeString(home.resolve(name), content);
  }

  private UserSoftware find(Map<String, String> variables, String... programs) {
    return new UserSoftware(
        home, home.resolve("project"), variables, List.of(programs), JobScan.UNKNOWN);
  }

  private JobScan scanOf(String code) {
    return JobScanner.scan(List.of("job.sh"), code, home, Map.of());
  }

  @Test
  void scriptBringsTheEnvironmentThatItActivates() throws IOException {
    write("venv/pyvenv.cfg", "");
    for (String name : List.of("conda", "conda/envs/ml", "conda/envs/unused", ".conda/envs/r")) {
      write(name + "/conda-meta/history", "");
    }
    assertThat(find(Map.of(), "../venv/bin/activate", home + "/conda/envs").environments())
        .containsExactly(home.resolve("venv"));

    JobScan scan = scanOf("conda activate ml; echo unused; conda run -n r");
    List<String> setup = List.of(home + "/conda/etc/profile.d/conda.sh");
    Map<String, String> variables = Map.of("CONDA_EXE", home + "/conda/bin/conda");
    for (UserSoftware software :
        List.of(
            new UserSoftware(home, home, Map.of(), setup, scan),
            new UserSoftware(home, home, variables, List.of(), scan))) {
      assertThat(software.environments())
          .map(path -> home.relativize(path).toString())
          .containsExactlyInAnyOrder("conda", "conda/envs/ml", ".conda/envs/r");
    }
    assertThat(find(variables).environments()).isEmpty();
  }

  @Test
  void followsSourcedFilesExceptStartUpFiles() throws IOException {
    write("used/pyvenv.cfg", "");
    write("unused/pyvenv.cfg", "");
    write("project/setup.sh", ". ./setup.sh; source inner.sh");
    write("project/inner.sh", "source ~/used/bin/activate");
    write(".bashrc", "alias other='source ~/unused/bin/activate'");

    JobScan scan = scanOf("source ~/.bashrc; source setup.sh");
    Map<String, String> variables = Map.of("HOME", home.toString());
    assertThat(
            new UserSoftware(home, home.resolve("project"), variables, List.of(), scan)
                .environments())
        .containsExactly(home.resolve("used"));
  }

  private UserSoftware scan(String code, String... namedPaths) throws IOException {
    write("envs/venv/pyvenv.cfg", "");
    write("envs/venv/bin/activate", "");
    for (String name : List.of("conda", "conda/envs/ml", "conda/envs/ml-2", "conda/envs/test")) {
      write(name + "/conda-meta/history", "");
    }
    write("project/scripts/job.sh", code);
    write("project/scripts/env.sh", ". ~/envs/venv/bin/activate");
    write("project/sub/setup.sh", ". ~/envs/venv/bin/activate");
    Map<String, String> variables =
        Map.of(
            "HOME",
            home.toString(),
            "CONDA_EXE",
            home + "/conda/bin/conda",
            "PATH",
            home + "/conda/envs/test/bin:/usr/bin",
            "INHERITED",
            "venv");
    Path cwd = home.resolve("project");
    JobScan scan = JobScanner.scan(List.of("bash", "scripts/job.sh", "ml-2"), null, cwd, variables);
    return new UserSoftware(home, cwd, variables, List.of(namedPaths), scan);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "source \"$(dirname \"$0\")/env.sh\"",
        "DIR=$(cd \"$(dirname \"${BASH_SOURCE[0]}\")\" && pwd); . \"${DIR}/env.sh\"",
        "cd `dirname $0`; source env.sh",
        "source ${0%/*}/../../envs/venv/bin/activate",
        "export DIR=~/project/sub; source $DIR/setup.sh",
        "cd sub; source setup.sh",
        "cd ~/envs && source venv/bin/activate",
        "ROOT=$HOME/envs; source $ROOT/$INHERITED/bin/activate",
        "source ${VENV:-~/envs/venv}/bin/activate",
        "ROOT=~/envs; export PATH=$ROOT/venv/bin:$PATH; [ -n \"$X\" ] && test -f x"
      })
  void findsEnvironmentBehindComputedPath(String code) throws IOException {
    UserSoftware software = scan(code);
    assertThat(software.environments()).containsExactly(home.resolve("envs/venv"));
  }

  @ParameterizedTest
  @CsvSource({
    "E=ml; conda activate $E, ml",
    "conda activate \"$1\", ml-2",
    "for e in ml ml-2; do conda run --no-capture-output -n $e python; done, ml",
    "N=m; conda activate ${N}l, ml",
    "source $(conda info --base)/bin/activate ml, ml",
    "export PATH=$(conda info --base)/envs/ml/bin:$PATH, ml",
    "B=$(dirname $(dirname $CONDA_EXE)); PATH=\"$B/envs/$1/bin:${PATH}\" python, ml-2",
    "cd ~/conda; conda activate envs/ml, ml"
  })
  void findsCondaEnvironmentBehindComputedName(String code, String name) throws IOException {
    UserSoftware software = scan(code);
    assertThat(software.environments())
        .contains(home.resolve("conda"), home.resolve("conda/envs/" + name))
        .doesNotContain(home.resolve("conda/envs/test"));
  }

  @Test
  void copiesLibrariesThatTheScriptAddsToTheSearchPath() throws IOException {
    write("lib/v2/module.py", "");
    UserSoftware software =
        scan("export PYTHONPATH=~/lib/v2:$(pwd)/sub:$(pwd):../${PYTHONPATH:+:$PYTHONPATH}");
    assertThat(software.libraries()).contains(home.resolve("lib/v2")).doesNotContain(home);
  }

  @Test
  void copiesSourcedFilesUnlessTheyAreHidden() throws IOException {
    write(".api-keys", "");
    write("step0.sh", ". ~/envs/venv/bin/activate");
    for (int i = 1; i <= 30; i++) {
      write("step" + i + ".sh", ". ~/step" + (i - 1) + ".sh");
    }
    UserSoftware software = scan(". ~/.api-keys; . ~/step30.sh");
    assertThat(software.environments()).containsExactly(home.resolve("envs/venv"));
    assertThat(software.libraries())
        .contains(home.resolve("step0.sh"), home.resolve("step30.sh"))
        .doesNotContain(home.resolve(".api-keys"));
  }

  @Test
  void longListOfCommandsStaysWithinTheLimits() throws IOException {
    assertThat(
            scan(". ~/envs/venv/bin/activate\n" + "./fit.sh data\n".repeat(20_000)).environments())
        .containsExactly(home.resolve("envs/venv"));
  }

  @Test
  void variablesDoNotGrowBeyondTheLimit() throws IOException {
    UserSoftware software = scan("A=x;" + "A=$A$A;".repeat(100));
    assertThat(software.words().stream().mapToInt(String::length).sum()).isLessThan(4 << 20);
  }

  @Test
  void environmentBringsItsInterpreterAndEditablePackages() throws IOException {
    String packages = "env/lib/python3.12/site-packages/";
    write("env/pyvenv.cfg", "home = " + home + "/.pyenv/versions/3.12/bin\n");
    write(packages + "a.pth", "# comment\nimport os\n" + home + "/a\n../../../../relative\n");
    write(packages + "b.egg-link", home + "/b\n.");
    String origin = "{\"dir_info\": {%s}, \"url\": \"file://" + home + "/%s\"}";
    write(
        packages + "c-1.dist-info/direct_url.json",
        origin.formatted("\"editable\": true", "c%20d"));
    write(packages + "e-1.dist-info/direct_url.json", origin.formatted("", "built-from"));

    UserSoftware software = find(Map.of(), home + "/env/bin/python", "/usr/bin/cat");
    assertThat(software.environments())
        .containsExactly(home.resolve("env"), home.resolve(".pyenv/versions/3.12"));
    assertThat(software.libraries())
        .map(path -> home.relativize(path).toString())
        .contains("a", "relative", "b", "c d")
        .doesNotContain("built-from");
  }

  @Test
  void findsUserLibrariesButNeverTheWholeHomeDirectory() throws IOException {
    write(".Renviron", "TOKEN=x\nR_LIBS_USER=\"~/rlibs/%p/%v\"\n");
    write(".local/lib/python3.11/site-packages/module.py", "");

    assertThat(find(Map.of("PYTHONPATH", "::src:" + home, "R_LIBS", "${HOME}/more")).libraries())
        .map(path -> home.relativize(path).toString())
        .contains("rlibs", "more", "project/src", ".local/lib/python3.11", ".Rprofile")
        .doesNotContain("");
  }
}
