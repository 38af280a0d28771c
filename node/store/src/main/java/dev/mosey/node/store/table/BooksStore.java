package dev.mosey.node.store.table;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.table.Commit.Family;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiPredicate;
import java.util.function.Supplier;

/**
 * An ordered key-value store with a single writer. It holds the journal, snapshots and history, and
 * in a shared store also output and blobs. {@code RocksStore} uses the local disk, and {@code
 * PostgresStore} uses a database.
 *
 * <p>Writes use group commit, and a commit's future completes when it is durable. Futures complete
 * on the writer thread, so callbacks must be short or asynchronous.
 *
 * <p>While a database is unavailable, writes and reads wait for it; see {@link ReadTimeout}.
 */
public interface BooksStore extends AutoCloseable {
  /** The delay before retrying a commit that was refused because the write queue is full. */
  long BUSY_RETRY_NANOS = 20_000_000L;

  /**
   * Makes the changes durable.
   *
   * @return a future that completes after the sync, or fails with a StoreException: REFUSED (the
   *     queue is full), FULL, or the error reported by {@link #fatalError}, in which case the
   *     outcome is unknown until the next start
   */
  CompletableFuture<Void> commit(Commit commit);

  /**
   * Makes several commits durable one after the other, so that a crash leaves no gap. They are
   * committed separately, so their total size may exceed the limit for one commit. Commits refused
   * by a full queue are retried.
   */
  default void commitAll(List<Commit> commits) {
    for (Commit commit : commits) {
      while (true) {
        try {
          commit(commit).join();
          break;
        } catch (CompletionException e) {
          if (!(e.getCause() instanceof StoreException cause)) {
            throw e;
          }
          if (cause.kind() != StoreException.Kind.REFUSED) {
            throw cause;
          }
          LockSupport.parkNanos(BUSY_RETRY_NANOS);
        }
      }
    }
  }

  /** Returns a future that completes when all earlier commits have completed. */
  CompletableFuture<Void> barrier();

  /**
   * Returns a future that completes with the error if the store permanently stops writing. The
   * caller should then shut down.
   */
  CompletableFuture<StoreException> fatalError();

  Optional<byte[]> get(Family family, byte[] key);

  /**
   * Visits the keys in [{@code from}, {@code to}) in ascending order until the visitor returns
   * false.
   */
  void scan(Family family, byte[] from, byte[] to, BiPredicate<byte[], byte[]> visitor);

  /**
   * Visits the keys in [{@code from}, {@code to}) in descending order until the visitor returns
   * false.
   */
  void scanReverse(Family family, byte[] from, byte[] to, BiPredicate<byte[], byte[]> visitor);

  /** Runs a read on the reader pool after all earlier commits have completed. */
  <T> CompletableFuture<T> readAfterWrites(Supplier<T> read);

  /**
   * True if the home may grant task leases now. A shared store returns false once its writer lease
   * has expired, even if the database is unreachable.
   */
  boolean holdsWriterLease();

  /** True if commits are known to fail until disk space is freed. Never blocks. */
  default boolean isOutOfSpace() {
    return false;
  }

  /**
   * True if another node is known to have taken over the job records. This node can then ask that
   * node to release them.
   */
  default boolean isTakenOver() {
    return false;
  }

  /** Writes the queued commits, stops the readers and closes the store. Idempotent. */
  @Override
  void close();
}
