package dev.mosey.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;

/**
 * Creates two system users with home directories, and a supplementary group for the first user.
 * They are removed on close. Only one test can hold them at a time.
 */
public final class TestUsers implements AutoCloseable {
  /** The login name of the first user. */
  public static final String ANN = "mosey-run-a";

  /** The login name of the second user. */
  public static final String BOB = "mosey-run-b";

  /** The supplementary group of the first user. */
  public static final String GROUP = "mosey-run-ab";

  private static final Path LOCK_FILE = Path.of("/tmp/mosey-test-users.lock");

  /** Serializes tests within this JVM, which cannot lock the same file twice. */
  private static final Semaphore JVM_LOCK = new Semaphore(1);

  private final FileChannel lock;
  private final Path homes;

  /**
   * Creates the users.
   *
   * @param homes the parent of the home directories; the users must be able to traverse its path
   */
  public TestUsers(Path homes) {
    assumeAvailable();
    this.homes = homes;
    JVM_LOCK.acquireUninterruptibly();
    try {
      lock = FileChannel.open(LOCK_FILE, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
      lock.lock();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    remove();
    run("groupadd", GROUP);
    createUser(ANN, "--groups", GROUP);
    createUser(BOB);
  }

  /** Skips the test unless accounts can be created. After a plain su, the PATH lacks useradd. */
  public static void assumeAvailable() {
    Prerequisites.assumeRoot();
    Prerequisites.assumeInstalled("useradd");
    Prerequisites.assumePublicBuildDirectory();
  }

  private void createUser(String name, String... options) {
    List<String> command =
        new ArrayList<>(
            List.of(
                "useradd", "--user-group", "--create-home", "--shell", "/bin/sh", "--home-dir"));
    command.add(home(name).toString());
    command.addAll(List.of(options));
    command.add(name);
    run(command.toArray(String[]::new));
    run("chmod", "700", home(name).toString());
  }

  /** Returns the user's home directory, which the other user cannot enter. */
  public Path home(String name) {
    return homes.resolve(name);
  }

  /** Runs a shell script as the user and returns its stdout and stderr. */
  public String shell(String name, String script) {
    return outputOf(
        "setpriv", "--reuid", name, "--regid", name, "--init-groups", "sh", "-c", script);
  }

  public int uid(String name) {
    return Integer.parseInt(outputOf("id", "-u", name).strip());
  }

  private static void run(String... command) {
    CommandResult result = execute(command);
    if (result.status != 0) {
      throw new AssertionError(String.join(" ", command) + ": " + result.text);
    }
  }

  private static String outputOf(String... command) {
    return execute(command).text;
  }

  private record CommandResult(int status, String text) {}

  private static CommandResult execute(String... command) {
    try {
      Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
      process.getOutputStream().close();
      String text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      return new CommandResult(process.waitFor(), text);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError(e);
    }
  }

  /** Removes the users and groups, including any left by an earlier test. */
  private static void remove() {
    for (String user : List.of(ANN, BOB)) {
      execute("userdel", "--force", user);
      execute("groupdel", user);
    }
    execute("groupdel", GROUP);
  }

  @Override
  public void close() {
    try {
      remove();
      lock.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } finally {
      JVM_LOCK.release();
    }
  }

  /** Lets all users traverse a test directory, but not list it. */
  public static Path makeTraversable(Path directory) {
    try {
      Files.setAttribute(directory, "unix:mode", 0711);
      return directory;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
