package dev.mosey.node.home;

import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobViewBuilder;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Placeholders;
import dev.mosey.protocol.text.CommandTemplate;
import java.util.List;

/** Adds an array task's own command and input to its view. Thread-safe; blocks. */
public final class TaskInputs {
  private static final int INPUT_LENGTH_MAX = 200;

  /** Every row of the history and of a listing carries the command. */
  private static final int COMMAND_LENGTH_MAX = 1000;

  private final TaskEntries entries;

  public TaskInputs(BlobStore blobs) {
    this.entries = new TaskEntries(blobs);
  }

  /** True for an array task whose view has no input yet. */
  public static boolean mayBeMissing(JobView view) {
    return view.task() != null && !view.options().has(OptionKey.INPUT);
  }

  /** The specification may be null if the job has left the job records. */
  public JobView addTo(JobView task, JobSpec spec) {
    if (spec == null || !mayBeMissing(task) || !TaskEntries.differsPerTask(spec)) {
      return task;
    }
    ProcessId id = ProcessId.parse(task.id());
    try {
      TaskEntries.Launch launch = entries.launchOf(spec, id);
      List<String> command = (launch.spec() == null ? spec : launch.spec()).command();
      if (launch.entry() != null) {
        command = new CommandTemplate(command).with(launch.entry());
      }
      boolean isShown =
          !command.equals(spec.command())
              && command.stream().mapToInt(String::length).sum() <= COMMAND_LENGTH_MAX;
      return JobViewBuilder.builder(task)
          .command(isShown ? command : task.command())
          .options(
              task.options()
                  .withInput(spec.entries() == null ? null : inputOf(entries.entryOf(spec, id))))
          .build();
    } catch (RuntimeException unreadableList) {
      if (unreadableList instanceof StoreException e
          && e.kind() == StoreException.Kind.UNAVAILABLE) {
        throw e;
      }
      return task; // The task itself fails with that reason.
    }
  }

  private static String inputOf(TaskEntries.Entry entry) {
    if (entry.line() == null) {
      return null;
    }
    String input = entry.line().replace(Placeholders.VALUE_SEPARATOR, " ");
    return input.codePointCount(0, input.length()) <= INPUT_LENGTH_MAX
        ? input
        : input.substring(0, input.offsetByCodePoints(0, INPUT_LENGTH_MAX)) + "...";
  }
}
