package dev.mosey.node.files.daemon;

import dev.mosey.node.files.undo.UndoLogs;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates the directories of the undo logs for the file servers, and deletes them with their tasks.
 */
final class UndoDirectories {
  private static final Logger LOG = LoggerFactory.getLogger(UndoDirectories.class);

  private final Path root;
  private final Users users;
  private final Executor blockingExecutor;
  private final Set<String> tasks = ConcurrentHashMap.newKeySet();

  UndoDirectories(Path helperDirectory, Users users, Executor blockingExecutor) {
    this.root = helperDirectory.resolve(UndoLogs.DIRECTORY);
    this.users = users;
    this.blockingExecutor = blockingExecutor;
    tasks.addAll(List.of(Objects.requireNonNullElse(root.toFile().list(), new String[0])));
  }

  /** Creates a task's directory unless it exists; blocks. */
  synchronized void create(ProcessId task, String user) throws IOException {
    if (!Files.isDirectory(root)) {
      Files.setPosixFilePermissions(
          Files.createDirectories(root), PosixFilePermissions.fromString("rwx--x--x"));
    }
    tasks.add(task.toString());
    users.makeDirectory(user, root.resolve(task.toString()));
    Files.createDirectories(root.resolve(task.toString()));
  }

  /** Deletes the logs of tasks that have ended, in the background. */
  void retain(Predicate<ProcessId> isLive) {
    for (String task : List.copyOf(tasks)) {
      if (!isLive.test(ProcessId.parse(task)) && tasks.remove(task)) {
        blockingExecutor.execute(() -> delete(root.resolve(task)));
      }
    }
  }

  private synchronized void delete(Path directory) {
    try {
      users.deleteDirectory(directory);
    } catch (IOException e) {
      LOG.warn("event=not-deleted path={} reason=\"{}\"", directory, e.getMessage());
    }
  }
}
