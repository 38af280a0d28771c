package dev.mosey.node.cluster;

import dev.mosey.policy.membership.ClusterRecord;
import dev.mosey.policy.tune.TuneMerge;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.load.TuneSet;
import dev.mosey.protocol.wire.NodeRecord;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullMarked;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds this node's copy of the {@link ClusterRecord}, and stores every change in the background.
 * After a restart, the node finds its cluster through the record, rather than founding a second
 * one. Thread-safe.
 */
@NullMarked
public final class RecordStore {
  /** The name of the file in the data directory. */
  public static final String FILE_NAME = "cluster-record";

  private static final Logger LOG = LoggerFactory.getLogger(RecordStore.class);

  private final NodeName self;
  private final Function<String, CompletableFuture<Void>> writer;
  private final List<BiConsumer<ClusterRecord, ClusterRecord>> listeners = new ArrayList<>();
  private volatile ClusterRecord record;
  private volatile boolean hasMetPeer;
  private Map<NodeName, Absence> absences;
  private CompletableFuture<Void> lastWrite = CompletableFuture.completedFuture(null);

  /**
   * This node's own observation of a peer, which is stored but not shared.
   *
   * @param sinceMillis when the peer became unreachable, in epoch milliseconds
   * @param shutDown true if it announced its departure
   */
  record Absence(NodeName name, long sinceMillis, boolean shutDown) {}

  /** The format of the file. */
  record Content(
      List<NodeRecord> nodes, TuneSet tunes, boolean hasMetPeer, List<Absence> absences) {}

  /**
   * Loads the record, or the separate files of versions before 0.5.
   *
   * @param reader returns the content of a file in the data directory, or empty if there is none
   * @param writer replaces {@link #FILE_NAME} in the background, and completes once that is durable
   * @throws IllegalArgumentException if the file cannot be parsed
   */
  public RecordStore(
      NodeName self,
      Function<String, Optional<String>> reader,
      Function<String, CompletableFuture<Void>> writer) {
    this.self = self;
    this.writer = writer;
    Content content =
        reader
            .apply(FILE_NAME)
            .map(text -> Json.parse(text.getBytes(StandardCharsets.UTF_8), Content.class))
            .orElseGet(() -> LegacyRecordFiles.read(reader));
    this.record = ClusterRecord.EMPTY.merge(content.nodes()).withTunes(content.tunes());
    this.hasMetPeer = content.hasMetPeer();
    this.absences = byName(content.absences());
  }

  private static Map<NodeName, Absence> byName(Collection<Absence> absences) {
    return absences.stream()
        .collect(Collectors.toUnmodifiableMap(Absence::name, absence -> absence));
  }

  public ClusterRecord get() {
    return record;
  }

  /** True if this node has never met a peer. Forgetting all peers does not make it true again. */
  boolean isFirstStart() {
    return !hasMetPeer;
  }

  /** Adds a listener for the record before and after each change. It must not block. */
  public synchronized void subscribe(BiConsumer<ClusterRecord, ClusterRecord> listener) {
    listeners.add(listener);
  }

  /** Applies a change atomically. The result completes once the record is durable. */
  synchronized CompletableFuture<Void> update(UnaryOperator<ClusterRecord> change) {
    ClusterRecord before = record;
    ClusterRecord after = change.apply(before);
    if (after.equals(before)) {
      return lastWrite.isCompletedExceptionally() ? write() : lastWrite;
    }
    record = after;
    hasMetPeer = hasMetPeer || !after.peersOf(self).isEmpty();
    listeners.forEach(listener -> listener.accept(before, after));
    return write();
  }

  /** Merges tunes from a peer or a user. The result completes once they are durable. */
  public synchronized CompletableFuture<Void> mergeTunes(TuneSet tunes) {
    if (tunes.equals(record.tunes())) {
      return lastWrite;
    }
    TuneMerge.Result result = TuneMerge.merge(record.tunes(), tunes);
    if (!result.overridden().isEmpty()) {
      LOG.warn(
          "event=tunes-conflict overridden={}: a later change on a separated node contradicted"
              + " these tunes; check them with 'tune' and 'setcl'",
          result.overridden());
    }
    return update(current -> current.withTunes(result.tunes()));
  }

  synchronized Collection<Absence> absences() {
    return absences.values();
  }

  synchronized void setAbsences(Collection<Absence> current) {
    Map<NodeName, Absence> updated = byName(current);
    if (!updated.equals(absences)) {
      absences = updated;
      write();
    }
  }

  private CompletableFuture<Void> write() {
    Content content =
        new Content(
            List.copyOf(record.rows().values()),
            record.tunes(),
            hasMetPeer,
            List.copyOf(absences.values()));
    lastWrite = writer.apply(new String(Json.bytes(content), StandardCharsets.UTF_8));
    return lastWrite;
  }
}
