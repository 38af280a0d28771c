package dev.mosey.sim.explore;

import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.TaskState;
import dev.mosey.policy.host.Guest;

/**
 * The invariants of every explored state. {@link HomeNode} checks the invariants of journal events.
 */
final class Invariants {
  private Invariants() {}

  static void check(ExploredState world) {
    for (Job job : world.home.books().jobs()) {
      int running = 0;
      for (HostNode host : world.hosts()) {
        for (ModelWorkload body : host.bodies) {
          if (body.id().job() == job.number() && body.counts()) {
            running++;
            owns(job, host, body, host.guests.continues());
          }
        }
        for (ModelWorkload body : host.cutOff) {
          if (body.id().job() == job.number() && body.counts()) {
            running++;
            owns(job, host, body, 0);
          }
        }
        guests(job, host);
      }
      if (running > 1) {
        throw new InvariantViolation(
            "two attempts of " + world.process(job.number()) + " are running");
      }
    }
    if (world.home.books().jobs().size() != world.profile.processes) {
      throw new InvariantViolation("an acknowledged job was lost");
    }
  }

  /** Checks that a running workload matches the host and attempt in the job records. */
  private static void owns(Job job, HostNode host, ModelWorkload body, long since) {
    TaskState element = job.element(0);
    boolean owned =
        element != null
            && element.isPlaced()
            && element.host().node().equals(host.name)
            && element.host().session() >= since
            && element.incarnation() == body.incarnation();
    if (!owned) {
      throw new InvariantViolation(
          body.id()
              + "/"
              + body.incarnation()
              + " runs on "
              + host.id()
              + ", but the job records say "
              + (element == null
                  ? "nothing about it"
                  : element.phase() + " " + element.host() + " /" + element.incarnation()));
    }
  }

  /**
   * Checks that the host has only attempts that the home issued, and that frozen guests are paused.
   */
  private static void guests(Job job, HostNode host) {
    TaskState element = job.element(0);
    int given =
        element != null ? element.incarnation() : job.isEnded() ? job.ending(0).incarnation() : 0;
    for (Guest guest : host.guests.all()) {
      if (guest.id().job() == job.number() && guest.incarnation() > given) {
        throw new InvariantViolation(host.id() + " has an attempt that the home node never issued");
      }
      ModelWorkload body = host.body(guest.id(), guest.incarnation());
      if (guest.phase() == Guest.Phase.FROZEN && body != null && !body.paused()) {
        throw new InvariantViolation(
            guest.id() + " is frozen on " + host.id() + " but still running");
      }
    }
  }
}
