package dev.mosey.sim.explore;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.FrozenBy;
import java.util.List;

/**
 * Checks liveness by continuing from a state without further faults: all messages arrive, all nodes
 * report and tick, and pending tasks are placed. Every migration must then end and every task must
 * run. After the workloads exit, the home must record the exits and the hosts must clean up.
 */
final class FairSchedule {
  private static final int ROUNDS_MAX = 40;

  /** The number of rounds that a handover waits for tasks that are not ready. */
  private static final int HANDOVER_TIMEOUT_ROUNDS = 5;

  private final ExploredState state;

  private FairSchedule(ExploredState startState) {
    state = startState.copy();
    if (state.absence == ExploredState.Absence.ONGOING) {
      state.absence = ExploredState.Absence.OVER;
    }
    state.inFlight = List.copyOf(state.inFlight);
  }

  static void check(ExploredState startState) {
    FairSchedule schedule = new FairSchedule(startState);
    schedule.state.mutableHome().resumeDisk(schedule.state);
    schedule.runUntil(schedule::areFreezesComplete, "was not frozen");
    schedule.thawAll();
    if (startState.profile.multiNode) {
      // The tasks may have to take turns on the hosts.
      schedule.runUntil(
          schedule::exitCommandsUntilFinished, "never had all its nodes, or was not cleaned up");
      return;
    }
    schedule.runUntil(schedule::areAllRunning, "did not start, or a migration did not complete");
    schedule.runUntil(
        () -> schedule.state.handledSignals() == schedule.state.signalsSent, "missed a signal");
    schedule.exitAllWorkloads();
    schedule.runUntil(schedule::isFinished, "did not finish, or was not cleaned up");
  }

  private interface Goal {
    boolean isReached();
  }

  private void runUntil(Goal goal, String failureMessage) {
    for (int round = 0; round < ROUNDS_MAX; round++) {
      if (goal.isReached()) {
        return;
      }
      runRound(round);
    }
    throw new InvariantViolation(
        "within " + ROUNDS_MAX + " rounds after the last fault, a task " + failureMessage);
  }

  private void runRound(int round) {
    deliverMessages();
    for (HostNode host : state.hosts()) {
      Actions.completeAllKills(state, host.name);
      while (!state.host(host.name).keeperEvents.isEmpty()) {
        Actions.processKeeperEvent(state, host.name);
      }
      completeHandover(host.name, round);
      Actions.tickHost(state, host.name);
      Actions.sendReport(state, host.name);
    }
    Actions.tickHome(state);
    for (Job job : state.home.books().jobs()) {
      if (!job.waiting().isEmpty()) {
        // Strict alternation could pick the full host every time.
        HostNode host = (round + round / 3 + job.number()) % 2 == 0 ? state.hostA : state.hostB;
        Actions.place(state, job.number(), host.id());
      }
    }
    deliverMessages();
    if (round % 2 == 1) {
      Actions.advanceTime(state);
    }
    Invariants.check(state);
  }

  /** Completes a handover in progress, evicting the tasks if they are not ready in time. */
  private void completeHandover(NodeName name, int round) {
    boolean hasTimedOut =
        state.host(name).hostMachine.isHandingOver()
            && round % HANDOVER_TIMEOUT_ROUNDS == HANDOVER_TIMEOUT_ROUNDS - 1;
    if (hasTimedOut && !state.host(name).hostMachine.isReadyToHandOver()) {
      state
          .mutableHost(name)
          .handle(new HostInput.EvictAll(InterruptionReasons.DAEMON_RESTART), state);
    }
    if (state.host(name).canHandOver()) {
      Actions.handOver(state, name);
    }
  }

  private void deliverMessages() {
    for (int i = 0; i < 100 && !state.inFlight.isEmpty(); i++) {
      InFlightMessage envelope = state.inFlight.get(0);
      state.consume(envelope);
      Actions.deliver(state, envelope);
    }
  }

  /** True if every unfinished task runs on its assigned host and no migration is in progress. */
  private boolean areAllRunning() {
    for (Job job : state.home.books().jobs()) {
      TaskState task = job.taskState(0);
      if (job.isEnded()) {
        continue;
      }
      if (task == null || !task.isPlaced() || task.cancelled()) {
        return false;
      }
      ModelWorkload workload =
          state
              .host(task.host().node())
              .findWorkload(state.processId(job.number()), task.incarnation());
      if (workload == null || !workload.isExecuting()) {
        return false;
      }
    }
    return state.hosts().stream()
        .flatMap(host -> host.hostMachine.allGuests().stream())
        .allMatch(guest -> guest.phase() == Guest.Phase.RUNNING || guest.phase().isTerminal());
  }

  /** True if every manually frozen task has left its host or is paused there. */
  private boolean areFreezesComplete() {
    for (Job job : state.home.books().jobs()) {
      TaskState task = job.taskState(0);
      boolean isFreezeRequested =
          task != null && task.frozen() == FrozenBy.HAND && !task.cancelled();
      if (isFreezeRequested && task.isPlaced() && !isFrozenInPlace(job, task)) {
        return false;
      }
    }
    return true;
  }

  private boolean isFrozenInPlace(Job job, TaskState task) {
    HostNode host = state.host(task.host().node());
    Guest guest = host.hostMachine.guest(state.processId(job.number()), task.incarnation());
    return guest != null && guest.phase() == Guest.Phase.FROZEN;
  }

  private void thawAll() {
    for (Job job : state.home.books().jobs()) {
      if (job.taskState(0) != null && job.taskState(0).frozen() == FrozenBy.HAND) {
        Actions.thaw(state, job.number());
      }
    }
  }

  private void exitAllWorkloads() {
    for (HostNode sharedHost : state.hosts()) {
      HostNode host = state.mutableHost(sharedHost.name);
      for (ModelWorkload workload : List.copyOf(host.workloads)) {
        if (!workload.isDying()
            && !workload.isSuspended()
            && !host.hostMachine
                .guest(workload.id(), workload.incarnation())
                .spec()
                .options()
                .isSecondary()) {
          host.exitWorkload(workload, 0, state.nowAt(host.name));
        }
      }
    }
  }

  private boolean exitCommandsUntilFinished() {
    exitAllWorkloads();
    return isFinished();
  }

  private boolean isFinished() {
    boolean allFinished = state.home.books().jobs().stream().allMatch(Job::isEnded);
    return allFinished
        && state.hosts().stream().allMatch(host -> host.hostMachine.allGuests().isEmpty());
  }
}
