package dev.mosey.policy.files;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ReadWaitsTest {

  @Test
  void namesTheDeepestDirectoryWithMostOfTheWaits() {
    ReadWaits waits = new ReadWaits();
    waits.add("/home/ann/train.py", 500);
    assertThat(waits.slowDirectory(600)).isEmpty();
    for (int i = 0; i < 10_000; i++) {
      waits.add("/home/ann/data/" + i + "/image", 1);
    }
    waits.add("/home/ann/during/outage", 60_000);
    assertThat(waits.slowDirectory(80_000)).isEqualTo("/home/ann/data");
    assertThat(waits.slowDirectory(3_600_000)).isEmpty();
  }
}
