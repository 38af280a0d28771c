package dev.mosey.policy.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HostAdmissionTest {
  private static final NodeName LOCAL_NODE = NodeName.of("beta");
  private static final NodeName REMOTE_NODE = NodeName.of("alpha");

  @ParameterizedTest(name = "{0}: local {1}, remote {2}")
  @CsvSource({
    "OPEN, true, true",
    "BLOCKED, false, false",
    "DRAINING, false, false",
    "ISOLATED, true, false"
  })
  void modeDeterminesAdmittedHomes(HostInput.Mode mode, boolean admitsLocal, boolean admitsRemote) {
    GuestTable table = new GuestTable(new HostId(LOCAL_NODE, 1), null, null);
    table.mode = mode;
    assertThat(table.admits(LOCAL_NODE)).isEqualTo(admitsLocal);
    assertThat(table.admits(REMOTE_NODE)).isEqualTo(admitsRemote);
    assertThat(table.isOpen()).isEqualTo(admitsLocal || admitsRemote);
  }
}
