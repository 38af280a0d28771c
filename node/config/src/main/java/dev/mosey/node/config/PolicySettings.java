package dev.mosey.node.config;

import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.CircuitBreakerSettings;
import dev.mosey.policy.home.books.UserLimits;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.protocol.option.TimeFactor;
import java.util.Map;
import java.util.TreeMap;

/**
 * Parameters of the policy module: {@code mosd.lease}, {@code mosd.books} and {@code mosd.guests}.
 *
 * @param lease the safety margins for lease expiry
 * @param books the limits of the job records
 * @param guests the limits and timeouts of a host
 */
public record PolicySettings(LeaseRules lease, BooksLimits books, HostPolicySettings guests) {
  private static final long MEGABYTE = 1 << 20;

  static PolicySettings read(ConfigSection mosd) {
    return new PolicySettings(
        readLeaseRules(mosd.subsection("lease"), SharedSettings.isShared(mosd.subsection("store"))),
        readBooksLimits(mosd.subsection("books")),
        readHostPolicySettings(mosd.subsection("guests"), mosd.subsection("processes")));
  }

  private static LeaseRules readLeaseRules(ConfigSection section, boolean isStoreShared) {
    return new LeaseRules(
        section.number("drift"),
        section.millis("margin"),
        isStoreShared,
        TimeFactor.scale(LeaseRules.START_LEASE_MILLIS));
  }

  private static BooksLimits readBooksLimits(ConfigSection section) {
    return new BooksLimits(
        section.integer("jobs-max"),
        section.integer("tasks-max"),
        section.integer("array-max"),
        section.bytesAsInt("command-bytes-max"),
        section.integer("dependencies-max"),
        section.integer("keys-kept"),
        section.millis("lease-default"),
        section.millis("lease-min"),
        section.millis("silent-after"),
        section.bytesAsInt("orders-bytes-max"),
        section.millis("renew-pause"),
        section.millis("refusal-memory"),
        section.millis("wish-life"),
        section.integer("fetch-attempts"),
        section.integer("poison-after"),
        section.millis("poison-memory"),
        section.millis("poison-together"),
        readBackup(section.subsection("backup")),
        readRetry(section.subsection("retry")),
        readCircuitBreakerSettings(section.subsection("exclude")),
        readStartNow(section.subsection("start-now")),
        section.millis("share-half-life"),
        readUserLimits(section));
  }

  private static UserLimits readUserLimits(ConfigSection section) {
    Map<String, UserLimits.Limit> users = new TreeMap<>();
    section
        .namedSubsections("users", "each-user")
        .forEach((user, limits) -> users.put(user, readUserLimit(limits)));
    return new UserLimits(
        readUserLimit(section.subsection("each-user")),
        users,
        section.number("share-cores-per-gpu"));
  }

  private static UserLimits.Limit readUserLimit(ConfigSection section) {
    long memory = section.bytes("memory");
    if (memory > 0 && memory < MEGABYTE) {
      section.addError(
          "memory",
          "per-user memory limit is too small: must be at least 1M, or 0 for no limit",
          "add a unit, e.g. 64G");
    }
    return new UserLimits.Limit(
        section.integer("running"),
        section.integer("waiting"),
        section.number("cores"),
        memory / MEGABYTE,
        section.millis("time"),
        section.number("gpus"));
  }

  private static BooksLimits.StartNow readStartNow(ConfigSection section) {
    return new BooksLimits.StartNow(section.integer("urgent"), section.integer("each-user"));
  }

  private static BooksLimits.BackupGap readBackup(ConfigSection section) {
    return new BooksLimits.BackupGap(section.integer("jobs"), section.integer("attempts"));
  }

  private static BooksLimits.Retry readRetry(ConfigSection section) {
    return new BooksLimits.Retry(
        section.millis("pause"), section.millis("pause-max"), section.millis("elsewhere"));
  }

  private static CircuitBreakerSettings readCircuitBreakerSettings(ConfigSection section) {
    return new CircuitBreakerSettings(
        section.integer("after"),
        section.millis("at-once"),
        section.millis("memory"),
        section.millis("pause"),
        section.millis("pause-max"));
  }

  /**
   * Reads the limits and timeouts of a host.
   *
   * @param processes the section with {@code report-every}, an alias for the report interval that
   *     takes precedence
   */
  private static HostPolicySettings readHostPolicySettings(
      ConfigSection section, ConfigSection processes) {
    long defaultIntervalMillis = section.millis("report-interval");
    long reportIntervalMillis =
        processes.isSet("report-every") ? processes.millis("report-every") : defaultIntervalMillis;
    return new HostPolicySettings(
        section.millis("offer-patience"),
        section.millis("take-patience"),
        section.millis("reservation"),
        reportIntervalMillis,
        section.millis("linger"),
        section.millis("checkpoint-before"),
        section.integer("sends-remembered"),
        section.integer("report-guests-max"),
        section.millis("ahead"),
        section.integer("ahead-max"),
        section.millis("ahead-patience"),
        section.integer("batch-max"),
        section.millis("base-age"));
  }
}
