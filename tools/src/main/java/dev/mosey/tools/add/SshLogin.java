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
 * One connection of the user's own ssh, with their settings, agent and known hosts, over which
 * {@code there.sh} is told what to do. So whoever has to type a password does it once.
 */
final class SshLogin implements AutoCloseable {
  private static final String BEGINS = "mosey-add 1";

  /** What was said last is what counts; more may be some account's greeting. */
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
   * Begins to log in.
   *
   * @param program ssh
   * @param environment of the caller
   * @param terminal takes what ssh says while it asks for a password; null: it asks for none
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
    // Reads the script from its own input, byte by byte, so that the rest is left to the script. No
    // shell that a user may have finds anything to change in this line.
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

  /** Keeps what ssh says, and shows it where somebody types a password. */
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
      // So has what it could say.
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

  /** Waits until it is in, or has ended. */
  boolean isIn() {
    // Whoever types has the time that the other side gives them.
    String line = terminal == null ? next(TO_LOOK) : next(null);
    while (line != null && !line.equals(BEGINS)) {
      remember(line);
      line = next(TO_LOOK);
    }
    terminal = null;
    return line != null;
  }

  /** What the machine says of itself. */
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

  /** Says something to the script; whether it still listens shows in its answer. */
  void tell(byte[] text) {
    try {
      in.write(text);
      in.flush();
    } catch (IOException ended) {
      // It has said why.
    }
  }

  /** Hands over the installation. */
  void copy(Installation installation) {
    try {
      installation.copyTo(in);
    } catch (IOException ended) {
      // The same.
    }
  }

  /** What came of it: {@code answer} or {@code failed}; neither when the connection was lost. */
  RemoteMachine answer(Duration most) {
    try {
      in.close();
    } catch (IOException ended) {
      // The same.
    }
    Map<String, String> facts = new HashMap<>();
    String line = next(most);
    while (line != null) {
      put(facts, line);
      line = facts.containsKey("answer") || facts.containsKey("failed") ? null : next(most);
    }
    return new RemoteMachine(Map.copyOf(facts));
  }

  /** What ssh has said, and whoever it met; all of it once that has ended. */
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

  /** The next line of the script; null when there is none, or none in time. */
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

  /** A line without its end, and no more of it than anybody needs. */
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
