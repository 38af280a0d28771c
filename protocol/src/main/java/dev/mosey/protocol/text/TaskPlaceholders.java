package dev.mosey.protocol.text;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Placeholders;
import dev.mosey.protocol.job.Staging;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Replaces the placeholders in a job's specification with one task's values. Used by the home. */
public final class TaskPlaceholders {
  private static final Pattern GLOB_SYNTAX = Pattern.compile("[\\\\*?\\[\\]{},]");

  private final JobSpec spec;
  private final Placeholders settings;
  private final Substitution substitution;

  /**
   * Binds the placeholders of a job that has {@link JobSpec#placeholders()}.
   *
   * @param index the task's array index
   * @param entry the task's entry, or null if the job has no list
   */
  public TaskPlaceholders(JobSpec spec, int index, String entry) {
    this.spec = spec;
    this.settings = spec.placeholders();
    this.substitution =
        switch (settings.source()) {
          case INDEX -> new Substitution.Entry(ArraySpec.pad(index, settings.indexWidth()));
          case ENTRY -> new Substitution.Entry(entry);
          case VALUES ->
              new Marks(
                  spec.array().positionOf(index) + 1,
                  List.of(entry.split(Placeholders.VALUE_SEPARATOR, -1)));
        };
  }

  /** True if the text, which may be null, has a placeholder for values from this source. */
  public static boolean areIn(String text, Placeholders.Source source) {
    return text != null
        && (source == Placeholders.Source.VALUES
            ? Marks.areIn(List.of(text))
            : text.contains("{}"));
  }

  /** True if an output file name has a placeholder. The working directory's name never counts. */
  public static boolean areInFile(JobSpec spec, String file) {
    return file != null
        && spec.placeholders() != null
        && areIn(relativeName(spec, file), spec.placeholders().source());
  }

  private static String relativeName(JobSpec spec, String file) {
    return file.startsWith(spec.cwd() + "/") ? file.substring(spec.cwd().length() + 1) : file;
  }

  /**
   * Rewrites an output file name in terms of {@code %t}, for callers that cannot read the job's
   * list. Returns null if the name depends on that list.
   */
  public static String indexedFile(JobSpec spec, String file, int index) {
    if (index < 0 || !areInFile(spec, file)) {
      return file;
    }
    if (spec.placeholders().source() != Placeholders.Source.INDEX) {
      return null;
    }
    int zeros = Math.max(0, spec.placeholders().indexWidth() - Integer.toString(index).length());
    return resolve(spec, relativeName(spec, file).replace("{}", "0".repeat(zeros) + "%t"));
  }

  private static String resolve(JobSpec spec, String name) {
    return name.startsWith("/") ? name : spec.cwd() + "/" + name;
  }

  /** Returns the absolute name of the task's output file. Several values are joined by "_". */
  public String file(String file) {
    return resolve(spec, replace(relativeName(spec, file), "_"));
  }

  /** Returns the value that the host substitutes in the command, or null if there is none. */
  public String entry() {
    return !settings.literalCommand() && substitution instanceof Substitution.Entry(String value)
        ? value
        : null;
  }

  /** Returns the specification for the task's host, or null if the job's own will do. */
  public JobSpec taskSpec() {
    Staging staging = staging();
    List<String> command =
        substitution instanceof Marks marks
            ? new CommandTemplate(spec.command()).with(marks)
            : spec.command();
    if (command.equals(spec.command())
        && settings.variables().isEmpty()
        && Objects.equals(staging, spec.staging())) {
      return null;
    }
    Map<String, String> variables = new HashMap<>(settings.variables());
    variables.replaceAll((name, template) -> replace(template, " "));
    return spec.ofTask(command).toBuilder()
        .staging(staging)
        .placeholders(
            new Placeholders(
                settings.source(), settings.indexWidth(), settings.literalCommand(), variables))
        .build();
  }

  private String replace(String template, String separator) {
    return substitution
        .pattern()
        .matcher(template)
        .replaceAll(
            match -> Matcher.quoteReplacement(String.join(separator, substitution.of(match))));
  }

  private Staging staging() {
    Staging staging = spec.staging();
    if (staging == null) {
      return null;
    }
    Substitution literal =
        substitution instanceof Marks(int number, List<String> values)
            ? new Marks(number, values.stream().map(TaskPlaceholders::escapeGlob).toList())
            : new Substitution.Entry(escapeGlob(replace("{}", "")));
    List<String> patterns =
        staging.out().stream()
            .flatMap(pattern -> literal.words(pattern).stream())
            .map(pattern -> Path.of(pattern).normalize().toString())
            .toList();
    return new Staging(staging.in(), patterns, staging.required(), staging.collected());
  }

  private static String escapeGlob(String value) {
    return GLOB_SYNTAX.matcher(value).replaceAll("\\\\$0");
  }
}
