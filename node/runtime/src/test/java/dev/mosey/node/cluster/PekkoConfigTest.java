package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.serialization.SerializationExtension;
import org.junit.jupiter.api.Test;

class PekkoConfigTest {
  /** Pekko checks an idle connection at intervals of one tenth of the quarantine timeout. */
  @Test
  void closesIdleConnections() {
    Config artery =
        ConfigFactory.parseResources("mosd-pekko.conf").getConfig("pekko.remote.artery.advanced");
    assertThat(artery.getDuration("quarantine-idle-outbound-after").dividedBy(10))
        .isGreaterThan(artery.getDuration("stop-idle-outbound-after"));
  }

  @Test
  void encodesNameResourcesAndLabelsInRoles() {
    NodeSettings settings =
        SettingsLoader.load(
            Map.of(
                "name", "alpha",
                "label", List.of("ssd", "rack-7"),
                "resource", List.of("gpu=2", "licence=0.5")),
            null,
            Map.of("HOME", "/home/ann"),
            new ConfigProblems());
    Set<String> roles =
        new TreeSet<>(
            PekkoConfig.forClusterSystem(settings, "store", new NodeAddress("127.0.0.1", 0))
                .getStringList("pekko.cluster.roles"));
    assertThat(PekkoConfig.parseName(roles)).isEqualTo("alpha");
    assertThat(PekkoConfig.parseResources(roles))
        .isEqualTo(
            Resources.of(Map.of("gpu", 2.0, "licence", 0.5))
                .withLabels(List.of("rack-7", "ssd"), Resources.PLENTY));
    roles.add("has-what a later release says");
    assertThat(PekkoConfig.parseResources(roles).labels()).containsExactly("rack-7", "ssd");
  }

  @Test
  void doesNotCreateUnusedSerializers() {
    NodeSettings settings =
        SettingsLoader.load(
            Map.of("name", "alpha"), null, Map.of("HOME", "/x"), new ConfigProblems());
    assertThat(serializers(PekkoConfig.forWorkSystem(settings)))
        .contains("BooksSerializer")
        .doesNotContain("JacksonCborSerializer", "ClusterShardingMessageSerializer")
        .doesNotContain("ArteryMessageSerializer");
    Config cluster =
        PekkoConfig.forClusterSystem(settings, "store", new NodeAddress("127.0.0.1", 0))
            .withValue("pekko.actor.provider", ConfigValueFactory.fromAnyRef("local"));
    assertThat(serializers(cluster))
        .contains("WireSerializer", "ArteryMessageSerializer", "ClusterMessageSerializer")
        .doesNotContain("JacksonCborSerializer", "ClusterShardingMessageSerializer");
  }

  /** Returns the names of the serializers that an actor system creates with this configuration. */
  private static Set<String> serializers(Config config) {
    ActorSystem system = ActorSystem.create("serializers", config);
    try {
      Set<String> names = new TreeSet<>();
      SerializationExtension.get(system)
          .serializerByIdentity()
          .values()
          .foreach(serializer -> names.add(serializer.getClass().getSimpleName()));
      return names;
    } finally {
      system.terminate();
    }
  }
}
