package dev.mosey.protocol.id;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SubnetTest {
  @ParameterizedTest
  @CsvSource({
    "10.8.0.0/23, 10.8.1.255, true",
    "10.8.0.0/23, 10.8.2.0, false",
    "10.8.0.5/32, 10.8.0.4, false",
    "0.0.0.0/0, fd00::1, false",
    "0.0.0.0/0, pc1, false",
    "fd00::/64, fd00::1:2, true",
    "fd00::/64, fd00:0:0:1::, false",
    "10.8.0.0/24, ::ffff:10.8.0.7, true"
  })
  void containsOnlyAddressesWithItsPrefix(String subnet, String address, boolean expected) {
    assertThat(Subnet.parse(subnet).contains(address)).isEqualTo(expected);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/",
        "10.8/16",
        "10.8.0.0/",
        "10.8.0.0/33",
        "10.8.0.300/8",
        "pc1/0",
        "::/129",
        "https://pc1"
      })
  void rejectsMalformedNetwork(String text) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Subnet.parse(text))
        .withMessageContaining(text);
  }

  @Test
  void ipv4MappedAddressIsAnIpv4Address() {
    assertThat(NodeAddress.parse("[::ffff:10.8.0.7]:1")).hasToString("10.8.0.7:1");
    assertThat(NodeAddress.isLoopback("::ffff:127.0.0.1")).isTrue();
  }
}
