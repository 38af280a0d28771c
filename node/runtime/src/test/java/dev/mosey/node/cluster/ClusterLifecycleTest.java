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
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ClusterLifecycleTest {
  @TempDir Path directory;

  /** The API is already open at this point, and must accept a job that depends on a job of beta. */
  @Test
  void listsKnownMembersAsUnreachableBeforeJoining() {
    Map<String, Object> flags =
        Map.of("name", "alpha", "key-dir", directory.toString(), "data", directory.toString());
    NodeSettings settings = SettingsLoader.load(flags, null, Map.of(), new ConfigProblems());
    String membersJson =
        "{\"members\":[{\"name\":\"beta\",\"address\":\"10.0.0.2:7520\",\"store_id\":\"b\"}]}";
    RecordStore file =
        new RecordStore(
            settings.name(),
            name -> Optional.of(membersJson).filter(_ -> name.equals("members")),
            text -> CompletableFuture.completedFuture(null));
    ClusterLifecycle lifecycle =
        new ClusterLifecycle(
            new ClusterLifecycle.Dependencies(
                settings, null, null, file, Set.of(), false, view -> {}, rejection -> {}));
    assertThat(lifecycle.view().formerMembers()).containsExactly(NodeName.of("beta"));
  }
}
