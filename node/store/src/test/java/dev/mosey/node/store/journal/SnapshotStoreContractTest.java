package dev.mosey.node.store.journal;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.StoreFixtures;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.persistence.DeleteSnapshotSuccess;
import org.apache.pekko.persistence.DeleteSnapshotsSuccess;
import org.apache.pekko.persistence.Persistence;
import org.apache.pekko.persistence.SaveSnapshotSuccess;
import org.apache.pekko.persistence.SelectedSnapshot;
import org.apache.pekko.persistence.SnapshotMetadata;
import org.apache.pekko.persistence.SnapshotProtocol.DeleteSnapshot;
import org.apache.pekko.persistence.SnapshotProtocol.DeleteSnapshots;
import org.apache.pekko.persistence.SnapshotProtocol.LoadSnapshot;
import org.apache.pekko.persistence.SnapshotProtocol.LoadSnapshotResult;
import org.apache.pekko.persistence.SnapshotProtocol.SaveSnapshot;
import org.apache.pekko.persistence.SnapshotSelectionCriteria;
import org.apache.pekko.testkit.javadsl.TestKit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the contract of a Pekko snapshot store. */
class SnapshotStoreContractTest {
  private static final long MAX = Long.MAX_VALUE;

  /**
   * Shared by all tests, because an actor system is slow to start. Each test uses its own
   * persistence ID.
   */
  @TempDir static Path directory;

  private static NodeStore store;
  private static ActorSystem system;
  private static int testCount;

  private final String persistenceId = "home-" + ++testCount;
  private TestKit probe;
  private ActorRef snapshotStore;
  private final List<SnapshotMetadata> savedMetadata = new ArrayList<>();

  @BeforeAll
  static void open() {
    store = StoreFixtures.open(directory.resolve("data"));
    system = JournalContractTest.createActorSystem(store);
  }

  @AfterAll
  static void close() {
    TestKit.shutdownActorSystem(system);
    store.close();
  }

  private void connect() {
    probe = new TestKit(system);
    snapshotStore = Persistence.get(system).snapshotStoreFor(null, ConfigFactory.empty());
  }

  @BeforeEach
  void saveFiveSnapshots() {
    connect();
    for (int i = 1; i <= 5; i++) {
      savedMetadata.add(save(i + 10, "s-" + i));
    }
  }

  private SnapshotMetadata save(long number, Object snapshot) {
    send(new SaveSnapshot(SnapshotMetadata.apply(persistenceId, number), snapshot));
    return probe.expectMsgClass(SaveSnapshotSuccess.class).metadata();
  }

  private void send(Object message) {
    snapshotStore.tell(message, probe.getRef());
  }

  private static SnapshotSelectionCriteria upTo(long number, long timestamp) {
    return SnapshotSelectionCriteria.create(number, timestamp);
  }

  /** Returns the matching snapshot, or null if there is none. */
  private SelectedSnapshot load(SnapshotSelectionCriteria criteria, long toSequenceNr) {
    return load(persistenceId, criteria, toSequenceNr);
  }

  private SelectedSnapshot load(
      String persistenceId, SnapshotSelectionCriteria criteria, long toSequenceNr) {
    send(new LoadSnapshot(persistenceId, criteria, toSequenceNr));
    LoadSnapshotResult result = probe.expectMsgClass(LoadSnapshotResult.class);
    assertThat(result.toSequenceNr()).isEqualTo(toSequenceNr);
    return result.snapshot().isEmpty() ? null : result.snapshot().get();
  }

  private void assertLoads(int index, SnapshotSelectionCriteria criteria, long toSequenceNr) {
    SelectedSnapshot expected = SelectedSnapshot.create(savedMetadata.get(index - 1), "s-" + index);
    assertThat(load(criteria, toSequenceNr)).isEqualTo(expected);
  }

  @Test
  void loadsNothingForUnknownPersistenceId() {
    assertThat(load("invalid", SnapshotSelectionCriteria.latest(), MAX)).isNull();
    assertThat(load("home", SnapshotSelectionCriteria.latest(), MAX)).isNull();
  }

  @Test
  void loadsNothingWhenNoTimestampMatches() {
    assertThat(load(upTo(MAX, 100), MAX)).isNull();
  }

  @Test
  void loadsNothingWhenNoSequenceNumberMatches() {
    assertThat(load(upTo(7, MAX), MAX)).isNull();
    assertThat(load(SnapshotSelectionCriteria.latest(), 7)).isNull();
    assertThat(load(SnapshotSelectionCriteria.none(), MAX)).isNull();
  }

  @Test
  void loadsLatestSnapshot() {
    assertLoads(5, SnapshotSelectionCriteria.latest(), MAX);
  }

  @Test
  void loadsLatestUpToSequenceNumber() {
    assertLoads(3, upTo(13, MAX), MAX);
    assertLoads(3, SnapshotSelectionCriteria.latest(), 13);
  }

  @Test
  void loadsLatestUpToSequenceNumberAndTimestamp() {
    assertLoads(3, upTo(13, savedMetadata.get(2).timestamp()), MAX);
    long timestamp = savedMetadata.get(2).timestamp();
    SelectedSnapshot loadedSnapshot = load(upTo(MAX, timestamp), 13);
    assertThat(loadedSnapshot.metadata()).isEqualTo(savedMetadata.get(2));
  }

  @Test
  void deletesBySequenceNumberIgnoringTimestamp() {
    SnapshotMetadata metadata = savedMetadata.get(2).copy(persistenceId, 13, 0);
    send(new DeleteSnapshot(metadata));
    probe.expectMsgEquals(new DeleteSnapshotSuccess(metadata));
    assertLoads(2, upTo(13, MAX), MAX);
  }

  @Test
  void deletesAllUpToSequenceNumberAndTimestamp() {
    SnapshotMetadata metadata = savedMetadata.get(2);
    SnapshotSelectionCriteria criteria = upTo(metadata.sequenceNr(), metadata.timestamp());
    send(new DeleteSnapshots(persistenceId, criteria));
    probe.expectMsgEquals(new DeleteSnapshotsSuccess(criteria));
    assertThat(load(criteria, MAX)).isNull();
    assertLoads(4, upTo(14, savedMetadata.get(3).timestamp()), MAX);
  }

  @Test
  void deleteKeepsSnapshotsNewerThanTimestamp() {
    SnapshotMetadata metadata = savedMetadata.get(3);
    SnapshotSelectionCriteria criteria =
        upTo(metadata.sequenceNr(), savedMetadata.get(0).timestamp() - 1);
    send(new DeleteSnapshots(persistenceId, criteria));
    probe.expectMsgEquals(new DeleteSnapshotsSuccess(criteria));
    assertLoads(4, upTo(14, metadata.timestamp()), MAX);
  }

  @Test
  void overwritesSnapshotWithSameSequenceNumber() {
    assertThat(save(15, "s-5-modified").sequenceNr()).isEqualTo(15);
    SelectedSnapshot loadedSnapshot = load(upTo(15, MAX), MAX);
    assertThat(loadedSnapshot.snapshot()).isEqualTo("s-5-modified");
    assertThat(loadedSnapshot.metadata().sequenceNr()).isEqualTo(15);
  }

  @Test
  void savesLargeSnapshot() {
    String largeSnapshot = "0".repeat(20_000_000);
    save(100, largeSnapshot);
    assertThat(load(SnapshotSelectionCriteria.latest(), MAX).snapshot()).isEqualTo(largeSnapshot);
  }

  @Test
  void loadsLatestSnapshotAfterRestart() {
    close();
    open();
    connect();
    assertLoads(5, SnapshotSelectionCriteria.latest(), MAX);
  }
}
