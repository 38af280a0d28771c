package dev.mosey.node.files.mount;

import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Reads the state of the tasks' threads from {@code /proc}. */
final class Procfs {
  private static final long FALLING_ASLEEP_MILLIS = 1_000;
  private static final long PAUSE_NANOS_MAX = 200_000;
  private static final long PAUSE_STEP_NANOS = 10_000;
  private static final int PAGE_BYTES = 4096;

  private final NativeBuffer text = new NativeBuffer(16 << 10);

  /** Returns "" if the file cannot be read, usually because its thread has exited. */
  String read(String path) {
    return read(path, 0, text.bytes().capacity());
  }

  private String read(String path, long offset, int length) {
    long file = Libc.OPEN.tryCall(text.putName(path), Flags.O_RDONLY);
    if (file < 0) {
      return "";
    }
    long size = Libc.PREAD.tryCall(file, text.address(), length, offset);
    Libc.CLOSE.tryCall(file);
    return new String(text.copy(0, (int) Math.max(0, size)), StandardCharsets.ISO_8859_1);
  }

  /** Returns the number of the system call in which a thread waits for the mount, or -1. */
  int systemCall(int thread) {
    return (int) systemCallAndArguments(thread)[0];
  }

  /** Like {@link #systemCall}, followed by the call's arguments. */
  long[] systemCallAndArguments(int thread) {
    long deadlineMillis = Mount.now() + FALLING_ASLEEP_MILLIS;
    long[] call = systemCallIfAsleep(thread);
    for (int tries = 0; call == null && Mount.now() < deadlineMillis; tries++) {
      LockSupport.parkNanos(Math.min(PAUSE_NANOS_MAX, tries * PAUSE_STEP_NANOS));
      call = systemCallIfAsleep(thread);
    }
    return call == null ? new long[] {-1} : call;
  }

  /** Returns null if the thread was preempted right after it sent its request. */
  long[] systemCallIfAsleep(int thread) {
    String line = read("/proc/" + thread + "/syscall");
    if (line.startsWith("running")) {
      return null;
    }
    return line.contains(" ")
        ? Stream.of(line.strip().split(" ", -1)).mapToLong(Procfs::parse).toArray()
        : new long[] {-1};
  }

  /** Returns a C string in a thread's memory, or "". Touches no page beyond its end. May block. */
  String readString(int thread, long address) {
    String path = "/proc/" + thread + "/mem";
    int length = PAGE_BYTES - Math.floorMod(address, PAGE_BYTES);
    String bytes = read(path, address, length);
    if (bytes.length() == length && bytes.indexOf(0) < 0) {
      bytes += read(path, address + length, PAGE_BYTES);
    }
    return bytes.substring(0, Math.max(0, bytes.indexOf(0)));
  }

  private static long parse(String number) {
    return number.startsWith("0x")
        ? Long.parseUnsignedLong(number, 2, number.length(), 16)
        : Long.parseLong(number);
  }
}
