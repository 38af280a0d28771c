package dev.mosey.node.host;

import dev.mosey.node.host.command.LiveWorkload;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.live.ExportedFiles;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.stream.MemoryChannel;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.host.IncomingMigration;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * One live command that is restored on this node before its migration is committed. Its processes
 * stay stopped until a guest's actor takes them over. Thread-safe.
 */
final class StagedRestore {
  private volatile IncomingMigration migration;

  /** Delivers the memory of a direct migration, before there is an image; otherwise null. */
  private final MemoryChannel channel;

  /** Completes with the reason for a failure, or with null. */
  private final CompletableFuture<String> result = new CompletableFuture<>();

  /** Completes with null if no workload could be created. */
  private final CompletableFuture<LiveWorkload> workload = new CompletableFuture<>();

  private Consumer<WorkloadEvent> owner;
  private WorkloadEvent.Refused failure;

  StagedRestore(IncomingMigration migration, MemoryChannel channel) {
    this.channel = channel;
    this.migration = migration;
  }

  /** Returns the start that the home will order if it commits the migration. */
  StartWorkload expectedStart() {
    return new StartWorkload(
        migration.id(),
        migration.incarnation() + 1,
        migration.spec(),
        migration.image(),
        migration.task().entry(),
        /* deadlineBootMillis= */ 0,
        Map.of());
  }

  CompletableFuture<String> result() {
    return result;
  }

  void begin(ProcessCommand.Ready ready) {
    if (ready.failure() != null) {
      onEvent(ready.failure());
      workload.complete(null);
      return;
    }
    LiveWorkload command = (LiveWorkload) ready.factory().apply(this::onEvent);
    if (channel == null) {
      command.stage();
    } else {
      command.receive(channel);
    }
    workload.complete(command);
  }

  /** Restores the fetched image if it belongs to the memory that this restore has received. */
  boolean tryContinue(IncomingMigration fetched) {
    boolean belongs =
        channel != null
            && migration.image() == null
            && Image.isPartial(fetched.image())
            && fetched.incarnation() == migration.incarnation()
            && fetched.moveNumber() == migration.moveNumber();
    if (belongs) {
      migration = fetched;
      workload.thenAccept(command -> {
        if (command != null) {
          command.restoreReceived(fetched.image());
        }
      });
    }
    return belongs;
  }

  private synchronized void onEvent(WorkloadEvent event) {
    if (owner != null) {
      owner.accept(event);
    } else if (event instanceof WorkloadEvent.Staged) {
      result.complete(null);
    } else if (event instanceof WorkloadEvent.Refused refused) {
      failure = refused;
      result.complete(
          channel == null && refused.equals(ExportedFiles.STAGING_UNSUPPORTED)
              ? null
              : refused.reason());
    } else if (event instanceof WorkloadEvent.Exited || event instanceof WorkloadEvent.Lost) {
      onEvent(new WorkloadEvent.Refused(RefusalCode.FULL, "the restored processes were killed"));
    }
  }

  /** True if the guest is the result of this migration, and not of a later recovery. */
  synchronized boolean canBecome(Guest guest) {
    return result.isDone()
        && failure == null
        && guest != null
        && !guest.phase().isTerminal()
        && guest.incarnation() == migration.incarnation() + 1
        && guest.lastMove() == migration.moveNumber()
        && guest.startImage() != null
        && guest.startImage().blob().equals(migration.image().blob());
  }

  /** Returns a result whose workload is the restored program. */
  CompletableFuture<ProcessCommand.Ready> ready() {
    return workload.thenApply(command ->
        ProcessCommand.Ready.of(events -> {
          setOwner(events);
          return command;
        }));
  }

  private synchronized void setOwner(Consumer<WorkloadEvent> events) {
    owner = events;
    if (failure != null) {
      events.accept(failure);
    }
  }

  synchronized boolean hasOwner() {
    return owner != null;
  }

  /** Kills the processes unless they have an owner, and completes when nothing is left of them. */
  CompletableFuture<Void> discard() {
    if (channel != null) {
      channel.close();
    }
    return workload.thenCompose(command ->
        command == null || hasOwner()
            ? CompletableFuture.completedFuture(null)
            : command.discardCompletely());
  }
}
