package dev.mosey.node.files.undo;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** The open undo logs of a file server. The daemon creates and deletes their directories. */
public final class UndoLogs {
  /** The directory, below that of the helpers' socket, with a subdirectory for each task. */
  public static final String DIRECTORY = "undo-1";

  private static final long POLL_NANOS = 1_000_000;
  private static final int POLLS_MAX = 5_000;

  private final Path root;
  private final long bytesMax;
  private final Consumer<String> requestDirectory;
  private final Map<String, UndoLog> byTask = new ConcurrentHashMap<>();

  /**
   * Creates the registry, with the given size limit for each task's log. The consumer asks the
   * daemon for a task's directory.
   */
  public UndoLogs(Path root, long bytesMax, Consumer<String> requestDirectory) {
    this.requestDirectory = requestDirectory;
    this.root = root;
    this.bytesMax = bytesMax;
  }

  /** Returns a task's log, which records nothing before the task's first checkpoint. */
  public UndoLog of(String task) {
    return byTask.computeIfAbsent(task, _ -> new UndoLog(root.resolve(task), bytesMax));
  }

  /** Waits briefly for a task's directory, which is created for its first checkpoint. */
  public void awaitDirectory(String task) {
    for (int polls = 0; polls < POLLS_MAX && !Files.isWritable(root.resolve(task)); polls++) {
      if (polls == 0) {
        requestDirectory.accept(task);
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
  }

  /** Closes the logs of tasks that have no host. They are reopened when a task resumes. */
  public void retain(Predicate<String> isPlaced) {
    for (String task : List.copyOf(byTask.keySet())) {
      byTask.computeIfPresent(
          task,
          (_, log) -> {
            if (isPlaced.test(task)) {
              return log;
            }
            log.close();
            return null;
          });
    }
  }
}
