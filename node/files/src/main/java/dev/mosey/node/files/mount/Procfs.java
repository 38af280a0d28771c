package dev.mosey.node.files.mount;

import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.linux.Libc;
import dev.mosey.node.files.linux.NativeBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Reads the state of the tasks' threads from {@code /proc}. */
final class Procfs {
  private static final long FALLING_ASLEEP_MILLIS = 1_000;
  private static final long PAUSE_NANOS = 200_000;

  private final NativeBuffer text = new NativeBuffer(16 << 10);

  /** Returns "" if the file cannot be read, usually because its thread has exited. */
  String read(String path) {
    long file = Libc.OPEN.tryCall(text.putName(path), Flags.O_RDONLY);
    if (file < 0) {
      return "";
    }
    long size = Libc.READ.tryCall(file, text.address(), text.bytes().capacity());
    Libc.CLOSE.tryCall(file);
    return new String(text.copy(0, (int) Math.max(0, size)), StandardCharsets.ISO_8859_1);
  }

  /** Returns the number of the system call in which a thread waits for the mount, or -1. */
  int systemCall(int thread) {
    return (int) systemCallAndArguments(thread)[0];
  }

  /** Like {@link #systemCall}, followed by the call's arguments. */
  long[] systemCallAndArguments(int thread) {
    String path = "/proc/" + thread + "/syscall";
    String line = read(path);
    long deadlineMillis = Mount.now() + FALLING_ASLEEP_MILLIS;
    // The thread may have been preempted right after it sent its request.
    while (line.startsWith("running") && Mount.now() < deadlineMillis) {
      LockSupport.parkNanos(PAUSE_NANOS);
      line = read(path);
    }
    return line.contains(" ")
        ? Stream.of(line.strip().split(" ", -1)).mapToLong(Procfs::parse).toArray()
        : new long[] {-1};
  }

  private static long parse(String number) {
    return number.startsWith("0x")
        ? Long.parseUnsignedLong(number, 2, number.length(), 16)
        : Long.parseLong(number);
  }
}
