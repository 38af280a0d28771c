package dev.mosey.node.boot;

import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.host.HostSettings;
import dev.mosey.node.host.LiveProbe;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.node.store.StoreSettings;
import dev.mosey.protocol.api.FeaturesView.OfNode;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** Detects the features that this node supports. */
final class NodeFeatures {
  private NodeFeatures() {}

  /**
   * Returns the node's features, which stay constant while the daemon runs.
   *
   * @param groups the cgroups for workloads that request memory
   * @param searched the executable search path in {@code PATH} format, or null
   */
  static OfNode of(
      NodeSettings settings,
      Keeper.Supervision supervision,
      WorkloadCgroups groups,
      String searched) {
    boolean hosts = settings.roles().contains(NodeSettings.HOST);
    boolean keeps = settings.roles().contains(NodeSettings.HOME);
    LiveProbe live = hosts ? LiveProbe.of(HostSettings.from(settings.all()).live()) : null;
    String version = NodeFeatures.class.getPackage().getImplementationVersion();
    return new OfNode(
        settings.name().value(),
        Optional.ofNullable(version).orElse("development"),
        settings.roles().stream().sorted().toList(),
        hosts ? List.of("command", "java") : List.of(),
        supervision == Keeper.Supervision.STRONG ? "native" : "weak",
        (System.getProperty("os.name") + "/" + System.getProperty("os.arch"))
            .toLowerCase(Locale.ROOT),
        cgroup(Path.of("/sys/fs/cgroup")),
        Files.exists(Path.of("/.dockerenv")) || Files.exists(Path.of("/run/.containerenv")),
        "root".equals(System.getProperty("user.name")),
        keeps ? settings.all().getString("mosd.store.kind") : null,
        engines(settings.gateway().engines(), searched == null ? "" : searched),
        limits(settings),
        settings.machine().has().labels(),
        settings.machine().has().withoutLabels().amounts(),
        live == null ? null : live.isAble() ? "any program moves here" : live.why(),
        live == null ? null : live.cure(),
        !hosts ? null : groups.why() == null ? "kernel" : "watched",
        hosts ? groups.why() : null);
  }

  /** Returns "v1" or "v2", or null if cgroups are not mounted. */
  static String cgroup(Path root) {
    if (Files.exists(root.resolve("cgroup.controllers"))) {
      return "v2";
    }
    return Files.isDirectory(root.resolve("memory")) ? "v1" : null;
  }

  /** Returns the path of each named executable that is on the search path. */
  static SortedMap<String, String> engines(List<String> names, String searched) {
    SortedMap<String, String> found = new TreeMap<>();
    for (String name : names) {
      for (String folder : searched.split(File.pathSeparator)) {
        Path program = Path.of(folder, name);
        if (program.isAbsolute() && Files.isExecutable(program) && Files.isRegularFile(program)) {
          found.putIfAbsent(name, program.toString());
        }
      }
    }
    return found;
  }

  private static SortedMap<String, Long> limits(NodeSettings settings) {
    HostSettings host = HostSettings.from(settings.all());
    StoreSettings store = StoreSettings.from(settings.all());
    SortedMap<String, Long> limits = new TreeMap<>();
    limits.put("slots", (long) NodeCapacity.by(settings).slots());
    limits.put("processes_of_a_job", (long) host.processesMax());
    limits.put("checkpoint_bytes", host.checkpointBytesMax());
    limits.put("checkpoint_files", (long) host.checkpointFilesMax());
    limits.put("output_bytes_of_a_stream", store.output().streamBytesMax());
    return limits;
  }
}
