package dev.mosey.node.host.workload;

import static dev.mosey.testkit.TestUsers.ANN;
import static dev.mosey.testkit.TestUsers.BOB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.stream.FakeBlobStore;
import dev.mosey.node.user.SystemUsers;
import dev.mosey.protocol.image.Trees;
import dev.mosey.testkit.TestUsers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the files that a node makes available to each user's tasks. */
class GuestFilesTest {
  @TempDir Path directory;

  /**
   * Runs with the blob store on the same file system as the guest directories, and on a different
   * one.
   */
  @ParameterizedTest
  @ValueSource(strings = {"/tmp", "/dev/shm"})
  void exposesBlobReadOnlyToSingleUser(String blobParent) throws IOException {
    Path blobDirectory = Files.createTempDirectory(Path.of(blobParent), "mosey-blobs");
    try (TestUsers testUsers = new TestUsers(TestUsers.makeTraversable(directory))) {
      FakeBlobStore blobs = new FakeBlobStore(blobDirectory);
      String blob = blobs.put(new byte[] {'x'}).sha256();
      Path root = directory.resolve("guests");
      GuestFiles files =
          new GuestFiles(new SystemUsers(false, Duration.ofSeconds(20)), root, blobs);
      files.initialize(Set.of());
      Path userCopy = files.exposeBlob(ANN, blob);
      assertThat(files.exposeBlob(ANN, blob)).isEqualTo(userCopy);
      assertThat(testUsers.shell(ANN, "cat " + userCopy)).isEqualTo("x");
      assertThat(testUsers.shell(BOB, "cat " + userCopy)).contains("Permission denied");
      assertThat(testUsers.shell(BOB, "ls " + root)).contains("Permission denied");
      assertThat(testUsers.shell(ANN, "echo y > " + userCopy + "; chmod 600 " + userCopy))
          .contains("Permission denied", "not permitted");
      testUsers.shell(ANN, "rm -f " + userCopy + "; ln -s /nowhere " + userCopy);
      assertThat(testUsers.shell(ANN, "cat " + files.exposeBlob(ANN, blob))).isEqualTo("x");
      assertThat(blobs.path(blob)).hasContent("x");
      blobs.delete(blob);
      files.initialize(Set.of());
      assertThat(userCopy.getParent()).doesNotExist();
    } finally {
      Trees.delete(blobDirectory);
    }
  }

  /**
   * Directories from an earlier session are deleted even if the user has removed their permissions.
   */
  @Test
  void deletesLeftoverDirectoriesExceptForRunningGuests() throws IOException {
    try (TestUsers testUsers = new TestUsers(TestUsers.makeTraversable(directory))) {
      SystemUsers users = new SystemUsers(false, Duration.ofSeconds(20));
      Path root = directory.resolve("guests");
      GuestFiles files = new GuestFiles(users, root, new FakeBlobStore(directory.resolve("blobs")));
      files.initialize(Set.of());
      Path finishedDirectory = root.resolve("alpha.1-1");
      Path runningDirectory = root.resolve("alpha.2-1");
      users.makeDirectory(ANN, finishedDirectory);
      users.makeDirectory(ANN, runningDirectory);
      testUsers.shell(
          ANN, "cd " + finishedDirectory + " && mkdir -p a/b && touch a/b/c && chmod 0 a/b a");
      files.initialize(Set.of(runningDirectory));
      assertThat(finishedDirectory).doesNotExist();
      assertThat(runningDirectory).isDirectory();
    }
  }
}
