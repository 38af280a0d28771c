package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ProbeScheduleTest {
  private final ProbeSchedule turns = new ProbeSchedule();
  private final List<String> silent = List.of("a", "b", "c", "d", "e");

  private List<String> round(boolean closed) {
    List<String> visited = turns.next(silent);
    visited.forEach(address -> turns.ended(address, closed));
    return visited;
  }

  @Test
  void nodesThatAreTooBusyToAnswerAreGivenNoMoreWork() {
    assertThat(turns.next(silent)).containsExactly("a", "b");
    assertThat(turns.next(silent)).isEmpty();
    turns.ended("a", false);
    assertThat(turns.next(silent)).containsExactly("c");
  }

  @Test
  void openWaysAreTriedInTurnsAndClosedOnesEachTime() {
    assertThat(round(true)).containsExactly("a", "b");
    assertThat(round(false)).containsExactly("a", "b", "c", "d");
    assertThat(round(false)).containsExactly("e");
    assertThat(round(false)).containsExactly("a", "b");
    assertThat(round(false)).containsExactly("c", "d");
  }
}
