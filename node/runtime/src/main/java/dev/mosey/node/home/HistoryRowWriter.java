package dev.mosey.node.home;

import dev.mosey.policy.home.Books;
import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.RecordedExit;
import dev.mosey.policy.home.TaskRangeSet;
import dev.mosey.policy.home.TaskState;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.ProcessId;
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
final class HistoryRowWriter {
  private final Books books;
  private BooksView measured;
  private boolean writes = true;
  private List<HistoryRow> rows = new ArrayList<>();

  HistoryRowWriter(Books books) {
    this.books = books;
  }

  /** Sets the source of the CPU times that hosts report. */
  void measureWith(BooksView view) {
    measured = view;
  }

  /** Enables or disables rows for subsequent events. */
  void write(boolean wanted) {
    writes = wanted;
  }

  /** Returns and clears the rows built since the last call, in order. */
  List<HistoryRow> take() {
    List<HistoryRow> taken = List.copyOf(rows);
    rows = new ArrayList<>();
    return taken;
  }

  void before(BooksEvent event) {
    if (writes && event instanceof BooksEvent.Ended ended) {
      Job job = books.job(ended.job());
      if (job != null) {
        write(job, ended);
      }
    }
  }

  private void write(Job job, BooksEvent.Ended ended) {
    JobViews views = new JobViews(books.home());
    boolean delivered = ended.delivery() != null;
    // A Slurm job that never ran gets no output file.
    boolean written = delivered || job.spec().slurm() != null;
    boolean copied =
        !written && (job.spec().stdoutFile() != null || job.spec().stderrFile() != null);
    int newly = 0;
    for (Run run : ended.tasks()) {
      newly += run.size();
      for (int position = run.from(); position <= run.to(); position++) {
        TaskState element = job.element(position);
        Report.Guest guest = measured == null ? null : measured.guest(job, position);
        JobView view = views.ended(job, position, element, ended, guest);
        ProcessId id = new ProcessId(books.home(), job.number(), job.indexOf(position));
        rows.add(
            new HistoryRow(
                id,
                ended.at(),
                view,
                written ? null : job.spec().stdoutFile(),
                written ? null : job.spec().stderrFile(),
                delivered || ended.files() == null ? null : job.spec().cwd(),
                copied ? job.spec().env() : null));
      }
    }
    if (job.spec().array() != null && job.endedCount() + newly >= job.size()) {
      JobView whole = views.endedArray(job, ended, counts(job, ended, newly));
      ProcessId id = new ProcessId(books.home(), job.number(), ProcessId.SINGLE);
      rows.add(new HistoryRow(id, ended.at(), whole, null, null, null, null));
    }
  }

  private static Map<String, Long> counts(Job job, BooksEvent.Ended ended, int newly) {
    Map<State, Long> counts = new EnumMap<>(State.class);
    for (Map.Entry<RecordedExit, TaskRangeSet> entry : job.endings().entrySet()) {
      counts.merge(
          JobViews.stateOf(entry.getKey().outcome()), (long) entry.getValue().size(), Long::sum);
    }
    for (TaskState element : job.elements()) {
      if (element.ending() != null) {
        counts.merge(JobViews.stateOf(element.ending().outcome()), 1L, Long::sum);
      }
    }
    counts.merge(JobViews.stateOf(ended.outcome()), (long) newly, Long::sum);
    Map<String, Long> words = new TreeMap<>();
    counts.forEach((state, count) -> words.put(state.word(), count));
    return words;
  }
}
