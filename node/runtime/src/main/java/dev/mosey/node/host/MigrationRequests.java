package dev.mosey.node.host;

import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.pekko.actor.typed.ActorRef;
import org.jspecify.annotations.NullMarked;

/** Starts the migrations that the scheduler and users request, and reports their outcomes. */
@NullMarked
final class MigrationRequests {
  private final HostMachine machine;
  private final HostDependencies dependencies;
  private final WorkloadFactory workloadFactory;
  private final Map<ProcessId, List<ActorRef<MoveOutcome>>> waitersById = new HashMap<>();

  MigrationRequests(
      HostMachine machine, HostDependencies dependencies, WorkloadFactory workloadFactory) {
    this.machine = machine;
    this.dependencies = dependencies;
    this.workloadFactory = workloadFactory;
  }

  /** Returns the input that starts the migration. */
  HostInput begin(ProcessHost.MoveOut move) {
    waitersById.computeIfAbsent(move.id(), id -> new ArrayList<>()).add(move.replyTo());
    return new HostInput.MoveOut(
        move.id(),
        move.target(),
        move.reason(),
        move.predictedGainSeconds(),
        migratesDirectly(move.id()));
  }

  /** A home that announces no allowance is too old to tell a partial image from a checkpoint. */
  private boolean migratesDirectly(ProcessId id) {
    return workloadFactory.homeAllowances().of(id.home()).isPresent()
        && machine.allGuests().stream()
            .filter(guest -> guest.id().equals(id) && guest.phase() == Guest.Phase.RUNNING)
            .anyMatch(guest ->
                guest.spec().movesAsItIs()
                    && dependencies.settings().direct().appliesTo(guest.estimatedBytes()));
  }

  void onFinished(HostEffect.MigrationFinished result) {
    List<ActorRef<MoveOutcome>> waiters = waitersById.remove(result.id());
    if (waiters == null) {
      return;
    }
    MoveOutcome outcome =
        new MoveOutcome(
            result.id(),
            result.target(),
            result.failure(),
            result.obstacle(),
            result.pauseMillis(),
            result.imageBytes());
    waiters.forEach(waiter -> waiter.tell(outcome));
  }
}
