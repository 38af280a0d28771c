package dev.mosey.node.cluster.address;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class InterfacesTest {
  @Test
  void omitsTemporaryTentativeAndDeprecatedIpv6Addresses() throws IOException {
    List<String> table =
        Stream.of(
                "1 02 40 00 80", "2 02 40 00 01", "3 02 40 00 c0", "4 02 40 00 20", "5 02 40 00 a0")
            .map(end -> "fd00" + "0".repeat(27) + end + "     eth0")
            .toList();
    assertThat(Interfaces.shortLivedAddresses(table, "fd00::5"))
        .containsExactlyInAnyOrder("fd00::2", "fd00::3", "fd00::4");
  }
}
