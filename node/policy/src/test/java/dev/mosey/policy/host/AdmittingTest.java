package dev.mosey.policy.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AdmittingTest {
  private static final NodeName HERE = NodeName.of("beta");
  private static final NodeName ELSEWHERE = NodeName.of("alpha");

  @ParameterizedTest(name = "{0}: local {1}, remote {2}")
  @CsvSource({
    "OPEN, true, true",
    "BLOCKED, false, false",
    "DRAINING, false, false",
    "ISOLATED, true, false"
  })
  void aHostsModeSaysWhoseProcessesItLetsIn(HostInput.Mode mode, boolean own, boolean others) {
    GuestTable table = new GuestTable(new HostId(HERE, 1), null, null);
    table.mode = mode;
    assertThat(table.admits(HERE)).isEqualTo(own);
    assertThat(table.admits(ELSEWHERE)).isEqualTo(others);
    assertThat(table.open()).isEqualTo(own || others);
  }
}
