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
    return new UserSoftware(home, home.resolve("project"), variables, List.of(programs));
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
