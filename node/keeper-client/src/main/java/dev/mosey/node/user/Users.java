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
 * could have replaced must go through {@link #callAs}, so that the daemon gives no user more access
 * than that user already has.
 */
public interface Users {
  /** Single-user mode, in which everything runs as the daemon's user. */
  Users SINGLE_USER = new SingleUser();

  /** A file operation that returns a result. */
  @FunctionalInterface
  interface FileOperation<T> {
    T execute() throws IOException;
  }

  /** A file operation without a result. */
  @FunctionalInterface
  interface FileAction {
    void execute() throws IOException;
  }

  /**
   * Returns true if a lookup result for the user is cached, so that the other methods normally do
   * not wait for the name service.
   */
  boolean isCached(String user);

  /**
   * Returns the account under which the user's jobs run, or null if they run as the daemon's user.
   *
   * @throws UnknownUserException if the user cannot run jobs on this machine
   * @throws IOException if the lookup fails
   */
  Account account(String user) throws IOException;

  /** Returns the reason why the user cannot run jobs on this machine, or null if the user can. */
  String refusalReason(String user);

  /**
   * Runs the operation with the user's file permissions instead of the daemon's.
   *
   * @throws IOException if the operation fails, the user does not exist, or the operation makes no
   *     progress within the timeout
   */
  <T> T callAs(String user, FileOperation<T> operation) throws IOException;

  /**
   * Returns true if the path is a directory that is visible to the user, or may be on the user's
   * private FUSE mount. Returns false if the check times out.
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

  /** Like {@link #callAs}, for an operation without a result. */
  default void runAs(String user, FileAction action) throws IOException {
    callAs(
        user,
        () -> {
          action.execute();
          return null;
        });
  }

  /**
   * Wraps a stream so that it is read with the user's permissions, while the caller keeps the
   * daemon's.
   */
  default InputStream wrapInput(String user, InputStream in) {
    return new FilterInputStream(in) {
      @Override
      public int read() throws IOException {
        return callAs(user, in::read);
      }

      @Override
      public int read(byte[] buffer, int offset, int length) throws IOException {
        return callAs(user, () -> in.read(buffer, offset, length));
      }

      @Override
      public void close() throws IOException {
        runAs(user, in::close);
      }
    };
  }

  /**
   * Wraps a stream so that it is written with the user's permissions and counts against the user's
   * quota.
   */
  default OutputStream wrapOutput(String user, OutputStream out) {
    return new OutputStream() {
      @Override
      public void write(int value) throws IOException {
        runAs(user, () -> out.write(value));
      }

      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        runAs(user, () -> out.write(bytes, offset, length));
      }

      @Override
      public void close() throws IOException {
        runAs(user, out::close);
      }
    };
  }

  /**
   * Creates an executor for writing users' files. In multi-user mode it is unbounded, so that one
   * user's slow file system cannot block other users.
   *
   * @param concurrency the number of threads in single-user mode
   */
  default ExecutorService newExecutor(String name, int concurrency) {
    return Executors.newThreadPerTaskExecutor(Thread.ofVirtual().name(name, 1).factory());
  }

  /** The single-user implementation, which runs every operation directly. */
  final class SingleUser implements Users {
    private SingleUser() {}

    @Override
    public boolean isCached(String user) {
      return true;
    }

    @Override
    public Account account(String user) {
      return null;
    }

    @Override
    public String refusalReason(String user) {
      return null;
    }

    @Override
    public <T> T callAs(String user, FileOperation<T> operation) throws IOException {
      return operation.execute();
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
    public ExecutorService newExecutor(String name, int concurrency) {
      return Executors.newFixedThreadPool(concurrency, Thread.ofVirtual().name(name, 1).factory());
    }

    @Override
    public OutputStream wrapOutput(String user, OutputStream out) {
      return out;
    }

    @Override
    public InputStream wrapInput(String user, InputStream in) {
      return in;
    }
  }
}
