package dev.mosey.node.keeper;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.config.KeeperSettings;
import dev.mosey.protocol.job.ByteText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The fallback keeper for machines without a C compiler, built on {@link ProcessBuilder} inside the
 * daemon. It enforces leases and the heartbeat timeout only while the JVM runs. Workloads survive a
 * {@code kill -9} of the daemon until the next start runs {@link OrphanSweep}.
 *
 * <p>Descendants are found by an environment variable, so a process that detaches and clears its
 * environment is missed. Exit codes above 128 are reported as signals, and exits carry no CPU time.
 */
final class JavaKeeper implements Keeper {
  private static final Logger LOG = LoggerFactory.getLogger(JavaKeeper.class);
  private static final Duration WATCH_PERIOD = Duration.ofMillis(50);
  private static final Duration SHUTDOWN_TIMEOUT = Duration.ofSeconds(20);
  private static final String PATH_DEFAULT = "/usr/local/bin:/usr/bin:/bin";

  /** Maps a limit's name to its {@code ulimit} option letter, followed by the size of its unit. */
  private static final Map<String, String> SHELL_LIMITS =
      Map.of(
          "cpu", "t1", "fsize", "f512", "data", "d1024", "stack", "s1024", "core", "c512", "nofile",
          "n1", "as", "v1024");

  private static final int ENOENT = 2;
  private static final int EACCES = 13;

  private final KeeperSettings settings;
  private final String fence;
  private final Consumer<String> onExit;
  private final Path fifoDirectory;
  private final Optional<Path> nice;
  private final Optional<Path> setsid;
  private final ConcurrentHashMap<Long, JavaKeeperWorkload> workloads = new ConcurrentHashMap<>();
  private final AtomicLong lastWorkloadId = new AtomicLong();
  private final Thread shutdownHook = new Thread(this::close, "keeper-at-exit");
  private final Object startLock = new Object();
  private volatile long lastHeartbeatNanos = System.nanoTime();
  private volatile boolean isClosed;

  JavaKeeper(KeeperSettings settings, String fence, Consumer<String> onExit) {
    this.settings = settings;
    this.fence = fence;
    this.onExit = onExit;
    this.nice = findOnPath("nice", PATH_DEFAULT);
    this.setsid = findOnPath("setsid", PATH_DEFAULT);
    try {
      this.fifoDirectory = Files.createTempDirectory("mosey-keeper");
    } catch (IOException e) {
      throw new KeeperException(
          KeeperException.Reason.ENDED,
          "cannot create a temporary directory for pipes: " + e.getMessage(),
          e);
    }
    Runtime.getRuntime().addShutdownHook(shutdownHook);
    Thread.ofPlatform().daemon().name("keeper-watch").start(this::watchdogLoop);
  }

  @Override
  public Supervision supervision() {
    return Supervision.WEAK;
  }

  @Override
  public KeeperWorkload spawn(WorkloadSpec spec, WorkloadListener listener) {
    JavaKeeperWorkload workload =
        new JavaKeeperWorkload(lastWorkloadId.incrementAndGet(), spec, listener, this::unregister);
    Optional<StartFailure> failure = checkStart(spec);
    if (failure.isPresent()) {
      workload.refuse(failure.get());
      return workload;
    }
    synchronized (startLock) {
      if (isClosed) {
        throw new KeeperException(KeeperException.Reason.ENDED, "the task supervisor has stopped");
      }
      workloads.put(workload.id(), workload);
      try {
        workload.start(commandPrefix(spec), fence, fifoDirectory);
        return workload;
      } catch (IOException e) {
        workloads.remove(workload.id());
        workload.refuse(new StartFailure(StartFailure.Reason.NO_PROCESS, 0, e.getMessage()));
        return workload;
      }
    }
  }

  private void unregister(JavaKeeperWorkload workload) {
    workloads.remove(workload.id());
  }

  /** Checks for start failures in advance, because they cannot be identified afterwards. */
  private Optional<StartFailure> checkStart(WorkloadSpec spec) {
    if (workloads.size() >= settings.workloadsMax()) {
      return startFailure(
          StartFailure.Reason.FULL,
          0,
          "the node is already running its maximum number of programs");
    }
    if (spec.leaseBootMillis() != 0 && spec.leaseBootMillis() <= BootClock.system().millis()) {
      return startFailure(
          StartFailure.Reason.LEASE, 0, "the lease expired before the task could start");
    }
    Path directory = spec.directory() == null ? Path.of("") : spec.directory();
    if (!Files.isDirectory(directory)) {
      return startFailure(StartFailure.Reason.DIRECTORY, ENOENT, "No such file or directory");
    }
    if (spec.stdin() instanceof WorkloadSpec.Input.FromFile file
        && !Files.isReadable(directory.resolve(file.path()))) {
      return startFailure(StartFailure.Reason.INPUT, ENOENT, "No such file or directory");
    }
    if (spec.account() != null) {
      return startFailure(
          StartFailure.Reason.USER,
          0,
          "running as the job's user requires mosd-keeper, which is not installed");
    }
    if (spec.stdin() instanceof WorkloadSpec.Input.FromTerminal) {
      return startFailure(
          StartFailure.Reason.LIMIT, 0, "a terminal requires mosd-keeper, which is not installed");
    }
    if (!spec.limits().isEmpty()) {
      return startFailure(
          StartFailure.Reason.LIMIT,
          0,
          "resource limits require mosd-keeper, which is not installed");
    }
    for (var variable : spec.environment().entrySet()) {
      if (!ByteText.isText(variable.getKey() + variable.getValue())) {
        return startFailure(
            StartFailure.Reason.LIMIT,
            0,
            "the environment variable "
                + variable.getKey()
                + " is not valid UTF-8; passing it requires mosd-keeper, which is not installed");
      }
    }
    return checkProgram(spec, directory);
  }

  private static Optional<StartFailure> checkProgram(WorkloadSpec spec, Path directory) {
    String program = spec.command().getFirst();
    if (program.contains("/")) {
      Path path = directory.resolve(program);
      if (!Files.exists(path)) {
        return startFailure(StartFailure.Reason.NOT_FOUND, ENOENT, "No such file or directory");
      }
      if (!isProgram(path)) {
        return startFailure(StartFailure.Reason.NOT_EXECUTABLE, EACCES, "Permission denied");
      }
      return Optional.empty();
    }
    String path = spec.environment().getOrDefault("PATH", PATH_DEFAULT);
    if (findOnPath(program, path).isPresent()) {
      return Optional.empty();
    }
    for (String pathEntry : path.split(":", -1)) {
      if (!program.isEmpty() && Files.exists(directory.resolve(pathEntry).resolve(program))) {
        return startFailure(StartFailure.Reason.NOT_EXECUTABLE, EACCES, "Permission denied");
      }
    }
    return startFailure(StartFailure.Reason.NOT_FOUND, ENOENT, "No such file or directory");
  }

  private static Optional<StartFailure> startFailure(
      StartFailure.Reason reason, int errno, String text) {
    return Optional.of(new StartFailure(reason, errno, text));
  }

  private static boolean isProgram(Path path) {
    return Files.isRegularFile(path) && Files.isExecutable(path);
  }

  private static Optional<Path> findOnPath(String program, String path) {
    if (program.isEmpty()) {
      return Optional.empty();
    }
    for (String pathEntry : path.split(":", -1)) {
      Path candidate = Path.of(pathEntry).resolve(program);
      if (isProgram(candidate)) {
        return Optional.of(candidate);
      }
    }
    return Optional.empty();
  }

  /** Returns the wrapper commands that set the priority, session, soft limits and umask. */
  private List<String> commandPrefix(WorkloadSpec spec) {
    List<String> prefix = new ArrayList<>();
    if (spec.nice() > 0) {
      nice.ifPresent(
          path -> prefix.addAll(List.of(path.toString(), "-n", Integer.toString(spec.nice()))));
    }
    setsid.ifPresent(path -> prefix.add(path.toString()));
    String setupScript = ulimitScript(spec.environment().getOrDefault(WorkloadSpec.LIMITS, ""));
    String umask = spec.environment().getOrDefault(WorkloadSpec.UMASK, "");
    if (umask.matches("[0-7]{1,4}")) {
      setupScript += "umask " + umask + "; ";
    }
    if (!setupScript.isEmpty()) {
      prefix.addAll(List.of("/bin/sh", "-c", setupScript + "exec \"$@\"", "sh"));
    }
    return prefix;
  }

  /** Returns shell commands that set the soft limits, capped at the hard limits. */
  private static String ulimitScript(String limits) {
    StringBuilder script = new StringBuilder();
    for (String limit : limits.split(" ")) {
      String[] parts = limit.split("=", 2);
      String option = SHELL_LIMITS.get(parts[0]);
      if (option == null || !parts[1].matches("\\d{1,18}|unlimited")) {
        continue;
      }
      long unit = Long.parseLong(option.substring(1));
      String value = parts[1].equals("unlimited") ? parts[1] : "" + Long.parseLong(parts[1]) / unit;
      String ulimit = "ulimit -S -" + option.charAt(0);
      String hardLimit = "$(ulimit -H -" + option.charAt(0) + ")";
      script.append(ulimit + " " + value + " 2>/dev/null || " + ulimit + " " + hardLimit + "; ");
    }
    return script.toString();
  }

  @Override
  public void heartbeat() {
    lastHeartbeatNanos = System.nanoTime();
  }

  @Override
  public void requestUsage() {
    workloads.values().forEach(JavaKeeperWorkload::reportUsage);
  }

  private void watchdogLoop() {
    long lastCheckNanos = System.nanoTime();
    while (!isClosed) {
      LockSupport.parkNanos(WATCH_PERIOD.toNanos());
      boolean wasStalled =
          System.nanoTime() - lastCheckNanos > settings.heartbeatTimeout().toNanos() / 2;
      lastCheckNanos = System.nanoTime();
      // The whole JVM was stalled, including the sender of the heartbeats.
      if (wasStalled) {
        lastHeartbeatNanos = lastCheckNanos;
      }
      if (System.nanoTime() - lastHeartbeatNanos > settings.heartbeatTimeout().toNanos()) {
        shutDown(
            "no heartbeat from the daemon for " + settings.heartbeatTimeout().toMillis() + " ms");
        return;
      }
      long now = BootClock.system().millis();
      workloads.values().forEach(workload -> workload.enforceLease(now));
    }
  }

  @Override
  public void close() {
    shutDown("the task supervisor was shut down");
    try {
      if (Thread.currentThread() != shutdownHook) {
        Runtime.getRuntime().removeShutdownHook(shutdownHook);
      }
    } catch (IllegalStateException e) {
      LOG.debug("event=keeper-closed-at-exit"); // The JVM is already shutting down.
    }
  }

  private void shutDown(String reason) {
    List<JavaKeeperWorkload> remaining;
    synchronized (startLock) {
      if (isClosed) {
        return;
      }
      isClosed = true;
      remaining = List.copyOf(workloads.values());
    }
    remaining.forEach(workload -> workload.killAsLost(reason));
    long startNanos = System.nanoTime();
    while (!remaining.stream().allMatch(JavaKeeperWorkload::isReported)
        && System.nanoTime() - startNanos < SHUTDOWN_TIMEOUT.toNanos()) {
      LockSupport.parkNanos(WATCH_PERIOD.toNanos());
    }
    try {
      Files.deleteIfExists(fifoDirectory);
    } catch (IOException e) {
      LOG.debug("event=scratch-kept path={} reason=\"{}\"", fifoDirectory, e.getMessage());
    }
    onExit.accept(reason);
  }
}
