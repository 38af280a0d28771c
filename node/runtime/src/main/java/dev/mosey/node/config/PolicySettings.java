package dev.mosey.node.config;

import dev.mosey.node.store.SharedSettings;
import dev.mosey.policy.home.BooksLimits;
import dev.mosey.policy.home.HostCircuitBreaker;
import dev.mosey.policy.home.UserLimits;
import dev.mosey.policy.host.GuestsSettings;
import dev.mosey.policy.lease.LeaseRules;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;

/**
 * Parameters of the policy module: {@code mosd.lease}, {@code mosd.books} and {@code mosd.guests}
 * in {@code reference.conf}.
 *
 * @param lease the safety margins for lease expiry
 * @param books the limits of the job records
 * @param guests the limits and timeouts of a host
 */
public record PolicySettings(LeaseRules lease, BooksLimits books, GuestsSettings guests) {
  private static final int MANY = 10_000_000;
  private static final double DRIFT_MOST = 0.1;
  private static final int COMMAND_MOST = 44 * 1024;
  private static final int ORDERS_MOST = 60 * 1024;
  private static final int REPORT_GUESTS_MOST = 400;
  private static final int START_NOW_MOST = 10_000;
  private static final long MEGABYTE = 1 << 20;
  private static final long USER_MEMORY_MOST = 1L << 50;

  static PolicySettings read(ConfigSection mosd) {
    return new PolicySettings(
        lease(mosd.in("lease"), SharedSettings.isShared(mosd.in("store"))),
        books(mosd.in("books")),
        guests(mosd.in("guests"), mosd.in("processes")));
  }

  private static final long MINUTE_MILLIS = 60_000;
  private static final int YEAR_DAYS = 365;

  private static LeaseRules lease(ConfigSection section, boolean booksMayGo) {
    return new LeaseRules(
        section.number("drift", 0, DRIFT_MOST), millis(section, "margin", 0), booksMayGo);
  }

  private static BooksLimits books(ConfigSection section) {
    return new BooksLimits(
        section.whole("jobs-max", 1, MANY),
        section.whole("tasks-max", 1, 10 * MANY),
        section.whole("array-max", 1, MANY),
        (int) section.bytes("command-bytes-max", 1024, COMMAND_MOST),
        section.whole("dependencies-max", 0, 1000),
        section.whole("keys-kept", 0, MANY),
        millis(section, "lease-default", 1000),
        millis(section, "lease-min", 1000),
        millis(section, "silent-after", 100),
        (int) section.bytes("orders-bytes-max", 4 * 1024, ORDERS_MOST),
        millis(section, "renew-pause", 0),
        millis(section, "refusal-memory", 0),
        millis(section, "wish-life", 100),
        section.whole("fetch-attempts", 1, 100),
        section.whole("poison-after", 0, 100),
        millis(section, "poison-memory", 0, 365),
        millis(section, "poison-together", 0),
        backup(section.in("backup")),
        retry(section.in("retry")),
        trust(section.in("exclude")),
        startNow(section.in("start-now")),
        millis(section, "share-half-life", MINUTE_MILLIS, YEAR_DAYS),
        users(section));
  }

  private static UserLimits users(ConfigSection section) {
    Map<String, UserLimits.Limit> users = new TreeMap<>();
    section
        .named("users", "each-user")
        .forEach((user, limits) -> users.put(user, userLimit(limits)));
    return new UserLimits(userLimit(section.in("each-user")), users);
  }

  private static UserLimits.Limit userLimit(ConfigSection section) {
    long memory = section.bytes("memory", 0, USER_MEMORY_MOST);
    if (memory > 0 && memory < MEGABYTE) {
      section.refuse(
          "memory",
          "per-user memory limit is too small: must be at least 1M, or 0 for no limit",
          "add a unit, e.g. 64G");
    }
    return new UserLimits.Limit(
        section.whole("running", 0, MANY),
        section.whole("waiting", 0, MANY),
        section.number("cores", 0, MANY),
        memory / MEGABYTE);
  }

  private static BooksLimits.StartNow startNow(ConfigSection section) {
    return new BooksLimits.StartNow(
        section.whole("urgent", 0, START_NOW_MOST), section.whole("each-user", 0, START_NOW_MOST));
  }

  private static BooksLimits.Backup backup(ConfigSection section) {
    return new BooksLimits.Backup(
        section.whole("jobs", 1, MANY), section.whole("attempts", 1, MANY));
  }

  private static BooksLimits.Retry retry(ConfigSection section) {
    return new BooksLimits.Retry(
        millis(section, "pause", 0),
        millis(section, "pause-max", 0),
        millis(section, "elsewhere", 0));
  }

  private static HostCircuitBreaker.Rules trust(ConfigSection section) {
    return new HostCircuitBreaker.Rules(
        section.whole("after", 0, 100),
        millis(section, "at-once", 0),
        millis(section, "memory", 100),
        millis(section, "pause", 100),
        millis(section, "pause-max", 100));
  }

  /**
   * Reads the limits and timeouts of a host.
   *
   * @param processes the section with {@code report-every}, an alias for the report interval that
   *     takes precedence
   */
  private static GuestsSettings guests(ConfigSection section, ConfigSection processes) {
    long interval = millis(section, "report-interval", 50);
    long reports =
        processes.isSet("report-every") ? millis(processes, "report-every", 50) : interval;
    return new GuestsSettings(
        millis(section, "offer-patience", 100),
        millis(section, "take-patience", 100),
        millis(section, "reservation", 100),
        reports,
        millis(section, "linger", 0),
        millis(section, "checkpoint-before", 0),
        section.whole("sends-remembered", 16, MANY),
        section.whole("report-guests-max", 1, REPORT_GUESTS_MOST),
        millis(section, "ahead", 0),
        section.whole("ahead-max", 0, REPORT_GUESTS_MOST),
        millis(section, "ahead-patience", 50),
        millis(section, "base-age", 0));
  }

  private static long millis(ConfigSection section, String key, long least) {
    return millis(section, key, least, 1);
  }

  private static long millis(ConfigSection section, String key, long least, int mostDays) {
    return section.duration(key, Duration.ofMillis(least), Duration.ofDays(mostDays)).toMillis();
  }
}
