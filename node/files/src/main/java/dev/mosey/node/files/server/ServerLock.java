package dev.mosey.node.files.server;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Allows one file server per name. A restarted daemon starts a server if the previous one has not
 * reconnected yet, for example because it is still flushing a disk. The new server must not take
 * its place, because the previous one holds the tasks' locks.
 */
@NullMarked
final class ServerLock {
  /** Is in the user's directory of saved sessions. Each server locks one byte of it. */
  static final String FILE = "servers.lock";

  /** Covers a predecessor that is exiting. After a longer one, the daemon starts another server. */
  private static final long WAIT_MILLIS = 3_000;

  private static final Duration RETRY_PAUSE = Duration.ofMillis(50);

  /** Keeps the channel from being collected, so that the lock lasts until the process exits. */
  private static @Nullable FileChannel channel;

  private ServerLock() {}

  /** Returns false if another server has this name. A full disk does not stop the server. */
  static boolean claim(Path sessionsDirectory, String name) {
    long deadline = FileServer.now() + WAIT_MILLIS;
    try {
      Path file = Files.createDirectories(sessionsDirectory).resolve(FILE);
      channel = FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
      while (channel.tryLock(Integer.toUnsignedLong(name.hashCode()), 1, false) == null) {
        if (FileServer.now() >= deadline) {
          return false;
        }
        LockSupport.parkNanos(RETRY_PAUSE.toNanos());
      }
    } catch (IOException e) {
      System.err.println(
          "mosey: cannot take the file server's lock, so tasks may restart with the daemon: " + e);
    }
    return true;
  }
}
