package dev.mosey.sim.explore;

import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.TaskState;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.sim.PlainJob;
import java.util.List;
import java.util.SplittableRandom;

/** Generates random user and balancer requests for a {@link Fleet}. */
final class FleetUsers {
  private FleetUsers() {}

  /**
   * Half of the jobs migrate live and have a short lease. The others restart and have a longer one.
   */
  static JobSpec spec(SplittableRandom random) {
    boolean live = random.nextBoolean();
    return PlainJob.of(
        "p",
        Resources.of(1, 0),
        live ? 3_000 : 0,
        live ? 5_000 : 20_000,
        live ? MoveMode.LIVE : MoveMode.RESTART,
        random.nextInt(5) == 0 ? NodeLoss.FAIL : NodeLoss.RESTART);
  }

  /** Issues one random request to migrate, freeze, thaw or cancel a task. */
  static void meddle(Fleet fleet, boolean calm) {
    SplittableRandom random = fleet.random;
    FleetNode node = fleet.nodes.get(random.nextInt(fleet.nodes.size()));
    if (calm || !node.acts()) {
      return;
    }
    NodeName target = fleet.nodes.get(random.nextInt(fleet.nodes.size())).name;
    List<Guest> running = Fleet.running(node);
    if (!running.isEmpty() && random.nextInt(3) > 0) {
      Guest guest = running.get(random.nextInt(running.size()));
      boolean freezes = random.nextInt(5) == 0;
      fleet.note(node.name.value(), (freezes ? "freezes " : "migrates to " + target + " ") + guest);
      fleet.take(
          node,
          freezes
              ? new HostInput.Freeze(guest.id(), FrozenBy.LOAD)
              : new HostInput.MoveOut(guest.id(), target, "hand", 0));
      return;
    }
    FleetNode home = fleet.nodes.get(random.nextInt(fleet.shape.homes()));
    List<Job> jobs = home.home.books().jobs().stream().filter(job -> !job.isEnded()).toList();
    if (!jobs.isEmpty() && home.acts()) {
      ask(fleet, home, jobs.get(random.nextInt(jobs.size())));
    }
  }

  private static void ask(Fleet fleet, FleetNode home, Job job) {
    long number = job.number();
    TaskState element = job.element(0);
    boolean frozen = element != null && element.frozen() == FrozenBy.HAND;
    BooksCommand wish =
        switch (fleet.random.nextInt(4)) {
          case 0 -> new BooksCommand.Cancel(number, null, "u");
          default ->
              frozen ? new BooksCommand.Thaw(number, null) : new BooksCommand.Freeze(number, null);
        };
    fleet.note(home.name.value(), wish);
    fleet.order(home, wish);
  }
}
