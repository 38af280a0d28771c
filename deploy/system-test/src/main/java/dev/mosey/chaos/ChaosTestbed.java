package dev.mosey.chaos;

import dev.mosey.chaos.FaultPlan.Requirement;
import dev.mosey.machines.CleanUp;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.SystemCommands;
import dev.mosey.protocol.image.Trees;
import dev.mosey.tools.service.Ports;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;

/** Gives each node its own machine, network and disk, as far as this system allows. */
final class ChaosTestbed implements AutoCloseable {
  private static final String LOOPBACK = "127.0.0.1";
  private static final int EXPORTING_NODES = 2;
  private static final int PORT = 7520;
  private static final int HTTP_PORT = 7521;

  private final Path directory;
  private final NodeNetworks networks;
  private final NodeDisks disks;
  private final ChaosDatabase database;
  private final SeparateMachines machines;
  private final CleanUp machinesCleanUp;
  private final boolean hasMachines;
  private final Map<String, NodeLocation> locations = new HashMap<>();

  /**
   * The launch command, address and storage of a node.
   *
   * @param daemonCommand the command line that runs {@code mosd} in the node's namespaces
   * @param dataDirectory the node's data directory
   */
  record NodeLocation(
      List<String> daemonCommand, String host, int port, int httpPort, Path dataDirectory) {}

  private ChaosTestbed(
      Path directory,
      NodeNetworks networks,
      NodeDisks disks,
      ChaosDatabase database,
      Path distribution,
      List<String> nodes)
      throws IOException, InterruptedException {
    Path machineDisks = Files.createTempDirectory("mosey-chaos-machines-");
    this.machines = new SeparateMachines(machineDisks, distribution, nodes);
    this.machinesCleanUp = new CleanUp(() -> removeMachines(machineDisks));
    machines.share(directory);
    this.hasMachines = machines.unavailableReason() == null;
    this.database = database;
    this.directory = directory;
    this.networks = networks;
    this.disks = disks;
  }

  /**
   * Creates a testbed for the given nodes.
   *
   * @param directory the directory for the run's files
   * @param usesPostgres true to store the job records in PostgreSQL
   */
  static ChaosTestbed of(
      Path directory, Path distribution, List<String> nodes, boolean usesPostgres)
      throws IOException, InterruptedException {
    NodeNetworks networks = NodeNetworks.isSupported() ? new NodeNetworks(nodes) : null;
    NodeDisks disks = NodeDisks.isSupported(directory) ? new NodeDisks(directory, nodes) : null;
    String hostAddress = networks == null ? LOOPBACK : networks.bridgeAddress();
    ChaosDatabase database =
        usesPostgres ? new ChaosDatabase(directory.resolve("postgres"), hostAddress) : null;
    ChaosTestbed testbed =
        new ChaosTestbed(directory, networks, disks, database, distribution, nodes);
    List<Integer> ports = networks == null ? freePorts(2 * nodes.size()) : List.of();
    for (int i = 0; i < nodes.size(); i++) {
      String node = nodes.get(i);
      Path dataDirectory =
          disks == null ? directory.resolve(node) : disks.mountPoint(node).resolve("data");
      if (disks != null) {
        testbed.machines.chownToUser(disks.mountPoint(node));
      }
      List<String> daemonCommand =
          new ArrayList<>(networks == null ? List.of() : networks.commandPrefix(node));
      daemonCommand.addAll(
          testbed.hasMachines
              ? testbed.machines.command(node, SeparateMachines.HOME, "mosd")
              : List.of(distribution.resolve("bin/mosd").toString()));
      testbed.locations.put(
          node,
          networks == null
              ? new NodeLocation(
                  daemonCommand, LOOPBACK, ports.get(i), ports.get(nodes.size() + i), dataDirectory)
              : new NodeLocation(
                  daemonCommand, networks.address(node), PORT, HTTP_PORT, dataDirectory));
    }
    return testbed;
  }

  /**
   * Returns free ports below Linux's ephemeral range, which starts at 32768, so that no outgoing
   * connection takes a port while its server is down.
   */
  static List<Integer> freePorts(int count) {
    int firstPort = ThreadLocalRandom.current().nextInt(20_000, 32_000);
    Set<Integer> ports = new LinkedHashSet<>();
    while (ports.size() < count) {
      ports.add(Ports.findFree(firstPort, LOOPBACK, ports));
    }
    return List.copyOf(ports);
  }

  boolean hasMachines() {
    return hasMachines;
  }

  /** Returns the home directories that other nodes mount. Each needs a JVM on every host. */
  Map<String, Path> homeDirectories() {
    return locations.keySet().stream()
        .filter(node -> hasMachines && machines.hasFuse())
        .sorted()
        .limit(EXPORTING_NODES)
        .collect(
            Collectors.toMap(node -> node, node -> machines.file(node, SeparateMachines.HOME)));
  }

  /** Lets the nodes write to a directory below the shared one. */
  Path grantAccess(Path subdirectory) throws IOException {
    return machines.chownToUser(subdirectory);
  }

  NodeLocation locationOf(String node) {
    return locations.get(node);
  }

  /** Returns the fault requirements that this testbed meets. */
  Set<Requirement> capabilities() {
    Set<Requirement> capabilities = EnumSet.of(Requirement.NOTHING);
    if (networks != null) {
      capabilities.add(Requirement.NETWORKS);
    }
    if (disks != null) {
      capabilities.add(Requirement.DISKS);
    }
    if (database != null) {
      capabilities.add(Requirement.DATABASE);
    }
    return capabilities;
  }

  /** Returns the database, or null if the nodes use the embedded store. */
  ChaosDatabase database() {
    return database;
  }

  NodeNetworks networks() {
    return networks;
  }

  NodeDisks disks() {
    return disks;
  }

  /** Copies the data directories off the nodes' temporary disks for later inspection. */
  void preserveData() {
    if (disks != null) {
      locations.forEach(
          (node, location) ->
              SystemCommands.run(
                  "cp",
                  "-a",
                  location.dataDirectory().toString(),
                  directory.resolve(node).toString()));
    }
  }

  private void removeMachines(Path machineDisks) {
    machines.close();
    try {
      Trees.delete(machineDisks);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() throws IOException {
    machinesCleanUp.close();
    if (database != null) {
      database.close();
    }
    if (networks != null) {
      networks.close();
    }
    if (disks != null) {
      disks.close();
      for (String node : locations.keySet()) {
        Files.deleteIfExists(directory.resolve(node + ".disk"));
      }
    }
  }
}
