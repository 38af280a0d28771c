package dev.mosey.node.config;

import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.owner.GuestAdmission;
import dev.mosey.policy.owner.GuestHours;
import dev.mosey.policy.partner.PreemptionPolicy;
import java.time.Duration;

/**
 * The settings for placement, capacity offers and migration. See {@code mosd.schedule} in {@code
 * reference.conf}.
 *
 * @param lookAhead the number of jobs tried after the first that fits nowhere
 * @param offerRecipientsMax the number of other homes that receive capacity offers
 * @param invitationInterval the interval at which offers are resent
 * @param invitationPause the minimum time between offer updates
 * @param probesMax the maximum number of hosts probed before placement
 * @param probeTimeout the timeout for probe responses
 * @param invitationAgeMax the age at which an offer expires
 * @param placementTimeout the maximum time for a host to accept a placed task
 * @param visibleAfter the maximum time until an in-flight task appears in its target's report
 * @param concurrentMigrationsMax the maximum number of concurrent automatic migrations
 * @param backOff the backoff after the first failed migration
 * @param backOffMax the maximum backoff
 * @param migrationTimeout the time after which a migration without a result counts as failed
 * @param evacuationTimeout how long an evacuation waits for targets
 * @param ledgerBytes the maximum size of the ledger file
 * @param ledgerLines the number of ledger entries kept in memory
 * @param freeze the rules for freezing guests under overload
 * @param preemption the rules for preemption between partner clusters
 * @param admission the rules for admitting guests based on owner activity and time of day
 */
public record ScheduleSettings(
    int lookAhead,
    int offerRecipientsMax,
    Duration invitationInterval,
    Duration invitationPause,
    int probesMax,
    Duration probeTimeout,
    Duration invitationAgeMax,
    Duration placementTimeout,
    Duration visibleAfter,
    int concurrentMigrationsMax,
    Duration backOff,
    Duration backOffMax,
    Duration migrationTimeout,
    Duration evacuationTimeout,
    long ledgerBytes,
    int ledgerLines,
    FreezeRules freeze,
    PreemptionPolicy.Rules preemption,
    GuestAdmission.Rules admission) {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final Duration HOUR = Duration.ofHours(1);
  private static final double LOAD_MAX = 10_000;

  /** The kernel records terminal activity only once every eight seconds. */
  private static final Duration IDLE_MIN = Duration.ofSeconds(10);

  /**
   * Parses the sections and records invalid values as configuration problems.
   *
   * @param guestSection the section that configures guest admission
   */
  public static ScheduleSettings read(ConfigSection section, ConfigSection guestSection) {
    ScheduleSettings settings =
        new ScheduleSettings(
            section.integer("look-ahead", 0, 10_000),
            section.integer("invitations", 0, 64),
            section.duration("invitation-interval", Duration.ofMillis(100), MINUTE),
            section.duration("invitation-pause", Duration.ZERO, Duration.ofSeconds(10)),
            section.integer("enquiries", 0, 256),
            section.duration("enquiry-patience", Duration.ofMillis(1), Duration.ofSeconds(1)),
            section.duration("invitation-age-max", Duration.ofSeconds(1), Duration.ofMinutes(10)),
            section.duration("placing-max", Duration.ofMillis(100), Duration.ofMinutes(5)),
            section.duration("visible-after", Duration.ofMillis(50), MINUTE),
            section.integer("moves-under-way", 1, 1_000),
            section.duration("back-off", Duration.ofMillis(100), HOUR),
            section.duration("back-off-max", Duration.ofMillis(100), HOUR),
            section.duration("move-patience", Duration.ofSeconds(1), Duration.ofHours(24)),
            section.duration("evacuation-patience", Duration.ZERO, HOUR),
            section.bytes("ledger-bytes", 64 << 10, 1 << 30),
            section.integer("ledger-lines", 10, 100_000),
            readFreezeRules(section.subsection("freeze")),
            readPreemptionRules(section.subsection("owners")),
            readAdmissionRules(guestSection));
    if (settings.invitationAgeMax.compareTo(settings.invitationInterval.multipliedBy(2)) < 0) {
      section.addError(
          section.isSet("invitation-age-max") ? "invitation-age-max" : "invitation-interval",
          "offers of free capacity would expire before they are renewed",
          "set invitation-age-max to at least twice invitation-interval");
    }
    return settings;
  }

  private static PreemptionPolicy.Rules readPreemptionRules(ConfigSection section) {
    return new PreemptionPolicy.Rules(
        section.duration("wait", Duration.ZERO, MINUTE).toMillis(),
        section.duration("patience", Duration.ofSeconds(1), HOUR).toMillis(),
        section.duration("rest", Duration.ofSeconds(1), HOUR).toMillis(),
        section.integer("at-once", 1, 1_000));
  }

  private static GuestAdmission.Rules readAdmissionRules(ConfigSection section) {
    Duration idleTime = section.duration("when-idle", Duration.ZERO, Duration.ofDays(30));
    if (idleTime.isPositive() && idleTime.compareTo(IDLE_MIN) < 0) {
      section.addError(
          "when-idle",
          "guests.when-idle = "
              + idleTime.toMillis()
              + "ms is too short to detect that the owner has left",
          "use at least 10s, or 0s to ignore keyboard activity");
    }
    GuestHours hours = section.parse("hours", GuestHours::parse);
    return new GuestAdmission.Rules(
        idleTime.toMillis(),
        hours == null ? GuestHours.ALWAYS : hours,
        section.number("own-load-below", 0, LOAD_MAX),
        section.duration("leave-after", Duration.ZERO, Duration.ofDays(365)).toMillis());
  }

  private static FreezeRules readFreezeRules(ConfigSection section) {
    double aboveLoad = section.number("above-load", 0, LOAD_MAX);
    double belowLoad = section.number("below-load", 0, LOAD_MAX);
    if (aboveLoad > 0 && belowLoad >= aboveLoad) {
      section.addError(
          section.isSet("below-load") ? "below-load" : "above-load",
          "freeze.below-load = "
              + belowLoad
              + " must be lower than freeze.above-load = "
              + aboveLoad,
          "leave a gap of about two processes' load, so that a resumed task is not frozen again at"
              + " once");
      return FreezeRules.NEVER;
    }
    return new FreezeRules(
        aboveLoad,
        belowLoad,
        section.integer("keep-running", 0, 100_000),
        section.integer("least-priority", 0, 1_000_000),
        section.duration("pause", Duration.ofMillis(100), HOUR).toMillis(),
        section.flag("for-memory")
            ? section.duration("memory-patience", Duration.ofSeconds(1), HOUR).toMillis()
            : 0);
  }
}
