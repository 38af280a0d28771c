package dev.mosey.node.keeper;

import dev.mosey.node.config.BootClock;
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
  private static final Duration END_PATIENCE = Duration.ofSeconds(20);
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
  private final Consumer<String> onEnd;
  private final Path scratch;
  private final Optional<Path> nice;
  private final Optional<Path> setsid;
  private final ConcurrentHashMap<Long, JavaKeeperWorkload> bodies = new ConcurrentHashMap<>();
  private final AtomicLong lastBody = new AtomicLong();
  private final Thread atExit = new Thread(this::close, "keeper-at-exit");
  private final Object startLock = new Object();
  private volatile long heardNanos = System.nanoTime();
  private volatile boolean ended;

  JavaKeeper(KeeperSettings settings, String fence, Consumer<String> onEnd) {
    this.settings = settings;
    this.fence = fence;
    this.onEnd = onEnd;
    this.nice = lookUp("nice", PATH_DEFAULT);
    this.setsid = lookUp("setsid", PATH_DEFAULT);
    try {
      this.scratch = Files.createTempDirectory("mosey-keeper");
    } catch (IOException e) {
      throw new KeeperException(
          KeeperException.Reason.ENDED,
          "cannot create a temporary directory for pipes: " + e.getMessage(),
          e);
    }
    Runtime.getRuntime().addShutdownHook(atExit);
    Thread.ofPlatform().daemon().name("keeper-watch").start(this::watch);
  }

  @Override
  public Supervision supervision() {
    return Supervision.WEAK;
  }

  @Override
  public KeeperWorkload spawn(WorkloadSpec spec, WorkloadListener listener) {
    JavaKeeperWorkload body =
        new JavaKeeperWorkload(lastBody.incrementAndGet(), spec, listener, this::forget);
    Optional<StartFailure> refusal = refusal(spec);
    if (refusal.isPresent()) {
      body.refuse(refusal.get());
      return body;
    }
    synchronized (startLock) {
      if (ended) {
        throw new KeeperException(KeeperException.Reason.ENDED, "the task supervisor has stopped");
      }
      bodies.put(body.id(), body);
      try {
        body.start(prefix(spec), fence, scratch);
        return body;
      } catch (IOException e) {
        bodies.remove(body.id());
        body.refuse(new StartFailure(StartFailure.Reason.NO_PROCESS, 0, e.getMessage()));
        return body;
      }
    }
  }

  private void forget(JavaKeeperWorkload body) {
    bodies.remove(body.id());
  }

  /** Checks for start failures in advance, because they cannot be identified afterwards. */
  private Optional<StartFailure> refusal(WorkloadSpec spec) {
    if (bodies.size() >= settings.bodiesMax()) {
      return refuse(
          StartFailure.Reason.FULL,
          0,
          "the node is already running its maximum number of programs");
    }
    if (spec.leaseBootMillis() != 0 && spec.leaseBootMillis() <= BootClock.system().millis()) {
      return refuse(StartFailure.Reason.LEASE, 0, "the lease expired before the task could start");
    }
    Path directory = spec.directory() == null ? Path.of("") : spec.directory();
    if (!Files.isDirectory(directory)) {
      return refuse(StartFailure.Reason.DIRECTORY, ENOENT, "No such file or directory");
    }
    if (spec.stdin() instanceof WorkloadSpec.Input.FromFile file
        && !Files.isReadable(directory.resolve(file.path()))) {
      return refuse(StartFailure.Reason.INPUT, ENOENT, "No such file or directory");
    }
    if (spec.as() != null) {
      return refuse(
          StartFailure.Reason.USER,
          0,
          "running as the job's user requires mosd-keeper, which is not installed");
    }
    if (spec.stdin() instanceof WorkloadSpec.Input.FromTerminal) {
      return refuse(
          StartFailure.Reason.LIMIT, 0, "a terminal requires mosd-keeper, which is not installed");
    }
    if (!spec.limits().isEmpty()) {
      return refuse(
          StartFailure.Reason.LIMIT,
          0,
          "resource limits require mosd-keeper, which is not installed");
    }
    for (var variable : spec.environment().entrySet()) {
      if (!ByteText.isText(variable.getKey() + variable.getValue())) {
        return refuse(
            StartFailure.Reason.LIMIT,
            0,
            "the environment variable "
                + variable.getKey()
                + " is not valid UTF-8; passing it requires mosd-keeper, which is not installed");
      }
    }
    return programRefusal(spec, directory);
  }

  private static Optional<StartFailure> programRefusal(WorkloadSpec spec, Path directory) {
    String program = spec.command().getFirst();
    if (program.contains("/")) {
      Path path = directory.resolve(program);
      if (!Files.exists(path)) {
        return refuse(StartFailure.Reason.NOT_FOUND, ENOENT, "No such file or directory");
      }
      if (!isProgram(path)) {
        return refuse(StartFailure.Reason.NOT_EXECUTABLE, EACCES, "Permission denied");
      }
      return Optional.empty();
    }
    String path = spec.environment().getOrDefault("PATH", PATH_DEFAULT);
    if (lookUp(program, path).isPresent()) {
      return Optional.empty();
    }
    for (String element : path.split(":", -1)) {
      if (!program.isEmpty() && Files.exists(directory.resolve(element).resolve(program))) {
        return refuse(StartFailure.Reason.NOT_EXECUTABLE, EACCES, "Permission denied");
      }
    }
    return refuse(StartFailure.Reason.NOT_FOUND, ENOENT, "No such file or directory");
  }

  private static Optional<StartFailure> refuse(StartFailure.Reason reason, int errno, String text) {
    return Optional.of(new StartFailure(reason, errno, text));
  }

  private static boolean isProgram(Path path) {
    return Files.isRegularFile(path) && Files.isExecutable(path);
  }

  private static Optional<Path> lookUp(String program, String path) {
    if (program.isEmpty()) {
      return Optional.empty();
    }
    for (String element : path.split(":", -1)) {
      Path candidate = Path.of(element).resolve(program);
      if (isProgram(candidate)) {
        return Optional.of(candidate);
      }
    }
    return Optional.empty();
  }

  /** Returns the wrapper commands that set the priority, session, soft limits and umask. */
  private List<String> prefix(WorkloadSpec spec) {
    List<String> prefix = new ArrayList<>();
    if (spec.nice() > 0) {
      nice.ifPresent(
          path -> prefix.addAll(List.of(path.toString(), "-n", Integer.toString(spec.nice()))));
    }
    setsid.ifPresent(path -> prefix.add(path.toString()));
    String first = softLimits(spec.environment().getOrDefault(WorkloadSpec.LIMITS, ""));
    String umask = spec.environment().getOrDefault(WorkloadSpec.UMASK, "");
    if (umask.matches("[0-7]{1,4}")) {
      first += "umask " + umask + "; ";
    }
    if (!first.isEmpty()) {
      prefix.addAll(List.of("/bin/sh", "-c", first + "exec \"$@\"", "sh"));
    }
    return prefix;
  }

  /** Returns shell commands that set the soft limits, capped at the hard limits. */
  private static String softLimits(String limits) {
    StringBuilder script = new StringBuilder();
    for (String limit : limits.split(" ")) {
      String[] parts = limit.split("=", 2);
      String known = SHELL_LIMITS.get(parts[0]);
      if (known == null || !parts[1].matches("\\d{1,18}|unlimited")) {
        continue;
      }
      long unit = Long.parseLong(known.substring(1));
      String value = parts[1].equals("unlimited") ? parts[1] : "" + Long.parseLong(parts[1]) / unit;
      String set = "ulimit -S -" + known.charAt(0);
      String most = "$(ulimit -H -" + known.charAt(0) + ")";
      script.append(set + " " + value + " 2>/dev/null || " + set + " " + most + "; ");
    }
    return script.toString();
  }

  @Override
  public void heartbeat() {
    heardNanos = System.nanoTime();
  }

  @Override
  public void requestUsage() {
    bodies.values().forEach(JavaKeeperWorkload::reportUsage);
  }

  private void watch() {
    long looked = System.nanoTime();
    while (!ended) {
      LockSupport.parkNanos(WATCH_PERIOD.toNanos());
      boolean stoodStill = System.nanoTime() - looked > settings.silenceLimit().toNanos() / 2;
      looked = System.nanoTime();
      // The whole JVM was stalled, including the sender of the heartbeats.
      if (stoodStill) {
        heardNanos = looked;
      }
      if (System.nanoTime() - heardNanos > settings.silenceLimit().toNanos()) {
        end("no heartbeat from the daemon for " + settings.silenceLimit().toMillis() + " ms");
        return;
      }
      long now = BootClock.system().millis();
      bodies.values().forEach(body -> body.enforceLease(now));
    }
  }

  @Override
  public void close() {
    end("the task supervisor was shut down");
    try {
      if (Thread.currentThread() != atExit) {
        Runtime.getRuntime().removeShutdownHook(atExit);
      }
    } catch (IllegalStateException e) {
      LOG.debug("event=keeper-closed-at-exit"); // The JVM is already shutting down.
    }
  }

  private void end(String reason) {
    List<JavaKeeperWorkload> last;
    synchronized (startLock) {
      if (ended) {
        return;
      }
      ended = true;
      last = List.copyOf(bodies.values());
    }
    last.forEach(body -> body.lose(reason));
    long started = System.nanoTime();
    while (!last.stream().allMatch(JavaKeeperWorkload::isReported)
        && System.nanoTime() - started < END_PATIENCE.toNanos()) {
      LockSupport.parkNanos(WATCH_PERIOD.toNanos());
    }
    try {
      Files.deleteIfExists(scratch);
    } catch (IOException e) {
      LOG.debug("event=scratch-kept path={} reason=\"{}\"", scratch, e.getMessage());
    }
    onEnd.accept(reason);
  }
}
