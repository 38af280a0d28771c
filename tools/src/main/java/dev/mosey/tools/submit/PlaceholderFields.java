package dev.mosey.tools.submit;

import static dev.mosey.tools.submit.SubmitOptions.ARRAY;
import static dev.mosey.tools.submit.SubmitOptions.CHUNK;
import static dev.mosey.tools.submit.SubmitOptions.EACH;
import static dev.mosey.tools.submit.SubmitOptions.EACH_LINE;
import static dev.mosey.tools.submit.SubmitOptions.ENV;
import static dev.mosey.tools.submit.SubmitOptions.OUT;
import static dev.mosey.tools.submit.SubmitOptions.STDERR;
import static dev.mosey.tools.submit.SubmitOptions.STDOUT;

import dev.mosey.protocol.job.Placeholders.Source;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.text.CommandTemplate;
import dev.mosey.protocol.text.TaskPlaceholders;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Adds the request fields that make the node replace placeholders. Not used for sbatch. */
final class PlaceholderFields {
  private static final String FIELD = "placeholders";
  private static final Pattern JSON_VALUE =
      Pattern.compile("\\s*[\\[{]\\s*[\"{\\[].*", Pattern.DOTALL);

  private final Parsed<CommandContext> arguments;
  private final Source source;

  PlaceholderFields(Parsed<CommandContext> arguments) {
    this.arguments = arguments;
    this.source =
        arguments.has(EACH) || arguments.has(CHUNK)
            ? Source.VALUES
            : arguments.has(EACH_LINE) ? Source.ENTRY : Source.INDEX;
  }

  /** True if an option other than the command has a placeholder. */
  boolean areInOptions() {
    return !variables().isEmpty()
        || Stream.of(STDOUT, STDERR, OUT)
            .flatMap(option -> arguments.all(option).stream())
            .anyMatch(text -> TaskPlaceholders.areIn(text, source));
  }

  /** Returns the --env variables with placeholders. Inherited variables are never templates. */
  private Map<String, String> variables() {
    Map<String, String> variables = new TreeMap<>();
    for (String assignment : arguments.all(ENV)) {
      String[] parts = assignment.split("=", 2);
      variables.put(parts[0], parts[parts.length - 1]);
    }
    variables
        .values()
        .removeIf(
            value -> !TaskPlaceholders.areIn(value, source) || JSON_VALUE.matcher(value).matches());
    return variables;
  }

  /**
   * Requests substitution explicitly, so that an older node rejects the job instead of running it
   * with literal braces.
   */
  void addTo(JsonValue.Members body) {
    if (source == Source.INDEX && !arguments.has(ARRAY)) {
      return;
    }
    CommandTemplate command = new CommandTemplate(arguments.operands());
    if (areInOptions() || source == Source.INDEX && command.isUsed() && !command.hasOwnUse()) {
      body.put(FIELD, true).put("task_env", variables().isEmpty() ? null : variables());
    }
  }

  /** Lists the indices as entries for an older node. Returns false if that is not equivalent. */
  boolean downgrade(JsonValue.Members body) {
    if (areInOptions() || body.entries().remove(FIELD) == null) {
      return false;
    }
    body.put("entries", SubmittedTasks.indexStrings(arguments.text(ARRAY)));
    return true;
  }
}
