package dev.mosey.node.home.output;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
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
public final class EarlyResults {
  private static final Logger LOG = LoggerFactory.getLogger(EarlyResults.class);

  /** The interval between polls for one task. */
  private static final long POLL_INTERVAL_MILLIS = 4_000;

  private static final int CONCURRENT_POLLS = 4;

  private final FinishedResults finishedResults;
  private final BlobSource fetcher;
  private final BlobStore blobs;
  private final Users users;
  private final BootClock bootClock;
  private final Map<ProcessId, Task> tasks = new ConcurrentHashMap<>();

  /** Runs the polls. Threads exist only while there is work. */
  private final ExecutorService executor;

  public EarlyResults(
      FinishedResults finishedResults,
      BlobSource fetcher,
      BlobStore blobs,
      Users users,
      BootClock bootClock) {
    this.finishedResults = finishedResults;
    this.fetcher = fetcher;
    this.blobs = blobs;
    this.users = users;
    this.bootClock = bootClock;
    this.executor = users.newExecutor("early-", CONCURRENT_POLLS);
  }

  /** Starts tracking a new attempt, if the job requests result files. */
  public void onTaskStarted(OutputStart start) {
    if (start.spec().staging() != null && !start.spec().staging().out().isEmpty()) {
      tasks.compute(start.id(), (id, previous) -> new Task(start, previous));
    }
  }

  /** Polls the hosts of all tasks whose poll interval has elapsed. */
  public void poll() {
    long now = bootClock.millis();
    for (Task task : tasks.values()) {
      if (now >= task.nextPollMillis && !task.isPolling.getAndSet(true)) {
        executor.execute(task::poll);
      }
    }
  }

  /** Stops early delivery for a task that has exited. Waits for a delivery in progress. */
  public void stopDelivery(ProcessId id) {
    Task task = tasks.get(id);
    if (task != null) {
      task.stop();
    }
  }

  /**
   * Deletes files that were delivered early but are not among the final results.
   *
   * @param finalResults the image of the final results, or null if they were not delivered
   */
  public void deleteStaleFiles(ProcessId id, Blob finalResults) {
    Task task = tasks.get(id);
    if (task != null && finalResults != null && !task.deliveredFiles.isEmpty()) {
      task.deleteStaleFiles(finalResults);
    }
  }

  /** Called after the task's exit has been journaled. */
  public void onTaskFinished(ProcessId id) {
    tasks.remove(id);
  }

  private Set<String> fileNames(Blob files) throws IOException {
    try (InputStream image = blobs.open(files.sha256())) {
      return DirectoryImage.files(image);
    }
  }

  /** The polling state of one running task. */
  private final class Task {
    private final OutputStart start;
    private final Path directory;
    private final AtomicBoolean isPolling = new AtomicBoolean();
    private volatile long nextPollMillis = bootClock.millis() + POLL_INTERVAL_MILLIS;
    private Blob lastImage;
    private volatile boolean isStopped;

    /** The files delivered early, including those of abandoned attempts. */
    private final Set<String> deliveredFiles = new TreeSet<>();

    Task(OutputStart start, Task previous) {
      this.start = start;
      this.directory = Path.of(CopyLayout.onHome(start.spec(), start.spec().cwd()));
      if (previous != null) {
        previous.isStopped = true;
        deliveredFiles.addAll(previous.deliveredFiles);
      }
    }

    private String user() {
      return start.spec().user();
    }

    void poll() {
      try {
        // Without the directory, results stay on the home until fetched.
        isStopped |= !users.hasDirectory(user(), directory);
        if (isStopped) {
          return;
        }
        Optional<FinishedResults.ResultImage> results =
            finishedResults.find(start.id(), user(), lastImage).toCompletableFuture().join();
        if (results.isPresent() && !isStopped) {
          Blob files = results.get().files();
          fetcher.fetch(List.of(results.get().host()), files).toCompletableFuture().join();
          deliver(files);
        }
      } catch (IOException | RuntimeException e) {
        // The final delivery retries these files and reports any error.
        LOG.debug("event=results-not-early process={} why=\"{}\"", start.id(), e.toString());
      } finally {
        nextPollMillis = bootClock.millis() + POLL_INTERVAL_MILLIS;
        isPolling.set(false);
      }
    }

    private synchronized void deliver(Blob files) throws IOException {
      if (isStopped) {
        return;
      }
      deliveredFiles.addAll(EarlyResults.this.fileNames(files));
      try (InputStream image = blobs.open(files.sha256())) {
        String tempSuffix = start.id() + "." + start.incarnation();
        users.runAs(
            user(), () -> DirectoryImage.unpackOver(image, UserPath.of(directory), tempSuffix));
      }
      lastImage = files;
    }

    synchronized void stop() {
      isStopped = true;
    }

    synchronized void deleteStaleFiles(Blob finalResults) {
      try {
        deliveredFiles.removeAll(EarlyResults.this.fileNames(finalResults));
        for (String name : deliveredFiles) {
          users.callAs(user(), () -> Files.deleteIfExists(UserPath.of(directory.resolve(name))));
        }
      } catch (IOException | RuntimeException e) {
        LOG.debug("event=results-not-settled process={} why=\"{}\"", start.id(), e.toString());
      }
    }
  }
}
