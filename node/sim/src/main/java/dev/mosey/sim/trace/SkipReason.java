package dev.mosey.sim.trace;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** Why a record of a job log is not replayed. */
public enum SkipReason {
  STEP("job steps"),
  NEVER_STARTED("jobs that never started"),
  UNFINISHED("unfinished jobs"),
  INCOMPLETE("jobs with an unknown time or size"),
  DUPLICATE("repeated records"),
  BAD_LINE("bad lines");

  private final String label;

  SkipReason(String label) {
    this.label = label;
  }

  /** Returns the reason's key in JSON output. */
  @JsonValue
  public String code() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Formats counts such as {@code job steps: 4, bad lines: 1}. */
  public static String describe(Map<SkipReason, Integer> counts) {
    return counts.entrySet().stream()
        .map(count -> count.getKey().label + ": " + count.getValue())
        .collect(Collectors.joining(", "));
  }
}
