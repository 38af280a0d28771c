package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ProbeScheduleTest {
  private final ProbeSchedule schedule = new ProbeSchedule();
  private final List<String> unreachableAddresses = List.of("a", "b", "c", "d", "e");

  private List<String> probeRound(boolean isBlocked) {
    List<String> probedAddresses = schedule.nextRound(unreachableAddresses);
    probedAddresses.forEach(address -> schedule.onProbeFinished(address, isBlocked));
    return probedAddresses;
  }

  @Test
  void limitsOutstandingProbes() {
    assertThat(schedule.nextRound(unreachableAddresses)).containsExactly("a", "b");
    assertThat(schedule.nextRound(unreachableAddresses)).isEmpty();
    schedule.onProbeFinished("a", false);
    assertThat(schedule.nextRound(unreachableAddresses)).containsExactly("c");
  }

  @Test
  void probesOpenPortsRoundRobinAndBlockedPortsEveryRound() {
    assertThat(probeRound(true)).containsExactly("a", "b");
    assertThat(probeRound(false)).containsExactly("a", "b", "c", "d");
    assertThat(probeRound(false)).containsExactly("e");
    assertThat(probeRound(false)).containsExactly("a", "b");
    assertThat(probeRound(false)).containsExactly("c", "d");
  }
}
