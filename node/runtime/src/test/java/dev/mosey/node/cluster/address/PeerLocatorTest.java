package dev.mosey.node.cluster.address;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.NodeAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class PeerLocatorTest {
  private final PeerLocator locator =
      new PeerLocator(name -> Optional.ofNullable(Map.of("pc2.local", "10.9.0.2").get(name)));

  private List<String> alternatives(String host, String hostName) {
    return locator.alternatives(new PeerLocator.Peer(new NodeAddress(host, 1), hostName)).stream()
        .map(NodeAddress::host)
        .toList();
  }

  @Test
  void findsSiblingAndSwappedPeerAfterOwnMove() {
    locator.onOwnHost("10.0.0.1");
    locator.onOwnHost("10.0.0.2");
    assertThat(alternatives("10.0.0.1", null)).containsExactly("10.0.0.2");
    assertThat(alternatives("10.0.0.2", null)).containsExactly("10.0.0.1");
    assertThat(alternatives("10.0.0.3", null)).isEmpty();
  }

  @Test
  void looksUpHostNameUnlessPeerIsOnLoopback() {
    assertThat(alternatives("10.0.0.2", "pc2.lab")).containsExactly("10.9.0.2");
    assertThat(alternatives("127.0.0.1", "pc2")).isEmpty();
  }
}
