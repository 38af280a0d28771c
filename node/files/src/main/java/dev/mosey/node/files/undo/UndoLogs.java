package dev.mosey.node.files.undo;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/** The open undo logs of a file server. The daemon creates and deletes their directories. */
public final class UndoLogs {
  /** The directory, below that of the helpers' socket, with a subdirectory for each task. */
  public static final String DIRECTORY = "undo-1";

  private final Path root;
  private final long bytesMax;
  private final Map<String, UndoLog> byTask = new ConcurrentHashMap<>();

  /** Creates the registry, with the given size limit for each task's log. */
  public UndoLogs(Path root, long bytesMax) {
    this.root = root;
    this.bytesMax = bytesMax;
  }

  /** Returns a task's log, which records nothing before the task's first checkpoint. */
  public UndoLog of(String task) {
    return byTask.computeIfAbsent(task, unused -> new UndoLog(root.resolve(task), bytesMax));
  }

  /** Closes the logs of tasks that have no host. They are reopened when a task resumes. */
  public void retain(Predicate<String> isPlaced) {
    for (String task : List.copyOf(byTask.keySet())) {
      byTask.computeIfPresent(
          task,
          (unused, log) -> {
            if (isPlaced.test(task)) {
              return log;
            }
            log.close();
            return null;
          });
    }
  }
}
