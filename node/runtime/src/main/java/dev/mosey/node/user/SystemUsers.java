package dev.mosey.node.user;

import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@link Users} for a multi-user cluster: each user's files are accessed with that
 * user's credentials.
 */
public final class SystemUsers implements Users {
  private static final Logger LOG = LoggerFactory.getLogger(SystemUsers.class);

  /** Older cache entries are refreshed, because users and group memberships can change. */
  private static final long FRESH_NANOS = Duration.ofSeconds(10).toNanos();

  /** Older cache entries are not used; the caller waits for a new lookup. */
  private static final long LAST_NANOS = Duration.ofMinutes(5).toNanos();

  private static final long PATIENCE_NANOS = Duration.ofSeconds(30).toNanos();
  private static final long AT_ONCE_NANOS = Duration.ofMillis(500).toNanos();
  private static final Set<PosixFilePermission> ITS_OWN =
      PosixFilePermissions.fromString("rwx------");
  private static final int KNOWN_MAX = 10_000;

  /**
   * A cached lookup result.
   *
   * @param account the account, or null if there is no such user
   */
  private record Known(Account account, long atNanos) {
    long ageNanos() {
      return System.nanoTime() - atNanos;
    }
  }

  private final boolean rootToo;
  private final UserThreads threads;
  private final Map<String, Known> known = new ConcurrentHashMap<>();
  private final Map<String, CompletableFuture<Account>> asking = new ConcurrentHashMap<>();

  /**
   * Creates an instance with an empty cache.
   *
   * @param rootToo whether jobs submitted by root may run
   * @param patience how long a file operation may go without progress
   */
  public SystemUsers(boolean rootToo, Duration patience) {
    this.rootToo = rootToo;
    this.threads = new UserThreads(patience);
  }

  @Override
  public boolean isKnown(String user) {
    Known last = known.get(user);
    return last != null && last.ageNanos() < LAST_NANOS;
  }

  @Override
  public Account account(String user) throws IOException {
    Account account = find(user, PATIENCE_NANOS);
    String refused = refused(user, account);
    if (refused != null) {
      throw new UnknownUserException(refused);
    }
    return account;
  }

  @Override
  public String unable(String user) {
    try {
      return refused(user, find(user, AT_ONCE_NANOS));
    } catch (IOException unknown) {
      return unknown.getMessage();
    }
  }

  private String refused(String user, Account account) {
    if (account == null) {
      return "no such user: " + user;
    }
    return account.isRoot() && !rootToo ? "the node does not run jobs as root" : null;
  }

  /**
   * Returns the account, or null if there is none. A stale cached account is returned while it is
   * being refreshed.
   */
  private Account find(String user, long patienceNanos) throws IOException {
    Known last = known.get(user);
    if (last != null && last.ageNanos() < FRESH_NANOS) {
      return last.account;
    }
    CompletableFuture<Account> asked = asking.computeIfAbsent(user, this::ask);
    if (last != null && last.account != null && last.ageNanos() < LAST_NANOS) {
      return last.account;
    }
    try {
      return asked.get(patienceNanos, TimeUnit.NANOSECONDS);
    } catch (TimeoutException late) {
      throw new IOException("timed out looking up user " + user, late);
    } catch (ExecutionException failed) {
      throw new IOException(failed.getCause().getMessage(), failed);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }

  /** Looks the user up on a separate thread, because a directory service can be slow. */
  private CompletableFuture<Account> ask(String user) {
    CompletableFuture<Account> answer = new CompletableFuture<>();
    Thread.ofPlatform()
        .daemon()
        .name("user-names")
        .start(
            () -> {
              try {
                Account account = NameService.find(user);
                if (known.size() >= KNOWN_MAX) {
                  known.clear();
                }
                known.put(user, new Known(account, System.nanoTime()));
                answer.complete(account);
              } catch (IOException | RuntimeException silent) {
                LOG.warn("event=user-not-found user={} why=\"{}\"", user, silent.getMessage());
                answer.completeExceptionally(silent);
              } finally {
                asking.remove(user);
              }
            });
    return answer;
  }

  @Override
  public <T> T as(String user, Work<T> work) throws IOException {
    return threads.as(account(user), work);
  }

  @Override
  public boolean hasDirectory(String user, Path directory) {
    try {
      return threads.as(account(user), AT_ONCE_NANOS, () -> Files.isDirectory(directory));
    } catch (IOException unknown) {
      return false;
    }
  }

  @Override
  public void makeDirectory(String user, Path directory) throws IOException {
    Account account = account(user);
    if (Files.exists(directory, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    Files.createDirectory(directory, PosixFilePermissions.asFileAttribute(ITS_OWN));
    give(directory, account);
  }

  private static void give(Path directory, Account account) throws IOException {
    Files.setAttribute(directory, "unix:gid", account.group(), LinkOption.NOFOLLOW_LINKS);
    Files.setAttribute(directory, "unix:uid", account.user(), LinkOption.NOFOLLOW_LINKS);
  }

  /**
   * The user can change the directory's contents at any time, but cannot replace the directory
   * itself.
   */
  @Override
  public void deleteDirectory(Path directory) throws IOException {
    if (Files.notExists(directory, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    int user = (int) Files.getAttribute(directory, "unix:uid", LinkOption.NOFOLLOW_LINKS);
    int group = (int) Files.getAttribute(directory, "unix:gid", LinkOption.NOFOLLOW_LINKS);
    threads.as(
        UserThreads.nameless(user, group),
        () -> {
          Trees.empty(directory);
          return null;
        });
    Files.delete(directory);
  }
}
