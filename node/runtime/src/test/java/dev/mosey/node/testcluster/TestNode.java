package dev.mosey.node.testcluster;

import dev.mosey.machines.Testbed;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One daemon process of a test cluster, which can be killed, stopped and restarted. */
public final class TestNode {
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final Pattern MEMBERSHIP =
      Pattern.compile("event=membership members=\\[(.*?)] unreachable=\\[(.*?)]");
  private static final int TAIL_LINES = 60;

  private final String name;
  private final Testbed testbed;
  private final Path directory;
  private final Path keyDirectory;
  private final List<String> arguments = new ArrayList<>();
  private final Map<String, String> environment = new TreeMap<>();
  private final List<String> jvmOptions = new ArrayList<>();
  private final Set<String> submittedIds = ConcurrentHashMap.newKeySet();
  private Process process;
  private long sessionLogOffset;

  TestNode(String name, Testbed testbed, Path keyDirectory) {
    this.name = name;
    this.testbed = testbed;
    this.directory = testbed.directory().resolve(name);
    this.keyDirectory = keyDirectory;
  }

  public String name() {
    return name;
  }

  /** Returns the HOST:PORT that other nodes connect to. */
  public String address() {
    return testbed.address(name);
  }

  /** Returns an HTTP client for this node. */
  public TestHttp http() {
    return new TestHttp(testbed.url(name), keyDirectory);
  }

  /** Returns a job client that sends its requests to this node. */
  public TestJobs jobs() {
    return new TestJobs(this);
  }

  /** Returns the ids of the jobs submitted to this node through {@link TestJobs#submit}. */
  Set<String> submittedIds() {
    return submittedIds;
  }

  /** Returns the directory that holds the node's data and log. */
  public Path directory() {
    return directory;
  }

  public long pid() {
    return process.pid();
  }

  /** Adds daemon arguments, effective from the next start. */
  public TestNode argument(String... values) {
    arguments.addAll(List.of(values));
    return this;
  }

  /** Sets a configuration key relative to {@code mosd}, effective from the next start. */
  public TestNode set(String key, String value) {
    environment.put(
        "MOSD_" + key.replace('.', '_').replace('-', '_').toUpperCase(java.util.Locale.ROOT),
        value);
    return this;
  }

  /** Adds a JVM option, effective from the next start. */
  public TestNode jvmOption(String option) {
    jvmOptions.add(option);
    return this;
  }

  /** Starts the daemon without waiting for it. The node must not be running. */
  public TestNode start() {
    List<String> command = new ArrayList<>(testbed.commandPrefix(name));
    command.addAll(TestJvm.get().command(jvmOptions));
    command.addAll(testbed.daemonOptions(name));
    command.addAll(List.of("--data", directory.resolve("data").toString()));
    command.addAll(List.of("--key-dir", keyDirectory.toString()));
    command.addAll(arguments);
    try {
      Files.createDirectories(directory);
      sessionLogOffset = Files.exists(logFile()) ? Files.size(logFile()) : 0;
      ProcessBuilder builder =
          new ProcessBuilder(command)
              .directory(directory.toFile())
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.appendTo(logFile().toFile()));
      builder.environment().put("HOME", directory.toString());
      builder.environment().put("ROCKSDB_MUSL_LIBC", "false"); // as bin/launch does
      builder.environment().putAll(environment);
      process = builder.start();
      process.getOutputStream().close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return this;
  }

  /** Sends SIGKILL to the daemon and waits for it to exit. */
  public void kill9() {
    if (process != null) {
      TestJvm.killAndWait(process);
    }
  }

  /** Sends SIGKILL to the keeper and leaves the daemon running. */
  public void killKeeper9() {
    List<ProcessHandle> keepers =
        process
            .children()
            .filter(child -> child.info().command().orElse("").endsWith("mosd-keeper"))
            .toList();
    if (keepers.isEmpty()) {
      throw new AssertionError(name + " has no keeper");
    }
    keepers.forEach(ProcessHandle::destroyForcibly);
  }

  /** Stops the daemon. The keeper and the workloads keep running. */
  public void sigstop() {
    TestJvm.signal("STOP", pid());
  }

  /** Resumes a stopped daemon. */
  public void sigcont() {
    TestJvm.signal("CONT", pid());
  }

  /** Sends SIGTERM without waiting. */
  public void terminate() {
    TestJvm.signal("TERM", pid());
  }

  /** Sends SIGINT without waiting. */
  public void interrupt() {
    TestJvm.signal("INT", pid());
  }

  /** Kills the daemon if it is running, and starts it again. */
  public TestNode restart() {
    kill9();
    return start();
  }

  /** True if the node has been started at least once. */
  boolean wasStarted() {
    return process != null;
  }

  public boolean isAlive() {
    return process != null && process.isAlive();
  }

  /** Waits for the daemon to exit and returns its exit code. */
  public int awaitExit() {
    Await.until(TIMEOUT, name + " exits", () -> !isAlive(), this::tail);
    return process.exitValue();
  }

  /** Waits until the current session logs that the node is up. */
  public TestNode awaitUp() {
    return awaitLine("mosd: " + name + " is up in a cluster of ");
  }

  /**
   * Waits until the node logs the text and then comes up again, as a new daemon in the same
   * process.
   */
  public TestNode awaitUpAfter(String text) {
    awaitLine(text);
    String consumedLog = sessionLog().substring(0, sessionLog().indexOf(text) + text.length());
    sessionLogOffset += consumedLog.getBytes(StandardCharsets.UTF_8).length;
    return awaitUp();
  }

  /** Waits until the current session's log contains the text. */
  public TestNode awaitLine(String text) {
    Await.until(
        TIMEOUT,
        name + " logs '" + text + "'",
        () -> {
          if (sessionLog().contains(text)) {
            return true;
          }
          if (!isAlive()) {
            throw new AssertionError(name + " exited before logging '" + text + "':\n" + tail());
          }
          return false;
        },
        this::tail);
    return this;
  }

  /** Waits until the reachable members are exactly the named nodes. */
  public TestNode awaitMembers(Set<String> names) {
    Await.until(
        TIMEOUT,
        name + " sees " + names,
        () -> reachableMembers().equals(new TreeSet<>(names)),
        () -> String.valueOf(reachableMembers()));
    return this;
  }

  /** Returns the reachable members, as last logged in the current session. */
  public Set<String> reachableMembers() {
    Set<String> names = members();
    names.removeAll(lastLoggedNames(2));
    return names;
  }

  /** Returns all members, including unreachable ones, as last logged in the current session. */
  public Set<String> members() {
    return lastLoggedNames(1);
  }

  private Set<String> lastLoggedNames(int group) {
    Set<String> names = new TreeSet<>();
    Matcher matcher = MEMBERSHIP.matcher(sessionLog());
    while (matcher.find()) {
      names.clear();
      names.addAll(parseNames(matcher.group(group)));
    }
    return names;
  }

  private static List<String> parseNames(String list) {
    return list.isBlank() ? List.of() : List.of(list.split(", "));
  }

  /** Returns the stdout and stderr of the current session. */
  public String sessionLog() {
    try {
      byte[] bytes = Files.readAllBytes(logFile());
      int offset = (int) Math.min(sessionLogOffset, bytes.length);
      return new String(bytes, offset, bytes.length - offset, StandardCharsets.UTF_8);
    } catch (IOException e) {
      return "";
    }
  }

  /** Returns the last lines of the current session's log. */
  public String tail() {
    List<String> lines = sessionLog().lines().toList();
    return String.join("\n", lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size()));
  }

  private Path logFile() {
    return directory.resolve("log");
  }
}
