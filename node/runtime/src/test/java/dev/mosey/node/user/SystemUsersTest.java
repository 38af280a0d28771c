package dev.mosey.node.user;

import static dev.mosey.node.testcluster.TestUsers.ANN;
import static dev.mosey.node.testcluster.TestUsers.BOB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.testcluster.TestUsers;
import dev.mosey.protocol.image.DirectoryImage;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests file access that a root daemon performs on behalf of users. */
class SystemUsersTest {
  @TempDir Path directory;
  private final SystemUsers users = new SystemUsers(false, Duration.ofSeconds(1));
  private TestUsers people;
  private Path secret;

  @BeforeEach
  void begin() throws IOException {
    people = new TestUsers(TestUsers.open(directory));
    secret = Files.writeString(directory.resolve("secret"), "of root");
    Files.setAttribute(secret, "unix:mode", 0600);
  }

  @AfterEach
  void end() {
    people.close();
  }

  @Test
  void knowsAUserAsTheMachineDoes() throws IOException {
    Account ann = users.account(ANN);
    assertThat(ann.user()).isEqualTo(people.number(ANN));
    assertThat(ann.home()).isEqualTo(people.home(ANN));
    assertThat(ann.shell()).isEqualTo("/bin/sh");
    assertThat(ann.groups()).hasSize(2).contains(ann.group());
    // Unlike the eligibility check below, an account lookup waits for a slow name service.
    assertThatThrownBy(() -> users.account("mosey-nobody-has-this"))
        .hasMessageContaining("no such user");
    assertThatThrownBy(() -> users.account("root"))
        .hasMessageContaining("does not run jobs as root");
    SystemUsers withRoot = new SystemUsers(true, Duration.ofMinutes(1));
    withRoot.account("root");
    assertThat(users.unable("mosey-nobody-has-this"))
        .isEqualTo("no such user: mosey-nobody-has-this");
    assertThat(users.unable("root")).isEqualTo("the node does not run jobs as root");
    assertThat(withRoot.unable("root")).isNull();
  }

  @Test
  void whatItMakesIsTheUsersAndWhatItMayNotReadItDoesNot() throws IOException {
    Path made = people.home(ANN).resolve("made");
    users.as(ANN, () -> Files.writeString(made, "by ann"));
    assertThat(Files.getAttribute(made, "unix:uid")).isEqualTo(people.number(ANN));
    assertThatThrownBy(() -> users.as(BOB, () -> Files.readString(made)))
        .isInstanceOf(AccessDeniedException.class);
    assertThatThrownBy(() -> users.as(ANN, () -> Files.readString(secret)))
        .isInstanceOf(AccessDeniedException.class);
    assertThatThrownBy(() -> users.as(ANN, () -> Files.writeString(secret, "changed")))
        .isInstanceOf(AccessDeniedException.class);
    assertThat(Files.readString(secret))
        .as("the calling thread is still root")
        .isEqualTo("of root");
  }

  @Test
  void aThreadThatActsForAUserHasNoRightOfRootsAndAGroupOpensWhatItMay() throws IOException {
    String status = users.as(ANN, () -> Files.readString(Path.of("/proc/thread-self/status")));
    assertThat(status).containsPattern("CapEff:\\s+0{16}\n");
    Path shared = Files.writeString(directory.resolve("shared"), "for both");
    Files.setAttribute(shared, "unix:gid", users.account(ANN).groups().getLast());
    Files.setAttribute(shared, "unix:mode", 0640);
    assertThat(users.as(ANN, () -> Files.readString(shared))).isEqualTo("for both");
    assertThatThrownBy(() -> users.as(BOB, () -> Files.readString(shared)))
        .isInstanceOf(AccessDeniedException.class);
  }

  /** The user can change a directory after it is listed and before its files are read. */
  @Test
  void aFileThatBecomesALinkWhileItIsPackedGivesNothingOfRoots() throws IOException {
    Path work = directory.resolve("work");
    users.makeDirectory(ANN, work);
    Path result = work.resolve("out.txt");
    users.as(ANN, () -> Files.writeString(result, "1234567"));
    DirectoryImage.Bounds any = DirectoryImage.Bounds.ANY;
    try (InputStream packed =
        users.reading(ANN, users.as(ANN, () -> DirectoryImage.pack(work, any)))) {
      people.shell(ANN, "ln -sf " + secret + " " + result);
      assertThat(Files.readString(result)).as("root would follow the symlink").isEqualTo("of root");
      assertThatThrownBy(packed::readAllBytes).isInstanceOf(AccessDeniedException.class);
    }
  }

  @Test
  void aDirectoryOfAUserIsThatUsersAloneAndGoesWithAllThatIsInIt() throws IOException {
    Path work = directory.resolve("work");
    users.makeDirectory(ANN, work);
    Path kept = Files.createDirectory(directory.resolve("kept"));
    Files.writeString(kept.resolve("file"), "stays");
    people.shell(ANN, "cd " + work + " && mkdir -p a/b && chmod 0 a && ln -s " + kept + " out");
    assertThat(people.shell(BOB, "ls " + work)).contains("Permission denied");
    users.deleteDirectory(work);
    assertThat(Files.exists(work, LinkOption.NOFOLLOW_LINKS)).isFalse();
    assertThat(kept.resolve("file")).hasContent("stays");
    users.deleteDirectory(work);
  }

  @Test
  void whoHoldsUpTheDaemonHoldsUpOnlyHerself() throws IOException {
    Path pipe = people.home(ANN).resolve("pipe");
    people.shell(ANN, "mkfifo " + pipe);
    for (int i = 0; i < 2; i++) {
      assertThatThrownBy(() -> users.as(ANN, () -> Files.readString(pipe)))
          .hasMessageContaining("file access timed out");
    }
    assertThatThrownBy(() -> users.as(ANN, () -> 1)).hasMessageContaining("are still blocked");
    assertThat(users.as(BOB, () -> 1)).isEqualTo(1);
    // One writer unblocks all readers. Opening the FIFO read-write does not block.
    people.shell(ANN, ": <> " + pipe);
    Awaiting.until(() -> users.as(ANN, () -> true));
  }

  /** Writes must run as the user, because root is exempt from disk quotas. */
  @Test
  void whatIsWrittenForAUserIsWrittenByThatUser() throws IOException {
    Path file = people.home(BOB).resolve("file");
    try (OutputStream out = users.writing(BOB, users.as(BOB, () -> Files.newOutputStream(file)))) {
      out.write(new byte[] {'x'});
    }
    assertThat(people.shell(BOB, "cat " + file)).isEqualTo("x");
  }

  /** Retries an action until it stops throwing. */
  private static final class Awaiting {
    static void until(Users.Work<Boolean> work) {
      dev.mosey.node.testcluster.Await.until(
          Duration.ofSeconds(10),
          "file access works again",
          () -> {
            try {
              return work.done();
            } catch (IOException notYet) {
              return false;
            }
          });
    }
  }
}
