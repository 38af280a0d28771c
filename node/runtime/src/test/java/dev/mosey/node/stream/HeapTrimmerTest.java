package dev.mosey.node.stream;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class HeapTrimmerTest {
  private long heapBytes = 40;

  @Test
  void collectsAfterGrowthRelativeToLastCollection() {
    HeapTrimmer trimmer = new HeapTrimmer(() -> heapBytes, () -> heapBytes = 60);
    heapBytes = 81;
    trimmer.onProgress();
    assertThat(heapBytes).isEqualTo(60);
    heapBytes = 100;
    trimmer.onProgress();
    assertThat(heapBytes).isEqualTo(100);
    trimmer.onTransferEnded();
    assertThat(heapBytes).isEqualTo(60);
  }
}
