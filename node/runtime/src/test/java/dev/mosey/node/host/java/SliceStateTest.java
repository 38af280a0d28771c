package dev.mosey.node.host.java;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SliceStateTest {

  @Test
  void pauseOutlastsItsSlice() {
    assertThat(SliceState.PAUSING.afterSlice()).isEqualTo(SliceState.PAUSED);
    assertThat(SliceState.PAUSED.afterResume()).isEqualTo(SliceState.IDLE);
  }

  @Test
  void resumeDuringSliceAllowsNoSecondSlice() {
    assertThat(SliceState.PAUSING.afterResume()).isEqualTo(SliceState.SCHEDULED);
    assertThat(SliceState.SCHEDULED.afterSlice()).isEqualTo(SliceState.IDLE);
  }

  @Test
  void finishedProgramStaysFinished() {
    assertThat(SliceState.FINISHED.afterSlice().afterResume()).isEqualTo(SliceState.FINISHED);
  }
}
