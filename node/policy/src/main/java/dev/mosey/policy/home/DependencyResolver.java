package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.ArraySpec.Range;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Decides which dependencies of a job are satisfied, and cancels the tasks whose dependencies have
 * failed.
 */
final class DependencyResolver {
  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;

  DependencyResolver(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  /**
   * The known task outcomes of a job that others depend on. The size is 0 if the job does not
   * exist. {@code why} describes one of its failures, or is null.
   */
  private record Known(ArraySpec array, int size, TaskRangeSet ok, TaskRangeSet bad, String why) {
    boolean isOver() {
      return ok.size() + bad.size() >= size;
    }
  }

  /** The events for the dependent job, and the dependencies whose outcome must be queried. */
  record Settlement(List<BooksEvent> events, List<After> ask) {}

  Settlement settle(Job job) {
    List<BooksEvent> events = new ArrayList<>();
    List<After> ask = new ArrayList<>();
    TaskRangeSet cancelled = new TaskRangeSet();
    Exit because = null;
    for (int i = 0; i < job.spec().after().size() && !job.isEnded(); i++) {
      After after = job.dependency(i);
      if (job.isMet(i)) {
        continue;
      }
      Known known = known(after);
      if (known == null) {
        ask.add(after);
        continue;
      }
      TaskRangeSet fail =
          after.kind() == After.Kind.EACH
              ? each(job, i, known, events)
              : whole(job, i, after, known, events);
      if (!fail.isEmpty()) {
        fail.runs().forEach(cancelled::add);
        because = Exit.withoutStatus(reason(after, known));
      }
    }
    cancelled = cancelled.and(job.waiting());
    if (!cancelled.isEmpty()) {
      events.addAll(HomeCommands.endWaiting(job, cancelled, Outcome.CANCELLED, because, now));
    }
    return new Settlement(events, ask);
  }

  private static Reason reason(After after, Known known) {
    return known.size == 0
        ? ExitReasons.dependencyUnknown(after.job())
        : ExitReasons.dependencyFailed(after.job(), known.why);
  }

  private Known known(After after) {
    Job local = after.job().home().equals(books.home()) ? books.job(after.job().number()) : null;
    if (local != null) {
      return new Known(
          local.spec().array(),
          local.size(),
          endedWith(local, true),
          endedWith(local, false),
          why(local));
    }
    BooksCommand.DependencyEnded news = links.news(after.job());
    if (news == null) {
      return null;
    }
    boolean unknown = news.ok().isEmpty() && news.bad().isEmpty();
    int size = unknown ? 0 : news.array() == null ? 1 : news.array().size();
    return new Known(
        news.array(), size, TaskRangeSet.of(news.ok()), TaskRangeSet.of(news.bad()), null);
  }

  private static String why(Job job) {
    return Stream.concat(
            job.endings().keySet().stream(), job.elements().stream().map(TaskState::ending))
        .filter(ending -> ending != null && ending.outcome() == Outcome.FAILED)
        .map(ending -> ending.exit().why())
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  private static TaskRangeSet endedWith(Job job, boolean ok) {
    TaskRangeSet result = new TaskRangeSet();
    for (Map.Entry<RecordedExit, TaskRangeSet> entry : job.endings().entrySet()) {
      if ((entry.getKey().outcome() == Outcome.DONE) == ok) {
        entry.getValue().runs().forEach(result::add);
      }
    }
    for (TaskState element : job.elements()) {
      if (element.ending() != null && (element.ending().outcome() == Outcome.DONE) == ok) {
        result.add(element.position());
      }
    }
    return result;
  }

  private static TaskRangeSet whole(
      Job job, int place, After after, Known known, List<BooksEvent> events) {
    boolean failed = after.kind() != After.Kind.ANY && (!known.bad.isEmpty() || known.size == 0);
    if (failed) {
      return TaskRangeSet.all(job.size());
    }
    if (known.isOver()) {
      events.add(new BooksEvent.DependencyMet(job.number(), place, List.of(job.whole())));
    }
    return new TaskRangeSet();
  }

  /**
   * Resolves a dependency in which each task waits for the other job's task with the same array
   * index. Returns the tasks to cancel.
   */
  private static TaskRangeSet each(Job job, int place, Known known, List<BooksEvent> events) {
    TaskRangeSet open = TaskRangeSet.all(job.size()).minus(job.met().get(place));
    ArraySpec mine = job.spec().array();
    TaskRangeSet ok;
    TaskRangeSet bad;
    if (known.size > 0 && sameIndices(mine, known.array)) {
      ok = open.and(known.ok);
      bad = open.and(known.bad);
      // A task without a counterpart in the other array can never start.
      TaskRangeSet.all(job.size()).minus(TaskRangeSet.all(known.size)).runs().forEach(bad::add);
    } else {
      ok = new TaskRangeSet();
      bad = new TaskRangeSet();
      for (Run run : open.runs()) {
        for (int position = run.from(); position <= run.to(); position++) {
          int other = position(known, mine == null ? 0 : mine.indexAt(position));
          if (other < 0 || known.bad.contains(other)) {
            bad.add(position);
          } else if (known.ok.contains(other)) {
            ok.add(position);
          }
        }
      }
    }
    if (!ok.isEmpty()) {
      events.add(new BooksEvent.DependencyMet(job.number(), place, ok.runs()));
    }
    return bad;
  }

  private static boolean sameIndices(ArraySpec mine, ArraySpec other) {
    if (mine == null || other == null) {
      return mine == null && other == null;
    }
    Range first = mine.ranges().getFirst();
    Range second = other.ranges().getFirst();
    boolean alike = first.first() == second.first() && first.step() == second.step();
    return alike && mine.ranges().size() == 1 && other.ranges().size() == 1;
  }

  private static int position(Known known, int index) {
    if (known.size == 0) {
      return -1;
    }
    return known.array == null ? (index == 0 ? 0 : -1) : known.array.positionOf(index);
  }
}
