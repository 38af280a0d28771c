package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.CallerEnvironment;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Translates sbatch options. Those that involve local files or the command's own behavior become
 * {@code mosq submit} arguments; the others become fields of the request.
 */
public final class BatchRequest {
  private static final String NULL_DEVICE = "/dev/null";
  private static final Pattern ARRAY_STEP = Pattern.compile(":(\\d{1,9})");
  private static final Set<String> PROPAGATED_LIMITS =
      Set.of("all", "none", "as", "core", "cpu", "data", "fsize", "nofile", "stack");

  private final OptionValues values;
  private final CommandContext context;
  private final AllocationRequest allocation;
  private final List<String> arguments = new ArrayList<>();

  /**
   * Translates the options, and prints a notice for each value that has no effect.
   *
   * @throws Failure if a value is invalid or unsupported
   */
  public BatchRequest(OptionValues values, CommandContext context) {
    this.values = values;
    this.context = context;
    this.allocation = AllocationRequest.of(values, context);
    addExports();
    addLimits();
    allocation.variables().forEach(this::addVariable);
    addFiles();
    addArray();
    addControlOptions();
  }

  public List<String> arguments() {
    return arguments;
  }

  public JsonValue.Members fields() {
    return allocation.fields();
  }

  /** Records the script's location, which {@code scontrol show job} prints. */
  public void setScript(Path script) {
    setSlurmField("script", script);
  }

  private void setSlurmField(String name, Object value) {
    fields().get("slurm").members().put(name, JsonValue.of(value));
  }

  private void add(String option, String value) {
    if (value != null) {
      arguments.add(option + "=" + value);
    }
  }

  private void addVariable(String name, String value) {
    add("--env", name + "=" + value);
  }

  private void addControlOptions() {
    // Options in #MOSEY lines, such as --retry-memory, are checked against these two.
    add("--name", values.text("job-name"));
    String memoryMb = fields().get("resources").text("memory_mb");
    add("--memory", memoryMb == null ? null : memoryMb + "M");
    add(
        "--node-loss",
        values.has("no-requeue") ? "fail" : values.has("requeue") ? "restart" : null);
    if (values.has("test-only") || values.has("wait")) {
      arguments.add(values.has("test-only") ? "--dry-run" : "--wait");
    }
    if (!values.text("kill-on-invalid-dep", "yes").equalsIgnoreCase("yes")) {
      context.printNote(
          "ignoring "
              + values.describe("kill-on-invalid-dep")
              + ": a failed dependency always cancels the job");
    }
    if (values.has("verbose")) {
      values.keys().stream().sorted().map(values::describe).forEach(context::printNote);
    }
  }

  private void addFiles() {
    add("--cwd", values.text("chdir"));
    add("--stdout", file("output"));
    add("--stderr", file("error"));
    if (values.has("input") && !NULL_DEVICE.equals(file("input"))) {
      String hint = "redirect stdin in the script, e.g. 'exec <in-$SLURM_ARRAY_TASK_ID'";
      if (values.text("input").matches(".*%\\d*[AaJjNnstux].*")) {
        throw values.unsupported("input", "one file is copied at submission", hint);
      }
      if (values.has("dependency")) {
        context.printNote(
            values.describe("input") + " is copied now, before the dependencies finish");
      }
      add("--stdin", file("input"));
      setSlurmField("input", context.caller().resolveFile(file("input")));
    }
    String mode = values.text("open-mode");
    if (mode != null) {
      if (!mode.matches("(?i)a(ppend)?|t(runcate)?")) {
        throw values.invalid("open-mode", "expected append or truncate");
      }
      String letter = mode.substring(0, 1).toLowerCase(Locale.ROOT);
      setSlurmField("append", letter.equals("a"));
      addVariable("SLURM_OPEN_MODE", letter);
    }
  }

  /** Returns a file option, resolved against --chdir. */
  private String file(String key) {
    String name = "none".equalsIgnoreCase(values.text(key)) ? NULL_DEVICE : values.text(key);
    boolean isRelativeToChdir = name != null && values.has("chdir") && !name.startsWith("/");
    return isRelativeToChdir ? values.text("chdir") + "/" + name : name;
  }

  private void addArray() {
    if (!values.has("array")) {
      return;
    }
    // In Slurm, brackets are optional, a single number is an index, and %0 means no limit.
    String indices =
        values
            .text("array")
            .replaceAll("[\\[\\]]|%0+]?$", "")
            .replaceFirst("^(\\d+)(?=%|$)", "$1-$1");
    Matcher step = ARRAY_STEP.matcher(indices);
    try {
      JobVariables.ofArray(
              ArraySpec.parse(indices), step.find() ? Integer.parseInt(step.group(1)) : 1)
          .forEach(this::addVariable);
    } catch (IllegalArgumentException e) {
      throw Failure.usage(
          "invalid " + values.source("array") + ": " + e.getMessage(), /* hint= */ null);
    }
    add("--array", indices);
  }

  private void addExports() {
    boolean hasFile = values.has("export-file");
    ExportList exports = ExportList.parse(values.text("export", hasFile ? "NONE" : "ALL"));
    if (values.has("export")) {
      JobVariables.ofExport(values.text("export")).forEach(this::addVariable);
    }
    if (!exports.isAll()) {
      List<String> names =
          context.caller().environment().keySet().stream().filter(exports::passes).toList();
      add("--export", names.isEmpty() ? "none" : String.join(",", names));
    }
    if (hasFile) {
      if (values.text("export-file").matches("\\d+")) {
        throw values.unsupported(
            "export-file", "file descriptors cannot be read", "give the name of a file");
      }
      byte[] content =
          new FileArgument(context.caller(), values.text("export-file"))
              .readBytes(FileArgument.TEXT_BYTES_MAX);
      for (String entry : new String(content, StandardCharsets.UTF_8).split("\0")) {
        if (entry.matches("(?s)[^=\\s]+=.*")) {
          add("--env", entry);
        } else if (!entry.isBlank()) {
          throw values.invalid("export-file", "expected NUL-separated NAME=VALUE entries");
        }
      }
    }
    exports.assignments().forEach(this::addVariable);
  }

  private void addLimits() {
    String umask = context.caller().variable("SLURM_UMASK");
    if (umask != null) {
      if (!umask.matches("0?[0-7]{1,3}")) {
        throw SlurmValues.invalid("SLURM_UMASK", umask, "expected an octal mask such as 0022");
      }
      addVariable(CallerEnvironment.UMASK, umask);
    }
    List<String> names = new ArrayList<>();
    for (String name : values.list("propagate")) {
      names.add(name.toLowerCase(Locale.ROOT));
      if (!PROPAGATED_LIMITS.contains(names.getLast())) {
        context.printNote("ignoring --propagate=" + name + ": the node's own limit applies");
      }
    }
    String limits = context.caller().variable(CallerEnvironment.LIMITS);
    if (limits != null && !names.isEmpty() && !names.contains("all")) {
      addVariable(
          CallerEnvironment.LIMITS,
          Stream.of(limits.split(" "))
              .filter(limit -> names.contains(limit.split("=", 2)[0]))
              .collect(Collectors.joining(" ")));
    }
  }
}
