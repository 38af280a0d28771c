package dev.mosey.node.config;

import dev.mosey.policy.balance.FreezeRules;
import dev.mosey.policy.owner.GuestAdmission;
import dev.mosey.policy.owner.GuestHours;
import dev.mosey.policy.partner.PreemptionPolicy;
import dev.mosey.policy.schedule.PlacementSettings;
import java.time.Duration;

/**
 * The settings for placement, capacity offers and migration ({@code mosd.schedule}).
 *
 * @param concurrentMigrationsMax the setting {@code moves-under-way}
 * @param evacuationTimeout the setting {@code evacuation-patience}
 * @param freeze the rules for freezing guests under overload
 * @param preemption the rules for preemption between partner clusters
 * @param admission the rules for admitting guests based on owner activity and time of day
 * @param health the section {@code mosd.health}
 */
public record ScheduleSettings(
    PlacementSettings placement,
    int concurrentMigrationsMax,
    Duration backOff,
    Duration backOffMax,
    Duration evacuationTimeout,
    long ledgerBytes,
    int ledgerLines,
    FreezeRules freeze,
    PreemptionPolicy.Rules preemption,
    GuestAdmission.Rules admission,
    Health health) {
  /** The command whose failure closes the node. */
  public record Health(String command, Duration interval, Duration timeout) {
    public boolean isEnabled() {
      return !command.isBlank();
    }
  }

  /** The kernel records terminal activity only once every eight seconds. */
  private static final Duration IDLE_MIN = Duration.ofSeconds(10);

  /**
   * Parses the sections and records invalid values as configuration problems.
   *
   * @param guestSection the section that configures guest admission
   */
  static ScheduleSettings read(
      ConfigSection section, ConfigSection guestSection, ConfigSection healthSection) {
    ScheduleSettings settings =
        new ScheduleSettings(
            new PlacementSettings(
                section.integer("look-ahead"),
                section.integer("invitations"),
                section.duration("invitation-interval"),
                section.duration("invitation-pause"),
                section.integer("enquiries"),
                section.duration("enquiry-patience"),
                section.duration("invitation-age-max"),
                section.duration("placing-max"),
                section.duration("visible-after"),
                section.duration("move-patience")),
            section.integer("moves-under-way"),
            section.duration("back-off"),
            section.duration("back-off-max"),
            section.duration("evacuation-patience"),
            section.bytes("ledger-bytes"),
            section.integer("ledger-lines"),
            readFreezeRules(section.subsection("freeze")),
            readPreemptionRules(section.subsection("owners")),
            readAdmissionRules(guestSection),
            new Health(
                healthSection.text("command"),
                healthSection.duration("interval"),
                healthSection.duration("timeout")));
    PlacementSettings placement = settings.placement;
    if (placement.invitationAgeMax().compareTo(placement.invitationInterval().multipliedBy(2))
        < 0) {
      section.addError(
          section.isSet("invitation-age-max") ? "invitation-age-max" : "invitation-interval",
          "offers of free capacity would expire before they are renewed",
          "set invitation-age-max to at least twice invitation-interval");
    }
    return settings;
  }

  private static PreemptionPolicy.Rules readPreemptionRules(ConfigSection section) {
    return new PreemptionPolicy.Rules(
        section.millis("wait"),
        section.millis("patience"),
        section.millis("rest"),
        section.integer("at-once"));
  }

  private static GuestAdmission.Rules readAdmissionRules(ConfigSection section) {
    Duration idleTime = section.duration("when-idle");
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
        section.number("own-load-below"),
        section.millis("leave-after"));
  }

  private static FreezeRules readFreezeRules(ConfigSection section) {
    double aboveLoad = section.number("above-load");
    double belowLoad = section.number("below-load");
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
        section.integer("keep-running"),
        section.integer("least-priority"),
        section.millis("pause"),
        section.flag("for-memory") ? section.millis("memory-patience") : 0);
  }
}
