package dev.mosey.tools.conf;

import dev.mosey.protocol.key.RunNote;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.service.Configuration;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Updates the configuration file and prints the result for {@code mosconf}.
 *
 * @param file the file, or null for the default
 * @param importResult the result of importing MOSIX files
 */
record ConfigurationWriter(CommandContext context, Path file, ImportResult importResult) {
  /** Prints the current settings without changing them. */
  int show(Configuration configuration) {
    List<String> keys = Mosconf.SETTINGS.stream().map(Mosconf.Setting::key).toList();
    switch (context.format()) {
      case JSON -> context.printJson(json(configuration, keys));
      case QUIET -> context.out().println(configuration.file());
      case TABLE, WIDE -> {
        Table table = new Table().column("SETTING").column("VALUE").column("FROM");
        for (String key : keys) {
          String source = configuration.isSet(key) ? "file" : "default";
          String variable = configuration.overridingVariable(key);
          String text = configuration.effectiveText(key);
          table.row(
              List.of(key, text.isEmpty() ? "-" : text, variable == null ? source : variable));
        }
        context.printTable(table);
        context.printNote(
            configuration.file() + (configuration.exists() ? "" : " does not exist yet"));
      }
    }
    return 0;
  }

  /** Reports that there was nothing to set. */
  int reportUnchanged(Configuration configuration) {
    if (context.format().isHumanReadable()) {
      printImportNotes();
      context.printNote("nothing to set: " + configuration.file() + " is unchanged");
    } else {
      print(configuration, List.of());
    }
    return 0;
  }

  /** Writes the values and prints the result. */
  int write(Map<String, Object> values) {
    Configuration configuration = Configuration.update(context, file, values);
    print(configuration, new ArrayList<>(values.keySet()));
    return 0;
  }

  private void print(Configuration configuration, List<String> keys) {
    List<String> runningNodes = new ArrayList<>();
    context.keys().runningNodes().stream()
        .filter(RunNote::alive)
        .forEach(node -> runningNodes.add(node.name()));
    switch (context.format()) {
      case JSON ->
          context.printJson(
              json(configuration, keys)
                  .put("changed", configuration.wasChanged())
                  .put("running", runningNodes)
                  .put("taken", importResult.importedNotes())
                  .put("left_out", importResult.ignoredNotes()));
      case QUIET -> context.out().println(configuration.file());
      case TABLE, WIDE -> {
        printImportNotes();
        for (String key : keys) {
          context
              .out()
              .println(
                  key
                      + " = "
                      + (configuration.text(key).isEmpty() ? "-" : configuration.text(key)));
          if (configuration.overridingVariable(key) != null) {
            context.printNote(
                configuration.overridingVariable(key) + " is set and overrides " + key);
          }
        }
        context.printNote(
            configuration.wasChanged()
                ? "wrote " + configuration.file()
                : configuration.file() + " already has these values");
        if (!runningNodes.isEmpty()) {
          context.printNote(
              "run '"
                  + configuration.restartCommand()
                  + "' to apply the settings to "
                  + String.join(", ", runningNodes));
        }
      }
    }
  }

  private void printImportNotes() {
    importResult.importedNotes().forEach(context::printNote);
    importResult.ignoredNotes().forEach(note -> context.printNote("ignored: " + note));
  }

  private static JsonValue.Members json(Configuration configuration, List<String> keys) {
    JsonValue.Members values = new JsonValue.Members();
    keys.forEach(key -> values.put(key, configuration.entry(key).get("value")));
    return new JsonValue.Members()
        .put("file", configuration.file())
        .put("exists", configuration.exists())
        .put("values", values);
  }
}
