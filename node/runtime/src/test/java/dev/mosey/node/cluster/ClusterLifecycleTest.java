package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.protocol.id.NodeName;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ClusterLifecycleTest {
  @TempDir Path directory;

  /** The API is already open at this point, and must accept a job that depends on a job of beta. */
  @Test
  void knowsWhomItHasMetBeforeItLooksForThem() {
    Map<String, Object> flags =
        Map.of("name", "alpha", "key-dir", directory.toString(), "data", directory.toString());
    NodeSettings settings = SettingsLoader.load(flags, null, Map.of(), new ConfigProblems());
    String met =
        "{\"members\":[{\"name\":\"beta\",\"address\":\"10.0.0.2:7520\",\"store_id\":\"b\"}]}";
    MemberFile file = new MemberFile(() -> Optional.of(met), written -> {});
    ClusterLifecycle life =
        new ClusterLifecycle(
            new ClusterLifecycle.Parts(
                settings, null, null, file, Set.of(), changed -> {}, refused -> {}));
    assertThat(life.view().away()).containsExactly(NodeName.of("beta"));
  }
}
