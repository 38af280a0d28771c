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
 * Brings results of programs that run to where their users want them, as soon as they are finished.
 * In the end all of them come once more, and what the program has deleted since goes: so nothing is
 * different then for having been there early.
 */
final class EarlyResults {
  private static final Logger LOG = LoggerFactory.getLogger(EarlyResults.class);

  /** Between two questions about one program. */
  private static final long PAUSE_MILLIS = 4_000;

  private static final int AT_ONCE = 4;

  private final HomeDependencies parts;
  private final Map<ProcessId, Task> tasks = new ConcurrentHashMap<>();

  /** A thread for each as long as there is somebody to ask. */
  private final ExecutorService asking;

  EarlyResults(HomeDependencies parts) {
    this.parts = parts;
    this.asking = parts.users().threads("early-", AT_ONCE);
  }

  /** It runs from now on, perhaps again. */
  void begins(OutputStart start) {
    if (start.spec().staging() != null && !start.spec().staging().out().isEmpty()) {
      tasks.compute(start.id(), (id, before) -> new Task(start, before));
    }
  }

  /** Asks after those that were not asked after for a while. */
  void look() {
    long now = parts.bootClock().millis();
    for (Task task : tasks.values()) {
      if (now >= task.dueMillis && !task.isAsked.getAndSet(true)) {
        asking.execute(task::look);
      }
    }
  }

  /** It has ended: from now on nothing of it comes early. Returns once that is so. */
  void over(ProcessId id) {
    Task task = tasks.get(id);
    if (task != null) {
      task.end();
    }
  }

  /**
   * All results have come: deletes those that had come early and are not among them.
   *
   * @param all the image of all
   */
  void settle(ProcessId id, Blob all) {
    Task task = tasks.get(id);
    if (task != null && all != null && !task.names.isEmpty()) {
      task.settle(all);
    }
  }

  /** It is written down that it has ended. */
  void ended(ProcessId id) {
    tasks.remove(id);
  }

  private Set<String> names(Blob files) throws IOException {
    try (InputStream image = parts.blobs().open(files.sha256())) {
      return DirectoryImage.files(image);
    }
  }

  /** A program that runs. */
  private final class Task {
    private final OutputStart start;
    private final Path directory;
    private final AtomicBoolean isAsked = new AtomicBoolean();
    private volatile long dueMillis = parts.bootClock().millis() + PAUSE_MILLIS;
    private Blob last;
    private volatile boolean isOver;

    /** What has come of it early, also of attempts that were given up. */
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
                .hasDirectory(user(), directory); // then they wait here until somebody fetches them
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
        // In the end they come anyway, and it is said when they can't.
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
