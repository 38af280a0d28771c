package dev.mosey.node.user;

import static dev.mosey.testkit.TestUsers.ANN;
import static dev.mosey.testkit.TestUsers.BOB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.DirectoryId;
import dev.mosey.testkit.TestUsers;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UserPathTest {
  @TempDir Path directory;
  private final SystemUsers users = new SystemUsers(false, Duration.ofMinutes(1));

  @Test
  void reachesOnlyTheUsersOwnPrivateMount() throws IOException {
    try (TestUsers testUsers = new TestUsers(TestUsers.makeTraversable(directory));
        PrivateMount mount =
            PrivateMount.create(ANN, TestUsers.makeTraversable(testUsers.home(ANN)));
        PrivateMount rootMount = PrivateMount.create("root", directory)) {
      unpacksResults(mount);
      Path file = mount.path().resolve("log");
      users.runAs(ANN, () -> writesInPlace(UserPath.of(file)));
      assertThat(Files.getAttribute(mount.backing().resolve("log"), "unix:uid"))
          .isEqualTo(testUsers.uid(ANN));
      assertThat(users.hasDirectory(ANN, mount.path())).isTrue();
      assertThat(users.callAs(ANN, () -> DirectoryId.of(UserPath.of(mount.path())))).isNotNull();

      Path secret = Files.writeString(directory.resolve("secret"), "of root");
      Files.setAttribute(secret, "unix:mode", 0640);
      assertDenied(BOB, file);
      assertDenied(ANN, secret);
      assertDenied(ANN, Files.writeString(rootMount.path().resolve("file"), "of root"));

    } finally {
      ProcessHandle.current()
          .children()
          .filter(child -> child.info().commandLine().orElse("").contains("FileHelperMain"))
          .forEach(ProcessHandle::destroyForcibly);
    }
  }

  private void assertDenied(String user, Path file) {
    assertThatThrownBy(() -> users.callAs(user, () -> Files.readString(UserPath.of(file))))
        .isInstanceOf(AccessDeniedException.class);
  }

  private void unpacksResults(PrivateMount mount) throws IOException {
    Path source = Files.createDirectories(directory.resolve("results/sub"));
    Path large = Files.writeString(source.resolve("large file"), "0123456789".repeat(300_000));
    Files.setAttribute(large, "unix:mode", 0750);
    Files.setLastModifiedTime(large, FileTime.fromMillis(1_000_000));
    Files.createSymbolicLink(source.resolve("link"), large.getFileName());
    Files.createLink(source.resolve("twin"), large);
    byte[] image =
        DirectoryImage.packWithTimes(Map.of("sub", source), DirectoryImage.Bounds.ANY)
            .readAllBytes();
    for (String id : List.of("new", "replacing")) {
      users.runAs(
          ANN,
          () ->
              DirectoryImage.unpackOver(
                  new ByteArrayInputStream(image), UserPath.of(mount.path()), id));
    }
    assertThat(
            DirectoryImage.packWithTimes(
                Map.of("f", mount.backing().resolve("sub/twin")), DirectoryImage.Bounds.ANY))
        .hasSameContentAs(
            DirectoryImage.packWithTimes(Map.of("f", large), DirectoryImage.Bounds.ANY));
    assertThat(mount.backing().toFile().list()).containsExactly("sub");
    assertThat(
            users.callAs(
                ANN,
                () -> Files.readString(UserPath.of(mount.path()).resolve("sub/link").toRealPath())))
        .isEqualTo(Files.readString(large));
  }

  private static void writesInPlace(Path file) throws IOException {
    assertThat(Files.deleteIfExists(file)).isFalse();
    Files.writeString(file, "abcdef");
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(new byte[] {'X'}), 1);
      channel.truncate(3);
    }
    Files.writeString(file, "!", StandardOpenOption.APPEND);
    assertThat(Files.readString(file)).isEqualTo("aXc!");
  }
}
