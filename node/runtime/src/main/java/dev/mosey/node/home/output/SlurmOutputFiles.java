package dev.mosey.node.home.output;

import dev.mosey.node.home.history.SlurmFileNames;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.TaskNumber;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the output files of Slurm jobs as the output arrives, because users watch these files. As
 * in Slurm, a file is truncated when the task starts, unless it is in append mode, and is then only
 * appended to, so that the job can also add lines to it by name.
 */
public final class SlurmOutputFiles {
  private static final Logger LOG = LoggerFactory.getLogger(SlurmOutputFiles.class);
  private static final int CONCURRENT_WRITES = 4;

  /** The home waits for truncations for at most this long in each {@link #WAIT_PERIOD}. */
  private static final Duration WAIT_MAX = Duration.ofMillis(200);

  private static final Duration WAIT_PERIOD = Duration.ofSeconds(2);

  private final OutputStore output;
  private final OutputCopies copies;
  private final Users users;
  private final Map<ProcessId, Task> tasks = new ConcurrentHashMap<>();

  /** Runs the writes. Threads exist only while there is work. */
  private final ExecutorService executor;

  // Only the home's thread uses these two fields.
  private final List<CompletableFuture<Void>> truncations = new ArrayList<>();
  private long periodStartNanos = System.nanoTime();

  private final AtomicLong waitedNanos = new AtomicLong();

  public SlurmOutputFiles(OutputStore output, OutputCopies copies, Users users) {
    this.output = output;
    this.copies = copies;
    this.users = users;
    this.executor = users.newExecutor("grow-", CONCURRENT_WRITES);
  }

  /** Starts writing the files of a new attempt, if the job is a Slurm job. */
  public void onTaskStarted(OutputStart start) {
    if (start.spec().slurm() == null) {
      return;
    }
    Task task = tasks.computeIfAbsent(start.id(), id -> new Task(id, start.spec(), start.host()));
    task.host = start.host();
    task.isFinished = false; // A task can be requeued while its output is delivered.
    if (start.isRecovered()
        || start.image() != null
        || task.isAppendMode()
        || task.targets.isEmpty()) {
      onOutputSynced(Set.of(start.id()));
    } else {
      task.targets.forEach(target -> target.newIncarnation.set(start.incarnation()));
      truncations.add(CompletableFuture.runAsync(task::writeNewOutput, executor));
    }
  }

  /**
   * Completes once the files of the tasks that were started since the last call are truncated.
   * Their start orders wait for this, because a late truncation would remove the lines that a task
   * has appended by name. The limit keeps a slow file system from stalling the home.
   */
  public CompletableFuture<Void> takeTruncations() {
    CompletableFuture<Void> all =
        CompletableFuture.allOf(truncations.toArray(CompletableFuture[]::new));
    truncations.clear();
    long startNanos = System.nanoTime();
    if (startNanos - periodStartNanos > WAIT_PERIOD.toNanos()) {
      periodStartNanos = startNanos;
      waitedNanos.set(0);
    }
    long remainingNanos = WAIT_MAX.toNanos() - waitedNanos.get();
    if (all.isDone() || remainingNanos <= 0) {
      return CompletableFuture.completedFuture(null);
    }
    return all.exceptionally(failure -> null)
        .completeOnTimeout(null, remainingNanos, TimeUnit.NANOSECONDS)
        .thenRun(() -> waitedNanos.addAndGet(System.nanoTime() - startNanos));
  }

  /** Schedules a write for tasks that have new output. */
  public void onOutputSynced(Set<ProcessId> processIds) {
    if (tasks.isEmpty()) {
      return;
    }
    for (ProcessId id : processIds) {
      Task task = tasks.get(id);
      if (task != null && !task.isWriteScheduled.getAndSet(true)) {
        executor.execute(task::writeNewOutput);
      }
    }
  }

  /** Called after the task's exit has been journaled. */
  public void onTaskFinished(ProcessId id) {
    Task task = tasks.remove(id);
    if (task != null) {
      executor.execute(task::deleteProgressFiles);
    }
  }

  /**
   * Writes the task's complete output to its files. Returns null on success, or else the error
   * message.
   */
  public String finish(ProcessId id, JobSpec spec, Outcome outcome, Exit exit) {
    return tasks
        .computeIfAbsent(id, key -> new Task(id, spec, id.home().value()))
        .finish(outcome, exit);
  }

  /** Expands the placeholders in a file name as sbatch does. Returns null for a null pattern. */
  static String expandFileName(String pattern, ProcessId id, JobSpec spec, String host) {
    return SlurmFileNames.of(id, spec, host).expand(pattern);
  }

  /** The output files of one task. */
  private final class Task {
    private final ProcessId id;
    private final JobSpec spec;
    private final List<Target> targets = new ArrayList<>();
    private final AtomicBoolean isWriteScheduled = new AtomicBoolean();
    private volatile boolean isFinished;
    private volatile String host;

    Task(ProcessId id, JobSpec spec, String host) {
      this.id = id;
      this.spec = spec;
      this.host = host;
      String stdoutFile = expandFileName(spec.stdoutFile(), id, spec, host);
      String stderrFile = expandFileName(spec.stderrFile(), id, spec, host);
      if (stdoutFile != null) {
        targets.add(new Target(stdoutFile, OutputStore.STDOUT));
      }
      if (stderrFile != null && !stderrFile.equals(stdoutFile)) {
        targets.add(new Target(stderrFile, OutputStore.STDERR));
      }
    }

    synchronized void writeNewOutput() {
      isWriteScheduled.set(false);
      for (Target target : targets) {
        if (!isFinished) {
          String failure = write(target, /* lastLine= */ null);
          if (failure != null) {
            LOG.debug("event=output-not-growing process={} why=\"{}\"", id, failure);
          }
        }
      }
    }

    synchronized String finish(Outcome outcome, Exit exit) {
      String notice =
          TerminationNotice.of(
              TaskNumber.of(id, spec),
              host,
              outcome,
              exit,
              LocalDateTime.now(ZoneId.systemDefault()));
      isFinished = true;
      List<String> failures = new ArrayList<>();
      for (Target target : targets) {
        String failure = write(target, target.equals(targets.getLast()) ? notice : null);
        if (failure != null) {
          LOG.warn("event=output-not-copied process={} to={}", id, failure);
          failures.add(failure);
        }
      }
      return failures.isEmpty()
          ? null
          : "cannot write the output to " + String.join("; cannot write to ", failures);
    }

    private boolean isAppendMode() {
      return Boolean.TRUE.equals(spec.slurm().append());
    }

    /** Returns null on success, or else the error message. */
    private String write(Target target, String lastLine) {
      try {
        append(target, lastLine);
        return null;
      } catch (IOException | StoreException | IllegalArgumentException e) {
        target.wasMissing = e instanceof NoSuchFileException;
        return target.file + ": " + OutputCopies.reason(e);
      }
    }

    private void append(Target target, String lastLine) throws IOException {
      Path named = Path.of(CopyLayout.onHome(spec, target.file));
      Path path =
          CopyLayout.viewOf(spec) == null
              ? named
              : users.callAs(spec.user(), () -> CopyRoot.resolve(named));
      try (FileChannel file =
          copies.openInPlace(spec.user(), path, spec.env(), StandardOpenOption.APPEND)) {
        if (file == null) {
          return;
        }
        prepare(target, path, file);
        if (shouldAppendStderr(target) && target.appenders.size() == 1) {
          target.appenders.add(newAppender(OutputStore.STDERR, path));
        }
        for (AppendedFile appender : target.appenders) {
          boolean truncated = appender.appendNewOutput(file);
          failIfTruncated(truncated, output.state(id, target.stream).size());
        }
        if (lastLine != null) {
          users.callAs(spec.user(), () -> file.write(StandardCharsets.UTF_8.encode(lastLine)));
        }
      }
    }

    /**
     * Positions the stream, and truncates the file for an attempt that starts from the beginning.
     */
    private void prepare(Target target, Path path, FileChannel file) throws IOException {
      int incarnation = target.newIncarnation.get();
      if (incarnation > 0 || target.appenders.isEmpty()) {
        AppendedFile appender = newAppender(target.stream, path);
        if (incarnation > 0) {
          appender.restart(incarnation);
          if (!target.wasMissing) {
            users.callAs(spec.user(), () -> file.truncate(0));
          }
        } else if (!isAppendMode()) {
          appender.recover(file);
        }
        target.appenders.clear();
        target.appenders.add(appender);
        target.newIncarnation.compareAndSet(incarnation, 0);
      }
      target.wasMissing = false;
      target.appenders.getFirst().rewindIfLost(file);
    }

    private AppendedFile newAppender(int stream, Path path) throws IOException {
      return new AppendedFile(output, users, spec.user(), id, stream, path);
    }

    /**
     * True if stderr must now be appended to the stdout file, in case the host could not merge the
     * streams.
     */
    private boolean shouldAppendStderr(Target target) {
      return isFinished && targets.size() == 1 && target.stream == OutputStore.STDOUT;
    }

    private void failIfTruncated(boolean truncated, long storedBytes) throws IOException {
      if (isFinished && truncated) {
        throw new IOException(
            "the home node had space for only the first " + storedBytes + " bytes");
      }
    }

    synchronized void deleteProgressFiles() {
      for (Target target : targets) {
        for (AppendedFile appender : target.appenders) {
          try {
            appender.deleteProgressFile();
          } catch (IOException e) {
            LOG.debug("event=note-not-deleted process={}", id, e);
          }
        }
      }
    }
  }

  /** An output file and the state of its writing. */
  private static final class Target {
    private final String file;
    private final int stream;

    /** The attempt for which the file has yet to be truncated, or 0. */
    private final AtomicInteger newIncarnation = new AtomicInteger();

    /** True if the directory was missing, so that the file cannot have old content. */
    private boolean wasMissing;

    /** One appender for each stream that goes to this file. */
    private final List<AppendedFile> appenders = new ArrayList<>();

    Target(String file, int stream) {
      this.file = file;
      this.stream = stream;
    }
  }
}
