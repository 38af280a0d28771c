package dev.mosey.node.admission;

import dev.mosey.node.route.ApiException;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Placeholders;
import dev.mosey.protocol.job.Placeholders.Source;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.text.CommandTemplate;
import dev.mosey.protocol.text.Marks;
import dev.mosey.protocol.text.TaskPlaceholders;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/** Decides which placeholders of a submitted job are replaced. The home replaces them per task. */
@NullUnmarked
public final class PlaceholderRules {
  private PlaceholderRules() {}

  /** The form in which the request lists its tasks. */
  enum TaskList {
    NONE,
    ENTRIES,
    COMMANDS,
    VALUES;

    static TaskList of(SubmitRequest request) {
      if (request.commands() != null) {
        return COMMANDS;
      }
      return request.values() != null ? VALUES : request.entries() != null ? ENTRIES : NONE;
    }
  }

  /** Returns the job with placeholder settings, or unchanged if it needs none. */
  static JobSpec apply(JobSpec spec, SubmitRequest request, TaskList list) {
    Map<String, String> variables = request.taskEnv() == null ? Map.of() : request.taskEnv();
    boolean usesIndex =
        spec.array() != null
            && Objects.requireNonNullElse(request.placeholders(), spec.slurm() == null);
    Source source =
        switch (list) {
          case NONE -> usesIndex ? Source.INDEX : null;
          case ENTRIES -> Source.ENTRY;
          case VALUES -> Source.VALUES;
          case COMMANDS -> null;
        };
    if (source == null) {
      if (!variables.isEmpty()) {
        throw ApiException.refused(
            "'task_env' needs values for its placeholders, from 'array', 'entries' or 'values'",
            "use 'env' for variables that are the same in all tasks");
      }
      return spec;
    }
    CommandTemplate command = new CommandTemplate(request.shown());
    Placeholders settings =
        new Placeholders(
            source,
            source == Source.INDEX ? ArraySpec.indexWidth(request.array()) : 0,
            source == Source.INDEX && command.hasOwnUse(),
            variables);
    JobSpec result =
        spec.toBuilder()
            .placeholders(settings)
            .resources(
                spec.resources().with(Resources.PLACEHOLDER_SUPPORT, variables.isEmpty() ? 0 : 1))
            .build();
    boolean isNeeded =
        source == Source.VALUES
            || source == Source.INDEX && command.isUsed()
            || !variables.isEmpty()
            || areInFiles(result);
    if (!isNeeded) {
      return spec;
    }
    return spec.slurm() == null
        ? result
        : result.toBuilder()
            .stdoutFile(slurmPattern(result, spec.stdoutFile()))
            .stderrFile(slurmPattern(result, spec.stderrFile()))
            .build();
  }

  private static boolean areInFiles(JobSpec spec) {
    return TaskPlaceholders.areInFile(spec, spec.stdoutFile())
        || TaskPlaceholders.areInFile(spec, spec.stderrFile())
        || spec.staging() != null
            && spec.staging().out().stream()
                .anyMatch(pattern -> TaskPlaceholders.areIn(pattern, spec.placeholders().source()));
  }

  /** The output files of a Slurm job are named by sbatch's patterns alone. */
  private static String slurmPattern(JobSpec spec, String file) {
    if (!TaskPlaceholders.areInFile(spec, file)) {
      return file;
    }
    if (spec.placeholders().source() != Source.INDEX) {
      throw ApiException.refused(
          "the output files of a script with #SBATCH lines cannot be named after list entries",
          "use %a for the array index");
    }
    return file.replace("{}", "%" + Math.max(1, spec.placeholders().indexWidth()) + "a");
  }

  /** Returns a warning if the command's braces or the tasks' values are left unused, or null. */
  static String warning(JobSpec spec) {
    if (spec.placeholders() != null
        && spec.placeholders().source() == Source.VALUES
        && !Marks.areIn(spec.command())
        && !Marks.areIn(List.copyOf(spec.taskVariables().values()))
        && !areInFiles(spec)) {
      return "the command has no placeholder, so it does not receive 'values'; add {}";
    }
    return spec.placeholders() != null
            && spec.placeholders().literalCommand()
            && new CommandTemplate(spec.command()).isUsed()
        ? "{} is passed to the command unchanged; use $MOSEY_TASK for the index"
        : null;
  }

  /** Validates one task's values and joins them into an entry. */
  public static String toEntry(List<String> values) {
    if (values == null || values.isEmpty() || values.stream().anyMatch(Objects::isNull)) {
      throw ApiException.refused("each item of 'values' must be a non-empty array of strings");
    }
    values.forEach(value -> SpecFields.rejectNulCharacter("values", value));
    return String.join(Placeholders.VALUE_SEPARATOR, values);
  }

  /** Prevents code injection through values such as file names. */
  public static void rejectCodeInjection(List<String> command, Stream<String> values) {
    String unsafeValue =
        values.filter(value -> !CommandTemplate.isTame(value)).findFirst().orElse(null);
    if (unsafeValue != null
        && new CommandTemplate(command).with(new Marks(1, List.of(unsafeValue))) == null) {
      throw ApiException.refused(
          "a placeholder is inside inline code, where '"
              + unsafeValue
              + "' would be parsed as code",
          "pass {} as a separate argument after the code");
    }
  }
}
