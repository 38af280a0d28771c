package dev.mosey.deploy.suites;

import java.util.Locale;

/** The result of one test in one run. */
enum Outcome {
  PASS,
  FAIL,
  SKIP,
  /** The run did not report the test, for example because its file crashed. */
  MISSING;

  static Outcome parse(String word) {
    return valueOf(word.toUpperCase(Locale.ROOT));
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
