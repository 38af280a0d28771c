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
 * @param startedAtMillis the process's start time in epoch milliseconds
 * @param bootId the machine's boot id, because several machines may share the home directory
 * @param url the URL of the HTTP API
 * @param here the URL without TLS for local tools; null if written by the first release
 * @param startTicks the process's start time in clock ticks since boot, which guards against pid
 *     reuse even if the wall clock is set; 0 if written by an older release
 */
public record RunNote(
    String name,
    long pid,
    long startedAtMillis,
    String bootId,
    String url,
    String here,
    long startTicks) {
  /** Ends the name of the file, beside a run file or login socket, that announces a restart. */
  public static final String RESTARTING_SUFFIX = ".restarting";

  private static final long START_TOLERANCE_MILLIS = 2_000;

  /**
   * The index of the thread count among the fields after the command name in {@code
   * /proc/PID/stat}.
   */
  private static final int THREAD_COUNT_FIELD = 17;

  private static final int START_TICKS_FIELD = 19;

  /** Creates a note that identifies its process by the wall clock. */
  public RunNote(
      String name, long pid, long startedAtMillis, String bootId, String url, String here) {
    this(name, pid, startedAtMillis, bootId, url, here, /* startTicks= */ 0);
  }

  /** Creates a note without a separate local URL. */
  public RunNote(String name, long pid, long startedAtMillis, String bootId, String url) {
    this(name, pid, startedAtMillis, bootId, url, /* here= */ null);
  }

  /** Creates a note for the current process. */
  public static RunNote ofThisProcess(String name, String url, String localUrl) {
    ProcessHandle self = ProcessHandle.current();
    return new RunNote(
        name,
        self.pid(),
        startMillis(self),
        currentBootId(),
        url,
        localUrl,
        startTicksOf(self.pid()));
  }

  /** Returns a process's start time in clock ticks since boot, or 0 if it does not exist. */
  public static long startTicksOf(long pid) {
    try {
      return Long.parseLong(statFields(readStat(pid))[START_TICKS_FIELD]);
    } catch (IOException e) {
      return 0;
    }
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
            .filter(this::hasSameStart)
            .filter(process -> !isZombie(process.pid()))
            .isPresent();
  }

  private boolean hasSameStart(ProcessHandle process) {
    return startTicks == 0
        ? Math.abs(startMillis(process) - startedAtMillis) < START_TOLERANCE_MILLIS
        : startTicks == startTicksOf(pid);
  }

  private static String readStat(long pid) throws IOException {
    return Files.readString(Path.of("/proc/" + pid + "/stat"));
  }

  private static String[] statFields(String stat) {
    return stat.substring(stat.lastIndexOf(')') + 2).split(" ");
  }

  private static boolean isZombie(long pid) {
    try {
      return isZombie(readStat(pid));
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
    String[] fields = statFields(stat);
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
