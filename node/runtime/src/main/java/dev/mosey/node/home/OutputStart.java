package dev.mosey.node.home;

import dev.mosey.policy.home.Books;
import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.TaskState;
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
 * @param stdout the starting offset of stdout
 * @param stderr the starting offset of stderr
 * @param spec the job's spec
 * @param host the node that runs the attempt
 * @param image the image from which the attempt resumes, or null
 */
record OutputStart(
    ProcessId id,
    int incarnation,
    long stdout,
    long stderr,
    JobSpec spec,
    String host,
    Image image) {
  /** True if the output must be kept in full because it is copied to a file. */
  boolean whole() {
    return spec.stdoutFile() != null || spec.stderrFile() != null;
  }

  /**
   * Returns the attempts that these events placed or migrated. The events must already be applied.
   */
  static List<OutputStart> of(Books books, List<BooksEvent> events) {
    List<OutputStart> beginnings = new ArrayList<>();
    for (BooksEvent event : events) {
      if (event instanceof BooksEvent.Placed placed) {
        add(books.job(placed.job()), placed.tasks(), books.home(), beginnings);
      } else if (event instanceof BooksEvent.Moved moved) {
        List<Run> task = List.of(Run.of(moved.task()));
        add(books.job(moved.job()), task, books.home(), beginnings);
      }
    }
    return beginnings;
  }

  /**
   * Returns all attempts that may write output, which the home must know before it accepts any.
   * This includes tasks requeued after lease expiry, whose last host may return with more output.
   */
  static List<OutputStart> all(Books books) {
    List<OutputStart> beginnings = new ArrayList<>();
    for (Job job : books.jobs()) {
      for (TaskState element : job.elements()) {
        if (element.isPlaced() || element.lapsed()) {
          beginnings.add(of(job, element, books.home()));
        }
      }
    }
    return beginnings;
  }

  private static void add(Job job, List<Run> tasks, NodeName home, List<OutputStart> to) {
    if (job == null) {
      return;
    }
    for (Run run : tasks) {
      for (int position = run.from(); position <= run.to(); position++) {
        TaskState element = job.element(position);
        if (element != null && element.isPlaced()) {
          to.add(of(job, element, home));
        }
      }
    }
  }

  private static OutputStart of(Job job, TaskState element, NodeName home) {
    Image image = element.image();
    return new OutputStart(
        new ProcessId(home, job.number(), job.indexOf(element.position())),
        element.incarnation(),
        image == null ? 0 : image.stdout(),
        image == null ? 0 : image.stderr(),
        job.spec(),
        element.host() == null ? "" : element.host().node().value(),
        image);
  }
}
