package dev.mosey.node.home;

import dev.mosey.node.home.output.OutputStart;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.protocol.id.ProcessId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Tracks the placements of tasks with exported directories, and reports them to the home's file
 * servers.
 */
final class ExportPlacements {
  private final Map<ProcessId, OutputStart> placements = new HashMap<>();
  private Home.PlacementListener listener;
  private boolean isComplete;

  void listen(Home.PlacementListener newListener) {
    listener = newListener;
    placements.values().forEach(this::report);
    if (isComplete) {
      listener.onAllReported(task -> true);
    }
  }

  private void report(OutputStart start) {
    if (listener != null) {
      listener.onPlaced(
          start.id(), start.incarnation(), start.hosts(), start.spec(), start.image());
    }
  }

  /**
   * Reports the placements that have ended, then the candidates that have exports and are still
   * placed.
   */
  void update(Books books, List<OutputStart> candidates) {
    for (OutputStart placement : List.copyOf(placements.values())) {
      if (!isPlaced(books, placement)) {
        placements.remove(placement.id());
        if (listener != null) {
          listener.onRemoved(placement.id(), placement.hosts());
        }
      }
    }
    for (OutputStart start : candidates) {
      if (start.spec().exports() != null && isPlaced(books, start)) {
        placements.put(start.id(), start);
        report(start);
      }
    }
    isComplete = true;
    if (listener != null) {
      listener.onAllReported(task -> isLive(books, task));
    }
  }

  private static boolean isLive(Books books, ProcessId id) {
    TaskKey key = books.taskOf(id);
    return key != null && books.job(id.job()).exitOf(key.position()) == null;
  }

  private static boolean isPlaced(Books books, OutputStart start) {
    TaskKey key = books.taskOf(start.id());
    TaskState task = key == null ? null : books.job(key.job()).taskState(key.position());
    return task != null && task.isPlaced() && task.incarnation() == start.incarnation();
  }
}
