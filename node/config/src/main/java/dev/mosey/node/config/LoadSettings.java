package dev.mosey.node.config;

import java.time.Duration;

/**
 * The settings for load sampling and gossip ({@code mosd.load}).
 *
 * @param updateIntervalMin the setting {@code news-pause}
 * @param averageAgeSteps the setting {@code gossip-average-age}
 * @param windowMin the setting {@code gossip-window-min}
 * @param windowMax the setting {@code gossip-window-max}
 * @param cores this node's core count; 0 detects it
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

  static LoadSettings read(ConfigSection section) {
    LoadSettings settings =
        new LoadSettings(
            section.duration("sample-interval"),
            section.duration("gossip-interval"),
            section.duration("news-pause"),
            section.number("gossip-average-age"),
            section.integer("gossip-window-min"),
            section.integer("gossip-window-max"),
            section.integer("table-capacity"),
            section.integer("urgent-repeats"),
            section.isAuto("cores") ? 0 : section.integer("cores"),
            section.duration("calibration-delay"));
    if (settings.windowMax < settings.windowMin) {
      section.addError(
          section.isSet("gossip-window-max") ? "gossip-window-max" : "gossip-window-min",
          "gossip-window-max is smaller than gossip-window-min",
          "set both, or neither");
    }
    return settings;
  }
}
