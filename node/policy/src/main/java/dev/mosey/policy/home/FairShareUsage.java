package dev.mosey.policy.home;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.home.BooksSnapshot.UsedPart;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Tracks each user's usage at one home, in core-seconds that decay exponentially. Past usage
 * therefore delays a returning user by about one half-life at most. Only journal events change the
 * usage, so replay is deterministic.
 *
 * <p>Not thread-safe.
 */
final class FairShareUsage {
  /** The maximum number of users tracked. The idle user with the least usage is evicted first. */
  private static final int USERS_MAX = 1_000;

  private static final double MILLIS = 1_000;

  private final double halfLifeMillis;
  private final Map<String, Account> accounts = new TreeMap<>();

  /** One user's usage. Cores are counted in millicores to avoid rounding errors. */
  private static final class Account {
    private double seconds;
    private long atMillis;
    private long milliCores;
  }

  FairShareUsage(long halfLifeMillis) {
    this.halfLifeMillis = halfLifeMillis;
  }

  /** Adds cores to a user's allocation. A negative value releases cores. */
  void change(String user, double cores, long nowMillis) {
    Account account = accounts.computeIfAbsent(user, any -> new Account());
    account.seconds = seconds(account, nowMillis);
    account.atMillis = Math.max(account.atMillis, nowMillis);
    account.milliCores += Math.round(cores * MILLIS);
    if (accounts.size() > USERS_MAX) {
      accounts.entrySet().stream()
          .filter(entry -> entry.getValue().milliCores == 0 && entry.getValue() != account)
          .min(Comparator.comparingDouble(entry -> seconds(entry.getValue(), nowMillis)))
          .map(Map.Entry::getKey)
          .ifPresent(accounts::remove);
    }
  }

  /**
   * Returns the decayed usage at the given time. An account without a timestamp has accrued nothing
   * yet.
   */
  private double seconds(Account account, long nowMillis) {
    long passed = account.atMillis == 0 ? 0 : Math.max(0, nowMillis - account.atMillis);
    double left = Math.pow(0.5, passed / halfLifeMillis);
    double lately = (1 - left) * halfLifeMillis / Math.log(2) / MILLIS;
    return account.seconds * left + account.milliCores / MILLIS * lately;
  }

  /** Returns a user's decayed usage in core-seconds. */
  double seconds(String user, long nowMillis) {
    Account account = accounts.get(user);
    return account == null ? 0 : seconds(account, nowMillis);
  }

  /** Returns the number of cores currently allocated to a user. */
  double cores(String user) {
    Account account = accounts.get(user);
    return account == null ? 0 : account.milliCores / MILLIS;
  }

  /** Returns a user's fair-share weight. The user with the lowest weight is scheduled next. */
  double weight(String user, long nowMillis) {
    return seconds(user, nowMillis) + ClusterUsage.BEGUN_SECONDS * cores(user);
  }

  /** Returns all tracked users. */
  Iterable<String> users() {
    return accounts.keySet();
  }

  List<UsedPart> parts() {
    List<UsedPart> parts = new ArrayList<>();
    accounts.forEach(
        (user, account) -> parts.add(new UsedPart(user, account.seconds, account.atMillis)));
    return parts;
  }

  /**
   * Restores the usage from a snapshot. The allocated cores come from the jobs, which were restored
   * earlier.
   */
  void restore(List<UsedPart> parts) {
    for (UsedPart part : parts) {
      Account account = accounts.computeIfAbsent(part.user(), any -> new Account());
      account.seconds = part.seconds();
      account.atMillis = part.atMillis();
    }
  }
}
