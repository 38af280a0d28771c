package dev.mosey.tools.output;

import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.tools.caller.Caller;

/** The output format of a command. */
public enum OutputFormat {
  /** A human-readable table. */
  TABLE,
  /** A table with additional columns. */
  WIDE,
  /** One JSON value. */
  JSON,
  /** Ids only. */
  QUIET;

  /** Returns the format selected by the options, or else by {@code MOSEY_FORMAT}. */
  public static OutputFormat of(Parsed<?> arguments, Caller caller) {
    if (arguments.has(Common.JSON)) {
      return JSON;
    }
    String formatName =
        arguments.has(Common.OUTPUT)
            ? arguments.text(Common.OUTPUT)
            : caller.variable("MOSEY_FORMAT");
    return switch (formatName == null ? "table" : formatName) {
      case "table" -> TABLE;
      case "wide" -> WIDE;
      case "json" -> JSON;
      case "quiet" -> QUIET;
      default ->
          throw Failure.usage(
              "invalid value '"
                  + formatName
                  + "' for MOSEY_FORMAT: expected table, wide, json or quiet",
              /* hint= */ null);
    };
  }

  public boolean isHumanReadable() {
    return this == TABLE || this == WIDE;
  }
}
