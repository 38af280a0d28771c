package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.service.Configuration;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** {@code mosconf}: edits the configuration of a user's nodes, interactively or through options. */
public final class Mosconf {
  private static final Option FILE =
      Option.value(
              "--file",
              "FILE",
              "Edit this file (default: $MOSD_CONFIG, or mosd.conf in the key directory).")
          .of(Values.FILE);
  private static final Option SET =
      Option.value("--set", "KEY=VALUE", "Change any other setting, e.g. mosd.shutdown.drain=90s.")
          .many();
  private static final Option QUEUE =
      Option.value(
              "--import-queue", "FILE", "Import the supported settings from a MOSIX queue.conf.")
          .of(Values.FILE);
  private static final Option FREEZE =
      Option.value(
              "--import-freeze", "FILE", "Import the supported settings from a MOSIX freeze.conf.")
          .of(Values.FILE);

  /** The settings in prompt order. Each also has a command-line option. */
  static final List<Setting> SETTINGS =
      List.of(
          new Setting(
              "mosd.name",
              Option.value(
                  "--name", "NAME", "Set the node name (default: auto, the short host name).")),
          new Setting(
              "mosd.host",
              Option.value(
                  "--host",
                  "ADDR",
                  "Set the address at which other machines reach the node (default: 127.0.0.1).")),
          new Setting(
              "mosd.port",
              Option.value(
                  "--port",
                  "PORT",
                  "Set the node-to-node port of this machine's first node (default: 17355).")),
          new Setting(
              "mosd.http-port",
              Option.value(
                  "--http-port",
                  "PORT",
                  "Set the HTTP API port of this machine's first node (default: 7626).")),
          new Setting(
              "mosd.seed",
              Option.value(
                      "--seed", "HOST:PORT", "Set the nodes to contact when joining a cluster.")
                  .many()),
          new Setting(
              "mosd.slots",
              Option.value(
                  "--slots",
                  "N",
                  "Limit how many tasks run at once (default: auto, one per core).")),
          new Setting(
              "mosd.role",
              Option.value(
                      "--role",
                      "ROLE",
                      "Set the roles: home (queues jobs), host (runs tasks) (default: both).")
                  .many()),
          new Setting(
              "mosd.label",
              Option.value(
                      "--label", "L", "Set the node labels that jobs can require with --where.")
                  .many()),
          new Setting(
              "mosd.schedule.freeze.for-memory",
              Option.value(
                  "--freeze-for-memory",
                  "on|off",
                  "Freeze the largest task to disk when memory is low (default: off).")),
          new Setting(
              "mosd.schedule.freeze.memory-patience",
              Option.value(
                  "--memory-patience",
                  "D",
                  "Freeze a task only after memory has been low this long (default: 10s).")),
          new Setting(
              "mosd.data",
              Option.value(
                      "--data",
                      "DIR",
                      "Set the data directory, if this machine has only one node (default: auto).")
                  .of(Values.DIRECTORY)));

  /**
   * A setting that {@code mosconf} prompts for.
   *
   * @param key the configuration key
   * @param option the equivalent command-line option
   */
  record Setting(String key, Option option) {
    boolean isList() {
      return option.repeats();
    }

    /** Converts user input to the setting's value. For a list, {@code -} means empty. */
    Object parseValue(List<String> inputs, CommandContext context) {
      if (isList()) {
        List<String> items = new ArrayList<>();
        inputs.forEach(input ->
            List.of(input.split("[,\\s]+")).stream()
                .filter(item -> !item.isEmpty() && !item.equals("-"))
                .forEach(items::add));
        return items;
      }
      String text = inputs.getLast().strip();
      boolean isRelative = key.equals("mosd.data") && !text.equals("auto") && !text.startsWith("~");
      // The daemon has a different working directory, so the path must be absolute.
      return isRelative ? context.caller().resolveFile(text).toString() : text;
    }
  }

  private Mosconf() {}

  public static Command<CommandContext> command() {
    List<Option> options = new ArrayList<>();
    SETTINGS.forEach(setting -> options.add(setting.option()));
    options.addAll(List.of(SET, QUEUE, FREEZE, FILE));
    return CommandContext.command("mosconf", "Show or edit the configuration of your nodes")
        .details(
            "On a terminal and without options, mosconf prompts for each setting and shows its"
                + " current value. Press Enter to keep the value, or enter - to clear a list. With"
                + " options that set or import values, mosconf changes only those settings and does"
                + " not prompt. With neither such options nor a terminal, it prints the current"
                + " settings.",
            "mosconf edits mosd.conf in the key directory, or the file named by --file or"
                + " MOSD_CONFIG, and keeps the file's other contents. Nodes read their"
                + " configuration at startup. The whole file is validated first, as by"
                + " mos_checkconf; if there are errors, all are reported and nothing is written.",
            "As root, mosconf configures the system service mosd if it is installed. A variable in"
                + " /etc/default/mosd that would override the change is removed.",
            "Options given to 'mosixd start' (--host, --seed, ...) override the file. The name,"
                + " address and ports in the file apply only where 'mosixd start' was given none.",
            "From MOSIX's queue.conf, mosconf imports X (jobs per CPU), and Z and N (jobs that"
                + " start regardless of load). From freeze.conf it imports the red and blue marks"
                + " and the minimum of one class. Entries with no equivalent are listed with the"
                + " reason. Use moskey to manage the cluster key and setcl to manage partner"
                + " clusters.")
        .options(options.toArray(new Option[0]))
        .exits("0:success", "1:request refused; nothing was changed", "2:usage error")
        .examples(
            "mosconf",
            "mosconf --slots 8 --label fast --label ssd",
            "mosconf --set mosd.shutdown.drain=90s",
            "mosconf --import-freeze /etc/mosix/freeze.conf")
        .does(Mosconf::run);
  }

  private static int run(CommandContext context) {
    context.reportIgnored("this command uses the configuration file on this machine", Common.NODE);
    String fileName = context.arguments().text(FILE);
    Path file = fileName == null ? null : context.caller().resolveFile(fileName);
    List<String> keys = new ArrayList<>(SETTINGS.stream().map(Setting::key).toList());
    ImportResult importResult = new ImportResult();
    Map<String, Object> values = importResult.values();
    if (context.arguments().has(QUEUE)) {
      importResult.importFile(context, context.arguments().text(QUEUE), MosixFile::parseQueueConf);
    }
    if (context.arguments().has(FREEZE)) {
      importResult.importFile(
          context, context.arguments().text(FREEZE), MosixFile::parseFreezeConf);
    }
    Configuration.throwAll(context, importResult.errors());
    Map<String, Object> optionValues = parseOptions(context);
    values.putAll(optionValues);
    boolean hasUpdates =
        !optionValues.isEmpty()
            || context.arguments().has(QUEUE)
            || context.arguments().has(FREEZE);
    ConfigurationWriter writer = new ConfigurationWriter(context, file, importResult);
    if (!hasUpdates && context.caller().terminal().in()) {
      Configuration currentConfig = Configuration.read(context, file, keys);
      return new Prompter(context, currentConfig, writer).runDialog();
    }
    if (!hasUpdates) {
      return writer.show(Configuration.read(context, file, keys));
    }
    if (values.isEmpty()) {
      return writer.reportUnchanged(Configuration.read(context, file, List.of()));
    }
    return writer.write(values);
  }

  private static Map<String, Object> parseOptions(CommandContext context) {
    Map<String, Object> values = new LinkedHashMap<>();
    for (Setting setting : SETTINGS) {
      if (context.arguments().has(setting.option())) {
        values.put(
            setting.key(), setting.parseValue(context.arguments().all(setting.option()), context));
      }
    }
    for (String assignment : context.arguments().all(SET)) {
      int equalsIndex = assignment.indexOf('=');
      if (equalsIndex < 1
          || !assignment.substring(0, equalsIndex).matches("[a-z][a-z0-9-]*(\\.[a-z0-9-]+)*")) {
        Path referenceFile =
            Path.of(System.getProperty("mosey.home", ""), "conf", "reference.conf");
        throw Failure.usage(
            "invalid value '" + assignment + "' for --set: expected KEY=VALUE",
            "see " + referenceFile + " for all settings");
      }
      String key = assignment.substring(0, equalsIndex);
      String fullKey = key.startsWith("mosd.") ? key : "mosd." + key;
      if (values.containsKey(fullKey)) {
        throw Failure.usage(fullKey + " was given more than once", null);
      }
      values.put(fullKey, assignment.substring(equalsIndex + 1));
    }
    return values;
  }
}
