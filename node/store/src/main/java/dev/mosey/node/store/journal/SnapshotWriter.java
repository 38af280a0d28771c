package dev.mosey.node.store.journal;

import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.persistence.SnapshotMetadata;
import org.apache.pekko.persistence.serialization.Snapshot;
import org.apache.pekko.serialization.Serialization;
import org.apache.pekko.serialization.SerializationExtension;
import org.apache.pekko.serialization.Serializer;
import org.apache.pekko.serialization.Serializers;

/**
 * Writes the snapshots that {@link StoreSnapshots} loads. The home calls this class directly,
 * because Pekko persists no events while it saves a snapshot, which can take many seconds.
 */
public final class SnapshotWriter {
  /** Takes the place of Pekko's header length, which is never negative. */
  static final int MULTIPART_MARKER = -1;

  private final BooksStore store;
  private final Serialization serialization;

  public SnapshotWriter(ActorSystem system) {
    this.store = StoreSetup.storeOf(system);
    this.serialization = SerializationExtension.get(system);
  }

  /** Serializes an immutable snapshot on the reader pool, and completes when it is durable. */
  public CompletableFuture<Void> save(SnapshotMetadata metadata, Object snapshot) {
    return store
        .readAfterWrites(() -> recordOf(metadata, snapshot))
        .thenCompose(
            value -> store.commit(new Commit().put(Family.SNAPSHOTS, keyOf(metadata), value)));
  }

  /**
   * Deletes the events and snapshots that precede a durable snapshot. The snapshot's own event
   * stays, so that the journal knows its highest sequence number. Must not run during a recovery,
   * which may have loaded an older snapshot.
   */
  public CompletableFuture<Void> deleteBefore(SnapshotMetadata metadata) {
    byte[] prefix = RowKeys.prefix(metadata.persistenceId());
    Commit commit =
        new Commit()
            .deleteRange(Family.EVENTS, prefix, keyOf(metadata))
            .deleteRange(Family.SNAPSHOTS, prefix, keyOf(metadata));
    SnapshotParts.delete(commit, metadata.persistenceId(), 0, metadata.sequenceNr() - 1);
    return store.commit(commit);
  }

  private byte[] recordOf(SnapshotMetadata metadata, Object snapshot) {
    Serializer serializer = serialization.findSerializerFor(snapshot);
    if (serializer instanceof StreamedSerializer streamed) {
      SnapshotParts parts =
          new SnapshotParts(store, metadata.persistenceId(), metadata.sequenceNr());
      try {
        streamed.write(snapshot, parts);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      int partCount = parts.finish();
      if (partCount > 0) {
        byte[] manifest =
            Serializers.manifestFor(serializer, snapshot).getBytes(StandardCharsets.UTF_8);
        return ByteBuffer.allocate(Long.BYTES + 3 * Integer.BYTES + manifest.length)
            .putLong(metadata.timestamp())
            .putInt(MULTIPART_MARKER)
            .putInt(partCount)
            .putInt(serializer.identifier())
            .put(manifest)
            .array();
      }
    }
    byte[] bytes = serialization.serialize(new Snapshot(snapshot)).get();
    return ByteBuffer.allocate(Long.BYTES + bytes.length)
        .putLong(metadata.timestamp())
        .put(bytes)
        .array();
  }

  static byte[] keyOf(SnapshotMetadata metadata) {
    return RowKeys.numbered(RowKeys.prefix(metadata.persistenceId()), metadata.sequenceNr());
  }
}
