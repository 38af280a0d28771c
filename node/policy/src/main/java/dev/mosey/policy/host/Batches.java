package dev.mosey.policy.host;

import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/**
 * Starts batches of queued tasks in lanes, and applies their outcomes. A batch occupies one slot:
 * its first task is STARTING until the lane stops, and the others are BATCHED. A lane may run any
 * of them at any moment, so only {@link HostInput.BatchStopped} shows that a task has not run.
 */
@NullMarked
final class Batches {
  private final HostTransition transition;
  private final GuestTable table;

  Batches(HostTransition transition) {
    this.transition = transition;
    this.table = transition.table;
  }

  /** Returns the size limit of a batch that begins with this task, or 0 if it must start alone. */
  int sizeLimit(Guest guest) {
    int size = Math.min(table.settings.batchMax(), table.lanes.batchSize(guest));
    return size > 0 && mayStart(guest) ? size : 0;
  }

  /** True if the task can follow the first one of a batch. */
  boolean canJoin(Guest first, Guest guest) {
    return guest.id().job() == first.id().job()
        && guest.id().home().equals(first.id().home())
        && LaneSharing.differOnlyInCommand(guest.spec(), first.spec())
        && guest.startImage() == null
        && !guest.forced()
        && mayStart(guest);
  }

  private boolean mayStart(Guest guest) {
    return !HostTimeouts.isLeaseExpiring(guest, transition)
        && !table.isSuspendedForOwner(guest)
        && !table.hasOtherWorkload(guest);
  }

  void start(List<Guest> guests) {
    List<HostEffect.StartWorkload> tasks = new ArrayList<>();
    for (Guest guest : guests) {
      Guest.Phase phase = tasks.isEmpty() ? Guest.Phase.STARTING : Guest.Phase.BATCHED;
      Guest started = transition.put(guest.toBuilder().phase(phase).bodyThere(true));
      tasks.add(HostEffect.StartWorkload.of(started));
    }
    transition.addEffect(new HostEffect.StartBatch(tasks));
  }

  void onStopped(HostInput.BatchStopped event) {
    Guest first = table.guest(event.first().id(), event.first().incarnation());
    if (first != null && first.phase() == Guest.Phase.STARTING) {
      transition.put(first.toBuilder().phase(Guest.Phase.BATCHED));
    }
    if (event.hasFailed()) {
      table.lanes.onLaneFailed(event.first().id().jobId());
    }
    if (event.promoted() != null) {
      table.lanes.onPromoted(event.first().id().jobId());
      new WorkloadEventHandler(transition).onStarted(event.promoted());
    }
    event.unstarted().reversed().forEach(this::takeBack);
  }

  private void takeBack(HostEffect.StartWorkload task) {
    Guest guest = table.guest(task.id(), task.incarnation());
    if (guest != null && guest.phase() == Guest.Phase.BATCHED) {
      table.prefetchQueue.addFirst(
          transition.put(guest.toBuilder().phase(Guest.Phase.QUEUED).bodyThere(false)));
    } else {
      new WorkloadEventHandler(transition)
          .onStartFailed(
              new HostInput.WorkloadStartFailed(
                  task.id(), task.incarnation(), RefusalCode.STOPPED, "the task was stopped"));
    }
  }

  void onExited(HostInput.BatchExited event) {
    for (HostInput.LaneExit task : event.tasks()) {
      HostInput.WorkloadExited exit = task.exit();
      Guest guest = table.guest(exit.id(), exit.incarnation());
      if (guest != null) {
        table.put(
            guest.toBuilder()
                .startedAtMillis(task.startedAtMillis())
                .cpuMillis(task.cpuMillis())
                .rssBytes(task.peakRssBytes())
                .wroteAtMillis(exit.outputAcknowledged() ? 0 : exit.epochMillis())
                .build());
        new WorkloadEventHandler(transition).onExited(exit);
      }
    }
  }
}
