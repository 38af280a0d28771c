package dev.mosey.node.host.workload;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.mosey.node.user.Account;
import dev.mosey.node.user.Launcher;
import dev.mosey.node.user.NativePrograms;
import dev.mosey.node.user.Users;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a live command has in its host's {@code /tmp} and {@code /dev/shm}. {@code mosd-live} lists
 * it in the guest's directory; see {@code node/keeper/live/leftovers.c}. The job can edit that
 * list, so only its own user acts on it. All methods but {@link #list} block.
 */
public record Leftovers(Users users, Path guestDirectory) {
  private static final Logger LOG = LoggerFactory.getLogger(Leftovers.class);
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final int TEXT_BYTES_MAX = 400;
  private static final Pattern DIRECTORY = Pattern.compile("directory \\d (/tmp/mosey-[\\w-]+)\n");

  public Path list() {
    return guestDirectory.resolve("leftovers");
  }

  /** Returns the directory with the temporary files that checkpoints include. */
  public Optional<Path> temporaryDirectory(String user) {
    try {
      Matcher line =
          DIRECTORY.matcher(users.callAs(user, () -> readStart(Files.newInputStream(list()))));
      return line.lookingAt() ? Optional.of(Path.of(line.group(1))) : Optional.empty();
    } catch (IOException sandboxHasNoList) {
      return Optional.empty();
    }
  }

  /** Keeps the files of a task that has finished, and returns any note for its user. */
  public Optional<String> keep() {
    String note = release("-k").strip().replace("\n", "; ").replaceAll("\\p{Cntrl}", "?");
    return note.isEmpty() ? Optional.empty() : Optional.of(note);
  }

  /** Deletes the files, unless they have been kept. */
  void delete() {
    release("-d");
  }

  private String release(String option) {
    // The list is usually gone, and only the second test would throw an exception internally.
    if (!Files.exists(list()) || !Files.isRegularFile(list(), NOFOLLOW_LINKS)) {
      return "";
    }
    try {
      String program = NativePrograms.path("mosd-live").toString();
      Launcher.Result result =
          Launcher.isolated(List.of(program, "-l", list().toString(), option))
              .as(owner())
              .mergingErrors()
              .run(TIMEOUT);
      if (result.hasTimedOut()) {
        throw new IOException("timed out");
      }
      return readStart(new ByteArrayInputStream(result.output()));
    } catch (IOException e) {
      LOG.warn("event=not-deleted path={} reason=\"{}\"", list(), ErrorMessages.of(e));
      return "cannot keep the task's temporary files: " + ErrorMessages.of(e);
    }
  }

  private @Nullable Account owner() throws IOException {
    if (users == Users.SINGLE_USER) {
      return null;
    }
    // After a crash, only the directory's owner shows whose task it was.
    int uid = (int) Files.getAttribute(guestDirectory, "unix:uid", NOFOLLOW_LINKS);
    int gid = (int) Files.getAttribute(guestDirectory, "unix:gid", NOFOLLOW_LINKS);
    return new Account("", uid, gid, List.of(), Path.of("/"), "");
  }

  private static String readStart(InputStream in) throws IOException {
    try (in) {
      return new String(in.readNBytes(TEXT_BYTES_MAX), UTF_8);
    }
  }
}
