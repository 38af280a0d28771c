package dev.mosey.node.host;

import static dev.mosey.node.testcluster.TestUsers.ANN;
import static dev.mosey.node.testcluster.TestUsers.BOB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.stream.FileBlobs;
import dev.mosey.node.testcluster.TestUsers;
import dev.mosey.node.user.SystemUsers;
import dev.mosey.protocol.image.Trees;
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
  void aBlobIsReadByOneUserAndChangedByNone(String blobsOn) throws IOException {
    Path place = Files.createTempDirectory(Path.of(blobsOn), "mosey-blobs");
    try (TestUsers people = new TestUsers(TestUsers.open(directory))) {
      FileBlobs blobs = new FileBlobs(place);
      String blob = blobs.put(new byte[] {'x'}).sha256();
      Path root = directory.resolve("guests");
      GuestFiles files =
          new GuestFiles(new SystemUsers(false, Duration.ofSeconds(20)), root, blobs);
      files.begin(Set.of());
      Path lent = files.lend(ANN, blob);
      assertThat(files.lend(ANN, blob)).isEqualTo(lent);
      assertThat(people.shell(ANN, "cat " + lent)).isEqualTo("x");
      assertThat(people.shell(BOB, "cat " + lent)).contains("Permission denied");
      assertThat(people.shell(BOB, "ls " + root)).contains("Permission denied");
      assertThat(people.shell(ANN, "echo y > " + lent + "; chmod 600 " + lent))
          .contains("Permission denied", "not permitted");
      people.shell(ANN, "rm -f " + lent + "; ln -s /nowhere " + lent);
      assertThat(people.shell(ANN, "cat " + files.lend(ANN, blob))).isEqualTo("x");
      assertThat(blobs.path(blob)).hasContent("x");
      blobs.delete(blob);
      files.begin(Set.of());
      assertThat(lent.getParent()).doesNotExist();
    } finally {
      Trees.delete(place);
    }
  }

  /**
   * Directories from an earlier session are deleted even if the user has removed their permissions.
   */
  @Test
  void whatGuestsHaveLeftGoesButForThoseThatRunOn() throws IOException {
    try (TestUsers people = new TestUsers(TestUsers.open(directory))) {
      SystemUsers users = new SystemUsers(false, Duration.ofSeconds(20));
      Path root = directory.resolve("guests");
      GuestFiles files = new GuestFiles(users, root, new FileBlobs(directory.resolve("blobs")));
      files.begin(Set.of());
      Path over = root.resolve("alpha.1-1");
      Path runs = root.resolve("alpha.2-1");
      users.makeDirectory(ANN, over);
      users.makeDirectory(ANN, runs);
      people.shell(ANN, "cd " + over + " && mkdir -p a/b && touch a/b/c && chmod 0 a/b a");
      files.begin(Set.of(runs));
      assertThat(over).doesNotExist();
      assertThat(runs).isDirectory();
    }
  }
}
