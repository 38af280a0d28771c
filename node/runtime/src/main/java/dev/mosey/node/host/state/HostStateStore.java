package dev.mosey.node.host.state;

import dev.mosey.policy.host.Guest;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Output;
import java.util.Collection;
import java.util.List;
import java.util.Set;

/**
 * Stores the host state that must survive a daemon restart: the current job record ID of each home,
 * and finished guests that their homes have not recorded yet. Thread-safe; methods do not block
 * unless noted.
 */
public interface HostStateStore {
  /** Returns the latest stored job record ID of each home. */
  Collection<BooksId> books();

  /**
   * Replaces the stored job record ID of a home. The ID is durable on return or, on a full disk,
   * once space is available.
   */
  void saveBooks(BooksId books);

  /**
   * Returns the guests that have exited or left with an image, and await their home's
   * acknowledgement.
   */
  List<Guest> spooledGuests();

  /** Returns an attempt's spooled output, sorted by stream and offset. */
  List<Output> output(ProcessId id, int incarnation);

  /**
   * Spools a finished guest with its unacknowledged output.
   *
   * @param output the chunks in order; they are added to any output already spooled for this
   *     attempt
   */
  void spool(Guest guest, List<Output> output);

  /** Deletes an attempt that its home has recorded. */
  void drop(ProcessId id, int incarnation);

  /** Returns the hashes of the blobs that spooled guests refer to. */
  Set<String> blobs();

  /** Blocks until all earlier writes are durable. */
  void flush();
}
