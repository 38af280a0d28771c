package dev.mosey.node.files.mount;

import dev.mosey.linux.Flags;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Finds out whether the kernel looks up a name only to create it, which FUSE does not report. */
final class CreationProbe {

  private static final int SYS_OPEN = 2;
  private static final int SYS_CREAT = 85;
  private static final int SYS_OPENAT = Flags.IS_ARM ? 56 : 257;
  private static final long TIMEOUT_MILLIS = 100;

  private final Executor mainThread;
  private final Procfs procfs = new Procfs();
  private final Procfs backgroundProcfs = new Procfs();

  /** Reading a task's memory can wait for a page fault that the main thread must serve. */
  private final Executor background =
      Executors.newSingleThreadExecutor(Thread.ofPlatform().daemon().name("probe").factory());

  CreationProbe(Executor mainThread) {
    this.mainThread = mainThread;
  }

  /** Passes true if the thread opens this entry with {@code O_CREAT}, and false if in doubt. */
  void test(int thread, Inode directory, String name, Consumer<Boolean> callback) {
    long[] call = procfs.systemCallIfAsleep(thread);
    if (call != null && createdPath(call) == 0) {
      callback.accept(false);
      return;
    }
    String directoryPath = directory.path();
    CompletableFuture.supplyAsync(
            () -> {
              long address =
                  createdPath(
                      call != null ? call : backgroundProcfs.systemCallAndArguments(thread));
              return address != 0
                  && endsAt(backgroundProcfs.readString(thread, address), directoryPath, name);
            },
            background)
        .completeOnTimeout(false, TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .whenCompleteAsync(
            (creates, failure) -> callback.accept(failure == null && creates), mainThread);
  }

  /** Returns the address of the path that a system call may create, or 0. */
  private static long createdPath(long[] call) {
    int index = call[0] == SYS_OPENAT ? 2 : !Flags.IS_ARM && call[0] == SYS_OPEN ? 1 : 0;
    if (index == 0) {
      return !Flags.IS_ARM && call[0] == SYS_CREAT ? call[1] : 0;
    }
    return (call[index + 1] & (Flags.O_CREAT | Flags.O_PATH)) == Flags.O_CREAT ? call[index] : 0;
  }

  /** Returns whether the entry is the path's last component, and not a directory on the way. */
  static boolean endsAt(String path, String directory, String name) {
    List<String> names = List.of(path.split("/", -1));
    int last = names.size() - 1;
    return names.indexOf(name) == last
        && (last == 0 || path.equals("./" + name) || directory.endsWith("/" + names.get(last - 1)));
  }
}
