package dev.mosey.sim.explore;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.sim.cluster.PlainJob;
import java.util.List;
import java.util.SplittableRandom;

/** Generates random user and balancer requests for a {@link Fleet}. */
final class FleetUsers {
  private static final List<ExpiryAction> EXPIRY_ACTIONS = List.of(ExpiryAction.values());

  private FleetUsers() {}

  /**
   * A third of the jobs cannot migrate and have an extensible lease. Of the others, half migrate
   * live and have a short lease, and half restart and have a longer one.
   */
  static JobSpec randomSpec(SplittableRandom random) {
    boolean isLive = random.nextBoolean();
    ExpiryAction onExpiry = EXPIRY_ACTIONS.get(random.nextInt(EXPIRY_ACTIONS.size()));
    return PlainJob.of(
            "p",
            Resources.of(1, 0),
            isLive ? 3_000 : 0,
            isLive ? 5_000 : 20_000,
            onExpiry == ExpiryAction.EXTEND
                ? MoveMode.NEVER
                : isLive ? MoveMode.LIVE : MoveMode.RESTART,
            random.nextInt(5) == 0 ? NodeLoss.FAIL : NodeLoss.RESTART)
        .toBuilder()
        .onExpiry(onExpiry)
        .build();
  }

  /** Issues one random request to migrate, freeze, thaw or cancel a task. */
  static void issueRandomRequest(Fleet fleet, boolean isFaultPhaseOver) {
    SplittableRandom random = fleet.random;
    FleetNode node = fleet.nodes.get(random.nextInt(fleet.nodes.size()));
    if (isFaultPhaseOver || !node.isActive()) {
      return;
    }
    NodeName target = fleet.nodes.get(random.nextInt(fleet.nodes.size())).name;
    List<Guest> runningGuests = Fleet.runningGuests(node);
    if (!runningGuests.isEmpty() && random.nextInt(3) > 0) {
      Guest guest = runningGuests.get(random.nextInt(runningGuests.size()));
      boolean shouldFreeze = random.nextInt(5) == 0;
      fleet.recordTrace(
          node.name.value(), (shouldFreeze ? "freezes " : "migrates to " + target + " ") + guest);
      fleet.deliverToHost(
          node,
          shouldFreeze
              ? new HostInput.Freeze(guest.id(), FrozenBy.LOAD)
              : new HostInput.MoveOut(guest.id(), target, "hand", 0));
      return;
    }
    FleetNode home = fleet.nodes.get(random.nextInt(fleet.config.homes()));
    List<Job> jobs = home.home.books().jobs().stream().filter(job -> !job.isEnded()).toList();
    if (!jobs.isEmpty() && home.isActive()) {
      issueHomeCommand(fleet, home, jobs.get(random.nextInt(jobs.size())));
    }
  }

  private static void issueHomeCommand(Fleet fleet, FleetNode home, Job job) {
    long jobNumber = job.number();
    TaskState task = job.taskState(0);
    boolean isFrozen = task != null && task.frozen() == FrozenBy.HAND;
    BooksCommand command =
        switch (fleet.random.nextInt(4)) {
          case 0 -> new BooksCommand.Cancel(jobNumber, null, "u");
          default ->
              isFrozen
                  ? new BooksCommand.Thaw(jobNumber, null)
                  : new BooksCommand.Freeze(jobNumber, null);
        };
    fleet.recordTrace(home.name.value(), command);
    fleet.deliverToHome(home, command);
  }
}
