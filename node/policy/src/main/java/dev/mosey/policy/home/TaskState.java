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
 * A task that deviates from its job: it is placed, or was before. Immutable.
 *
 * @param position in the job
 * @param phase what holds now
 * @param incarnation the last one given out
 * @param host who has it ({@code PLACED}), or had it last
 * @param image from where the present incarnation goes on, or the next one; null = the beginning
 * @param checkpoint the newest kept at home, or null
 * @param checkpointOf incarnation that packed {@code checkpoint}; 0 when there is none
 * @param move the last attempt to move that was decided, either way
 * @param movesCount how often it moved
 * @param moves the newest moves, at most {@link #MOVES_KEPT}
 * @param failures how often it failed by itself and was run again
 * @param restarts how often it went back to the queue after a host had taken it
 * @param cancelled whether its end is asked for
 * @param lapsed whether it waits because its lease lapsed or its node was forgotten: its last host
 *     may still say how it ended
 * @param sinceMillis when it came into this phase, epoch milliseconds
 * @param ending how it ended, when {@code ENDED}
 * @param why why it went back to the queue, or its last move was aborted, or null
 * @param losses nodes that were lost while it ran there, the oldest first, at most {@link
 *     #LOSSES_KEPT}; forgotten when it is released
 * @param held why it alone of its job waits until released, or null
 * @param earlier the one kept at home before {@code checkpoint}, for when that can't be read; or
 *     null
 * @param earlierOf incarnation that packed {@code earlier}; 0 when there is none
 * @param failedOn nodes on which it failed by itself, the newest last, at most {@link
 *     #FAILED_ON_KEPT}
 * @param notBeforeMillis when it may start again, epoch milliseconds; 0 = at once
 * @param frozen by whom it was frozen, or is to be ({@code HAND}, while it is placed); else null
 * @param freezes how often its hosts have frozen it
 * @param again whether it is to begin again when it has ended, whose end is asked for
 * @param attempts where it ran before it went back to the queue, the newest last, at most {@link
 *     #ATTEMPTS_KEPT}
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
  /** So many moves of each task are kept in memory; the rest is in the ledger. */
  public static final int MOVES_KEPT = 32;

  /** So many losses of nodes under a task are remembered, the newest. */
  public static final int LOSSES_KEPT = 16;

  /** So many nodes on which a task failed are remembered. */
  public static final int FAILED_ON_KEPT = 16;

  /** So many of its attempts are remembered. */
  public static final int ATTEMPTS_KEPT = 16;

  /**
   * A time in which it ran and did not come to its end.
   *
   * @param host where it was at last
   * @param incarnation its last there
   * @param startedAtMillis when it was placed
   * @param endedAtMillis when it was known not to run any more
   * @param why it went back to the queue, or null
   * @param interruption how its host stopped it; null if it failed or the user restarted it
   * @param resumedFromMillis when the image was taken from which the next attempt started; 0 if
   *     that started from the beginning, null if it has not been placed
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
    /** The task may have run on after its last checkpoint. */
    LOST
  }

  /**
   * A node was lost while the task ran there.
   *
   * @param node which
   * @param incarnation that ran there
   * @param atMillis when the node was heard last, or that it had been restarted; epoch milliseconds
   */
  public record Loss(NodeName node, int incarnation, long atMillis) {}

  /** What holds for a task. */
  public enum Phase {
    /** In the queue. */
    WAITING,
    /** Given to a host. */
    PLACED,
    /** Over. */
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

  /** A task that waits and was given out {@code incarnation} times. */
  static TaskState waiting(int position, int incarnation, long at) {
    Draft draft = new Draft(position);
    draft.phase = Phase.WAITING;
    draft.incarnation = incarnation;
    draft.sinceMillis = at;
    return draft.done();
  }

  /** Whether it waits for its time, after it has failed. */
  boolean rests() {
    return phase == Phase.WAITING && notBeforeMillis > 0;
  }

  /** Whether not every node will do for it: it has failed by itself, or goes on from an image. */
  boolean isTriedAgain() {
    return phase == Phase.WAITING && (!failedOn.isEmpty() || needs() != null);
  }

  /** What the machine must be on which it goes on from its image; null = any. */
  MachineCompatibility needs() {
    return image == null ? null : MachineCompatibility.ofImage(image.format());
  }

  /** Whether the task is with a host. */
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

  /** Whether the present incarnation was handed over by a migration, not started from the queue. */
  public boolean cameByMove() {
    return phase == Phase.PLACED
        && !moves.isEmpty()
        && moves.getLast().atMillis() >= sinceMillis
        && moves.getLast().to().node().equals(host.node());
  }

  /** Returns the node on which the task ran before its present incarnation, or null. */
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

  /** When it was given to its present host, epoch milliseconds. */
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
    // What became of an attempt that nobody wanted any more is nothing to go by.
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
    // The same bytes at home are worth more than at a host that may go away; and what came home
    // only after the lease had lapsed is more than what was known then.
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

  /** These bytes can't be read at home any more: what was to go on from them goes further back. */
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

  /** It runs, and is to end and to begin again. */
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

  /** Nothing is held against it any more, and it need not rest. */
  TaskState released() {
    Draft draft = new Draft(this);
    draft.losses = List.of();
    draft.held = null;
    draft.notBeforeMillis = 0;
    draft.frozen = null;
    return draft.done();
  }

  /** The host of this incarnation was not lost: it was cut off, and has said so. */
  TaskState cleared(int of) {
    Draft draft = new Draft(this);
    draft.losses = losses.stream().filter(loss -> loss.incarnation() != of).toList();
    draft.held = FreezeOrders.isWished(this) ? PendingReasons.FROZEN.text() : null;
    return draft.done();
  }

  /**
   * Whether an image lies on the line that the task's output at home is: where each incarnation
   * goes on, the output is cut back to. What was packed beyond such a cut must not be gone on from
   * any more: the output that it presumes is gone, and what was written since is another's. So only
   * that counts which the last incarnation has packed, and from which the present one goes on.
   *
   * @param of incarnation that packed it
   */
  boolean leadsOn(int of, Image packed) {
    boolean asLast = of == incarnation && (phase == Phase.PLACED || lapsed);
    return asLast || image != null && image.blob().equals(packed.blob());
  }

  /** Whether this is one of the two images that are kept at home. */
  boolean keeps(Image one) {
    return one.equals(checkpoint) || one.equals(earlier);
  }

  /** From where a next incarnation goes on: the newest that is known; null = the beginning. */
  public Image resumeFrom() {
    if (checkpoint != null && (checkpointOf == incarnation || image == null)) {
      return checkpoint;
    }
    return image;
  }

  /** A task while it is being changed. */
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
