package dev.mosey.protocol.option;

import java.util.List;

/** The options shared by several programs. */
public final class Common {
  /** Selects the node to connect to. */
  public static final Option NODE =
      Option.value(
          "--node",
          "URL",
          "Connect to this node, or try a comma-separated list in order (default: $MOSEY_NODE, then"
              + " your own running node, then http://127.0.0.1:7626).");

  /** Selects the directory of the cluster key. */
  public static final Option KEY_DIR =
      Option.value(
              "--key-dir",
              "DIR",
              "Read the cluster key from DIR (default: $MOSEY_KEY_DIR, then"
                  + " ${XDG_CONFIG_HOME:-~/.config}/mosey).")
          .of(Values.DIRECTORY);

  /** Selects the output format. */
  public static final Option OUTPUT =
      Option.value(
              "-o, --output",
              "MODE",
              "Set the output format: table, wide, json or quiet (default: $MOSEY_FORMAT, then"
                  + " table).")
          .of(Values.words("table", "wide", "json", "quiet"));

  /** Shorthand for JSON output. */
  public static final Option JSON = Option.flag("--json", "Print JSON; same as -o json.");

  /** Prints the help text. */
  public static final Option HELP = Option.flag("-h, --help", "Show this help.");

  /** Prints the version. */
  public static final Option VERSION = Option.flag("-V, --version", "Show the version.");

  /** The global options of the client tools. */
  public static final List<Option> ALL = List.of(NODE, KEY_DIR, OUTPUT, JSON, HELP, VERSION);

  private Common() {}

  /**
   * True if the arguments request JSON output. Scans them directly, so it also works when they
   * cannot be parsed.
   *
   * @param defaultFormat the value of MOSEY_FORMAT, or null
   */
  public static boolean isJsonWanted(List<String> arguments, String defaultFormat) {
    String format = defaultFormat;
    for (int i = 0; i < arguments.size() && !arguments.get(i).equals("--"); i++) {
      String argument = arguments.get(i);
      String next = i + 1 < arguments.size() ? arguments.get(i + 1) : "";
      switch (argument) {
        case "--json", "-ojson", "-o=json", "--output=json" -> format = "json";
        case "-o", "--output" -> format = next;
        default -> {}
      }
    }
    return "json".equals(format);
  }
}
