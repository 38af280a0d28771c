package dev.mosey.node.store.journal;

import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Optional;
import java.util.function.BiPredicate;
import org.apache.pekko.persistence.SelectedSnapshot;
import org.apache.pekko.persistence.SnapshotMetadata;
import org.apache.pekko.persistence.SnapshotSelectionCriteria;
import org.apache.pekko.persistence.serialization.Snapshot;
import org.apache.pekko.persistence.snapshot.japi.SnapshotStore;
import org.apache.pekko.serialization.Serialization;
import org.apache.pekko.serialization.SerializationExtension;
import scala.concurrent.Future;

/**
 * The Pekko snapshot plugin for a {@link BooksStore}, with one snapshot per sequence number. A
 * corrupt snapshot fails the load. There is no fallback to an older one, because the events after
 * it may have been deleted.
 *
 * <p>A record holds the timestamp and Pekko's serialized snapshot. For a large snapshot, it holds
 * the timestamp, {@link SnapshotWriter#MULTIPART_MARKER}, the number of {@link SnapshotParts}, the
 * serializer ID and the manifest.
 */
public final class StoreSnapshots extends SnapshotStore {
  private final SnapshotWriter writer = new SnapshotWriter(context().system());
  private final BooksStore store = StoreSetup.storeOf(context().system());
  private final Serialization serialization = SerializationExtension.get(context().system());

  @Override
  public Future<Optional<SelectedSnapshot>> doLoadAsync(
      String persistenceId, SnapshotSelectionCriteria criteria) {
    return Futures.toScala(store.readAfterWrites(() -> load(persistenceId, criteria)));
  }

  private Optional<SelectedSnapshot> load(
      String persistenceId, SnapshotSelectionCriteria criteria) {
    SelectedSnapshot[] result = new SelectedSnapshot[1];
    scanNewestFirst(
        persistenceId,
        criteria,
        (key, value) -> {
          long timestamp = ByteBuffer.wrap(value).getLong();
          if (!matches(timestamp, criteria)) {
            return true;
          }
          SnapshotMetadata metadata =
              new SnapshotMetadata(persistenceId, RowKeys.number(key), timestamp);
          result[0] = SelectedSnapshot.create(metadata, read(metadata, value));
          return false;
        });
    return Optional.ofNullable(result[0]);
  }

  private Object read(SnapshotMetadata metadata, byte[] value) {
    ByteBuffer buffer = ByteBuffer.wrap(value).position(Long.BYTES);
    if (buffer.getInt() != SnapshotWriter.MULTIPART_MARKER) {
      byte[] bytes = Arrays.copyOfRange(value, Long.BYTES, value.length);
      return serialization.deserialize(bytes, Snapshot.class).get().data();
    }
    int partCount = buffer.getInt();
    StreamedSerializer serializer =
        (StreamedSerializer) serialization.serializerByIdentity().apply(buffer.getInt());
    String manifest = StandardCharsets.UTF_8.decode(buffer).toString();
    try (InputStream in =
        SnapshotParts.read(store, metadata.persistenceId(), metadata.sequenceNr(), partCount)) {
      return serializer.read(in, manifest);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void scanNewestFirst(
      String persistenceId,
      SnapshotSelectionCriteria criteria,
      BiPredicate<byte[], byte[]> visitor) {
    byte[] prefix = RowKeys.prefix(persistenceId);
    long max = criteria.maxSequenceNr();
    if (max < 0 || criteria.minSequenceNr() > max) {
      return;
    }
    byte[] from = RowKeys.numbered(prefix, Math.max(0, criteria.minSequenceNr()));
    byte[] to =
        max == Long.MAX_VALUE ? RowKeys.upperBound(prefix) : RowKeys.numbered(prefix, max + 1);
    store.scanReverse(Family.SNAPSHOTS, from, to, visitor);
  }

  private static boolean matches(long timestamp, SnapshotSelectionCriteria criteria) {
    return timestamp <= criteria.maxTimestamp() && timestamp >= criteria.minTimestamp();
  }

  @Override
  public Future<Void> doSaveAsync(SnapshotMetadata metadata, Object snapshot) {
    return Futures.toScala(writer.save(metadata, snapshot));
  }

  @Override
  public Future<Void> doDeleteAsync(SnapshotMetadata metadata) {
    Commit commit = new Commit().delete(Family.SNAPSHOTS, SnapshotWriter.keyOf(metadata));
    SnapshotParts.delete(
        commit, metadata.persistenceId(), metadata.sequenceNr(), metadata.sequenceNr());
    return Futures.toScala(store.commit(commit));
  }

  @Override
  public Future<Void> doDeleteAsync(String persistenceId, SnapshotSelectionCriteria criteria) {
    return Futures.toScala(
        store
            .readAfterWrites(() -> deletionCommit(persistenceId, criteria))
            .thenCompose(store::commit));
  }

  /**
   * Builds a commit that deletes the matching snapshots and their parts, including parts of
   * unfinished snapshots.
   */
  private Commit deletionCommit(String persistenceId, SnapshotSelectionCriteria criteria) {
    Commit commit = new Commit();
    long[] rangeEnd = new long[] {criteria.maxSequenceNr()};
    scanNewestFirst(
        persistenceId,
        criteria,
        (key, value) -> {
          if (matches(ByteBuffer.wrap(value).getLong(), criteria)) {
            commit.delete(Family.SNAPSHOTS, key);
          } else {
            SnapshotParts.delete(commit, persistenceId, RowKeys.number(key) + 1, rangeEnd[0]);
            rangeEnd[0] = RowKeys.number(key) - 1;
          }
          return true;
        });
    SnapshotParts.delete(commit, persistenceId, criteria.minSequenceNr(), rangeEnd[0]);
    return commit;
  }
}
