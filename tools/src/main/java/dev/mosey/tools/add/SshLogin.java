package dev.mosey.tools.add;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * An ssh session that runs {@code there.sh} and sends it instructions. The session uses the user's
 * own ssh configuration, agent and known hosts. All steps share one connection, so a password is
 * entered only once.
 */
final class SshLogin implements AutoCloseable {
  private static final String START_MARKER = "mosey-add 1";

  /** Only the last diagnostic lines are kept; earlier ones may be a login banner. */
  private static final int DIAGNOSTIC_LINES_MAX = 50;

  private static final int LINE_BYTES_MAX = 1 << 16;
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(60);
  private static final int EXIT_TIMEOUT_SECONDS = 5;

  private final Process ssh;
  private final InputStream stdout;
  private final OutputStream stdin;
  private final Thread stderrReader;
  private final List<String> diagnosticLines = Collections.synchronizedList(new ArrayList<>());
  private volatile PrintStream terminal;

  /**
   * Starts ssh and sends the script.
   *
   * @param program the path of ssh
   * @param environment the caller's environment
   * @param terminal receives ssh's messages during an interactive login; null disables prompts
   */
  SshLogin(
      Path program,
      Map<String, String> environment,
      SshDestination destination,
      byte[] script,
      PrintStream terminal)
      throws IOException {
    List<String> command = new ArrayList<>(List.of(program.toString(), "-T", "-a", "-x"));
    for (String option :
        List.of(
            "BatchMode=" + (terminal == null ? "yes" : "no"),
            "ConnectTimeout=15",
            "ServerAliveInterval=15",
            "ServerAliveCountMax=4",
            "LogLevel=ERROR",
            "ClearAllForwardings=yes",
            "RemoteCommand=none")) {
      command.addAll(List.of("-o", option));
    }
    command.addAll(destination.sshArguments());
    // dd reads the script from standard input byte by byte, which leaves the remaining input for
    // the script. The quoting works in any login shell.
    command.add("exec sh -c 'eval \"$(dd bs=1 count=%d 2>/dev/null)\"'".formatted(script.length));
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().clear();
    builder.environment().putAll(environment);
    builder.environment().put("LC_ALL", "C");
    this.terminal = terminal;
    this.ssh = builder.start();
    this.stdout = new BufferedInputStream(ssh.getInputStream());
    this.stdin = ssh.getOutputStream();
    this.stderrReader = Thread.ofVirtual().start(this::readStderr);
    send(script);
  }

  /** Collects ssh's standard error, and echoes it to the terminal during an interactive login. */
  private void readStderr() {
    try (InputStream err = new BufferedInputStream(ssh.getErrorStream())) {
      for (String line = readLine(err); line != null; line = readLine(err)) {
        addDiagnostic(line);
        PrintStream echoStream = terminal;
        if (echoStream != null) {
          echoStream.println(line);
          echoStream.flush();
        }
      }
    } catch (IOException e) {
      // ssh has exited, so there is no more output.
    }
  }

  private void addDiagnostic(String line) {
    synchronized (diagnosticLines) {
      if (!line.isBlank()) {
        diagnosticLines.add(line);
      }
      if (diagnosticLines.size() > DIAGNOSTIC_LINES_MAX) {
        diagnosticLines.removeFirst();
      }
    }
  }

  /** Waits until the remote script has started. Returns false if ssh exits or times out first. */
  boolean awaitLogin() {
    // An interactive login is limited only by the server's own timeout.
    String line = terminal == null ? nextLine(PROBE_TIMEOUT) : nextLine(null);
    while (line != null && !line.equals(START_MARKER)) {
      addDiagnostic(line);
      line = nextLine(PROBE_TIMEOUT);
    }
    terminal = null;
    return line != null;
  }

  /** Reads the facts that the remote script reports. They are empty if the connection was lost. */
  RemoteMachine readFacts() {
    Map<String, String> facts = new HashMap<>();
    String line = nextLine(PROBE_TIMEOUT);
    while (line != null && !line.startsWith("end ")) {
      parseFact(facts, line);
      line = nextLine(PROBE_TIMEOUT);
    }
    return new RemoteMachine(line == null ? Map.of() : Map.copyOf(facts));
  }

  private static void parseFact(Map<String, String> facts, String line) {
    int space = line.indexOf(' ');
    if (space > 0) {
      facts.put(line.substring(0, space), line.substring(space + 1));
    }
  }

  /** Writes to the remote script. A closed connection is detected when the response is read. */
  void send(byte[] text) {
    try {
      stdin.write(text);
      stdin.flush();
    } catch (IOException e) {
      // The reason appears in the response or in the diagnostics.
    }
  }

  void sendInstallation(Installation installation) {
    try {
      installation.copyTo(stdin);
    } catch (IOException e) {
      // The reason appears in the response or in the diagnostics.
    }
  }

  /**
   * Closes the script's input and reads its response, which has the key {@code answer} or {@code
   * failed}, or neither if the connection was lost.
   */
  RemoteMachine awaitResponse(Duration timeout) {
    try {
      stdin.close();
    } catch (IOException e) {
      // The reason appears in the response or in the diagnostics.
    }
    Map<String, String> facts = new HashMap<>();
    String line = nextLine(timeout);
    while (line != null) {
      parseFact(facts, line);
      line = facts.containsKey("answer") || facts.containsKey("failed") ? null : nextLine(timeout);
    }
    return new RemoteMachine(Map.copyOf(facts));
  }

  /**
   * Returns the messages of ssh and of the remote login. Waits briefly for ssh to exit, so that
   * they are complete.
   */
  List<String> diagnostics() {
    try {
      if (ssh.waitFor(EXIT_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        stderrReader.join(Duration.ofSeconds(EXIT_TIMEOUT_SECONDS));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    synchronized (diagnosticLines) {
      return List.copyOf(diagnosticLines);
    }
  }

  /**
   * Returns the script's next line, or null at the end of input. If the timeout expires, kills ssh
   * and returns null. A null timeout waits indefinitely.
   */
  private String nextLine(Duration timeout) {
    if (timeout == null) {
      return nextLineOrNull();
    }
    Executor delayedExecutor =
        CompletableFuture.delayedExecutor(timeout.toMillis(), TimeUnit.MILLISECONDS);
    CompletableFuture<Void> watchdog =
        CompletableFuture.runAsync(
            () -> {
              addDiagnostic("no response within " + timeout.toSeconds() + " s");
              ssh.destroy();
            },
            delayedExecutor);
    try {
      return nextLineOrNull();
    } finally {
      watchdog.cancel(false);
    }
  }

  private String nextLineOrNull() {
    try {
      return readLine(stdout);
    } catch (IOException e) {
      return null;
    }
  }

  /**
   * Reads a line without its terminator, truncating very long lines. Returns null at the end of
   * input.
   */
  private static String readLine(InputStream stream) throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    int nextByte = stream.read();
    if (nextByte < 0) {
      return null;
    }
    while (nextByte >= 0 && nextByte != '\n') {
      if (nextByte != '\r' && line.size() < LINE_BYTES_MAX) {
        line.write(nextByte);
      }
      nextByte = stream.read();
    }
    return line.toString(StandardCharsets.UTF_8);
  }

  @Override
  public void close() {
    ssh.destroy();
  }
}
