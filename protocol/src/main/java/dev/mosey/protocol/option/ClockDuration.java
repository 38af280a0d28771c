package dev.mosey.protocol.option;

import java.time.Duration;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses durations in Slurm's notation, which options and settings accept besides units. */
public final class ClockDuration {
  private static final Pattern WITHOUT_DAYS =
      Pattern.compile("(?:(\\d{1,9}):)?(\\d{1,9}):(\\d\\d?)");
  private static final Pattern WITH_DAYS =
      Pattern.compile("(\\d{1,9})-(\\d\\d?)(?::(\\d\\d?))?(?::(\\d\\d?))?");

  private ClockDuration() {}

  /** Parses {@code [HH:]MM:SS} or {@code D-HH[:MM[:SS]]}. The result is empty for other text. */
  public static Optional<Duration> parse(String text) {
    Matcher matcher = WITHOUT_DAYS.matcher(text);
    if (matcher.matches()) {
      return Optional.of(hoursMinutesSeconds(matcher, 1));
    }
    matcher = WITH_DAYS.matcher(text);
    return matcher.matches()
        ? Optional.of(hoursMinutesSeconds(matcher, 2).plusDays(field(matcher, 1)))
        : Optional.empty();
  }

  private static Duration hoursMinutesSeconds(Matcher matcher, int hoursGroup) {
    return Duration.ofHours(field(matcher, hoursGroup))
        .plusMinutes(field(matcher, hoursGroup + 1))
        .plusSeconds(field(matcher, hoursGroup + 2));
  }

  private static long field(Matcher matcher, int group) {
    return matcher.group(group) == null ? 0 : Long.parseLong(matcher.group(group));
  }
}
