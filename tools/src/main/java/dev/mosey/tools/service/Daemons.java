package dev.mosey.tools.service;

import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.CallerKeys;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Starts, awaits and stops mosd processes. */
final class Daemons {

  private static final long LOG_BYTES_MOST = 10L << 20;
  private static final long LOOK_AGAIN_MILLIS = 50;
  private static final long END_NANOS = 15_000_000_000L;
  private static final long LEAVES_NANOS = 3_000_000_000L;

  private final CommandContext run;
  private final LocalNodeSettings nodes;
  private final boolean joins;

  Daemons(CommandContext run, LocalNodeSettings nodes) {
    this.run = run;
    this.joins = run.in().command().name().equals("join");
    this.nodes = nodes;
  }

  /** A daemon that this or an earlier command has started, and that may not be ready yet. */
  record Started(String name, ProcessHandle process) {}

  /**
   * Returns the running node with this name, or null if there is none or its daemon is restarting.
   */
  RunNote running(String name) {
    for (RunNote note : run.keys().running()) {
      if (note.name().equals(name) && note.alive() && !isBeingReplaced(note)) {
        return note;
      }
    }
    return null;
  }

  /**
   * Returns the modification time of a node's run file, which distinguishes successive daemons; ""
   * if there is no file.
   */
  String noteOf(String name) {
    try {
      Path note = run.keys().directory().run().resolve(name + ".json");
      return Files.getLastModifiedTime(note).toString();
    } catch (IOException none) {
      return "";
    }
  }

  /**
   * Returns the process that was last started under this name, or null if it has exited. It may not
   * be ready yet.
   */
  RunNote starting(String name) {
    try {
      RunNote note = CallerKeys.note(Files.readString(nodes.started(name)));
      return note != null && note.alive() ? note : null;
    } catch (IOException neverStarted) {
      return null;
    }
  }

  /**
   * Starts a daemon in the background, in its own session so that closing the terminal does not
   * kill it.
   */
  Started start(LocalNodeSettings.Recorded node) {
    Path log = nodes.log(node.name());
    List<String> command = new ArrayList<>();
    Path setsid = onPath("setsid", run.caller().variable("PATH"), null);
    if (setsid != null) {
      command.add(setsid.toString());
    }
    command.add(mosd().toString());
    command.addAll(node.arguments());
    command.addAll(List.of("--key-dir", run.keys().directory().path().toString()));
    try {
      Files.createDirectories(log.getParent());
      if (Files.exists(log) && Files.size(log) > LOG_BYTES_MOST) {
        Files.move(
            log, log.resolveSibling(log.getFileName() + ".1"), StandardCopyOption.REPLACE_EXISTING);
      }
      ProcessBuilder builder = new ProcessBuilder(command);
      builder.environment().clear();
      builder.environment().putAll(run.caller().environment());
      // The daemon's working directory differs from the caller's.
      builder
          .environment()
          .computeIfPresent(
              "MOSD_CONFIG",
              (name, file) -> file.isEmpty() ? file : run.caller().file(file).toString());
      builder.directory(log.getParent().toFile());
      builder.redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")));
      builder.redirectErrorStream(true);
      builder.redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
      long logFrom = Files.exists(log) ? Files.size(log) : 0;
      Process process = builder.start();
      remember(node.name(), process.toHandle(), logFrom);
      return new Started(node.name(), process.toHandle());
    } catch (IOException failed) {
      throw Failure.refused("cannot start " + node.name() + ": " + failed.getMessage(), null);
    }
  }

  private void remember(String name, ProcessHandle process, long logFrom) throws IOException {
    long startedAt = process.info().startInstant().map(Instant::toEpochMilli).orElse(0L);
    JsonValue.Members note = new JsonValue.Members().put("name", name).put("pid", process.pid());
    note.put("started_at_millis", startedAt).put("boot_id", CallerKeys.bootId()).put("url", "");
    note.put("log_from", logFrom);
    Files.writeString(nodes.started(name), note + "\n");
  }

  private Path mosd() {
    String home = System.getProperty("mosey.home");
    String named = run.caller().variable("MOSEY_MOSD");
    Path own = home == null ? null : Path.of(home, "bin", "mosd");
    Path called = onPath("mosd", run.caller().variable("PATH"), own);
    Path found = named != null ? Path.of(named) : called != null ? called : own;
    if (found == null || !Files.isExecutable(found)) {
      throw Failure.refused(
          "cannot find mosd" + (found == null ? " on the PATH" : " at " + found),
          "set MOSEY_MOSD to the path of mosd");
    }
    return found;
  }

  /**
   * Finds a program on a search path. Symbolic links are not resolved, so that a restart picks up
   * an upgraded version.
   *
   * @param path colon-separated directories; relative ones are skipped because the daemon has a
   *     different working directory
   * @param own the file that the result must refer to, or null for any
   * @return null if the program is not found
   */
  static Path onPath(String program, String path, Path own) {
    for (String folder : path == null ? new String[0] : path.split(":")) {
      Path file = Path.of(folder, program);
      if (file.isAbsolute() && Files.isExecutable(file) && (own == null || isSame(file, own))) {
        return file;
      }
    }
    return null;
  }

  private static boolean isSame(Path file, Path other) {
    try {
      return Files.isSameFile(file, other);
    } catch (IOException gone) {
      return false;
    }
  }

  /**
   * Waits until the daemon is ready.
   *
   * @param deadline a {@link System#nanoTime} value
   */
  RunNote awaitReady(Started started, long deadline) {
    while (true) {
      RunNote note = running(started.name());
      if (note != null && ready(note)) {
        return note;
      }
      if (!started.process().isAlive()) {
        DaemonError error = lastError(started.name());
        throw Failure.refused(
            started.name() + " did not start" + (error == null ? "" : ": " + error.message()),
            hint(started.name(), error));
      }
      if (System.nanoTime() > deadline || joins && isRejected(started.name())) {
        throw late(started.name());
      }
      pause();
    }
  }

  /**
   * Explains why a node is not ready. To prevent split brain, a former cluster member waits for a
   * quorum. If most local nodes are running, the daemon's log may give another reason.
   */
  private Failure late(String name) {
    DaemonError obstacle = joinObstacle(name);
    List<String> down =
        nodes.all().stream()
            .map(LocalNodeSettings.Recorded::name)
            .filter(other -> running(other) == null && starting(other) == null)
            .toList();
    if (2 * down.size() < nodes.all().size()) {
      return obstacle == null
          ? Failure.refused(
              name + " is not ready yet",
              "the node is still starting; see the log at " + nodes.log(name))
          : Failure.refused(obstacle.message(), hint(name, obstacle));
    }
    return Failure.refused(
        name
            + " is not ready yet: waiting for a cluster quorum, but "
            + String.join(" and ", down)
            + (down.size() == 1 ? " is" : " are")
            + " down",
        "run 'mosixd start' to start all your nodes");
  }

  /**
   * Whether waiting longer for a join is pointless. The user has just named the cluster, so a
   * different key is the wrong key, and a blocked port stays blocked until it is reported.
   */
  private boolean isRejected(String name) {
    DaemonError obstacle = joinObstacle(name);
    return obstacle != null
        && (obstacle.cause() == Cause.WRONG_KEY || obstacle.cause() == Cause.PORT_BLOCKED);
  }

  /** Returns why a running daemon has not joined its cluster, or null if it has not reported it. */
  DaemonError joinObstacle(String name) {
    DaemonError error = lastError(name);
    return error == null || error.cause() == null ? null : error;
  }

  /** Returns the last error since the daemon was started, or null. */
  DaemonError lastError(String name) {
    try (InputStream log = Files.newInputStream(nodes.log(name))) {
      log.skipNBytes(logFrom(name));
      return DaemonError.last(new String(log.readAllBytes(), StandardCharsets.UTF_8));
    } catch (IOException noLog) {
      return null;
    }
  }

  private String hint(String name, DaemonError error) {
    return error == null || error.hint() == null
        ? "see the log at " + nodes.log(name)
        : error.hint();
  }

  private boolean ready(RunNote note) {
    try (Client client = Client.of(run.caller(), note.nearest(), run.keys())) {
      return client.askHere(Request.at("/ready")).ok();
    } catch (Failure notYet) {
      return false;
    }
  }

  /** Returns the offset in the log at which the node's latest start begins. */
  private long logFrom(String name) {
    try {
      return (long) JsonText.parse(Files.readString(nodes.started(name))).number("log_from");
    } catch (IOException | IllegalArgumentException unknown) {
      return 0;
    }
  }

  /** Returns whether a node sees all of the given nodes as up. */
  boolean knows(RunNote note, List<RunNote> others) {
    try (Client client = Client.of(run.caller(), note.nearest(), run.keys())) {
      JsonValue nodes = client.askHere(Request.get("/nodes?limit=500")).json();
      List<String> up =
          nodes.get("items").items().stream()
              .filter(node -> node.text("state", "").equals("up"))
              .map(node -> node.text("name"))
              .toList();
      return others.stream().map(RunNote::name).allMatch(up::contains);
    } catch (Failure notYet) {
      return notYet.exit() != Failure.UNREACHED;
    }
  }

  /** Sends SIGTERM, on which the node drains and exits. */
  void stop(RunNote note) {
    ProcessHandle.of(note.pid()).ifPresent(ProcessHandle::destroy);
  }

  /**
   * Asks a daemon to restart in place. A daemon that does not respond because it is already
   * restarting is not an error.
   *
   * @param host the new daemon's address, or null to keep the current one
   * @return whether the daemon has verified that its successor will accept the settings
   * @throws Failure if the request is rejected
   */
  boolean restart(RunNote note, String host) {
    try (Client client = Client.of(run.caller(), note.nearest(), run.keys())) {
      JsonValue.Members wish = new JsonValue.Members();
      if (host != null) {
        wish.put("host", host);
      }
      return client
          .askHere(Request.send("POST", "/nodes/" + note.name() + "/restart", wish))
          .json()
          .isTrue("checked");
    } catch (Failure unreached) {
      boolean answered = unreached.exit() != Failure.UNREACHED;
      if (answered || host != null || !comesToBeReplaced(note)) {
        throw unreached;
      }
      return false;
    }
  }

  /**
   * Waits briefly for signs of a restart, because a stopping daemon closes its connections just
   * before its port.
   */
  private static boolean comesToBeReplaced(RunNote note) {
    long deadline = System.nanoTime() + LEAVES_NANOS;
    while (!isBeingReplaced(note)) {
      if (!note.alive() || System.nanoTime() > deadline) {
        return false;
      }
      pause();
    }
    return true;
  }

  /** True if the process is alive but no longer listening. */
  private static boolean isBeingReplaced(RunNote note) {
    URI url = URI.create(note.nearest());
    return note.alive() && Ports.isFree(url.getPort(), url.getHost());
  }

  /** Waits for the daemon to exit. Returns false if the deadline passes first. */
  boolean awaitEnd(RunNote note, long deadline) {
    while (note.alive()) {
      if (System.nanoTime() > deadline) {
        return false;
      }
      pause();
    }
    return true;
  }

  /** Stops a daemon gracefully, and kills it if it does not exit in time. */
  void end(RunNote note) {
    stop(note);
    if (!awaitEnd(note, System.nanoTime() + END_NANOS)) {
      ProcessHandle.of(note.pid()).ifPresent(ProcessHandle::destroyForcibly);
      awaitEnd(note, System.nanoTime() + END_NANOS);
    }
  }

  static void pause() {
    try {
      // sleeps because the daemon is a separate process whose state must be polled
      Thread.sleep(LOOK_AGAIN_MILLIS);
    } catch (InterruptedException callerLeft) {
      throw Failure.refused("interrupted", null);
    }
  }
}
