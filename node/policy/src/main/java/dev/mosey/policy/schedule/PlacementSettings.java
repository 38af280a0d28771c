package dev.mosey.policy.schedule;

import java.time.Duration;

/**
 * The settings of the placement and offer loops ({@code mosd.schedule}).
 *
 * @param offerRecipientsMax the setting {@code invitations}
 * @param probesMax the setting {@code enquiries}
 * @param probeTimeout the setting {@code enquiry-patience}
 * @param placementTimeout the setting {@code placing-max}
 * @param migrationTimeout the setting {@code move-patience}
 */
public record PlacementSettings(
    int lookAhead,
    int offerRecipientsMax,
    Duration invitationInterval,
    Duration invitationPause,
    int probesMax,
    Duration probeTimeout,
    Duration invitationAgeMax,
    Duration placementTimeout,
    Duration visibleAfter,
    Duration migrationTimeout) {
  /** The daemon's defaults. */
  public static final PlacementSettings DEFAULTS =
      withOfferTiming(Duration.ofMillis(20), Duration.ofSeconds(10));

  /** Returns the defaults with another rate limit and lifetime for offers. */
  public static PlacementSettings withOfferTiming(
      Duration invitationPause, Duration invitationAgeMax) {
    return new PlacementSettings(
        /* lookAhead= */ 64,
        /* offerRecipientsMax= */ 4,
        /* invitationInterval= */ Duration.ofSeconds(2),
        invitationPause,
        /* probesMax= */ 16,
        /* probeTimeout= */ Duration.ofMillis(20),
        invitationAgeMax,
        /* placementTimeout= */ Duration.ofSeconds(2),
        /* visibleAfter= */ Duration.ofMillis(1_500),
        /* migrationTimeout= */ Duration.ofMinutes(10));
  }
}
