package dev.mosey.sim.explore;

import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.TaskState;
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
  private static final int PATIENCE = 5;

  private final ExploredState world;

  private FairSchedule(ExploredState from) {
    world = from.copy();
    world.net = List.copyOf(world.net);
  }

  static void check(ExploredState from) {
    FairSchedule schedule = new FairSchedule(from);
    schedule.world.changeHome().goesOn(schedule.world);
    schedule.until(schedule::isFrozen, "was not frozen");
    schedule.thaw();
    schedule.until(schedule::runs, "did not start, or a migration did not complete");
    schedule.endAll();
    schedule.until(schedule::isOver, "did not finish, or was not cleaned up");
  }

  private interface Goal {
    boolean isReached();
  }

  private void until(Goal goal, String failure) {
    for (int round = 0; round < ROUNDS_MAX; round++) {
      if (goal.isReached()) {
        return;
      }
      round(round);
    }
    throw new InvariantViolation(
        "within " + ROUNDS_MAX + " rounds after the last fault, a task " + failure);
  }

  private void round(int round) {
    deliver();
    for (HostNode host : world.hosts()) {
      Actions.allDie(world, host.name);
      while (!world.host(host.name).inbox.isEmpty()) {
        Actions.learn(world, host.name);
      }
      restart(host.name, round);
      Actions.tick(world, host.name);
      Actions.report(world, host.name);
    }
    Actions.homeTick(world);
    for (Job job : world.home.books().jobs()) {
      if (!job.waiting().isEmpty()) {
        // Strict alternation could pick the full host every time.
        HostNode host = (round + round / 3 + job.number()) % 2 == 0 ? world.a : world.b;
        Actions.place(world, job.number(), host.id());
      }
    }
    deliver();
    if (round % 2 == 1) {
      Actions.timePasses(world);
    }
    Invariants.check(world);
  }

  /** Completes a handover in progress, evicting the tasks if they are not ready in time. */
  private void restart(NodeName name, int round) {
    boolean late = world.host(name).guests.handsOver() && round % PATIENCE == PATIENCE - 1;
    if (late && !world.host(name).guests.isReadyToHandOver()) {
      world
          .changeHost(name)
          .take(new HostInput.LeaveAll(InterruptionReasons.DAEMON_RESTART), world);
    }
    if (world.host(name).mayHandOver()) {
      Actions.handOver(world, name);
    }
  }

  private void deliver() {
    for (int i = 0; i < 100 && !world.net.isEmpty(); i++) {
      InFlightMessage next = world.net.get(0);
      world.consume(next);
      Actions.deliver(world, next);
    }
  }

  /** True if every unfinished task runs on its assigned host and no migration is in progress. */
  private boolean runs() {
    for (Job job : world.home.books().jobs()) {
      TaskState element = job.element(0);
      if (job.isEnded()) {
        continue;
      }
      if (element == null || !element.isPlaced() || element.cancelled()) {
        return false;
      }
      ModelWorkload body =
          world
              .host(element.host().node())
              .body(world.process(job.number()), element.incarnation());
      if (body == null || body.paused() || body.dying()) {
        return false;
      }
    }
    return world.hosts().stream()
        .flatMap(host -> host.guests.all().stream())
        .allMatch(guest -> guest.phase() == Guest.Phase.RUNNING || guest.phase().isOver());
  }

  /** True if every manually frozen task has left its host or is paused there. */
  private boolean isFrozen() {
    for (Job job : world.home.books().jobs()) {
      TaskState element = job.element(0);
      boolean wished = element != null && element.frozen() == FrozenBy.HAND && !element.cancelled();
      if (wished && element.isPlaced() && !standsStill(job, element)) {
        return false;
      }
    }
    return true;
  }

  private boolean standsStill(Job job, TaskState element) {
    HostNode host = world.host(element.host().node());
    Guest guest = host.guests.guest(world.process(job.number()), element.incarnation());
    return guest != null && guest.phase() == Guest.Phase.FROZEN;
  }

  private void thaw() {
    for (Job job : world.home.books().jobs()) {
      if (job.element(0) != null && job.element(0).frozen() == FrozenBy.HAND) {
        Actions.thaw(world, job.number());
      }
    }
  }

  private void endAll() {
    for (HostNode each : world.hosts()) {
      HostNode host = world.changeHost(each.name);
      for (ModelWorkload body : List.copyOf(host.bodies)) {
        if (!body.dying()) {
          host.exits(body, 0, world.nowAt(host.name));
        }
      }
    }
  }

  private boolean isOver() {
    boolean ended = world.home.books().jobs().stream().allMatch(Job::isEnded);
    return ended && world.hosts().stream().allMatch(host -> host.guests.all().isEmpty());
  }
}
