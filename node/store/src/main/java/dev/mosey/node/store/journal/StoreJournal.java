package dev.mosey.node.store.journal;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.pekko.persistence.AtomicWrite;
import org.apache.pekko.persistence.PersistentRepr;
import org.apache.pekko.persistence.journal.Tagged;
import org.apache.pekko.persistence.journal.japi.AsyncWriteJournal;
import org.apache.pekko.serialization.Serialization;
import org.apache.pekko.serialization.SerializationExtension;
import scala.concurrent.Future;
import scala.jdk.javaapi.CollectionConverters;

/**
 * The Pekko journal plugin for a {@link BooksStore}. Writes are serialized and queued, and complete
 * after the store's writer has synced them. Tags are dropped, because nothing queries by tag.
 *
 * <p>Reads wait for earlier writes. Otherwise an entity that restarts could miss one of its own
 * writes that is still in progress.
 */
public class StoreJournal extends AsyncWriteJournal {
  private static final Executor RETRY_DELAY =
      CompletableFuture.delayedExecutor(250, TimeUnit.MILLISECONDS);

  private final BooksStore store = StoreSetup.storeOf(context().system());
  private final Serialization serialization = SerializationExtension.get(context().system());
  private boolean isStopped;

  @Override
  public Future<Iterable<Optional<Exception>>> doAsyncWriteMessages(Iterable<AtomicWrite> writes) {
    Commit commit = new Commit();
    List<Optional<Exception>> rejections = new ArrayList<>();
    for (AtomicWrite write : writes) {
      Commit serialized = new Commit();
      try {
        for (PersistentRepr event : CollectionConverters.asJava(write.payload())) {
          put(serialized, event);
        }
        commit.addAll(serialized);
        rejections.add(Optional.empty());
      } catch (Exception e) {
        rejections.add(Optional.of(e));
      }
    }
    return Futures.toScala(commitWhenSpaceAllows(commit).thenApply(_ -> rejections));
  }

  /** Waits out a full disk, because a home whose write has failed renews no leases. */
  private synchronized CompletableFuture<Void> commitWhenSpaceAllows(Commit commit) {
    if (isStopped) {
      return CompletableFuture.failedFuture(StoreException.closed("the journal is closed"));
    }
    return store
        .commit(commit)
        .exceptionallyCompose(failure ->
            isRefusedForSpace(failure)
                ? CompletableFuture.completedFuture(commit)
                    .thenComposeAsync(this::commitWhenSpaceAllows, RETRY_DELAY)
                : CompletableFuture.failedFuture(failure));
  }

  private static boolean isRefusedForSpace(Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    return cause instanceof StoreException e && e.kind() == StoreException.Kind.FULL;
  }

  /** Abandons waiting writes, which must not overwrite those of the store's next journal. */
  @Override
  public synchronized void postStop() {
    isStopped = true;
  }

  private void put(Commit commit, PersistentRepr event) {
    PersistentRepr untaggedEvent =
        event.payload() instanceof Tagged tagged ? event.withPayload(tagged.payload()) : event;
    byte[] key = RowKeys.numbered(RowKeys.prefix(event.persistenceId()), event.sequenceNr());
    commit.put(Family.EVENTS, key, serialization.serialize(untaggedEvent).get());
  }

  @Override
  public Future<Void> doAsyncDeleteMessagesTo(String persistenceId, long toSequenceNumber) {
    byte[] prefix = RowKeys.prefix(persistenceId);
    CompletableFuture<Void> deletion =
        store
            .readAfterWrites(() -> highestSequenceNumber(prefix))
            .thenCompose(highest -> {
              long to = Math.min(toSequenceNumber, highest);
              byte[] marker = ByteBuffer.allocate(Long.BYTES).putLong(highest).array();
              return store.commit(
                  new Commit()
                      .put(Family.META, markerKey(prefix), marker)
                      .deleteRange(
                          Family.EVENTS, prefix, RowKeys.numbered(prefix, Math.max(0, to) + 1)));
            });
    return Futures.toScala(deletion);
  }

  @Override
  public Future<Long> doAsyncReadHighestSequenceNr(String persistenceId, long from) {
    byte[] prefix = RowKeys.prefix(persistenceId);
    return Futures.toScala(store.readAfterWrites(() -> highestSequenceNumber(prefix)));
  }

  /**
   * Returns the highest sequence number. A marker preserves it when events are deleted, so that
   * numbering never restarts.
   */
  private long highestSequenceNumber(byte[] prefix) {
    long[] lastStored = new long[1];
    store.scanReverse(
        Family.EVENTS,
        prefix,
        RowKeys.upperBound(prefix),
        (key, value) -> {
          lastStored[0] = RowKeys.number(key);
          return false;
        });
    long markerValue =
        store
            .get(Family.META, markerKey(prefix))
            .map(marker -> ByteBuffer.wrap(marker).getLong())
            .orElse(0L);
    return Math.max(lastStored[0], markerValue);
  }

  private static byte[] markerKey(byte[] prefix) {
    byte[] name = RowKeys.prefix("deleted");
    return ByteBuffer.allocate(name.length + prefix.length).put(name).put(prefix).array();
  }

  @Override
  public Future<Void> doAsyncReplayMessages(
      String persistenceId, long from, long to, long max, Consumer<PersistentRepr> replay) {
    byte[] prefix = RowKeys.prefix(persistenceId);
    if (max == 0 || from > to) {
      return Futures.toScala(store.barrier());
    }
    byte[] first = RowKeys.numbered(prefix, Math.max(0, from));
    byte[] end =
        to == Long.MAX_VALUE ? RowKeys.upperBound(prefix) : RowKeys.numbered(prefix, to + 1);
    return Futures.toScala(
        store.readAfterWrites(() -> {
          long[] remaining = new long[] {max};
          store.scan(
              Family.EVENTS,
              first,
              end,
              (key, value) -> {
                replay.accept(serialization.deserialize(value, PersistentRepr.class).get());
                return --remaining[0] > 0;
              });
          return null;
        }));
  }
}
