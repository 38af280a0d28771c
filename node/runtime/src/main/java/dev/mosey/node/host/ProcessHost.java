package dev.mosey.node.host;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.files.daemon.HostMounts;
import dev.mosey.node.files.daemon.Resumption;
import dev.mosey.node.host.state.HostStateStore;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.user.Users;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.RoomWish;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;

/** The factory and message protocol of the actor that runs the tasks placed on this node. */
public final class ProcessHost {
  /** The name of the default parent of the nodes' data directories. */
  private static final String STATE_DIRECTORY = "mosey";

  private static final String GUESTS_SUFFIX = ".guests";

  private ProcessHost() {}

  /**
   * Returns the parent of the guests' directories, normally inside the data directory. In a shared
   * cluster users cannot enter the data directory or its default parent, so a sibling directory is
   * used.
   */
  public static Path directory(Path dataDirectory, Users users) {
    if (users == Users.SINGLE_USER) {
      return dataDirectory.resolve("guests.d");
    }
    Path parent = dataDirectory.toAbsolutePath().getParent();
    return parent.endsWith(STATE_DIRECTORY)
        ? parent
            .resolveSibling(STATE_DIRECTORY + GUESTS_SUFFIX)
            .resolve(dataDirectory.getFileName())
        : parent.resolve(dataDirectory.getFileName() + GUESTS_SUFFIX);
  }

  /** Creates a node's process host. Leftover processes of earlier sessions must already be gone. */
  public static Behavior<Command> create(Dependencies dependencies) {
    return HostActor.create(dependencies);
  }

  /**
   * The dependencies of a process host.
   *
   * @param transport sends messages to homes and hosts
   * @param machineId distinguishes this machine from others that have used the node's name; may be
   *     null
   * @param keeper runs the workloads; the caller closes it
   * @param blobs this node's blob store
   * @param blobSource fetches blobs from other nodes
   * @param attachments connects attached programs to their clients
   * @param stateStore stores the state that survives a daemon restart
   * @param bootClock the clock for leases
   * @param clock the wall clock
   * @param directory the parent of the guests' directories, cleared at startup; see {@link
   *     #directory}
   * @param capacity the node's slots and resources
   * @param settings the host's limits
   * @param guestSettings the timing of leases, reports and migrations
   * @param rules the rules that keep a task from running twice at once: {@link SafetyRules#SAFE}
   * @param effectObserver called with each effect before it is executed
   * @param handoverState the state handed over by the previous daemon, or null
   * @param peerCompatibility supplies the compatibility of the other nodes, with null for a node
   *     that reports none
   * @param users the users that tasks run as
   * @param jobFiles gives tasks the files of their submitters
   * @param mounts the mounts of running tasks; null for a host without any
   * @param rollback asks a task's home to roll its files back; null for a host without mounts
   */
  public record Dependencies(
      Transport transport,
      String machineId,
      Keeper keeper,
      BlobStore blobs,
      BlobSource blobSource,
      Attachments attachments,
      HostStateStore stateStore,
      BootClock bootClock,
      InstantSource clock,
      Path directory,
      Capacity capacity,
      HostSettings settings,
      HostPolicySettings guestSettings,
      SafetyRules rules,
      Consumer<Object> effectObserver,
      HostHandoverState handoverState,
      Supplier<List<MachineCompatibility>> peerCompatibility,
      Users users,
      JobFiles jobFiles,
      HostMounts mounts,
      Function<Resumption, CompletableFuture<Resumption.Answer>> rollback) {}

  /** Classifies a guest's access to its home's files for the balancer. */
  public enum FileUse {
    ORDINARY,
    /** The guest spends most of its time waiting for remote files. */
    WAITING,
    /** The guest has migrated to its home to avoid that wait. */
    RETURNED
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

  /**
   * The result of a migration.
   *
   * @param id the task
   * @param target the intended destination
   * @param failure a one-line reason for the failure, or null if the home has recorded the
   *     migration
   * @param stayReason the balancer's reason not to migrate, or null
   * @param pauseMillis how long the task was paused at the source until the home reassigned it
   * @param imageBytes the size of the transferred image
   */
  public record MoveOutcome(
      ProcessId id,
      HostId target,
      String failure,
      StayReason stayReason,
      double pauseMillis,
      long imageBytes) {
    /** Creates the result of a migration that was attempted. */
    public MoveOutcome(
        ProcessId id, HostId target, String failure, double pauseMillis, long imageBytes) {
      this(id, target, failure, /* stayReason= */ null, pauseMillis, imageBytes);
    }

    /** Returns the result of a migration that was rejected before any transfer. */
    public static MoveOutcome refused(ProcessId id, String reason) {
      return new MoveOutcome(id, /* target= */ null, reason, 0, 0);
    }

    /** Returns the result of a migration that the balancer rejected. */
    public static MoveOutcome refused(ProcessId id, Stay stay) {
      return new MoveOutcome(id, /* target= */ null, stay.message(), stay.reason(), 0, 0);
    }
  }

  /** A guest's phase as the scheduler sees it. */
  public enum Phase {
    /** Starting, or fetching the blobs needed to start. */
    PREPARING,
    /** Running, or terminating within its grace period. */
    RUNNING,
    /** Frozen in place. */
    FROZEN,
    /** Suspended for the machine's owner, but still able to migrate. */
    SUSPENDED,
    /** Running while the migration target considers the offer. */
    OFFERED,
    /** Paused in order to leave this node. */
    MOVING,
    /** Not here yet; capacity is reserved for the incoming migration. */
    ARRIVING,
    /** No longer on this node, although the home may not know that yet. */
    LEFT
  }

  /**
   * A guest as the scheduler sees it.
   *
   * @param id the task
   * @param incarnation the attempt number
   * @param spec the job specification
   * @param phase the current phase
   * @param arrivedAtMillis the arrival time on this node, in epoch milliseconds
   * @param cpuMillis the CPU time used on this node
   * @param rssBytes the resident memory
   * @param imageBytes the size of the latest image, or an estimate
   * @param dirtyBytes the bytes changed since the previous image; the full size if unknown
   * @param fileUse how the guest uses its home's files
   */
  public record GuestView(
      ProcessId id,
      int incarnation,
      JobSpec spec,
      Phase phase,
      long arrivedAtMillis,
      long cpuMillis,
      long rssBytes,
      long imageBytes,
      long dirtyBytes,
      FileUse fileUse) {
    /** Creates a view of a guest whose rate of change is unknown. */
    public GuestView(
        ProcessId id,
        int incarnation,
        JobSpec spec,
        Phase phase,
        long arrivedAtMillis,
        long cpuMillis,
        long rssBytes,
        long imageBytes) {
      this(
          id,
          incarnation,
          spec,
          phase,
          arrivedAtMillis,
          cpuMillis,
          rssBytes,
          imageBytes,
          imageBytes,
          FileUse.ORDINARY);
    }

    /**
     * Returns the directory for staged files. Must match {@code WorkDirectory}.
     *
     * @param guestsRoot this node's {@link ProcessHost#directory}
     */
    public Path workDirectory(Path guestsRoot) {
      Path guestDirectory = guestsRoot.resolve(id + "-" + incarnation);
      return (spec.move() == MoveMode.LIVE ? guestDirectory.resolve("travels") : guestDirectory)
          .resolve("work");
    }
  }

  /**
   * A snapshot of the host, sent to the scheduler and the load monitor after changes.
   *
   * @param guests the guests and incoming migrations, except queued and finished guests
   * @param free the unreserved resources
   * @param freeSlots how many more tasks the host would run
   * @param prefetchSlots how many further tasks it would prefetch, because its current tasks are
   *     very short
   * @param placedByHome the number of attempts accepted from each home in this session; see {@code
   *     Invitation}
   * @param diskFull true if the host accepts no tasks because its disk is full
   */
  public record Guests(
      List<GuestView> guests,
      Resources free,
      int freeSlots,
      int prefetchSlots,
      Map<NodeName, Long> placedByHome,
      boolean diskFull) {
    /** Creates a snapshot of a host whose disk is not full. */
    public Guests(
        List<GuestView> guests,
        Resources free,
        int freeSlots,
        int prefetchSlots,
        Map<NodeName, Long> placedByHome) {
      this(guests, free, freeSlots, prefetchSlots, placedByHome, false);
    }

    /** Returns the number of occupied slots. */
    public int usedSlots() {
      return (int) guests.stream().filter(guest -> guest.phase() != Phase.LEFT).count();
    }
  }
}
