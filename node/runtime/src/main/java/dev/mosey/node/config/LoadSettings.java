package dev.mosey.node.config;

import java.time.Duration;

/**
 * The settings for load sampling and gossip. See {@code mosd.load} in {@code reference.conf}.
 *
 * @param sampleInterval the time between samples of the machine
 * @param gossipInterval the time between gossip steps
 * @param updateIntervalMin the minimum time between event-triggered updates to peers or the
 *     scheduler
 * @param averageAgeSteps the target average age of reports, in gossip steps
 * @param windowMin the minimum number of reports per message
 * @param windowMax the maximum number of reports per message
 * @param tableCapacity the maximum number of nodes in the load table
 * @param urgentRepeats the number of messages in which a mode change takes priority
 * @param cores this node's core count; 0 detects it
 * @param calibrationDelay the time from startup to the CPU speed measurement
 */
public record LoadSettings(
    Duration sampleInterval,
    Duration gossipInterval,
    Duration updateIntervalMin,
    double averageAgeSteps,
    int windowMin,
    int windowMax,
    int tableCapacity,
    int urgentRepeats,
    int cores,
    Duration calibrationDelay) {
  private static final int WINDOW_LIMIT = 160;

  /** Parses the section and records invalid values as configuration problems. */
  public static LoadSettings read(ConfigSection section) {
    LoadSettings settings =
        new LoadSettings(
            section.duration("sample-interval", Duration.ofMillis(100), Duration.ofMinutes(1)),
            section.duration("gossip-interval", Duration.ofMillis(50), Duration.ofMinutes(1)),
            section.duration("news-pause", Duration.ofMillis(10), Duration.ofMinutes(1)),
            section.number("gossip-average-age", 1, 10_000),
            section.integer("gossip-window-min", 1, WINDOW_LIMIT),
            section.integer("gossip-window-max", 1, WINDOW_LIMIT),
            section.integer("table-capacity", 16, 1 << 20),
            section.integer("urgent-repeats", 0, 127),
            section.isAuto("cores") ? 0 : section.integer("cores", 1, 100_000),
            section.duration("calibration-delay", Duration.ZERO, Duration.ofHours(1)));
    if (settings.windowMax < settings.windowMin) {
      section.addError(
          section.isSet("gossip-window-max") ? "gossip-window-max" : "gossip-window-min",
          "gossip-window-max is smaller than gossip-window-min",
          "set both, or neither");
    }
    return settings;
  }
}
