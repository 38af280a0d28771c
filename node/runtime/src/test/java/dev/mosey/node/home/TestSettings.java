package dev.mosey.node.home;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.home.output.FinishedResults;
import dev.mosey.node.store.HomeStore;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.user.Users;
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
    return copy(
        dependencies,
        dependencies.store(),
        history,
        dependencies.fetcher(),
        dependencies.remoteDependencies());
  }

  public static HomeDependencies withFetcher(HomeDependencies dependencies, BlobSource fetcher) {
    return copy(
        dependencies,
        dependencies.store(),
        dependencies.history(),
        fetcher,
        dependencies.remoteDependencies());
  }

  static HomeDependencies withRemoteDependencies(
      HomeDependencies dependencies, RemoteDependencies remoteDependencies) {
    return copy(
        dependencies,
        dependencies.store(),
        dependencies.history(),
        dependencies.fetcher(),
        remoteDependencies);
  }

  static HomeDependencies withUsers(HomeDependencies dependencies, Users users) {
    return copy(
        dependencies,
        dependencies.store(),
        dependencies.history(),
        dependencies.fetcher(),
        dependencies.remoteDependencies(),
        users);
  }

  /**
   * Marks the store as restored from a backup. {@code onEpochRaised} runs when the home has raised
   * its epoch.
   */
  static HomeDependencies withRestoredStore(HomeDependencies dependencies, Runnable onEpochRaised) {
    HomeStore store = dependencies.store();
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
    return copy(
        dependencies,
        restoredStore,
        dependencies.history(),
        dependencies.fetcher(),
        dependencies.remoteDependencies());
  }

  public static HomeDependencies withResults(
      HomeDependencies dependencies, FinishedResults results) {
    return new HomeDependencies(
        dependencies.transport(),
        dependencies.store(),
        dependencies.journalPlugin(),
        dependencies.snapshotPlugin(),
        dependencies.output(),
        dependencies.history(),
        dependencies.diskSpace(),
        dependencies.fetcher(),
        dependencies.remoteDependencies(),
        results,
        dependencies.pinnedBlobs(),
        dependencies.settings(),
        dependencies.limits(),
        dependencies.leaseRules(),
        dependencies.rules(),
        dependencies.effectHook(),
        dependencies.wallClock(),
        dependencies.bootClock(),
        dependencies.onFatalError(),
        dependencies.users());
  }

  private static HomeDependencies copy(
      HomeDependencies dependencies,
      HomeStore store,
      Supplier<HistoryStore> history,
      BlobSource fetcher,
      RemoteDependencies remoteDependencies) {
    return copy(dependencies, store, history, fetcher, remoteDependencies, dependencies.users());
  }

  private static HomeDependencies copy(
      HomeDependencies dependencies,
      HomeStore store,
      Supplier<HistoryStore> history,
      BlobSource fetcher,
      RemoteDependencies remoteDependencies,
      Users users) {
    return new HomeDependencies(
        dependencies.transport(),
        store,
        dependencies.journalPlugin(),
        dependencies.snapshotPlugin(),
        dependencies.output(),
        history,
        dependencies.diskSpace(),
        fetcher,
        remoteDependencies,
        dependencies.results(),
        dependencies.pinnedBlobs(),
        dependencies.settings(),
        dependencies.limits(),
        dependencies.leaseRules(),
        dependencies.rules(),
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
