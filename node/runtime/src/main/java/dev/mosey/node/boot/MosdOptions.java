package dev.mosey.node.boot;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Values;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The command-line options of {@code mosd}. */
public final class MosdOptions {
  private static final Option KEY_DIR =
      Option.value(
              "--key-dir",
              "DIR",
              "Keep the cluster key in DIR (default: $MOSEY_KEY_DIR, then"
                  + " ${XDG_CONFIG_HOME:-~/.config}/mosey).")
          .of(Values.DIRECTORY);

  private static final Option RESOURCE =
      Option.value("--resource", "NAME=N", "Offer a named resource, e.g. gpu=2. Can be repeated.")
          .many();

  /** The options that are also configuration keys. */
  private static final List<Option> SETTINGS =
      List.of(
          Option.value(
              "--name", "NAME", "Set the node's permanent name (default: the short host name)."),
          Option.value(
              "--host",
              "ADDR",
              "Set the address at which other nodes reach this one: auto, a network such as"
                  + " 10.8.0.0/24, or an address (default: 127.0.0.1)."),
          Option.value(
              "--port",
              "PORT",
              "Listen for other nodes on this port (default: 17355; 0 picks a free one)."),
          Option.value(
              "--http-port",
              "PORT",
              "Serve the HTTP API on this port (default: 7626; 0 picks a free one)."),
          Option.value(
                  "--seed", "HOST:PORT", "Join the cluster through this node. Can be repeated.")
              .many(),
          Option.value(
                  "--data", "DIR", "Store the node's data in DIR, which must be on a local disk.")
              .of(Values.DIRECTORY),
          KEY_DIR,
          Option.value("--slots", "N", "Run at most N tasks at once (default: one per core)."),
          Option.value(
              "--speed",
              "X",
              "Set the relative speed of one core, where 1 is the reference core (default:"
                  + " measured)."),
          RESOURCE,
          Option.value(
                  "--label",
                  "L",
                  "Add a label that jobs can require with --where. Can be repeated.")
              .many(),
          Option.value(
                  "--role",
                  "ROLE",
                  "Only accept jobs (home) or only run tasks (host). By default a node does both.")
              .many()
              .of(Values.words("home", "host")));

  private static final Option CONFIG =
      Option.value(
              "--config",
              "FILE",
              "Read settings from FILE (default: $MOSD_CONFIG, then mosd.conf in the key"
                  + " directory).")
          .of(Values.FILE);

  private static final Option RESTORE_FROM =
      Option.value("--restore-from", "DIR", "Restore the job records from this backup, then start.")
          .of(Values.DIRECTORY);

  private static final Option CONVERT_STORE =
      Option.value(
              "--convert-store",
              "KIND",
              "Copy a stopped node's job records to the embedded or postgresql store, print their"
                  + " counts and exit.")
          .of(Values.words("embedded", "postgresql"));

  private static final Option DEPUTY_BY =
      Option.value(
          "--deputy-by",
          "NODE",
          "Run as the standby that NODE started for a lost home (internal).");

  private final Parsed<?> parsed;

  MosdOptions(Parsed<?> parsed) {
    this.parsed = parsed;
  }

  /**
   * Returns the command definition, from which help, the manual page and completions are also
   * generated.
   */
  public static Command<?> command() {
    return Command.named("mosd", "Run one node of a Mosey cluster")
        .details(
            "mosd runs in the foreground; use mosixd to start it in the background. When the node"
                + " is ready, it prints a line such as 'mosd: alpha is up in a cluster of 3,"
                + " http://127.0.0.1:7626' to stdout.",
            "The options from --name to --role are also configuration keys and environment"
                + " variables: --http-port is mosd.http-port and MOSD_HTTP_PORT.",
            "On SIGTERM, mosd drains the node for up to 60 s and exits with status 0. Ctrl-C uses a"
                + " shorter drain.")
        .options(SETTINGS.toArray(Option[]::new))
        .options(CONFIG, RESTORE_FROM, CONVERT_STORE, DEPUTY_BY)
        .lenient()
        .exits("0:clean shutdown", "1:the node could not start, or failed", "2:usage error")
        .examples(
            "mosd",
            "mosd --name beta --port 0 --http-port 0 --seed 127.0.0.1:17355",
            "mosd --host 10.0.0.6 --seed 10.0.0.5:17355 --slots 8 --resource gpu=2");
  }

  /** Returns the settings given on the command line, keyed by their path below {@code mosd}. */
  Map<String, Object> flags() {
    Map<String, Object> flags = new TreeMap<>();
    for (Option option : SETTINGS) {
      if (parsed.has(option)) {
        Object value = option.repeats() ? parsed.all(option) : parsed.text(option);
        flags.put(option.name().substring(2), value);
      }
    }
    flags.computeIfPresent("resource", (key, values) -> String.join(",", parsed.all(RESOURCE)));
    return flags;
  }

  Path config() {
    return path(CONFIG);
  }

  /** Returns the value of {@code --key-dir}, or null. */
  String keyDirectory() {
    return parsed.text(KEY_DIR);
  }

  Path restoreFrom() {
    return path(RESTORE_FROM);
  }

  /** Returns the kind of store to copy the job records to, or null. */
  String convertStore() {
    return parsed.text(CONVERT_STORE);
  }

  /** Returns the node that started this daemon as the deputy of an unreachable home, or null. */
  String deputyBy() {
    return parsed.text(DEPUTY_BY);
  }

  private Path path(Option option) {
    String text = parsed.text(option);
    return text == null ? null : Path.of(text);
  }

  /** Returns the names of the resources that are given on the command line. */
  Set<String> resourceNames() {
    return parsed.all(RESOURCE).stream()
        .flatMap(list -> Stream.of(list.split(",")))
        .map(amount -> amount.replaceFirst("[.=].*", "").strip())
        .collect(Collectors.toSet());
  }
}
