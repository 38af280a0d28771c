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
 * A user's configuration file, read and changed by the node's own reader of settings in a process
 * of its own ({@code libexec/configure}): the tools know nothing of a node's settings.
 */
public final class Configuration {
  private final CommandContext run;
  private final JsonValue answer;

  private Configuration(CommandContext run, JsonValue answer) {
    this.run = run;
    this.answer = answer;
  }

  /**
   * Reads it.
   *
   * @param file which, or null for the one that nodes started by {@code mosixd start} read
   * @param keys what to look up
   * @throws Failure when there is a fault in it; all faults have been said then
   */
  public static Configuration read(CommandContext run, Path file, List<String> keys) {
    return ask(run, file, new JsonValue.Members().put("get", keys));
  }

  /**
   * Changes it, if the whole of it is right then.
   *
   * @param file which, or null for the one that nodes started by {@code mosixd start} read
   * @param values by key, each a text or a list of texts
   * @throws Failure when there would be a fault in it; all faults have been said then, and nothing
   *     has changed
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

  /** Ends the tool with all of these: a line each, or as one error in JSON. */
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

  /** Which file it is. */
  public String file() {
    return answer.text("file");
  }

  /** Whether there is such a file now. */
  public boolean exists() {
    return answer.isTrue("exists");
  }

  /** Whether it says something else than before. */
  public boolean changed() {
    return answer.isTrue("changed");
  }

  /** Whether the file sets this key. */
  public boolean sets(String key) {
    return value(key).isTrue("set");
  }

  /** A value as text, a list with commas. */
  public String text(String key) {
    JsonValue value = value(key).get("value");
    if (value instanceof JsonValue.Items) {
      return String.join(",", texts(key));
    }
    return value.isNull() ? "" : value.asText() == null ? value.toString() : value.asText();
  }

  /** A value that is a list. */
  public List<String> texts(String key) {
    JsonValue value = value(key).get("value");
    if (value instanceof JsonValue.Items) {
      return value.items().stream().map(JsonValue::asText).toList();
    }
    return text(key).isEmpty() ? List.of() : List.of(text(key).split(" *, *"));
  }

  /** The environment variable that wins over the file, or null. */
  public String variable(String key) {
    return value(key).text("variable");
  }

  /** All that is known of a key. */
  JsonValue value(String key) {
    return answer.get("values").get(key);
  }
}
