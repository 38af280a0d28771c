package dev.mosey.protocol.key;

import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Optional;

/**
 * The pid file that a running node writes to {@code run/NAME.json} in the key directory, so that
 * the same user's tools can find it. Stale files are ignored.
 *
 * @param name the node's name
 * @param pid the daemon's process id
 * @param startedAtMillis the process's start time in epoch milliseconds, which guards against pid
 *     reuse
 * @param bootId the machine's boot id, because several machines may share the home directory
 * @param url the URL of the HTTP API
 * @param here the URL without TLS for local tools; null if written by the first release
 */
public record RunNote(
    String name, long pid, long startedAtMillis, String bootId, String url, String here) {
  private static final long START_TOLERANCE_MILLIS = 2_000;

  /**
   * The index of the thread count among the fields after the command name in {@code
   * /proc/PID/stat}.
   */
  private static final int THREAD_COUNT_FIELD = 17;

  /** Creates a note without a separate local URL. */
  public RunNote(String name, long pid, long startedAtMillis, String bootId, String url) {
    this(name, pid, startedAtMillis, bootId, url, /* here= */ null);
  }

  /** Creates a note for the current process. */
  public static RunNote ofThisProcess(String name, String url, String localUrl) {
    ProcessHandle self = ProcessHandle.current();
    return new RunNote(name, self.pid(), startMillis(self), currentBootId(), url, localUrl);
  }

  /** Returns the URL that local tools should use. */
  public String nearest() {
    return here == null ? url : here;
  }

  /**
   * Writes the file atomically.
   *
   * @throws IOException if it cannot be written
   */
  public void leave(KeyDirectory keyDirectory) throws IOException {
    Files.createDirectories(keyDirectory.run());
    Path tempFile = Files.createTempFile(keyDirectory.run(), name, ".new");
    Files.write(tempFile, Json.bytes(this));
    Files.move(
        tempFile,
        file(keyDirectory),
        StandardCopyOption.ATOMIC_MOVE,
        StandardCopyOption.REPLACE_EXISTING);
  }

  /** Deletes the file, unless another process has replaced it. */
  public void remove(KeyDirectory keyDirectory) {
    try {
      if (read(file(keyDirectory)).filter(this::equals).isPresent()) {
        Files.deleteIfExists(file(keyDirectory));
      }
    } catch (IOException ignored) {
      // A stale file is harmless, because readers check that the process is alive.
    }
  }

  /** True if the process that wrote this note is still running on this machine. */
  public boolean alive() {
    return currentBootId().equals(bootId)
        && ProcessHandle.of(pid)
            .filter(ProcessHandle::isAlive)
            .filter(
                process ->
                    Math.abs(startMillis(process) - startedAtMillis) < START_TOLERANCE_MILLIS)
            .filter(process -> !isZombie(process.pid()))
            .isPresent();
  }

  private static boolean isZombie(long pid) {
    try {
      return isZombie(Files.readString(Path.of("/proc/" + pid + "/stat")));
    } catch (IOException e) {
      return true;
    }
  }

  /**
   * True if the process has exited but was not reaped, as happens in containers without an init
   * process. During {@code exec} a process briefly looks the same but has a second thread, so the
   * state and the thread count must come from one read.
   */
  static boolean isZombie(String stat) {
    String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
    return fields[0].equals("Z") && fields[THREAD_COUNT_FIELD].equals("1");
  }

  private Path file(KeyDirectory keyDirectory) {
    return keyDirectory.run().resolve(name + ".json");
  }

  private static Optional<RunNote> read(Path file) {
    try {
      return Optional.of(Json.parse(Files.readAllBytes(file), RunNote.class));
    } catch (IOException | IllegalArgumentException e) {
      return Optional.empty();
    }
  }

  private static long startMillis(ProcessHandle process) {
    return process.info().startInstant().map(java.time.Instant::toEpochMilli).orElse(0L);
  }

  private static String currentBootId() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    } catch (IOException e) {
      return "";
    }
  }
}
