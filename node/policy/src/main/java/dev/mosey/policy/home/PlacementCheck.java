package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.UserLoad;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Validates the scheduler's assignments before they are committed, because the scheduler may have
 * used a stale view of the queue.
 */
final class PlacementCheck {
  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;
  private final List<BooksEvent> events = new ArrayList<>();
  private final Map<Long, TaskRangeSet> taken = new HashMap<>();
  private final Map<NodeName, Integer> probes = new HashMap<>();
  private final UserQuota users;
  private final Map<String, UserLoad> starting = new HashMap<>();

  PlacementCheck(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
    this.users = new UserQuota(books, links);
  }

  Decision decide(BooksCommand.Place place) {
    List<Assignment> done = new ArrayList<>();
    for (Assignment assignment : place.assignments()) {
      Job job = books.job(assignment.job());
      boolean settled = job != null && links.settlesAt(books, job) <= now.bootMillis();
      if (settled && mayStart(job) && mayGo(job, assignment)) {
        List<Run> runs = startable(job, assignment);
        if (!runs.isEmpty()) {
          done.add(new Assignment(job.number(), runs, assignment.host()));
          place(job, runs, assignment);
        }
      }
    }
    return new Decision(events, new BooksReply.Placed(done));
  }

  private boolean mayStart(Job job) {
    boolean timeHasCome =
        !QueueOrder.waitsForItsTime(job) || job.spec().beginMillis() <= now.epochMillis();
    return !job.isHeld() && timeHasCome;
  }

  private boolean mayGo(Job job, Assignment assignment) {
    NodeName node = assignment.host().node();
    HostLink link = links.host(node);
    boolean stale = link != null && link.host().session() > assignment.host().session();
    return !stale && job.spec().mayRunOn(node);
  }

  private List<Run> startable(Job job, Assignment assignment) {
    List<Run> asked = assignment.tasks();
    TaskRangeSet open = open(job, assignment);
    TaskRangeSet before = taken.computeIfAbsent(job.number(), n -> new TaskRangeSet());
    NodeName node = assignment.host().node();
    int trusted = links.trust().room(node, now.bootMillis());
    if (trusted != Integer.MAX_VALUE) {
      trusted = Math.max(0, trusted - probes.getOrDefault(node, 0));
    }
    String user = job.spec().user();
    int room = users.of(job, starting.getOrDefault(user, UserLoad.NONE));
    int left = Math.min(Math.min(trusted, room), job.startable() - before.size());
    List<Run> result = new ArrayList<>();
    for (Run run : asked) {
      for (Run ready : job.ready().within(run)) {
        TaskRangeSet free = TaskRangeSet.of(List.of(ready)).minus(before).minus(open);
        for (Run part : free.first(left, Integer.MAX_VALUE)) {
          result.add(part);
          before.add(part);
          left -= part.size();
          probes.merge(node, part.size(), Integer::sum);
          starting.merge(user, UserLoads.running(job.spec(), part.size()), UserLoad::plus);
        }
      }
    }
    return result;
  }

  /** Returns the tasks whose previous host may still report an exit or a newer image. */
  private TaskRangeSet open(Job job, Assignment assignment) {
    TaskRangeSet open = new TaskRangeSet();
    if (job.elements().isEmpty()) {
      return open;
    }
    for (Run run : assignment.tasks()) {
      for (int position = run.from(); position <= run.to(); position++) {
        TaskState element = job.element(position);
        boolean lapsed = element != null && element.lapsed() && element.host() != null;
        if (lapsed && isOpen(job, element, assignment.host())) {
          open.add(position);
        }
      }
    }
    return open;
  }

  /**
   * True if a task whose lease has expired should wait for its previous host to report a
   * checkpoint. This applies if the host recently reported the task as running, or if it is the new
   * target and has not reported since the job records were opened.
   */
  private boolean isOpen(Job job, TaskState element, HostId target) {
    HostLink link = links.host(element.host().node());
    if (link == null || !link.isHeard()) {
      long patience = links.leaseRules().homeWaits(HomeLinks.leaseOf(job.spec(), books.limits()));
      return element.host().equals(target) && now.bootMillis() < links.openedMillis() + patience;
    }
    ProcessId id = TaskKey.process(books.home(), job, element.position());
    Report.Guest last = link.guest(id, element.incarnation());
    boolean held = last != null && last.state() instanceof GuestState.Running;
    boolean speaks = links.speaks(element.host().node(), books.limits(), now);
    return held && speaks;
  }

  private void place(Job job, List<Run> runs, Assignment assignment) {
    Map<Integer, TaskRangeSet> byIncarnation = new TreeMap<>();
    for (Run run : runs) {
      if (job.elements().isEmpty()) {
        int first = books.fromBackup().next(job.number(), 0);
        byIncarnation.computeIfAbsent(first, i -> new TaskRangeSet()).add(run);
        continue;
      }
      for (int position = run.from(); position <= run.to(); position++) {
        TaskState element = job.element(position);
        int last = element == null ? 0 : element.incarnation();
        int next = books.fromBackup().next(job.number(), last);
        byIncarnation.computeIfAbsent(next, i -> new TaskRangeSet()).add(position);
      }
    }
    byIncarnation.forEach(
        (incarnation, tasks) ->
            events.add(
                new BooksEvent.Placed(
                    job.number(),
                    tasks.runs(),
                    assignment.host(),
                    incarnation,
                    now.epochMillis())));
  }
}
