package dev.mosey.node.user;

import dev.mosey.protocol.image.Trees;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * Accesses files on behalf of a node's users. Every operation on a file that a user has named or
 * could have replaced must go through {@link #as}, so that the daemon gives no user more access
 * than that user already has.
 */
public interface Users {
  /** Single-user mode, in which everything runs as the daemon's user. */
  Users ONE = new OnePerson();

  /** A file operation that returns a result. */
  @FunctionalInterface
  interface Work<T> {
    T done() throws IOException;
  }

  /** A file operation without a result. */
  @FunctionalInterface
  interface Deed {
    void done() throws IOException;
  }

  /**
   * Returns true if a lookup result for the user is cached, so that the other methods normally do
   * not wait for the name service.
   */
  boolean isKnown(String user);

  /**
   * Returns the account under which the user's jobs run, or null if they run as the daemon's user.
   *
   * @throws UnknownUserException if the user cannot run jobs on this machine
   * @throws IOException if the lookup fails
   */
  Account account(String user) throws IOException;

  /** Returns the reason why the user cannot run jobs on this machine, or null if the user can. */
  String unable(String user);

  /**
   * Runs the operation with the user's file permissions instead of the daemon's.
   *
   * @throws IOException if the operation fails, the user does not exist, or the operation makes no
   *     progress within the timeout
   */
  <T> T as(String user, Work<T> work) throws IOException;

  /**
   * Returns true if the path is a directory that is visible to the user. Returns false if the check
   * times out.
   */
  boolean hasDirectory(String user, Path directory);

  /**
   * Creates a directory that is private to the user. Its parent must be writable only by the
   * daemon. In single-user mode this does nothing, and the directory is created with its first
   * file.
   */
  void makeDirectory(String user, Path directory) throws IOException;

  /** Recursively deletes a directory created by {@link #makeDirectory}, if it exists. */
  void deleteDirectory(Path directory) throws IOException;

  /** Like {@link #as}, for an operation without a result. */
  default void run(String user, Deed deed) throws IOException {
    as(
        user,
        () -> {
          deed.done();
          return null;
        });
  }

  /**
   * Wraps a stream so that it is read with the user's permissions, while the caller keeps the
   * daemon's.
   */
  default InputStream reading(String user, InputStream in) {
    return new FilterInputStream(in) {
      @Override
      public int read() throws IOException {
        return as(user, in::read);
      }

      @Override
      public int read(byte[] into, int at, int length) throws IOException {
        return as(user, () -> in.read(into, at, length));
      }

      @Override
      public void close() throws IOException {
        run(user, in::close);
      }
    };
  }

  /**
   * Wraps a stream so that it is written with the user's permissions and counts against the user's
   * quota.
   */
  default OutputStream writing(String user, OutputStream out) {
    return new OutputStream() {
      @Override
      public void write(int one) throws IOException {
        run(user, () -> out.write(one));
      }

      @Override
      public void write(byte[] bytes, int at, int length) throws IOException {
        run(user, () -> out.write(bytes, at, length));
      }

      @Override
      public void close() throws IOException {
        run(user, out::close);
      }
    };
  }

  /**
   * Creates an executor for writing users' files. In multi-user mode it is unbounded, so that one
   * user's slow file system cannot block other users.
   *
   * @param atOnce the number of threads in single-user mode
   */
  default ExecutorService threads(String name, int atOnce) {
    return Executors.newThreadPerTaskExecutor(Thread.ofVirtual().name(name, 1).factory());
  }

  /** The single-user implementation, which runs every operation directly. */
  final class OnePerson implements Users {
    private OnePerson() {}

    @Override
    public boolean isKnown(String user) {
      return true;
    }

    @Override
    public Account account(String user) {
      return null;
    }

    @Override
    public String unable(String user) {
      return null;
    }

    @Override
    public <T> T as(String user, Work<T> work) throws IOException {
      return work.done();
    }

    @Override
    public boolean hasDirectory(String user, Path directory) {
      return Files.isDirectory(directory);
    }

    @Override
    public void makeDirectory(String user, Path directory) {}

    @Override
    public void deleteDirectory(Path directory) throws IOException {
      Trees.delete(directory);
    }

    @Override
    public ExecutorService threads(String name, int atOnce) {
      return Executors.newFixedThreadPool(atOnce, Thread.ofVirtual().name(name, 1).factory());
    }

    @Override
    public OutputStream writing(String user, OutputStream out) {
      return out;
    }

    @Override
    public InputStream reading(String user, InputStream in) {
      return in;
    }
  }
}
