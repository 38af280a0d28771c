package dev.mosey.tools.conf;

import dev.mosey.protocol.key.RunNote;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Updates the configuration file and prints the result for {@code mosconf}.
 *
 * @param file the file, or null for the default
 * @param imported the result of importing MOSIX files
 */
record ConfigurationWriter(CommandContext run, Path file, ImportResult imported) {
  /** Prints the current settings without changing them. */
  int show(Configuration read) {
    List<String> keys = Mosconf.SETTINGS.stream().map(Mosconf.Setting::key).toList();
    switch (run.mode()) {
      case JSON -> run.json(json(read, keys));
      case QUIET -> run.out().println(read.file());
      case TABLE, WIDE -> {
        Table table = new Table().column("SETTING").column("VALUE").column("FROM");
        for (String key : keys) {
          String from = read.sets(key) ? "file" : "default";
          String variable = read.variable(key);
          String text = read.text(key);
          table.row(List.of(key, text.isEmpty() ? "-" : text, variable == null ? from : variable));
        }
        run.table(table);
        run.note(read.file() + (read.exists() ? "" : " does not exist yet"));
      }
    }
    return 0;
  }

  /** Reports that there was nothing to set. */
  int nothing(Configuration read) {
    if (run.mode().forPeople()) {
      remarks();
      run.note("nothing to set: " + read.file() + " is unchanged");
    } else {
      print(read, List.of());
    }
    return 0;
  }

  /** Writes the values and prints the result. */
  int write(Map<String, Object> values) {
    Configuration written = Configuration.change(run, file, values);
    print(written, new ArrayList<>(values.keySet()));
    return 0;
  }

  private void print(Configuration written, List<String> keys) {
    List<String> running = new ArrayList<>();
    run.keys().running().stream().filter(RunNote::alive).forEach(n -> running.add(n.name()));
    switch (run.mode()) {
      case JSON ->
          run.json(
              json(written, keys)
                  .put("changed", written.changed())
                  .put("running", running)
                  .put("taken", imported.taken())
                  .put("left_out", imported.leftOut()));
      case QUIET -> run.out().println(written.file());
      case TABLE, WIDE -> {
        remarks();
        for (String key : keys) {
          run.out().println(key + " = " + (written.text(key).isEmpty() ? "-" : written.text(key)));
          if (written.variable(key) != null) {
            run.note(written.variable(key) + " is set and overrides " + key);
          }
        }
        run.note(
            written.changed()
                ? "wrote " + written.file()
                : written.file() + " already has these values");
        if (!running.isEmpty()) {
          run.note("run 'mosixd restart' to apply the settings to " + String.join(", ", running));
        }
      }
    }
  }

  private void remarks() {
    imported.taken().forEach(run::note);
    imported.leftOut().forEach(each -> run.note("ignored: " + each));
  }

  private static JsonValue.Members json(Configuration read, List<String> keys) {
    JsonValue.Members values = new JsonValue.Members();
    keys.forEach(key -> values.put(key, read.value(key).get("value")));
    return new JsonValue.Members()
        .put("file", read.file())
        .put("exists", read.exists())
        .put("values", values);
  }
}
