package dev.mosey.node.boot;

import dev.mosey.node.config.LocalShare;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.host.live.LiveProbe;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.node.store.disk.StoreSettings;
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
   * @param cgroups the cgroups for workloads that request memory
   * @param searchPath the executable search path in {@code PATH} format, or null
   */
  static OfNode of(NodeSettings settings, WorkloadCgroups cgroups, String searchPath) {
    boolean isHost = settings.roles().contains(NodeSettings.HOST);
    boolean isHome = settings.roles().contains(NodeSettings.HOME);
    LiveProbe liveProbe =
        isHost ? LiveProbe.of(HostSettings.from(settings.effectiveConfig()).live()) : null;
    String version = NodeFeatures.class.getPackage().getImplementationVersion();
    return new OfNode(
        settings.name().value(),
        Optional.ofNullable(version).orElse("development"),
        settings.roles().stream().sorted().toList(),
        isHost ? List.of("command", "java") : List.of(),
        /* supervision= */ "native",
        (System.getProperty("os.name") + "/" + System.getProperty("os.arch"))
            .toLowerCase(Locale.ROOT),
        cgroupVersion(Path.of("/sys/fs/cgroup")),
        Files.exists(Path.of("/.dockerenv")) || Files.exists(Path.of("/run/.containerenv")),
        "root".equals(System.getProperty("user.name")),
        isHome ? settings.effectiveConfig().getString("mosd.store.kind") : null,
        findExecutables(settings.gateway().engines(), searchPath == null ? "" : searchPath),
        limits(settings),
        settings.machine().namedResources().labels(),
        settings.machine().namedResources().withoutLabels().amounts(),
        liveProbe == null
            ? null
            : liveProbe.isSupported() ? "any program moves here" : liveProbe.failure(),
        liveProbe == null ? null : liveProbe.fix(),
        !isHost ? null : cgroups.unavailableReason() == null ? "kernel" : "watched",
        isHost ? cgroups.unavailableReason() : null,
        /* files= */ null,
        /* sleep= */ null,
        isHost ? cgroups.fix() : null);
  }

  /** Returns "v1" or "v2", or null if cgroups are not mounted. */
  static String cgroupVersion(Path root) {
    if (Files.exists(root.resolve("cgroup.controllers"))) {
      return "v2";
    }
    return Files.isDirectory(root.resolve("memory")) ? "v1" : null;
  }

  /** Returns the path of each named executable that is on the search path. */
  static SortedMap<String, String> findExecutables(List<String> names, String searchPath) {
    SortedMap<String, String> paths = new TreeMap<>();
    for (String name : names) {
      for (String directory : searchPath.split(File.pathSeparator)) {
        Path program = Path.of(directory, name);
        if (program.isAbsolute() && Files.isExecutable(program) && Files.isRegularFile(program)) {
          paths.putIfAbsent(name, program.toString());
        }
      }
    }
    return paths;
  }

  private static SortedMap<String, Long> limits(NodeSettings settings) {
    HostSettings host = HostSettings.from(settings.effectiveConfig());
    StoreSettings store = StoreSettings.from(settings.effectiveConfig());
    SortedMap<String, Long> limits = new TreeMap<>();
    limits.put("slots", (long) NodeCapacity.from(settings).slots());
    limits.put("processes_of_a_job", (long) host.processesMax());
    long storeBytes = store.blobs().bytesMax(settings.data().toFile().getTotalSpace());
    limits.put("checkpoint_bytes", Math.min(host.checkpointBytesMax(), storeBytes));
    limits.put("checkpoint_files", (long) host.checkpointFilesMax());
    limits.put("output_bytes_of_a_stream", store.output().streamBytesMax());
    int localNodes = LocalShare.of(settings).count();
    if (localNodes > 1) {
      limits.put("local_nodes", (long) localNodes);
    }
    return limits;
  }
}
