package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.node.config.FilesSettings;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.node.stream.BlobConnectionPool;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * A home and a host in one JVM, with real helper processes and a real FUSE mount. Scripts run in
 * the mount as tasks do, while the test sees the same directory directly, as the home does.
 */
final class TestMount implements AutoCloseable {
  private static final NodeName HOME = NodeName.of("alpha");
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  /** A request that waits for this long is blocked, not merely slow. */
  private static final long BLOCKED_MILLIS = 500;

  final Path directory;
  private final Path data;
  private final Users homeUsers;
  private final String user;
  private final FilesSettings settings;
  private final ExecutorService blockingExecutor = Executors.newVirtualThreadPerTaskExecutor();
  private final Map<String, FileService> hosts = new HashMap<>();
  private final Set<Socket> connections = ConcurrentHashMap.newKeySet();
  private final List<Task> tasks = new ArrayList<>();
  private final List<Process> homeProcesses = new ArrayList<>();
  private JobSpec spec;
  private JobOptions options = JobOptions.NONE;
  private volatile FileService home;
  private volatile UnaryOperator<BlobConnectionPool.Duplex> wrapper = UnaryOperator.identity();
  private volatile boolean isReachable = true;

  TestMount(Path root, int watchesMax) throws IOException {
    this(root, watchesMax, Users.SINGLE_USER, "ann");
  }

  TestMount(Path root, int watchesMax, Users homeUsers, String user) throws IOException {
    this.homeUsers = homeUsers;
    this.user = user;
    directory = Files.createDirectories(root.resolve("home")).toRealPath();
    data = root.resolve("data");
    settings =
        new FilesSettings(
            true,
            List.of(".ssh", ".config/secret"),
            false,
            Duration.ofMinutes(1),
            watchesMax,
            1_000_000,
            /* copyQuotaBytes= */ 1L << 30,
            /* trashBytes= */ 1L << 30,
            /* checkGlibc= */ true);
    home = service(HOME);
    home.exports().onAllReported(task -> true);
    String obstacle = new MountProbe(true, false).capability().obstacle();
    assumeTrue(obstacle == null, obstacle);
    submitFrom(directory, List.of());
  }

  /** Sets the working directory and the further exports in the job record of later tasks. */
  void submitFrom(Path workingDirectory, List<String> namedPaths) throws IOException {
    Exports exports = home.planner().plan(user, directory, workingDirectory, namedPaths);
    JobSpec baseSpec = Json.parse(Json.bytes(Map.of("user", user)), JobSpec.class);
    spec =
        baseSpec.withOrigin(
            new DirectoryOrigin(HOME, directory.toString(), "", null, null, exports, 1));
  }

  /** Sets the stable trees of later tasks. */
  void setStable(String... trees) {
    options = JobOptions.NONE.withStableTrees(List.of(trees));
  }

  private FileService service(NodeName name) {
    try {
      Path nodeDirectory = Files.createDirectories(data.resolve(name.value()));
      return new FileService(
          name,
          settings,
          name.equals(HOME) ? homeUsers : Users.SINGLE_USER,
          nodeDirectory,
          List.of(),
          /* reserveBytes= */ 0,
          this::connect,
          blockingExecutor);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private BlobConnectionPool.Duplex connect(NodeName node, String line) throws IOException {
    if (!isReachable) {
      throw new IOException("unreachable");
    }
    try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      Socket client = new Socket(listener.getInetAddress(), listener.getLocalPort());
      Socket server = listener.accept();
      for (Socket socket : List.of(client, server)) {
        socket.setTcpNoDelay(true);
        connections.add(socket);
      }
      blockingExecutor.submit(() -> {
        try (server) {
          home.exports().serve(line, server.getInputStream(), server.getOutputStream(), server);
        }
        return null;
      });
      String response =
          new String(client.getInputStream().readNBytes(3), StandardCharsets.US_ASCII);
      return response.equals("OK\n")
          ? wrapper.apply(
              new BlobConnectionPool.Duplex(
                  client, client.getInputStream(), client.getOutputStream()))
          : null;
    }
  }

  void wrapConnections(UnaryOperator<BlobConnectionPool.Duplex> newWrapper) {
    wrapper = newWrapper;
  }

  /** Kills the file server before it can save its sessions. */
  void crashHome() throws IOException {
    isReachable = false;
    helpersOf(HOME.value()).forEach(TestMount::kill);
    dropConnections(false);
    home.close();
  }

  /** Breaks every connection between the nodes. New ones succeed only if the home is reachable. */
  void dropConnections(boolean staysReachable) throws IOException {
    isReachable = staysReachable;
    for (Socket connection : List.copyOf(connections)) {
      connections.remove(connection);
      connection.close();
    }
  }

  /** Replaces the home's daemon. Its file server stays. */
  void restartHome() throws IOException {
    stopHome();
    startHome();
  }

  /** Stops the home's daemon. Its file server stays. */
  void stopHome() throws IOException {
    dropConnections(false);
    home.close();
  }

  /** Stops the daemon and then kills the file server, as systemd does. */
  void shutDownHome() throws IOException {
    home.close();
    helpersOf(HOME.value()).forEach(TestMount::kill);
    dropConnections(false);
  }

  void startHome() {
    home = service(HOME);
    tasks.stream().filter(task -> task.isPlaced).forEach(Task::place);
    home.exports().onAllReported(task -> true);
    isReachable = true;
  }

  List<ProcessHandle> helpersOf(String node) {
    return ProcessHandle.allProcesses()
        .filter(process -> runsIn(process, data.resolve(node)))
        .toList();
  }

  private static boolean runsIn(ProcessHandle process, Path directory) {
    try {
      return Files.readSymbolicLink(Path.of("/proc/" + process.pid() + "/cwd")).equals(directory);
    } catch (IOException exitedOrForeign) {
      return false;
    }
  }

  static void kill(ProcessHandle process) {
    process.destroyForcibly();
    await(() ->
        !Files.exists(Path.of("/proc/" + process.pid() + "/fd/0"), LinkOption.NOFOLLOW_LINKS));
  }

  static void await(BooleanSupplier condition) {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (!condition.getAsBoolean()) {
      assertThat(System.nanoTime())
          .as("the condition holds before the deadline")
          .isLessThan(deadline);
      LockSupport.parkNanos(Duration.ofMillis(5).toNanos());
    }
  }

  Path file(String name) {
    return directory.resolve(name);
  }

  /** Runs a script on a host, waits until its writes reach the home, and returns its output. */
  String run(String host, String script) throws IOException {
    Task task = start(host, script);
    String output = task.readRemainingOutput();
    assertThat(task.finish().outcome()).as(output).isEqualTo(Outcome.DELIVERED);
    assertThat(task.exitStatus()).as(output).isZero();
    task.revoke();
    return output;
  }

  /** Starts a script directly on the home. */
  Process startAtHome(String script) throws IOException {
    Process process =
        new ProcessBuilder("bash", "-c", script)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    homeProcesses.add(process);
    return process;
  }

  String runAtHome(String script) throws IOException {
    Process process = startAtHome(script);
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.onExit().join().exitValue()).as(output).isZero();
    return output.strip();
  }

  Task start(String host, String script) throws IOException {
    Task task = new Task(host, new ProcessId(HOME, tasks.size() + 1L, ProcessId.SINGLE), script);
    tasks.add(task);
    return task;
  }

  /** A script running on a host. The test drives the script through stdin and stdout. */
  final class Task {
    final CompletableFuture<Void> lost = new CompletableFuture<>();
    final TaskMount taskMount;
    private final String host;
    private final ProcessId id;
    private final JobSpec taskSpec = spec;
    private final long startNanos;
    private final Process warden;
    private final BufferedReader output;
    private boolean isPlaced;

    private Task(String host, ProcessId id, String script) throws IOException {
      this.host = host;
      this.id = id;
      place();
      HostMount mount =
          hosts
              .computeIfAbsent(host, name -> service(NodeName.of(name)))
              .mounts()
              .acquire(spec, false)
              .join();
      taskMount = mount.join(new AttemptKey(id.toString(), 1), () -> lost.complete(null));
      List<String> command =
          new ArrayList<>(List.of("sh", "-c", "\"$@\" 4>/dev/null; exit $?", "warden"));
      command.addAll(
          mount.command(
              taskMount.key(),
              HostMount.stableDeclarations(options, spec.exports()),
              directory,
              null,
              false,
              List.of("bash", "-c", script)));
      startNanos = System.nanoTime();
      warden = new ProcessBuilder(command).redirectErrorStream(true).start();
      output = warden.inputReader(StandardCharsets.UTF_8);
    }

    private void place() {
      isPlaced = true;
      home.exports().onPlaced(id, 1, List.of(host), taskSpec, null);
    }

    /** Has the home supersede the attempt. */
    void revoke() {
      isPlaced = false;
      home.exports().onRemoved(id, List.of("host"));
    }

    /**
     * Asks the home to prepare for resuming from a checkpoint. Returns the obstacle, or null if
     * there is none.
     */
    String resume(String checkpointId, boolean wasRecorded) throws IOException {
      return home.exports()
          .resume(new Resumption(id, 1, checkpointId, wasRecorded, /* stagingHost= */ null))
          .join()
          .obstacle();
    }

    String readLine() throws IOException {
      return output.readLine();
    }

    /** Lets a {@code read} in the script return. */
    void proceed() throws IOException {
      warden.getOutputStream().write('\n');
      warden.getOutputStream().flush();
    }

    /** Sends a line to the script, and returns the line that it answers. */
    String ask(String line) throws IOException {
      warden.getOutputStream().write(line.getBytes(StandardCharsets.UTF_8));
      proceed();
      return readLine();
    }

    /** Waits until the script is blocked in a file request. */
    void awaitBlocked() {
      awaitBlockedUnless(() -> false);
    }

    /**
     * The mount's last report can be a second old and describe a request that has since been
     * answered. No such request was blocked for longer than the task has existed.
     */
    void awaitBlockedUnless(BooleanSupplier isOver) {
      long ageMillis = Duration.ofNanos(System.nanoTime() - startNanos).toMillis();
      long minimumMillis = ageMillis + BLOCKED_MILLIS;
      await(() -> taskMount.usage().blockedMillis() > minimumMillis || isOver.getAsBoolean());
    }

    String readRemainingOutput() {
      return output.lines().collect(Collectors.joining("\n"));
    }

    int exitStatus() {
      return warden.onExit().orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS).join().exitValue();
    }

    void kill() {
      warden.descendants().toList().forEach(ProcessHandle::destroyForcibly);
    }

    TaskMount.Result finish() {
      exitStatus();
      TaskMount.Result result =
          taskMount.finish().orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
      taskMount.release();
      return result;
    }
  }

  @Override
  public void close() throws IOException {
    tasks.forEach(Task::kill);
    homeProcesses.forEach(Process::destroyForcibly);
    home.close();
    hosts.values().forEach(FileService::close);
    dropConnections(false);
    hosts.keySet().forEach(host -> helpersOf(host).forEach(ProcessHandle::destroy));
    // On SIGTERM, a server would save its sessions while JUnit deletes their directory.
    helpersOf(HOME.value()).forEach(TestMount::kill);
    blockingExecutor.shutdownNow();
  }
}
