package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.conf.Mosconf.Setting;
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
  private final CommandContext run;
  private final Configuration before;
  private final ConfigurationWriter result;
  private final PrintStream to;
  private final BufferedReader from;
  private final Map<String, Object> changed = new LinkedHashMap<>();

  Prompter(CommandContext run, Configuration before, ConfigurationWriter result) {
    this.run = run;
    this.before = before;
    this.result = result;
    this.to = run.caller().err();
    this.from =
        new BufferedReader(new InputStreamReader(run.caller().in(), StandardCharsets.UTF_8));
  }

  /**
   * Runs the dialog and returns the exit code.
   *
   * @throws Failure if the user cancels or the input ends; the file is then unchanged
   */
  int hold() {
    to.println("Editing the configuration of your nodes: " + before.file());
    to.println("Enter keeps the value in brackets, - clears a list, Ctrl-C quits without saving.");
    while (true) {
      Mosconf.SETTINGS.forEach(this::ask);
      if (changed.isEmpty()) {
        return result.nothing(before);
      }
      to.println();
      changed.forEach(
          (key, value) ->
              to.println(key + ": " + shown(before.text(key)) + " -> " + shown(text(value))));
      if (!agrees(answer("Save these changes? [Y/n] "))) {
        throw Failure.refused("cancelled: nothing was saved", null);
      }
      try {
        return result.write(changed);
      } catch (Failure wrong) {
        // The other errors have already been printed. The answers become the defaults of the next
        // round.
        run.note(wrong.getMessage());
        if (wrong.hint() != null) {
          to.println("hint: " + wrong.hint());
        }
        to.println("\nNothing was saved. Please correct your answers.");
      }
    }
  }

  private void ask(Setting setting) {
    String was = before.text(setting.key());
    Object given = changed.get(setting.key());
    String now = given == null ? was : text(given);
    String name = setting.option().name().substring(2);
    to.println("\n" + setting.option().help());
    String answer = answer(name + " [" + shown(now) + "] ").strip();
    if (answer.isEmpty()) {
      return;
    }
    Object value = setting.value(List.of(answer), run);
    if (text(value).equals(was)) {
      changed.remove(setting.key());
    } else {
      changed.put(setting.key(), value);
    }
  }

  private String answer(String question) {
    to.print(question);
    to.flush();
    try {
      String line = from.readLine();
      if (line != null) {
        return line;
      }
    } catch (IOException closed) {
      // Treated like the end of input.
    }
    to.println();
    throw Failure.refused("input ended before the last answer: nothing was saved", null);
  }

  private static boolean agrees(String answer) {
    String word = answer.strip().toLowerCase(Locale.ROOT);
    return word.isEmpty() || word.equals("y") || word.equals("yes");
  }

  private static String text(Object value) {
    return value instanceof List<?> list
        ? String.join(",", list.stream().map(String::valueOf).toList())
        : String.valueOf(value);
  }

  private static String shown(String text) {
    return text.isEmpty() ? "none" : text;
  }
}
