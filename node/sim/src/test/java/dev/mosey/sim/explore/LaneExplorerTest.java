package dev.mosey.sim.explore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Checks that lanes run no attempt twice or without its assignment, and lose no result. */
class LaneExplorerTest {
  @Test
  void invariantsHoldOnWalksThatCoverEveryEnding() {
    Set<String> situations = new HashSet<>();
    for (long seed = 1; seed <= Long.getLong("mosey.lane.walks", 300); seed++) {
      LaneWalk walk = new LaneWalk(seed);
      assertThatCode(walk::run).as("seed %d", seed).doesNotThrowAnyException();
      situations.addAll(walk.coverage.keySet());
    }
    assertThat(situations).contains("run", "run after a recall");
    for (ModelLane.Ending ending : ModelLane.Ending.values()) {
      assertThat(situations).contains(ending.name(), ending + " after a recall");
    }
  }
}
