package dev.mosey.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FileSystemKindTest {
  @ParameterizedTest
  @CsvSource({
    "ext4, false, false, false",
    "fuseblk, false, false, false",
    "nfsd, false, false, false",
    "'', false, false, false",
    "autofs, true, false, false",
    "fuse, true, true, false",
    "fuse.gocryptfs, true, true, false",
    "virtiofs, true, true, false",
    "9p, true, true, true",
    "nfs4, true, true, true",
    "ocfs2, true, true, true",
    "fuse.sshfs, true, true, true"
  })
  void typeHasProperties(String type, boolean mayStall, boolean mayBeShared, boolean isWeak) {
    FileSystemKind kind = FileSystemKind.of(type);
    assertThat(List.of(kind.mayStall(), kind.mayBeShared(), kind.hasWeakLockingOrSync()))
        .containsExactly(mayStall, mayBeShared, isWeak);
  }

  @ParameterizedTest
  @CsvSource({
    "ext4, ef53",
    "tmpfs, 01021994",
    "9p, 01021997",
    "nfs, 6969",
    "cifs, ff534d42",
    "gfs2, 01161970",
    "fuse, 65735546",
    "autofs, 0187"
  })
  void magicNumberAgreesWithName(String type, String magic) {
    assertThat(FileSystemKind.ofMagic(Integer.parseUnsignedInt(magic, 16)))
        .isEqualTo(FileSystemKind.of(type));
  }

  @Test
  void liveMigrationListsTypesThatMayStall() throws IOException {
    String source =
        Files.readString(
            Path.of(System.getProperty("mosey.root"), "node/keeper/live/mount_table.c"));
    Matcher list = Pattern.compile("NETWORK_TYPES\\[] = \\{([^}]*)}").matcher(source);
    assertThat(list.find()).isTrue();
    assertThat(list.group(1).replaceAll("[\\s\"]", "").split(","))
        .containsExactlyInAnyOrderElementsOf(
            Stream.of(FileSystemKind.values())
                .filter(FileSystemKind::mayStall)
                .flatMap(kind -> kind.types().stream())
                .filter(type -> !type.startsWith("fuse."))
                .toList());
  }
}
