package dev.mosey.node.host.state;

import dev.mosey.policy.host.Guest;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Output;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Stores the host state that must survive a daemon restart: the current job record ID of each home,
 * and finished guests that their homes have not recorded yet. Thread-safe; methods do not block
 * unless noted.
 */
public interface HostStateStore {
  /** Returns the latest stored job record ID of each home. */
  Collection<BooksId> books();

  /**
   * Replaces the stored job record ID of a home. The result completes once the ID is durable. A
   * failed write is repeated in the background.
   */
  CompletableFuture<Void> saveBooks(BooksId books);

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
   * @return completes once the guest is durable
   */
  CompletableFuture<Void> spool(Guest guest, List<Output> output);

  /** Deletes an attempt that its home has recorded. */
  void drop(ProcessId id, int incarnation);

  /** Returns the hashes of the blobs that spooled guests refer to. */
  Set<String> blobs();

  /** Completes once the writes in progress have finished, and fails if one of them does. */
  CompletableFuture<Void> flush();
}
