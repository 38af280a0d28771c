package dev.mosey.policy.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import dev.mosey.policy.host.Guest.Phase;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class GuestLifeCycleTest {
  private static final ProcessId ID = ProcessId.parse("alpha.1");

  private final GuestTable table =
      new GuestTable(
          new HostId(NodeName.of("beta"), 1), HostPolicySettings.DEFAULTS, SafetyRules.SAFE);

  private static Guest guest(Phase phase) {
    return Guest.arriving(ID, 1, 0).phase(phase).build();
  }

  private static Set<Phase> reachableFrom(Phase start) {
    Set<Phase> phases = GuestLifeCycle.successors(start);
    for (int step = 0; step < Phase.values().length; step++) {
      List.copyOf(phases).forEach(phase -> phases.addAll(GuestLifeCycle.successors(phase)));
    }
    return phases;
  }

  @Test
  void everyPhaseIsReachable() {
    assertThat(reachableFrom(null)).containsExactly(Phase.values());
  }

  @ParameterizedTest
  @EnumSource(names = {"STOPPING", "DRAINING", "ENDED", "LEFT", "REFUSED"})
  void stoppedAttemptNeverRunsAgain(Phase phase) {
    assertThat(reachableFrom(phase)).noneMatch(Phase::usesCapacity);
  }

  @ParameterizedTest
  @CsvSource({"LEFT, RUNNING", "ENDED, LEFT", "QUEUED, RUNNING", "RUNNING, ASKING"})
  void illegalTransitionChangesNothing(Phase from, Phase to) {
    table.restore(guest(from));

    assertThatIllegalStateException().isThrownBy(() -> table.put(guest(to)));
    assertThat(table.guest(ID, 1).phase()).isEqualTo(from);
  }

  @Test
  void newGuestCannotSkipItsStart() {
    assertThatIllegalStateException().isThrownBy(() -> table.put(guest(Phase.RUNNING)));
  }

  /** A cancellation is spooled as final while the task still has its grace period. */
  @Test
  void handedOverGuestReplacesSpooledOne() {
    HostMachine machine =
        new HostMachine(
            table.self,
            table.settings,
            table.rules,
            List.of(guest(Phase.LEFT)),
            List.of(),
            new HostMachine.HandoverState(1, List.of(guest(Phase.STOPPING))));

    assertThat(machine.guest(ID, 1).phase()).isEqualTo(Phase.STOPPING);
  }
}
