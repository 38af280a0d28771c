package dev.mosey.node.files.daemon;

import dev.mosey.node.user.Account;
import dev.mosey.node.user.Users;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps, for each active user of a multi-user cluster, a user namespace that maps all of that
 * user's groups. A task joins it, because in a namespace of its own it could map only one group.
 * Thread-safe.
 */
public final class GroupNamespaces implements AutoCloseable {
  /** Gives {@code mosd-view} the PID of the process that holds the namespace. */
  public static final String VARIABLE = "MOSEY_GROUPS_PID";

  private static final Logger LOG = LoggerFactory.getLogger(GroupNamespaces.class);
  private static final long START_SECONDS = 10;

  /** Covers the time until a new task is among the host's guests. */
  private static final long IDLE_NANOS = Duration.ofMinutes(1).toNanos();

  private record Holder(Process process, long usedNanos) {}

  private final Users users;
  private final Map<Account, Holder> holders = new HashMap<>();

  public GroupNamespaces(Users users) {
    this.users = users;
  }

  /** Returns the value of {@link #VARIABLE}, or null if the user needs or can have none; blocks. */
  public String holderOf(String user) {
    try {
      Account account = users.account(user);
      return account == null || account.isRoot() || groupsOf(account).size() == 1
          ? null
          : Long.toString(acquire(account).pid());
    } catch (IOException e) {
      LOG.warn("event=groups-not-mapped user={} reason=\"{}\"", user, e.getMessage());
      return "0"; // mosd-view then warns the user.
    }
  }

  private static List<Integer> groupsOf(Account account) {
    return Stream.concat(Stream.of(account.gid()), account.groups().stream()).distinct().toList();
  }

  private synchronized Process acquire(Account account) throws IOException {
    Holder known = holders.get(account);
    Process process = known != null && known.process().isAlive() ? known.process() : start(account);
    holders.put(account, new Holder(process, System.nanoTime()));
    return process;
  }

  private static Process start(Account account) throws IOException {
    Process process =
        HelperPrograms.launcher(account, HelperPrograms.viewCommand("hold", List.of())).start();
    // The user can suspend the process.
    CompletableFuture<Boolean> isReady =
        new CompletableFuture<Boolean>().completeOnTimeout(false, START_SECONDS, TimeUnit.SECONDS);
    isReady.thenAccept(hasSucceeded -> {
      if (!hasSucceeded) {
        process.destroyForcibly();
      }
    });
    try {
      if (process.getInputStream().read() < 0) {
        throw new IOException("cannot create a user namespace");
      }
      Path proc = Path.of("/proc/" + process.pid());
      // A user who could drop a group would gain the files that are denied to it.
      Files.writeString(proc.resolve("setgroups"), "deny");
      Files.writeString(proc.resolve("uid_map"), identityMap(List.of(account.uid())));
      Files.writeString(proc.resolve("gid_map"), identityMap(groupsOf(account)));
      isReady.complete(true);
      return process;
    } finally {
      isReady.complete(false);
    }
  }

  private static String identityMap(List<Integer> ids) {
    return ids.stream()
        .map(Integer::toUnsignedString)
        .map(id -> id + " " + id + " 1\n")
        .collect(Collectors.joining());
  }

  /** Ends the holders of users without tasks. */
  public synchronized void releaseIdle(Predicate<String> hasTasks) {
    Map.copyOf(holders)
        .forEach((account, holder) -> {
          if (System.nanoTime() - holder.usedNanos() > IDLE_NANOS
              && !hasTasks.test(account.name())) {
            holders.remove(account).process().destroyForcibly();
          }
        });
  }

  /** Running tasks keep their namespaces. */
  @Override
  public synchronized void close() {
    holders.values().forEach(holder -> holder.process().destroyForcibly());
  }
}
