package dev.mosey.node.host;

import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.stream.MemoryChannel;
import dev.mosey.node.stream.MemoryTransfers;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link StagedRestore}s of a host, at most one per task. Called only by {@link ProcessHost}.
 */
final class StagedRestores {
  private static final Logger LOG = LoggerFactory.getLogger(StagedRestores.class);

  private final WorkloadFactory workloads;
  private final MemoryTransfers transfers;
  private final Map<ProcessId, StagedRestore> restores = new HashMap<>();

  /** The next attempt of a task has the same number and directory as a discarded restore. */
  private final Map<ProcessId, CompletableFuture<Void>> cleanUps = new HashMap<>();

  StagedRestores(WorkloadFactory workloads, MemoryTransfers transfers) {
    this.transfers = transfers;
    this.workloads = workloads;
  }

  /** Starts the receiver of a direct migration. Completes only if that fails. */
  CompletableFuture<HostInput> receive(IncomingMigration migration) {
    MemoryChannel channel =
        transfers.expect(migration.id(), migration.incarnation(), migration.moveNumber());
    CompletableFuture<HostInput> failed = new CompletableFuture<>();
    begin(new StagedRestore(migration, channel))
        .result()
        .thenAccept(failure -> {
          channel.close();
          if (failure != null) {
            LOG.info("event=memory-not-received id={} reason=\"{}\"", migration.id(), failure);
            failed.complete(new HostInput.ReceivingFailed(migration));
          }
        });
    return failed;
  }

  private StagedRestore begin(StagedRestore restore) {
    StartWorkload start = restore.expectedStart();
    discard(start.id()).whenComplete((_, _) -> workloads.prepare(start, restore::begin));
    restores.put(start.id(), restore);
    return restore;
  }

  CompletableFuture<HostInput> stage(IncomingMigration migration) {
    StagedRestore restore = restores.get(migration.id());
    if (restore == null || !restore.tryContinue(migration)) {
      restore = begin(new StagedRestore(migration, /* channel= */ null));
    }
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
        .forEach((id, restore) -> {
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
