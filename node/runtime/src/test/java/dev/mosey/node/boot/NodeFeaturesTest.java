package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SettingsLoader;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.protocol.api.FeaturesView.OfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NodeFeaturesTest {
  @TempDir Path directory;

  private Path createExecutable(String name) throws IOException {
    Path program = directory.resolve(name);
    Files.createDirectories(program.getParent());
    Files.writeString(program, "");
    assertThat(program.toFile().setExecutable(true)).isTrue();
    return program;
  }

  @Test
  void findsFirstExecutableOfEachEngineOnPath() throws IOException {
    Path first = createExecutable("a/gcc");
    createExecutable("b/gcc");
    Path perl = createExecutable("b/perl");
    Files.createDirectories(directory.resolve("a/R"));
    Files.writeString(directory.resolve("a/node"), "not executable");
    String path = directory.resolve("a") + "::relative:" + directory.resolve("b");
    assertThat(NodeFeatures.findExecutables(List.of("gcc", "perl", "R", "node", "julia"), path))
        .containsExactlyInAnyOrderEntriesOf(
            Map.of("gcc", first.toString(), "perl", perl.toString()));
  }

  @Test
  void onlyHostsReportLiveMigrationAndMemoryFeatures() throws IOException {
    Path file = Files.writeString(directory.resolve("mosd.conf"), "processes.live.criu = /none");
    assertThat(featuresOf("host", file).live()).isNotNull();
    assertThat(featuresOf("host", file))
        .returns("watched", OfNode::memory)
        .returns("a reason", OfNode::memoryWhy);
    assertThat(featuresOf("home", file))
        .returns(null, OfNode::live)
        .returns(null, OfNode::memory)
        .returns(null, OfNode::liveCure);
  }

  private static OfNode featuresOf(String role, Path file) {
    Map<String, Object> flags = Map.of("name", "alpha", "role", role);
    NodeSettings settings = SettingsLoader.load(flags, file, Map.of(), new ConfigProblems());
    return NodeFeatures.of(settings, WorkloadCgroups.unavailable("a reason"), null);
  }

  @Test
  void detectsCgroupVersion() throws IOException {
    assertThat(NodeFeatures.cgroupVersion(directory)).isNull();
    Files.createDirectory(directory.resolve("memory"));
    assertThat(NodeFeatures.cgroupVersion(directory)).isEqualTo("v1");
    Files.writeString(directory.resolve("cgroup.controllers"), "cpu");
    assertThat(NodeFeatures.cgroupVersion(directory)).isEqualTo("v2");
  }
}
