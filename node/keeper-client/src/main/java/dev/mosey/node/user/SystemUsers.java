package dev.mosey.node.user;

import dev.mosey.linux.NameService;
import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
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
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@link Users} for a multi-user cluster: each user's files are accessed with that
 * user's credentials.
 */
public final class SystemUsers implements Users {
  private static final Logger LOG = LoggerFactory.getLogger(SystemUsers.class);

  /** Older cache entries are refreshed, because users and group memberships can change. */
  private static final long REFRESH_AFTER_NANOS = Duration.ofSeconds(10).toNanos();

  /** Older cache entries are not used; the caller waits for a new lookup. */
  private static final long EXPIRE_AFTER_NANOS = Duration.ofMinutes(5).toNanos();

  private static final long REFRESH_TIMEOUT_MILLIS = 200;
  private static final long LOOKUP_TIMEOUT_NANOS = Duration.ofSeconds(30).toNanos();
  private static final long SHORT_TIMEOUT_NANOS = Duration.ofMillis(500).toNanos();
  private static final Set<PosixFilePermission> OWNER_ONLY =
      PosixFilePermissions.fromString("rwx------");
  private static final int CACHE_SIZE_MAX = 10_000;

  /**
   * A cached lookup result.
   *
   * @param account the account, or null if there is no such user
   */
  private record CacheEntry(
      Account account, long loadedAtNanos, AtomicReference<CompletableFuture<Account>> refresh) {
    long ageNanos() {
      return System.nanoTime() - loadedAtNanos;
    }
  }

  private final boolean allowsRootJobs;
  private final UserThreads threads;
  private final Map<String, CacheEntry> cache = new ConcurrentHashMap<>();
  private final Map<String, CompletableFuture<Account>> pendingLookups = new ConcurrentHashMap<>();

  /**
   * Creates an instance with an empty cache.
   *
   * @param allowsRootJobs whether jobs submitted by root may run
   * @param stallTimeout how long a file operation may go without progress
   */
  public SystemUsers(boolean allowsRootJobs, Duration stallTimeout) {
    this.allowsRootJobs = allowsRootJobs;
    this.threads = new UserThreads(stallTimeout);
  }

  @Override
  public boolean isCached(String user) {
    CacheEntry entry = cache.get(user);
    return entry != null && entry.ageNanos() < EXPIRE_AFTER_NANOS;
  }

  @Override
  public Account account(String user) throws IOException {
    if (user == null) {
      throw new UnknownUserException("the task's owner is not recorded");
    }
    Account account = find(user, LOOKUP_TIMEOUT_NANOS);
    String reason = checkAccount(user, account);
    if (reason != null) {
      throw new UnknownUserException(reason);
    }
    return account;
  }

  @Override
  public String refusalReason(String user) {
    try {
      return checkAccount(user, find(user, SHORT_TIMEOUT_NANOS));
    } catch (IOException e) {
      return e.getMessage();
    }
  }

  private String checkAccount(String user, Account account) {
    if (account == null) {
      return "no such user: " + user;
    }
    return account.isRoot() && !allowsRootJobs ? "the node does not run jobs as root" : null;
  }

  /**
   * Returns the account, or null if there is none. A stale cached account is returned if its
   * refresh is slow.
   */
  private Account find(String user, long timeoutNanos) throws IOException {
    CacheEntry entry = cache.get(user);
    if (entry != null && entry.ageNanos() < REFRESH_AFTER_NANOS) {
      return entry.account;
    }
    CompletableFuture<Account> lookup = pendingLookups.computeIfAbsent(user, this::startLookup);
    if (entry != null && entry.account != null && entry.ageNanos() < EXPIRE_AFTER_NANOS) {
      // A prompt answer has the current groups. A slow name service delays only the first callers.
      return entry
          .refresh
          .updateAndGet(refresh ->
              refresh != null
                  ? refresh
                  : lookup
                      .exceptionally(failure -> entry.account)
                      .completeOnTimeout(
                          entry.account, REFRESH_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS))
          .join();
    }
    try {
      return lookup.get(timeoutNanos, TimeUnit.NANOSECONDS);
    } catch (TimeoutException e) {
      throw new IOException("timed out looking up user " + user, e);
    } catch (ExecutionException e) {
      throw new IOException(e.getCause().getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }

  /** Looks the user up on a separate thread, because a directory service can be slow. */
  private CompletableFuture<Account> startLookup(String user) {
    CompletableFuture<Account> future = new CompletableFuture<>();
    Thread.ofPlatform()
        .daemon()
        .name("user-names")
        .start(() -> {
          try {
            Account account = readAccount(user);
            if (cache.size() >= CACHE_SIZE_MAX) {
              cache.clear();
            }
            cache.put(user, new CacheEntry(account, System.nanoTime(), new AtomicReference<>()));
            future.complete(account);
          } catch (IOException | RuntimeException e) {
            LOG.warn("event=user-not-found user={} why=\"{}\"", user, e.getMessage());
            future.completeExceptionally(e);
          } finally {
            pendingLookups.remove(user);
          }
        });
    return future;
  }

  @Override
  public <T> T callAs(String user, FileOperation<T> operation) throws IOException {
    return threads.callAs(account(user), operation);
  }

  @Override
  public boolean hasDirectory(String user, Path directory) {
    try {
      return threads.callAs(account(user), SHORT_TIMEOUT_NANOS, () -> mayBeDirectory(directory));
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Starting a {@link FileHelper} could exceed the short timeout, so the later access decides in
   * that case.
   */
  private static boolean mayBeDirectory(Path path) throws IOException {
    try {
      return Files.readAttributes(path, BasicFileAttributes.class).isDirectory();
    } catch (AccessDeniedException e) {
      return UserThreads.currentHelper().isNeeded();
    }
  }

  @Override
  public void makeDirectory(String user, Path directory) throws IOException {
    Account account = account(user);
    if (Files.exists(directory, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    Files.createDirectory(directory, PosixFilePermissions.asFileAttribute(OWNER_ONLY));
    changeOwner(directory, account);
  }

  private static void changeOwner(Path directory, Account account) throws IOException {
    Files.setAttribute(directory, "unix:gid", account.gid(), LinkOption.NOFOLLOW_LINKS);
    Files.setAttribute(directory, "unix:uid", account.uid(), LinkOption.NOFOLLOW_LINKS);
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
    int uid = (int) Files.getAttribute(directory, "unix:uid", LinkOption.NOFOLLOW_LINKS);
    int gid = (int) Files.getAttribute(directory, "unix:gid", LinkOption.NOFOLLOW_LINKS);
    threads.callAs(
        UserThreads.accountForIds(uid, gid),
        () -> {
          Trees.empty(directory);
          return null;
        });
    Files.delete(directory);
  }

  private static Account readAccount(String name) throws IOException {
    NameService.User user = NameService.find(name);
    return user == null
        ? null
        : new Account(name, user.uid(), user.gid(), user.groups(), user.home(), user.shell());
  }
}
