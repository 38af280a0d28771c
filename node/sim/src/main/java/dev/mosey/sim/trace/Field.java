package dev.mosey.sim.trace;

import java.time.DateTimeException;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.TemporalAccessor;
import java.time.temporal.TemporalQueries;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A named value of a log record. Conversions throw IllegalArgumentException for invalid text. */
record Field(String name, String text) {
  private static final int QUOTED_LENGTH_MAX = 40;
  private static final int COUNT_MAX = 100_000_000;
  private static final Pattern NUMBER = Pattern.compile("\\d{1,10}(\\.\\d*)?");
  private static final Pattern DURATION =
      Pattern.compile("(?:(\\d{1,4})-)?(?:(\\d{1,5}):)?([0-5]?\\d):([0-5]\\d(?:\\.\\d+)?)");
  private static final Pattern MEMORY =
      Pattern.compile("(\\d{1,15}(?:\\.\\d+)?)([KMGTP]?)([cn?]?)");

  double number() {
    return Double.parseDouble(match(NUMBER, "a non-negative number of up to 10 digits").group());
  }

  /** Parses a number of cores or nodes. Slurm abbreviates 2048 as {@code 2K}. */
  int count() {
    double count =
        text.endsWith("K")
            ? Math.rint(1_024 * new Field(name, text.substring(0, text.length() - 1)).number())
            : number();
    if (count != Math.rint(count) || count > COUNT_MAX) {
      throw invalid("a whole number up to " + COUNT_MAX);
    }
    return (int) count;
  }

  double durationSeconds() {
    Matcher parts = match(DURATION, "a duration of the form [DD-[HH:]]MM:SS");
    int[] unitSeconds = {86_400, 3_600, 60, 1};
    double seconds = 0;
    for (int i = 0; i < unitSeconds.length; i++) {
      seconds +=
          unitSeconds[i] * Double.parseDouble(Objects.requireNonNullElse(parts.group(i + 1), "0"));
    }
    return seconds;
  }

  /** Parses a Unix time or an ISO 8601 time. A time without an offset is taken as UTC. */
  double epochSeconds() {
    // Shorter numbers are more likely to be spreadsheet dates, which count days.
    if (text.length() <= 10 && text.matches("\\d{9,}")) {
      return number();
    }
    try {
      TemporalAccessor time = DateTimeFormatter.ISO_DATE_TIME.parse(text.replace(' ', 'T'));
      ZoneOffset offset = time.query(TemporalQueries.offset());
      return LocalDateTime.from(time).toEpochSecond(offset == null ? ZoneOffset.UTC : offset);
    } catch (DateTimeException notATime) {
      throw invalid("a time like 2026-01-31T08:00:00 (check SLURM_TIME_FORMAT)");
    }
  }

  /** Returns a job's total memory. The suffix {@code c} means per core, and {@code n} per node. */
  double memoryMb(int cores, int nodes) {
    Matcher parts = match(MEMORY, "an amount of memory like 4G");
    int exponent = parts.group(2).isEmpty() ? 0 : "KMGTP".indexOf(parts.group(2)) - 1;
    int multiplier =
        switch (parts.group(3)) {
          case "c" -> cores;
          case "n" -> nodes;
          default -> 1;
        };
    return Double.parseDouble(parts.group(1)) * Math.pow(1_024, exponent) * multiplier;
  }

  private Matcher match(Pattern pattern, String expected) {
    Matcher matcher = pattern.matcher(text);
    if (!matcher.matches()) {
      throw invalid(expected);
    }
    return matcher;
  }

  IllegalArgumentException invalid(String expected) {
    String quoted =
        text.length() <= QUOTED_LENGTH_MAX ? text : text.substring(0, QUOTED_LENGTH_MAX) + "...";
    return new IllegalArgumentException(
        name + " '" + quoted.replaceAll("\\p{Cntrl}", "?") + "' is not " + expected);
  }
}
