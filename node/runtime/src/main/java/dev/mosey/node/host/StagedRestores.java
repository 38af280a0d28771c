package dev.mosey.node.host;

import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.host.IncomingMigration;
import dev.mosey.protocol.id.ProcessId;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The {@link StagedRestore}s of a host, at most one per task. Called only by {@link ProcessHost}.
 */
final class StagedRestores {
  private final WorkloadFactory workloads;
  private final Map<ProcessId, StagedRestore> restores = new HashMap<>();

  /** The next attempt of a task has the same number and directory as a discarded restore. */
  private final Map<ProcessId, CompletableFuture<Void>> cleanUps = new HashMap<>();

  StagedRestores(WorkloadFactory workloads) {
    this.workloads = workloads;
  }

  CompletableFuture<HostInput> stage(IncomingMigration migration) {
    StagedRestore restore = new StagedRestore(migration);
    discard(migration.id())
        .whenComplete((_, _) -> workloads.prepare(restore.expectedStart(), restore::begin));
    restores.put(migration.id(), restore);
    return restore.result().thenApply(failure -> new HostInput.WorkloadStaged(migration, failure));
  }

  /**
   * Returns the action that supplies a guest's staged workload, or else prepares a new one. It may
   * run on any thread.
   */
  Runnable preparationOf(Guest guest, StartWorkload start, Consumer<ProcessCommand.Ready> onReady) {
    StagedRestore restore = restores.get(start.id());
    if (restore != null && restore.canBecome(guest)) {
      return () -> restore.ready().thenAccept(onReady);
    }
    CompletableFuture<Void> cleanUp = discard(start.id());
    return () -> cleanUp.whenComplete((_, _) -> workloads.prepare(start, onReady));
  }

  /** Forgets the restores that have become guests, and discards those that no longer can. */
  void retainExpected(HostMachine machine) {
    cleanUps.values().removeIf(CompletableFuture::isDone);
    restores.values().removeIf(StagedRestore::hasOwner);
    Map.copyOf(restores)
        .forEach(
            (id, restore) -> {
              Guest guest = machine.guest(id, restore.expectedStart().incarnation());
              if (!machine.hasIncomingMigration(id) && !restore.canBecome(guest)) {
                discard(id);
              }
            });
  }

  private CompletableFuture<Void> discard(ProcessId id) {
    StagedRestore restore = restores.remove(id);
    if (restore != null) {
      cleanUps.put(id, restore.discard());
    }
    return cleanUps.getOrDefault(id, CompletableFuture.completedFuture(null));
  }
}
