package dev.mosey.node.home.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import dev.mosey.node.home.SpecVariants;
import dev.mosey.node.home.TestHome;
import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.NodeShare;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.job.Staging;
import dev.mosey.protocol.job.Witnesses;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.io.IOException;
import java.io.InputStream;
import java.io.NotSerializableException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks serialization against golden files written by earlier releases. Golden files are never
 * regenerated: a format change adds new files, and the old ones must stay readable. To create a
 * missing file, run with {@code -Dmosey.golden.write=true}.
 */
class BooksSerializerTest {
  private static final HostId BETA = new HostId(NodeName.of("beta"), 3);
  private static final HostId GAMMA = new HostId(NodeName.of("gamma"), 4);
  private static final Blob BLOB = new Blob("ab".repeat(32), 12_345);
  private static final Image IMAGE =
      new Image(BLOB, "directory/1", BETA.node(), 100, 7, 1_700_000_000_000L);

  private final BooksSerializer serializer = new BooksSerializer();

  private static JobSpec spec() {
    return new JobSpec(
        Kind.COMMAND,
        "näme",
        "ann",
        List.of("sh", "-c", "echo hi"),
        "/home/ann",
        Resources.of(Map.of("cores", 1.5, "memory_mb", 200.0, "gpu", 1.0)),
        40,
        ArraySpec.parse("1-100:3%4"),
        BLOB,
        BLOB,
        BLOB,
        "/home/ann/out.%t",
        "/home/ann/err",
        60_000,
        30_000,
        10_000,
        2,
        MoveMode.CHECKPOINT,
        NodeLoss.FAIL,
        true,
        List.of(BETA.node()),
        List.of(GAMMA.node()),
        List.of(new After(After.Kind.EACH, JobId.parse("alpha.3"))),
        1_700_000_100_000L,
        BLOB,
        "a.b.C");
  }

  /** Returns one event of each type in the first release. */
  private static List<BooksEvent> firstReleaseEvents() {
    List<Run> runs = List.of(new Run(0, 3), Run.of(7));
    return List.of(
        new BooksEvent.Opened(2, 5, "0123456789abcdef", BETA, 1),
        new BooksEvent.Submitted(17, spec(), "key", true, 2),
        new BooksEvent.Held(17, 3),
        new BooksEvent.Released(17, 4),
        new BooksEvent.Ordered(17, 10, -5),
        new BooksEvent.Placed(17, runs, BETA, 1, 5),
        new BooksEvent.Moved(17, 2, BETA, GAMMA, 2, 1, IMAGE, "balance", 12.5, 6, 7),
        new BooksEvent.MoveAborted(17, 2, 3, "no room", 8),
        new BooksEvent.Requeued(17, 2, 2, Proof.LEASE_LAPSED, IMAGE, "silent", true, 9, 0, 0),
        new BooksEvent.Checkpointed(17, 3, 1, IMAGE, 10),
        new BooksEvent.CancelAsked(17, runs, "ann", 11),
        new BooksEvent.Ended(
            17,
            List.of(Run.of(3)),
            Outcome.FAILED,
            Exit.signal(9).because("time limit"),
            1,
            BETA,
            new OutputEnds(100, 7),
            12,
            13),
        new BooksEvent.DependencyMet(17, 0, runs),
        new BooksEvent.Retried(17, runs, 14));
  }

  /** Returns the events added after the first release for poison task detection. */
  private static List<BooksEvent> poisonTaskEvents() {
    return List.of(
        new BooksEvent.Requeued(17, 2, 3, Proof.LEASE_LAPSED, null, "silent", false, 15, 14, 0),
        new BooksEvent.Held(17, 16, List.of(Run.of(2)), "two nodes died while it ran: beta, gamma"),
        new BooksEvent.Cleared(17, 2, 3, 17));
  }

  /** Returns the event added for falling back to the previous checkpoint. */
  private static List<BooksEvent> imageLostEvents() {
    return List.of(new BooksEvent.ImageLost(17, 2, BLOB, "its checkpoint can't be read", 18));
  }

  /** Returns a requeue event with a retry delay. */
  private static List<BooksEvent> retryDelayEvents() {
    return List.of(
        new BooksEvent.Requeued(17, 2, 4, Proof.HOST_WORD, null, "failed", true, 19, 0, 20));
  }

  /** Returns events with the fields added for freezing. */
  private static List<BooksEvent> freezeEvents() {
    List<Run> runs = List.of(Run.of(2));
    return List.of(
        new BooksEvent.Held(17, 21, runs, "frozen by hand", FrozenBy.HAND),
        new BooksEvent.Released(17, 22, runs),
        new BooksEvent.Requeued(
            17, 2, 5, Proof.HOST_WORD, IMAGE, "frozen", false, 23, 0, 24, FrozenBy.LOAD));
  }

  /** Returns events with the fields added for file staging and completion notifications. */
  private static List<BooksEvent> stagingEvents() {
    Staging staging = new Staging(BLOB, List.of("*.csv"));
    JobSpec spec =
        SpecVariants.withStagingAndNotify(
            TestHome.spec("x"), Path.of("/tmp"), staging, "echo over");
    List<Run> firstTask = List.of(Run.of(0));
    OutputEnds outputEnds = new OutputEnds(1, 2);
    return List.of(
        new BooksEvent.Submitted(18, spec, "key", false, 25),
        new BooksEvent.Ended(
            18, firstTask, Outcome.DONE, Exit.code(0), 1, BETA, outputEnds, 26, 27, BLOB));
  }

  /**
   * Returns events with the fields added for restarting running jobs and for more Slurm options.
   */
  private static List<BooksEvent> restartEvents() {
    SlurmSpec slurm = new SlurmSpec(12, 30, true, true, "main");
    JobSpec spec = SpecVariants.asSlurmJob(TestHome.spec("x"), "/tmp/%j", slurm);
    return List.of(
        new BooksEvent.Submitted(19, spec, "key", false, 28),
        new BooksEvent.Retried(19, List.of(Run.of(0)), 29, true));
  }

  private static HomeSnapshot snapshot() {
    Books books = new Books(NodeName.of("alpha"), BooksLimits.DEFAULTS);
    firstReleaseEvents().forEach(books::apply);
    JobView view =
        new JobView(
            "alpha.17.10",
            "alpha.17",
            10,
            null,
            null,
            null,
            "failed",
            "time limit",
            null,
            null,
            null,
            null,
            "beta",
            1,
            null,
            null,
            Instant.ofEpochMilli(12),
            Instant.ofEpochMilli(13),
            Exit.signal(9),
            1,
            0.25,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null);
    ProcessId id = new ProcessId(NodeName.of("alpha"), 17, 10);
    return new HomeSnapshot(
        books.snapshot(),
        List.of(
            new HomeSnapshot.UnprojectedRows(
                9,
                List.of(
                    new HistoryRow(
                        id, 13, view, "/home/ann/out.%t", null, null, null, null, null)))));
  }

  @Test
  void coversEveryEventType() {
    Set<Class<?>> examples =
        Stream.of(
                firstReleaseEvents(),
                poisonTaskEvents(),
                imageLostEvents(),
                retryDelayEvents(),
                multiNodeEvents(),
                updateEvents())
            .flatMap(List::stream)
            .map(Object::getClass)
            .collect(Collectors.toSet());

    assertThat(examples)
        .containsAll(
            Arrays.stream(BooksEvent.class.getPermittedSubclasses()).collect(Collectors.toSet()));
  }

  @Test
  void readsFirstReleaseEvents() throws IOException {
    assertThat(
            serializer.fromBinary(
                loadGolden("books-record-1", firstReleaseEvents()), "books-record/1"))
        .isEqualTo(new BooksRecord(firstReleaseEvents()));
  }

  @Test
  void readsEventsAddedInLaterReleases() throws IOException {
    assertThat(
            serializer.fromBinary(
                loadGolden("books-record-2", poisonTaskEvents()), "books-record/1"))
        .isEqualTo(new BooksRecord(poisonTaskEvents()));
    assertThat(
            serializer.fromBinary(
                loadGolden("books-record-3", imageLostEvents()), "books-record/1"))
        .isEqualTo(new BooksRecord(imageLostEvents()));
    assertThat(
            serializer.fromBinary(
                loadGolden("books-record-4", retryDelayEvents()), "books-record/1"))
        .isEqualTo(new BooksRecord(retryDelayEvents()));
    assertThat(
            serializer.fromBinary(loadGolden("books-record-5", freezeEvents()), "books-record/1"))
        .isEqualTo(new BooksRecord(freezeEvents()));
    assertThat(
            serializer.fromBinary(loadGolden("books-record-6", stagingEvents()), "books-record/1"))
        .isEqualTo(new BooksRecord(stagingEvents()));
    assertThat(
            serializer.fromBinary(loadGolden("books-record-7", restartEvents()), "books-record/1"))
        .isEqualTo(new BooksRecord(restartEvents()));
  }

  private static List<BooksEvent> updateEvents() {
    JobSpec submitted =
        firstReleaseEvents().stream()
            .filter(BooksEvent.Submitted.class::isInstance)
            .map(event -> ((BooksEvent.Submitted) event).spec())
            .findFirst()
            .orElseThrow();
    JobSpec updated =
        submitted.toBuilder()
            .singleton(true)
            .after(
                List.of(
                    After.parse(After.Kind.NOT_OK, "beta.2.3"),
                    After.parse(After.Kind.START, "beta.4")))
            .build();
    NodeName beta = NodeName.of("beta");
    return List.of(
        new BooksEvent.Submitted(1, submitted, null, false, 1),
        new BooksEvent.Placed(1, List.of(Run.of(0)), new HostId(beta, 1), 1, 2),
        new BooksEvent.Updated(1, updated, 3),
        new BooksEvent.SingletonChecked(1, new JobId(beta, 5)),
        new BooksEvent.SingletonChecked(1, null),
        new BooksEvent.Held(1, 4, List.of(Run.of(1)), null),
        new BooksEvent.Retried(
            1,
            List.of(Run.of(0)),
            5,
            null,
            List.of(new BooksEvent.PastAttempt(beta, 1, 2, 3, "failed", Cause.FAILED))));
  }

  @Test
  void storesUpdatedJobs() throws IOException {
    assertThat(
            serializer.fromBinary(loadGolden("books-record-8", updateEvents()), "books-record/1"))
        .isEqualTo(new BooksRecord(updateEvents()));
    Books books = new Books(NodeName.of("alpha"), BooksLimits.DEFAULTS);
    updateEvents().forEach(books::apply);
    byte[] bytes = serializer.toBinary(new HomeSnapshot(books.snapshot(), List.of()));
    HomeSnapshot decoded = (HomeSnapshot) serializer.fromBinary(bytes, "books-snapshot/1");
    assertThat(Books.restore(decoded.books(), BooksLimits.DEFAULTS)).isEqualTo(books);
  }

  @Test
  void readsFirstReleaseSnapshot() throws IOException {
    byte[] golden = loadGolden("books-snapshot-1", null);

    HomeSnapshot decoded = (HomeSnapshot) serializer.fromBinary(golden, "books-snapshot/1");

    assertThat(decoded).isEqualTo(snapshotWithout("failed_on", "not_before_millis", "attempts"));
    assertThat(Books.restore(decoded.books(), BooksLimits.DEFAULTS).snapshot())
        .isEqualTo(decoded.books());
  }

  @Test
  void readsSnapshotsOfLaterReleases() throws IOException {
    assertThat(serializer.fromBinary(loadGolden("books-snapshot-2", null), "books-snapshot/1"))
        .isEqualTo(snapshotWithout("attempts"));

    HomeSnapshot decoded =
        (HomeSnapshot)
            serializer.fromBinary(loadGolden("books-snapshot-3", null), "books-snapshot/1");

    assertThat(decoded).isEqualTo(snapshot());
    assertThat(Books.restore(decoded.books(), BooksLimits.DEFAULTS).snapshot())
        .isEqualTo(decoded.books());
  }

  /** Returns the current snapshot as written by a version that lacks the given fields. */
  private Object snapshotWithout(String... fields) throws IOException {
    ObjectMapper cbor = Json.mapper(new CBORFactory());
    JsonNode tree = cbor.readTree(serializer.toBinary(snapshot()));
    for (String field : fields) {
      assertThat(tree.findParents(field)).as(field).isNotEmpty();
      tree.findParents(field).forEach(parent -> ((ObjectNode) parent).remove(field));
    }
    return serializer.fromBinary(cbor.writeValueAsBytes(tree), "books-snapshot/1");
  }

  @Test
  void roundTripsRecordsAndSnapshots() throws IOException {
    BooksRecord record = new BooksRecord(firstReleaseEvents());
    byte[] bytes = serializer.toBinary(record);

    assertThat(serializer.fromBinary(bytes, serializer.manifest(record))).isEqualTo(record);
    assertThat(serializer.fromBinary(serializer.toBinary(snapshot()), "books-snapshot/1"))
        .isEqualTo(snapshot());
  }

  @Test
  void reportsUnknownManifestAsWrittenByNewerVersion() {
    assertThatThrownBy(() -> serializer.fromBinary(new byte[] {1}, "books-record/9"))
        .isInstanceOf(NotSerializableException.class)
        .hasMessageContaining("books-record/9")
        .hasMessageContaining("newer version");
  }

  @ParameterizedTest
  @ValueSource(strings = {"outcome", "proof", "e"})
  void rejectsAndNamesUnknownEnumValueOrEventType(String field) throws IOException {
    ObjectMapper cbor = Json.mapper(new CBORFactory());
    JsonNode record = cbor.readTree(cbor.writeValueAsBytes(new BooksRecord(firstReleaseEvents())));
    for (JsonNode event : record.get("events")) {
      if (event.has(field)) {
        ((ObjectNode) event).put(field, "EVAPORATED");
      }
    }
    byte[] bytes = cbor.writeValueAsBytes(record);
    assertThatThrownBy(() -> serializer.fromBinary(bytes, "books-record/1"))
        .isInstanceOf(NotSerializableException.class)
        .hasMessage("cannot read 'EVAPORATED' in the journal: written by a newer version of Mosey");
  }

  private byte[] loadGolden(String name, List<BooksEvent> events) throws IOException {
    try (InputStream in = getClass().getResourceAsStream("/golden/" + name + ".cbor")) {
      if (in != null) {
        return in.readAllBytes();
      }
    }
    assertThat(Boolean.getBoolean("mosey.golden.write")).as("/golden/" + name).isTrue();
    Object value = events == null ? snapshot() : new BooksRecord(events);
    byte[] bytes = serializer.toBinary(value);
    Path file = Path.of("src/test/resources/golden", name + ".cbor");
    Files.createDirectories(file.getParent());
    Files.write(file, bytes);
    return bytes;
  }

  private static List<BooksEvent> multiNodeEvents() {
    List<NodeShare> shares =
        List.of(
            new NodeShare(BETA, 2, Resources.of(2, 0), null),
            new NodeShare(GAMMA, 1, Resources.of(1, 0), new Witnesses(List.of(BETA.node()))));
    return List.of(
        new BooksEvent.Placed(17, List.of(BooksEvent.Run.of(2)), BETA, 1, 19, null, shares),
        new BooksEvent.ShareEnded(17, 2, 0, retryDelayEvents().getFirst()),
        new BooksEvent.ShareEnded(17, 2, 1, null));
  }

  @Test
  void readsMultiNodeEvents() throws IOException {
    assertThat(
            serializer.fromBinary(
                loadGolden("books-record-multi-node", multiNodeEvents()), "books-record/1"))
        .isEqualTo(new BooksRecord(multiNodeEvents()));
  }
}
