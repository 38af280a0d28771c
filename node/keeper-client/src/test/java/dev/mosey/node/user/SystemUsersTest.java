package dev.mosey.node.user;

import static dev.mosey.testkit.TestUsers.ANN;
import static dev.mosey.testkit.TestUsers.BOB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.testkit.TestUsers;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests file access that a root daemon performs on behalf of users. */
class SystemUsersTest {
  @TempDir Path directory;
  private final SystemUsers users = new SystemUsers(false, Duration.ofSeconds(1));
  private TestUsers testUsers;
  private Path secret;

  @BeforeAll
  static void checkPrerequisites() {
    TestUsers.assumeAvailable();
  }

  @BeforeEach
  void setUp() throws IOException {
    testUsers = new TestUsers(TestUsers.makeTraversable(directory));
    secret = Files.writeString(directory.resolve("secret"), "of root");
    Files.setAttribute(secret, "unix:mode", 0600);
  }

  @AfterEach
  void tearDown() {
    testUsers.close();
  }

  @Test
  void resolvesSystemAccounts() throws IOException {
    Account ann = users.account(ANN);
    assertThat(ann.uid()).isEqualTo(testUsers.uid(ANN));
    assertThat(ann.home()).isEqualTo(testUsers.home(ANN));
    assertThat(ann.shell()).isEqualTo("/bin/sh");
    assertThat(ann.groups()).hasSize(2).contains(ann.gid());
    // Unlike the eligibility check below, an account lookup waits for a slow name service.
    assertThatThrownBy(() -> users.account("mosey-nobody-has-this"))
        .hasMessageContaining("no such user");
    assertThatThrownBy(() -> users.account("root"))
        .hasMessageContaining("does not run jobs as root");
    SystemUsers usersWithRoot = new SystemUsers(true, Duration.ofMinutes(1));
    usersWithRoot.account("root");
    assertThat(users.refusalReason("mosey-nobody-has-this"))
        .isEqualTo("no such user: mosey-nobody-has-this");
    assertThat(users.refusalReason("root")).isEqualTo("the node does not run jobs as root");
    assertThat(usersWithRoot.refusalReason("root")).isNull();
  }

  @Test
  void accessesFilesWithUserOwnershipAndPermissions() throws IOException {
    Path file = testUsers.home(ANN).resolve("made");
    users.callAs(ANN, () -> Files.writeString(file, "by ann"));
    assertThat(Files.getAttribute(file, "unix:uid")).isEqualTo(testUsers.uid(ANN));
    assertThatThrownBy(() -> users.callAs(BOB, () -> Files.readString(file)))
        .isInstanceOf(AccessDeniedException.class);
    assertThatThrownBy(() -> users.callAs(ANN, () -> Files.readString(secret)))
        .isInstanceOf(AccessDeniedException.class);
    assertThatThrownBy(() -> users.callAs(ANN, () -> Files.writeString(secret, "changed")))
        .isInstanceOf(AccessDeniedException.class);
    assertThat(Files.readString(secret))
        .as("the calling thread is still root")
        .isEqualTo("of root");
  }

  @Test
  void userThreadHasSupplementaryGroupsButNoCapabilities() throws IOException {
    String status = users.callAs(ANN, () -> Files.readString(Path.of("/proc/thread-self/status")));
    assertThat(status).containsPattern("CapEff:\\s+0{16}\n");
    Path groupFile = Files.writeString(directory.resolve("shared"), "for both");
    Files.setAttribute(groupFile, "unix:gid", users.account(ANN).groups().getLast());
    Files.setAttribute(groupFile, "unix:mode", 0640);
    assertThat(users.callAs(ANN, () -> Files.readString(groupFile))).isEqualTo("for both");
    assertThatThrownBy(() -> users.callAs(BOB, () -> Files.readString(groupFile)))
        .isInstanceOf(AccessDeniedException.class);
  }

  /** The user can change a directory after it is listed and before its files are read. */
  @Test
  void symlinkSwapDuringArchivingDoesNotExposeRootFiles() throws IOException {
    Path workDirectory = directory.resolve("work");
    users.makeDirectory(ANN, workDirectory);
    Path result = workDirectory.resolve("out.txt");
    users.callAs(ANN, () -> Files.writeString(result, "1234567"));
    DirectoryImage.Bounds bounds = DirectoryImage.Bounds.ANY;
    try (InputStream in =
        users.wrapInput(ANN, users.callAs(ANN, () -> DirectoryImage.pack(workDirectory, bounds)))) {
      testUsers.shell(ANN, "ln -sf " + secret + " " + result);
      assertThat(Files.readString(result)).as("root would follow the symlink").isEqualTo("of root");
      assertThatThrownBy(in::readAllBytes).isInstanceOf(AccessDeniedException.class);
    }
  }

  @Test
  void userDirectoryIsPrivateAndDeletedWithoutFollowingLinks() throws IOException {
    Path workDirectory = directory.resolve("work");
    users.makeDirectory(ANN, workDirectory);
    Path linkTarget = Files.createDirectory(directory.resolve("kept"));
    Files.writeString(linkTarget.resolve("file"), "stays");
    testUsers.shell(
        ANN,
        "cd " + workDirectory + " && mkdir -p a/b && chmod 0 a && ln -s " + linkTarget + " out");
    assertThat(testUsers.shell(BOB, "ls " + workDirectory)).contains("Permission denied");
    users.deleteDirectory(workDirectory);
    assertThat(Files.exists(workDirectory, LinkOption.NOFOLLOW_LINKS)).isFalse();
    assertThat(linkTarget.resolve("file")).hasContent("stays");
    users.deleteDirectory(workDirectory);
  }

  @Test
  void blockedUserDoesNotBlockOtherUsers() throws IOException {
    Path pipe = testUsers.home(ANN).resolve("pipe");
    testUsers.shell(ANN, "mkfifo " + pipe);
    for (int i = 0; i < 2; i++) {
      assertThatThrownBy(() -> users.callAs(ANN, () -> Files.readString(pipe)))
          .hasMessageContaining("file access timed out");
    }
    assertThatThrownBy(() -> users.callAs(ANN, () -> 1)).hasMessageContaining("are still blocked");
    assertThat(users.callAs(BOB, () -> 1)).isEqualTo(1);
    // One writer unblocks all readers. Opening the FIFO read-write does not block.
    testUsers.shell(ANN, ": <> " + pipe);
    Retry.untilSuccess(() -> users.callAs(ANN, () -> true));
  }

  /** Writes must run as the user, because root is exempt from disk quotas. */
  @Test
  void writesStreamOnBehalfOfUser() throws IOException {
    Path file = testUsers.home(BOB).resolve("file");
    try (OutputStream out =
        users.wrapOutput(BOB, users.callAs(BOB, () -> Files.newOutputStream(file)))) {
      out.write(new byte[] {'x'});
    }
    assertThat(testUsers.shell(BOB, "cat " + file)).isEqualTo("x");
  }

  /** Retries an action until it stops throwing. */
  private static final class Retry {
    static void untilSuccess(Users.FileOperation<Boolean> action) {
      dev.mosey.testkit.Await.until(
          Duration.ofSeconds(10),
          "file access works again",
          () -> {
            try {
              return action.execute();
            } catch (IOException e) {
              return false;
            }
          });
    }
  }
}
