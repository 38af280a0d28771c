package dev.mosey.node.store;

import static dev.mosey.node.store.Fixtures.ALPHA;
import static dev.mosey.node.store.Fixtures.process;
import static dev.mosey.node.store.Fixtures.settings;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.Commit.Family;
import dev.mosey.node.testcluster.Await;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the shared store against a real PostgreSQL server. */
class PostgresStoreTest {
  private static final Duration LONG = Duration.ofSeconds(60);
  private static final byte[] PREFIX = RowKeys.prefix("home-alpha");

  private static PostgresServer server;

  @TempDir Path directory;
  private final List<AutoCloseable> opened = new ArrayList<>();
  private SharedSettings shared;

  @BeforeAll
  static void start() throws IOException {
    server = PostgresServer.start();
  }

  @AfterAll
  static void stop() throws IOException {
    if (server != null) {
      server.close();
    }
  }

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable each : opened.reversed()) {
      each.close();
    }
  }

  private SharedDatabase database() {
    if (shared == null) {
      shared = server.freshSchema(LONG);
    }
    SharedDatabase database = SharedDatabase.open(shared);
    opened.add(database);
    return database;
  }

  private PostgresStore open(SharedDatabase database, String holder) {
    return open(database, holder, LONG);
  }

  private PostgresStore open(SharedDatabase database, String holder, Duration patience) {
    return openAs(database, new WriterLease.Opener(ALPHA, holder), patience);
  }

  private PostgresStore openAs(
      SharedDatabase database, WriterLease.Opener opener, Duration patience) {
    PostgresStore store =
        PostgresStore.open(
            database, ALPHA, opener, settings().books(), patience, new Random(opened.size()));
    opened.add(store);
    return store;
  }

  private static Commit event(long number) {
    return new Commit()
        .put(Family.EVENTS, RowKeys.numbered(PREFIX, number), ("event " + number).getBytes(UTF_8));
  }

  private static List<Long> numbers(BooksStore store, long from, long to, boolean down) {
    List<Long> numbers = new ArrayList<>();
    byte[] first = RowKeys.numbered(PREFIX, from);
    byte[] end = RowKeys.numbered(PREFIX, to);
    if (down) {
      store.scanDown(Family.EVENTS, first, end, (key, value) -> numbers.add(RowKeys.number(key)));
    } else {
      store.scan(Family.EVENTS, first, end, (key, value) -> numbers.add(RowKeys.number(key)));
    }
    return numbers;
  }

  @Test
  void findsAgainWhatWasCommittedOverManyPages() {
    SharedDatabase database = database();
    try (PostgresStore store = open(database, "here")) {
      List<CompletableFuture<Void>> all = new ArrayList<>();
      for (int i = 1; i <= 2000; i++) {
        all.add(store.commit(event(i)));
      }
      all.add(
          store.commit(
              new Commit()
                  .deleteRange(
                      Family.EVENTS, RowKeys.numbered(PREFIX, 2), RowKeys.numbered(PREFIX, 4))
                  .delete(Family.EVENTS, RowKeys.numbered(PREFIX, 10))
                  .put(Family.EVENTS, RowKeys.numbered(PREFIX, 5), "another".getBytes(UTF_8))));
      all.forEach(CompletableFuture::join);
    }
    PostgresStore store = open(database, "here");
    List<Long> expected =
        LongStream.rangeClosed(1, 2000)
            .filter(number -> number != 2 && number != 3 && number != 10)
            .boxed()
            .toList();
    assertThat(numbers(store, 0, 5000, false)).isEqualTo(expected);
    assertThat(numbers(store, 0, 5000, true)).isEqualTo(expected.reversed());
    assertThat(numbers(store, 4, 6, true)).containsExactly(5L, 4L);
    assertThat(store.get(Family.EVENTS, RowKeys.numbered(PREFIX, 5)))
        .hasValueSatisfying(value -> assertThat(value).asString(UTF_8).isEqualTo("another"));
    assertThat(store.get(Family.EVENTS, RowKeys.numbered(PREFIX, 3))).isEmpty();
    assertThat(store.get(Family.HISTORY, RowKeys.numbered(PREFIX, 5))).isEmpty();
  }

  @Test
  void ofTwoOpenersTheOldOnesNextWriteIsRefusedAndNotWritten() {
    SharedDatabase database = database();
    PostgresStore old = open(database, "here");
    old.commit(event(1)).join();
    PostgresStore young = open(database, "here");
    assertThat(young.fence()).isEqualTo(old.fence() + 1);
    assertThat(young.storeId()).isEqualTo(old.storeId());
    assertThatThrownBy(() -> old.commit(event(2)).join())
        .hasCauseInstanceOf(StoreException.class)
        .hasMessageContaining("the job records of alpha were taken over by another daemon");
    assertThat(old.broken().join().kind()).isEqualTo(StoreException.Kind.FENCED);
    assertThat(old.holdsRight()).isFalse();
    Await.until(LONG, "the writer lease", young::holdsRight);
    young.commit(event(3)).join();
    assertThat(numbers(young, 0, 10, false)).containsExactly(1L, 3L);
  }

  @Test
  void anIdleOpenerLearnsFromItsRenewalThatItIsFenced() {
    shared = server.freshSchema(Duration.ofSeconds(1));
    SharedDatabase database = database();
    PostgresStore old = open(database, "here");
    open(database, "here");
    assertThat(old.broken()).succeedsWithin(LONG);
    assertThat(old.holdsRight()).isFalse();
  }

  @Test
  void booksThatSomebodyKeepsAreRefusedUntilTheyAreGivenBack() {
    shared = server.freshSchema(LONG);
    SharedDatabase database = database();
    PostgresStore first = open(database, "here");
    assertThatThrownBy(() -> open(database, "there", Duration.ofMillis(300)))
        .isInstanceOf(StoreException.class)
        .hasMessage("the job records of alpha are in use by node alpha");
    assertThat(first.holdsRight()).isTrue();
    first.commit(event(1)).join();
    first.close();
    assertThat(first.holdsRight()).isFalse();
    assertThat(numbers(open(database, "there"), 0, 10, false)).containsExactly(1L);
  }

  @Test
  void anIdleOpenerRenewsItsRight() throws SQLException {
    shared = server.freshSchema(Duration.ofSeconds(1));
    PostgresStore store = open(database(), "here");
    String from = " from " + shared.schema() + ".mosey_home";
    String first = server.ask("select right_until" + from);
    String later = "select right_until > timestamptz '" + first + "' + interval '1 s'" + from;
    while (!"t".equals(server.ask(later)) || !store.holdsRight()) {
      LockSupport.parkNanos(50_000_000);
    }
  }

  @Test
  void anOpenerWithoutTheDatabaseHasNoRightAnyMoreWhenTheNextOneOpens() {
    shared = server.freshSchema(Duration.ofSeconds(1));
    SharedDatabase cutOff = database();
    PostgresStore old = open(cutOff, "here");
    Await.until(LONG, "the writer lease", old::holdsRight);
    cutOff.close();
    PostgresStore young = open(database(), "there");
    assertThat(old.holdsRight()).isFalse();
    Await.until(LONG, "the writer lease", young::holdsRight);
  }

  @Test
  void whileTheServerCrashesAndStartsAgainWritesWaitAndNoneThatWasAnsweredIsLost()
      throws Exception {
    PostgresStore store = open(database(), "here");
    List<Long> acknowledged = new ArrayList<>();
    AtomicBoolean enough = new AtomicBoolean();
    CompletableFuture<Void> writing =
        CompletableFuture.runAsync(
            () -> {
              for (long number = 1; !enough.get(); number++) {
                store.commit(event(number)).join();
                synchronized (acknowledged) {
                  acknowledged.add(number);
                  acknowledged.notifyAll();
                }
              }
            });
    for (int crashes = 0; crashes < 2; crashes++) {
      awaitMore(acknowledged, 100);
      server.crash();
      assertThat(server.startAgain()).isZero();
    }
    awaitMore(acknowledged, 100);
    enough.set(true);
    writing.join();
    assertThat(store.broken()).isNotDone();
    assertThat(numbers(store, 0, Long.MAX_VALUE - 1, false)).containsAll(acknowledged);
  }

  private static void awaitMore(List<Long> acknowledged, int more) throws InterruptedException {
    synchronized (acknowledged) {
      int wanted = acknowledged.size() + more;
      while (acknowledged.size() < wanted) {
        acknowledged.wait();
      }
    }
  }

  @Test
  void opensWhereverItsFirstConnectionBreaks() throws IOException, SQLException {
    int request = 0;
    boolean broke = true;
    while (broke) {
      request++;
      try (BreakingRelay relay = new BreakingRelay(server.port(), request)) {
        SharedSettings through = server.freshSchemaThrough(relay.port(), LONG);
        SharedDatabase.open(through).close();
        broke = relay.hasBroken();
        assertThat(server.ask("select count(*) from " + through.schema() + ".mosey_entry"))
            .isEqualTo("0");
      }
    }
    assertThat(request).as("requests needed to open the database").isGreaterThan(10);
  }

  @Test
  void aDatabaseThatDoesNotSyncIsRefused() throws SQLException {
    server.ask("alter system set full_page_writes = off");
    server.ask("select pg_reload_conf()");
    try {
      awaitSetting("off");
      assertThatThrownBy(this::database)
          .isInstanceOf(StoreException.class)
          .hasMessageContaining("is not crash-safe");
    } finally {
      server.ask("alter system reset full_page_writes");
      server.ask("select pg_reload_conf()");
      awaitSetting("on");
    }
  }

  private static void awaitSetting(String wanted) throws SQLException {
    while (!wanted.equals(server.ask("show full_page_writes"))) {
      LockSupport.parkNanos(1_000_000);
    }
  }

  @Test
  void aChangedByteIsFoundAndNamed() throws SQLException {
    PostgresStore store = open(database(), "here");
    store.commit(event(1)).join();
    server.ask("update " + shared.schema() + ".mosey_entry set value = set_byte(value, 6, 0)");
    assertThatThrownBy(() -> store.get(Family.EVENTS, RowKeys.numbered(PREFIX, 1)))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("corrupt record in the job records of alpha");
  }

  private NodeStore node(String machine) {
    return node(machine, ALPHA);
  }

  private NodeStore node(String machine, NodeName name) {
    Path path = directory.resolve(machine);
    NodeStore store = Fixtures.openShared(path, name, shared, "output.segment = 2048");
    opened.add(store);
    return store;
  }

  @Test
  void anotherMachineFindsOutputBlobsAndHistory() throws IOException {
    shared = server.freshSchema(LONG);
    byte[] image = new byte[700_000];
    new Random(3).nextBytes(image);
    Blob blob;
    try (NodeStore store = node("one")) {
      for (int i = 0; i < 100; i++) {
        byte[] line = "line %03d of a long output\n".formatted(i).getBytes(UTF_8);
        store.output().append(process(1), 1, OutputStore.STDOUT, (long) i * line.length, line);
        if (i % 10 == 0) {
          store.output().sync();
        }
      }
      blob = store.blobs().put(image);
      HistoryStore.Entry entry = new HistoryStore.Entry(process(1), 5, "ended".getBytes(UTF_8));
      store.history().put(List.of(entry), 9, true).join();
    }
    NodeStore store = node("two");
    assertThat(store.home().storeId()).isNotEqualTo(store.directory().identity().storeId());
    OutputStore.Chunk output = store.output().read(process(1), OutputStore.STDOUT, 0, 1 << 20);
    assertThat(output.bytes())
        .asString(UTF_8)
        .startsWith("line 000")
        .endsWith("line 099 of a long output\n");
    assertThat(store.output().processes()).containsExactly(process(1));
    assertThat(store.history().get(process(1))).isPresent();
    assertThat(store.history().position()).isEqualTo(9);
    try (InputStream in = store.blobs().open(blob.sha256())) {
      assertThat(in.readAllBytes()).isEqualTo(image);
    }
    store.blobs().sweep(Set.of(), store.blobs().generation());
    assertThat(store.blobs().has(blob.sha256())).isFalse();
    assertThat(store.blobs().bytes()).isZero();
  }

  @Test
  void whatGuestsPutStaysOnTheNodeUntilTheHomeWantsIt() {
    shared = server.freshSchema(LONG);
    NodeStore store = node("one");
    Blob blob = store.home().guestBlobs().put("an image".getBytes(UTF_8));
    assertThat(store.blobs().has(blob.sha256())).isFalse();
    assertThat(store.home().guestBlobs().has(blob.sha256())).isTrue();
    assertThat(store.blobs().obtain(blob.sha256())).isTrue();
    assertThat(store.blobs().list()).containsExactly(blob);
  }

  @Test
  void outputOfAnOpenerThatWasReplacedIsRefused() {
    shared = server.freshSchema(LONG);
    NodeStore old = node("one");
    old.output().append(process(1), 1, OutputStore.STDOUT, 0, "kept".getBytes(UTF_8));
    old.output().sync();
    open(database(), holderOf(shared));
    old.output().append(process(1), 1, OutputStore.STDOUT, 4, "lost".getBytes(UTF_8));
    assertThatThrownBy(() -> old.output().sync())
        .hasMessageContaining("taken over by another daemon");
  }

  private static String holderOf(SharedSettings shared) {
    try {
      return server.ask("select holder from " + shared.schema() + ".mosey_home");
    } catch (SQLException e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void aDeputyIsToldThatTheHomesOwnNodeWantsTheBooksAndNoOtherDeputyAsks() {
    // The lease is long enough that a busy machine does not make the deputy miss a renewal.
    shared = server.freshSchema(Duration.ofSeconds(4));
    SharedDatabase database = database();
    NodeName beta = NodeName.of("beta");
    PostgresStore deputy = openAs(database, new WriterLease.Opener(beta, "there", false, 0), LONG);
    WriterLease.Opener another = new WriterLease.Opener(NodeName.of("gamma"), "yonder", false, 0);
    assertThatThrownBy(() -> openAs(database, another, Duration.ofMillis(1500)))
        .hasMessage("the job records of alpha are in use by node beta");
    deputy.commit(event(1)).join();
    assertThat(deputy.wantedBy()).isEmpty();

    CompletableFuture<PostgresStore> coming =
        CompletableFuture.supplyAsync(() -> open(database, "here"));
    while (deputy.wantedBy().isEmpty() && !coming.isDone()) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(deputy.wantedBy()).isEqualTo("alpha");
    deputy.close();
    assertThat(coming.join().newEpoch()).isTrue();
  }

  @Test
  void sessionsGrowOverAllMachinesThatBearTheName() {
    SharedDatabase database = database();
    PostgresStore first = openAs(database, new WriterLease.Opener(ALPHA, "here", true, 57), LONG);
    first.close();
    PostgresStore second = openAs(database, new WriterLease.Opener(ALPHA, "there", true, 1), LONG);
    assertThat(second.session()).isGreaterThan(first.session());
    assertThat(first.session()).isGreaterThan(57);
    second.close();
    try (NodeStore store = node("three")) {
      assertThat(store.directory().identity().session()).isGreaterThan(second.session());
    }
  }

  private void setHomes(String change) throws SQLException {
    server.ask("update " + shared.schema() + ".mosey_home set " + change);
  }

  private void writes(NodeStore store, long number) {
    store.books().commit(event(number)).join();
  }

  @Test
  void aNodeNoticesThatTheDatabaseWasBroughtBackFromABackup() throws SQLException {
    shared = server.freshSchema(LONG);
    String backup;
    try (NodeStore store = node("one")) {
      assertThat(store.home().fromBackup()).isFalse();
      writes(store, 1);
      backup = server.ask("select written from " + shared.schema() + ".mosey_home");
      writes(store, 2);
    }
    // Simulate restoring a dump that was taken while the node was running.
    setHomes("written = " + backup);
    try (NodeStore store = node("one")) {
      assertThat(store.home().fromBackup()).isTrue();
      assertThat(store.home().newEpoch()).isTrue();
      writes(store, 3);
    }
    try (NodeStore store = node("one")) {
      assertThat(store.home().fromBackup())
          .as("still marked after a crash before the epoch is raised")
          .isTrue();
      writes(store, 4);
      store.home().epochRaised().run();
      writes(store, 5);
    }
    try (NodeStore store = node("one")) {
      assertThat(store.home().fromBackup()).isFalse();
    }
    setHomes("written = -1");
    try (NodeStore store = node("two")) {
      assertThat(store.home().fromBackup()).as("on a new data directory").isTrue();
    }
  }

  @Test
  void theFirstNodeThatNoticesABackupTellsWhoeverOpensOtherBooks() throws SQLException {
    shared = server.freshSchema(LONG);
    NodeName beta = NodeName.of("beta");
    NodeName gamma = NodeName.of("gamma");
    for (NodeName name : List.of(ALPHA, beta, gamma)) {
      try (NodeStore store = node(name.value(), name)) {
        writes(store, 1);
      }
    }
    // Simulate a restore, which rolls back all homes.
    setHomes("written = 1");
    try (NodeStore store = node("alpha")) {
      assertThat(store.home().fromBackup()).isTrue();
    }
    try (NodeStore deputy = node("elsewhere", beta)) {
      assertThat(deputy.home().fromBackup()).isTrue();
      writes(deputy, 2);
      deputy.home().epochRaised().run();
    }
    try (NodeStore store = node("gamma", gamma)) {
      assertThat(store.home().fromBackup()).isTrue();
    }
    try (NodeStore store = node("beta", beta)) {
      assertThat(store.home().fromBackup())
          .as("the deputy has written since the restore")
          .isFalse();
    }
  }

  @Test
  void booksThatOthersHadOrThatWereBegunAnewAreNotTakenForABackup() throws SQLException {
    shared = server.freshSchema(LONG);
    for (int turn = 1; turn <= 3; turn++) {
      for (String machine : List.of("one", "two", "two")) {
        try (NodeStore store = node(machine)) {
          assertThat(store.home().fromBackup()).as(machine + " in round " + turn).isFalse();
          writes(store, turn);
          store.home().epochRaised().run();
        }
      }
    }
    // Once one machine has handled a restore, the other must not detect it again.
    setHomes("written = 1");
    try (NodeStore store = node("one")) {
      assertThat(store.home().fromBackup()).isTrue();
      writes(store, 4);
      store.home().epochRaised().run();
    }
    try (NodeStore store = node("two")) {
      assertThat(store.home().fromBackup()).isFalse();
    }
    server.ask("delete from " + shared.schema() + ".mosey_home");
    try (NodeStore store = node("one")) {
      assertThat(store.home().fromBackup()).isFalse();
    }
  }

  @Test
  void theTablesOfAnOlderVersionAreUsedOn() throws SQLException {
    shared = server.freshSchema(LONG);
    try (NodeStore store = node("one")) {
      writes(store, 1);
    }
    server.ask("alter table " + shared.schema() + ".mosey_home drop column written");
    try (NodeStore store = node("two")) {
      assertThat(numbers(store.books(), 1, 9, false)).containsExactly(1L);
    }
  }

  @Test
  void homesWithoutASignOfLifeAreFoundAfterTheirRightAndTheTimeToWait() throws Exception {
    shared = server.freshSchema(Duration.ofSeconds(1));
    NodeStore beta = node("one", NodeName.of("beta"));
    SharedDatabase cutOff = database();
    open(cutOff, "here");
    Await.until(
        LONG,
        "a lease renewal",
        () -> beta.shared().orElseThrow().orphans(Duration.ZERO).isEmpty());
    cutOff.close();
    while (beta.shared().orElseThrow().orphans(Duration.ZERO).isEmpty()) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(beta.shared().orElseThrow().orphans(Duration.ZERO)).containsExactly(ALPHA);
    assertThat(beta.shared().orElseThrow().orphans(Duration.ofMinutes(1))).isEmpty();
  }

  @Test
  void homesOfOneDatabaseDoNotSeeEachOther() {
    SharedDatabase database = database();
    PostgresStore alpha = open(database, "here");
    PostgresStore beta =
        PostgresStore.open(
            database,
            NodeName.of("beta"),
            new WriterLease.Opener(NodeName.of("beta"), "there"),
            settings().books(),
            LONG,
            new Random(99));
    opened.add(beta);
    alpha.commit(event(1)).join();
    beta.commit(event(2)).join();
    assertThat(numbers(alpha, 0, 10, false)).containsExactly(1L);
    assertThat(numbers(beta, 0, 10, false)).containsExactly(2L);
    assertThat(beta.storeId()).isNotEqualTo(alpha.storeId());
  }
}
