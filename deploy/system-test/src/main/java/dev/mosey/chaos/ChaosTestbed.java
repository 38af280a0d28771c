package dev.mosey.chaos;

import dev.mosey.chaos.FaultPlan.Requirement;
import dev.mosey.machines.Machine;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.SystemCommands;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.VirtualNetwork;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Adds small disks and a database to a {@link Testbed}, as far as this system allows. */
final class ChaosTestbed implements AutoCloseable {

  private static final int EXPORTING_NODES = 2;

  private final Path directory;
  private final NodeDisks disks;
  private final ChaosDatabase database;
  private final Testbed cluster;

  /**
   * Creates the machines, which all see {@code directory}.
   *
   * @param usesPostgres true to store the job records in PostgreSQL
   */
  ChaosTestbed(Path directory, Path distribution, List<String> nodes, boolean usesPostgres)
      throws IOException {
    this.directory = directory;
    this.disks = NodeDisks.isSupported(directory) ? new NodeDisks(directory, nodes) : null;
    this.cluster =
        VirtualNetwork.isSupported()
            ? new Testbed(distribution, Machine.named(nodes), Testbed.Option.OWN_NETWORKS)
            : new Testbed(distribution, Machine.named(nodes));
    String address = networks() == null ? "127.0.0.1" : networks().callerAddress();
    this.database = usesPostgres ? new ChaosDatabase(directory.resolve("postgres"), address) : null;
    cluster.machines().share(directory);
    for (String node : disks == null ? List.<String>of() : nodes) {
      grantAccess(disks.mountPoint(node));
    }
  }

  Testbed cluster() {
    return cluster;
  }

  VirtualNetwork networks() {
    return cluster.network();
  }

  Path dataDirectory(String node) {
    return disks == null ? directory.resolve(node) : disks.mountPoint(node).resolve("data");
  }

  /** Copies the data directories off the nodes' temporary disks for later inspection. */
  void preserveData() {
    for (String node : disks == null ? List.<String>of() : cluster.names()) {
      SystemCommands.run(
          "cp", "-a", dataDirectory(node).toString(), directory.resolve(node).toString());
    }
  }

  /** Returns the home directories that other nodes mount. Each needs a JVM on every host. */
  Map<String, Path> homeDirectories() {
    return cluster.names().stream()
        .filter(node -> cluster.hasMachines() && cluster.machines().hasFuse())
        .sorted()
        .limit(EXPORTING_NODES)
        .collect(
            Collectors.toMap(
                node -> node, node -> cluster.machines().file(node, SeparateMachines.HOME)));
  }

  /** Lets the nodes write to a directory below the shared one. */
  Path grantAccess(Path subdirectory) throws IOException {
    return cluster.machines().chownToUser(subdirectory);
  }

  /** Returns the fault requirements that this testbed meets. */
  Set<Requirement> capabilities() {
    Set<Requirement> capabilities = EnumSet.of(Requirement.NOTHING);
    if (networks() != null) {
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

  NodeDisks disks() {
    return disks;
  }

  @Override
  public void close() throws IOException {
    cluster.close();
    if (database != null) {
      database.close();
    }

    if (disks != null) {
      disks.close();
      for (String node : cluster.names()) {
        Files.deleteIfExists(directory.resolve(node + ".disk"));
      }
    }
  }
}
