package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CompatibilityProbeTest {
  private static String nameIn(String text) {
    return CompatibilityProbe.nameOf(text.getBytes(StandardCharsets.ISO_8859_1));
  }

  @Test
  void aLibraryIsCalledByItsDistributionAndVersion() {
    assertThat(
            nameIn("\0GNU C Library (Debian GLIBC 2.36-9+deb12u10) stable release version 2.36.\n"))
        .isEqualTo("debian-glibc-2.36");
    assertThat(nameIn("GNU C Library (GNU libc) stable release version 2.39.\n"))
        .isEqualTo("gnu-glibc-2.39");
    assertThat(nameIn("musl libc")).isEqualTo("other");
  }

  @Test
  void anotherBuildOfAnyLibraryIsAnotherBuild(@TempDir Path folder) throws IOException {
    Files.writeString(folder.resolve("libssl.so.3"), "one");
    String before = CompatibilityProbe.build(folder);
    Files.writeString(folder.resolve("notes"), "no library");
    assertThat(CompatibilityProbe.build(folder)).isEqualTo(before);
    Files.createSymbolicLink(folder.resolve("libssl.so"), Path.of("libssl.so.3"));
    Files.createSymbolicLink(folder.resolve("libnone.so"), Path.of("nothing"));
    before = CompatibilityProbe.build(folder);
    Files.writeString(folder.resolve("libssl.so.3"), "another");
    assertThat(CompatibilityProbe.build(folder)).isNotEqualTo(before);
  }

  @Test
  void thisMachineIsOfAKind() {
    assertThat(CompatibilityProbe.here().build()).isNotEmpty();
  }
}
