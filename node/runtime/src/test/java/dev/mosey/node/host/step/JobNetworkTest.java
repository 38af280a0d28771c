package dev.mosey.node.host.step;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.NodeLayout;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class JobNetworkTest {
  private static JobNetwork network(String secondAddress) throws IOException {
    return JobNetwork.resolve(
        NodeName.of("a"),
        NodeLayout.parse("a:1:1:0:0,b:1:1:0:0"),
        node -> node.value().equals("a") ? "10.0.0.1" : secondAddress);
  }

  @Test
  void replacesTheLoopbackEntryOfTheNode() throws IOException {
    assertThat(
            network("10.0.0.2")
                .hostsFile("# comment\n127.0.0.1 localhost A\n127.0.1.1\ta\n")
                .lines())
        .containsExactly("10.0.0.1 a", "10.0.0.2 b", "127.0.0.1 localhost");
  }

  @ParameterizedTest
  @CsvSource({
    "10.0.0.2, PATH, 10.0.0.1/24",
    "10.0.3.2, PATH, 10.0.0.1/22",
    "192.168.0.1, PATH, ",
    "10.0.0.2, OMPI_MCA_btl_tcp_if_exclude, "
  })
  void keepsOpenMpiOnTheNodesSubnetUnlessTheUserChooses(
      String address, String variable, String expected) throws IOException {
    Map<String, String> environment = new HashMap<>(Map.of(variable, "x"));
    network(address).addTo(environment, /* commandChoosesInterfaces= */ false);
    assertThat(environment.get("OMPI_MCA_btl_tcp_if_include")).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"eno1, '^lo,docker,br-,'", "br0, '^lo,docker,br-,'", "tailscale0, tailscale"})
  void keepsNcclOffVirtualInterfacesUnlessTheClusterUsesOne(String own, String expected)
      throws IOException {
    Map<String, String> environment = new HashMap<>();
    new JobNetwork(NodeName.of("a"), network("10.0.0.2").addresses(), own)
        .addTo(environment, /* commandChoosesInterfaces= */ false);
    assertThat(environment.get("NCCL_SOCKET_IFNAME")).startsWith(expected);
  }
}
