package dev.mosey.node.handover;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.handover.CopyState.Cutoff;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class CopyStateTest {
  private static final long JOB = 7;
  private static final long SUBMITTED_MILLIS = 10;

  private final CopyState settled = CopyState.empty(NodeName.of("laptop"), "ann", 0);
  private final CopyState blocked =
      settled.inUse(Set.of()).afterPartialReturn(at(20), Map.of("moved", "no directory"));

  private static Cutoff at(long millis) {
    return new Cutoff(millis, Set.of());
  }

  private static boolean hasReturned(CopyState state, String view) {
    return state.returnedOf(view).includes(JOB, SUBMITTED_MILLIS);
  }

  @Test
  void blockedViewDoesNotHoldUpOthers() {
    CopyState again = blocked.afterPartialReturn(at(30), Map.of("moved", "no directory"));
    for (CopyState state : Set.of(blocked, Json.parse(Json.bytes(again), CopyState.class))) {
      assertThat(state.settled()).isFalse();
      assertThat(hasReturned(state, "moved")).isFalse();
      assertThat(state.problemOf("moved")).isEqualTo("no directory");
      assertThat(hasReturned(state, "other")).isTrue();
      assertThat(state.problemOf("other")).isNull();
    }
  }

  @Test
  void lateReturnUnblocksTheJobAndGivesItTheConflicts() {
    CopyState state =
        blocked.withNote("conflict", Set.of("moved"), 40).afterReturn(at(40), /* isFinal= */ false);
    assertThat(hasReturned(state, "moved")).isTrue();
    assertThat(state.problemOf("moved")).isNull();
    assertThat(state.notesOf(JOB, "moved", SUBMITTED_MILLIS)).containsExactly("conflict");
    assertThat(state.notesOf(JOB, "other", SUBMITTED_MILLIS)).isEmpty();
  }

  @Test
  void discardConcernsOnlyTheJobsWhoseResultsHadNotReturned() {
    CopyState state = Json.parse(Json.bytes(blocked.afterDiscard(30)), CopyState.class);
    assertThat(state.discardNoteOf(JOB, "moved", SUBMITTED_MILLIS, 15)).contains("discarded");
    assertThat(state.discardNoteOf(JOB, "other", SUBMITTED_MILLIS, 15)).isNull();
    assertThat(state.discardNoteOf(JOB + 1, "other", 22, 25)).contains("discarded");
    assertThat(state.discardNoteOf(JOB + 2, "other", 35, 40)).as("a later job").isNull();
    assertThat(state.discardNoteOf(JOB, "moved", SUBMITTED_MILLIS, 40)).as("a retry").isNull();
    assertThat(settled.afterDiscard(30).discardNoteOf(JOB, "any", SUBMITTED_MILLIS, 15)).isNull();
  }

  @Test
  void failureOfTheWholeReturnConcernsEveryView() {
    assertThat(blocked.withProblem("disk error").problemOf("other")).isEqualTo("disk error");
  }

  @Test
  void problemOfASettledCopyDoesNotBlockTheNextJob() {
    assertThat(settled.withProblem("disk error").inUse(Set.of()).problemOf("any")).isNull();
  }
}
