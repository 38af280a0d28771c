package dev.mosey.node.host.live;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CompatibilityProbeTest {
  private static String parseLibcName(String text) {
    return CompatibilityProbe.libcName(text.getBytes(StandardCharsets.ISO_8859_1));
  }

  @Test
  void namesLibcByDistributionAndVersion() {
    assertThat(
            parseLibcName(
                "\0GNU C Library (Debian GLIBC 2.36-9+deb12u10) stable release version 2.36.\n"))
        .isEqualTo("debian-glibc-2.36");
    assertThat(parseLibcName("GNU C Library (GNU libc) stable release version 2.39.\n"))
        .isEqualTo("gnu-glibc-2.39");
    assertThat(parseLibcName("musl libc")).isEqualTo("other");
  }

  @Test
  void fingerprintChangesOnlyWhenLibraryChanges(@TempDir Path directory) throws IOException {
    Files.writeString(directory.resolve("libssl.so.3"), "one");
    String previousFingerprint = CompatibilityProbe.libraryFingerprint(directory);
    Files.writeString(directory.resolve("notes"), "no library");
    assertThat(CompatibilityProbe.libraryFingerprint(directory)).isEqualTo(previousFingerprint);
    Files.createSymbolicLink(directory.resolve("libssl.so"), Path.of("libssl.so.3"));
    Files.createSymbolicLink(directory.resolve("libnone.so"), Path.of("nothing"));
    previousFingerprint = CompatibilityProbe.libraryFingerprint(directory);
    Files.writeString(directory.resolve("libssl.so.3"), "another");
    assertThat(CompatibilityProbe.libraryFingerprint(directory)).isNotEqualTo(previousFingerprint);
  }

  @Test
  void detectsBuildIdOfLocalMachine() {
    assertThat(CompatibilityProbe.localMachine().build()).isNotEmpty();
  }
}
