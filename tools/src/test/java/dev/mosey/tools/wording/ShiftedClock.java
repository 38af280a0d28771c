package dev.mosey.tools.wording;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Makes one command behave as if it ran at {@link #TRANSCRIPT_TIME}.
 *
 * <p>The tools read the system clock directly. This class therefore moves the timestamps in the
 * canned answers to the present, and restores them in the output. Durations such as a job's run
 * time then come out the same on any date.
 */
final class ShiftedClock {
  private static final Instant TRANSCRIPT_TIME = Instant.parse("2025-03-10T12:00:00Z");
  private static final String TO_THE_SECOND = "\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d";
  private static final Pattern RESPONSE_TIMESTAMP = Pattern.compile("(" + TO_THE_SECOND + ")Z");
  private static final Pattern OUTPUT_TIMESTAMP =
      Pattern.compile("(" + TO_THE_SECOND + ")(?:\\.\\d+)?");

  /** A duration under a second, such as the age of the data that mon has just fetched. */
  private static final Pattern LATENCY = Pattern.compile("\\b0\\.\\d(?= ?s\\b)");

  private final Instant start = Instant.now();
  private final Map<String, String> originals = new HashMap<>();

  /** Moves each timestamp forward by the time that has passed since {@link #TRANSCRIPT_TIME}. */
  String shift(String json) {
    Duration offset = Duration.between(TRANSCRIPT_TIME, start);
    return RESPONSE_TIMESTAMP
        .matcher(json)
        .replaceAll(match -> {
          String shifted = Instant.parse(match.group()).plus(offset).toString();
          originals.put(shifted.substring(0, match.group(1).length()), match.group(1));
          return shifted;
        });
  }

  /**
   * Undoes {@link #shift} and sets durations under a second to zero. Other timestamps, such as
   * examples in help text, are not changed.
   */
  String restore(String output) {
    return OUTPUT_TIMESTAMP
        .matcher(LATENCY.matcher(output).replaceAll("0.0"))
        .replaceAll(match -> originals.getOrDefault(match.group(1), match.group()));
  }

  /** True while durations in whole seconds still have their values of {@link #TRANSCRIPT_TIME}. */
  boolean isWithinFirstSecond() {
    return Duration.between(start, Instant.now()).toSeconds() == 0;
  }
}
