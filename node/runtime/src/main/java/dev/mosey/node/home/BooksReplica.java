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
 * The books as readers see them: a second copy, which follows what is on the disk. So the longest
 * list stops no write, and a write that takes long stops no reader.
 */
final class BooksReplica {
  /** What the home tells it, in the order in which it happened. */
  sealed interface Command {}

  /** The books were opened; these copies are its own from now on. */
  record Opened(Books books, HomeLinks links, SortedMap<Long, List<HistoryRow>> unprojected)
      implements Command {}

  /**
   * A batch is on the disk.
   *
   * @param sequenceNumber of its record
   * @param rows that the history lacks
   */
  record Written(List<BooksEvent> events, long sequenceNumber, List<HistoryRow> rows)
      implements Command {}

  /** What was heard of hosts, a copy, and what else readers are told. */
  record Heard(HomeLinks links, Map<String, Double> shares) implements Command {}

  /** The history has everything up to this record. */
  record Projected(long sequenceNumber) implements Command {}

  /** More of their output is there. */
  record Wrote(Set<ProcessId> processes) implements Command {}

  /** A question. */
  record Look(Home.Read<?> read) implements Command {}

  /** Somebody waits for the next change of a process. */
  record Watch(Home.NextChange wish) implements Command {}

  /** Who waits, and what the process looked like then. */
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

  /** Answers nobody before it has been given books. */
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

  /** Tells who waits for one of these jobs, or for a process that looks different now. */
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
