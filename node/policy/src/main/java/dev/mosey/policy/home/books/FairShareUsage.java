package dev.mosey.policy.home.books;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.home.books.BooksSnapshot.UsagePart;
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
public final class FairShareUsage {
  /** The maximum number of users tracked. The idle user with the least usage is evicted first. */
  private static final int USERS_MAX = 1_000;

  private static final double MILLIS_PER_UNIT = 1_000;

  private final double halfLifeMillis;
  private final Map<String, Account> accounts = new TreeMap<>();

  /** One user's usage. Cores are counted in millicores to avoid rounding errors. */
  private static final class Account {
    private double coreSeconds;
    private long updatedAtMillis;
    private long milliCores;
  }

  FairShareUsage(long halfLifeMillis) {
    this.halfLifeMillis = halfLifeMillis;
  }

  /** Adds cores to a user's allocation. A negative value releases cores. */
  void adjustCores(String user, double cores, long nowMillis) {
    Account account = accounts.computeIfAbsent(user, key -> new Account());
    account.coreSeconds = coreSeconds(account, nowMillis);
    account.updatedAtMillis = Math.max(account.updatedAtMillis, nowMillis);
    account.milliCores += Math.round(cores * MILLIS_PER_UNIT);
    if (accounts.size() > USERS_MAX) {
      accounts.entrySet().stream()
          .filter(entry -> entry.getValue().milliCores == 0 && entry.getValue() != account)
          .min(Comparator.comparingDouble(entry -> coreSeconds(entry.getValue(), nowMillis)))
          .map(Map.Entry::getKey)
          .ifPresent(accounts::remove);
    }
  }

  /**
   * Returns the decayed usage at the given time. An account without a timestamp has accrued nothing
   * yet.
   */
  private double coreSeconds(Account account, long nowMillis) {
    long elapsedMillis =
        account.updatedAtMillis == 0 ? 0 : Math.max(0, nowMillis - account.updatedAtMillis);
    double decayFactor = Math.pow(0.5, elapsedMillis / halfLifeMillis);
    double accruedSeconds = (1 - decayFactor) * halfLifeMillis / Math.log(2) / MILLIS_PER_UNIT;
    return account.coreSeconds * decayFactor
        + account.milliCores / MILLIS_PER_UNIT * accruedSeconds;
  }

  /** Returns a user's decayed usage in core-seconds. */
  public double coreSeconds(String user, long nowMillis) {
    Account account = accounts.get(user);
    return account == null ? 0 : coreSeconds(account, nowMillis);
  }

  /** Returns the number of cores for which a user is currently charged. */
  public double cores(String user) {
    Account account = accounts.get(user);
    return account == null ? 0 : account.milliCores / MILLIS_PER_UNIT;
  }

  /** Returns a user's fair-share weight. The user with the lowest weight is scheduled next. */
  public double weight(String user, long nowMillis) {
    return coreSeconds(user, nowMillis) + ClusterUsage.START_CHARGE_SECONDS * cores(user);
  }

  /** Returns the users with recorded usage. */
  public Iterable<String> users() {
    return accounts.keySet();
  }

  List<UsagePart> snapshot() {
    List<UsagePart> parts = new ArrayList<>();
    accounts.forEach((user, account) ->
        parts.add(new UsagePart(user, account.coreSeconds, account.updatedAtMillis)));
    return parts;
  }

  /**
   * Restores the usage from a snapshot. The allocated cores come from the jobs, which were restored
   * earlier.
   */
  void restore(List<UsagePart> parts) {
    for (UsagePart part : parts) {
      Account account = accounts.computeIfAbsent(part.user(), key -> new Account());
      account.coreSeconds = part.seconds();
      account.updatedAtMillis = part.atMillis();
    }
  }
}
