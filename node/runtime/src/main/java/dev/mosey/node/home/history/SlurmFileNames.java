package dev.mosey.node.home.history;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.TaskNumber;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Expands the placeholders in the output file names of one Slurm task, as sbatch does.
 *
 * @param index the array index, or null
 * @param host the task's host, or null to leave {@code %N} in place
 */
public record SlurmFileNames(
    long jobNumber, long number, Integer index, String user, String name, String host) {
  private static final Pattern PLACEHOLDER = Pattern.compile("%(\\d{0,2})([%AajJNnstux])");

  /** The array index that Slurm gives a job that is not an array. */
  private static final String NO_INDEX = "4294967294";

  public static SlurmFileNames of(ProcessId id, JobSpec spec, String host) {
    return new SlurmFileNames(
        TaskNumber.ofJob(id, spec),
        TaskNumber.of(id, spec),
        id.isElement() ? id.task() : null,
        spec.user(),
        spec.name(),
        host);
  }

  /** Returns null for a null pattern. */
  public String expand(String pattern) {
    if (pattern == null || pattern.contains("\\")) {
      return pattern == null ? null : pattern.replace("\\", "");
    }
    return PLACEHOLDER
        .matcher(pattern)
        .replaceAll(placeholder -> {
          String value = valueOf(placeholder.group(2).charAt(0));
          boolean isPadded = !placeholder.group(1).isEmpty() && value.matches("\\d+");
          int padding = isPadded ? Integer.parseInt(placeholder.group(1)) - value.length() : 0;
          return Matcher.quoteReplacement("0".repeat(Math.max(0, padding)) + value);
        });
  }

  private String valueOf(char placeholder) {
    return switch (placeholder) {
      case 'A' -> Long.toString(jobNumber);
      case 'a' -> index == null ? NO_INDEX : index.toString();
      case 'j', 'J' -> Long.toString(number);
      case 'N' -> host == null ? "%N" : host;
      case 'n', 't' -> "0";
      case 's' -> "batch";
      case 'u' -> user;
      case 'x' -> name == null ? "" : name.replace('/', '_');
      default -> "%";
    };
  }
}
