package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A user's configuration file. The tools do not know the node's settings, so the file is read and
 * updated by the node's own parser, in a helper process ({@code libexec/configure}).
 */
public final class Configuration {
  private final CommandContext run;
  private final JsonValue answer;

  private Configuration(CommandContext run, JsonValue answer) {
    this.run = run;
    this.answer = answer;
  }

  /**
   * Reads and validates the file.
   *
   * @param file the file, or null for the default file of {@code mosixd start}
   * @param keys the settings to look up
   * @throws Failure if the file is invalid; all errors are reported
   */
  public static Configuration read(CommandContext run, Path file, List<String> keys) {
    return ask(run, file, new JsonValue.Members().put("get", keys));
  }

  /**
   * Updates the file, provided that the whole result is valid.
   *
   * @param file the file, or null for the default file of {@code mosixd start}
   * @param values the new values by key, each a string or a list of strings
   * @throws Failure if the result would be invalid; all errors are reported and the file is
   *     unchanged
   */
  public static Configuration change(CommandContext run, Path file, Map<String, Object> values) {
    JsonValue.Members set = new JsonValue.Members();
    values.forEach(set::put);
    return ask(run, file, new JsonValue.Members().put("set", set));
  }

  private static Configuration ask(CommandContext run, Path file, JsonValue.Members question) {
    if (file != null) {
      question.put("file", file.toString());
    }
    question.put("key_dir", run.keys().directory().path().toString());
    Configuration read = new Configuration(run, answer(run, question.toString()));
    for (JsonValue warning : read.answer.get("warnings").items()) {
      read.say("warning: " + warning.text("what"), warning.text("hint"));
    }
    List<Failure> faults = new ArrayList<>();
    for (JsonValue fault : read.answer.get("faults").items()) {
      faults.add(Failure.refused(fault.text("what"), fault.text("hint")));
    }
    throwAll(run, faults);
    return read;
  }

  /**
   * Prints all errors but the last, and throws the last. In JSON mode, throws one combined error.
   * Does nothing if the list is empty.
   */
  static void throwAll(CommandContext run, List<Failure> faults) {
    if (faults.isEmpty()) {
      return;
    }
    Failure last = faults.getLast();
    if (run.mode() == OutputFormat.JSON && faults.size() > 1) {
      String all = String.join("; ", faults.stream().map(Failure::getMessage).toList());
      throw new Failure(last.exit(), last.code(), all, last.hint());
    }
    for (Failure fault : faults.subList(0, faults.size() - 1)) {
      run.note(fault.getMessage());
      if (fault.hint() != null) {
        run.caller().err().println("hint: " + fault.hint());
      }
    }
    throw last;
  }

  private void say(String what, String hint) {
    run.note(what);
    if (hint != null) {
      run.caller().err().println("hint: " + hint);
    }
  }

  private static JsonValue answer(CommandContext run, String question) {
    ProcessBuilder builder = new ProcessBuilder(program(run).toString());
    builder.environment().clear();
    builder.environment().putAll(run.caller().environment());
    builder.directory(run.caller().directory().toFile());
    try {
      Process process = builder.start();
      try (OutputStream in = process.getOutputStream()) {
        in.write(question.getBytes(StandardCharsets.UTF_8));
      }
      String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      String err = new String(process.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
      if (process.waitFor() == 0) {
        return JsonText.parse(out.strip());
      }
      String said = err.lines().findFirst().orElse("the helper program failed without a message");
      throw Failure.refused("cannot read the configuration: " + said, null);
    } catch (IOException | IllegalArgumentException failed) {
      throw Failure.refused("cannot read the configuration: " + failed.getMessage(), null);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      throw Failure.refused("interrupted", null);
    }
  }

  private static Path program(CommandContext run) {
    String named = run.caller().variable("MOSEY_CONFIGURE");
    String home = System.getProperty("mosey.home");
    Path found =
        named != null
            ? Path.of(named)
            : home != null ? Path.of(home, "libexec", "configure") : null;
    if (found == null || !Files.isExecutable(found)) {
      throw Failure.refused(
          "cannot find the configuration helper"
              + (found == null ? " (libexec/configure)" : " at " + found),
          "set MOSEY_CONFIGURE to the path of libexec/configure");
    }
    return found;
  }

  /** Returns the path of the file. */
  public String file() {
    return answer.text("file");
  }

  public boolean exists() {
    return answer.isTrue("exists");
  }

  /** True if the update changed the file's content. */
  public boolean changed() {
    return answer.isTrue("changed");
  }

  /** True if the file sets this key explicitly. */
  public boolean sets(String key) {
    return value(key).isTrue("set");
  }

  /** Returns a value as text. Lists are comma-separated. */
  public String text(String key) {
    JsonValue value = value(key).get("value");
    if (value instanceof JsonValue.Items) {
      return String.join(",", texts(key));
    }
    return value.isNull() ? "" : value.asText() == null ? value.toString() : value.asText();
  }

  /** Returns a value as a list. */
  public List<String> texts(String key) {
    JsonValue value = value(key).get("value");
    if (value instanceof JsonValue.Items) {
      return value.items().stream().map(JsonValue::asText).toList();
    }
    return text(key).isEmpty() ? List.of() : List.of(text(key).split(" *, *"));
  }

  /** Returns the name of the environment variable that overrides the file, or null. */
  public String variable(String key) {
    return value(key).text("variable");
  }

  /** Returns the helper's entry for a key: the value and its source. */
  JsonValue value(String key) {
    return answer.get("values").get(key);
  }
}
