package dev.mosey.node.home;

import dev.mosey.node.store.OutputStore;
import dev.mosey.node.store.StoreException;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.JobNumber;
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
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the output files of Slurm jobs as the output arrives, because users watch these files.
 * Progress is not persisted: after a restart, and again when the task finishes, a file is
 * overwritten from the start with the same bytes, which readers do not notice. Files in append mode
 * use {@link AppendedFile} instead.
 */
final class SlurmOutputFiles {
  private static final Logger LOG = LoggerFactory.getLogger(SlurmOutputFiles.class);
  private static final int CHUNK_BYTES = 1 << 20;
  private static final int AT_ONCE = 4;
  private static final Pattern SIGN = Pattern.compile("%(\\d{0,2})([%AajJNnstux])");

  /** The array index that Slurm uses for a job that is not an array. */
  private static final String NO_INDEX = "4294967294";

  private final OutputStore output;
  private final OutputCopies copies;
  private final Users users;
  private final Map<ProcessId, Task> tasks = new ConcurrentHashMap<>();

  /** Runs the writes. Threads exist only while there is work. */
  private final ExecutorService writing;

  SlurmOutputFiles(OutputStore output, OutputCopies copies, Users users) {
    this.output = output;
    this.copies = copies;
    this.users = users;
    this.writing = users.threads("grow-", AT_ONCE);
  }

  /** Starts writing the files of a new attempt, if the job is a Slurm job. */
  void begins(OutputStart start) {
    if (start.spec().slurm() != null) {
      tasks.computeIfAbsent(start.id(), id -> new Task(id, start.spec(), start.host()));
      synced(Set.of(start.id()));
    }
  }

  /** Schedules a write for tasks that have new output. */
  void synced(Set<ProcessId> processes) {
    if (tasks.isEmpty()) {
      return;
    }
    for (ProcessId id : processes) {
      Task task = tasks.get(id);
      if (task != null && !task.isDue.getAndSet(true)) {
        writing.execute(task::grow);
      }
    }
  }

  /** Called after the task's exit has been journaled. */
  void ended(ProcessId id) {
    Task task = tasks.remove(id);
    if (task != null && task.appends()) {
      writing.execute(task::forget);
    }
  }

  /**
   * Writes the task's complete output to its files. Returns null on success, or else the error
   * message.
   */
  String finish(ProcessId id, JobSpec spec) {
    return tasks.computeIfAbsent(id, any -> new Task(id, spec, id.home().value())).finish();
  }

  /** Expands the placeholders in a file name as sbatch does. Returns null for a null pattern. */
  static String nameOf(String pattern, ProcessId id, JobSpec spec, String host) {
    if (pattern == null || pattern.contains("\\")) {
      return pattern == null ? null : pattern.replace("\\", "");
    }
    return SIGN.matcher(pattern)
        .replaceAll(
            sign -> {
              String value = value(sign.group(2).charAt(0), id, spec, host);
              boolean padded = !sign.group(1).isEmpty() && value.matches("\\d+");
              int missing = padded ? Integer.parseInt(sign.group(1)) - value.length() : 0;
              return Matcher.quoteReplacement("0".repeat(Math.max(0, missing)) + value);
            });
  }

  private static String value(char sign, ProcessId id, JobSpec spec, String host) {
    return switch (sign) {
      case 'A' -> Long.toString(JobNumber.of(id.jobId().process(ProcessId.SINGLE)));
      case 'a' -> id.isElement() ? Integer.toString(id.task()) : NO_INDEX;
      case 'j', 'J' -> Long.toString(JobNumber.of(id));
      case 'N' -> host;
      case 'n', 't' -> "0";
      case 's' -> "batch";
      case 'u' -> spec.user();
      case 'x' -> spec.name().replace('/', '_');
      default -> "%";
    };
  }

  /** The output files of one task. */
  private final class Task {
    private final ProcessId id;
    private final JobSpec spec;
    private final List<Target> targets = new ArrayList<>();
    private final AtomicBoolean isDue = new AtomicBoolean();
    private boolean isOver;

    Task(ProcessId id, JobSpec spec, String host) {
      this.id = id;
      this.spec = spec;
      String out = nameOf(spec.stdoutFile(), id, spec, host);
      String err = nameOf(spec.stderrFile(), id, spec, host);
      if (out != null) {
        targets.add(new Target(out, OutputStore.STDOUT));
      }
      if (err != null && !err.equals(out)) {
        targets.add(new Target(err, OutputStore.STDERR));
      }
    }

    synchronized void grow() {
      isDue.set(false);
      for (Target target : targets) {
        if (!isOver) {
          String failure = write(target);
          if (failure != null) {
            LOG.debug("event=output-not-growing process={} why=\"{}\"", id, failure);
          }
        }
      }
    }

    synchronized String finish() {
      isOver = true;
      List<String> failures = new ArrayList<>();
      for (Target target : targets) {
        target.at = 0;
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

    private boolean appends() {
      return Boolean.TRUE.equals(spec.slurm().append());
    }

    /** Returns null on success, or else the error message. */
    private String write(Target target) {
      try {
        if (appends()) {
          append(target);
        } else {
          replace(target);
        }
        return null;
      } catch (IOException | StoreException | IllegalArgumentException e) {
        return target.file + ": " + OutputCopies.reason(e);
      }
    }

    private void append(Target target) throws IOException {
      Path path = Path.of(target.file);
      try (FileChannel file =
          copies.inPlace(spec.user(), path, spec.env(), StandardOpenOption.APPEND)) {
        if (file == null) {
          return;
        }
        if (target.appended.isEmpty()) {
          target.appended.add(appended(target.stream, path));
        }
        if (isWhole(target) && target.appended.size() == 1) {
          target.appended.add(appended(OutputStore.STDERR, path));
        }
        for (AppendedFile each : target.appended) {
          boolean truncated = each.grow(file);
          refuseLoss(truncated, output.state(id, target.stream).size());
        }
      }
    }

    private AppendedFile appended(int stream, Path path) throws IOException {
      return new AppendedFile(output, users, spec.user(), id, stream, path);
    }

    /**
     * True if stderr must now be appended to the stdout file, in case the host could not merge the
     * streams.
     */
    private boolean isWhole(Target target) {
      return isOver && targets.size() == 1 && target.stream == OutputStore.STDOUT;
    }

    private void refuseLoss(boolean truncated, long kept) throws IOException {
      if (isOver && truncated) {
        throw new IOException("the home node had space for only the first " + kept + " bytes");
      }
    }

    synchronized void forget() {
      for (Target target : targets) {
        for (AppendedFile each : target.appended) {
          try {
            each.forget();
          } catch (IOException e) {
            LOG.debug("event=note-not-deleted process={}", id, e);
          }
        }
      }
    }

    private void replace(Target target) throws IOException {
      OutputStore.StreamState state = output.state(id, target.stream);
      if (state.incarnation() != target.incarnation || state.size() < target.at) {
        target.incarnation = state.incarnation();
        target.at = 0;
      }
      try (FileChannel file = copies.inPlace(spec.user(), Path.of(target.file), spec.env())) {
        if (file != null) {
          boolean whole = target.at == 0;
          target.at = pour(target.stream, file, target.at, 0);
          long end = isWhole(target) ? pour(OutputStore.STDERR, file, 0, target.at) : target.at;
          if (whole) {
            users.as(spec.user(), () -> file.truncate(end));
          }
        }
      }
    }

    /**
     * Copies a stream from offset {@code from} into the file, where the stream starts at {@code
     * before}. Returns the end position in the file.
     */
    private long pour(int stream, FileChannel file, long from, long before) throws IOException {
      long offset = from;
      OutputStore.Chunk chunk = output.read(id, stream, offset, CHUNK_BYTES);
      while (chunk.bytes().length > 0) {
        ByteBuffer bytes = ByteBuffer.wrap(chunk.bytes());
        long at = before + offset;
        users.run(
            spec.user(),
            () -> {
              while (bytes.hasRemaining()) {
                file.write(bytes, at + bytes.position());
              }
            });
        offset += chunk.bytes().length;
        chunk = output.read(id, stream, offset, CHUNK_BYTES);
      }
      refuseLoss(chunk.truncated(), offset);
      return before + offset;
    }
  }

  /** An output file and the stream offset up to which it has been written. */
  private static final class Target {
    private final String file;
    private final int stream;
    private long at;
    private int incarnation;

    /** In append mode, one appender for each stream that goes to this file. */
    private final List<AppendedFile> appended = new ArrayList<>();

    Target(String file, int stream) {
      this.file = file;
      this.stream = stream;
    }
  }
}
