package dev.mosey.node.home;

import dev.mosey.node.cluster.StatusQueries;
import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.policy.home.HomeLinks;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * A read replica of the job records that follows committed writes. Queries run here, so that long
 * listings and slow writes do not block each other.
 */
final class BooksReplica {
  /** The messages that the home sends to the replica, in order of occurrence. */
  sealed interface Command {}

  /** The job records were opened. The replica takes ownership of these copies. */
  record Opened(Books books, HomeLinks links, SortedMap<Long, List<HistoryRow>> unprojectedRows)
      implements Command {}

  /**
   * A batch was committed.
   *
   * @param sequenceNumber the sequence number of the batch's journal record
   * @param rows the rows that are not yet in the history
   */
  record Written(List<BooksEvent> events, long sequenceNumber, List<HistoryRow> rows)
      implements Command {}

  /** A copy of the latest host state and fair-share usage. */
  record HostsUpdated(HomeLinks links, Map<String, Double> shares) implements Command {}

  /** The history now covers all journal records up to this one. */
  record Projected(long sequenceNumber) implements Command {}

  /** New output of these tasks is available. */
  record OutputWritten(Set<ProcessId> processIds) implements Command {}

  /** A query to run against the replica. */
  record Query(Home.Read<?> read) implements Command {}

  /** A request to be notified of the next change of a task. */
  record Watch(Home.NextChange request) implements Command {}

  /**
   * A pending watch request.
   *
   * @param initialState the task's state and host at the time of the request; null for a busy array
   */
  private record Watcher(Home.NextChange request, String initialState) {
    long job() {
      return request.processId().job();
    }
  }

  private static final int BUSY_PENDING_MIN = 100;
  private static final int BUSY_PLACED_MIN = 16;

  private final HomeDependencies dependencies;
  private final List<Command> deferredRequests = new ArrayList<>();
  private List<Watcher> watchers = new ArrayList<>();
  private Books books;
  private HomeLinks links;
  private TreeMap<Long, List<HistoryRow>> unprojectedRows = new TreeMap<>();
  private Map<String, Double> shares = Map.of();

  private BooksReplica(HomeDependencies dependencies) {

    this.dependencies = dependencies;
  }

  /** Creates the replica, which defers all requests until the job records are opened. */
  static Behavior<Command> create(HomeDependencies dependencies) {
    return Behaviors.setup(context -> {
      BooksReplica replica = new BooksReplica(dependencies);
      return Behaviors.receive(Command.class).onAnyMessage(replica::receive).build();
    });
  }

  private Behavior<Command> receive(Command command) {
    switch (command) {
      case Opened opened -> {
        books = opened.books;
        links = opened.links;
        unprojectedRows = new TreeMap<>(opened.unprojectedRows);
        notifyWatchers(Set.of());
        deferredRequests.forEach(this::receive);
        deferredRequests.clear();
      }
      case Written batch -> onWritten(batch);
      case HostsUpdated update -> {
        links = update.links;
        shares = update.shares;
        updateTime();
        notifyWatchers(Set.of());
      }
      case Projected(var sequenceNumber) -> {
        SortedMap<Long, List<HistoryRow>> projectedRows =
            unprojectedRows.headMap(sequenceNumber + 1);
        Set<Long> jobs = new HashSet<>();
        projectedRows.values().forEach(rows -> rows.forEach(row -> jobs.add(row.id().job())));
        projectedRows.clear();
        notifyWatchers(jobs);
      }
      case OutputWritten(var processIds) -> {
        Set<Long> jobs = new HashSet<>();
        processIds.forEach(processId -> jobs.add(processId.job()));
        notifyWatchers(jobs);
      }
      case Query query when books == null -> deferredRequests.add(query);
      case Watch watch when books == null -> deferredRequests.add(watch);
      case Query(var read) -> runQuery(read);
      case Watch(var request) when !request.processId().home().equals(books.home()) ->
          request.changed().cancel(false);
      case Watch(var request) ->
          watchers.add(
              new Watcher(
                  request,
                  isBusyArray(request.processId())
                      ? null
                      : stateAndHost(view(), request.processId())));
    }
    return Behaviors.same();
  }

  private void onWritten(Written batch) {
    Set<Long> jobs = new HashSet<>();
    for (BooksEvent event : batch.events) {
      books.apply(event);
      jobs.add(event.job());
    }
    updateTime();
    if (!batch.rows.isEmpty()) {
      unprojectedRows.put(batch.sequenceNumber, batch.rows);
    }
    notifyWatchers(jobs);
  }

  private void updateTime() {
    if (books != null) {
      books.advanceTime(dependencies.now().epochMillis());
    }
  }

  private HomeView view() {
    return new HomeView(books, links, unprojectedRows, shares, dependencies);
  }

  private <T> void runQuery(Home.Read<T> read) {
    StatusQueries.answer(read.replyTo(), () -> read.query().apply(view()));
  }

  /** Notifies the watchers of the given jobs, and those whose task has changed state or host. */
  private void notifyWatchers(Set<Long> jobs) {
    if (watchers.isEmpty()) {
      return;
    }
    HomeView view = view();
    List<Watcher> remaining = new ArrayList<>();
    for (Watcher watcher : watchers) {
      if (watcher.request.changed().isDone()) {
        continue;
      }
      ProcessId id = watcher.request.processId();
      boolean isUnchanged =
          watcher.initialState == null
              ? isBusyArray(id)
              : !jobs.contains(watcher.job())
                  && watcher.initialState.equals(stateAndHost(view, id));
      if (isUnchanged) {
        remaining.add(watcher);
      } else {
        watcher.request.changed().complete(null);
      }
    }
    watchers = remaining;
  }

  /**
   * True for a whole array that is running and far from its end. It changes with every write, and
   * its view is expensive, so its watchers are left to their periodic check.
   */
  private boolean isBusyArray(ProcessId id) {
    Job job = id.isElement() ? null : books.job(id.job());
    return job != null
        && job.waiting().size() >= BUSY_PENDING_MIN
        && job.placedCount() >= BUSY_PLACED_MIN;
  }

  private static String stateAndHost(HomeView view, ProcessId processId) {
    return view.find(processId.job(), processId.task())
        .map(job -> job.state() + " " + job.host())
        .orElse("");
  }
}
