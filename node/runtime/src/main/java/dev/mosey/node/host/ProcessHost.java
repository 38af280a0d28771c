package dev.mosey.node.host;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.files.JobFiles;
import dev.mosey.node.files.Resumption;
import dev.mosey.node.files.daemon.HostMounts;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.store.BlobStore;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.BlobSource;
import dev.mosey.node.user.Users;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.host.Capacity;
import dev.mosey.policy.host.GuestsSettings;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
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
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;

/** Runs the processes that are placed on this node: what others may tell it, and what it tells. */
public final class ProcessHost {
  /** What nodes' data directories are in, unless somebody says otherwise. */
  private static final String STATE = "mosey";

  private static final String GUESTS = ".guests";

  private ProcessHost() {}

  /**
   * Where guests have what is theirs while they are here: in the data directory, which in a shared
   * cluster no user can enter; then beside it, or beside the folder that is for such directories
   * alone and closed as well.
   */
  public static Path directory(Path data, Users users) {
    if (users == Users.ONE) {
      return data.resolve("guests.d");
    }
    Path folder = data.toAbsolutePath().getParent();
    return folder.endsWith(STATE)
        ? folder.resolveSibling(STATE + GUESTS).resolve(data.getFileName())
        : folder.resolve(data.getFileName() + GUESTS);
  }

  /**
   * The process host of a node. Everything of earlier sessions has ended by now.
   *
   * @param parts what it works with
   */
  public static Behavior<Command> create(Parts parts) {
    return HostActor.create(parts);
  }

  /**
   * What a process host works with.
   *
   * @param post sends to homes and hosts
   * @param machine tells this machine from others that have had the node's name; null = not said
   * @param keeper runs the bodies; ended by whoever started it
   * @param blobs this node's blobs
   * @param source brings blobs of other nodes
   * @param attachments where the streams of attached programs are met by their clients
   * @param memory what outlives the daemon
   * @param bootClock the clock of the leases
   * @param clock wall clock
   * @param directory for the processes' own directories; its content is deleted: see {@link
   *     #directory}
   * @param capacity how much the node takes
   * @param settings the bounds
   * @param guests times of leases, reports and moves
   * @param rules of "at most one": {@link SafetyRules#SAFE}
   * @param passing told of each effect before it is done
   * @param carried what the daemon before this one has handed over, or null
   * @param others of which kinds the other nodes are; null among them of who does not say
   * @param users for whom it runs them
   * @param jobFiles gives tasks the files of their submitters
   * @param mounts the mounts of running tasks; null for a host without any
   * @param rollback asks a task's home to roll its files back; null for a host without mounts
   */
  public record Parts(
      Transport post,
      String machine,
      Keeper keeper,
      BlobStore blobs,
      BlobSource source,
      Attachments attachments,
      HostStateStore memory,
      BootClock bootClock,
      InstantSource clock,
      Path directory,
      Capacity capacity,
      HostSettings settings,
      GuestsSettings guests,
      SafetyRules rules,
      Consumer<Object> passing,
      HostHandoverState carried,
      Supplier<List<MachineCompatibility>> others,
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

  /** What a process host understands. */
  public sealed interface Command
      permits Received,
          MoveOut,
          Watch,
          BlobsInUse,
          Freeze,
          KeepRoom,
          Forget,
          Succeed,
          ModeChanged,
          OwnerNeeds,
          MemberChanged,
          ShutDown,
          HandOver,
          Internal {}

  /** What only the actor tells itself. */
  non-sealed interface Internal extends Command {}

  /** Orders, chunks taken, offers, images: from homes and other hosts. */
  public record Received(Envelope envelope) implements Command {}

  /**
   * Give a process away: the only way in which a move begins.
   *
   * @param id the process, which runs here
   * @param target to which node
   * @param reason one word of the move ledger
   * @param predictedGainSeconds what the policy expects, 0 by hand
   * @param replyTo told once, when the move has ended in any way
   */
  public record MoveOut(
      ProcessId id,
      NodeName target,
      String reason,
      double predictedGainSeconds,
      ActorRef<MoveOutcome> replyTo)
      implements Command {}

  /** From now on {@code watcher} is told all guests after every change, coalesced. */
  public record Watch(ActorRef<Guests> watcher) implements Command {}

  /** Tells the names of all blobs that are needed here: a sweep of the blobs must keep them. */
  public record BlobsInUse(ActorRef<Set<String>> replyTo) implements Command {}

  /** Pack it and let it leave to the queue; what can't be packed now is left alone. */
  public record Freeze(ProcessId id, FrozenBy by) implements Command {}

  /**
   * For what room is kept here from now on, which balancers of other nodes leave alone.
   *
   * @param wish null for nothing
   */
  public record KeepRoom(RoomWish wish) implements Command {}

  /**
   * The home of this name is gone for good: other books may come under its name.
   *
   * @param replyTo told once that is durable, or waits for room on the disk
   */
  public record Forget(NodeName home, ActorRef<Done> replyTo) implements Command {}

  /**
   * The home of this name has these books now: forget others that are obeyed here.
   *
   * @param replyTo told whether there were any
   */
  public record Succeed(BooksId books, ActorRef<Boolean> replyTo) implements Command {}

  /** Whether it takes new guests. */
  public record ModeChanged(Mode mode) implements Command {}

  /** The owner of this machine needs it, or not: meanwhile others' processes stand still here. */
  public record OwnerNeeds(boolean all) implements Command {}

  /**
   * A node is a member again, unreachable, or gone: reports are sent and moves given up
   * accordingly.
   */
  public record MemberChanged(NodeName node, boolean reachable) implements Command {}

  /**
   * End everything in order: checkpoint what can be, stop the rest with grace; {@code replyTo} is
   * told when nothing runs any more.
   */
  public record ShutDown(ActorRef<Integer> replyTo) implements Command {}

  /**
   * Hand all to the daemon that takes this one's place: what can't be handed over leaves. After a
   * refusal only {@link ShutDown} is of use.
   *
   * @param ready how long what is in the middle of something may take to come to its end
   * @param patience how long the bodies wait for the next daemon
   */
  public record HandOver(Duration ready, Duration patience, ActorRef<Handing> replyTo)
      implements Command {}

  /**
   * The answer to {@link HandOver}.
   *
   * @param over what the next daemon is to have, or null
   * @param refused why nothing can be handed over, or null
   */
  public record Handing(HostHandoverState over, String refused) {}

  /**
   * How a move ended.
   *
   * @param id the process
   * @param target where it was to go
   * @param failed null when it has been journalled as moved, else why not in one line
   * @param stays the reason why it stays, if that is one of the balancer's
   * @param pauseMillis how long it stood still at the source until the home had placed it
   * @param imageBytes size of the image that was carried
   */
  public record MoveOutcome(
      ProcessId id,
      HostId target,
      String failed,
      StayReason stays,
      double pauseMillis,
      long imageBytes) {
    /** One that was begun. */
    public MoveOutcome(
        ProcessId id, HostId target, String failed, double pauseMillis, long imageBytes) {
      this(id, target, failed, null, pauseMillis, imageBytes);
    }

    /** One that came to nothing before anything was carried. */
    public static MoveOutcome refused(ProcessId id, String why) {
      return new MoveOutcome(id, null, why, 0, 0);
    }

    /** The same for a reason of the balancer's. */
    public static MoveOutcome refused(ProcessId id, Stay stay) {
      return new MoveOutcome(id, null, stay.sentence(), stay.reason(), 0, 0);
    }
  }

  /** How far a guest is, as the scheduler sees it. */
  public enum Phase {
    /** It starts, or what that needs is brought. */
    PREPARING,
    /** It runs. */
    RUNNING,
    /** It is kept from running. */
    FROZEN,
    /** The same for the owner of this machine: it may move. */
    RESTING,
    /** It runs on until the target of its move has answered. */
    OFFERED,
    /** It stands still, on its way out. */
    MOVING,
    /** Room is reserved for a move to here. */
    ARRIVING,
    /** It has gone, and its home may not know yet. */
    LEFT
  }

  /**
   * One guest as the scheduler sees it.
   *
   * @param id the process
   * @param incarnation which
   * @param spec what it is
   * @param phase how far it is
   * @param arrivedAtMillis when it came to this node, epoch milliseconds
   * @param cpuMillis processor time here so far
   * @param rssBytes resident memory
   * @param imageBytes size of its last image, or an estimate
   * @param dirtyBytes how much of that differs from the image before; all while it is not known
   * @param files how it uses its home's files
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
      FileUse files) {
    /** One of which it is not known how much of its image changes. */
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
     * Where it has its files if it is brought them, as {@link WorkDirectory} makes it.
     *
     * @param guests this node's {@link ProcessHost#directory}
     */
    public Path workDirectory(Path guests) {
      Path own = guests.resolve(id + "-" + incarnation);
      return (spec.move() == MoveMode.LIVE ? own.resolve("travels") : own).resolve("work");
    }
  }

  /**
   * All that is here now; sent to the scheduler and the load monitor after every change, coalesced.
   *
   * @param guests every guest
   * @param free resources not reserved
   * @param freeSlots how many processes more it would take
   * @param ahead how many it would take beyond that, because those here end within moments
   * @param placedByHome how many incarnations placed by each home it has ever accepted in this
   *     session: see Invitation
   * @param diskFull whether nobody is let in, whatever is free, because the disk has no room
   */
  public record Guests(
      List<GuestView> guests,
      Resources free,
      int freeSlots,
      int ahead,
      Map<NodeName, Long> placedByHome,
      boolean diskFull) {
    /** With room on the disk. */
    public Guests(
        List<GuestView> guests,
        Resources free,
        int freeSlots,
        int ahead,
        Map<NodeName, Long> placedByHome) {
      this(guests, free, freeSlots, ahead, placedByHome, false);
    }

    /** How many slots are taken. */
    public int running() {
      return (int) guests.stream().filter(guest -> guest.phase() != Phase.LEFT).count();
    }
  }
}
