package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.conf.Mosconf.Setting;
import dev.mosey.tools.service.Configuration;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Prompts for each setting on standard error, so that standard output carries only the result.
 * Nothing is written until the user confirms. Not thread-safe.
 */
final class Prompter {
  private final CommandContext context;
  private final Configuration currentConfig;
  private final ConfigurationWriter writer;
  private final PrintStream promptStream;
  private final BufferedReader reader;
  private final Map<String, Object> changes = new LinkedHashMap<>();

  Prompter(CommandContext context, Configuration currentConfig, ConfigurationWriter writer) {
    this.context = context;
    this.currentConfig = currentConfig;
    this.writer = writer;
    this.promptStream = context.caller().err();
    this.reader =
        new BufferedReader(new InputStreamReader(context.caller().in(), StandardCharsets.UTF_8));
  }

  /**
   * Runs the dialog and returns the exit code.
   *
   * @throws Failure if the user cancels or the input ends; the file is then unchanged
   */
  int runDialog() {
    promptStream.println("Editing the configuration of your nodes: " + currentConfig.file());
    promptStream.println(
        "Enter keeps the value in brackets, - clears a list, Ctrl-C quits without saving.");
    while (true) {
      Mosconf.SETTINGS.forEach(this::promptFor);
      if (changes.isEmpty()) {
        return writer.reportUnchanged(currentConfig);
      }
      promptStream.println();
      changes.forEach((key, value) ->
          promptStream.println(
              key
                  + ": "
                  + textOrNone(currentConfig.text(key))
                  + " -> "
                  + textOrNone(formatValue(value))));
      if (!isYes(readAnswer("Save these changes? [Y/n] "))) {
        throw Failure.refused("cancelled: nothing was saved", null);
      }
      try {
        return writer.write(changes);
      } catch (Failure failure) {
        // The other errors have already been printed. The answers become the defaults of the next
        // round.
        context.printNote(failure.getMessage());
        if (failure.hint() != null) {
          promptStream.println("hint: " + failure.hint());
        }
        promptStream.println("\nNothing was saved. Please correct your answers.");
      }
    }
  }

  private void promptFor(Setting setting) {
    String savedValue = currentConfig.text(setting.key());
    Object pendingValue = changes.get(setting.key());
    String defaultValue = pendingValue == null ? savedValue : formatValue(pendingValue);
    String name = setting.option().name().substring(2);
    promptStream.println("\n" + setting.option().help());
    String answer = readAnswer(name + " [" + textOrNone(defaultValue) + "] ").strip();
    if (answer.isEmpty()) {
      return;
    }
    Object value = setting.parseValue(List.of(answer), context);
    if (formatValue(value).equals(savedValue)) {
      changes.remove(setting.key());
    } else {
      changes.put(setting.key(), value);
    }
  }

  private String readAnswer(String prompt) {
    promptStream.print(prompt);
    promptStream.flush();
    try {
      String line = reader.readLine();
      if (line != null) {
        return line;
      }
    } catch (IOException closed) {
      // Treated like the end of input.
    }
    promptStream.println();
    throw Failure.refused("input ended before the last answer: nothing was saved", null);
  }

  private static boolean isYes(String answer) {
    String word = answer.strip().toLowerCase(Locale.ROOT);
    return word.isEmpty() || word.equals("y") || word.equals("yes");
  }

  private static String formatValue(Object value) {
    return value instanceof List<?> list
        ? String.join(",", list.stream().map(String::valueOf).toList())
        : String.valueOf(value);
  }

  private static String textOrNone(String text) {
    return text.isEmpty() ? "none" : text;
  }
}
