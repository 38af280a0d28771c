package dev.mosey.policy.files;

import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;

/** Finds the directory in which a task loses its time by opening files for reading. */
public final class ReadWaits {

  private static final int DIRECTORIES_MAX = 4096;
  private static final long WAIT_MILLIS_MIN = 1_000;
  private static final double RUN_TIME_SHARE_MIN = 0.1;
  private static final double WAIT_SHARE_MIN = 0.75;

  /** Each directory's time includes that of its subdirectories. */
  private final Map<String, Long> millisByDirectory = new HashMap<>();

  private long totalMillis;

  /** Records the wait for a file. A longer wait than a second is an outage, and is ignored. */
  public void add(String path, long millis) {
    if (millis >= WAIT_MILLIS_MIN) {
      return;
    }
    totalMillis += millis;
    for (int end = path.indexOf('/', 1); end > 0; end = path.indexOf('/', end + 1)) {
      String directory = path.substring(0, end);
      if (millisByDirectory.size() < DIRECTORIES_MAX || millisByDirectory.containsKey(directory)) {
        millisByDirectory.merge(directory, millis, Long::sum);
      }
    }
  }

  /** Returns the deepest directory with most of the waits, or "" if those do not matter. */
  public String slowDirectory(long runMillis) {
    if (totalMillis < Math.max((double) WAIT_MILLIS_MIN, RUN_TIME_SHARE_MIN * runMillis)) {
      return "";
    }
    return millisByDirectory.keySet().stream()
        .filter(directory -> millisByDirectory.get(directory) >= WAIT_SHARE_MIN * totalMillis)
        .max(Comparator.comparingInt(String::length))
        .orElse("");
  }
}
