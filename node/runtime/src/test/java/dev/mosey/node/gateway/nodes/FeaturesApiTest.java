package dev.mosey.node.gateway.nodes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.FeaturesView.OfCluster;
import dev.mosey.protocol.api.FeaturesView.OfNode;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class FeaturesApiTest {
  private static OfNode node(
      String name, String version, List<String> kinds, String supervision, String... engines) {
    Map<String, String> enginePaths = new TreeMap<>();
    for (String engine : engines) {
      enginePaths.put(engine, "/usr/bin/" + engine);
    }
    return new OfNode(
        name,
        version,
        List.of(),
        kinds,
        supervision,
        "linux/amd64",
        "v2",
        false,
        false,
        null,
        enginePaths,
        Map.of(),
        List.of(),
        Map.of(),
        null,
        null,
        "watched",
        null);
  }

  @Test
  void intersectsHostFeaturesAndIgnoresHomeOnlyNodes() {
    List<String> bothKinds = List.of("command", "java");
    OfCluster common =
        FeaturesApi.commonFeatures(
            List.of(
                node("alpha", "1.1", bothKinds, "native", "gcc", "python3"),
                node("beta", "1.0", List.of("command"), "weak", "python3", "perl"),
                node("gamma", "1.1", List.of(), "weak")));
    assertThat(common)
        .isEqualTo(
            new OfCluster(
                List.of("command"), List.of("python3"), List.of("1.0", "1.1"), List.of("beta")));
  }

  @Test
  void clusterWithoutHostsHasNoFeatures() {
    OfCluster common =
        FeaturesApi.commonFeatures(List.of(node("alpha", "1.1", List.of(), "native")));
    assertThat(common).isEqualTo(new OfCluster(List.of(), List.of(), List.of("1.1"), List.of()));
  }
}
