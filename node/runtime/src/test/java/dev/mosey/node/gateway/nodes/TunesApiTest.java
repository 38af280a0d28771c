package dev.mosey.node.gateway.nodes;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TunesApiTest {
  @ParameterizedTest
  @CsvSource({
    "lease-never, did you mean lease.never?",
    "slots, mosd.slots is a per-node setting; change it in the node's configuration file",
    "mosd.cluster.stable-after, mosd.cluster.stable-after is a per-node setting; change it in the"
        + " node's configuration file",
    "round, run 'tune' to list the tuning parameters and their ranges",
    "colour, run 'tune' to list the tuning parameters and their ranges"
  })
  void givesHintForUnknownTune(String name, String hint) {
    assertThat(TunesApi.hint(Set.of(name))).isEqualTo(hint);
  }
}
