package dev.mosey.node.config;

import dev.mosey.policy.home.HostCircuitBreaker;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.UserLimits;
import dev.mosey.policy.host.HostPolicySettings;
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
public record PolicySettings(LeaseRules lease, BooksLimits books, HostPolicySettings guests) {
  private static final int COUNT_MAX = 10_000_000;
  private static final double DRIFT_MAX = 0.1;
  private static final int COMMAND_BYTES_MAX = 44 * 1024;
  private static final int ORDERS_BYTES_MAX = 60 * 1024;
  private static final int REPORT_GUESTS_MAX = 400;
  private static final int START_NOW_MAX = 10_000;
  private static final long MEGABYTE = 1 << 20;
  private static final long USER_MEMORY_MAX = 1L << 50;

  static PolicySettings read(ConfigSection mosd) {
    return new PolicySettings(
        readLeaseRules(mosd.subsection("lease"), SharedSettings.isShared(mosd.subsection("store"))),
        readBooksLimits(mosd.subsection("books")),
        readHostPolicySettings(mosd.subsection("guests"), mosd.subsection("processes")));
  }

  private static final long MINUTE_MILLIS = 60_000;
  private static final int YEAR_DAYS = 365;

  private static LeaseRules readLeaseRules(ConfigSection section, boolean isStoreShared) {
    return new LeaseRules(
        section.number("drift", 0, DRIFT_MAX), millis(section, "margin", 0), isStoreShared);
  }

  private static BooksLimits readBooksLimits(ConfigSection section) {
    return new BooksLimits(
        section.integer("jobs-max", 1, COUNT_MAX),
        section.integer("tasks-max", 1, 10 * COUNT_MAX),
        section.integer("array-max", 1, COUNT_MAX),
        (int) section.bytes("command-bytes-max", 1024, COMMAND_BYTES_MAX),
        section.integer("dependencies-max", 0, 1000),
        section.integer("keys-kept", 0, COUNT_MAX),
        millis(section, "lease-default", 1000),
        millis(section, "lease-min", 1000),
        millis(section, "silent-after", 100),
        (int) section.bytes("orders-bytes-max", 4 * 1024, ORDERS_BYTES_MAX),
        millis(section, "renew-pause", 0),
        millis(section, "refusal-memory", 0),
        millis(section, "wish-life", 100),
        section.integer("fetch-attempts", 1, 100),
        section.integer("poison-after", 0, 100),
        millis(section, "poison-memory", 0, 365),
        millis(section, "poison-together", 0),
        readBackup(section.subsection("backup")),
        readRetry(section.subsection("retry")),
        readCircuitBreakerSettings(section.subsection("exclude")),
        readStartNow(section.subsection("start-now")),
        millis(section, "share-half-life", MINUTE_MILLIS, YEAR_DAYS),
        readUserLimits(section));
  }

  private static UserLimits readUserLimits(ConfigSection section) {
    Map<String, UserLimits.Limit> users = new TreeMap<>();
    section
        .namedSubsections("users", "each-user")
        .forEach((user, limits) -> users.put(user, readUserLimit(limits)));
    return new UserLimits(readUserLimit(section.subsection("each-user")), users);
  }

  private static UserLimits.Limit readUserLimit(ConfigSection section) {
    long memory = section.bytes("memory", 0, USER_MEMORY_MAX);
    if (memory > 0 && memory < MEGABYTE) {
      section.addError(
          "memory",
          "per-user memory limit is too small: must be at least 1M, or 0 for no limit",
          "add a unit, e.g. 64G");
    }
    return new UserLimits.Limit(
        section.integer("running", 0, COUNT_MAX),
        section.integer("waiting", 0, COUNT_MAX),
        section.number("cores", 0, COUNT_MAX),
        memory / MEGABYTE);
  }

  private static BooksLimits.StartNow readStartNow(ConfigSection section) {
    return new BooksLimits.StartNow(
        section.integer("urgent", 0, START_NOW_MAX),
        section.integer("each-user", 0, START_NOW_MAX));
  }

  private static BooksLimits.BackupGap readBackup(ConfigSection section) {
    return new BooksLimits.BackupGap(
        section.integer("jobs", 1, COUNT_MAX), section.integer("attempts", 1, COUNT_MAX));
  }

  private static BooksLimits.Retry readRetry(ConfigSection section) {
    return new BooksLimits.Retry(
        millis(section, "pause", 0),
        millis(section, "pause-max", 0),
        millis(section, "elsewhere", 0));
  }

  private static HostCircuitBreaker.Settings readCircuitBreakerSettings(ConfigSection section) {
    return new HostCircuitBreaker.Settings(
        section.integer("after", 0, 100),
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
  private static HostPolicySettings readHostPolicySettings(
      ConfigSection section, ConfigSection processes) {
    long defaultIntervalMillis = millis(section, "report-interval", 50);
    long reportIntervalMillis =
        processes.isSet("report-every")
            ? millis(processes, "report-every", 50)
            : defaultIntervalMillis;
    return new HostPolicySettings(
        millis(section, "offer-patience", 100),
        millis(section, "take-patience", 100),
        millis(section, "reservation", 100),
        reportIntervalMillis,
        millis(section, "linger", 0),
        millis(section, "checkpoint-before", 0),
        section.integer("sends-remembered", 16, COUNT_MAX),
        section.integer("report-guests-max", 1, REPORT_GUESTS_MAX),
        millis(section, "ahead", 0),
        section.integer("ahead-max", 0, REPORT_GUESTS_MAX),
        millis(section, "ahead-patience", 50),
        millis(section, "base-age", 0));
  }

  private static long millis(ConfigSection section, String key, long minMillis) {
    return millis(section, key, minMillis, 1);
  }

  private static long millis(ConfigSection section, String key, long minMillis, int maxDays) {
    return section.duration(key, Duration.ofMillis(minMillis), Duration.ofDays(maxDays)).toMillis();
  }
}
