package dev.mosey.node.home;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delivers the completed result files of running tasks to the submitter's directory. When a task
 * exits, all its results are delivered again and files that the task has since deleted are removed,
 * so early delivery does not change the final outcome.
 */
final class EarlyResults {
  private static final Logger LOG = LoggerFactory.getLogger(EarlyResults.class);

  /** The interval between polls for one task. */
  private static final long PAUSE_MILLIS = 4_000;

  private static final int AT_ONCE = 4;

  private final HomeDependencies parts;
  private final Map<ProcessId, Task> tasks = new ConcurrentHashMap<>();

  /** Runs the polls. Threads exist only while there is work. */
  private final ExecutorService asking;

  EarlyResults(HomeDependencies parts) {
    this.parts = parts;
    this.asking = parts.users().threads("early-", AT_ONCE);
  }

  /** Starts tracking a new attempt, if the job requests result files. */
  void begins(OutputStart start) {
    if (start.spec().staging() != null && !start.spec().staging().out().isEmpty()) {
      tasks.compute(start.id(), (id, before) -> new Task(start, before));
    }
  }

  /** Polls the hosts of all tasks whose poll interval has elapsed. */
  void look() {
    long now = parts.bootClock().millis();
    for (Task task : tasks.values()) {
      if (now >= task.dueMillis && !task.isAsked.getAndSet(true)) {
        asking.execute(task::look);
      }
    }
  }

  /** Stops early delivery for a task that has exited. Waits for a delivery in progress. */
  void over(ProcessId id) {
    Task task = tasks.get(id);
    if (task != null) {
      task.end();
    }
  }

  /**
   * Deletes files that were delivered early but are not among the final results.
   *
   * @param all the image of the final results, or null if they were not delivered
   */
  void settle(ProcessId id, Blob all) {
    Task task = tasks.get(id);
    if (task != null && all != null && !task.names.isEmpty()) {
      task.settle(all);
    }
  }

  /** Called after the task's exit has been journaled. */
  void ended(ProcessId id) {
    tasks.remove(id);
  }

  private Set<String> names(Blob files) throws IOException {
    try (InputStream image = parts.blobs().open(files.sha256())) {
      return DirectoryImage.files(image);
    }
  }

  /** The polling state of one running task. */
  private final class Task {
    private final OutputStart start;
    private final Path directory;
    private final AtomicBoolean isAsked = new AtomicBoolean();
    private volatile long dueMillis = parts.bootClock().millis() + PAUSE_MILLIS;
    private Blob last;
    private volatile boolean isOver;

    /** The files delivered early, including those of abandoned attempts. */
    private final Set<String> names = new TreeSet<>();

    Task(OutputStart start, Task before) {
      this.start = start;
      this.directory = Path.of(start.spec().cwd());
      if (before != null) {
        before.isOver = true;
        names.addAll(before.names);
      }
    }

    private String user() {
      return start.spec().user();
    }

    void look() {
      try {
        isOver |=
            !parts
                .users()
                // Without the directory, results stay on the home until fetched.
                .hasDirectory(user(), directory);
        if (isOver) {
          return;
        }
        Optional<FinishedResults.Found> found =
            parts.results().find(start.id(), user(), last).toCompletableFuture().join();
        if (found.isPresent() && !isOver) {
          Blob files = found.get().files();
          parts.fetcher().fetch(List.of(found.get().host()), files).toCompletableFuture().join();
          put(files);
        }
      } catch (IOException | RuntimeException e) {
        // The final delivery retries these files and reports any error.
        LOG.debug("event=results-not-early process={} why=\"{}\"", start.id(), e.toString());
      } finally {
        dueMillis = parts.bootClock().millis() + PAUSE_MILLIS;
        isAsked.set(false);
      }
    }

    private synchronized void put(Blob files) throws IOException {
      if (isOver) {
        return;
      }
      names.addAll(EarlyResults.this.names(files));
      try (InputStream image = parts.blobs().open(files.sha256())) {
        String apart = start.id() + "." + start.incarnation();
        parts.users().run(user(), () -> DirectoryImage.unpackOver(image, directory, apart));
      }
      last = files;
    }

    synchronized void end() {
      isOver = true;
    }

    synchronized void settle(Blob all) {
      try {
        names.removeAll(EarlyResults.this.names(all));
        for (String name : names) {
          parts.users().as(user(), () -> Files.deleteIfExists(directory.resolve(name)));
        }
      } catch (IOException | RuntimeException e) {
        LOG.debug("event=results-not-settled process={} why=\"{}\"", start.id(), e.toString());
      }
    }
  }
}
