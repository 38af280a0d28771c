package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.parallel.Resources.GLOBAL;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Tests the packages built by {@code deploy/package}, which bundle a Java runtime. */
class PackageIT {
  private static final long PACKAGE_BYTES_MAX = 120_000_000;

  private final Installation mosey = new Installation();
  private final Path script = mosey.root().resolve("deploy/package");
  private final Path outputDirectory = mosey.root().resolve("deploy/target/package");

  @Test
  void packageContainsDistributionAndRunsOnBundledJava() throws IOException {
    try (mosey) {
      mosey.run(Duration.ofSeconds(150), script.toString(), "--draft").ok();
      Path unpacked = findArtifact("mosey-*[0-9]");
      mosey.run(unpacked.resolve("bin/mosixd").toString(), "start", "--name", "alpha").ok();
      assertThat(mosey.daemon("alpha").info().command())
          .hasValue(unpacked.resolve("lib/java/bin/java").toString());

      assertThat(mosey.json("features", "alpha").path("items").path(0).path("live").asText())
          .isEqualTo("any program moves here");
      String deb = findArtifact("mosey_*.deb").toString();
      assertThat(mosey.run("dpkg-deb", "--field", deb, "Package", "Depends").ok().out())
          .contains("Package: mosey\n")
          .doesNotContain("jre", "jdk");
      assertThat(mosey.run("dpkg-deb", "--info", deb, "conffiles").ok().line())
          .isEqualTo("/etc/pam.d/mosey");
      List<String> names =
          mosey
              .run("dpkg-deb", "--contents", deb)
              .ok()
              .out()
              .lines()
              .map(line -> line.replaceFirst(".*? \\./", "").replaceFirst(" -> .*", ""))
              .toList();
      assertThat(names)
          .contains("usr/bin/mosq", "usr/bin/mosmon", "usr/lib/systemd/system/mosd.service")
          .contains("usr/share/man/man1/mosq.1.gz", "usr/share/bash-completion/completions/mosq")
          .contains("usr/share/doc/mosey/manual", "usr/lib/mosey/share/doc/LICENSE")
          .doesNotContain("usr/bin/mon", "usr/bin/launch")
          .containsAll(distributionFiles());
    }
  }

  private Path findArtifact(String glob) throws IOException {
    try (var matches = Files.newDirectoryStream(outputDirectory, glob)) {
      return matches.iterator().next();
    }
  }

  /** Returns the package paths of all files in the distribution, except machine-specific ones. */
  private List<String> distributionFiles() throws IOException {
    Path distribution = mosey.binDirectory().getParent();
    try (Stream<Path> files = Files.walk(distribution)) {
      return files
          .filter(file -> !Files.isDirectory(file))
          .map(file -> distribution.relativize(file).toString())
          .filter(name -> !name.matches("lib/cache/.*|lib/node/native/librocksdb.*"))
          .map(name -> "usr/lib/mosey/" + name.replaceFirst("(/man1/.*\\.1)$", "$1.gz"))
          .toList();
    }
  }

  /**
   * Runs the archive from a read-only mount, as when several machines share it from a file server.
   */
  private void assertArchiveRunsReadOnly() throws IOException {
    String line =
        """
        mkdir there && tar -xJf %s -C there && mount --bind there there
        mount -o remount,bind,ro there && ! touch there/file 2>/dev/null
        PATH=$(echo $PWD/there/mosey-*/bin):$PATH
        mosixd start && mosq submit --wait -- true && mosixd restart && mosq list
        mosq submit --move transparent -- sleep 5 && migrate last checkpoint && mosixd stop
        """
            .formatted(findArtifact("mosey-*.tar.xz"));
    mosey.run(Duration.ofMinutes(5), "unshare", "-m", "sh", "-ec", line).ok();
  }

  /** Needs root, debootstrap, systemd-nspawn and lintian. */
  @Test
  @Tag("long")
  @ResourceLock(GLOBAL) // Other tests would slow it beyond its timeouts.
  @Timeout(value = 90, unit = TimeUnit.MINUTES)
  void installsUpgradesRemovesAndPurgesOnDebianSystems() throws IOException {
    try (mosey) {
      String warnings = mosey.run(Duration.ofMinutes(15), script.toString()).ok().err();
      Path deb = findArtifact("mosey_*.deb");
      assertThat(Files.size(deb)).isLessThan(PACKAGE_BYTES_MAX);
      assertThat(Files.size(findArtifact("mosey-*.tar.xz"))).isLessThan(PACKAGE_BYTES_MAX);
      String archive = findArtifact("mosey-*.tar.xz").toString();
      assertThat(mosey.run("tar", "-xOf", archive, "--wildcards", "*/licenses/SOURCES").ok().out())
          .contains("criu=4", "glibc=");
      // Some Debian mirrors serve no source packages.
      if (!warnings.contains("do not distribute the packages without the source packages")) {
        assertThat(
                mosey
                    .run("tar", "-tf", findArtifact("mosey-*-criu-sources.tar").toString())
                    .ok()
                    .out())
            .containsPattern("criu_4.*orig")
            .containsPattern("glibc_.*orig");
      }
      assertArchiveRunsReadOnly();
      mosey
          .run(Duration.ofMinutes(5), "lintian", "--fail-on", "error,warning", deb.toString())
          .ok();
      String lifecycleScript = getClass().getResource("debian-systems.sh").getPath();
      // deploy/afternoon keeps systems with more packages in target/systems.
      String systems = mosey.root().resolve("target/minimal-systems").toString();
      mosey
          .run(
              Duration.ofMinutes(40),
              "sh",
              lifecycleScript,
              deb.toString(),
              systems,
              "bookworm",
              "trixie")
          .ok();
      String afternoonScript = mosey.root().resolve("deploy/afternoon").toString();
      mosey.run(Duration.ofMinutes(40), afternoonScript, deb.toString()).ok();
    }
  }
}
