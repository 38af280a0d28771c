package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.CleanUp;
import dev.mosey.machines.SystemCommands;
import dev.mosey.machines.Testbed;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Runs the built distribution with its key, data and logs in a temporary directory, which isolates
 * a test from the developer's own nodes. {@link #close()} kills every process that the test
 * started.
 */
final class Installation implements AutoCloseable {
  /**
   * A script that counts to $1, one step every 10 ms, and waits at 100 until the file $2 exists. On
   * SIGTERM it writes a checkpoint and exits with 85.
   */
  static final String COUNTER_SCRIPT =
      """
      i=0
      [ ! -f "$MOSEY_CHECKPOINT_DIR/i" ] || read -r i <"$MOSEY_CHECKPOINT_DIR/i"
      trap 'echo $i >"$MOSEY_CHECKPOINT_DIR/i"; exit 85' TERM
      while [ "$i" -lt "$1" ]; do
        [ "$i" -lt 100 ] || until [ -e "$2" ]; do sleep 0.01; done
        echo $((i=i+1)); sleep 0.01
      done
      """;

  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final long POLL_MILLIS_MIN = 20;

  /** Polling backs off to this interval so that it does not starve the processes under test. */
  private static final long POLL_MILLIS_MAX = 250;

  /**
   * The resource lock for test classes that use {@link #shared()}. They run one at a time, because
   * each relies on the job alias "last" and on having all slots.
   */
  static final String SHARED_CLUSTER_LOCK = "the shared cluster";

  /**
   * The resource lock for test classes that add users or mount over /etc/passwd. Linux removes such
   * a mount when the file is replaced.
   */
  static final String USERS_LOCK = "the users of this machine";

  static final Path DISTRIBUTION = Path.of(System.getProperty("mosey.root"), "deploy/target/mosey");

  private static Installation shared;
  private final Testbed testbed;
  private final CleanUp cleanUp;

  private final Path root = Path.of(System.getProperty("mosey.root"));

  /** The directory that holds the nodes' files. */
  private final Path nodesDirectory;

  private final Path home;
  private final Map<String, String> environment;

  /** Prepares this machine for a test that starts its nodes itself. */
  Installation() {
    this(new Testbed(DISTRIBUTION, List.of(), Testbed.Option.ONE_MACHINE));
  }

  /** Takes over a testbed, and closes it with this installation. */
  Installation(Testbed testbed) {
    this.testbed = testbed;
    home = testbed.directory();
    nodesDirectory = home;
    environment = testbed.environment();
    cleanUp = new CleanUp(this::killProcesses);
    environment.put("PATH", binDirectory() + ":" + System.getenv("PATH"));
    // Shortens the wait until the cluster removes a killed node.
    environment.put("MOSD_CLUSTER_STABLE_AFTER", "3s");
    // Calibration costs one CPU second per node, and no test here needs the result.
    environment.put("MOSD_LOAD_CALIBRATION_DELAY", "1h");

    environment.put("COLUMNS", "100");
    environment.put("NO_COLOR", "1");
  }

  /**
   * Creates an installation that has its own working directory but uses the nodes of {@code other}.
   */
  private Installation(Installation other) {
    try {
      nodesDirectory = other.nodesDirectory;
      home = Files.createTempDirectory(nodesDirectory, "user-");
      testbed = other.testbed;
      cleanUp = new CleanUp(this::killProcesses);
      environment = new TreeMap<>(other.environment);
      environment.put("TEST_FOLDER", home.toString()); // lets close() find the test's processes
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Returns a handle to the README's trial cluster, with its tunes, for test classes that neither
   * stop nor reconfigure nodes. The first call starts the nodes, which run until this JVM exits.
   * {@link #close()} terminates only the caller's jobs and processes.
   */
  static synchronized Installation shared() {
    if (shared == null) {
      Installation cluster = new Installation();

      cluster.run("mosixd", "start", "--local", "3").ok();
      cluster.await(
          "three nodes to accept guests",
          () -> cluster.json("mosctl", "status").path("items").toString(),
          nodes -> nodes.split("\"mode\":\"open\"").length == 4);
      cluster.run("tune", "--recommended", "--set", "system=host").ok();
      shared = cluster;
    }
    return new Installation(shared);
  }

  /** The exit status and output of a command. */
  record CommandResult(int status, String out, String err) {
    CommandResult ok() {
      assertThat(status).as("exit status; stderr: %s stdout: %s", err, out).isZero();
      return this;
    }

    /** Returns stdout without leading and trailing whitespace. */
    String line() {
      return out.strip();
    }
  }

  /**
   * Returns a script for array tasks that holds its slot until {@code hosts} different hosts have
   * run a task.
   */
  static String hostBarrierScript(int hosts) {
    return "met=met-${MOSEY_ID%.*}; touch $met-$MOSEY_HOST; until set -- $met-*; [ $# -ge "
        + hosts
        + " ]; do sleep 0.1; done";
  }

  /** Returns the output of {@link #COUNTER_SCRIPT} for the given count. */
  static String counterOutput(int count) {
    return IntStream.rangeClosed(1, count).mapToObj(i -> i + "\n").collect(Collectors.joining());
  }

  /** Returns the directory for the test's own files. */
  Path folder() {
    return home;
  }

  Path binDirectory() {
    return DISTRIBUTION.resolve("bin");
  }

  Path root() {
    return root;
  }

  Map<String, String> environment() {
    return environment;
  }

  /** Runs a command as a user would, with empty stdin. */
  CommandResult run(String... command) {
    return run(TIMEOUT, command);
  }

  /** Runs a command with empty stdin and the given timeout. */
  CommandResult run(Duration timeout, String... command) {
    List<String> arguments = new ArrayList<>(List.of(command));
    if (Files.exists(binDirectory().resolve(command[0]))) {
      arguments.set(0, binDirectory().resolve(command[0]).toString());
    }
    try {
      Path out = Files.createTempFile(home, "out", "");
      Path err = Files.createTempFile(home, "err", "");
      ProcessBuilder builder =
          new ProcessBuilder(arguments)
              .directory(home.toFile())
              .redirectInput(Path.of("/dev/null").toFile())
              .redirectOutput(out.toFile())
              .redirectError(err.toFile());
      builder.environment().putAll(environment);
      Process process = builder.start();
      if (!process.waitFor(timeout.toSeconds(), TimeUnit.SECONDS)) {
        // SIGTERM lets the command stop the daemons that it has started.
        process.destroy();
        if (!process.waitFor(1, TimeUnit.MINUTES)) {
          process.destroyForcibly();
        }
        throw new AssertionError(
            String.join(" ", command)
                + " did not exit within "
                + timeout
                + "; output: "
                + Files.readString(out)
                + Files.readString(err));
      }
      return new CommandResult(process.exitValue(), read(out), read(err));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    }
  }

  /** Runs a command with {@code -o json} and parses the one value that it prints. */
  JsonNode json(String... command) {
    String[] arguments = java.util.Arrays.copyOf(command, command.length + 2);
    arguments[command.length] = "-o";
    arguments[command.length + 1] = "json";
    CommandResult result = run(arguments).ok();
    try {
      return Json.MAPPER.readTree(result.out());
    } catch (IOException e) {
      throw new AssertionError(
          String.join(" ", arguments) + " printed no JSON: " + result.out(), e);
    }
  }

  /** Polls until the condition holds. On timeout, fails with the last value and the node logs. */
  <T> T await(String description, Supplier<T> probe, java.util.function.Predicate<T> condition) {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    long pollMillis = POLL_MILLIS_MIN;
    while (true) {
      T value = probe.get();
      if (condition.test(value)) {
        return value;
      }
      if (System.nanoTime() > deadline) {
        throw new AssertionError(
            "waited " + TIMEOUT + " for " + description + "; last value: " + value + "\n" + logs());
      }
      pause(pollMillis);
      pollMillis = Math.min(POLL_MILLIS_MAX, pollMillis + pollMillis / 2);
    }
  }

  private static void pause(long millis) {
    try {
      // sleeps because busy polling would starve the processes under test
      Thread.sleep(millis);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    }
  }

  String state(String id) {
    return json("mosq", "show", id).path("state").asText();
  }

  /** Returns the daemon process of a node in this installation. */
  ProcessHandle daemon(String node) {
    return ProcessHandle.of(readRunFile(node).path("pid").asLong())
        .orElseThrow(() -> new AssertionError(node + " has no run file with a running process"));
  }

  /** Returns the HTTP API URL of a node in this installation. */
  String url(String node) {
    return readRunFile(node).path("url").asText();
  }

  private JsonNode readRunFile(String node) {
    try {
      Path file = find(node + ".json").orElseThrow(() -> new AssertionError("no " + node));
      return Json.MAPPER.readTree(file.toFile());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Kills a node's daemon with SIGKILL and waits for it to exit. */
  void kill9(String node) {
    ProcessHandle daemon = daemon(node);
    daemon.destroyForcibly();
    daemon.onExit().join();
  }

  private Optional<Path> find(String name) {
    return filesBelow(nodesDirectory).filter(file -> file.endsWith(name)).findFirst();
  }

  /**
   * Lists files recursively. Unlike {@link Files#walk}, tolerates concurrent renames and deletions
   * by running nodes.
   */
  static Stream<Path> filesBelow(Path path) {
    if (!Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
      return Stream.of(path).filter(Files::isRegularFile);
    }
    try (Stream<Path> entries = Files.list(path)) {
      return entries.toList().stream().flatMap(Installation::filesBelow);
    } catch (NoSuchFileException ignored) {
      return Stream.empty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the last lines of each node log, for failure messages. */
  String logs() {
    StringBuilder text = new StringBuilder();
    try (Stream<Path> files = filesBelow(nodesDirectory)) {
      for (Path log :
          files
              .filter(file -> file.toString().endsWith(".log") && file.toFile().isFile())
              // Numbered logs are binary files of a database, including the browser's.
              .filter(file -> !file.getFileName().toString().matches("\\d+\\.log"))
              .filter(file -> !file.endsWith("chrome_debug.log"))
              .sorted()
              .toList()) {
        List<String> lines = Files.readAllLines(log, StandardCharsets.ISO_8859_1);
        if (!lines.isEmpty()) {
          text.append("--- ").append(log.getFileName()).append('\n');
          lines
              .subList(Math.max(0, lines.size() - 30), lines.size())
              .forEach(line -> text.append(line).append('\n'));
        }
      }
    } catch (IOException | UncheckedIOException e) {
      text.append("logs unreadable: ").append(e.getMessage());
    }
    return text.toString();
  }

  private static String read(Path file) throws IOException {
    return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
  }

  /**
   * Kills all processes immediately, because a graceful shutdown takes seconds and no test checks
   * its result here.
   */
  @Override
  public void close() {
    if (!nodesDirectory.equals(home)) {
      run("mosq", "cancel", "all");
    }
    cleanUp.close();
    if (nodesDirectory.equals(home)) {
      testbed.close();
    } else {
      SystemCommands.run("rm", "-rf", home.toString());
    }
  }

  /** Kills the nodes, tasks and tools, whose environment mentions this installation's directory. */
  private void killProcesses() {
    SystemCommands.killAll(
        process -> SystemCommands.environmentOf(process).contains(home.toString()));
  }
}
