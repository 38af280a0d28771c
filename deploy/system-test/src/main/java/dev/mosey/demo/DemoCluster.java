package dev.mosey.demo;

import dev.mosey.machines.CleanUp;
import dev.mosey.machines.MachineNodes;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.Shell;
import dev.mosey.machines.TestbedException;
import dev.mosey.protocol.json.Json;
import dev.mosey.tools.service.Ports;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The demo's three nodes: on separate machines if namespaces work here, else plain local nodes. */
final class DemoCluster implements AutoCloseable {
  private static final List<String> NODE_NAMES = List.of("alpha", "beta", "gamma");
  private static final int FIRST_PORT = 17_355;

  private final Path directory;
  private final SeparateMachines machines;
  private final String unavailableReason;
  private final boolean sharesNothing;
  private final Path workingDirectory;
  private final Shell shell;
  private final CleanUp cleanUp;

  /** Prepares the machines; all files go into the given directory. */
  DemoCluster(Path distribution, Path directory) throws IOException, InterruptedException {
    this.directory = directory;
    this.machines = new SeparateMachines(directory.resolve("machines"), distribution, NODE_NAMES);
    this.unavailableReason = machines.unavailableReason();
    this.sharesNothing = unavailableReason == null && machines.hasFuse();
    Path pathOnMachine =
        sharesNothing ? SeparateMachines.HOME : machines.share(directory.resolve("shared"));
    this.workingDirectory = sharesNothing ? machines.file("alpha", pathOnMachine) : pathOnMachine;
    Path binDirectory = distribution.resolve("bin");
    this.shell =
        unavailableReason == null
            ? new Shell(
                binDirectory, machines.command("alpha", pathOnMachine), workingDirectory, Map.of())
            : new Shell(binDirectory, workingDirectory, Shell.isolatedEnvironment(directory));
    this.cleanUp = new CleanUp(this::stop);
  }

  /** Describes where the nodes run. */
  String description() {
    return unavailableReason == null
        ? "three simulated machines that share "
            + (sharesNothing ? "no files" : "one directory (no FUSE here)")
        : "this machine (no separate machines: " + unavailableReason + ")";
  }

  void start() throws IOException, InterruptedException {
    if (unavailableReason != null) {
      shell.run("mosixd", "start", "--local", Integer.toString(NODE_NAMES.size()));
      return;
    }
    String configuredPort = System.getenv("MOSD_PORT");
    int firstPort = configuredPort == null ? FIRST_PORT : Integer.parseInt(configuredPort);
    Set<Integer> ports = new LinkedHashSet<>();
    while (ports.size() < 2 * NODE_NAMES.size()) {
      ports.add(Ports.findFree(firstPort, "127.0.0.1", ports));
    }
    MachineNodes.start(machines, new ProcessBuilder(), List.copyOf(ports));
  }

  /** Returns a shell that runs commands on alpha, in the working directory. */
  Shell shell() {
    return shell;
  }

  /** Returns the directory in which jobs are submitted, as seen from outside the machines. */
  Path workingDirectory() {
    return workingDirectory;
  }

  /** Returns the path under which the nodes see a file of the distribution. */
  Path pathOnNodes(Path file) {
    return unavailableReason != null
        ? file
        : SeparateMachines.DISTRIBUTION.resolve(
            Path.of(System.getProperty("mosey.home")).relativize(file));
  }

  /** Kills a node with SIGKILL. On a separate machine, its tasks are killed too. */
  void kill(String name) throws IOException {
    if (unavailableReason == null) {
      machines.powerOff(name);
      return;
    }
    Path runFile = directory.resolve("mosey_key_dir/run/" + name + ".json");
    ProcessHandle.of(Json.MAPPER.readTree(Files.readString(runFile)).path("pid").asLong())
        .orElseThrow(() -> new TestbedException(name + " is not running"))
        .destroyForcibly();
  }

  private void stop() {
    machines.close();
    if (unavailableReason != null) {
      shell.run("mosixd", "stop");
    }
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
