package dev.mosey.node.gateway.submit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UserSoftwareTest {
  @TempDir Path home;

  private void write(String name, String content) throws IOException {
    Files.createDirectories(home.resolve(name).getParent());
    Files.writeString(home.resolve(name), content);
  }

  private UserSoftware find(Map<String, String> variables, String... programs) {
    return new UserSoftware(home, home.resolve("project"), variables, List.of(programs), List.of());
  }

  @Test
  void scriptBringsTheEnvironmentThatItActivates() throws IOException {
    write("venv/pyvenv.cfg", "");
    for (String name : List.of("conda", "conda/envs/ml", "conda/envs/unused", ".conda/envs/r")) {
      write(name + "/conda-meta/history", "");
    }
    assertThat(find(Map.of(), "../venv/bin/activate", home + "/conda/envs").environments())
        .containsExactly(home.resolve("venv"));

    List<String> words = List.of("conda activate ml echo unused conda run -n r".split(" "));
    List<String> setup = List.of(home + "/conda/etc/profile.d/conda.sh");
    Map<String, String> variables = Map.of("CONDA_EXE", home + "/conda/bin/conda");
    for (UserSoftware software :
        List.of(
            new UserSoftware(home, home, Map.of(), setup, words),
            new UserSoftware(home, home, variables, List.of(), words))) {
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

    List<String> words = List.of("source", "~/.bashrc", "source", "setup.sh");
    Map<String, String> variables = Map.of("HOME", home.toString());
    assertThat(
            new UserSoftware(home, home.resolve("project"), variables, List.of(), words)
                .environments())
        .containsExactly(home.resolve("used"));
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
