package dev.mosey.node.home.events;

import static dev.mosey.node.home.TestHome.ALPHA;
import static dev.mosey.node.home.TestHome.spec;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Reason;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class TaskLogEntriesTest {
  private static final HostId BETA = new HostId(NodeName.of("beta"), 1);
  private static final HostId GAMMA = new HostId(NodeName.of("gamma"), 1);
  private static final Blob BLOB = new Blob("a".repeat(64), 1);

  /** The task at position 2, whose array index is 30. */
  private static final List<Run> TASK = List.of(Run.of(2));

  private final Books books = new Books(ALPHA, BooksLimits.DEFAULTS);

  @BeforeEach
  void placeOneTaskOfAnArray() {
    books.apply(
        new BooksEvent.Submitted(1, spec(new ArraySpec(10, 90, 10, 0), "x"), null, false, 1));
    books.apply(new BooksEvent.Placed(1, TASK, BETA, 1, 2));
  }

  private String logLine(BooksEvent event) {
    return TaskLogEntries.of(event, books).map(e -> e.level() + " " + e.format()).orElse(null);
  }

  private static BooksEvent requeuedEvent(Proof proof, Cause cause, Image image) {
    boolean failed = cause == Cause.FAILED;
    return new BooksEvent.Requeued(1, 2, 1, proof, image, "text", failed, 9, 0, 0, null, cause);
  }

  private static BooksEvent endedEvent(Outcome outcome, Exit exit) {
    return new BooksEvent.Ended(1, TASK, outcome, exit, 1, BETA, null, 2, 9);
  }

  private static Exit exitWithCause(Cause cause) {
    return Exit.withoutStatus(new Reason(cause, "text"));
  }

  @Test
  void warnsOfExpiredLeaseForRequeuedAndLostTasks() {
    Image image = new Image(BLOB, "format", ALPHA, 0, 0, 5);

    assertThat(logLine(requeuedEvent(Proof.LEASE_LAPSED, Cause.LEASE_EXPIRED, image)))
        .isEqualTo(
            "WARN event=task-requeued task=alpha.1.30 attempt=1 host=beta checkpoint=true"
                + " cause=lease_expired reason=\"text\"");
    assertThat(logLine(endedEvent(Outcome.LOST, exitWithCause(Cause.LEASE_EXPIRED))))
        .isEqualTo(
            "WARN event=task-lost task=alpha.1.30 attempt=1 host=beta cause=lease_expired"
                + " reason=\"text\"");
  }

  @Test
  void requeueLevelDependsOnCause() {
    assertThat(logLine(requeuedEvent(Proof.REFUSED, Cause.NODE_BUSY, null))).startsWith("DEBUG ");
    assertThat(logLine(requeuedEvent(Proof.HOST_WORD, Cause.FAILED, null))).startsWith("INFO ");
    assertThat(logLine(requeuedEvent(Proof.HOST_WORD, Cause.FROZEN, null))).startsWith("INFO ");
    assertThat(logLine(requeuedEvent(Proof.REFUSED, Cause.NO_SPACE, null)))
        .startsWith("WARN event=task-requeued");
  }

  @Test
  void failureIncludesExitStatusAndCause() {
    assertThat(logLine(endedEvent(Outcome.FAILED, Exit.code(3))))
        .isEqualTo(
            "INFO event=task-failed task=alpha.1.30 attempt=1 host=beta exit_code=3 cause=failed");
    assertThat(
            logLine(
                endedEvent(
                    Outcome.FAILED,
                    Exit.signal(9).withReason(new Reason(Cause.TIME_LIMIT, "text")))))
        .endsWith(" host=beta signal=9 cause=time_limit reason=\"text\"");
  }

  @Test
  void logsAbortedCommittedAndRolledBackMigrations() {
    assertThat(logLine(new BooksEvent.MoveAborted(1, 2, 1, "text", 3)))
        .isEqualTo(
            "INFO event=task-migration-failed task=alpha.1.30 attempt=1 host=beta requeued=false"
                + " cause=migration_failed reason=\"text\"");

    BooksEvent moved = new BooksEvent.Moved(1, 2, BETA, GAMMA, 2, 2, null, "balance", 0, 3, 4);
    assertThat(logLine(moved))
        .isEqualTo(
            "INFO event=task-migrated task=alpha.1.30 attempt=2 host=gamma from=beta"
                + " reason=\"balance\"");

    books.apply(moved);
    assertThat(logLine(requeuedEvent(Proof.REFUSED, Cause.RESTORE_FAILED, null)))
        .isEqualTo(
            "WARN event=task-migration-failed task=alpha.1.30 attempt=2 host=gamma from=beta"
                + " requeued=true cause=restore_failed reason=\"text\"");
    assertThat(logLine(requeuedEvent(Proof.LEASE_LAPSED, Cause.LEASE_EXPIRED, null)))
        .startsWith("WARN event=task-requeued");
  }

  @Test
  void logsRoutineTransitionsAtDebugWithOneLinePerRange() {
    List<Run> otherTasks = List.of(new Run(0, 1), new Run(3, 8));

    assertThat(logLine(new BooksEvent.Placed(1, otherTasks, BETA, 1, 3)))
        .isEqualTo("DEBUG event=task-started task=alpha.1 count=8 attempt=1 host=beta");
    assertThat(logLine(endedEvent(Outcome.DONE, Exit.code(0))))
        .isEqualTo("DEBUG event=task-succeeded task=alpha.1.30 attempt=1 host=beta");
    assertThat(
            logLine(
                new BooksEvent.Ended(1, otherTasks, Outcome.CANCELLED, null, 0, null, null, 0, 9)))
        .isEqualTo("DEBUG event=task-cancelled task=alpha.1 count=8 cause=cancelled");
  }

  @Test
  void reportsOnlyAutomaticHoldsAndCancellations() {
    assertThat(logLine(new BooksEvent.Held(1, 3))).isNull();
    assertThat(logLine(new BooksEvent.Held(1, 3, TASK, "text", FrozenBy.HAND))).isNull();
    assertThat(logLine(new BooksEvent.Held(1, 3, TASK, "text")))
        .isEqualTo("WARN event=task-held task=alpha.1.30 cause=hosts_died reason=\"text\"");
    assertThat(logLine(new BooksEvent.Held(1, 3, null, "text")))
        .isEqualTo("WARN event=task-held task=alpha.1 count=9 cause=from_backup reason=\"text\"");
    assertThat(logLine(endedEvent(Outcome.CANCELLED, exitWithCause(Cause.DEPENDENCY_FAILED))))
        .startsWith("INFO event=task-cancelled")
        .endsWith("cause=dependency_failed reason=\"text\"");
  }

  @Test
  void escapesReasonToSingleQuotedLine() {
    assertThat(logLine(new BooksEvent.ImageLost(1, 2, BLOB, "a \"b\"\nc\\", 3)))
        .isEqualTo(
            "WARN event=task-checkpoint-discarded task=alpha.1.30 reason=\"a \\\"b\\\" c\\\\\"");
  }

  @Test
  void ignoresEventOfUnknownJob() {
    assertThat(logLine(new BooksEvent.Placed(2, TASK, BETA, 1, 3))).isNull();
  }
}
