package dev.mosey.machines;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.protocol.image.Trees;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The cluster of a test, a benchmark, the chaos run or the demo. It owns the files, ports, machines
 * and network, and removes them when it is closed or the JVM exits.
 *
 * <p>By default it gives what users have: separate machines, an ordinary user, default settings,
 * and commands that run in a home directory.
 *
 * <pre>{@code
 * try (Testbed lab = new Testbed(distribution, Machine.named(List.of("alpha", "beta")))) {
 *   lab.start();
 *   lab.shell("alpha").run("mosrun", "--on", "beta", "hostname");
 * }
 * }</pre>
 */
public final class Testbed implements AutoCloseable {
  /** A departure from the default. */
  public enum Option {
    /** The nodes run as the caller and share this machine's files, as in the quick start. */
    ONE_MACHINE,
    /** Each machine is in a {@link VirtualNetwork} instead of using the loopback interface. */
    OWN_NETWORKS
  }

  private static final long SNAPSHOT_PROGRAM_BYTES_MAX = 8 << 20;

  private final Path distribution;
  private final List<Machine> specs = new ArrayList<>();
  private final Map<String, String> environment = new TreeMap<>();
  private final List<CpuLimit> cpuLimits = new ArrayList<>();
  private final VirtualNetwork network;
  private final Path directory;
  private final TestPorts.Block ports;
  private final CleanUp cleanUp;
  private SeparateMachines machines;
  private String unavailableReason;
  private volatile boolean hasLocalNodes;
  private volatile boolean keepsFiles;

  /**
   * Prepares the machines without starting a node. Where namespaces do not work, this falls back to
   * one machine; see {@link #unavailableReason}.
   *
   * @param distribution the installation; may be null on one machine if the caller starts the nodes
   */
  public Testbed(Path distribution, List<Machine> machineSpecs, Option... options) {
    this.distribution = distribution;
    boolean isOneMachine = List.of(options).contains(Option.ONE_MACHINE);
    this.network = List.of(options).contains(Option.OWN_NETWORKS) ? new VirtualNetwork() : null;
    try {
      this.ports = TestPorts.claimBlock();
      this.directory = Files.createTempDirectory("mosey-test-");
      this.cleanUp = new CleanUp(this::tearDown);
      isolateEnvironment();
      machineSpecs.forEach(this::add);
      if (!isOneMachine) {
        createMachines();
      }
      for (Machine spec : specs) {
        applyDifferences(spec);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
  }

  /** Keeps commands away from the developer's own nodes, including a system-wide one. */
  private void isolateEnvironment() throws IOException {
    for (String name :
        List.of("MOSEY_KEY_DIR", "XDG_STATE_HOME", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME")) {
      environment.put(
          name, Files.createDirectory(directory.resolve(name.toLowerCase(Locale.ROOT))).toString());
    }
    environment.put("MOSEY_LOGIN", directory.resolve("login").toString());
    environment.put("MOSD_PORT", Integer.toString(ports.firstPort()));
    environment.put("MOSD_HTTP_PORT", Integer.toString(ports.firstHttpPort()));
  }

  private void createMachines() throws IOException, InterruptedException {
    machines = new SeparateMachines(directory.resolve("machines"), distribution, specs);
    unavailableReason = machines.unavailableReason();
  }

  private void applyDifferences(Machine spec) throws IOException {
    if (spec.needsRoot() && !(hasMachines() && SystemCommands.isRoot())) {
      throw new TestbedException(
          "unequal machines need root and namespaces"
              + (unavailableReason == null ? "" : ": " + unavailableReason));
    }
    if (spec.cores() > 0) {
      SimulatedProcfs procfs =
          new SimulatedProcfs(machines.file(spec.name(), SimulatedProcfs.PATH), spec.cores());
      cpuLimits.add(new CpuLimit(spec, () -> machines.processes(spec.name()), procfs));
    }
  }

  /**
   * Makes the nodes report equal single-core machines on which only their own tasks run. Unlike
   * {@link Machine#withCpu}, this limits nothing and needs no root.
   */
  public void reportSingleCores() throws IOException {
    environment.put("MOSD_LOAD_CORES", "1");
    environment.put("MOSD_SPEED", "1");
    if (hasMachines()) {
      for (String name : names()) {
        new SimulatedProcfs(machines.file(name, SimulatedProcfs.PATH), 1).setRunnable(0);
      }
      environment.put("MOSEY_PROCFS", SimulatedProcfs.PATH.toString());
    }
  }

  /**
   * Restricts the snapshots of nodes that start later to {@code /etc} and the smaller programs in
   * {@code /usr/bin}. Otherwise each node would copy all of this machine's software, which takes
   * minutes and many gigabytes.
   */
  public void useSmallSnapshots() {
    environment.put("MOSD_SYSTEM_PATHS", "/etc,/usr/bin");
    try (Stream<Path> programs = Files.list(Path.of("/usr/bin"))) {
      environment.put(
          "MOSD_SYSTEM_EXCLUDE",
          programs
              .filter(file -> !Files.isSymbolicLink(file))
              .filter(file -> file.toFile().length() > SNAPSHOT_PROGRAM_BYTES_MAX)
              .map(Path::toString)
              .collect(Collectors.joining(",")));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Runs {@code tune --recommended}, and returns the tunes as {@code NAME=VALUE}. Where namespaces
   * do not work, jobs keep the host's software. See {@link #useSmallSnapshots}.
   */
  public List<String> setRecommendedTunes() {
    List<String> command = new ArrayList<>(List.of("tune", "--recommended", "-o", "quiet"));
    if (unavailableReason != null) {
      command.addAll(List.of("--set", "system=host"));
    }
    return shell(names().getFirst()).run(command.toArray(String[]::new)).lines().toList();
  }

  /** Waits until every node has run a task with the first node's snapshot. */
  public void awaitSnapshots() {
    for (String name : names()) {
      shell(names().getFirst())
          .run("mosq", "submit", "--wait", "--on", name, "--files", "local", "--cwd", "/", "true");
    }
  }

  /** Gives a further node its address and ports. Only {@link Option#ONE_MACHINE} allows this. */
  public void add(Machine spec) {
    if (machines != null) {
      throw new IllegalStateException("the machines have already been created");
    }
    specs.add(spec);
    if (network != null) {
      network.add(spec.name());
    }
  }

  public List<String> names() {
    return specs.stream().map(Machine::name).toList();
  }

  private Machine spec(String name) {
    return specs.get(names().indexOf(name));
  }

  public Path directory() {
    return directory;
  }

  /** Returns the variables of all later commands, which the caller may change. */
  public Map<String, String> environment() {
    return environment;
  }

  public boolean hasMachines() {
    return machines != null && unavailableReason == null;
  }

  /** Returns why separate machines do not work here, or null. */
  public String unavailableReason() {
    return unavailableReason;
  }

  /** Returns the machines, or null with {@link Option#ONE_MACHINE}. */
  public SeparateMachines machines() {
    return machines;
  }

  /** Returns the network, or null without {@link Option#OWN_NETWORKS}. */
  public VirtualNetwork network() {
    return network;
  }

  public String host(String name) {
    return network == null ? "127.0.0.1" : network.address(name);
  }

  public int port(String name) {
    return ports.firstPort() + names().indexOf(name);
  }

  public int httpPort(String name) {
    return ports.firstHttpPort() + names().indexOf(name);
  }

  /** Returns the HOST:PORT at which other nodes reach a node. */
  public String address(String name) {
    return host(name) + ":" + port(name);
  }

  public String url(String name) {
    return (network == null ? "http://" : "https://") + host(name) + ":" + httpPort(name);
  }

  /** Returns the options of {@code mosd} for a caller that controls the daemon's process itself. */
  public List<String> daemonOptions(String name) {
    return List.of(
        "--name",
        name,
        "--host",
        host(name),
        "--port",
        Integer.toString(port(name)),
        "--http-port",
        Integer.toString(httpPort(name)));
  }

  /** Returns the prefix that runs a command on a machine, in the user's home directory. */
  public List<String> commandPrefix(String name) {
    return commandPrefix(name, spec(name).home());
  }

  private List<String> commandPrefix(String name, Path workingDirectory) {
    List<String> prefix =
        new ArrayList<>(network == null ? List.of() : network.commandPrefix(name));
    if (hasMachines()) {
      prefix.addAll(machines.command(name, workingDirectory));
    }
    Machine spec = spec(name);
    if (spec.cores() > 0) {
      prefix.addAll(
          List.of(
              "env",
              "MOSEY_PROCFS=" + SimulatedProcfs.PATH,
              "MOSD_LOAD_CORES=" + spec.cores(),
              "MOSD_SLOTS=" + spec.cores(),
              "MOSD_SPEED=" + spec.speed()));
    }
    return prefix;
  }

  /** Returns a shell in the user's home directory, or on one machine in {@link #directory}. */
  public Shell shell(String name) {
    return shell(name, hasMachines() ? machines.home(name) : directory);
  }

  public Shell shell(String name, Path workingDirectory) {
    return new Shell(
        distribution.resolve("bin"),
        commandPrefix(name, workingDirectory),
        hasMachines() ? directory : workingDirectory,
        environment);
  }

  /**
   * Starts the nodes as their user would, and returns when they form one cluster. On one machine,
   * {@code mosixd} names them alpha, beta and so on.
   */
  public void start() throws IOException {
    String first = names().getFirst();
    if (!hasMachines()) {
      hasLocalNodes = true;
      shell(first)
          .run("mosixd", "start", "--local", Integer.toString(specs.size()), "--patience", "150s");
      return;
    }
    startFirst();
    startOthers();
  }

  /** Starts only the first of the separate machines' nodes. */
  public void startFirst() {
    startNode(names().getFirst());
  }

  /** Lets the remaining nodes join the first. */
  public void startOthers() throws IOException {
    String first = names().getFirst();
    List<String> others = names().subList(1, specs.size());
    for (String name : others) {
      copyKey(first, name);
    }
    List<CompletableFuture<Void>> starts =
        others.stream()
            .map(name ->
                CompletableFuture.runAsync(
                    () -> startNode(name, "--seed", address(first)), Thread.ofPlatform()::start))
            .toList();
    try {
      starts.forEach(CompletableFuture::join);
    } catch (CompletionException e) {
      throw new TestbedException(e.getCause().getMessage());
    }
  }

  /** Starts a further machine's node again after it has died, with the current environment. */
  public void restart(String name) {
    startNode(name, "--seed", address(names().getFirst()));
  }

  private void startNode(String name, String... options) {
    List<String> command = new ArrayList<>(List.of("mosixd", "start", "--name", name));
    command.addAll(List.of(options));
    if (network != null) {
      command.addAll(List.of("--host", host(name)));
    }
    command.addAll(List.of("--", "--port", Integer.toString(port(name))));
    command.addAll(List.of("--http-port", Integer.toString(httpPort(name))));
    shell(name).run(command.toArray(String[]::new));
  }

  private void copyKey(String from, String to) throws IOException {
    Path source = keyDirectory(from);
    Path target = keyDirectory(to);
    machines.chownToUser(Files.createDirectories(target.getParent()));
    machines.chownToUser(Files.copy(source, target, StandardCopyOption.COPY_ATTRIBUTES));
    try (Stream<Path> files = Files.list(source)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        machines.chownToUser(
            Files.copy(
                file, target.resolve(file.getFileName()), StandardCopyOption.COPY_ATTRIBUTES));
      }
    }
  }

  /** Returns the real path of the directory with a node's key and token. */
  public Path keyDirectory(String name) {
    return hasMachines()
        ? machines.file(name, machines.home(name).resolve(".config/mosey"))
        : Path.of(environment.get("MOSEY_KEY_DIR"));
  }

  /** Returns the file in which a running node publishes its process ID and URL. */
  public JsonNode runFile(String name) {
    try {
      return Json.MAPPER.readTree(keyDirectory(name).resolve("run", name + ".json").toFile());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public ProcessHandle daemon(String name) {
    return ProcessHandle.of(runFile(name).path("pid").asLong())
        .orElseThrow(() -> new TestbedException(name + " is not running"));
  }

  /** Kills a node with SIGKILL. On a separate machine, its tasks are killed too. */
  public void kill(String name) {
    if (hasMachines()) {
      machines.powerOff(name);
    } else {
      daemon(name).destroyForcibly();
    }
  }

  /** Makes {@link #close} keep the logs and data, to investigate a failure. */
  public void keepFiles() {
    keepsFiles = true;
  }

  private void tearDown() {
    try (network;
        ServerSocket _ = ports.claim()) {
      if (machines != null) {
        machines.close();
      }
      cpuLimits.forEach(CpuLimit::close);
      if (hasLocalNodes) {
        shell(names().getFirst()).run("mosixd", "stop");
      }
      if (!keepsFiles) {
        Trees.delete(directory);
      }
    } catch (IOException e) {
      System.err.println("cannot remove " + directory + ": " + e.getMessage());
    }
  }

  @Override
  public void close() {
    cleanUp.close();
  }
}
