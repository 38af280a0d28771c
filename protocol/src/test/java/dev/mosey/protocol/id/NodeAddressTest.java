package dev.mosey.protocol.id;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class NodeAddressTest {
  @ParameterizedTest
  @CsvSource({
    "10.0.0.5:17000, 10.0.0.5:17000",
    "10.0.0.5, 10.0.0.5:17355",
    "node-1.lan, node-1.lan:17355",
    "fd00::1, [fd00::1]:17355",
    "fd00:0:0:0:0:0:0:1, [fd00::1]:17355",
    "[FD00::1], [fd00::1]:17355",
    "[fd00::0:1]:17000, [fd00::1]:17000",
    "fd00:0:0:0:0:0:0:1%lo, [fd00::1]:17355",
    "::1, [::1]:17355",
    "2001:db8:0:0:1:0:0:1, [2001:db8::1:0:0:1]:17355",
    "2001:db8:0:1:1:1:1:1, [2001:db8:0:1:1:1:1:1]:17355",
    "fe80::, [fe80::]:17355",
  })
  void normalizesAddress(String input, String address) {
    assertThat(NodeAddress.parse(input)).hasToString(address);
    assertThat(NodeAddress.parse(address)).isEqualTo(NodeAddress.parse(input));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        ":17355",
        "10.0.0.5:",
        "10.0.0.5:0",
        "10.0.0.5:65536",
        "10.0.0.5:http",
        "10.0.0.500",
        "10.0.0",
        "17355",
        "nonsense",
        "fd00::1:17355",
        "fd00::1::2",
        "[fd00::1",
        "http://10.0.0.5:7626",
        "a b",
        "-x",
      })
  void rejectsInvalidAddress(String input) {
    assertThatThrownBy(() -> NodeAddress.parse(input))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("invalid address '" + input + "': expected HOST:PORT");
  }
}
