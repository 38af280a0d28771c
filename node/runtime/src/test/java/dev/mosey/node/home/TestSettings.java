package dev.mosey.node.home;

import dev.mosey.node.config.HomeSettings;
import dev.mosey.node.store.HistoryStore;
import dev.mosey.node.store.HomeStore;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.user.Users;
import java.time.Duration;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/** Creates modified copies of a test home's settings and dependencies. */
record TestSettings(HomeSettings base) {
  static HomeSettings with(UnaryOperator<TestSettings> change) {
    return change.apply(new TestSettings(TestHome.SETTINGS)).base();
  }

  static HomeDependencies withHistory(HomeDependencies parts, Supplier<HistoryStore> history) {
    return changed(parts, parts.store(), history, parts.fetcher(), parts.dependencies());
  }

  static HomeDependencies withFetcher(HomeDependencies parts, BlobSource fetcher) {
    return changed(parts, parts.store(), parts.history(), fetcher, parts.dependencies());
  }

  static HomeDependencies withDependencies(
      HomeDependencies parts, RemoteDependencies dependencies) {
    return changed(parts, parts.store(), parts.history(), parts.fetcher(), dependencies);
  }

  static HomeDependencies withUsers(HomeDependencies parts, Users users) {
    return changed(
        parts, parts.store(), parts.history(), parts.fetcher(), parts.dependencies(), users);
  }

  /**
   * Marks the store as restored from a backup. {@code raised} runs when the home has raised its
   * epoch.
   */
  static HomeDependencies restored(HomeDependencies parts, Runnable raised) {
    HomeStore store = parts.store();
    HomeStore restored =
        new HomeStore(
            store.name(),
            store.storeId(),
            true,
            true,
            raised,
            store.wantedBy(),
            store.books(),
            store.output(),
            store.blobs(),
            store.guestBlobs(),
            store.settings());
    return changed(parts, restored, parts.history(), parts.fetcher(), parts.dependencies());
  }

  static HomeDependencies withResults(HomeDependencies parts, FinishedResults results) {
    return new HomeDependencies(
        parts.post(),
        parts.store(),
        parts.journalPlugin(),
        parts.snapshotPlugin(),
        parts.output(),
        parts.history(),
        parts.space(),
        parts.fetcher(),
        parts.dependencies(),
        results,
        parts.keptByOthers(),
        parts.settings(),
        parts.limits(),
        parts.leaseRules(),
        parts.rules(),
        parts.passing(),
        parts.wallClock(),
        parts.bootClock(),
        parts.broken(),
        parts.users());
  }

  private static HomeDependencies changed(
      HomeDependencies parts,
      HomeStore store,
      Supplier<HistoryStore> history,
      BlobSource fetcher,
      RemoteDependencies dependencies) {
    return changed(parts, store, history, fetcher, dependencies, parts.users());
  }

  private static HomeDependencies changed(
      HomeDependencies parts,
      HomeStore store,
      Supplier<HistoryStore> history,
      BlobSource fetcher,
      RemoteDependencies dependencies,
      Users users) {
    return new HomeDependencies(
        parts.post(),
        store,
        parts.journalPlugin(),
        parts.snapshotPlugin(),
        parts.output(),
        history,
        parts.space(),
        fetcher,
        dependencies,
        parts.results(),
        parts.keptByOthers(),
        parts.settings(),
        parts.limits(),
        parts.leaseRules(),
        parts.rules(),
        parts.passing(),
        parts.wallClock(),
        parts.bootClock(),
        parts.broken(),
        users);
  }

  TestSettings pendingMax(int max) {
    return changed(
        max, base.snapshotRecords(), base.pageMax(), base.sweepAfter(), base.withheldMax());
  }

  TestSettings snapshotRecords(int records) {
    return changed(
        base.pendingMax(), records, base.pageMax(), base.sweepAfter(), base.withheldMax());
  }

  TestSettings pageMax(int max) {
    return changed(
        base.pendingMax(), base.snapshotRecords(), max, base.sweepAfter(), base.withheldMax());
  }

  TestSettings sweepAfter(Duration life) {
    return changed(
        base.pendingMax(), base.snapshotRecords(), base.pageMax(), life, base.withheldMax());
  }

  /** Shortens the time that a report waits for output before it is processed without the exit. */
  TestSettings impatient() {
    Duration briefly = Duration.ofMillis(300);
    return changed(
        base.pendingMax(), base.snapshotRecords(), base.pageMax(), base.sweepAfter(), briefly);
  }

  private TestSettings changed(
      int pendingMax, int snapshotRecords, int pageMax, Duration sweepAfter, Duration withheldMax) {
    return new TestSettings(
        new HomeSettings(
            pendingMax,
            base.batchMax(),
            snapshotRecords,
            base.snapshotEvents(),
            base.tick(),
            base.reopenLeast(),
            base.reopenMost(),
            base.lagMax(),
            base.headsMax(),
            pageMax,
            base.outputPendingMax(),
            withheldMax,
            sweepAfter,
            base.filesKept(),
            base.notices()));
  }
}
