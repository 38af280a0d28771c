package dev.mosey.bench;

import dev.mosey.machines.CleanUp;
import dev.mosey.machines.Machine;
import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A Slurm cluster on loopback with a private munge daemon, configured to schedule without delay.
 * Requires root and a Slurm installation. All files are in one directory, and {@link #close} stops
 * the daemons.
 */
final class SlurmCluster {
  private static final List<String> PROGRAMS = List.of("munged", "slurmctld", "slurmd", "sbatch");
  private static final List<String> SEARCH_PATH = List.of("/usr/sbin", "/usr/bin", "/sbin", "/bin");
  private static final long TIMEOUT_NANOS = 30_000_000_000L;
  private static final int KEY_BYTES = 1024;

  private final Path directory;
  private final List<Process> daemons = new ArrayList<>();
  private final CleanUp cleanUp;

  private SlurmCluster(Path directory) {
    this.directory = directory;
    this.cleanUp = new CleanUp(this::stopDaemons);
  }

  /** Returns the reason why Slurm cannot run here, or null if it can. */
  static String unavailableReason() {
    for (String program : PROGRAMS) {
      if (SEARCH_PATH.stream()
          .noneMatch(binDirectory -> Files.isExecutable(Path.of(binDirectory, program)))) {
        return program + " is not installed";
      }
    }
    return "root".equals(System.getProperty("user.name")) ? null : "needs root";
  }

  /** Starts a cluster with the given cores per node, or returns empty if Slurm is unavailable. */
  static Optional<SlurmCluster> start(Path directory, int nodes, int cores) throws IOException {
    return start(directory, IntStream.rangeClosed(1, nodes).mapToObj(i -> "n" + i).toList(), cores);
  }

  static Optional<SlurmCluster> start(Path directory, List<String> nodes, int cores)
      throws IOException {
    return start(
        directory, nodes.stream().map(name -> Machine.named(name).withCpu(cores, 1)).toList());
  }

  /** Starts a cluster that prefers the faster machines, as an administrator would configure it. */
  static Optional<SlurmCluster> start(Path directory, List<Machine> nodes) throws IOException {
    if (unavailableReason() != null) {
      return Optional.empty();
    }
    SlurmCluster slurm = new SlurmCluster(directory);
    try {
      slurm.startDaemons(nodes);
    } catch (IOException | RuntimeException e) {
      slurm.close();
      throw e;
    }
    return Optional.of(slurm);
  }

  private void startDaemons(List<Machine> nodes) throws IOException {
    for (String name : List.of("munge", "state", "spool")) {
      Files.createDirectories(directory.resolve(name));
    }
    // Munge rejects directories that others can write. The benchmark's files need not be private.
    Path tempRoot = Path.of("/tmp");
    for (Path ancestor = directory;
        ancestor.startsWith(tempRoot) && !ancestor.equals(tempRoot);
        ancestor = ancestor.getParent()) {
      Files.setPosixFilePermissions(ancestor, PosixFilePermissions.fromString("rwxr-xr-x"));
    }
    byte[] key = new byte[KEY_BYTES];
    new SecureRandom().nextBytes(key);
    Path munge = directory.resolve("munge");
    Files.write(munge.resolve("key"), key);
    Files.setPosixFilePermissions(
        munge.resolve("key"), PosixFilePermissions.fromString("r--------"));
    Files.writeString(directory.resolve("slurm.conf"), slurmConfig(nodes));
    startDaemon(
        "munged",
        "munged",
        "-F",
        "-f",
        "--key-file=" + munge.resolve("key"),
        "--socket=" + munge.resolve("sock"),
        "--pid-file=" + munge.resolve("pid"),
        "--log-file=" + munge.resolve("log"),
        "--seed-file=" + munge.resolve("seed"));
    await("munged", () -> Files.exists(munge.resolve("sock")));
    startDaemon("slurmctld", "slurmctld", "-D", "-i");
    await("slurmctld", () -> runAndCapture("scontrol", "ping").contains("is UP"));
    for (String node : nodes.stream().map(Machine::name).toList()) {
      Files.createDirectories(directory.resolve("spool/" + node));
      startDaemon("slurmd-" + node, "slurmd", "-D", "-N", node);
    }
    await(
        "the Slurm nodes",
        () ->
            runAndCapture("sinfo", "-h", "-N", "-o", "%t").lines().filter("idle"::equals).count()
                == nodes.size());
  }

  private String slurmConfig(List<Machine> nodes) throws IOException {
    int port = findFreePortRange(nodes.size() + 1);
    StringBuilder nodeLines = new StringBuilder();
    for (Machine node : nodes) {
      nodeLines.append(
          "NodeName=%s NodeHostname=localhost NodeAddr=127.0.0.1 Port=%d CPUs=%d Weight=%d%n"
              .formatted(
                  node.name(),
                  port + 1 + nodes.indexOf(node),
                  node.cores(),
                  Math.round(100 / node.speed())));
    }
    return """
    ClusterName=mosey
    SlurmctldHost=localhost(127.0.0.1)
    SlurmUser=root
    SlurmdUser=root
    AuthType=auth/munge
    AuthInfo=socket=%1$s/munge/sock,cred_expire=5
    CredType=cred/munge
    SlurmctldPort=%2$d
    FirstJobId=900001
    StateSaveLocation=%1$s/state
    SlurmdSpoolDir=%1$s/spool/%%n
    SlurmctldPidFile=%1$s/ctld.pid
    SlurmdPidFile=%1$s/slurmd-%%n.pid
    SlurmctldLogFile=%1$s/ctld.log
    SlurmdLogFile=%1$s/slurmd-%%n.log
    ProctrackType=proctrack/linuxproc
    TaskPlugin=task/none
    SelectType=select/cons_tres
    SelectTypeParameters=CR_Core
    SchedulerType=sched/backfill
    SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,sched_interval=1,bf_interval=1
    AccountingStorageType=accounting_storage/none
    JobAcctGatherType=jobacct_gather/none
    MpiDefault=none
    ReturnToService=2
    SlurmdParameters=config_overrides
    NodeName=DEFAULT RealMemory=4000
    %3$s
    PartitionName=mosey Nodes=ALL Default=YES MaxTime=INFINITE State=UP
    """
        .formatted(directory, port, nodeLines);
  }

  /** Returns the first port of a range of consecutive ports that are currently free. */
  private static int findFreePortRange(int count) throws IOException {
    for (int attempt = 0; attempt < 50; attempt++) {
      List<ServerSocket> sockets = new ArrayList<>();
      try {
        sockets.add(new ServerSocket(0, 1, InetAddress.getLoopbackAddress()));
        int firstPort = sockets.getFirst().getLocalPort();
        for (int offset = 1; offset < count; offset++) {
          sockets.add(new ServerSocket(firstPort + offset, 1, InetAddress.getLoopbackAddress()));
        }
        return firstPort;
      } catch (IOException | IllegalArgumentException e) {
        // Try another range.
      } finally {
        for (ServerSocket socket : sockets) {
          socket.close();
        }
      }
    }
    throw new TestbedException("no range of " + count + " free ports was found for Slurm");
  }

  private interface Condition {
    boolean holds() throws IOException;
  }

  private static void await(String description, Condition condition) throws IOException {
    long deadline = System.nanoTime() + TIMEOUT_NANOS;
    while (!condition.holds()) {
      if (System.nanoTime() > deadline) {
        throw new TestbedException("timed out waiting for " + description);
      }
      BenchCluster.pause(50);
    }
  }

  private void startDaemon(String name, String... command) throws IOException {
    daemons.add(
        builder(command)
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve(name + ".out").toFile())
            .start());
  }

  String runAndCapture(String... command) throws IOException {
    Process process = builder(command).redirectErrorStream(true).start();
    return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
  }

  /** Returns a process builder for a command that uses this cluster. */
  ProcessBuilder clientCommand(String... command) {
    return builder(command);
  }

  private ProcessBuilder builder(String... command) {
    String program = command[0];
    command[0] =
        SEARCH_PATH.stream()
            .map(binDirectory -> Path.of(binDirectory, program))
            .filter(Files::isExecutable)
            .findFirst()
            .map(Path::toString)
            .orElse(program);
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.redirectInput(Path.of("/dev/null").toFile());
    builder.environment().putAll(Map.of("SLURM_CONF", directory.resolve("slurm.conf").toString()));
    return builder;
  }

  /** Cancels all jobs and stops the daemons and their descendants. */
  void close() {
    cleanUp.close();
  }

  private void stopDaemons() {
    try {
      runAndCapture("scancel", "-u", "root");
    } catch (IOException e) {
      System.err.println("bench: cannot cancel Slurm's jobs: " + e.getMessage());
    }
    for (Process daemon : daemons.reversed()) {
      List<ProcessHandle> descendantProcesses;
      try (Stream<ProcessHandle> descendants = daemon.descendants()) {
        descendantProcesses = descendants.toList();
      }
      daemon.destroy();
      try {
        if (!daemon.waitFor(5, TimeUnit.SECONDS)) {
          daemon.destroyForcibly();
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        daemon.destroyForcibly();
      }
      descendantProcesses.forEach(ProcessHandle::destroyForcibly);
    }
  }
}
