package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;

/**
 * An ssh session that runs {@code there.sh} and sends it instructions. The session uses the user's
 * own ssh configuration, agent and known hosts. All steps share one connection, so a password is
 * entered only once.
 */
final class SshLogin implements AutoCloseable {
  private static final String START_MARKER = "mosey-add 1";
  private static final String SUDO_MARKER = "mosey-sudo 1";

  /** Added to the node's timeout, to cover installing and stopping on a slow machine. */
  private static final Duration TIMEOUT_MARGIN = Duration.ofMinutes(10);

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
   * @param shell the command that runs its last argument in a shell on the machine
   * @param environment the caller's environment
   * @param terminal receives ssh's messages during an interactive login; null disables prompts
   */
  SshLogin(List<String> shell, Map<String, String> environment, byte[] script, PrintStream terminal)
      throws IOException {
    List<String> command = new ArrayList<>(shell);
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

  /**
   * Waits until the remote script has started. Returns false if ssh exits or times out first.
   *
   * @param sudoPassword given the number of failed attempts, returns a password, or "" to give up
   */
  boolean awaitLogin(IntFunction<String> sudoPassword) {
    // An interactive login is limited only by the server's own timeout.
    String line = terminal == null ? nextLine(PROBE_TIMEOUT) : nextLine(null);
    int attempts = 0;
    // A shell's startup file may print text without a final newline.
    while (line != null && !line.endsWith(START_MARKER)) {
      if (line.endsWith(SUDO_MARKER)) {
        send((sudoPassword.apply(attempts++) + "\n").getBytes(StandardCharsets.UTF_8));
      } else {
        addDiagnostic(line);
      }
      line = nextLine(PROBE_TIMEOUT);
    }
    terminal = null;
    return line != null;
  }

  /** Reads the facts that the remote script reports. */
  RemoteMachine readFacts() {
    Map<String, String> facts = new HashMap<>();
    String line = nextLine(PROBE_TIMEOUT);
    while (line != null && !line.startsWith("end ")) {
      parseFact(facts, line);
      line = nextLine(PROBE_TIMEOUT);
    }
    if (line == null) {
      throw connectionLost();
    }
    return new RemoteMachine(Map.copyOf(facts));
  }

  /**
   * The input of the script's {@code main}.
   *
   * @param installation the installation to copy first, or null
   */
  record Instructions(
      String action,
      Installation installation,
      List<String> arguments,
      String invitation,
      String dataDirectory) {
    static Instructions of(String action, Installation installation, String... arguments) {
      return new Instructions(action, installation, List.of(arguments), "", "");
    }
  }

  /** Ends the script without a change. */
  void stop() {
    send("stop\n".getBytes(StandardCharsets.UTF_8));
  }

  /** Runs instructions that copy no installation, and returns the script's answer. */
  String execute(Instructions instructions, double timeoutSeconds) {
    return execute(instructions, timeoutSeconds, /* progress= */ null).text("answer");
  }

  /** Runs the instructions and returns everything that the script reports. */
  RemoteMachine execute(Instructions instructions, double timeoutSeconds, CopyProgress progress) {
    Installation installation = instructions.installation();
    send(
        String.join(
                "\n",
                instructions.action(),
                installation == null
                    ? "-"
                    : "mosey-" + installation.version() + "-" + installation.build(),
                String.join(" ", instructions.arguments()),
                instructions.invitation(),
                instructions.dataDirectory(),
                "")
            .getBytes(StandardCharsets.UTF_8));
    if (installation != null) {
      sendInstallation(installation, progress);
    }
    RemoteMachine response = awaitResponse(TIMEOUT_MARGIN.plusSeconds((long) timeoutSeconds));
    if (!response.text("failed").isEmpty()) {
      throw Failure.refused(response.text("failed"), /* hint= */ null);
    }
    if (response.text("answer").isEmpty()) {
      throw connectionLost();
    }
    return response;
  }

  private Failure connectionLost() {
    close();
    List<String> diagnostics = diagnostics();
    return Failure.refused(
        "ssh connection lost" + (diagnostics.isEmpty() ? "" : ": " + diagnostics.getLast()),
        "run the command again");
  }

  private static void parseFact(Map<String, String> facts, String line) {
    int space = line.indexOf(' ');
    if (space > 0) {
      facts.put(line.substring(0, space), line.substring(space + 1));
    }
  }

  /** Writes to the remote script. A closed connection is detected when the response is read. */
  private void send(byte[] text) {
    try {
      stdin.write(text);
      stdin.flush();
    } catch (IOException e) {
      // The reason appears in the response or in the diagnostics.
    }
  }

  private void sendInstallation(Installation installation, CopyProgress progress) {
    try {
      installation.copyTo(stdin, progress);
    } catch (IOException e) {
      // The reason appears in the response or in the diagnostics.
    }
  }

  /**
   * Closes the script's input and reads its response, which has the key {@code answer} or {@code
   * failed}, or neither if the connection was lost.
   */
  private RemoteMachine awaitResponse(Duration timeout) {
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
