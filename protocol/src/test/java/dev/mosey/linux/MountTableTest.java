package dev.mosey.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MountTableTest {
  @TempDir Path root;

  private static MountTable.Entry entry(String line) throws IOException {
    return MountTable.parse(line).entries().getFirst();
  }

  @ParameterizedTest
  @ValueSource(strings = {"- nfs4 nas:/d", "shared:1 master:2 unbindable - nfs4 -", "- nfs4 "})
  void acceptsOptionalFieldsAndAnySource(String middle) throws IOException {
    String line = "36 35 0:9 /sub /data noexec " + middle + " rw,path=C:\\My Files,a=b\\054c";
    assertThat(entry(line))
        .isEqualTo(
            new MountTable.Entry(
                36,
                35,
                "/data",
                "nfs4",
                List.of("noexec", "rw", "path=C:\\My Files", "a=b,c"),
                line));
  }

  @Test
  void decodesOctalEscapesOnce() throws IOException {
    assertThat(entry("2 1 0:1 / /a\\040-\\0401\\011\\012\\134040\r$ rw - ext4 d rw").path())
        .isEqualTo("/a - 1\t\n\\040\r$");
  }

  @Test
  void keepsBytesOfNames() throws IOException {
    Files.writeString(
        Files.createDirectories(root.resolve("proc/self")).resolve("mountinfo"),
        "2 1 0:1 / /\377 rw - ext4 d rw\n3 1 0:1 / /\303\205 rw - ext4 d rw\n",
        StandardCharsets.ISO_8859_1);
    MountTable table = MountTable.readOrEmpty(root);
    assertThat(table.entries())
        .allMatch(table::isVisible)
        .map(MountTable.Entry::rawPath)
        .containsExactly("/\377", "/\303\205");
    assertThat(table.entries().getLast().path()).isEqualTo("/Å");
  }

  @ParameterizedTest
  @ValueSource(strings = {"d / ext4 rw 0 0", "1 0 0:1 / / rw - ext4", "x 0 0:1 / / rw - ext4 d rw"})
  void rejectsMalformedLine(String line) {
    assertThatThrownBy(() -> MountTable.parse(line))
        .isInstanceOf(IOException.class)
        .hasMessageContaining(line);
  }

  @Test
  void findsVisibleMountsInAnyOrderOfLines() throws IOException {
    List<MountTable.Entry> entries =
        new ArrayList<>(
            MountTable.parse(
                    """
                    1 1 0:1 / / rw - ext4 d rw
                    2 1 0:2 / /a rw - autofs d rw
                    3 2 0:3 / /a/hidden rw - tmpfs d rw
                    4 2 0:4 / /a rw - nfs4 d rw
                    5 1 0:5 / /b/hidden rw - tmpfs d rw
                    6 1 0:6 / /b rw - xfs d rw
                    7 1 0:7 / / rw - tmpfs d rw
                    """)
                .entries());
    for (int seed = 0; seed < 20; seed++) {
      Collections.shuffle(entries, new Random(seed));
      MountTable table = new MountTable(entries);
      assertThat(entries)
          .filteredOn(table::isVisible)
          .map(MountTable.Entry::id)
          .containsExactlyInAnyOrder(1L, 4L, 6L);
      assertThat(table.containing(Path.of("/a/hidden/file")).map(MountTable.Entry::type))
          .contains("nfs4");
    }
  }

  @Test
  void innermostAndTopmostMountDecidesAboutNoexec() throws IOException {
    MountTable table =
        MountTable.parse(
            """
            1 0 0:1 / / rw - ext4 d rw
            2 1 0:2 / /var rw,noexec - ext4 d rw
            3 2 0:3 / /var/opt rw - ext4 d rw
            4 1 0:4 / /my\\040disk rw - ext4 d rw
            5 4 0:5 / /my\\040disk rw,noexec,nosuid - tmpfs d rw
            """);
    assertThat(table.noexecMountOf(Path.of("/var/lib/./sim"))).contains("/var");
    assertThat(table.noexecMountOf(Path.of("/my disk/sim"))).contains("/my disk");
    assertThat(table.noexecMountOf(Path.of("/var/opt/sim"))).isEmpty();
    assertThat(table.noexecMountOf(Path.of("/various/sim"))).isEmpty();
  }

  @Test
  void rootOfChrootHasNoMount() throws IOException {
    MountTable table = MountTable.parse("9 1 0:1 / /proc rw - proc proc rw\n");
    assertThat(table.containing(Path.of("/etc"))).isEmpty();
    assertThat(table.containing(Path.of("/proc/1"))).isPresent();
  }

  @Test
  void fuseMountIsPrivateWithoutAllowOther() throws IOException {
    String line = "2 1 0:1 / /m rw - fuse.sshfs pc: rw,user_id=7";
    assertThat(entry(line).isPrivate()).isTrue();
    assertThat(entry(line + ",allow_other").isPrivate()).isFalse();
  }

  @Test
  void findsTypeOfRealFileThroughLink() throws IOException {
    Path link = Files.createSymbolicLink(root.resolve("link"), Path.of("/proc"));
    assertThat(MountTable.typeOf(link)).isEqualTo("proc");
  }
}
