package dev.mosey.node.home;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.home.HomeDependencies.Peers;
import dev.mosey.node.home.HomeDependencies.Rules;
import dev.mosey.node.home.HomeDependencies.Storage;
import dev.mosey.node.home.output.FinishedResults;
import dev.mosey.node.store.HomeStore;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.user.Users;
import dev.mosey.policy.home.books.BooksLimits;
import java.time.Duration;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/** Creates modified copies of a test home's settings and dependencies. */
public record TestSettings(HomeSettings base) {
  public static HomeSettings with(UnaryOperator<TestSettings> customizer) {
    return customizer.apply(new TestSettings(TestHome.SETTINGS)).base();
  }

  static HomeDependencies withHistory(
      HomeDependencies dependencies, Supplier<HistoryStore> history) {
    Storage storage = dependencies.storage();
    return withStores(dependencies, storage.store(), storage.output(), history);
  }

  static HomeDependencies withOutput(HomeDependencies dependencies, OutputStore output) {
    Storage storage = dependencies.storage();
    return withStores(dependencies, storage.store(), output, storage.history());
  }

  public static HomeDependencies withFetcher(HomeDependencies dependencies, BlobSource fetcher) {
    Peers peers = dependencies.peers();
    return withPeers(
        dependencies,
        new Peers(fetcher, peers.remoteDependencies(), peers.singletons(), peers.results()));
  }

  static HomeDependencies withRemoteDependencies(
      HomeDependencies dependencies, RemoteDependencies remoteDependencies) {
    Peers peers = dependencies.peers();
    return withPeers(
        dependencies,
        new Peers(peers.fetcher(), remoteDependencies, peers.singletons(), peers.results()));
  }

  public static HomeDependencies withResults(
      HomeDependencies dependencies, FinishedResults results) {
    Peers peers = dependencies.peers();
    return withPeers(
        dependencies,
        new Peers(peers.fetcher(), peers.remoteDependencies(), peers.singletons(), results));
  }

  static HomeDependencies withLimits(HomeDependencies dependencies, BooksLimits limits) {
    Rules rules = dependencies.rules();
    return copy(
        dependencies,
        dependencies.storage(),
        dependencies.peers(),
        new Rules(limits, rules.lease(), rules.safety()),
        dependencies.users());
  }

  static HomeDependencies withUsers(HomeDependencies dependencies, Users users) {
    return copy(
        dependencies, dependencies.storage(), dependencies.peers(), dependencies.rules(), users);
  }

  /**
   * Marks the store as restored from a backup. {@code onEpochRaised} runs when the home has raised
   * its epoch.
   */
  static HomeDependencies withRestoredStore(HomeDependencies dependencies, Runnable onEpochRaised) {
    Storage storage = dependencies.storage();
    HomeStore store = storage.store();
    HomeStore restoredStore =
        new HomeStore(
            store.name(),
            store.storeId(),
            true,
            true,
            onEpochRaised,
            store.requestedBy(),
            store.books(),
            store.output(),
            store.blobs(),
            store.guestBlobs(),
            store.settings());
    return withStores(dependencies, restoredStore, storage.output(), storage.history());
  }

  private static HomeDependencies withStores(
      HomeDependencies dependencies,
      HomeStore store,
      OutputStore output,
      Supplier<HistoryStore> history) {
    Storage old = dependencies.storage();
    Storage storage =
        new Storage(
            store, old.journalPlugin(), output, history, old.diskSpace(), old.pinnedBlobs());
    return copy(
        dependencies, storage, dependencies.peers(), dependencies.rules(), dependencies.users());
  }

  private static HomeDependencies withPeers(HomeDependencies dependencies, Peers peers) {
    return copy(
        dependencies, dependencies.storage(), peers, dependencies.rules(), dependencies.users());
  }

  private static HomeDependencies copy(
      HomeDependencies dependencies, Storage storage, Peers peers, Rules rules, Users users) {
    return new HomeDependencies(
        dependencies.transport(),
        storage,
        peers,
        dependencies.settings(),
        rules,
        dependencies.effectHook(),
        dependencies.wallClock(),
        dependencies.bootClock(),
        dependencies.onFatalError(),
        users);
  }

  TestSettings pendingMax(int max) {
    return copy(
        max, base.snapshotRecords(), base.pageMax(), base.sweepAfter(), base.exitDeferralMax());
  }

  public TestSettings snapshotRecords(int records) {
    return copy(
        base.pendingMax(), records, base.pageMax(), base.sweepAfter(), base.exitDeferralMax());
  }

  TestSettings pageMax(int max) {
    return copy(
        base.pendingMax(), base.snapshotRecords(), max, base.sweepAfter(), base.exitDeferralMax());
  }

  TestSettings sweepAfter(Duration age) {
    return copy(
        base.pendingMax(), base.snapshotRecords(), base.pageMax(), age, base.exitDeferralMax());
  }

  /** Shortens the time that a report waits for output before it is processed without the exit. */
  public TestSettings shortExitDeferral() {
    Duration deferralMax = Duration.ofMillis(300);
    return copy(
        base.pendingMax(), base.snapshotRecords(), base.pageMax(), base.sweepAfter(), deferralMax);
  }

  private TestSettings copy(
      int pendingMax, int snapshotRecords, int pageMax, Duration sweepAfter, Duration deferralMax) {
    return new TestSettings(
        new HomeSettings(
            pendingMax,
            base.batchMax(),
            snapshotRecords,
            base.snapshotEvents(),
            base.tick(),
            base.reopenBackoffMin(),
            base.reopenBackoffMax(),
            base.historyLagMax(),
            base.queueHeadsMax(),
            pageMax,
            base.outputPendingMax(),
            deferralMax,
            sweepAfter,
            base.fileRetention(),
            base.notifications()));
  }
}
