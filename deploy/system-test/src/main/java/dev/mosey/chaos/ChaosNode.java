package dev.mosey.chaos;

import dev.mosey.machines.CleanUp;
import dev.mosey.machines.SystemCommands;
import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/** Controls one node's daemon, which can be killed and restarted with the same ports and disk. */
final class ChaosNode implements AutoCloseable {
  private static final long EXIT_TIMEOUT_SECONDS = 90;
  private static final String ID_VARIABLE_PREFIX = "MOSEY_ID=";

  /** The exit status of a daemon that reached its injected crash point. */
  private static final int HALT_EXIT_STATUS = 137;

  private final String name;
  private final List<String> command;
  private final Path dataDirectory;
  private final Path logFile;
  private final String url;
  private final CleanUp cleanUp = new CleanUp(this::shutDown);
  private Process process;
  private boolean isClosed;

  /** Creates the node without starting it. */
  ChaosNode(String name, String url, List<String> command, Path dataDirectory, Path logFile) {
    this.name = name;
    this.url = url;
    this.command = List.copyOf(command);
    this.dataDirectory = dataDirectory;
    this.logFile = logFile;
  }

  String name() {
    return name;
  }

  /** Returns the base URL of the HTTP API. */
  String url() {
    return url;
  }

  FileCorruptor corruptor() {
    return new FileCorruptor(dataDirectory);
  }

  /** Starts the daemon without waiting for it to be ready. */
  void start() {
    start(Map.of());
  }

  /** Starts the daemon with additional environment variables. */
  synchronized void start(Map<String, String> environment) {
    if (isClosed) {
      throw new TestbedException("interrupted");
    }
    try {
      ProcessBuilder builder = new ProcessBuilder(command);
      builder.environment().putAll(environment);
      process =
          builder
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.appendTo(logFile.toFile()))
              .redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
              .start();
    } catch (IOException e) {
      throw new TestbedException(name + " cannot be started: " + e.getMessage());
    }
  }

  synchronized boolean isAlive() {
    return process != null && process.isAlive();
  }

  /** Sends SIGKILL and waits for the daemon to exit. */
  synchronized void kill() {
    process.destroyForcibly();
    awaitExit();
  }

  /** Kills the daemon, and prevents a fault in progress from restarting it. */
  @Override
  public void close() {
    cleanUp.close();
  }

  private synchronized void shutDown() {
    isClosed = true;
    if (isAlive()) {
      PosixSignals.send("CONT", processes(/* includeKeeper= */ true));
      kill();
    }
  }

  /** Sends SIGTERM and waits for the daemon to exit. */
  synchronized void terminate() {
    process.destroy();
    awaitExit();
  }

  /** Sends SIGTERM and returns true if the daemon exits in time. */
  boolean tryTerminate(long seconds) {
    synchronized (this) {
      process.destroy();
    }
    return exitsWithin(seconds);
  }

  private void awaitExit() {
    if (!exitsWithin(EXIT_TIMEOUT_SECONDS)) {
      throw new TestbedException(name + " did not exit within " + EXIT_TIMEOUT_SECONDS + " s");
    }
  }

  /** Returns true if the daemon exits within the given time. */
  boolean exitsWithin(long seconds) {
    Process currentProcess;
    synchronized (this) {
      currentProcess = process;
    }
    try {
      return currentProcess.waitFor(seconds, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
  }

  /** True if the daemon exited at its injected crash point. Valid only if it was not killed. */
  synchronized boolean hasHalted() {
    return process.exitValue() == HALT_EXIT_STATUS;
  }

  /** Returns the daemon process and, optionally, its keeper. */
  synchronized List<ProcessHandle> processes(boolean includeKeeper) {
    List<ProcessHandle> processes = new ArrayList<>();
    processes.add(process.toHandle());
    if (includeKeeper) {
      processes.addAll(keepers());
    }
    return processes;
  }

  /** Returns the keeper process, or an empty list while the keeper is being restarted. */
  synchronized List<ProcessHandle> keepers() {
    return process.children().filter(ChaosNode::isKeeper).toList();
  }

  /** Returns the keeper's warden processes. */
  synchronized List<ProcessHandle> wardens() {
    return keepers().stream().flatMap(ProcessHandle::children).filter(ChaosNode::isKeeper).toList();
  }

  /** Returns the wardens' child processes, by task id. */
  synchronized Map<String, ProcessHandle> workloads() {
    Map<String, ProcessHandle> workloads = new TreeMap<>();
    wardens().stream()
        .flatMap(ProcessHandle::children)
        .forEach(workload -> taskIdOf(workload).ifPresent(id -> workloads.put(id, workload)));
    return workloads;
  }

  /** Excludes the workloads that Mosey may suspend, which an injected SIGCONT would resume. */
  List<ProcessHandle> freezableWorkloads() {
    return workloads().values().stream()
        .filter(workload -> !environmentOf(workload).contains(WitnessLog.SUSPENDS_VARIABLE))
        .toList();
  }

  private static Optional<String> taskIdOf(ProcessHandle workload) {
    return environmentOf(workload).stream()
        .filter(entry -> entry.startsWith(ID_VARIABLE_PREFIX))
        .map(entry -> entry.substring(ID_VARIABLE_PREFIX.length()))
        .findFirst();
  }

  private static List<String> environmentOf(ProcessHandle workload) {
    return List.of(SystemCommands.environmentOf(workload).split("\0"));
  }

  private static boolean isKeeper(ProcessHandle handle) {
    return handle.info().command().orElse("").endsWith("mosd-keeper");
  }

  /** Returns the last five lines of the daemon's log. */
  String logTail() {
    try {
      List<String> lines = Files.readAllLines(logFile);
      return String.join("\n", lines.subList(Math.max(0, lines.size() - 5), lines.size()));
    } catch (IOException e) {
      return "its log cannot be read: " + e.getMessage();
    }
  }
}
