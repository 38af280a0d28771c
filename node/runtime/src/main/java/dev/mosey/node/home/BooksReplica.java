package dev.mosey.node.home;

import dev.mosey.policy.home.Books;
import dev.mosey.policy.home.HomeLinks;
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
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * A read replica of the job records that follows committed writes. Queries run here, so that long
 * listings and slow writes do not block each other.
 */
final class BooksReplica {
  /** The messages that the home sends to the replica, in order of occurrence. */
  sealed interface Command {}

  /** The job records were opened. The replica takes ownership of these copies. */
  record Opened(Books books, HomeLinks links, SortedMap<Long, List<HistoryRow>> unprojected)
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
  record Heard(HomeLinks links, Map<String, Double> shares) implements Command {}

  /** The history now covers all journal records up to this one. */
  record Projected(long sequenceNumber) implements Command {}

  /** New output of these tasks is available. */
  record Wrote(Set<ProcessId> processes) implements Command {}

  /** A query to run against the replica. */
  record Look(Home.Read<?> read) implements Command {}

  /** A request to be notified of the next change of a task. */
  record Watch(Home.NextChange wish) implements Command {}

  /** A pending watch request, with the task's state and host at the time of the request. */
  private record Watcher(Home.NextChange wish, String seen) {
    long job() {
      return wish.process().job();
    }
  }

  private final ActorContext<Command> context;
  private final HomeDependencies parts;
  private final List<Command> beforeOpening = new ArrayList<>();
  private List<Watcher> watchers = new ArrayList<>();
  private Books books;
  private HomeLinks links;
  private TreeMap<Long, List<HistoryRow>> unprojected = new TreeMap<>();
  private Map<String, Double> shares = Map.of();

  private BooksReplica(ActorContext<Command> context, HomeDependencies parts) {
    this.context = context;
    this.parts = parts;
  }

  /** Creates the replica, which defers all requests until the job records are opened. */
  static Behavior<Command> create(HomeDependencies parts) {
    return Behaviors.setup(
        context -> {
          BooksReplica replica = new BooksReplica(context, parts);
          return Behaviors.receive(Command.class).onAnyMessage(replica::receive).build();
        });
  }

  private Behavior<Command> receive(Command command) {
    switch (command) {
      case Opened opened -> {
        books = opened.books;
        links = opened.links;
        unprojected = new TreeMap<>(opened.unprojected);
        changed(Set.of());
        beforeOpening.forEach(this::receive);
        beforeOpening.clear();
      }
      case Written written -> written(written);
      case Heard heard -> {
        links = heard.links;
        shares = heard.shares;
        timeIsNow();
        changed(Set.of());
      }
      case Projected(var upTo) -> {
        SortedMap<Long, List<HistoryRow>> done = unprojected.headMap(upTo + 1);
        Set<Long> jobs = new HashSet<>();
        done.values().forEach(rows -> rows.forEach(row -> jobs.add(row.id().job())));
        done.clear();
        changed(jobs);
      }
      case Wrote(var processes) -> {
        Set<Long> jobs = new HashSet<>();
        processes.forEach(process -> jobs.add(process.job()));
        changed(jobs);
      }
      case Look look when books == null -> beforeOpening.add(look);
      case Watch watch when books == null -> beforeOpening.add(watch);
      case Look(var read) -> answer(read);
      case Watch(var wish) when !wish.process().home().equals(books.home()) ->
          wish.changed().cancel(false);
      case Watch(var wish) -> watchers.add(new Watcher(wish, seen(view(), wish.process())));
    }
    return Behaviors.same();
  }

  private void written(Written written) {
    Set<Long> jobs = new HashSet<>();
    for (BooksEvent event : written.events) {
      books.apply(event);
      jobs.add(event.job());
    }
    timeIsNow();
    if (!written.rows.isEmpty()) {
      unprojected.put(written.sequenceNumber, written.rows);
    }
    changed(jobs);
  }

  private void timeIsNow() {
    if (books != null) {
      books.timeIs(parts.now().epochMillis());
    }
  }

  private HomeView view() {
    return new HomeView(books, links, unprojected, shares, parts);
  }

  private <T> void answer(Home.Read<T> read) {
    try {
      read.replyTo().tell(read.question().apply(view()));
    } catch (RuntimeException bug) {
      context.getLog().error("event=read-failed", bug);
    }
  }

  /** Notifies the watchers of the given jobs, and those whose task has changed state or host. */
  private void changed(Set<Long> jobs) {
    if (watchers.isEmpty()) {
      return;
    }
    HomeView view = view();
    List<Watcher> left = new ArrayList<>();
    for (Watcher watcher : watchers) {
      if (watcher.wish.changed().isDone()) {
        continue;
      }
      boolean same =
          !jobs.contains(watcher.job()) && watcher.seen.equals(seen(view, watcher.wish.process()));
      if (same) {
        left.add(watcher);
      } else {
        watcher.wish.changed().complete(null);
      }
    }
    watchers = left;
  }

  private static String seen(HomeView view, ProcessId process) {
    return view.find(process.job(), process.task())
        .map(job -> job.state() + " " + job.host())
        .orElse("");
  }
}
