package dev.mosey.node.files.daemon;

import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Control;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.MountLayout;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/** The daemon's view of one mount process, and of the tasks that use it. Thread-safe. */
public final class HostMount {
  /** A restarted daemon has adopted its predecessor's tasks within this time. */
  private static final long ADOPTION_NANOS = Duration.ofSeconds(30).toNanos();

  private static final boolean IS_HELPER_INSTALLED = HelperPrograms.areInstalled();

  private final String id;
  private final JobSpec spec;
  private final NavigableMap<String, TaskMount> tasks = new TreeMap<>();
  private final CompletableFuture<HostMount> ready = new CompletableFuture<>();
  private final long createdNanos = System.nanoTime();
  private HelperConnection control;
  private MountLayout layout;
  private String entry;
  private long lastUsedNanos = System.nanoTime();
  private boolean isSaturated;
  private String failure;

  /** Any job with the same user, home and exports serves as the specification. */
  HostMount(String id, JobSpec spec) {
    this.id = id;
    this.spec = spec;
  }

  /** Returns the id under which the next daemon adopts the mount. */
  public String id() {
    return id;
  }

  JobSpec spec() {
    return spec;
  }

  CompletableFuture<HostMount> ready() {
    return ready;
  }

  /** Returns where a task finds a file of this host, which the mount may cover. */
  public Path visiblePath(Path path) {
    return Path.of(layout().hostPath(path.toString()));
  }

  /** Returns one of the mounted directories. */
  public String anyExport() {
    return layout().directories().getFirst();
  }

  private synchronized MountLayout layout() {
    if (layout == null) {
      throw new IllegalArgumentException("the job's files are not mounted yet");
    }
    return layout;
  }

  /**
   * Returns the command that runs a program in the mount as a part of an attempt.
   *
   * @param declarations the result of {@link #stableDeclarations}
   * @param input a file to reopen as standard input, or null
   * @param isLive whether the program is {@code mosd-live}
   */
  public synchronized List<String> command(
      AttemptKey attempt,
      List<String> declarations,
      Path directory,
      Path input,
      boolean isLive,
      List<String> program) {
    List<String> arguments =
        new ArrayList<>(
            List.of(
                anyExport(),
                directory.toString(),
                input == null ? "" : visiblePath(input).toString()));
    arguments.addAll(0, List.of(entry, attempt.toString()));
    arguments.add(isLive ? "live" : "plain");
    arguments.addAll(program);
    List<String> command = new ArrayList<>(HelperPrograms.viewCommand("enter", arguments));
    declarations.forEach(declaration -> command.add(1, "-m" + declaration));
    return command;
  }

  /** Returns the commands that declare a job's stable trees to its mount. */
  public static List<String> stableDeclarations(JobOptions options, Exports exports) {
    List<String> commands = new ArrayList<>();
    options.stableDirectories().forEach(path -> commands.add("stable " + path));
    if (options.hasStablePackages()) {
      commands.add("packages " + Objects.requireNonNullElse(exports.workingDirectory(), "/"));
    }
    return commands;
  }

  public static boolean isHelperInstalled() {
    return IS_HELPER_INSTALLED;
  }

  /** Like {@link #command}, for a task that needs no mount. */
  public static List<String> commandWithoutMount(
      Path directory, Path input, boolean isLive, List<String> program) {
    List<String> arguments =
        new ArrayList<>(
            List.of(
                "",
                "",
                "",
                directory.toString(),
                Objects.toString(input, ""),
                isLive ? "live" : "plain"));
    arguments.addAll(program);
    return HelperPrograms.viewCommand("enter", arguments);
  }

  /**
   * Registers an attempt until it is released.
   *
   * @param onLost called when the attempt must be killed because its files are no longer available
   */
  public synchronized TaskMount join(AttemptKey attempt, Runnable onLost) {
    TaskMount task = new TaskMount(this, attempt, onLost);
    tasks.put(attempt.toString(), task);
    if (failure != null) {
      task.markLost(failure);
    }
    return task;
  }

  /** Like {@link TaskMount#finish} for the tasks of a lane, with one message. */
  public List<CompletableFuture<TaskMount.Result>> finishAll(List<TaskMount> batch) {
    List<CompletableFuture<TaskMount.Result>> results =
        batch.stream().map(TaskMount::expectFinish).toList();
    send(Control.FINISH, keysOf(batch));
    return results;
  }

  /** Unregisters attempts. Pending file requests of their processes fail. */
  public synchronized void release(List<TaskMount> batch) {
    batch.forEach(this::forget);
    send(Control.RELEASE, keysOf(batch));
  }

  /** Unregisters an attempt that may join again, and so must stay valid in the mount. */
  public synchronized void forget(TaskMount task) {
    tasks.remove(task.key().toString(), task);
    lastUsedNanos = System.nanoTime();
  }

  private static List<String> keysOf(List<TaskMount> batch) {
    return batch.stream().map(task -> task.key().toString()).toList();
  }

  synchronized void send(Control kind, List<String> attempts) {
    if (control != null && !attempts.isEmpty()) {
      Frame frame = Frame.of(kind);
      attempts.forEach(frame::put);
      control.send(frame);
    }
  }

  synchronized TaskMount taskOf(ProcessId processId) {
    // All keys of a task begin with "TASK/", and '0' is the character after '/'.
    return tasks.subMap(processId + "/", processId + "0").values().stream()
        .max(Comparator.comparingInt(task -> task.key().incarnation()))
        .orElse(null);
  }

  /** Resets the idle timer. Returns false if the mount has already failed or expired. */
  public synchronized boolean reserve() {
    lastUsedNanos = System.nanoTime();
    return failure == null;
  }

  /** Returns how long the mount has had no task, or 0 if it is in use or has ended. */
  synchronized long idleNanos(long nowNanos) {
    return tasks.isEmpty() && failure == null ? nowNanos - lastUsedNanos : 0;
  }

  /** Runs the control connection until the mount process has ended. */
  void serve(
      Frame hello,
      HelperConnection connection,
      Supplier<Duration> idleLifetime,
      BiConsumer<ProcessId, String> onOmittedPath)
      throws IOException {
    synchronized (this) {
      if (control != null || failure != null) {
        connection.send(Frame.of(Control.EXIT));
        return;
      }
      entry = hello.readString();
      layout = MountLayout.read(hello);
      control = connection;
      tasks.values().forEach(TaskMount::sendFinishIfPending);
    }
    ready.complete(this);
    Map<String, TaskMount.Wait> waits = new HashMap<>();
    Map<String, TaskMount.Waits> totals = new HashMap<>();
    try {
      while (!expireIfIdle(idleLifetime.get())) {
        Frame frame = connection.read();
        Control kind = frame.readEnum(Control.ALL);
        if (kind == Control.WAITING) {
          waits.put(
              frame.readString(), new TaskMount.Wait(frame.readString(), frame.readBoolean()));
        } else if (kind == Control.WAITS) {
          totals.put(frame.readString(), readWaits(frame));
        } else if (kind == Control.OMITTED) {
          TaskMount task = task(frame.readString());
          if (task != null) {
            onOmittedPath.accept(ProcessId.parse(task.key().task()), frame.readString());
          }
        } else if (kind == Control.SKIPPED) {
          TaskMount task = task(frame.readString());
          if (task != null) {
            task.onSkipped(frame.readString());
          }
        } else if (kind == Control.STATUS) {
          readStatus(frame, waits, totals);
          totals.clear();
          waits.clear();
        } else {
          TaskMount task = task(frame.readString());
          if (task != null) {
            task.onFinished(
                new TaskMount.Result(
                    frame.readEnum(Outcome.ALL), frame.readString(), frame.readString()));
          }
        }
      }
      connection.send(Frame.of(Control.EXIT));
    } finally {
      fail("the FUSE process that mounts the job's files exited");
    }
  }

  /** A whole home directory also holds the files that jobs exchange, so it is never suggested. */
  private TaskMount.Waits readWaits(Frame frame) {
    long count = frame.readLong();
    String directory = frame.readString();
    boolean isSuitable =
        ExportRules.isWithinAny(directory, layout().directories())
            && !directory.equals(spec.exports().home());
    return new TaskMount.Waits(count, isSuitable ? directory : "");
  }

  private synchronized TaskMount task(String key) {
    return tasks.get(key);
  }

  private synchronized void readStatus(
      Frame status, Map<String, TaskMount.Wait> waits, Map<String, TaskMount.Waits> totals) {
    isSaturated = status.readBoolean();
    while (status.hasMore()) {
      String key = status.readString();
      boolean isLost = status.readBoolean();
      TaskMount.Usage usage =
          new TaskMount.Usage(
              status.readLong(),
              status.readLong(),
              status.readLong(),
              waits.get(key),
              totals.get(key));
      TaskMount task = tasks.get(key);
      if (task != null) {
        task.onStatus(usage, isLost);
      } else if (System.nanoTime() - createdNanos > ADOPTION_NANOS) {
        send(Control.RELEASE, List.of(key));
      }
    }
  }

  /** A mount that has used up the home's watches is replaced sooner. */
  private synchronized boolean expireIfIdle(Duration keepMounted) {
    long limit = Math.max(keepMounted.toNanos(), Duration.ofSeconds(2).toNanos());
    if (tasks.isEmpty()
        && System.nanoTime() - lastUsedNanos
            > (isSaturated ? Math.min(limit, ADOPTION_NANOS) : limit)) {
      failure = "the job's files were unmounted";
    }
    return failure != null;
  }

  void fail(String reason) {
    List<TaskMount> affectedTasks;
    synchronized (this) {
      failure = failure == null ? reason : failure;
      affectedTasks = List.copyOf(tasks.values());
    }
    affectedTasks.forEach(task -> task.markLost(reason));
    ready.completeExceptionally(new IOException(reason));
  }

  synchronized boolean hasFailed() {
    return failure != null;
  }
}
