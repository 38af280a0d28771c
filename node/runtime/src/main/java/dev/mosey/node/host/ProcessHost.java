package dev.mosey.node.host;

import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.RoomWish;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;

/** The factory and message protocol of the actor that runs the tasks placed on this node. */
public final class ProcessHost {

  private ProcessHost() {}

  /** Creates a node's process host. Leftover processes of earlier sessions must already be gone. */
  public static Behavior<Command> create(HostDependencies dependencies) {
    return HostActor.create(dependencies);
  }

  /** A message to the process host. */
  public sealed interface Command
      permits Received,
          MoveOut,
          Watch,
          BlobsInUse,
          ListGuests,
          ReadOutput,
          CancelGuests,
          Freeze,
          ReserveCapacity,
          ForgetHome,
          SupersedeBooks,
          ModeChanged,
          OwnerActivityChanged,
          MemberChanged,
          ShutDown,
          HandOver,
          Internal {}

  /** A message that the actor sends to itself. */
  non-sealed interface Internal extends Command {}

  /** A message from a home or another host: orders, output acknowledgements, offers and images. */
  public record Received(Envelope envelope) implements Command {}

  /**
   * Migrates a task to another node. Every migration starts with this message.
   *
   * @param id a task running on this node
   * @param target the destination node
   * @param reason the one-word reason for the move ledger
   * @param predictedGainSeconds the gain that the balancer expects; 0 for a manual migration
   * @param replyTo notified once, when the migration succeeds or fails
   */
  public record MoveOut(
      ProcessId id,
      NodeName target,
      String reason,
      double predictedGainSeconds,
      ActorRef<MoveOutcome> replyTo)
      implements Command {}

  /** Subscribes {@code watcher} to snapshots of the guests. Rapid changes are coalesced. */
  public record Watch(ActorRef<Guests> watcher) implements Command {}

  /** Requests the hashes of the blobs that this host needs, which a sweep must not delete. */
  public record BlobsInUse(ActorRef<Set<String>> replyTo) implements Command {}

  /** Requests all guests of these homes, including finished ones that the home has not recorded. */
  public record ListGuests(Set<NodeName> homes, ActorRef<List<GuestStatus>> replyTo)
      implements Command {}

  /** A guest, whose spec is null if it was refused or was spooled by an older version. */
  public record GuestStatus(Guest guest, boolean isSuspendedForOwner, boolean isSuspendedForHome) {}

  /**
   * Reads the output that this host retains of a task's latest attempt.
   *
   * @param stream 1 for stdout, 2 for stderr
   * @param replyTo receives an empty value if the task is not on this host
   */
  public record ReadOutput(
      ProcessId id,
      int stream,
      long offset,
      int maxBytes,
      ActorRef<Optional<BufferedOutput>> replyTo)
      implements Command {}

  /**
   * A part of an output stream.
   *
   * @param offset where the bytes start; later than requested if only the home has the earlier ones
   * @param size the length of the whole stream
   */
  public record BufferedOutput(long offset, long size, byte[] bytes) {}

  /**
   * Cancels tasks on this host while their home is unreachable.
   *
   * @param first the first array index, or {@link ProcessId#SINGLE} for the whole job
   * @param last the last array index, inclusive
   * @param user the user who cancels
   * @param replyTo notified once the cancellation is in effect
   */
  public record CancelGuests(
      JobId job, int first, int last, String user, ActorRef<Cancelled> replyTo) implements Command {
    boolean selects(ProcessId id) {
      return id.jobId().equals(job)
          && (first == ProcessId.SINGLE || (first <= id.task() && id.task() <= last));
    }
  }

  /** Checkpoints a task and returns it to the queue. Ignored if it cannot be checkpointed now. */
  public record Freeze(ProcessId id, FrozenBy frozenBy) implements Command {}

  /**
   * Reserves capacity, which the balancers of other nodes then cannot use.
   *
   * @param reservation the reservation, or null to clear it
   */
  public record ReserveCapacity(RoomWish reservation) implements Command {}

  /**
   * Forgets a permanently removed home, so that new job records are accepted under its name.
   *
   * @param replyTo receives a future that completes once the change is durable
   */
  public record ForgetHome(NodeName home, ActorRef<CompletableFuture<Void>> replyTo)
      implements Command {}

  /**
   * The reply to {@link CancelGuests}.
   *
   * @param saved completes once the cancellations are durable
   */
  public record Cancelled(NodeName host, List<ProcessId> tasks, CompletableFuture<Void> saved) {}

  /**
   * Announces a home's current job records, so that this host forgets any others of that home.
   *
   * @param replyTo receives the write of the change, or nothing if there were no others
   */
  public record SupersedeBooks(BooksId books, ActorRef<Optional<CompletableFuture<Void>>> replyTo)
      implements Command {}

  /** Sets whether the host accepts new guests. */
  public record ModeChanged(Mode mode) implements Command {}

  /** Sets whether the machine's owner is active, during which other homes' tasks are suspended. */
  public record OwnerActivityChanged(boolean isActive) implements Command {}

  /**
   * Reports a change in a node's reachability, on which the host sends a report or aborts
   * migrations.
   */
  public record MemberChanged(NodeName node, boolean reachable) implements Command {}

  /**
   * Shuts down gracefully: checkpoints the tasks that support it and terminates the rest. {@code
   * replyTo} is notified when nothing is running.
   */
  public record ShutDown(ActorRef<Integer> replyTo) implements Command {}

  /**
   * Hands the guests over to the daemon that replaces this one, and evicts those that cannot be
   * handed over. After a refusal, the only useful message is {@link ShutDown}.
   *
   * @param readyTimeout how long to wait for operations in progress
   * @param takeoverTimeout how long the keeper waits for the next daemon
   */
  public record HandOver(
      Duration readyTimeout, Duration takeoverTimeout, ActorRef<HandoverResult> replyTo)
      implements Command {}

  /**
   * The reply to {@link HandOver}.
   *
   * @param state the state for the next daemon, or null on failure
   * @param failure why the handover failed, or null
   */
  public record HandoverResult(HostHandoverState state, String failure) {}
}
