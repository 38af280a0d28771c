package dev.mosey.node.home;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.journal.PersistentHomeState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.home.queue.QueueHead;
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

/**
 * The message protocol of the home actor, which owns the job records and the queue of jobs
 * submitted on this node.
 */
public final class Home {
  private Home() {}

  /** Creates the home actor, which keeps the job records open until it receives {@link Stop}. */
  public static Behavior<Command> create(HomeDependencies dependencies) {
    return HomeActor.create(dependencies);
  }

  /** The messages that the home actor accepts. */
  public sealed interface Command {}

  /** A report or a chunk of output from a host. */
  public record Received(Envelope envelope) implements Command {}

  /**
   * A user request. The home replies after the commit, or immediately if it refuses the request.
   * There is no reply if the node stops first; a retry must use the same idempotency key.
   */
  public record Request(BooksCommand command, ActorRef<BooksReply> replyTo) implements Command {}

  /** A command from another component of this node. No reply is sent. */
  public record InternalCommand(BooksCommand command) implements Command {}

  /**
   * Runs a query on the committed job records, which include all acknowledged requests. Writes do
   * not block the query. The function must not retain the view.
   */
  public record Read<T>(Function<HomeView, T> query, ActorRef<T> replyTo) implements Command {}

  /**
   * Completes {@code changed} when the state, host, output or history entry of a task changes.
   * {@link ProcessId#SINGLE} watches the whole job. The caller can complete the future to stop
   * watching. The future is cancelled if the task belongs to another home.
   */
  public record NextChange(ProcessId processId, CompletableFuture<Void> changed)
      implements Command {}

  /**
   * Per-user data from all other homes: past usage for fair-share ordering, and current allocation
   * and demand for user limits.
   */
  public record SharesChanged(Map<String, Double> shares, Map<String, UserLoad> loads)
      implements Command {}

  /**
   * Subscribes {@code observer} to queue changes, starting with the current queue. The observer
   * runs on the home's thread and must not block.
   */
  public record SubscribeToQueue(Consumer<Queue> observer) implements Command {}

  /**
   * Subscribes {@code subscriber} to the committed job events of this home, in order. The
   * subscriber runs on the home's thread and must not block.
   */
  public record SubscribeToEvents(Consumer<List<EventView>> subscriber) implements Command {}

  /**
   * Registers a listener for the placements of tasks with exports, replacing any previous listener.
   */
  public record WatchPlacements(PlacementListener listener) implements Command {}

  /**
   * Receives the placements of tasks with exports before their hosts do. The methods run on the
   * home's thread and must not block.
   */
  public interface PlacementListener {
    /** An attempt has been placed. The image is null if the attempt starts from the beginning. */
    void onPlaced(ProcessId task, int incarnation, List<String> hosts, JobSpec spec, Image image);

    /** The attempt that was reported for this task has ended or has been superseded. */
    void onRemoved(ProcessId task, List<String> hosts);

    /** All current placements have been reported. The predicate is valid only during the call. */
    void onAllReported(Predicate<ProcessId> isLive);
  }

  /** Requests the ID of the job records. The home replies once they are open. */
  public record AwaitOpen(ActorRef<BooksId> replyTo) implements Command {}

  /** Requests the samples of the home's latency histograms, keyed by series. Answered at once. */
  public record GetLatencies(ActorRef<Map<String, Double>> replyTo) implements Command {}

  /** Requests the home's status. The home replies immediately in every phase. */
  public record GetStatus(ActorRef<Status> replyTo) implements Command {}

  /**
   * The status of the home.
   *
   * @param open true if the home accepts requests
   * @param closing true if the node is shutting down
   * @param pending the number of requests waiting for the next batch
   * @param lag the number of finished tasks that are not yet in the history
   */
  public record Status(boolean open, boolean closing, int pending, int lag) {}

  /**
   * Commits the pending commands, writes a snapshot and stops the home. The reply is sent once
   * everything is durable. Later requests are refused.
   */
  public record Stop(ActorRef<Done> replyTo) implements Command {}

  /**
   * A summary of the queue for the scheduler.
   *
   * @param heads the first jobs that are eligible to start, in queue order
   * @param waiting the total number of pending tasks
   * @param unreachableHosts the hosts whose capacity offers are no longer valid; see {@link
   *     dev.mosey.policy.home.message.HomeEffect.QueueChanged}
   * @param usageByUser the fair-share usage at this home, for a bounded number of users
   * @param loads the allocation and demand at this home, for a bounded number of users; empty if no
   *     user limits are set
   */
  public record Queue(
      List<QueueHead> heads,
      long waiting,
      Set<NodeName> unreachableHosts,
      Map<String, Double> usageByUser,
      Map<String, UserLoad> loads) {
    public Queue {
      heads = List.copyOf(heads);
      unreachableHosts = Set.copyOf(unreachableHosts);
      usageByUser = Map.copyOf(usageByUser);
      loads = Map.copyOf(loads);
    }
  }

  /**
   * Reports whether the daemon has joined a cluster in this session. No host reports can arrive
   * before that.
   */
  public record Joined(boolean hasJoined) implements Command {}

  /** Reports the current membership, from which the home chooses witnesses. */
  public record MembershipChanged(MembershipView view) implements Command {}

  /** The periodic timer for lease expiry and other timeouts. */
  record Tick() implements Command {}

  /** The entity has replayed the journal. From now on only the home actor mutates the state. */
  record Recovered(PersistentHomeState state, long lastSequenceNumber) implements Command {}

  /** The events of this batch are durable. */
  record Written(long batch) implements Command {}

  /** The disk access that the effects of this batch need has finished. */
  record EffectsPrepared(long batch, CompletableFuture<List<HomeEffect>> effects)
      implements Command {}

  /** The entity has stopped, on request or after a failed write. */
  record EntityStopped() implements Command {}

  /** The read replica has stopped because of a bug. */
  record ReplicaStopped() implements Command {}

  /** The backoff has elapsed and the job records should be reopened. */
  record Reopen() implements Command {}

  /** A snapshot has been saved or has failed. This prompts a sweep of unused blobs and output. */
  record SnapshotFinished() implements Command {}

  /** The final snapshot is durable. */
  record Closed() implements Command {}

  /** New output of these tasks is durable. */
  record OutputSynced(Set<ProcessId> processIds) implements Command {}

  /** The history now covers all journal records up to this one. */
  record Projected(long sequenceNumber) implements Command {}

  /** Returns the answer to new work on a node whose disk is full. */
  public static BooksReply.Refused diskFullRefusal(NodeName node) {
    return new BooksReply.Refused(
        "full",
        "node " + node + " cannot accept new jobs: its disk is full",
        "free disk space on that node, or submit to another node");
  }

  /** Returns the answer to a change that was accepted, but whose write waits for space. */
  static BooksReply.Refused deferral(NodeName node) {
    return new BooksReply.Refused(
        "deferred",
        "node " + node + " has not recorded the change yet: its disk is full",
        "free disk space on that node; the change then takes effect, unless the node restarts"
            + " first");
  }
}
