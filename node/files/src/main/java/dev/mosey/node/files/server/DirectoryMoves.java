package dev.mosey.node.files.server;

import java.util.HashSet;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Tells a removed directory from one that has moved out of a session's sight. Reporting the latter
 * as removed would make it look empty, so any doubt counts as a move. Thread-safe.
 */
final class DirectoryMoves {
  private static final int NAMES_MAX = 10_000;

  /** Unlike paths, names stay valid when an ancestor moves. */
  private final Set<String> movedNames = new HashSet<>();

  /** The names whose directory has moved away since one of that name was last removed. */
  private final Set<String> departedNames = new HashSet<>();

  private boolean isIncomplete;

  synchronized void onMoved(String name) {
    if (movedNames.size() < NAMES_MAX) {
      movedNames.add(name);
      departedNames.add(name);
    } else {
      isIncomplete = true;
    }
  }

  synchronized void onRemoved(String name) {
    departedNames.remove(name);
  }

  synchronized boolean hasDeparted(String name) {
    return departedNames.contains(name);
  }

  synchronized void onEventsLost() {
    isIncomplete = true;
  }

  synchronized boolean mayHaveMoved(String path) {
    return isIncomplete || Stream.of(path.split("/", -1)).anyMatch(movedNames::contains);
  }
}
