package dev.mosey.deploy.suites;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.SystemCommands;
import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Another project's test suite, which the script of the same name implements.
 *
 * @param filesPerJob enough test files for a job to migrate several times
 */
record Suite(String name, int filesPerJob) {
  static final List<Suite> ALL =
      List.of(new Suite("git", 4), new Suite("coreutils", 20), new Suite("cpython", 2));

  static final Path ROOT = Path.of(System.getProperty("mosey.root"));
  static final Path RESOURCES =
      ROOT.resolve("deploy/system-test/src/test/resources/dev/mosey/deploy/suites");
  static final Path CACHE = ROOT.resolve("target/upstream-suites");

  /** Returns the suite's tree, which is downloaded and built once for each installed version. */
  Path prepare() throws IOException {
    Path directory = CACHE.resolve(name + "-" + runScript(ROOT, "version").replace(':', '_'));
    Path marker = directory.resolve("prepared");
    if (!Files.exists(marker)) {
      Trees.delete(directory);
      runScript(Files.createDirectories(directory), "prepare");
      Files.createFile(marker);
    }
    return directory.resolve("tree");
  }

  /** Lists the default selection, or every test file. */
  List<String> listFiles(Path tree, boolean includesAll) {
    return runScript(tree, "list", includesAll ? "all" : "default").lines().toList();
  }

  private String runScript(Path directory, String... arguments) {
    List<String> command = new ArrayList<>(List.of("env", "-C", directory.toString()));
    command.addAll(List.of("bash", RESOURCES.resolve("suite.sh").toString(), name));
    command.addAll(List.of(arguments));
    SystemCommands.Result result = SystemCommands.run(command.toArray(String[]::new));
    assertThat(result.status()).as("%s: %s", command, result.output()).isZero();
    return result.output();
  }

  @Override
  public String toString() {
    return name;
  }
}
