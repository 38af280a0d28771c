package dev.mosey.tools.job;

import dev.mosey.protocol.option.Failure;
import java.util.List;
import java.util.Locale;

/** Converts between Linux signal numbers and the names that users type. */
public final class SignalNames {
  private static final int SIGNAL_MAX = 64;
  private static final List<String> SIGNAL_NAMES =
      List.of(
          "", "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV",
          "USR2", "PIPE", "ALRM", "TERM", "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU",
          "URG", "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH", "IO", "PWR", "SYS");

  private SignalNames() {}

  /** Returns the signal's name, or its number if it has no name. */
  public static String signalName(int number) {
    return number < SIGNAL_NAMES.size() ? SIGNAL_NAMES.get(number) : Integer.toString(number);
  }

  /** True for a signal name with a leading dash, such as {@code -KILL} or {@code -sigterm}. */
  public static boolean isDashedSignal(String argument) {
    return argument.startsWith("-") && signalByName(argument.substring(1)) > 0;
  }

  private static int signalByName(String text) {
    String name = text.toUpperCase(Locale.ROOT);
    return SIGNAL_NAMES.indexOf(name.startsWith("SIG") ? name.substring(3) : name);
  }

  /** Parses a signal given as {@code TERM}, {@code SIGTERM}, {@code 15} or {@code -15}. */
  public static int parseSignal(String argument) {
    String text = argument.startsWith("-") ? argument.substring(1) : argument;
    if (signalByName(text) > 0) {
      return signalByName(text);
    }
    try {
      int number = Integer.parseInt(text);
      if (number >= 1 && number <= SIGNAL_MAX) {
        return number;
      }
    } catch (NumberFormatException e) {
      // Reported below.
    }
    throw Failure.usage(
        "unknown signal '" + argument + "'", "put the signal first: mosq signal USR1 alpha.17");
  }
}
