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

  /** A daemon that was started, here or by an earlier command, and may not be ready yet. */
  record Started(String name, ProcessHandle process) {}

  /** The running node of this name; null also while its daemon is being replaced. */
  RunNote running(String name) {
    for (RunNote note : run.keys().running()) {
      if (note.name().equals(name) && note.alive() && !isBeingReplaced(note)) {
        return note;
      }
    }
    return null;
  }

  /**
   * Tells apart the notes that a node's daemons leave one after the other; "" where there is none.
   */
  String noteOf(String name) {
    try {
      Path note = run.keys().directory().run().resolve(name + ".json");
      return Files.getLastModifiedTime(note).toString();
    } catch (IOException none) {
      return "";
    }
  }

  /** The live process that was started last under this name and is not ready yet, or null. */
  RunNote starting(String name) {
    try {
      RunNote note = CallerKeys.note(Files.readString(nodes.started(name)));
      return note != null && note.alive() ? note : null;
    } catch (IOException neverStarted) {
      return null;
    }
  }

  /** Starts one in the background, in a session of its own, so that no terminal ends it. */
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
      // The daemon's own directory is another one than the caller's.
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
   * A program by the name that its user has for it. That may be a link, which leads to the next
   * version when a node is restarted.
   *
   * @param path folders; the relative ones are left out, as the daemon runs in another
   * @param own the file that it must be; null: any
   * @return null when there is none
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
   * Waits until it is ready.
   *
   * @param deadline by {@link System#nanoTime}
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
   * A node that was in a cluster waits for most of the others, so that there are never two. When
   * these are up it may have said itself what keeps it.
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

  /** Where the log of its last start begins. */
  private long logFrom(String name) {
    try {
      return (long) JsonText.parse(Files.readString(nodes.started(name))).number("log_from");
    } catch (IOException | IllegalArgumentException unknown) {
      return 0;
    }
  }

  /** Whether this node sees all of these up. */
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

  /** Asks for an orderly end: the node drains first. */
  void stop(RunNote note) {
    ProcessHandle.of(note.pid()).ifPresent(ProcessHandle::destroy);
  }

  /**
   * Asks it to let another daemon take its place; one that somebody else has asked already is on
   * its way, and answers nobody.
   *
   * @param host the address by which others are to reach that one, or null for the same
   * @return whether it has seen to it that the other one takes its settings
   * @throws Failure when it refuses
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

  /** Whoever ends closes its connections a moment before its port. */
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

  /** Whether it lives and listens no more. */
  private static boolean isBeingReplaced(RunNote note) {
    URI url = URI.create(note.nearest());
    return note.alive() && Ports.isFree(url.getPort(), url.getHost());
  }

  /** Whether it has ended before the deadline. */
  boolean awaitEnd(RunNote note, long deadline) {
    while (note.alive()) {
      if (System.nanoTime() > deadline) {
        return false;
      }
      pause();
    }
    return true;
  }

  /** Ends one that is not wanted: in order, if it does so soon. */
  void end(RunNote note) {
    stop(note);
    if (!awaitEnd(note, System.nanoTime() + END_NANOS)) {
      ProcessHandle.of(note.pid()).ifPresent(ProcessHandle::destroyForcibly);
      awaitEnd(note, System.nanoTime() + END_NANOS);
    }
  }

  static void pause() {
    try {
      // sleeps because another process is awaited, which tells nobody but by its files
      Thread.sleep(LOOK_AGAIN_MILLIS);
    } catch (InterruptedException callerLeft) {
      throw Failure.refused("interrupted", null);
    }
  }
}
