package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.NodeName;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class MemberAddressesTest {
  private static final NodeName BETA = NodeName.of("beta");

  @Test
  void messagesFromFormerMemberKeepItAddressable() {
    MemberAddresses addresses =
        MemberAddresses.EMPTY.update(Map.of(BETA, "b:1"), 0).update(Map.of(), 0);
    assertThat(addresses.onMessage(BETA, "b:1", 90_000).ofRecentMember(BETA, 149_999))
        .isEqualTo("b:1");
    assertThat(addresses.onMessage(BETA, "b:1", 90_000).ofMember(BETA)).isNull();
    assertThat(addresses.onMessage(BETA, "copy:1", 90_000).ofRecentMember(BETA, 90_001)).isNull();
  }

  @Test
  void formerMemberStaysAddressableForOneMinute() {
    MemberAddresses addresses =
        MemberAddresses.EMPTY
            .update(Map.of(BETA, "b:1"), 0)
            .update(Map.of(), 100_000)
            .update(Map.of(), 150_000);
    assertThat(addresses.ofMember(BETA)).isNull();
    assertThat(addresses.ofRecentMember(BETA, 159_999)).isEqualTo("b:1");
    assertThat(addresses.ofRecentMember(BETA, 160_000)).isNull();
    assertThat(addresses.update(Map.of(BETA, "b:2"), 155_000).ofMember(BETA)).isEqualTo("b:2");
  }
}
