package dev.mosey.node.store;

import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.protocol.id.NodeName;
import java.util.function.Supplier;

/**
 * The storage of one home: job records, task output, blobs and history. An embedded store is part
 * of the node's data directory, while any node can open a shared store.
 *
 * @param storeId the identity of the job records
 * @param needsNewEpoch true if the job records need a new epoch, because they were restored or last
 *     opened by another machine
 * @param fromBackup true if the job records are older than the last known write
 * @param onEpochRaised must be called once the new epoch is durable
 * @param requestedBy supplies the node that requests the job records back from a deputy, or an
 *     empty string
 * @param blobs the home's blobs
 * @param guestBlobs the view of the blobs for guests on this node, whose writes stay local
 */
public record HomeStore(
    NodeName name,
    String storeId,
    boolean needsNewEpoch,
    boolean fromBackup,
    Runnable onEpochRaised,
    Supplier<String> requestedBy,
    BooksStore books,
    OutputStore output,
    BlobStore blobs,
    BlobStore guestBlobs,
    StoreSettings settings)
    implements AutoCloseable {

  /**
   * Opens a fresh history store, which is needed after a failed put invalidates the cached
   * position.
   */
  public HistoryStore openHistory() {
    return new HistoryStore(books, name, settings.books());
  }

  /** Syncs all data and releases the job records. */
  @Override
  public void close() {
    try (books) {
      output.close();
    }
  }
}
