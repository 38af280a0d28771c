package dev.mosey.node.user;

import dev.mosey.linux.MountTable;
import dev.mosey.linux.ThreadCredentials;
import dev.mosey.node.user.HelperMessage.Opcode;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

/**
 * Accesses one user's private FUSE mounts, such as those of sshfs and gocryptfs. Without {@code
 * allow_other}, the kernel admits only callers whose real, effective and saved IDs are all the
 * user's. The user could kill the daemon through a thread with those IDs, so a separate process
 * makes the calls. The process starts on demand and exits when idle.
 */
final class FileHelper {
  private static final long IDLE_CHECK_SECONDS = 60;

  private final Account account;
  private final UserThreads threads;
  private final ScheduledExecutorService rootThread;
  private final ReentrantLock lock = new ReentrantLock();

  // The lock guards these fields.
  private Process process;
  private int openFiles;
  private boolean wasUsed;

  /**
   * Creates a helper without starting its process.
   *
   * @param rootThread has the daemon's credentials, which new processes and threads inherit
   */
  FileHelper(Account account, UserThreads threads, ScheduledExecutorService rootThread) {
    this.account = account;
    this.threads = threads;
    this.rootThread = rootThread;
  }

  /** Returns true if the user has a mount that rejects the daemon's threads. */
  boolean isNeeded() throws IOException {
    String owner = "user_id=" + Integer.toUnsignedString(account.uid());
    return MountTable.read().entries().stream()
        .anyMatch(mount -> mount.isPrivate() && mount.options().contains(owner));
  }

  /** Executes a request under the usual timeout, because the user can suspend the process. */
  HelperMessage call(HelperMessage request) throws IOException {
    return threads.callAs(account, () -> exchange(request)).orThrow();
  }

  private HelperMessage exchange(HelperMessage request) throws IOException {
    lock.lock();
    try {
      if (process == null || !process.isAlive()) {
        process = CompletableFuture.supplyAsync(this::start, rootThread).join();
        openFiles = 0;
      }
      wasUsed = true;
      request.writeTo(new DataOutputStream(process.getOutputStream()));
      HelperMessage reply = HelperMessage.readFrom(new DataInputStream(process.getInputStream()));
      if (request.type() == Opcode.OPEN && reply.type() == Opcode.OK) {
        openFiles++;
      } else if (request.type() == Opcode.CLOSE && openFiles > 0) {
        openFiles--;
      }
      return reply;
    } catch (IOException | RuntimeException e) {
      stop();
      throw new IOException(
          "the helper process for FUSE mounts "
              + (e.getMessage() == null ? "exited" : "failed: " + e.getMessage()),
          e);
    } finally {
      lock.unlock();
    }
  }

  private Process start() {
    List<String> command =
        HelperJvm.command(
            List.of(FileHelperMain.class, ThreadCredentials.class),
            List.of("-XX:+DisableAttachMechanism", "-Xms8m", "-Xmx128m"),
            Stream.concat(Stream.of(account.uid(), account.gid()), account.groups().stream())
                .map(String::valueOf)
                .toList());
    try {
      Process started = Launcher.isolated(command).with(HelperJvm.ENVIRONMENT).start();
      ScheduledFuture<?> idleCheck =
          rootThread.scheduleWithFixedDelay(
              this::stopIfIdle, IDLE_CHECK_SECONDS, IDLE_CHECK_SECONDS, TimeUnit.SECONDS);
      started.onExit().thenRun(() -> idleCheck.cancel(/* mayInterruptIfRunning= */ false));
      return started;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void stopIfIdle() {
    if (lock.tryLock()) {
      try {
        if (!wasUsed && openFiles == 0) {
          stop();
        }
        wasUsed = false;
      } finally {
        lock.unlock();
      }
    }
  }

  private void stop() {
    if (process != null) {
      rootThread.execute(process::destroyForcibly);
      process = null;
    }
  }
}
