package dev.mosey.sim.explore;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.host.Guest;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;

/**
 * The invariants of every explored state. {@link HomeNode} checks the invariants of journal events.
 */
final class Invariants {
  private Invariants() {}

  static void check(ExploredState state) {
    checkSignals(state);
    for (Job job : state.home.books().jobs()) {
      int runningCount = 0;
      checkJointStart(state, job);
      checkPartialImages(state, job.taskState(0));
      for (HostNode host : state.hosts()) {
        for (ModelWorkload workload : host.workloads) {
          if (workload.id().job() == job.number() && workload.countsAsRunning()) {
            runningCount++;
            checkAssignment(
                state.home.books(), host, workload, host.hostMachine.oldestGuestSession());
          }
        }
        for (ModelWorkload workload : host.partitionedWorkloads) {
          if (workload.id().job() == job.number() && workload.countsAsRunning()) {
            runningCount++;
            checkAssignment(state.home.books(), host, workload, 0);
          }
        }
        checkGuests(job, host);
      }
      if (state.absence != ExploredState.Absence.NOT_YET) {
        checkNoWorkLost(job, state.hostA);
      }
      if (state.profile.targetFailsRestores
          && !job.isEnded()
          && (job.taskState(0).incarnation() > 1
              || state.hostA.hostMachine.allGuests().stream()
                  .anyMatch(guest -> guest.phase() == Guest.Phase.LEFT))) {
        throw new InvariantViolation("the task lost its host to a migration that cannot succeed");
      }
      if (runningCount > job.spec().options().nodeCount()) {
        throw new InvariantViolation(
            "two attempts of " + state.processId(job.number()) + " are running");
      }
    }
    if (state.home.books().jobs().size() != state.profile.tasks) {
      throw new InvariantViolation("an acknowledged job was lost");
    }
  }

  private static void checkPartialImages(ExploredState state, TaskState task) {
    if (task == null) {
      return;
    }
    boolean isPending = task.phase() == TaskState.Phase.WAITING;
    if (Image.isPartial(task.checkpoint()) || (isPending && Image.isPartial(task.image()))) {
      throw new InvariantViolation("a partial image was taken for a checkpoint");
    }
    boolean mustKeepProgress =
        state.profile.keepsProgress && state.hostA.id().session() == 1 && !state.hostB.hasStarted;
    if (mustKeepProgress && isPending && task.image() == null) {
      throw new InvariantViolation("work was lost: the migration failed after its commit");
    }
  }

  private static void checkSignals(ExploredState state) {
    if (state.handledSignals() > state.signalsSent) {
      throw new InvariantViolation("a signal was handled twice");
    }
    long pending =
        state.home.machine.links().pendingOrders().unacknowledgedCount(new TaskKey(1, 0));
    if (state.handledSignals() + pending < state.signalsSent) {
      throw new InvariantViolation("a signal was lost");
    }
    if (state.profile.expectsSigterm
        && state.cancelsLeft == 0
        && state.home.books().job(1).isEnded()
        && state.hosts().stream().noneMatch(host -> host.hasHandledSigterm)) {
      throw new InvariantViolation("the task was cancelled without handling SIGTERM");
    }
  }

  /** Checks that the command of a multi-node task never runs on a partial allocation. */
  private static void checkJointStart(ExploredState state, Job job) {
    TaskState task = job.taskState(0);
    ProcessId id = state.processId(job.number());
    if (task == null
        || task.group() == null
        || state.host(task.host().node()).findWorkload(id, task.incarnation()) == null) {
      return;
    }
    HostNode other = state.host(task.group().nodeOf(1));
    Guest guest = other.hostMachine.guest(id, task.incarnation());
    boolean neverStarted =
        guest == null
            ? other.id().equals(task.hosts().getLast()) && task.group().endOf(1).isEmpty()
            : guest.startedAtMillis() == 0;
    if (neverStarted) {
      throw new InvariantViolation(id + " runs without its node " + other.name);
    }
  }

  /** Checks that the home's absence interrupts a task only after a checkpoint. */
  private static void checkNoWorkLost(Job job, HostNode host) {
    TaskState task = job.taskState(0);
    if (task != null && task.lapsed()) {
      throw new InvariantViolation("work was lost: the absent home gave up on a healthy host");
    }
    for (Guest guest : host.hostMachine.allGuests()) {
      if (guest.phase() == Guest.Phase.LEFT && guest.image() == null) {
        throw new InvariantViolation("work was lost: the host killed a task of an absent home");
      }
    }
  }

  /** Checks that a running workload matches the host and attempt in the job records. */
  private static void checkAssignment(
      Books books, HostNode host, ModelWorkload workload, long oldestSession) {
    TaskState task = books.taskState(books.taskOf(workload.id(), host.name));
    boolean isAssigned =
        task != null
            && task.holdsHost()
            && task.host().node().equals(host.name)
            && task.host().session() >= oldestSession
            && task.incarnation() == workload.incarnation();
    if (!isAssigned) {
      throw new InvariantViolation(
          workload.id()
              + "/"
              + workload.incarnation()
              + " runs on "
              + host.id()
              + ", but the job records say "
              + (task == null
                  ? "nothing about it"
                  : task.phase() + " " + task.host() + " /" + task.incarnation()));
    }
  }

  /**
   * Checks that the host has only attempts that the home issued, and that frozen guests are paused.
   */
  private static void checkGuests(Job job, HostNode host) {
    TaskState task = job.taskState(0);
    int lastIssued =
        task != null ? task.incarnation() : job.isEnded() ? job.exitOf(0).incarnation() : 0;
    for (Guest guest : host.hostMachine.allGuests()) {
      if (guest.id().job() == job.number() && guest.incarnation() > lastIssued) {
        throw new InvariantViolation(host.id() + " has an attempt that the home node never issued");
      }
      ModelWorkload workload = host.findWorkload(guest.id(), guest.incarnation());
      if (guest.phase() == Guest.Phase.FROZEN && workload != null && !workload.isPaused()) {
        throw new InvariantViolation(
            guest.id() + " is frozen on " + host.id() + " but still running");
      }
    }
  }
}
