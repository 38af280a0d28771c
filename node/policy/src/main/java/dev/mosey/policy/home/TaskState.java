package dev.mosey.policy.home;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.policy.balance.MachineCompatibility;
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
import dev.mosey.protocol.job.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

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
 * @param moves the latest migrations, at most {@link #MOVES_KEPT}
 * @param failures how often the task failed and was retried
 * @param restarts how often the task was requeued after a host had accepted it
 * @param cancelled whether termination has been requested
 * @param lapsed true if the task is pending because its lease expired or its node was forgotten;
 *     the last host may still report an exit
 * @param sinceMillis when the task entered this phase, in epoch milliseconds
 * @param ending the exit, if {@code ENDED}
 * @param why why the task was requeued or its last migration was aborted, or null
 * @param losses the nodes lost while running the task, oldest first, at most {@link #LOSSES_KEPT};
 *     cleared on release
 * @param held why the task is held individually, or null
 * @param earlier the previous checkpoint at the home, used if {@code checkpoint} is unreadable; or
 *     null
 * @param earlierOf the attempt that created {@code earlier}, or 0
 * @param failedOn the nodes on which the task failed, oldest first, at most {@link #FAILED_ON_KEPT}
 * @param notBeforeMillis the earliest restart time in epoch milliseconds, or 0 for no delay
 * @param frozen the initiator of a freeze, or null; {@code HAND} on a placed task is a manual
 *     request
 * @param freezes how often hosts have frozen the task
 * @param again whether the task restarts after the requested termination
 * @param attempts the earlier attempts, oldest first, at most {@link #ATTEMPTS_KEPT}
 * @param cause the code for {@code why}
 */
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
    List<Loss> losses,
    String held,
    Image earlier,
    int earlierOf,
    List<NodeName> failedOn,
    long notBeforeMillis,
    FrozenBy frozen,
    int freezes,
    boolean again,
    List<Attempt> attempts,
    Cause cause) {
  /** The number of migrations retained per task. Older ones are only in the move ledger. */
  public static final int MOVES_KEPT = 32;

  /** The number of recent node losses retained per task. */
  public static final int LOSSES_KEPT = 16;

  /** The maximum length of the list of nodes on which a task has failed. */
  public static final int FAILED_ON_KEPT = 16;

  /** The number of earlier attempts retained per task. */
  public static final int ATTEMPTS_KEPT = 16;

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
   */
  public record Attempt(
      NodeName host,
      int incarnation,
      long startedAtMillis,
      long endedAtMillis,
      String why,
      @JsonInclude(JsonInclude.Include.NON_NULL) Interruption interruption,
      @JsonInclude(JsonInclude.Include.NON_NULL) Long resumedFromMillis,
      Cause cause) {

    /** Derives the cause from the text if an older version wrote no code. */
    public Attempt {
      cause = Cause.resolve(cause, why);
    }

    Attempt followedBy(String newWhy, Long newResumedFromMillis) {
      return new Attempt(
          host,
          incarnation,
          startedAtMillis,
          endedAtMillis,
          newWhy,
          interruption,
          newResumedFromMillis,
          cause);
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
  public record Loss(NodeName node, int incarnation, long atMillis) {}

  /** The lifecycle phase of a task. */
  public enum Phase {
    /** Pending in the queue. */
    WAITING,
    /** Assigned to a host. */
    PLACED,
    /** Finished, with any outcome. */
    ENDED
  }

  /** Copies the lists, and fills in what older versions did not write. */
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

  /** Returns why this task alone is held, or null. */
  public Reason holdReason() {
    return Reason.of(FreezeOrders.isWished(this) ? Cause.FROZEN : Cause.HOSTS_DIED, held);
  }

  /** Creates the state of a pending task whose last attempt number was {@code incarnation}. */
  static TaskState waiting(int position, int incarnation, long at) {
    Draft draft = new Draft(position);
    draft.phase = Phase.WAITING;
    draft.incarnation = incarnation;
    draft.sinceMillis = at;
    return draft.done();
  }

  /** True if the task is pending with a retry delay. */
  boolean rests() {
    return phase == Phase.WAITING && notBeforeMillis > 0;
  }

  /**
   * True if the task is pending and its placement is constrained by earlier failures or by its
   * image.
   */
  boolean isTriedAgain() {
    return phase == Phase.WAITING && (!failedOn.isEmpty() || needs() != null);
  }

  /** Returns the kind of machine that can restore the task's image, or null for any. */
  MachineCompatibility needs() {
    return image == null ? null : MachineCompatibility.ofImage(image.format());
  }

  /** True if the task is assigned to a host. */
  public boolean isPlaced() {
    return phase == Phase.PLACED;
  }

  TaskState placed(HostId to, int newIncarnation, long at) {
    Draft draft = new Draft(this);
    draft.phase = Phase.PLACED;
    draft.incarnation = newIncarnation;
    draft.host = to;
    draft.lapsed = false;
    draft.notBeforeMillis = 0;
    draft.frozen = null;
    draft.sinceMillis = at;
    draft.changeLastAttempt(
        last -> last.followedBy(last.why(), image == null ? 0 : image.takenAtMillis()));
    return draft.done();
  }

  /** True if the current attempt arrived by migration rather than from the queue. */
  public boolean cameByMove() {
    return phase == Phase.PLACED
        && !moves.isEmpty()
        && moves.getLast().atMillis() >= sinceMillis
        && moves.getLast().to().node().equals(host.node());
  }

  /** Returns the node on which the task ran before its current attempt, or null. */
  NodeName lastRanOn() {
    if (cameByMove()) {
      return moves.getLast().from().node();
    }
    return attempts.isEmpty() ? null : attempts.getLast().host();
  }

  TaskState moved(MoveRecord line, int newIncarnation, int attempt, Image from) {
    Draft draft = new Draft(this);
    draft.phase = Phase.PLACED;
    draft.incarnation = newIncarnation;
    draft.host = line.to();
    draft.image = from;
    draft.move = attempt;
    draft.movesCount++;
    draft.moves = newest(moves, line, MOVES_KEPT);
    draft.lapsed = false;
    return draft.done();
  }

  private static <T> List<T> newest(List<T> old, T one, int most) {
    List<T> result = new ArrayList<>(old);
    result.add(one);
    return result.subList(Math.max(0, result.size() - most), result.size());
  }

  /** Returns when the task was assigned to its current host, in epoch milliseconds. */
  public long hostSinceMillis() {
    return moves.isEmpty() ? sinceMillis : Math.max(sinceMillis, moves.getLast().atMillis());
  }

  TaskState moveAborted(int attempt, String reason) {
    Draft draft = new Draft(this);
    draft.move = Math.max(move, attempt);
    draft.why = reason;
    draft.cause = Cause.MIGRATION_FAILED;
    return draft.done();
  }

  TaskState requeued(BooksEvent.Requeued e) {
    Draft draft = new Draft(this);
    boolean ran = phase == Phase.PLACED && e.proof() != Proof.REFUSED;
    draft.phase = Phase.WAITING;
    draft.image = e.image();
    if (e.image() == null) {
      draft.forgetCheckpoints();
    } else if (e.image().equals(earlier) && !e.image().equals(checkpoint)) {
      draft.fallBack();
    }
    draft.failures += e.countsAsFailure() ? 1 : 0;
    draft.restarts += ran && e.frozen() == null ? 1 : 0;
    if (ran && host != null) {
      Attempt attempt =
          new Attempt(
              host.node(),
              incarnation,
              sinceMillis,
              e.at(),
              e.why(),
              interruption(e),
              null,
              e.cause());
      draft.attempts = newest(attempts, attempt, ATTEMPTS_KEPT);
    } else if (cameByMove()) {
      // The target never ran the task, so the migration is listed as an interruption, not as a
      // move.
      Reason failure = InterruptionReasons.migrationFailed(e.why());
      Attempt attempt =
          new Attempt(
              lastRanOn(),
              incarnation - 1,
              sinceMillis,
              e.at(),
              failure.text(),
              Interruption.SAVED,
              null,
              failure.cause());
      draft.attempts = newest(attempts, attempt, ATTEMPTS_KEPT);
      draft.moves = moves.subList(0, moves.size() - 1);
      draft.movesCount--;
    } else if (phase == Phase.PLACED && image != null && e.image() == null) {
      draft.changeLastAttempt(last -> last.followedBy(last.why() + "; " + e.why(), null));
    }
    draft.frozen = FreezeOrders.isWished(this) ? frozen : e.frozen();
    draft.freezes += draft.frozen == null || FreezeOrders.isWished(this) ? 0 : 1;
    // Ignore any late result of an attempt that the user has restarted.
    draft.lapsed = !again && (e.proof() == Proof.LEASE_LAPSED || e.proof() == Proof.FORGOTTEN);
    draft.cancelled &= !again;
    draft.again = false;
    draft.sinceMillis = e.at();
    draft.why = e.why();
    draft.cause = e.cause();
    draft.notBeforeMillis = e.notBefore();
    if (e.countsAsFailure() && host != null) {
      List<NodeName> others = failedOn.stream().filter(n -> !n.equals(host.node())).toList();
      draft.failedOn = newest(others, host.node(), FAILED_ON_KEPT);
    }
    if (e.hostLostAt() > 0 && host != null) {
      Loss loss = new Loss(host.node(), incarnation, e.hostLostAt());
      draft.losses = newest(losses, loss, LOSSES_KEPT);
    }
    return draft.done();
  }

  private Interruption interruption(BooksEvent.Requeued e) {
    if (again || e.countsAsFailure()) {
      return null;
    }
    return e.proof() == Proof.HOST_WORD && e.hostLostAt() == 0 && e.image() != null
        ? Interruption.SAVED
        : Interruption.LOST;
  }

  TaskState checkpointed(Image kept, int of) {
    boolean newer =
        checkpoint == null
            || of > checkpointOf
            || of == checkpointOf && kept.takenAtMillis() >= checkpoint.takenAtMillis();
    if (!newer) {
      return this;
    }
    Draft draft = new Draft(this);
    // Prefer the home's copy of the same image, because the host may fail. Also prefer a checkpoint
    // that arrived after the lease expired, because it is newer.
    boolean same = image != null && image.blob().equals(kept.blob());
    boolean further = phase == Phase.WAITING && lapsed && of == incarnation;
    draft.image = same || further ? kept : image;
    if (checkpoint != null && !checkpoint.blob().equals(kept.blob())) {
      draft.earlier = checkpoint;
      draft.earlierOf = checkpointOf;
    }
    draft.checkpoint = kept;
    draft.checkpointOf = of;
    return draft.done();
  }

  /**
   * Returns the state without an unreadable image, falling back to the previous checkpoint if there
   * is one.
   */
  TaskState imageLost(Blob blob, String reason) {
    Draft draft = new Draft(this);
    if (earlier != null && earlier.blob().equals(blob)) {
      draft.earlier = null;
      draft.earlierOf = 0;
    }
    if (checkpoint != null && checkpoint.blob().equals(blob)) {
      draft.fallBack();
    }
    if (phase == Phase.WAITING && image != null && image.blob().equals(blob)) {
      draft.image = draft.checkpoint;
      if (draft.image == null) {
        draft.changeLastAttempt(last -> last.followedBy(last.why() + "; " + reason, null));
      }
    }
    draft.why = reason;
    draft.cause = Cause.CHECKPOINT_LOST;
    return draft.done();
  }

  TaskState cancelAsked() {
    Draft draft = new Draft(this);
    draft.cancelled = true;
    draft.again = false;
    return draft.done();
  }

  /** Returns the state after a request to terminate and restart the task. */
  TaskState againAsked() {
    Draft draft = new Draft(this);
    draft.cancelled = true;
    draft.again = true;
    draft.frozen = null;
    draft.held = null;
    return draft.done();
  }

  TaskState ended(RecordedExit how, HostId by, long at) {
    Draft draft = new Draft(this);
    draft.phase = Phase.ENDED;
    draft.incarnation = how.incarnation();
    draft.host = by;
    draft.image = null;
    draft.forgetCheckpoints();
    draft.lapsed = false;
    draft.sinceMillis = at;
    draft.ending = how;
    draft.losses = List.of();
    draft.held = null;
    draft.failedOn = List.of();
    draft.notBeforeMillis = 0;
    draft.frozen = null;
    return draft.done();
  }

  TaskState held(String reason, FrozenBy by) {
    Draft draft = new Draft(this);
    draft.held = reason;
    draft.frozen = by == null ? frozen : by;
    return draft.done();
  }

  /** Returns the state without any hold, freeze, retry delay or node losses. */
  TaskState released() {
    Draft draft = new Draft(this);
    draft.losses = List.of();
    draft.held = null;
    draft.notBeforeMillis = 0;
    draft.frozen = null;
    return draft.done();
  }

  /**
   * Returns the state without an attempt's node loss, after the host has reported that it was only
   * partitioned.
   */
  TaskState cleared(int of) {
    Draft draft = new Draft(this);
    draft.losses = losses.stream().filter(loss -> loss.incarnation() != of).toList();
    draft.held = FreezeOrders.isWished(this) ? PendingReasons.FROZEN.text() : null;
    return draft.done();
  }

  /**
   * True if the image is consistent with the task's output at the home. Each attempt truncates the
   * output to the point from which it resumes, which invalidates older attempts' images beyond that
   * point. The only valid images are those of the latest attempt and the one from which that
   * attempt resumes.
   *
   * @param of the attempt that created the image
   */
  boolean leadsOn(int of, Image packed) {
    boolean asLast = of == incarnation && (phase == Phase.PLACED || lapsed);
    return asLast || image != null && image.blob().equals(packed.blob());
  }

  /** True if the image is one of the two checkpoints stored at the home. */
  boolean keeps(Image one) {
    return one.equals(checkpoint) || one.equals(earlier);
  }

  /**
   * Returns the latest image from which a new attempt can resume, or null to start from the
   * beginning.
   */
  public Image resumeFrom() {
    if (checkpoint != null && (checkpointOf == incarnation || image == null)) {
      return checkpoint;
    }
    return image;
  }

  /** A mutable copy of a task state, used to build the next state. */
  private static final class Draft {
    private final int position;
    private Phase phase;
    private int incarnation;
    private HostId host;
    private Image image;
    private Image checkpoint;
    private int checkpointOf;
    private int move;
    private int movesCount;
    private List<MoveRecord> moves = List.of();
    private int failures;
    private int restarts;
    private boolean cancelled;
    private boolean lapsed;
    private long sinceMillis;
    private RecordedExit ending;
    private String why;
    private Cause cause;
    private List<Loss> losses = List.of();
    private String held;
    private Image earlier;
    private int earlierOf;
    private List<NodeName> failedOn = List.of();
    private long notBeforeMillis;
    private FrozenBy frozen;
    private int freezes;
    private boolean again;
    private List<Attempt> attempts = List.of();

    Draft(int position) {
      this.position = position;
    }

    Draft(TaskState of) {
      this(of.position);
      phase = of.phase;
      incarnation = of.incarnation;
      host = of.host;
      image = of.image;
      checkpoint = of.checkpoint;
      checkpointOf = of.checkpointOf;
      move = of.move;
      movesCount = of.movesCount;
      moves = of.moves;
      failures = of.failures;
      restarts = of.restarts;
      cancelled = of.cancelled;
      lapsed = of.lapsed;
      sinceMillis = of.sinceMillis;
      ending = of.ending;
      why = of.why;
      cause = of.cause;
      losses = of.losses;
      held = of.held;
      earlier = of.earlier;
      earlierOf = of.earlierOf;
      failedOn = of.failedOn;
      notBeforeMillis = of.notBeforeMillis;
      frozen = of.frozen;
      freezes = of.freezes;
      again = of.again;
      attempts = of.attempts;
    }

    void changeLastAttempt(UnaryOperator<Attempt> change) {
      if (!attempts.isEmpty()) {
        attempts = new ArrayList<>(attempts);
        attempts.add(change.apply(attempts.removeLast()));
      }
    }

    void forgetCheckpoints() {
      checkpoint = null;
      checkpointOf = 0;
      earlier = null;
      earlierOf = 0;
    }

    void fallBack() {
      checkpoint = earlier;
      checkpointOf = earlierOf;
      earlier = null;
      earlierOf = 0;
    }

    TaskState done() {
      return new TaskState(
          position,
          phase,
          incarnation,
          host,
          image,
          checkpoint,
          checkpointOf,
          move,
          movesCount,
          moves,
          failures,
          restarts,
          cancelled,
          lapsed,
          sinceMillis,
          ending,
          why,
          losses,
          held,
          earlier,
          earlierOf,
          failedOn,
          notBeforeMillis,
          frozen,
          freezes,
          again,
          attempts,
          cause);
    }
  }
}
