package dev.mosey.policy.home;

import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.home.BooksSnapshot.UsedPart;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * What users have used by the jobs of a home: core-seconds, of which half count after each
 * half-life. So users take turns, and nobody who comes back waits for longer than about one
 * half-life for what was used before. Changed with the books alone, so that a journal always gives
 * the same. Not for several threads.
 */
final class FairShareUsage {
  /** Of so many users it is remembered; who has used least is forgotten first. */
  private static final int USERS_MAX = 1_000;

  private static final double MILLIS = 1_000;

  private final double halfLifeMillis;
  private final Map<String, Account> accounts = new TreeMap<>();

  /** Millicores, so that sums come out even. */
  private static final class Account {
    private double seconds;
    private long atMillis;
    private long milliCores;
  }

  FairShareUsage(long halfLifeMillis) {
    this.halfLifeMillis = halfLifeMillis;
  }

  /** A task of the user has got these cores, or with a negative number has them no more. */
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

  /** What was used until then; of what has run since nobody knows when it counts from then on. */
  private double seconds(Account account, long nowMillis) {
    long passed = account.atMillis == 0 ? 0 : Math.max(0, nowMillis - account.atMillis);
    double left = Math.pow(0.5, passed / halfLifeMillis);
    double lately = (1 - left) * halfLifeMillis / Math.log(2) / MILLIS;
    return account.seconds * left + account.milliCores / MILLIS * lately;
  }

  /** Core-seconds of a user until now. */
  double seconds(String user, long nowMillis) {
    Account account = accounts.get(user);
    return account == null ? 0 : seconds(account, nowMillis);
  }

  /** Cores that the user has now. */
  double cores(String user) {
    Account account = accounts.get(user);
    return account == null ? 0 : account.milliCores / MILLIS;
  }

  /** By what users take turns: who has the least is next. */
  double weight(String user, long nowMillis) {
    return seconds(user, nowMillis) + ClusterUsage.BEGUN_SECONDS * cores(user);
  }

  /** Everybody of whom something is known. */
  Iterable<String> users() {
    return accounts.keySet();
  }

  List<UsedPart> parts() {
    List<UsedPart> parts = new ArrayList<>();
    accounts.forEach(
        (user, account) -> parts.add(new UsedPart(user, account.seconds, account.atMillis)));
    return parts;
  }

  /** As it was written down; the cores in use are those of the jobs that are there already. */
  void restore(List<UsedPart> parts) {
    for (UsedPart part : parts) {
      Account account = accounts.computeIfAbsent(part.user(), any -> new Account());
      account.seconds = part.seconds();
      account.atMillis = part.atMillis();
    }
  }
}
