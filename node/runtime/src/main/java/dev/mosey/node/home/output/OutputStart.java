package dev.mosey.node.home.output;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import java.util.ArrayList;
import java.util.List;

/**
 * A placed attempt, with the offsets at which its output starts.
 *
 * @param id the task
 * @param incarnation the attempt number
 * @param stdoutOffset the starting offset of stdout
 * @param stderrOffset the starting offset of stderr
 * @param spec the job's spec
 * @param hosts the nodes that run the attempt
 * @param image the image from which the attempt resumes, or null
 * @param isRecovered true if the attempt was placed before the job records were opened
 */
public record OutputStart(
    ProcessId id,
    int incarnation,
    long stdoutOffset,
    long stderrOffset,
    JobSpec spec,
    List<String> hosts,
    Image image,
    boolean isRecovered) {
  /** Returns the node that writes the output. */
  public String host() {
    return hosts.getFirst();
  }

  /** True if the output must be kept in full because it is copied to a file. */
  public boolean keepsFullOutput() {
    return spec.stdoutFile() != null || spec.stderrFile() != null;
  }

  /**
   * Returns the attempts that these events placed or migrated. The events must already be applied.
   */
  public static List<OutputStart> of(Books books, List<BooksEvent> events) {
    List<OutputStart> starts = new ArrayList<>();
    for (BooksEvent event : events) {
      if (event instanceof BooksEvent.Placed placed) {
        add(books.job(placed.job()), placed.tasks(), books.home(), starts);
      } else if (event instanceof BooksEvent.Moved moved) {
        List<Run> tasks = List.of(Run.of(moved.task()));
        add(books.job(moved.job()), tasks, books.home(), starts);
      }
    }
    return starts;
  }

  /**
   * Returns all attempts that may write output, which the home must know before it accepts any.
   * This includes tasks requeued after lease expiry, whose last host may return with more output.
   */
  public static List<OutputStart> allWriters(Books books) {
    List<OutputStart> starts = new ArrayList<>();
    for (Job job : books.jobs()) {
      for (TaskState task : job.taskStates()) {
        if (task.isPlaced() || task.lapsed()) {
          starts.add(of(job, task, books.home(), /* isRecovered= */ true));
        }
      }
    }
    return starts;
  }

  private static void add(Job job, List<Run> tasks, NodeName home, List<OutputStart> starts) {
    if (job == null) {
      return;
    }
    for (Run range : tasks) {
      for (int position = range.from(); position <= range.to(); position++) {
        TaskState task = job.taskState(position);
        if (task != null && task.isPlaced()) {
          starts.add(of(job, task, home, /* isRecovered= */ false));
        }
      }
    }
  }

  private static OutputStart of(Job job, TaskState task, NodeName home, boolean isRecovered) {
    Image image = task.image();
    return new OutputStart(
        new ProcessId(home, job.number(), job.indexOf(task.position())),
        task.incarnation(),
        image == null ? 0 : image.stdout(),
        image == null ? 0 : image.stderr(),
        job.spec(),
        task.host() == null
            ? List.of("")
            : task.hosts().stream().map(host -> host.node().value()).toList(),
        image,
        isRecovered);
  }
}
