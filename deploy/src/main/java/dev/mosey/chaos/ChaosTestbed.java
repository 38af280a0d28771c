package dev.mosey.chaos;

import dev.mosey.chaos.FaultPlan.Needs;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.protocol.image.Trees;
import dev.mosey.tools.service.Ports;
import java.io.IOException;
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
  private final Path machineDisks;
  private final boolean hasMachines;
  private final Map<String, Place> places = new HashMap<>();

  /**
   * The launch command, address and storage of a node.
   *
   * @param mosd the command line that runs {@code mosd} in the node's namespaces
   * @param data the node's data directory
   */
  record Place(List<String> mosd, String host, int port, int httpPort, Path data) {}

  private ChaosTestbed(
      Path directory,
      NodeNetworks networks,
      NodeDisks disks,
      ChaosDatabase database,
      Path distribution,
      List<String> nodes)
      throws IOException, InterruptedException {
    this.machineDisks = Files.createTempDirectory("mosey-chaos-machines-");
    this.machines = new SeparateMachines(machineDisks, distribution, nodes);
    machines.share(directory);
    this.hasMachines = machines.unavailable() == null;
    this.database = database;
    this.directory = directory;
    this.networks = networks;
    this.disks = disks;
  }

  /**
   * Creates a testbed for the given nodes.
   *
   * @param directory the directory for the run's files
   * @param shared true to store the job records in PostgreSQL
   */
  static ChaosTestbed of(Path directory, Path distribution, List<String> nodes, boolean shared)
      throws IOException, InterruptedException {
    NodeNetworks networks = NodeNetworks.arePossible() ? new NodeNetworks(nodes) : null;
    NodeDisks disks = NodeDisks.arePossible(directory) ? new NodeDisks(directory, nodes) : null;
    String here = networks == null ? LOOPBACK : networks.own();
    ChaosDatabase database = shared ? new ChaosDatabase(directory.resolve("postgres"), here) : null;
    ChaosTestbed ground =
        new ChaosTestbed(directory, networks, disks, database, distribution, nodes);
    List<Integer> ports = networks == null ? freePorts(2 * nodes.size()) : List.of();
    for (int i = 0; i < nodes.size(); i++) {
      String node = nodes.get(i);
      Path data = disks == null ? directory.resolve(node) : disks.of(node).resolve("data");
      if (disks != null) {
        ground.machines.give(disks.of(node));
      }
      List<String> mosd = new ArrayList<>(networks == null ? List.of() : networks.within(node));
      mosd.addAll(
          ground.hasMachines
              ? ground.machines.command(node, SeparateMachines.HOME, "mosd")
              : List.of(distribution.resolve("bin/mosd").toString()));
      ground.places.put(
          node,
          networks == null
              ? new Place(mosd, LOOPBACK, ports.get(i), ports.get(nodes.size() + i), data)
              : new Place(mosd, networks.address(node), PORT, HTTP_PORT, data));
    }
    return ground;
  }

  /**
   * Returns free ports below Linux's ephemeral range, which starts at 32768, so that no outgoing
   * connection takes a port while its server is down.
   */
  static List<Integer> freePorts(int count) {
    int from = ThreadLocalRandom.current().nextInt(20_000, 32_000);
    Set<Integer> ports = new LinkedHashSet<>();
    while (ports.size() < count) {
      ports.add(Ports.free(from, LOOPBACK, ports));
    }
    return List.copyOf(ports);
  }

  boolean hasMachines() {
    return hasMachines;
  }

  /** Returns the home directories that other nodes mount. Each needs a JVM on every host. */
  Map<String, Path> homeDirectories() {
    return places.keySet().stream()
        .filter(node -> hasMachines && machines.hasFuse())
        .sorted()
        .limit(EXPORTING_NODES)
        .collect(
            Collectors.toMap(node -> node, node -> machines.file(node, SeparateMachines.HOME)));
  }

  /** Lets the nodes write to a directory below the shared one. */
  Path give(Path below) throws IOException {
    return machines.give(below);
  }

  Place place(String node) {
    return places.get(node);
  }

  /** Returns the fault requirements that this testbed meets. */
  Set<Needs> there() {
    Set<Needs> there = EnumSet.of(Needs.NOTHING);
    if (networks != null) {
      there.add(Needs.NETWORKS);
    }
    if (disks != null) {
      there.add(Needs.DISKS);
    }
    if (database != null) {
      there.add(Needs.DATABASE);
    }
    return there;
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
  void keep() {
    if (disks != null) {
      places.forEach(
          (node, place) ->
              SystemCommands.run(
                  "cp", "-a", place.data().toString(), directory.resolve(node).toString()));
    }
  }

  @Override
  public void close() throws IOException {
    machines.close();
    Trees.delete(machineDisks);
    if (database != null) {
      database.close();
    }
    if (networks != null) {
      networks.close();
    }
    if (disks != null) {
      disks.close();
      for (String node : places.keySet()) {
        Files.deleteIfExists(directory.resolve(node + ".disk"));
      }
    }
  }
}
