package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Checks that the unpacked release archive is complete, runs without JVM caches, and can build
 * them.
 */
class ArchiveIT {
  private static Installation installation;

  /** The unpacked distribution. Tests that modify files must work on a copy. */
  private static Path original;

  @BeforeAll
  static void unpack() throws IOException {
    installation = new Installation();
    try (Stream<Path> files = Files.list(installation.root().resolve("deploy/target"))) {
      Path archive = files.filter(f -> f.toString().endsWith(".tar.gz")).findFirst().orElseThrow();
      installation.run("tar", "-xzf", archive.toString()).ok();
    }
    original = installation.folder().resolve("mosey");
  }

  @AfterAll
  static void remove() {
    installation.close();
  }

  /**
   * Copies the distribution with hard links, so its files may be replaced or deleted but never
   * modified in place.
   */
  private static Path copy(Installation mosey) {
    mosey.run("cp", "-al", original.toString(), mosey.folder().toString()).ok();
    return mosey.folder().resolve("mosey");
  }

  @Test
  void runsWithMissingForeignOrRebuiltToolsCache() throws IOException {
    assertRunsAfterRebuilding("tools");
  }

  @Test
  @Tag("long")
  void rebuildsAllCaches() throws IOException {
    assertRunsAfterRebuilding("tools", "mosd");
  }

  private static void assertRunsAfterRebuilding(String... caches) throws IOException {
    try (Installation mosey = new Installation()) {
      Path home = copy(mosey);
      Path cache = home.resolve("lib/cache");
      assertThat(cache).doesNotExist();
      assertThat(mosey.run(home.resolve("bin/mosq") + "", "--version").status()).isZero();
      Files.createDirectories(cache);
      Files.writeString(cache.resolve("tools.aot"), "of another JDK");
      assertThat(mosey.run(home.resolve("bin/mosq") + "", "--version").status()).isZero();
      // Existing caches must be replaced. The caches from the build stand in for an earlier run.
      try (Stream<Path> builtCaches =
          Files.list(mosey.binDirectory().resolveSibling("lib/cache"))) {
        for (Path file : builtCaches.toList()) {
          Files.copy(file, cache.resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
        }
      }
      Path lastCache = cache.resolve(caches[caches.length - 1] + ".aot");
      FileTime previousModifiedTime = Files.getLastModifiedTime(lastCache);
      // make-caches starts two nodes without caches, which is slow on a busy machine.
      Duration timeout = Duration.ofSeconds(150);
      Stream<String> makeCaches = Stream.of(home.resolve("libexec/make-caches").toString());
      CommandResult result =
          mosey
              .run(timeout, Stream.concat(makeCaches, Stream.of(caches)).toArray(String[]::new))
              .ok();
      assertThat(result.out() + result.err()).isEmpty();
      assertThat(Files.getLastModifiedTime(lastCache)).isGreaterThan(previousModifiedTime);
      assertThat(cache).isDirectoryContaining("glob:**/worker-*.jsa");
      assertThat(cache.resolve("tools.aot").toFile().length()).isGreaterThan(1 << 20);
      boolean canMount =
          mosey.run(home.resolve("lib/node/native/mosd-view") + "", "probe").status() == 0;
      try (Stream<Path> files = Files.list(cache)) {
        assertThat(files).hasSize(canMount ? 6 : 3);
      }
      // The caches move with the installation, so nothing may refer to the old path.
      Path movedHome = Files.move(home, home.resolveSibling("elsewhere"));
      mosey.run(movedHome.resolve("bin/mosixd") + "", "start").ok();
      String jar = movedHome.resolve("share/examples/mosey-examples.jar").toString();
      String queens = "dev.mosey.examples.Queens";
      List<String> submit = List.of("submit", "--wait", "--jar", jar, "--class", queens, "--", "6");
      List<String> command = new ArrayList<>(List.of(movedHome.resolve("bin/mosq") + ""));
      command.addAll(submit);
      mosey.run(command.toArray(String[]::new)).ok();
    }
  }

  @Test
  void everyProgramHasManPageAndCompletions() throws IOException {
    List<String> programs = fileNames(original.resolve("bin"));
    // the targets of the other programs' links
    programs.removeAll(List.of("launch", "mosey-front"));
    assertThat(programs).contains("mosq", "mosmigrate", "mosd");
    assertThat(fileNames(original.resolve("share/man/man1")))
        .containsExactlyElementsOf(programs.stream().map(name -> name + ".1").toList());
    assertThat(fileNames(original.resolve("share/slurm/man/man1")))
        .containsExactlyElementsOf(
            fileNames(original.resolve("share/slurm/bin")).stream()
                .map(name -> name + ".1")
                .toList());
    Path completions = original.resolve("share/completions");
    assertThat(fileNames(completions.resolve("bash"))).containsExactlyElementsOf(programs);
    assertThat(fileNames(completions.resolve("zsh")))
        .containsExactlyElementsOf(programs.stream().map(name -> "_" + name).toList());
    assertThat(fileNames(completions.resolve("fish")))
        .containsExactlyInAnyOrderElementsOf(
            programs.stream().map(name -> name + ".fish").toList());
  }

  private static List<String> fileNames(Path folder) throws IOException {
    try (Stream<Path> files = Files.list(folder)) {
      return new ArrayList<>(files.map(file -> file.getFileName().toString()).sorted().toList());
    }
  }

  @Test
  void shipsLicenceAndManualWithWorkingLinks() throws IOException {
    Path manual = original.resolve("share/doc");
    for (String name : List.of("LICENSE", "README.md", "docs/reference/commands/mosq.md")) {
      assertThat(manual.resolve(name)).hasSameBinaryContentAs(installation.root().resolve(name));
    }
    String java = System.getProperty("java.home") + "/bin/java";
    String linkChecker = installation.root().resolve(".ci/LinkChecker.java").toString();
    installation.run("env", "-C", manual.toString(), java, linkChecker).ok();
  }

  @Test
  void shipsReferenceConfigurationWithDefaults() throws IOException {
    Path reference = original.resolve("conf/reference.conf");
    assertThat(ConfigFactory.parseFile(reference.toFile()).getConfig("mosd").root().keySet())
        .as("settings, including those from included files")
        .contains("slots", "stream", "store");
    assertThat(installation.run("mosconf", "--set", "slots").err())
        .contains(
            "hint: see "
                + installation.binDirectory().resolveSibling("conf/reference.conf")
                + " for all settings");
  }

  @Test
  void containsOneVersionOfEachLibrary() throws IOException {
    Path lib = original.resolve("lib");
    List<String> jars = fileNames(lib);
    jars.addAll(fileNames(lib.resolve("node")));
    assertThat(jars.stream().filter(name -> name.endsWith(".jar")))
        .hasSizeGreaterThan(20)
        .extracting(name -> name.replaceFirst("-\\d[0-9.]*(-SNAPSHOT)?", ""))
        .doesNotHaveDuplicates();
  }

  @Test
  void unwritableCacheDirectoryIsOnlyWarning() throws IOException {
    try (Installation mosey = new Installation()) {
      Path home = copy(mosey);
      Files.writeString(home.resolve("lib/cache"), "a file where the folder belongs");
      CommandResult result = mosey.run(home.resolve("libexec/make-caches").toString()).ok();
      assertThat(result.err()).contains("cannot write to").hasLineCount(1);
    }
  }
}
