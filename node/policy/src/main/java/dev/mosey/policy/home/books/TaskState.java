package dev.mosey.policy.home.books;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.NodeShare;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Witnesses;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The immutable, individual state of a task that is or has been placed.
 *
 * @param position the position in the job
 * @param phase the current phase
 * @param incarnation the latest attempt number
 * @param host the current host if {@code PLACED}, otherwise the last one
 * @param image the image from which the current or next attempt resumes; null to start from the
 *     beginning
 * @param checkpoint the latest checkpoint stored at the home, or null
 * @param checkpointOf the attempt that created {@code checkpoint}, or 0
 * @param move the number of the last migration that was committed or aborted
 * @param movesCount the number of migrations
 * @param moves the latest migrations, at most {@link #MOVE_HISTORY_MAX}
 * @param failures how often the task failed and was retried
 * @param restarts how often the task was requeued after a host had accepted it
 * @param cancelled whether termination has been requested
 * @param lapsed true if the task is pending because its lease expired or its node was forgotten;
 *     the last host may still report an exit
 * @param sinceMillis when the task entered this phase, in epoch milliseconds
 * @param ending the exit, if {@code ENDED}
 * @param why why a pending task was requeued or why the last migration was aborted, or null
 * @param losses the nodes lost while running the task, oldest first, at most {@link
 *     #LOSS_HISTORY_MAX}; cleared on release
 * @param held why the task is held individually; empty if a user holds it, null if it is not held
 * @param earlier the previous checkpoint at the home, used if {@code checkpoint} is unreadable; or
 *     null
 * @param earlierOf the attempt that created {@code earlier}, or 0
 * @param failedOn the nodes on which the task failed, oldest first, at most {@link
 *     #FAILED_NODES_MAX}
 * @param notBeforeMillis the earliest restart time in epoch milliseconds, or 0 for no delay
 * @param frozen the initiator of a freeze, or null; {@code HAND} on a placed task is a manual
 *     request
 * @param freezes how often hosts have frozen the task
 * @param again whether the task restarts after the requested termination
 * @param attempts the earlier attempts, oldest first, at most {@link #ATTEMPT_HISTORY_MAX}
 * @param cause the code for {@code why}
 * @param witnesses the latest attempt's witnesses, or null if its host may not extend the lease
 * @param group the nodes of a placed multi-node task, or null
 * @param skipped how many attempts their hosts have refused or returned without starting them
 */
@RecordBuilder
@RecordBuilder.Options(addStaticBuilder = false, enableWither = false)
public record TaskState(
    int position,
    Phase phase,
    int incarnation,
    HostId host,
    Image image,
    Image checkpoint,
    int checkpointOf,
    int move,
    int movesCount,
    List<MoveRecord> moves,
    int failures,
    int restarts,
    boolean cancelled,
    boolean lapsed,
    long sinceMillis,
    RecordedExit ending,
    String why,
    List<NodeLoss> losses,
    String held,
    Image earlier,
    int earlierOf,
    List<NodeName> failedOn,
    long notBeforeMillis,
    FrozenBy frozen,
    int freezes,
    boolean again,
    List<Attempt> attempts,
    Cause cause,
    Witnesses witnesses,
    @JsonInclude(JsonInclude.Include.NON_NULL) NodeGroup group,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) int skipped) {
  /** The number of migrations retained per task. Older ones are only in the move ledger. */
  public static final int MOVE_HISTORY_MAX = 32;

  /** The number of recent node losses retained per task. */
  public static final int LOSS_HISTORY_MAX = 16;

  /** The maximum length of the list of nodes on which a task has failed. */
  public static final int FAILED_NODES_MAX = 16;

  /** The number of earlier attempts retained per task. */
  public static final int ATTEMPT_HISTORY_MAX = 16;

  /**
   * An earlier run of the task, after which it was requeued.
   *
   * @param host the last host of the run
   * @param incarnation the attempt number on that host
   * @param startedAtMillis when the task was placed
   * @param endedAtMillis when the task was known to have stopped
   * @param why why the task was requeued, or null
   * @param interruption how the host stopped the task; null if it failed or the user restarted it
   * @param resumedFromMillis the creation time of the image from which the next attempt resumed; 0
   *     if that attempt started from the beginning, null if it has not been placed
   * @param cause the code for {@code why}
   * @param earlierHosts the nodes from which the task had migrated directly since that image
   */
  public record Attempt(
      NodeName host,
      int incarnation,
      long startedAtMillis,
      long endedAtMillis,
      String why,
      @JsonInclude(JsonInclude.Include.NON_NULL) Interruption interruption,
      @JsonInclude(JsonInclude.Include.NON_NULL) Long resumedFromMillis,
      Cause cause,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<NodeName> earlierHosts) {

    /** Derives the cause from the text if an older version wrote no code. */
    public Attempt {
      earlierHosts = earlierHosts == null ? List.of() : List.copyOf(earlierHosts);
      cause = Cause.resolve(cause, why);
    }

    Attempt withResumption(String newReason, Long newResumedFromMillis) {
      return new Attempt(
          host,
          incarnation,
          startedAtMillis,
          endedAtMillis,
          newReason,
          interruption,
          newResumedFromMillis,
          cause,
          earlierHosts);
    }
  }

  /** How a host stopped a task that had not finished. */
  public enum Interruption {
    /** The host handed over an image, as for a freeze or a migration. */
    SAVED,
    /** The task may have kept running after its last checkpoint. */
    LOST
  }

  /**
   * The loss of a node that was running the task.
   *
   * @param node the lost node
   * @param incarnation the attempt that ran on the node
   * @param atMillis when the node last reported or its restart was detected, in epoch milliseconds
   */
  public record NodeLoss(NodeName node, int incarnation, long atMillis) {}

  /** The lifecycle phase of a task. */
  public enum Phase {
    /** Pending in the queue. */
    WAITING,
    /** Assigned to a host. */
    PLACED,
    /** Finished, with any outcome. */
    ENDED
  }

  /** Copies the lists and supplies defaults for fields that older versions did not write. */
  public TaskState {
    moves = moves == null ? List.of() : List.copyOf(moves);
    losses = losses == null ? List.of() : List.copyOf(losses);
    failedOn = failedOn == null ? List.of() : List.copyOf(failedOn);
    attempts = attempts == null ? List.of() : List.copyOf(attempts);
    cause = Cause.resolve(cause, why);
  }

  /** Returns why the task was last requeued or failed to migrate, or null. */
  public Reason reason() {
    return Reason.of(cause, why);
  }

  /** True if a user has requested a freeze, whether or not it has completed. */
  public boolean hasFreezeRequest() {
    return frozen == FrozenBy.HAND;
  }

  /** Returns why this task is held individually, or null. */
  public Reason holdReason() {
    if (hasUserHold()) {
      return PendingReasons.HELD;
    }
    return Reason.of(hasFreezeRequest() ? Cause.FROZEN : Cause.HOSTS_DIED, held);
  }

  /** Creates the state of a pending task whose last attempt number was {@code incarnation}. */
  static TaskState waiting(int position, int incarnation, long atMillis) {
    return TaskStateBuilder.builder()
        .position(position)
        .phase(Phase.WAITING)
        .incarnation(incarnation)
        .sinceMillis(atMillis)
        .build();
  }

  /** True if the task is pending with a retry delay. */
  boolean hasRetryDelay() {
    return phase == Phase.WAITING && notBeforeMillis > 0;
  }

  /**
   * True if the task is pending and its placement is constrained by earlier failures or by its
   * image.
   */
  boolean hasPlacementConstraints() {
    return phase == Phase.WAITING && (!failedOn.isEmpty() || requiredMachine() != null);
  }

  /** Returns the kind of machine that can restore the task's image, or null for any. */
  public MachineCompatibility requiredMachine() {
    return image == null ? null : MachineCompatibility.ofImage(image.format());
  }

  /** True if the task is assigned to a host. */
  public boolean isPlaced() {
    return phase == Phase.PLACED;
  }

  /** True if the task is placed, and its attempt is not known to have stopped on {@link #host}. */
  public boolean holdsHost() {
    return isPlaced() && (group == null || group.endOf(group.indexOf(host.node())).isEmpty());
  }

  /** True if the attempt is cancelled, or has already stopped on one of its nodes. */
  public boolean mustStop() {
    return cancelled || (group != null && !group.ends().isEmpty());
  }

  /** Returns the hosts of a placed task, in the order of their shares. */
  public List<HostId> hosts() {
    return group == null ? List.of(host) : group.shares().stream().map(NodeShare::host).toList();
  }

  /** Returns the state with one node's host and witnesses, to which all rules for leases apply. */
  TaskState onShare(int index) {
    if (index == 0 || group == null) {
      return this;
    }
    NodeShare share = group.shares().get(index);
    return toBuilder().host(share.host()).witnesses(share.witnesses()).build();
  }

  TaskState withGroup(NodeGroup newGroup) {
    return toBuilder().group(newGroup).build();
  }

  /** Returns the node to which the end of the attempt is attributed. */
  NodeName failedNode() {
    return group == null
        ? host.node()
        : group.nodeOf(group.firstFailure().map(BooksEvent.ShareEnded::share).orElse(0));
  }

  TaskState placed(HostId newHost, int newIncarnation, long atMillis, Witnesses newWitnesses) {
    TaskStateBuilder builder =
        toBuilder()
            .witnesses(newWitnesses)
            .phase(Phase.PLACED)
            .incarnation(newIncarnation)
            .host(newHost);
    // The list of attempts keeps the reason for the requeue.
    builder.why(null);
    builder.cause(null);
    builder.lapsed(false);
    builder.notBeforeMillis(0);
    builder.frozen(null);
    builder.sinceMillis(atMillis);
    changeLastAttempt(
        builder,
        lastAttempt ->
            lastAttempt.withResumption(
                lastAttempt.why(), image == null ? 0 : image.takenAtMillis()));
    return builder.build();
  }

  /** True if the current attempt arrived by migration rather than from the queue. */
  public boolean arrivedByMigration() {
    return phase == Phase.PLACED
        && !moves.isEmpty()
        && moves.getLast().atMillis() >= sinceMillis
        && moves.getLast().to().node().equals(host.node());
  }

  /** Returns the node on which the task ran before its current attempt, or null. */
  public NodeName lastRanOn() {
    if (arrivedByMigration()) {
      return moves.getLast().from().node();
    }
    return attempts.isEmpty() ? null : attempts.getLast().host();
  }

  TaskState moved(MoveRecord moveRecord, BooksEvent.Moved e) {
    return toBuilder()
        .phase(Phase.PLACED)
        .incarnation(e.incarnation())
        .host(moveRecord.to())
        .witnesses(e.witnesses())
        .image(e.image())
        .move(e.move())
        .movesCount(movesCount + 1)
        .moves(appendBounded(moves, moveRecord, MOVE_HISTORY_MAX))
        .lapsed(false)
        .build();
  }

  private static <T> List<T> appendBounded(List<T> items, T item, int limit) {
    List<T> result = new ArrayList<>(items);
    result.add(item);
    return result.subList(Math.max(0, result.size() - limit), result.size());
  }

  /** Returns when the task was assigned to its current host, in epoch milliseconds. */
  public long hostSinceMillis() {
    return moves.isEmpty() ? sinceMillis : Math.max(sinceMillis, moves.getLast().atMillis());
  }

  TaskState moveAborted(int moveNumber, String reason) {
    return toBuilder()
        .move(Math.max(move, moveNumber))
        .why(reason)
        .cause(Cause.MIGRATION_FAILED)
        .build();
  }

  TaskState requeued(BooksEvent.Requeued e) {
    TaskStateBuilder builder = toBuilder();
    boolean hasRun = phase == Phase.PLACED && e.proof() != Proof.REFUSED;
    builder.phase(Phase.WAITING).group(null);
    builder.image(e.image());
    if (e.image() == null) {
      clearCheckpoints(builder);
    } else if (e.image().equals(earlier) && !e.image().equals(checkpoint)) {
      revertToPreviousCheckpoint(builder);
    }
    builder.failures(failures + (e.countsAsFailure() ? 1 : 0));
    builder.skipped(skipped + (phase == Phase.PLACED && !hasRun ? 1 : 0));
    builder.restarts(restarts + (hasRun && e.frozen() == null ? 1 : 0));
    if (hasRun && host != null) {
      Attempt attempt =
          new Attempt(
              host.node(),
              incarnation,
              sinceMillis,
              e.at(),
              e.why(),
              interruption(e),
              /* resumedFromMillis= */ null,
              e.cause(),
              sourcesSince(e.image()));
      builder.attempts(appendBounded(attempts, attempt, ATTEMPT_HISTORY_MAX));
    } else if (arrivedByMigration()) {
      builder.attempts(
          appendBounded(attempts, attemptBeforeFailedMigration(e), ATTEMPT_HISTORY_MAX));
      builder.moves(moves.subList(0, moves.size() - 1));
      builder.movesCount(movesCount - 1);
    } else if (phase == Phase.PLACED && image != null && e.image() == null) {
      changeLastAttempt(
          builder,
          lastAttempt -> lastAttempt.withResumption(lastAttempt.why() + "; " + e.why(), null));
    }
    builder.frozen(hasFreezeRequest() ? frozen : e.frozen());
    builder.freezes(freezes + (builder.frozen() == null || hasFreezeRequest() ? 0 : 1));
    // Ignore any late result of an attempt that the user has restarted, or that lost a node.
    builder.lapsed(
        !again
            && group == null
            && (e.proof() == Proof.LEASE_LAPSED || e.proof() == Proof.FORGOTTEN));
    builder.cancelled(cancelled && !again);
    builder.again(false);
    builder.sinceMillis(e.at());
    builder.why(e.why());
    builder.cause(e.cause());
    builder.notBeforeMillis(e.notBefore());
    if (e.countsAsFailure() && host != null && group == null) {
      List<NodeName> otherNodes =
          failedOn.stream().filter(node -> !node.equals(host.node())).toList();
      builder.failedOn(appendBounded(otherNodes, host.node(), FAILED_NODES_MAX));
    }
    if (e.hostLostAt() > 0 && host != null) {
      NodeLoss loss = new NodeLoss(failedNode(), incarnation, e.hostLostAt());
      builder.losses(appendBounded(losses, loss, LOSS_HISTORY_MAX));
    }
    return builder.build();
  }

  /** The target never ran the task, so the history records an interruption, not a migration. */
  private Attempt attemptBeforeFailedMigration(BooksEvent.Requeued e) {
    Reason failure = InterruptionReasons.migrationFailed(e.why());
    List<NodeName> sources = sourcesSince(e.image());
    return new Attempt(
        lastRanOn(),
        incarnation - 1,
        sinceMillis,
        e.at(),
        failure.text(),
        sources.isEmpty() ? Interruption.SAVED : Interruption.LOST,
        /* resumedFromMillis= */ null,
        failure.cause(),
        sources);
  }

  /** Returns the sources of the direct migrations that have followed this checkpoint. */
  private List<NodeName> sourcesSince(Image resumeImage) {
    if (!Image.isPartial(image) || checkpoint == null || !checkpoint.equals(resumeImage)) {
      return List.of();
    }
    return moves.reversed().stream()
        .limit(Math.max(0, incarnation - checkpointOf))
        .map(record -> record.from().node())
        .distinct()
        .toList();
  }

  private Interruption interruption(BooksEvent.Requeued e) {
    if (again || e.countsAsFailure()) {
      return null;
    }
    return e.proof() == Proof.HOST_WORD && e.hostLostAt() == 0 && e.image() != null && !e.unsaved()
        ? Interruption.SAVED
        : Interruption.LOST;
  }

  TaskState checkpointed(Image newCheckpoint, int imageIncarnation) {
    boolean isNewer =
        checkpoint == null
            || imageIncarnation > checkpointOf
            || imageIncarnation == checkpointOf
                && newCheckpoint.takenAtMillis() >= checkpoint.takenAtMillis();
    if (!isNewer) {
      return this;
    }
    TaskStateBuilder builder = toBuilder();
    // Prefer the home's copy of the same image, because the host may fail. Also prefer a checkpoint
    // that arrived after the lease expired, because it is newer.
    boolean isSameState = image != null && image.hasSameStateAs(newCheckpoint);
    boolean isLateCheckpoint = phase == Phase.WAITING && lapsed && imageIncarnation == incarnation;
    builder.image(isSameState || isLateCheckpoint ? newCheckpoint : image);
    if (checkpoint != null && !checkpoint.blob().equals(newCheckpoint.blob())) {
      builder.earlier(checkpoint);
      builder.earlierOf(checkpointOf);
    }
    builder.checkpoint(newCheckpoint);
    builder.checkpointOf(imageIncarnation);
    return builder.build();
  }

  /**
   * Returns the state without an unreadable image, falling back to the previous checkpoint if there
   * is one.
   */
  TaskState imageLost(Blob blob, String reason) {
    TaskStateBuilder builder = toBuilder();
    if (earlier != null && earlier.blob().equals(blob)) {
      builder.earlier(null);
      builder.earlierOf(0);
    }
    if (checkpoint != null && checkpoint.blob().equals(blob)) {
      revertToPreviousCheckpoint(builder);
    }
    if (phase == Phase.WAITING && image != null && image.blob().equals(blob)) {
      builder.image(builder.checkpoint());
      if (builder.image() == null) {
        changeLastAttempt(
            builder,
            lastAttempt -> lastAttempt.withResumption(lastAttempt.why() + "; " + reason, null));
      }
    }
    builder.why(reason);
    builder.cause(Cause.CHECKPOINT_LOST);
    return builder.build();
  }

  TaskState withAttempts(List<BooksEvent.PastAttempt> pastAttempts) {
    TaskStateBuilder builder = toBuilder();
    for (BooksEvent.PastAttempt past : pastAttempts) {
      Attempt attempt =
          new Attempt(
              past.host(),
              past.incarnation(),
              past.startedAt(),
              past.endedAt(),
              past.why(),
              /* interruption= */ null,
              /* resumedFromMillis= */ null,
              past.cause(),
              List.of());
      builder.attempts(appendBounded(builder.attempts(), attempt, ATTEMPT_HISTORY_MAX));
    }
    return builder.build();
  }

  TaskState withCancelRequested() {
    return toBuilder().cancelled(true).again(false).build();
  }

  /** Returns the state after a request to terminate and restart the task. */
  TaskState withRestartRequested() {
    return toBuilder().cancelled(true).again(true).frozen(null).held(null).build();
  }

  /**
   * Returns the state to which an exit applies. If the attempt was presumed lost but its host has
   * now reported the exit, the task never restarted, so the requeue is removed from its history.
   */
  public TaskState beforeExit(BooksEvent.Ended e) {
    if (!lapsed
        || e.host() == null
        || attempts.isEmpty()
        || attempts.getLast().incarnation() != e.incarnation()) {
      return this;
    }
    return toBuilder()
        .restarts(Math.max(0, restarts - 1))
        .sinceMillis(attempts.getLast().startedAtMillis())
        .attempts(attempts.subList(0, attempts.size() - 1))
        .why(null)
        .cause(null)
        .build();
  }

  TaskState ended(RecordedExit exit, HostId lastHost, long atMillis) {
    TaskStateBuilder builder =
        toBuilder().phase(Phase.ENDED).incarnation(exit.incarnation()).host(lastHost).image(null);
    clearCheckpoints(builder);
    builder.lapsed(false);
    builder.sinceMillis(atMillis);
    builder.ending(exit).group(null);
    builder.losses(List.of());
    builder.held(null);
    builder.failedOn(List.of());
    builder.notBeforeMillis(0);
    builder.frozen(null);
    return builder.build();
  }

  private boolean hasUserHold() {
    return held != null && held.isEmpty();
  }

  TaskState heldByUser() {
    return held("", /* frozenBy= */ null);
  }

  TaskState held(String reason, FrozenBy frozenBy) {
    return toBuilder().held(reason).frozen(frozenBy == null ? frozen : frozenBy).build();
  }

  /** Returns the state without any hold, freeze, retry delay or node losses. */
  TaskState released() {
    return toBuilder().losses(List.of()).held(null).notBeforeMillis(0).frozen(null).build();
  }

  /**
   * Returns the state without an attempt's node loss, after the host has reported that it was only
   * partitioned.
   */
  TaskState withoutLoss(int clearedIncarnation) {
    TaskStateBuilder builder =
        toBuilder()
            .losses(
                losses.stream().filter(loss -> loss.incarnation() != clearedIncarnation).toList());
    if (!hasUserHold()) {
      builder.held(hasFreezeRequest() ? PendingReasons.FROZEN.text() : null);
    }
    return builder.build();
  }

  /**
   * True if the image is consistent with the task's output at the home. Each attempt truncates the
   * output to the point from which it resumes, which invalidates older attempts' images beyond that
   * point. The only valid images are those of the latest attempt and the one from which that
   * attempt resumes.
   *
   * @param imageIncarnation the attempt that created the image
   */
  public boolean canResumeFrom(int imageIncarnation, Image candidate) {
    boolean isFromLatestAttempt =
        imageIncarnation == incarnation && (phase == Phase.PLACED || lapsed);
    return isFromLatestAttempt || image != null && image.hasSameStateAs(candidate);
  }

  /** True if the image is one of the two checkpoints stored at the home. */
  public boolean hasCheckpoint(Image candidate) {
    return candidate.equals(checkpoint) || candidate.equals(earlier);
  }

  /**
   * Returns the latest image from which a new attempt can resume, or null to start from the
   * beginning.
   */
  public Image resumeFrom() {
    if (Image.isPartial(image)
        || (checkpoint != null && (checkpointOf == incarnation || image == null))) {
      return checkpoint;
    }
    return image;
  }

  /** Returns the images from which the task can resume. A checkpoint supersedes the start image. */
  Stream<Image> currentImages() {
    return Stream.of(isPlaced() ? resumeFrom() : image, checkpoint).filter(Objects::nonNull);
  }

  private TaskStateBuilder toBuilder() {
    return TaskStateBuilder.builder(this);
  }

  private static void changeLastAttempt(TaskStateBuilder builder, UnaryOperator<Attempt> change) {
    if (!builder.attempts().isEmpty()) {
      List<Attempt> changed = new ArrayList<>(builder.attempts());
      changed.add(change.apply(changed.removeLast()));
      builder.attempts(changed);
    }
  }

  private static void clearCheckpoints(TaskStateBuilder builder) {
    builder.checkpoint(null).checkpointOf(0).earlier(null).earlierOf(0);
  }

  private static void revertToPreviousCheckpoint(TaskStateBuilder builder) {
    builder.checkpoint(builder.earlier()).checkpointOf(builder.earlierOf());
    builder.earlier(null).earlierOf(0);
  }
}
