package dev.mosey.policy.reason;

import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import java.math.BigDecimal;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Reasons why a task ended. */
public final class ExitReasons {
  public static final Reason CANCELLED = new Reason(Cause.CANCELLED, "cancelled");
  public static final Reason TIME_LIMIT = new Reason(Cause.TIME_LIMIT, "time limit");
  public static final Reason IDLE_LIMIT = new Reason(Cause.IDLE_LIMIT, "idle limit");
  public static final Reason OUT_OF_MEMORY = new Reason(Cause.OUT_OF_MEMORY, Exit.OUT_OF_MEMORY);
  public static final Reason NOT_SAVED = new Reason(Cause.NOT_SAVED, Exit.NOT_SAVED);

  public static final Reason INPUT_LINE_LOST =
      new Reason(Cause.INPUT_LOST, "the home has lost the task's line of --each-line");

  public static final Reason CLIENT_GONE_AFTER_BACKUP =
      new Reason(Cause.FROM_BACKUP, "restored from a backup; its mosrun client is gone");

  private static final int HOST_ERRORS_MAX = 3;

  private ExitReasons() {}

  /** The task ran longer than this limit. */
  public static Reason timeLimit(long limitMillis) {
    String limit = formatLimit(limitMillis);
    return new Reason(Cause.TIME_LIMIT, "time limit of " + limit + " exceeded");
  }

  /** Formats a time limit in the largest unit that is exact. */
  public static String formatLimit(long limitMillis) {

    if (limitMillis % 3_600_000 == 0) {
      return limitMillis / 3_600_000 + " h";
    } else if (limitMillis % 60_000 == 0) {
      return limitMillis / 60_000 + " min";
    } else {
      return BigDecimal.valueOf(limitMillis, 3).stripTrailingZeros().toPlainString() + " s";
    }
  }

  /** The host measured more memory than the job requested. */
  public static Reason memoryLimit(double usedMb, double limitMb) {
    String used = formatSize(usedMb);
    String limit = formatSize(limitMb);
    if (used.equals(limit)) {
      // Rounding must not hide the excess.
      used = String.format(Locale.ROOT, "%.0f MB", Math.ceil(usedMb));
      limit = String.format(Locale.ROOT, "%.0f MB", limitMb);
    }
    return new Reason(Cause.MEMORY_LIMIT, "memory limit exceeded: used " + used + " of " + limit);
  }

  /** The kernel enforced the limit, so the host does not know how much the task needed. */
  public static Reason memoryLimit(double limitMb) {
    return new Reason(
        Cause.MEMORY_LIMIT, "memory limit exceeded: needed more than " + formatSize(limitMb));
  }

  private static String formatSize(double megabytes) {
    return megabytes < 1024
        ? String.format(Locale.ROOT, "%.0f MB", megabytes)
        : String.format(Locale.ROOT, "%.1f GB", megabytes / 1024).replace(".0", "");
  }

  /** The task had more processes than the setting {@code processes-max} allows. */
  public static Reason processLimit(int processes, int limit) {
    return new Reason(
        Cause.PROCESS_LIMIT,
        "too many processes: " + processes + " (processes-max is " + limit + ")");
  }

  /** These {@code --out} patterns matched no file. */
  public static Reason outputMissing(List<String> patterns) {
    return new Reason(
        Cause.OUTPUT_MISSING,
        patterns.stream()
            .map(pattern -> "--out '" + pattern + "'")
            .collect(Collectors.joining(" or ", "no files matched ", "")));
  }

  /** The host could not archive the result files. */
  public static Reason resultsNotStored(String error) {
    return new Reason(Cause.OUTPUT_FAILED, "cannot store the result files: " + error);
  }

  /** The home could not write the output or result files; the error names them. */
  public static Reason resultsNotDelivered(String error) {
    return new Reason(Cause.OUTPUT_FAILED, error);
  }

  /** The home rejected a buffered write to an exported file. */
  public static Reason writeRejected(NodeName home, String pathAndError) {
    return new Reason(Cause.OUTPUT_FAILED, home + " rejected a write to " + pathAndError);
  }

  /** The task was killed because another machine interfered with one of its mounted files. */
  public static Reason fileConflict(String pathAndExplanation) {
    return new Reason(Cause.OUTPUT_FAILED, "conflict on " + pathAndExplanation);
  }

  /** The task failed after it looked for a path that is hidden by default. */
  public static Reason notExported(String path) {
    return new Reason(
        Cause.NOT_EXPORTED,
        "the task looked for " + path + ", which is exported only if --files names it");
  }

  /** Adds the advice from the submission to a failure that a missing file may explain. */
  public static Exit withUnexportedHint(Exit exit, JobSpec spec) {
    String hint = spec.options().unexportedHint();
    if (hint == null || exit.code() == null || exit.code() == 0) {
      return exit;
    }
    if (exit.cause() == null) {
      return exit.withReason(new Reason(Cause.NOT_EXPORTED, hint));
    }
    return exit.cause() == Cause.NOT_EXPORTED || exit.code() == 126 || exit.code() == 127
        ? exit.withReason(new Reason(exit.cause(), exit.why() + "; " + hint))
        : exit;
  }

  /** The home cannot read one of the blobs that were submitted with the job. */
  public static Reason inputLost(JobSpec spec, Blob lostBlob, NodeName home) {
    return new Reason(
        Cause.INPUT_LOST,
        home
            + " can no longer read the job's "
            + describeInput(spec, lostBlob)
            + "; submit the job again");
  }

  private static String describeInput(JobSpec spec, Blob blob) {
    if (blob.equals(spec.entries())) {
      return "list (--each-line)";
    }
    if (blob.equals(spec.env())) {
      return "environment";
    }
    if (blob.equals(spec.stdin())) {
      return "standard input";
    }
    if (blob.equals(spec.jar())) {
      return "jar";
    }
    return blob.equals(spec.script()) ? "script" : "input files (--in)";
  }

  /** The hosts reported ENOENT, which the kernel also returns for a missing interpreter. */
  public static Reason commandNotFound(String command, List<NodeName> searchedHosts) {
    String hostNames =
        searchedHosts.size() > HOST_ERRORS_MAX
            ? "any of the " + searchedHosts.size() + " eligible hosts"
            : searchedHosts.stream()
                .map(NodeName::value)
                .sorted()
                .collect(Collectors.joining(" or "));
    return new Reason(
        Cause.COMMAND_NOT_FOUND,
        command.contains("/")
            ? command + ", or the interpreter in its first line, was not found on " + hostNames
            : command + ": not found on " + hostNames);
  }

  /**
   * No host could execute the command, although at least one has it.
   *
   * @param refusals the errors of the hosts that have the command. Each distinct one is shown once.
   */
  public static Reason notExecutable(String command, Map<NodeName, Reason> refusals) {
    StringBuilder text = new StringBuilder(command + ": not executable on any eligible host");
    Set<String> shown = new HashSet<>();
    new TreeMap<>(refusals)
        .forEach((host, refusal) -> {
          if (shown.size() < HOST_ERRORS_MAX && shown.add(refusal.text())) {
            text.append("; ").append(host).append(": ").append(refusal.text());
          }
        });
    return new Reason(Cause.NOT_EXECUTABLE, text.toString());
  }

  /**
   * A dependency did not succeed.
   *
   * @param failure why the dependency failed, or null
   */
  public static Reason dependencyFailed(ProcessId dependency, String failure) {
    String detail = failure == null ? "" : " (" + failure + ")";
    return new Reason(
        Cause.DEPENDENCY_FAILED, JobView.IN_VAIN + dependency + ", which did not succeed" + detail);
  }

  /** The home of a dependency has no record of it. */
  public static Reason dependencyUnknown(JobId dependency) {
    return new Reason(
        Cause.DEPENDENCY_FAILED, JobView.IN_VAIN + dependency + ", which is no longer known");
  }

  /** A task of an array did not succeed; the other tasks may still be running. */
  public static Reason dependencyTaskFailed(ProcessId task, String failure) {
    String detail = failure == null ? "" : " (" + failure + ")";
    return new Reason(
        Cause.DEPENDENCY_FAILED,
        JobView.IN_VAIN
            + task.jobId()
            + ", whose task "
            + task.task()
            + " did not succeed"
            + detail);
  }

  /** The task with the same index in the other array did not succeed, or does not exist. */
  public static Reason correspondingTaskFailed(JobId dependency) {
    return new Reason(
        Cause.DEPENDENCY_FAILED,
        JobView.IN_VAIN + dependency + ", whose corresponding task did not succeed");
  }

  /** The job was to run only after a failure. */
  public static Reason dependencySucceeded(ProcessId dependency) {
    return new Reason(
        Cause.DEPENDENCY_FAILED,
        JobView.IN_VAIN + dependency + ", which succeeded instead of failing");
  }

  /** The job of a dependency has no task with this index. */
  public static Reason dependencyTaskUnknown(ProcessId task) {
    return new Reason(Cause.DEPENDENCY_FAILED, JobView.IN_VAIN + task + ", which does not exist");
  }

  /** Too many other tasks of the array have failed. */
  public static Reason failureLimit(int limit) {
    return new Reason(Cause.FAILURE_LIMIT, "the array reached --max-failures " + limit);
  }
}
