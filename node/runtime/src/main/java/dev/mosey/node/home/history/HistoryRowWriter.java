package dev.mosey.node.home.history;

import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.text.TaskPlaceholders;
import dev.mosey.protocol.wire.Report;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Builds the history rows of finishing tasks before the job records drop their details. It sees
 * every event before the event is applied, both live and during journal replay, so both produce the
 * same rows. The exception is CPU time, which is only known live.
 */
public final class HistoryRowWriter {
  private final Books books;
  private BooksView usageSource;
  private boolean isEnabled = true;
  private List<HistoryRow> rows = new ArrayList<>();

  public HistoryRowWriter(Books books) {
    this.books = books;
  }

  /** Sets the source of the CPU times that hosts report. */
  public void setUsageSource(BooksView view) {
    usageSource = view;
  }

  /** Enables or disables rows for subsequent events. */
  public void setEnabled(boolean enabled) {
    isEnabled = enabled;
  }

  /** Returns and clears the rows built since the last call, in order. */
  public List<HistoryRow> drainRows() {
    List<HistoryRow> result = rows.isEmpty() ? List.of() : new RowBatch(rows);
    rows = new ArrayList<>();
    return result;
  }

  public void beforeEvent(BooksEvent event) {
    if (isEnabled && event instanceof BooksEvent.Ended endedEvent) {
      Job job = books.job(endedEvent.job());
      if (job != null) {
        addRows(job, endedEvent);
      }
    }
  }

  private static String pendingFile(JobSpec spec, String pattern, ProcessId id) {
    return CopyLayout.onHome(spec, TaskPlaceholders.indexedFile(spec, pattern, id.task()));
  }

  private void addRows(Job job, BooksEvent.Ended endedEvent) {
    JobViews views = new JobViews(books.home());
    boolean isDelivered = endedEvent.delivery() != null;
    // A Slurm job that never ran gets no output file.
    boolean isOutputWritten = isDelivered || job.spec().slurm() != null;
    boolean needsCopy =
        !isOutputWritten && (job.spec().stdoutFile() != null || job.spec().stderrFile() != null);
    int newlyFinished = 0;
    for (Run range : endedEvent.tasks()) {
      newlyFinished += range.size();
      for (int position = range.from(); position <= range.to(); position++) {
        TaskState recorded = job.taskState(position);
        TaskState task = recorded == null ? null : recorded.beforeExit(endedEvent);
        Report.Guest guest = usageSource == null ? null : usageSource.guest(job, position);
        JobView view = views.finishedTask(job, position, task, endedEvent, guest);
        ProcessId id = new ProcessId(books.home(), job.number(), job.indexOf(position));
        rows.add(
            new HistoryRow(
                id,
                endedEvent.endMillis(),
                view,
                isOutputWritten ? null : pendingFile(job.spec(), job.spec().stdoutFile(), id),
                isOutputWritten ? null : pendingFile(job.spec(), job.spec().stderrFile(), id),
                isDelivered || endedEvent.files() == null
                    ? null
                    : CopyLayout.onHome(job.spec(), job.spec().cwd()),
                needsCopy ? job.spec().env() : null,
                id.isElement() ? job.spec().user() : null,
                job.spec().entries() == null && job.spec().placeholders() == null
                    ? null
                    : job.spec()));
      }
    }
    if (job.spec().array() != null && job.endedCount() + newlyFinished >= job.size()) {
      JobView arrayView =
          views.finishedArray(job, endedEvent, countByState(job, endedEvent, newlyFinished));
      ProcessId id = new ProcessId(books.home(), job.number(), ProcessId.SINGLE);
      rows.add(HistoryRow.withoutFiles(id, job.lastEndWith(endedEvent), arrayView));
    }
  }

  private static Map<String, Long> countByState(
      Job job, BooksEvent.Ended endedEvent, int newlyFinished) {
    Map<State, Long> counts = new EnumMap<>(State.class);
    for (Map.Entry<RecordedExit, TaskRangeSet> entry : job.tasksByExit().entrySet()) {
      counts.merge(
          JobViews.stateOf(entry.getKey().outcome()), (long) entry.getValue().size(), Long::sum);
    }
    for (TaskState task : job.taskStates()) {
      if (task.ending() != null) {
        counts.merge(JobViews.stateOf(task.ending().outcome()), 1L, Long::sum);
      }
    }
    counts.merge(JobViews.stateOf(endedEvent.outcome()), (long) newlyFinished, Long::sum);
    Map<String, Long> countsByName = new TreeMap<>();
    counts.forEach((state, count) -> countsByName.put(state.word(), count));
    return countsByName;
  }
}
