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
  private static final String BEGINS = "mosey-add 1";

  /** Only the last diagnostic lines are kept; earlier ones may be a login banner. */
  private static final int LINES_MOST = 50;

  private static final int LINE_MOST = 1 << 16;
  private static final Duration TO_LOOK = Duration.ofSeconds(60);
  private static final int END_SECONDS = 5;

  private final Process ssh;
  private final InputStream out;
  private final OutputStream in;
  private final Thread listener;
  private final List<String> said = Collections.synchronizedList(new ArrayList<>());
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
      SshDestination to,
      byte[] script,
      PrintStream terminal)
      throws IOException {
    List<String> words = new ArrayList<>(List.of(program.toString(), "-T", "-a", "-x"));
    for (String option :
        List.of(
            "BatchMode=" + (terminal == null ? "yes" : "no"),
            "ConnectTimeout=15",
            "ServerAliveInterval=15",
            "ServerAliveCountMax=4",
            "LogLevel=ERROR",
            "ClearAllForwardings=yes",
            "RemoteCommand=none")) {
      words.addAll(List.of("-o", option));
    }
    words.addAll(to.words());
    // dd reads the script from standard input byte by byte, which leaves the remaining input for
    // the script. The quoting works in any login shell.
    words.add("exec sh -c 'eval \"$(dd bs=1 count=%d 2>/dev/null)\"'".formatted(script.length));
    ProcessBuilder builder = new ProcessBuilder(words);
    builder.environment().clear();
    builder.environment().putAll(environment);
    builder.environment().put("LC_ALL", "C");
    this.terminal = terminal;
    this.ssh = builder.start();
    this.out = new BufferedInputStream(ssh.getInputStream());
    this.in = ssh.getOutputStream();
    this.listener = Thread.ofVirtual().start(this::listen);
    tell(script);
  }

  /** Collects ssh's standard error, and echoes it to the terminal during an interactive login. */
  private void listen() {
    try (InputStream err = new BufferedInputStream(ssh.getErrorStream())) {
      for (String line = line(err); line != null; line = line(err)) {
        remember(line);
        PrintStream shown = terminal;
        if (shown != null) {
          shown.println(line);
          shown.flush();
        }
      }
    } catch (IOException ended) {
      // ssh has exited, so there is no more output.
    }
  }

  private void remember(String line) {
    synchronized (said) {
      if (!line.isBlank()) {
        said.add(line);
      }
      if (said.size() > LINES_MOST) {
        said.removeFirst();
      }
    }
  }

  /** Waits until the remote script has started. Returns false if ssh exits or times out first. */
  boolean isIn() {
    // An interactive login is limited only by the server's own timeout.
    String line = terminal == null ? next(TO_LOOK) : next(null);
    while (line != null && !line.equals(BEGINS)) {
      remember(line);
      line = next(TO_LOOK);
    }
    terminal = null;
    return line != null;
  }

  /** Reads the facts that the remote script reports. They are empty if the connection was lost. */
  RemoteMachine there() {
    Map<String, String> facts = new HashMap<>();
    String line = next(TO_LOOK);
    while (line != null && !line.startsWith("end ")) {
      put(facts, line);
      line = next(TO_LOOK);
    }
    return new RemoteMachine(line == null ? Map.of() : Map.copyOf(facts));
  }

  private static void put(Map<String, String> facts, String line) {
    int space = line.indexOf(' ');
    if (space > 0) {
      facts.put(line.substring(0, space), line.substring(space + 1));
    }
  }

  /** Writes to the remote script. A closed connection is detected when the response is read. */
  void tell(byte[] text) {
    try {
      in.write(text);
      in.flush();
    } catch (IOException ended) {
      // The reason appears in the response or in the diagnostics.
    }
  }

  void copy(Installation installation) {
    try {
      installation.copyTo(in);
    } catch (IOException ended) {
      // The reason appears in the response or in the diagnostics.
    }
  }

  /**
   * Closes the script's input and reads its response, which has the key {@code answer} or {@code
   * failed}, or neither if the connection was lost.
   */
  RemoteMachine answer(Duration most) {
    try {
      in.close();
    } catch (IOException ended) {
      // The reason appears in the response or in the diagnostics.
    }
    Map<String, String> facts = new HashMap<>();
    String line = next(most);
    while (line != null) {
      put(facts, line);
      line = facts.containsKey("answer") || facts.containsKey("failed") ? null : next(most);
    }
    return new RemoteMachine(Map.copyOf(facts));
  }

  /**
   * Returns the messages of ssh and of the remote login. Waits briefly for ssh to exit, so that
   * they are complete.
   */
  List<String> said() {
    try {
      if (ssh.waitFor(END_SECONDS, TimeUnit.SECONDS)) {
        listener.join(Duration.ofSeconds(END_SECONDS));
      }
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
    }
    synchronized (said) {
      return List.copyOf(said);
    }
  }

  /**
   * Returns the script's next line, or null at the end of input. If the timeout expires, kills ssh
   * and returns null. A null timeout waits indefinitely.
   */
  private String next(Duration most) {
    if (most == null) {
      return nextOrNull();
    }
    Executor later = CompletableFuture.delayedExecutor(most.toMillis(), TimeUnit.MILLISECONDS);
    CompletableFuture<Void> end =
        CompletableFuture.runAsync(
            () -> {
              remember("no response within " + most.toSeconds() + " s");
              ssh.destroy();
            },
            later);
    try {
      return nextOrNull();
    } finally {
      end.cancel(false);
    }
  }

  private String nextOrNull() {
    try {
      return line(out);
    } catch (IOException ended) {
      return null;
    }
  }

  /**
   * Reads a line without its terminator, truncating very long lines. Returns null at the end of
   * input.
   */
  private static String line(InputStream from) throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    int next = from.read();
    if (next < 0) {
      return null;
    }
    while (next >= 0 && next != '\n') {
      if (next != '\r' && line.size() < LINE_MOST) {
        line.write(next);
      }
      next = from.read();
    }
    return line.toString(StandardCharsets.UTF_8);
  }

  @Override
  public void close() {
    ssh.destroy();
  }
}
