package dev.mosey.node.user;

import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Starts the daemon's helper programs and the system's tools. Tasks are started by the keeper
 * instead. By default, a program runs in {@code /} as the daemon's user, and its stderr is
 * discarded.
 */
@NullMarked
public final class Launcher {
  private static final int OUTPUT_BYTES_MAX = 4 << 20;

  private static final long POLL_MILLIS = 20;

  /**
   * The outcome of {@link #run}.
   *
   * @param exitCode -1 after a timeout
   * @param output the first 4 MiB
   * @param killed the processes that were killed at the timeout
   */
  public record Result(int exitCode, byte[] output, List<ProcessHandle> killed) {
    public boolean hasTimedOut() {
      return !killed.isEmpty();
    }

    public String text() {
      return new String(output, StandardCharsets.UTF_8);
    }

    /** True while a process outlasts SIGKILL, as in a hung driver or on a dead file server. */
    public boolean isStuck() {
      // A zombie, which no process may reap in a container, counts as alive but has no command.
      return killed.stream()
          .anyMatch(process -> process.isAlive() && process.info().command().isPresent());
    }
  }

  private final List<String> command;
  private final ProcessBuilder builder = new ProcessBuilder().redirectError(Redirect.DISCARD);
  private @Nullable Account account;
  private String directory = "/";

  private Launcher(List<String> command) {
    this.command = List.copyOf(command);
  }

  /** Prepares a program that does not see the daemon's environment, which may contain secrets. */
  public static Launcher isolated(List<String> command) {
    Launcher launcher = new Launcher(command);
    launcher.builder.environment().clear();
    return launcher;
  }

  /** Prepares a program that gets the daemon's environment, and so must run as its user. */
  public static Launcher inheriting(List<String> command) {
    return new Launcher(command);
  }

  /** Selects the user of an isolated program. Null stands for the daemon's own. */
  public Launcher as(@Nullable Account user) {
    account = user;
    return this;
  }

  /** Selects the working directory. Another user who cannot enter it gets {@code /}. */
  public Launcher in(String workingDirectory) {
    directory = workingDirectory;
    return this;
  }

  public Launcher with(Map<String, String> variables) {
    builder.environment().putAll(variables);
    return this;
  }

  /** Sends stderr to the daemon's log. */
  public Launcher loggingErrors() {
    builder.redirectError(Redirect.INHERIT);
    return this;
  }

  /** Lets the caller read stderr. */
  public Launcher pipingErrors() {
    builder.redirectError(Redirect.PIPE);
    return this;
  }

  /** Merges stderr into stdout. */
  public Launcher mergingErrors() {
    builder.redirectErrorStream(true);
    return this;
  }

  /** Discards stdout, so that nobody needs to read it. */
  public Launcher discardingOutput() {
    builder.redirectOutput(Redirect.DISCARD);
    return this;
  }

  /** Starts a program that the caller talks to, and stops. */
  public Process start() throws IOException {
    if (account == null) {
      return builder.command(command).directory(new File(directory)).start();
    }
    List<String> line =
        new ArrayList<>(
            List.of(
                NativePrograms.path("mosd-keeper").toString(),
                "as",
                Integer.toUnsignedString(account.uid()),
                Integer.toUnsignedString(account.gid()),
                account.formatGroupIds(),
                directory));
    line.addAll(command);
    return builder.command(line).directory(new File("/")).start();
  }

  /**
   * Runs the program without input; blocks. A timeout or an interrupt kills it and its descendants.
   */
  public Result run(Duration timeout) throws IOException {
    builder.redirectInput(new File("/dev/null"));
    return await(start(), timeout);
  }

  /** Like {@link #run}, for a started program whose output the caller has not read. */
  public static Result await(Process process, Duration timeout) throws IOException {
    long deadlineNanos = System.nanoTime() + timeout.toNanos();
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    try (InputStream in = process.getInputStream()) {
      // A blocking read would wait for the background processes that have inherited the pipe.
      while (!process.waitFor(readAvailable(in, output) ? 0 : POLL_MILLIS, TimeUnit.MILLISECONDS)) {
        if (System.nanoTime() - deadlineNanos > 0) {
          return new Result(-1, output.toByteArray(), kill(process));
        }
      }
      readAvailable(in, output);
      return new Result(process.exitValue(), output.toByteArray(), List.of());
    } catch (InterruptedException e) {
      kill(process);
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }

  private static List<ProcessHandle> kill(Process process) {
    List<ProcessHandle> processes =
        Stream.concat(Stream.of(process.toHandle()), process.descendants()).toList();
    processes.forEach(ProcessHandle::destroyForcibly);
    return processes;
  }

  /** Discards output above the limit, so that a verbose program neither blocks nor gets SIGPIPE. */
  private static boolean readAvailable(InputStream in, ByteArrayOutputStream output)
      throws IOException {
    byte[] bytes = in.readNBytes(in.available());
    output.write(bytes, 0, Math.min(bytes.length, OUTPUT_BYTES_MAX - output.size()));
    return bytes.length > 0;
  }
}
