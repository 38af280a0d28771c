package dev.mosey.node.home.output;

import dev.mosey.node.home.history.SlurmFileNames;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the output files of Slurm jobs as the output arrives, because users watch these files.
 * Progress is not persisted: after a restart, and again when the task finishes, a file is
 * overwritten from the start with the same bytes, which readers do not notice. Files in append mode
 * use {@link AppendedFile} instead.
 */
public final class SlurmOutputFiles {
  private static final Logger LOG = LoggerFactory.getLogger(SlurmOutputFiles.class);
  private static final int CHUNK_BYTES = 1 << 20;
  private static final int CONCURRENT_WRITES = 4;

  private final OutputStore output;
  private final OutputCopies copies;
  private final Users users;
  private final Map<ProcessId, Task> tasks = new ConcurrentHashMap<>();

  /** Runs the writes. Threads exist only while there is work. */
  private final ExecutorService executor;

  public SlurmOutputFiles(OutputStore output, OutputCopies copies, Users users) {
    this.output = output;
    this.copies = copies;
    this.users = users;
    this.executor = users.newExecutor("grow-", CONCURRENT_WRITES);
  }

  /** Starts writing the files of a new attempt, if the job is a Slurm job. */
  public void onTaskStarted(OutputStart start) {
    if (start.spec().slurm() != null) {
      tasks.computeIfAbsent(start.id(), id -> new Task(id, start.spec(), start.host()));
      onOutputSynced(Set.of(start.id()));
    }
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
    if (task != null && task.isAppendMode()) {
      executor.execute(task::deleteProgressFiles);
    }
  }

  /**
   * Writes the task's complete output to its files. Returns null on success, or else the error
   * message.
   */
  public String finish(ProcessId id, JobSpec spec) {
    return tasks.computeIfAbsent(id, key -> new Task(id, spec, id.home().value())).finish();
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
    private boolean isFinished;

    Task(ProcessId id, JobSpec spec, String host) {
      this.id = id;
      this.spec = spec;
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
          String failure = write(target);
          if (failure != null) {
            LOG.debug("event=output-not-growing process={} why=\"{}\"", id, failure);
          }
        }
      }
    }

    synchronized String finish() {
      isFinished = true;
      List<String> failures = new ArrayList<>();
      for (Target target : targets) {
        target.streamOffset = 0;
        String failure = write(target);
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
    private String write(Target target) {
      try {
        if (isAppendMode()) {
          append(target);
        } else {
          overwrite(target);
        }
        return null;
      } catch (IOException | StoreException | IllegalArgumentException e) {
        return target.file + ": " + OutputCopies.reason(e);
      }
    }

    private void append(Target target) throws IOException {
      Path path = Path.of(target.file);
      try (FileChannel file =
          copies.openInPlace(spec.user(), path, spec.env(), StandardOpenOption.APPEND)) {
        if (file == null) {
          return;
        }
        if (target.appenders.isEmpty()) {
          target.appenders.add(newAppender(target.stream, path));
        }
        if (shouldAppendStderr(target) && target.appenders.size() == 1) {
          target.appenders.add(newAppender(OutputStore.STDERR, path));
        }
        for (AppendedFile appender : target.appenders) {
          boolean truncated = appender.appendNewOutput(file);
          failIfTruncated(truncated, output.state(id, target.stream).size());
        }
      }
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

    private void overwrite(Target target) throws IOException {
      OutputStore.StreamState state = output.state(id, target.stream);
      if (state.incarnation() != target.incarnation || state.size() < target.streamOffset) {
        target.incarnation = state.incarnation();
        target.streamOffset = 0;
      }
      try (FileChannel file = copies.openInPlace(spec.user(), Path.of(target.file), spec.env())) {
        if (file != null) {
          boolean isFromStart = target.streamOffset == 0;
          target.streamOffset = copyStream(target.stream, file, target.streamOffset, 0);
          long end =
              shouldAppendStderr(target)
                  ? copyStream(OutputStore.STDERR, file, 0, target.streamOffset)
                  : target.streamOffset;
          if (isFromStart) {
            users.callAs(spec.user(), () -> file.truncate(end));
          }
        }
      }
    }

    /**
     * Copies a stream from offset {@code startOffset} into the file, where the stream starts at
     * {@code basePosition}. Returns the end position in the file.
     */
    private long copyStream(int stream, FileChannel file, long startOffset, long basePosition)
        throws IOException {
      long offset = startOffset;
      OutputStore.Chunk chunk = output.read(id, stream, offset, CHUNK_BYTES);
      while (chunk.bytes().length > 0) {
        ByteBuffer bytes = ByteBuffer.wrap(chunk.bytes());
        long filePosition = basePosition + offset;
        users.runAs(
            spec.user(),
            () -> {
              while (bytes.hasRemaining()) {
                file.write(bytes, filePosition + bytes.position());
              }
            });
        offset += chunk.bytes().length;
        chunk = output.read(id, stream, offset, CHUNK_BYTES);
      }
      failIfTruncated(chunk.truncated(), offset);
      return basePosition + offset;
    }
  }

  /** An output file and the stream offset up to which it has been written. */
  private static final class Target {
    private final String file;
    private final int stream;
    private long streamOffset;
    private int incarnation;

    /** In append mode, one appender for each stream that goes to this file. */
    private final List<AppendedFile> appenders = new ArrayList<>();

    Target(String file, int stream) {
      this.file = file;
      this.stream = stream;
    }
  }
}
