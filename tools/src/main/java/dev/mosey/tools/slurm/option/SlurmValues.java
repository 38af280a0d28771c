package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.job.SignalNames;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses sizes and signals in Slurm's notation. */
public final class SlurmValues {
  private static final Pattern SIZE = Pattern.compile("(\\d{1,12}(?:\\.\\d+)?)([KMGT]?)B?");

  /** Keeps the product of a size and a core count from overflowing. */
  private static final double MEGABYTES_MAX = 1e12;

  private SlurmValues() {}

  /** Parses a size whose default unit is the megabyte, and rounds it up. */
  public static long megabytes(String option, String text) {
    Matcher size = SIZE.matcher(text.toUpperCase(Locale.ROOT));
    if (!size.matches()) {
      throw invalid(option, text, "expected a size such as 4000 (MB) or 4G");
    }
    double unit =
        switch (size.group(2)) {
          case "K" -> 1 / 1024.0;
          case "G" -> 1024;
          case "T" -> 1024 * 1024;
          default -> 1;
        };
    double megabytes = Math.ceil(Double.parseDouble(size.group(1)) * unit);
    if (megabytes > MEGABYTES_MAX) {
      throw invalid(option, text, "the size is too large");
    }
    return (long) megabytes;
  }

  /** Parses a signal name or number; {@code example} shows valid usage in the error's hint. */
  public static int signal(String text, String example) {
    try {
      return SignalNames.parseSignal(text);
    } catch (Failure e) {
      throw Failure.usage(
          "invalid signal '" + text + "' for --signal",
          "use a signal name or number, e.g. '" + example + "'");
    }
  }

  static Failure invalid(String option, String text, String expectation) {
    return Failure.usage(
        "invalid value '" + text + "' for " + option + ": " + expectation, /* hint= */ null);
  }
}
