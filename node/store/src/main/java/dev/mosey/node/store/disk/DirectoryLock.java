package dev.mosey.node.store.disk;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.Set;

/**
 * An exclusive lock on a data directory. The operating system releases the lock when the process
 * exits or is killed.
 */
public final class DirectoryLock implements Closeable {
  /**
   * The directories locked by this JVM. This set is checked first, because closing a second channel
   * on the lock file would silently release the POSIX record lock held by the first.
   */
  private static final Set<Path> LOCKED_DIRECTORIES = new HashSet<>();

  private final Path directory;
  private final FileChannel channel;
  private final FileLock lock;

  private DirectoryLock(Path directory, FileChannel channel, FileLock lock) {
    this.directory = directory;
    this.channel = channel;
    this.lock = lock;
  }

  public static DirectoryLock acquire(Path directory) {
    Path file = directory.resolve("lock");
    synchronized (LOCKED_DIRECTORIES) {
      try {
        Path realPath = directory.toRealPath();
        if (LOCKED_DIRECTORIES.contains(realPath)) {
          throw inUse(directory, "process " + ProcessHandle.current().pid());
        }
        FileChannel channel =
            FileChannel.open(
                file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
        FileLock lock = channel.tryLock();
        if (lock == null) {
          String holder = Files.readString(file, StandardCharsets.US_ASCII).strip();
          channel.close();
          throw inUse(directory, holder.isEmpty() ? "another process" : "process " + holder);
        }
        String pid = ProcessHandle.current().pid() + "\n";
        channel.truncate(0);
        channel.write(ByteBuffer.wrap(pid.getBytes(StandardCharsets.US_ASCII)), 0);
        LOCKED_DIRECTORIES.add(realPath);
        return new DirectoryLock(realPath, channel, lock);
      } catch (IOException e) {
        throw StoreException.io("lock", file, e);
      }
    }
  }

  private static StoreException inUse(Path directory, String holder) {
    return new StoreException(
        StoreException.Kind.IN_USE,
        "data directory " + directory + " is in use by " + holder,
        "stop the other node first, or specify a different directory with --data DIR");
  }

  @Override
  public void close() throws IOException {
    synchronized (LOCKED_DIRECTORIES) {
      try {
        lock.release();
        channel.close();
      } finally {
        LOCKED_DIRECTORIES.remove(directory);
      }
    }
  }
}
