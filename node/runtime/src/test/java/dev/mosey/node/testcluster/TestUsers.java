package dev.mosey.node.testcluster;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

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

  private static final Path LOCK = Path.of("/tmp/mosey-test-users.lock");

  /** Serializes tests within this JVM, which cannot lock the same file twice. */
  private static final Semaphore IN_THIS_JVM = new Semaphore(1);

  private final FileChannel lock;
  private final Path homes;

  /**
   * Creates the users.
   *
   * @param homes the parent of the home directories; the users must be able to traverse its path
   */
  public TestUsers(Path homes) {
    boolean isRoot = "root".equals(System.getProperty("user.name"));
    assumeTrue(isRoot || System.getenv("MOSEY_NO_SKIP") != null, "requires root to create users");
    this.homes = homes;
    IN_THIS_JVM.acquireUninterruptibly();
    try {
      lock = FileChannel.open(LOCK, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
      lock.lock();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    remove();
    run("groupadd", GROUP);
    make(ANN, "--groups", GROUP);
    make(BOB);
  }

  private void make(String name, String... more) {
    List<String> command =
        new ArrayList<>(
            List.of(
                "useradd", "--user-group", "--create-home", "--shell", "/bin/sh", "--home-dir"));
    command.add(home(name).toString());
    command.addAll(List.of(more));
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
    return said("setpriv", "--reuid", name, "--regid", name, "--init-groups", "sh", "-c", script);
  }

  public int number(String name) {
    return Integer.parseInt(said("id", "-u", name).strip());
  }

  private static void run(String... command) {
    Said said = call(command);
    if (said.status != 0) {
      throw new AssertionError(String.join(" ", command) + ": " + said.text);
    }
  }

  private static String said(String... command) {
    return call(command).text;
  }

  private record Said(int status, String text) {}

  private static Said call(String... command) {
    try {
      Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
      process.getOutputStream().close();
      String text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      return new Said(process.waitFor(), text);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError(e);
    }
  }

  /** Removes the users and groups, including any left by an earlier test. */
  private static void remove() {
    for (String each : List.of(ANN, BOB)) {
      call("userdel", "--force", each);
      call("groupdel", each);
    }
    call("groupdel", GROUP);
  }

  @Override
  public void close() {
    try {
      remove();
      lock.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } finally {
      IN_THIS_JVM.release();
    }
  }

  /** Lets all users traverse a test directory, but not list it. */
  public static Path open(Path directory) {
    try {
      Files.setAttribute(directory, "unix:mode", 0711);
      return directory;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
