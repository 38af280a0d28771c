package dev.mosey.node.home;

import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.BooksReply;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.UserLoad;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;

/** The books of the processes born here, and the queue: what others may tell it. */
public final class Home {
  private Home() {}

  /** Opens the books and keeps them until {@link Stop}. */
  public static Behavior<Command> create(HomeDependencies parts) {
    return HomeActor.create(parts);
  }

  /** What a home understands. */
  public sealed interface Command {}

  /** A report or a chunk of output from a host. */
  public record Received(Envelope envelope) implements Command {}

  /**
   * A user's wish; answered after its sync, or at once when it is refused. Never answered when the
   * node ends before; whoever asks again must use the same key.
   */
  public record Ask(BooksCommand command, ActorRef<BooksReply> replyTo) implements Command {}

  /** What another part of this node has found out or decided; nobody waits for an answer. */
  public record Learnt(BooksCommand command) implements Command {}

  /**
   * Reads the books as they are on the disk, with all that was answered before; however long a
   * write takes. The function must not keep them.
   */
  public record Read<T>(Function<HomeView, T> question, ActorRef<T> replyTo) implements Command {}

  /**
   * Completes {@code changed} when something of a process changes: its state, its host, its output,
   * what the history has of it; or of its job, for {@link ProcessId#SINGLE}. Who completes it
   * before waits no more. It is cancelled when the process is of another home.
   */
  public record NextChange(ProcessId process, CompletableFuture<Void> changed) implements Command {}

  /**
   * What users have used at all other homes, for the order of the queue; and what their jobs have
   * and want there now, for the limits of users.
   */
  public record SharesChanged(Map<String, Double> shares, Map<String, UserLoad> loads)
      implements Command {}

  /**
   * From now on {@code observer} is told of every change of the queue, the first time at once. It
   * is called by the home's thread and must only pass it on.
   */
  public record Observe(Consumer<Queue> observer) implements Command {}

  /**
   * From now on {@code follower} is told what happens to the jobs of this home, in order, once it
   * is on the disk. It is called by the home's thread and must only pass it on.
   */
  public record Follow(Consumer<List<EventView>> follower) implements Command {}

  /** Registers the listener. */
  public record WatchPlacements(PlacementListener listener) implements Command {}

  /**
   * Is told on the home's thread where tasks with exports run, before their hosts are. Its methods
   * must not block.
   */
  public interface PlacementListener {
    /** An attempt has been placed. The image is null if it starts from the beginning. */
    void placed(ProcessId task, int incarnation, String host, JobSpec spec, Image image);

    /** The attempt that was reported for this task has ended or has been superseded. */
    void removed(ProcessId task);

    /** All current placements have been reported. The predicate is valid only during the call. */
    void complete(Predicate<ProcessId> isLive);
  }

  /** Answered as soon as the books are open. */
  public record WhenOpen(ActorRef<BooksId> replyTo) implements Command {}

  /** Requests the samples of the home's latency histograms, keyed by series. Answered at once. */
  public record GetLatencies(ActorRef<Map<String, Double>> replyTo) implements Command {}

  /** How the books are, answered at once, whatever goes on. */
  public record Inspect(ActorRef<Condition> replyTo) implements Command {}

  /**
   * How the books are.
   *
   * @param open whether they take and answer requests
   * @param closing whether the node shuts down
   * @param pending requests that wait for the next write
   * @param lag ended tasks that the history lacks
   */
  public record Condition(boolean open, boolean closing, int pending, int lag) {}

  /**
   * Finishes what waits, writes a snapshot and ends; answered when everything is on the disk. What
   * comes after it is refused.
   */
  public record Stop(ActorRef<Done> replyTo) implements Command {}

  /**
   * What waits.
   *
   * @param heads the best of what may start now, in order, bounded
   * @param waiting how many tasks wait in all
   * @param silent hosts whose invitations stand no longer, see {@link
   *     dev.mosey.policy.home.HomeEffect.QueueChanged}
   * @param used what users have used here, bounded
   * @param loads what the jobs of users have and want here, bounded; empty while nobody has a limit
   */
  public record Queue(
      List<QueueHead> heads,
      long waiting,
      Set<NodeName> silent,
      Map<String, Double> used,
      Map<String, UserLoad> loads) {
    public Queue {
      heads = List.copyOf(heads);
      silent = Set.copyOf(silent);
      used = Map.copyOf(used);
      loads = Map.copyOf(loads);
    }
  }

  /** Whether the daemon has come into a cluster since its start: before that no host is heard. */
  public record Joined(boolean has) implements Command {}

  /** Time to look after lapses. */
  record Tick() implements Command {}

  /** The entity has read the journal: from now on the home alone changes these books. */
  record Recovered(PersistentHomeState state, long lastRecord) implements Command {}

  /** What this batch has led to is on the disk. */
  record Written(long batch) implements Command {}

  /** The entity has ended: its write failed, or it was asked to. */
  record EntityEnded() implements Command {}

  /** Who reads has nobody to ask, because of a fault in this program. */
  record ReplicaEnded() implements Command {}

  /** After a wait: open the books again. */
  record Reopen() implements Command {}

  /** A snapshot is on the disk: what the books name no more may be swept away. */
  record Saved() implements Command {}

  /** The last snapshot is on the disk. */
  record Closed() implements Command {}

  /** More output of these is on the disk. */
  record OutputSynced(Set<ProcessId> processes) implements Command {}

  /** The history has everything up to this record. */
  record Projected(long sequenceNumber) implements Command {}
}
