package dev.mosey.machines;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class TestPortsTest {
  @Test
  void neverAllocatesUnboundPortTwice() {
    List<Integer> ports = new ArrayList<>();
    for (int cluster = 0; cluster < 100; cluster++) {
      ports.addAll(TestPorts.allocate(6));
    }
    assertThat(ports).hasSize(600).doesNotHaveDuplicates();
  }
}
