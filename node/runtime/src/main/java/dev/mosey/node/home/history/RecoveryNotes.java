package dev.mosey.node.home.history;

import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Builds the notes that tell the user about failed checkpoints and about work that a task has
 * repeated.
 */
final class RecoveryNotes {
  private RecoveryNotes() {}

  /** Returns the note of a task, or null. The task and the failure may be null. */
  static String of(JobSpec spec, TaskState task, Report.CheckpointFailure failure) {
    return join(task == null ? null : repeatedWorkNote(spec, task), checkpointFailureNote(failure));
  }

  /** Returns the note of an array in which a task has repeated work, or null. */
  static String ofArray(String id, Job job) {
    List<TaskState> repeatedTasks =
        job.taskStates().stream()
            .filter(task -> repeatedWorkNote(job.spec(), task) != null)
            .toList();
    if (repeatedTasks.isEmpty()) {
      return null;
    }
    TaskState first = repeatedTasks.getFirst();
    return (repeatedTasks.size() == 1
            ? ""
            : repeatedTasks.size() + " tasks repeated work, for example ")
        + id
        + "."
        + job.indexOf(first.position())
        + " "
        + repeatedWorkNote(job.spec(), first);
  }

  /** Joins the parts that are not null; returns null if there are none. */
  static String join(String... parts) {
    String line = Stream.of(parts).filter(Objects::nonNull).collect(Collectors.joining("; "));
    return line.isEmpty() ? null : line;
  }

  private static String repeatedWorkNote(JobSpec spec, TaskState task) {
    if (spec.options().isSpread()) {
      return null; // A slot has no work or files of its own.
    }
    for (TaskState.Attempt attempt : task.attempts().reversed()) {
      Long resumedFromMillis = attempt.resumedFromMillis();
      // An exit during a checkpoint counts as a failure, but the program may have succeeded.
      if (attempt.interruption() == null && attempt.cause() != Cause.NOT_SAVED) {
        return null;
      }
      if (resumedFromMillis == null
          || resumedFromMillis > 0 && attempt.interruption() == TaskState.Interruption.SAVED) {
        continue;
      }
      String cause = " (" + attempt.why() + ")";
      if (resumedFromMillis == 0) {
        return "restarted from the beginning"
            + cause
            + (spec.staging() == null
                ? "; files that the interrupted run had changed were not rolled back to their"
                    + " initial state"
                : "");
      }
      return "resumed from its checkpoint of "
          + time(resumedFromMillis)
          + cause
          + (spec.staging() == null ? "; " + fileChangesNote(spec, attempt) : "");
    }
    return null;
  }

  /**
   * Describes what happened to file changes made after the checkpoint. The text is conditional
   * because the job's spec does not record whether a node that joined later shares the directory.
   */
  private static String fileChangesNote(JobSpec spec, TaskState.Attempt attempt) {
    DirectoryOrigin origin = spec.origin();
    if (spec.exports() == null
        || origin.mountingNodes() == 0
        || !origin.isExported()
        || Stream.concat(Stream.of(attempt.host()), attempt.earlierHosts().stream())
            .anyMatch(host ->
                DirectoryRules.ownsFiles(host, spec) || origin.sharedWith().contains(host))) {
      return "changes to files after that time may have been applied twice";
    }
    return "later changes to the exported files were rolled back, unless "
        + attempt.host()
        + " shares the directory";
  }

  private static String checkpointFailureNote(Report.CheckpointFailure failure) {
    if (failure == null) {
      return null;
    }
    String prefix =
        failure.count() == 1
            ? "a checkpoint failed at "
            : failure.count() + " checkpoints failed, the last at ";
    return prefix + time(failure.atMillis()) + ": " + failure.why();
  }

  private static Instant time(long epochMillis) {
    return Instant.ofEpochMilli(epochMillis).truncatedTo(ChronoUnit.SECONDS);
  }
}
