package dev.mosey.protocol.api;

import java.util.Map;

/** The tunes that {@code tune --recommended} sets. Tests, benchmarks and the demo use them too. */
public final class RecommendedTunes {
  /** The values by name. They are not the defaults, which stay as released. */
  public static final Map<String, String> VALUES =
      Map.of("move", "live", "system", "home", "gpu-names", "index", "stable", "packages");

  private RecommendedTunes() {}
}
