package dev.mosey.node.handover;

import dev.mosey.node.files.copy.CopyEvent;
import dev.mosey.node.files.copy.CopyException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads the events of a helper that has exited. */
final class CopyEvents {
  private CopyEvents() {}

  static Optional<CopyEvent> first(List<CopyEvent> events, CopyEvent.Kind kind) {
    return events.stream().filter(event -> event.kind() == kind).findFirst();
  }

  /** Returns the events, unless the helper has failed. */
  static List<CopyEvent> requireSuccess(List<CopyEvent> events) throws IOException {
    Optional<CopyEvent> failure = first(events, CopyEvent.Kind.FAILED);
    if (failure.isPresent()) {
      throw new CopyException(failure.get().text(0), failure.get().text(1));
    }
    if (first(events, CopyEvent.Kind.DONE).isEmpty()) {
      throw new IOException("the transfer was interrupted");
    }
    return events;
  }

  static Stream<CopyEvent> items(List<CopyEvent> events) throws IOException {
    return requireSuccess(events).stream().filter(event -> event.kind() == CopyEvent.Kind.ITEM);
  }
}
