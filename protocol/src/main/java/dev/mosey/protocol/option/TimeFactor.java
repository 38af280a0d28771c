package dev.mosey.protocol.option;

import java.time.Duration;

/**
 * Stretches the timers of the daemon and the tools by {@code MOSEY_TIME_FACTOR}, for tests on
 * emulated machines. All nodes of a cluster need the same factor.
 */
public final class TimeFactor {
  private static final int FACTOR = parse(System.getenv("MOSEY_TIME_FACTOR"));

  private TimeFactor() {}

  /** Any value other than 1 to 99 leaves the timers unchanged. */
  private static int parse(String text) {
    return text != null && text.matches("[1-9][0-9]?") ? Integer.parseInt(text) : 1;
  }

  /** Returns the stretched duration. */
  public static Duration scale(Duration duration) {
    return duration.multipliedBy(FACTOR);
  }

  /** Stretches a time in any unit. */
  public static long scale(long time) {
    return time * FACTOR;
  }

  /** Stretches a time in any unit. */
  public static int scale(int time) {
    return time * FACTOR;
  }
}
