package dev.mosey.tools.service;

import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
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
  private final CommandContext context;
  private final JsonValue response;

  /** True if the overriding variables that the response names have since been updated. */
  private boolean areVariablesReconciled;

  private Configuration(CommandContext context, JsonValue response) {
    this.context = context;
    this.response = response;
  }

  /**
   * Reads and validates the file.
   *
   * @param file the file, or null for the default file of {@code mosixd start}
   * @param keys the settings to look up
   * @throws Failure if the file is invalid; all errors are reported
   */
  public static Configuration read(CommandContext context, Path file, List<String> keys) {
    return execute(context, file, new JsonValue.Members().put("get", keys));
  }

  /**
   * Updates the file, provided that the whole result is valid.
   *
   * @param file the file, or null for the default file of {@code mosixd start}
   * @param values the new values by key, each a string or a list of strings
   * @throws Failure if the result would be invalid; all errors are reported and the file is
   *     unchanged
   */
  public static Configuration update(
      CommandContext context, Path file, Map<String, Object> values) {
    JsonValue.Members updates = new JsonValue.Members();
    values.forEach(updates::put);
    Configuration configuration =
        execute(context, file, new JsonValue.Members().put("set", updates));
    if (file == null && context.keys().isService() && SystemService.isRoot()) {
      ServiceVariables.reconcile(context, configuration, values.keySet());
      configuration.areVariablesReconciled = true;
    } else if (file == null
        && SystemService.isInstalled()
        && context.keys().runningNodes().isEmpty()) {
      context.printNoteIfAny(
          SystemService.isRoot()
              ? null
              : "configuring your personal nodes; use sudo to configure the mosd service");
    }
    return configuration;
  }

  private static Configuration execute(
      CommandContext context, Path file, JsonValue.Members request) {
    if (file != null) {
      request.put("file", file.toString());
    }
    boolean isService = file == null && SystemdService.isSelected(context);
    request.put("key_dir", context.keys().directory().path().toString());
    Configuration configuration =
        new Configuration(context, runHelper(context, request.toString(), isService));
    for (JsonValue warning : configuration.response.get("warnings").items()) {
      configuration.printWithHint("warning: " + warning.text("what"), warning.text("hint"));
    }
    List<Failure> errors = new ArrayList<>();
    for (JsonValue error : configuration.response.get("faults").items()) {
      errors.add(Failure.refused(error.text("what"), error.text("hint")));
    }
    throwAll(context, errors);
    return configuration;
  }

  /**
   * Prints all errors but the last, and throws the last. In JSON mode, throws one combined error.
   * Does nothing if the list is empty.
   */
  public static void throwAll(CommandContext context, List<Failure> errors) {
    if (errors.isEmpty()) {
      return;
    }
    Failure lastError = errors.getLast();
    if (context.format() == OutputFormat.JSON && errors.size() > 1) {
      String combinedMessage = String.join("; ", errors.stream().map(Failure::getMessage).toList());
      throw new Failure(lastError.exit(), lastError.code(), combinedMessage, lastError.hint());
    }
    for (Failure error : errors.subList(0, errors.size() - 1)) {
      context.printNote(error.getMessage());
      if (error.hint() != null) {
        context.caller().err().println("hint: " + error.hint());
      }
    }
    throw lastError;
  }

  private void printWithHint(String message, String hint) {
    context.printNote(message);
    if (hint != null) {
      context.caller().err().println("hint: " + hint);
    }
  }

  private static JsonValue runHelper(CommandContext context, String request, boolean isService) {
    ProcessBuilder builder = new ProcessBuilder(findHelper(context).toString());
    builder.environment().clear();
    builder
        .environment()
        .putAll(isService ? ServiceVariables.environment(context) : context.caller().environment());
    builder.directory(context.caller().directory().toFile());
    try {
      if (isService
          && SystemService.isRoot()
          && !builder.environment().containsKey("MOSD_CONFIG")) {
        runAsServiceAccount(builder);
      }
      Process process = builder.start();
      try (OutputStream in = process.getOutputStream()) {
        in.write(request.getBytes(StandardCharsets.UTF_8));
      }
      String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      String err = new String(process.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
      if (process.waitFor() == 0) {
        return JsonText.parse(out.strip());
      }
      String errorLine =
          err.lines().findFirst().orElse("the helper program failed without a message");
      throw Failure.refused("cannot read the configuration: " + errorLine, null);
    } catch (IOException | IllegalArgumentException e) {
      throw Failure.refused("cannot read the configuration: " + e.getMessage(), null);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Failure.refused("interrupted", null);
    }
  }

  /**
   * The daemon must be able to read the file, and root must not follow links that a single-user
   * service's jobs have put in its directory.
   */
  private static void runAsServiceAccount(ProcessBuilder builder) throws IOException {
    Path stateDirectory = SystemService.KEY_DIRECTORY.getParent();
    if (Files.exists(stateDirectory)) {
      builder
          .command()
          .addAll(
              0,
              List.of(
                  "setpriv",
                  "--clear-groups",
                  "--reuid=" + Files.getAttribute(stateDirectory, "unix:uid"),
                  "--regid=" + Files.getAttribute(stateDirectory, "unix:gid")));
      builder.directory(stateDirectory.toFile());
    }
  }

  /** Returns the command that applies this configuration to running nodes. */
  public String restartCommand() {
    return context.keys().isService() ? "sudo mosixd restart" : "mosixd restart";
  }

  private static Path findHelper(CommandContext context) {
    String override = context.caller().variable("MOSEY_CONFIGURE");
    String home = System.getProperty("mosey.home");
    Path helper =
        override != null
            ? Path.of(override)
            : home != null ? Path.of(home, "libexec", "configure") : null;
    if (helper == null || !Files.isExecutable(helper)) {
      throw Failure.refused(
          "cannot find the configuration helper"
              + (helper == null ? " (libexec/configure)" : " at " + helper),
          "set MOSEY_CONFIGURE to the path of libexec/configure");
    }
    return helper;
  }

  public String file() {
    return response.text("file");
  }

  public boolean exists() {
    return response.isTrue("exists");
  }

  /** True if the update changed the file's content. */
  public boolean wasChanged() {
    return response.isTrue("changed");
  }

  /** True if the file sets this key explicitly. */
  public boolean isSet(String key) {
    return entry(key).isTrue("set");
  }

  /** Returns a value as text. Lists are comma-separated. */
  public String text(String key) {
    JsonValue value = entry(key).get("value");
    if (value instanceof JsonValue.Items) {
      return String.join(",", texts(key));
    }
    return value.isNull() ? "" : value.asText() == null ? value.toString() : value.asText();
  }

  /** Like {@link #text}, but a variable overrides the file. */
  public String effectiveText(String key) {
    return entry(key).text("variable_value", text(key));
  }

  /** Returns a value as a list. */
  public List<String> texts(String key) {
    JsonValue value = entry(key).get("value");
    if (value instanceof JsonValue.Items) {
      return value.items().stream().map(JsonValue::asText).toList();
    }
    return text(key).isEmpty() ? List.of() : List.of(text(key).split(" *, *"));
  }

  /** Returns the name of the environment variable that overrides the file, or null. */
  public String overridingVariable(String key) {
    return areVariablesReconciled ? null : entry(key).text("variable");
  }

  /** Returns the helper's entry for a key: the value and its source. */
  public JsonValue entry(String key) {
    return response.get("values").get(key);
  }
}
