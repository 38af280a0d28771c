package dev.mosey.node.store.postgres;

import static dev.mosey.node.store.StoreFixtures.ALPHA;
import static dev.mosey.node.store.StoreFixtures.processId;
import static dev.mosey.node.store.StoreFixtures.settings;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.DisconnectingProxy;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.PostgresServer;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.node.store.table.RowKeys;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the shared store against a real PostgreSQL server. */
@Tag("extended")
class PostgresStoreTest {
  private static final Duration LONG_TIMEOUT = Duration.ofSeconds(60);
  private static final byte[] PREFIX = RowKeys.prefix("home-alpha");

  private static PostgresServer server;

  @TempDir Path directory;
  private final List<AutoCloseable> resources = new ArrayList<>();
  private SharedSettings sharedSettings;

  @BeforeAll
  static void startServer() throws IOException {
    server = PostgresServer.start();
  }

  @AfterAll
  static void stopServer() throws IOException {
    if (server != null) {
      server.close();
    }
  }

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable resource : resources.reversed()) {
      resource.close();
    }
  }

  private SharedDatabase openDatabase() {
    if (sharedSettings == null) {
      sharedSettings = server.freshSchema(LONG_TIMEOUT);
    }
    SharedDatabase database = SharedDatabase.open(sharedSettings);
    resources.add(database);
    return database;
  }

  private PostgresStore open(SharedDatabase database, String holder) {
    return open(database, holder, LONG_TIMEOUT);
  }

  private PostgresStore open(SharedDatabase database, String holder, Duration timeout) {
    return openAs(database, new WriterLease.Candidate(ALPHA, holder), timeout);
  }

  private PostgresStore openAs(
      SharedDatabase database, WriterLease.Candidate candidate, Duration timeout) {
    PostgresStore store =
        PostgresStore.open(
            database, ALPHA, candidate, settings().books(), timeout, new Random(resources.size()));
    resources.add(store);
    return store;
  }

  private static Commit event(long number) {
    return new Commit()
        .put(Family.EVENTS, RowKeys.numbered(PREFIX, number), ("event " + number).getBytes(UTF_8));
  }

  private static List<Long> scanNumbers(BooksStore store, long from, long to, boolean descending) {
    List<Long> numbers = new ArrayList<>();
    byte[] startKey = RowKeys.numbered(PREFIX, from);
    byte[] endKey = RowKeys.numbered(PREFIX, to);
    if (descending) {
      store.scanReverse(
          Family.EVENTS, startKey, endKey, (key, value) -> numbers.add(RowKeys.number(key)));
    } else {
      store.scan(Family.EVENTS, startKey, endKey, (key, value) -> numbers.add(RowKeys.number(key)));
    }
    return numbers;
  }

  @Test
  void readsCommittedDataAcrossManyPagesAfterReopen() {
    SharedDatabase database = openDatabase();
    try (PostgresStore store = open(database, "here")) {
      List<CompletableFuture<Void>> futures = new ArrayList<>();
      for (int i = 1; i <= 2000; i++) {
        futures.add(store.commit(event(i)));
      }
      futures.add(
          store.commit(
              new Commit()
                  .deleteRange(
                      Family.EVENTS, RowKeys.numbered(PREFIX, 2), RowKeys.numbered(PREFIX, 4))
                  .delete(Family.EVENTS, RowKeys.numbered(PREFIX, 10))
                  .put(Family.EVENTS, RowKeys.numbered(PREFIX, 5), "another".getBytes(UTF_8))));
      futures.forEach(CompletableFuture::join);
    }
    PostgresStore store = open(database, "here");
    List<Long> expected =
        LongStream.rangeClosed(1, 2000)
            .filter(number -> number != 2 && number != 3 && number != 10)
            .boxed()
            .toList();
    assertThat(scanNumbers(store, 0, 5000, false)).isEqualTo(expected);
    assertThat(scanNumbers(store, 0, 5000, true)).isEqualTo(expected.reversed());
    assertThat(scanNumbers(store, 4, 6, true)).containsExactly(5L, 4L);
    assertThat(store.get(Family.EVENTS, RowKeys.numbered(PREFIX, 5)))
        .hasValueSatisfying(value -> assertThat(value).asString(UTF_8).isEqualTo("another"));
    assertThat(store.get(Family.EVENTS, RowKeys.numbered(PREFIX, 3))).isEmpty();
    assertThat(store.get(Family.HISTORY, RowKeys.numbered(PREFIX, 5))).isEmpty();
  }

  @Test
  void fencesOldWriterOnNextWrite() {
    SharedDatabase database = openDatabase();
    PostgresStore oldWriter = open(database, "here");
    oldWriter.commit(event(1)).join();
    PostgresStore newWriter = open(database, "here");
    assertThat(newWriter.fencingToken()).isEqualTo(oldWriter.fencingToken() + 1);
    assertThat(newWriter.storeId()).isEqualTo(oldWriter.storeId());
    assertThatThrownBy(() -> oldWriter.commit(event(2)).join())
        .hasCauseInstanceOf(StoreException.class)
        .hasMessageContaining("the job records of alpha were taken over by another daemon");
    assertThat(oldWriter.fatalError().join().kind()).isEqualTo(StoreException.Kind.FENCED);
    assertThat(oldWriter.holdsWriterLease()).isFalse();
    Await.until(LONG_TIMEOUT, "the writer lease", newWriter::holdsWriterLease);
    newWriter.commit(event(3)).join();
    assertThat(scanNumbers(newWriter, 0, 10, false)).containsExactly(1L, 3L);
  }

  @Test
  void idleWriterDetectsFencingOnLeaseRenewal() {
    sharedSettings = server.freshSchema(Duration.ofSeconds(1));
    SharedDatabase database = openDatabase();
    PostgresStore oldWriter = open(database, "here");
    open(database, "here");
    assertThat(oldWriter.fatalError()).succeedsWithin(LONG_TIMEOUT);
    assertThat(oldWriter.holdsWriterLease()).isFalse();
  }

  @Test
  void rejectsOpenUntilLeaseIsReleased() {
    sharedSettings = server.freshSchema(LONG_TIMEOUT);
    SharedDatabase database = openDatabase();
    PostgresStore firstWriter = open(database, "here");
    assertThatThrownBy(() -> open(database, "there", Duration.ofMillis(300)))
        .isInstanceOf(StoreException.class)
        .hasMessage("the job records of alpha are in use by node alpha");
    assertThat(firstWriter.holdsWriterLease()).isTrue();
    firstWriter.commit(event(1)).join();
    firstWriter.close();
    assertThat(firstWriter.holdsWriterLease()).isFalse();
    assertThat(scanNumbers(open(database, "there"), 0, 10, false)).containsExactly(1L);
  }

  @Test
  void idleWriterRenewsLease() throws SQLException {
    sharedSettings = server.freshSchema(Duration.ofSeconds(1));
    PostgresStore store = open(openDatabase(), "here");
    String fromClause = " from " + sharedSettings.schema() + ".mosey_home";
    String initialExpiry = server.execute("select right_until" + fromClause);
    String renewedQuery =
        "select right_until > timestamptz '" + initialExpiry + "' + interval '1 s'" + fromClause;
    while (!"t".equals(server.execute(renewedQuery)) || !store.holdsWriterLease()) {
      LockSupport.parkNanos(50_000_000);
    }
  }

  @Test
  void disconnectedWriterLosesLeaseBeforeNextWriterOpens() {
    sharedSettings = server.freshSchema(Duration.ofSeconds(1));
    SharedDatabase partitionedDatabase = openDatabase();
    PostgresStore oldWriter = open(partitionedDatabase, "here");
    Await.until(LONG_TIMEOUT, "the writer lease", oldWriter::holdsWriterLease);
    partitionedDatabase.close();
    PostgresStore newWriter = open(openDatabase(), "there");
    assertThat(oldWriter.holdsWriterLease()).isFalse();
    Await.until(LONG_TIMEOUT, "the writer lease", newWriter::holdsWriterLease);
  }

  @Test
  void losesNoAcknowledgedWriteAcrossServerCrashes() throws Exception {
    PostgresStore store = open(openDatabase(), "here");
    List<Long> ackedNumbers = new ArrayList<>();
    AtomicBoolean shouldStop = new AtomicBoolean();
    CompletableFuture<Void> writerFuture =
        CompletableFuture.runAsync(() -> {
          for (long number = 1; !shouldStop.get(); number++) {
            store.commit(event(number)).join();
            synchronized (ackedNumbers) {
              ackedNumbers.add(number);
              ackedNumbers.notifyAll();
            }
          }
        });
    for (int crashes = 0; crashes < 2; crashes++) {
      awaitMoreAcks(ackedNumbers, 100);
      server.crash();
      assertThat(server.restart()).isZero();
    }
    awaitMoreAcks(ackedNumbers, 100);
    shouldStop.set(true);
    writerFuture.join();
    assertThat(store.fatalError()).isNotDone();
    assertThat(scanNumbers(store, 0, Long.MAX_VALUE - 1, false)).containsAll(ackedNumbers);
  }

  private static void awaitMoreAcks(List<Long> ackedNumbers, int count)
      throws InterruptedException {
    synchronized (ackedNumbers) {
      int targetCount = ackedNumbers.size() + count;
      while (ackedNumbers.size() < targetCount) {
        ackedNumbers.wait();
      }
    }
  }

  @Test
  void opensDespiteDisconnectAtAnyRequest() throws IOException, SQLException {
    int request = 0;
    boolean wasDisconnected = true;
    while (wasDisconnected) {
      request++;
      try (DisconnectingProxy proxy = new DisconnectingProxy(server.port(), request)) {
        SharedSettings proxySettings = server.freshSchemaViaProxy(proxy.port(), LONG_TIMEOUT);
        SharedDatabase.open(proxySettings).close();
        wasDisconnected = proxy.hasDisconnected();
        assertThat(
                server.execute("select count(*) from " + proxySettings.schema() + ".mosey_entry"))
            .isEqualTo("0");
      }
    }
    assertThat(request).as("requests needed to open the database").isGreaterThan(10);
  }

  @Test
  void rejectsDatabaseThatIsNotCrashSafe() throws SQLException {
    server.execute("alter system set full_page_writes = off");
    server.execute("select pg_reload_conf()");
    try {
      awaitFullPageWrites("off");
      assertThatThrownBy(this::openDatabase)
          .isInstanceOf(StoreException.class)
          .hasMessageContaining("is not crash-safe");
    } finally {
      server.execute("alter system reset full_page_writes");
      server.execute("select pg_reload_conf()");
      awaitFullPageWrites("on");
    }
  }

  private static void awaitFullPageWrites(String expected) throws SQLException {
    while (!expected.equals(server.execute("show full_page_writes"))) {
      LockSupport.parkNanos(1_000_000);
    }
  }

  @Test
  void detectsCorruptValue() throws SQLException {
    PostgresStore store = open(openDatabase(), "here");
    store.commit(event(1)).join();
    server.execute(
        "update " + sharedSettings.schema() + ".mosey_entry set value = set_byte(value, 6, 0)");
    assertThatThrownBy(() -> store.get(Family.EVENTS, RowKeys.numbered(PREFIX, 1)))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("corrupt record in the job records of alpha");
  }

  private NodeStore openNode(String machine) {
    return openNode(machine, ALPHA);
  }

  private NodeStore openNode(String machine, NodeName name) {
    Path path = directory.resolve(machine);
    NodeStore store = StoreFixtures.openShared(path, name, sharedSettings, "output.segment = 2048");
    resources.add(store);
    return store;
  }

  @Test
  void anotherMachineReadsOutputBlobsAndHistory() throws IOException {
    sharedSettings = server.freshSchema(LONG_TIMEOUT);
    byte[] image = new byte[700_000];
    new Random(3).nextBytes(image);
    Blob blob;
    try (NodeStore store = openNode("one")) {
      for (int i = 0; i < 100; i++) {
        byte[] line = "line %03d of a long output\n".formatted(i).getBytes(UTF_8);
        store.output().append(processId(1), 1, OutputStore.STDOUT, (long) i * line.length, line);
        if (i % 10 == 0) {
          store.output().sync();
        }
      }
      blob = store.blobs().put(image);
      HistoryStore.Entry entry = new HistoryStore.Entry(processId(1), 5, "ended".getBytes(UTF_8));
      store.history().put(List.of(entry), 9, true).join();
    }
    NodeStore store = openNode("two");
    assertThat(store.home().storeId()).isNotEqualTo(store.directory().identity().storeId());
    OutputStore.Chunk output = store.output().read(processId(1), OutputStore.STDOUT, 0, 1 << 20);
    assertThat(output.bytes())
        .asString(UTF_8)
        .startsWith("line 000")
        .endsWith("line 099 of a long output\n");
    assertThat(store.output().processes()).containsExactly(processId(1));
    assertThat(store.history().get(processId(1))).isPresent();
    assertThat(store.history().position()).isEqualTo(9);
    try (InputStream in = store.blobs().open(blob.sha256())) {
      assertThat(in.readAllBytes()).isEqualTo(image);
    }
    store.blobs().sweep(Set.of(), store.blobs().generation());
    assertThat(store.blobs().has(blob.sha256())).isFalse();
    assertThat(store.blobs().bytes()).isZero();
  }

  @Test
  void guestBlobsStayLocalUntilRequestedByHome() {
    sharedSettings = server.freshSchema(LONG_TIMEOUT);
    NodeStore store = openNode("one");
    Blob blob = store.home().guestBlobs().put("an image".getBytes(UTF_8));
    assertThat(store.blobs().has(blob.sha256())).isFalse();
    assertThat(store.home().guestBlobs().has(blob.sha256())).isTrue();
    assertThat(store.blobs().obtain(blob.sha256())).isTrue();
    assertThat(store.blobs().list()).containsExactly(blob);
  }

  @Test
  void rejectsOutputFromFencedWriter() {
    sharedSettings = server.freshSchema(LONG_TIMEOUT);
    NodeStore oldWriter = openNode("one");
    oldWriter.output().append(processId(1), 1, OutputStore.STDOUT, 0, "kept".getBytes(UTF_8));
    oldWriter.output().sync();
    open(openDatabase(), holderOf(sharedSettings));
    oldWriter.output().append(processId(1), 1, OutputStore.STDOUT, 4, "lost".getBytes(UTF_8));
    assertThatThrownBy(() -> oldWriter.output().sync())
        .hasMessageContaining("taken over by another daemon");
  }

  private static String holderOf(SharedSettings sharedSettings) {
    try {
      return server.execute("select holder from " + sharedSettings.schema() + ".mosey_home");
    } catch (SQLException e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void onlyOriginalHomeNodeRequestsRecordsFromDeputy() {
    // The lease is long enough that a busy machine does not make the deputy miss a renewal.
    sharedSettings = server.freshSchema(Duration.ofSeconds(4));
    SharedDatabase database = openDatabase();
    NodeName beta = NodeName.of("beta");
    PostgresStore deputy =
        openAs(database, new WriterLease.Candidate(beta, "there", false, 0), LONG_TIMEOUT);
    WriterLease.Candidate otherDeputy =
        new WriterLease.Candidate(NodeName.of("gamma"), "yonder", false, 0);
    assertThatThrownBy(() -> openAs(database, otherDeputy, Duration.ofMillis(1500)))
        .hasMessage("the job records of alpha are in use by node beta");
    deputy.commit(event(1)).join();
    assertThat(deputy.requestedBy()).isEmpty();

    CompletableFuture<PostgresStore> returningHome =
        CompletableFuture.supplyAsync(() -> open(database, "here"));
    while (deputy.requestedBy().isEmpty() && !returningHome.isDone()) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(deputy.requestedBy()).isEqualTo("alpha");
    deputy.close();
    assertThat(returningHome.join().needsNewEpoch()).isTrue();
  }

  @Test
  void sessionIncreasesAcrossMachinesWithSameNodeName() {
    SharedDatabase database = openDatabase();
    PostgresStore firstWriter =
        openAs(database, new WriterLease.Candidate(ALPHA, "here", true, 57), LONG_TIMEOUT);
    firstWriter.close();
    PostgresStore secondWriter =
        openAs(database, new WriterLease.Candidate(ALPHA, "there", true, 1), LONG_TIMEOUT);
    assertThat(secondWriter.session()).isGreaterThan(firstWriter.session());
    assertThat(firstWriter.session()).isGreaterThan(57);
    secondWriter.close();
    try (NodeStore store = openNode("three")) {
      assertThat(store.directory().identity().session()).isGreaterThan(secondWriter.session());
    }
  }

  private void updateHomeRows(String assignment) throws SQLException {
    server.execute("update " + sharedSettings.schema() + ".mosey_home set " + assignment);
  }

  private void writeEvent(NodeStore store, long number) {
    store.books().commit(event(number)).join();
  }

  @Test
  void detectsDatabaseRestoredFromBackup() throws SQLException {
    sharedSettings = server.freshSchema(LONG_TIMEOUT);
    String counterAtBackup;
    try (NodeStore store = openNode("one")) {
      assertThat(store.home().fromBackup()).isFalse();
      writeEvent(store, 1);
      counterAtBackup =
          server.execute("select written from " + sharedSettings.schema() + ".mosey_home");
      writeEvent(store, 2);
    }
    // Simulate restoring a dump that was taken while the node was running.
    updateHomeRows("written = " + counterAtBackup);
    try (NodeStore store = openNode("one")) {
      assertThat(store.home().fromBackup()).isTrue();
      assertThat(store.home().needsNewEpoch()).isTrue();
      writeEvent(store, 3);
    }
    try (NodeStore store = openNode("one")) {
      assertThat(store.home().fromBackup())
          .as("still marked after a crash before the epoch is raised")
          .isTrue();
      writeEvent(store, 4);
      store.home().onEpochRaised().run();
      writeEvent(store, 5);
    }
    try (NodeStore store = openNode("one")) {
      assertThat(store.home().fromBackup()).isFalse();
    }
    updateHomeRows("written = -1");
    try (NodeStore store = openNode("two")) {
      assertThat(store.home().fromBackup()).as("on a new data directory").isTrue();
    }
  }

  @Test
  void firstNodeToDetectRestoreMarksOtherHomes() throws SQLException {
    sharedSettings = server.freshSchema(LONG_TIMEOUT);
    NodeName beta = NodeName.of("beta");
    NodeName gamma = NodeName.of("gamma");
    for (NodeName name : List.of(ALPHA, beta, gamma)) {
      try (NodeStore store = openNode(name.value(), name)) {
        writeEvent(store, 1);
      }
    }
    // Simulate a restore, which rolls back all homes.
    updateHomeRows("written = 1");
    try (NodeStore store = openNode("alpha")) {
      assertThat(store.home().fromBackup()).isTrue();
    }
    try (NodeStore deputy = openNode("elsewhere", beta)) {
      assertThat(deputy.home().fromBackup()).isTrue();
      writeEvent(deputy, 2);
      deputy.home().onEpochRaised().run();
    }
    try (NodeStore store = openNode("gamma", gamma)) {
      assertThat(store.home().fromBackup()).isTrue();
    }
    try (NodeStore store = openNode("beta", beta)) {
      assertThat(store.home().fromBackup())
          .as("the deputy has written since the restore")
          .isFalse();
    }
  }

  @Test
  void doesNotMistakeTakeoverOrRecreationForRestore() throws SQLException {
    sharedSettings = server.freshSchema(LONG_TIMEOUT);
    for (int round = 1; round <= 3; round++) {
      for (String machine : List.of("one", "two", "two")) {
        try (NodeStore store = openNode(machine)) {
          assertThat(store.home().fromBackup()).as(machine + " in round " + round).isFalse();
          writeEvent(store, round);
          store.home().onEpochRaised().run();
        }
      }
    }
    // Once one machine has handled a restore, the other must not detect it again.
    updateHomeRows("written = 1");
    try (NodeStore store = openNode("one")) {
      assertThat(store.home().fromBackup()).isTrue();
      writeEvent(store, 4);
      store.home().onEpochRaised().run();
    }
    try (NodeStore store = openNode("two")) {
      assertThat(store.home().fromBackup()).isFalse();
    }
    server.execute("delete from " + sharedSettings.schema() + ".mosey_home");
    try (NodeStore store = openNode("one")) {
      assertThat(store.home().fromBackup()).isFalse();
    }
  }

  @Test
  void opensSchemaOfOlderVersion() throws SQLException {
    sharedSettings = server.freshSchema(LONG_TIMEOUT);
    try (NodeStore store = openNode("one")) {
      writeEvent(store, 1);
    }
    server.execute("alter table " + sharedSettings.schema() + ".mosey_home drop column written");
    try (NodeStore store = openNode("two")) {
      assertThat(scanNumbers(store.books(), 1, 9, false)).containsExactly(1L);
    }
  }

  @Test
  void findsOrphanedHomesAfterLeaseAndTakeoverDelay() throws Exception {
    sharedSettings = server.freshSchema(Duration.ofSeconds(1));
    NodeStore beta = openNode("one", NodeName.of("beta"));
    SharedDatabase partitionedDatabase = openDatabase();
    open(partitionedDatabase, "here");
    Await.until(
        LONG_TIMEOUT,
        "a lease renewal",
        () -> beta.shared().orElseThrow().orphanedHomes(Duration.ZERO).isEmpty());
    partitionedDatabase.close();
    while (beta.shared().orElseThrow().orphanedHomes(Duration.ZERO).isEmpty()) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(beta.shared().orElseThrow().orphanedHomes(Duration.ZERO)).containsExactly(ALPHA);
    assertThat(beta.shared().orElseThrow().orphanedHomes(Duration.ofMinutes(1))).isEmpty();
  }

  @Test
  void isolatesHomesInSameDatabase() {
    SharedDatabase database = openDatabase();
    PostgresStore alpha = open(database, "here");
    PostgresStore beta =
        PostgresStore.open(
            database,
            NodeName.of("beta"),
            new WriterLease.Candidate(NodeName.of("beta"), "there"),
            settings().books(),
            LONG_TIMEOUT,
            new Random(99));
    resources.add(beta);
    alpha.commit(event(1)).join();
    beta.commit(event(2)).join();
    assertThat(scanNumbers(alpha, 0, 10, false)).containsExactly(1L);
    assertThat(scanNumbers(beta, 0, 10, false)).containsExactly(2L);
    assertThat(beta.storeId()).isNotEqualTo(alpha.storeId());
  }
}
