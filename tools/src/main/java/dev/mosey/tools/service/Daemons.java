package dev.mosey.tools.service;

import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.tools.client.CallerKeys;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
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

  private static final long LOG_BYTES_MAX = 10L << 20;
  private static final long POLL_INTERVAL_MILLIS = 50;
  private static final long EXIT_TIMEOUT_NANOS = TimeFactor.scale(15_000_000_000L);
  private static final long PORT_RELEASE_TIMEOUT_NANOS = TimeFactor.scale(3_000_000_000L);

  private final CommandContext context;
  private final LocalNodeSettings nodes;
  private final boolean isJoinCommand;

  Daemons(CommandContext context, LocalNodeSettings nodes) {
    this.context = context;
    this.isJoinCommand = context.arguments().command().name().equals("join");
    this.nodes = nodes;
  }

  /** A daemon that this or an earlier command has started, and that may not be ready yet. */
  record StartedDaemon(String name, ProcessHandle process) {}

  /**
   * Returns the running node with this name, or null if there is none or its daemon is restarting
   * or has not joined yet.
   */
  RunNote findRunning(String name) {
    RunNote daemonInfo = findListening(name);
    return daemonInfo == null || daemonInfo.url().isEmpty() ? null : daemonInfo;
  }

  private RunNote findListening(String name) {
    for (RunNote daemonInfo : context.keys().runningNodes()) {
      if (daemonInfo.name().equals(name) && daemonInfo.alive() && !isRestarting(daemonInfo)) {
        return daemonInfo;
      }
    }
    return null;
  }

  /**
   * Returns the modification time of a node's run file, which distinguishes successive daemons; ""
   * if there is no file.
   */
  String runFileVersion(String name) {
    try {
      Path runFile = context.keys().directory().run().resolve(name + ".json");
      return Files.getLastModifiedTime(runFile).toString();
    } catch (IOException e) {
      return "";
    }
  }

  /**
   * Returns the process that was last started under this name, or null if it has exited. It may not
   * be ready yet.
   */
  RunNote findStarted(String name) {
    RunNote listening = findListening(name);
    if (listening != null && listening.url().isEmpty()) {
      return listening;
    }
    return readIfAlive(nodes.startFile(name));
  }

  /** Waits for a daemon that is shutting down, because it still holds the node's ports and data. */
  void awaitPredecessor(String name, long deadlineNanos) {
    RunNote predecessor = readIfAlive(context.keys().directory().stoppingFile(name));
    if (predecessor != null && !awaitExit(predecessor, deadlineNanos)) {
      throw Failure.refused(
          name + " is still shutting down", "try again, or give a longer --timeout");
    }
  }

  private static RunNote readIfAlive(Path file) {
    try {
      RunNote daemonInfo = CallerKeys.parseRunNote(Files.readString(file));
      return daemonInfo != null && daemonInfo.alive() ? daemonInfo : null;
    } catch (IOException noFile) {
      return null;
    }
  }

  /**
   * Starts a daemon in the background, in its own session so that closing the terminal does not
   * kill it.
   */
  StartedDaemon start(LocalNodeSettings.StartOptions node) {
    Path log = nodes.logFile(node.name());
    List<String> command = new ArrayList<>();
    Path setsid = findOnPath("setsid", context.caller().variable("PATH"), /* expectedFile= */ null);
    if (setsid != null) {
      command.add(setsid.toString());
    }
    command.add(findMosd().toString());
    command.addAll(node.arguments());
    command.addAll(List.of("--key-dir", context.keys().directory().path().toString()));
    try {
      Files.createDirectories(log.getParent());
      if (Files.exists(log) && Files.size(log) > LOG_BYTES_MAX) {
        Files.move(
            log, log.resolveSibling(log.getFileName() + ".1"), StandardCopyOption.REPLACE_EXISTING);
      }
      ProcessBuilder builder = new ProcessBuilder(command);
      builder.environment().clear();
      builder.environment().putAll(context.caller().environment());
      builder.environment().putAll(nodes.shareVariables(node.name()));
      // The daemon's working directory differs from the caller's.
      builder
          .environment()
          .computeIfPresent(
              "MOSD_CONFIG",
              (name, file) ->
                  file.isEmpty() ? file : context.caller().resolveFile(file).toString());
      builder.directory(log.getParent().toFile());
      builder.redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")));
      builder.redirectErrorStream(true);
      builder.redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
      long logOffset = Files.exists(log) ? Files.size(log) : 0;
      Process process = builder.start();
      writeStartFile(node.name(), process.toHandle(), logOffset);
      return new StartedDaemon(node.name(), process.toHandle());
    } catch (IOException e) {
      throw Failure.refused("cannot start " + node.name() + ": " + e.getMessage(), null);
    }
  }

  private void writeStartFile(String name, ProcessHandle process, long logOffset)
      throws IOException {
    long startedAt = process.info().startInstant().map(Instant::toEpochMilli).orElse(0L);
    JsonValue.Members json = new JsonValue.Members().put("name", name).put("pid", process.pid());
    json.put("started_at_millis", startedAt).put("boot_id", CallerKeys.bootId()).put("url", "");
    json.put("log_from", logOffset).put("start_ticks", RunNote.startTicksOf(process.pid()));
    Files.writeString(nodes.startFile(name), json + "\n");
  }

  Path findMosd() {
    String home = System.getProperty("mosey.home");
    String override = context.caller().variable("MOSEY_MOSD");
    Path installedProgram = home == null ? null : Path.of(home, "bin", "mosd");
    Path programOnPath = findOnPath("mosd", context.caller().variable("PATH"), installedProgram);
    Path program =
        override != null
            ? Path.of(override)
            : programOnPath != null ? programOnPath : installedProgram;
    if (program == null || !Files.isExecutable(program)) {
      throw Failure.refused(
          "cannot find mosd" + (program == null ? " on the PATH" : " at " + program),
          "set MOSEY_MOSD to the path of mosd");
    }
    return program;
  }

  /**
   * Finds a program on a search path. Symbolic links are not resolved, so that a restart picks up
   * an upgraded version.
   *
   * @param searchPath colon-separated directories; relative ones are skipped because the daemon has
   *     a different working directory
   * @param expectedFile the file that the result must refer to, or null for any
   * @return null if the program is not found
   */
  static Path findOnPath(String program, String searchPath, Path expectedFile) {
    for (String directory : searchPath == null ? new String[0] : searchPath.split(":")) {
      Path file = Path.of(directory, program);
      if (file.isAbsolute()
          && Files.isExecutable(file)
          && (expectedFile == null || isSameFile(file, expectedFile))) {
        return file;
      }
    }
    return null;
  }

  private static boolean isSameFile(Path file, Path other) {
    try {
      return Files.isSameFile(file, other);
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Waits until the daemon is ready. If the command accepts an offline node, the result's URL may
   * be empty.
   *
   * @param deadlineNanos a {@link System#nanoTime} value
   */
  RunNote awaitReady(StartedDaemon daemon, long deadlineNanos) {
    while (true) {
      RunNote daemonInfo = findRunning(daemon.name());
      if (daemonInfo != null && isReady(daemonInfo)) {
        return daemonInfo;
      }
      if (!daemon.process().isAlive()) {
        DaemonError error = lastError(daemon.name());
        throw Failure.refused(
            daemon.name() + " did not start" + (error == null ? "" : ": " + error.message()),
            hint(daemon.name(), error));
      }
      RunNote listening = findListening(daemon.name());
      DaemonError joinError =
          listening != null && listening.url().isEmpty() ? joinError(daemon.name()) : null;
      if (acceptOffline(joinError)) {
        return listening;
      }
      if (System.nanoTime() > deadlineNanos
          || isOffline(joinError)
          || isJoinCommand && hasPermanentJoinError(daemon.name())) {
        throw notReadyFailure(daemon.name());
      }
      pause();
    }
  }

  /** Explains why a node is not ready, with the reason from its log if there is one. */
  private Failure notReadyFailure(String name) {
    DaemonError joinError = joinError(name);
    return joinError == null
        ? Failure.refused(
            name + " is not ready yet",
            "the node is still starting; see the log at " + nodes.logFile(name))
        : Failure.refused(joinError.message(), hint(name, joinError));
  }

  /**
   * True if the join failed because of a wrong key or a blocked port. Waiting longer cannot help,
   * because only the user can fix either problem.
   */
  private boolean hasPermanentJoinError(String name) {
    DaemonError joinError = joinError(name);
    return joinError != null
        && (joinError.cause() == Cause.WRONG_KEY || joinError.cause() == Cause.PORT_BLOCKED);
  }

  /** True if the daemon runs local jobs, but cannot join until its address changes. */
  private static boolean isOffline(DaemonError joinError) {
    return joinError != null && joinError.cause() == Cause.ADDRESS_UNUSABLE;
  }

  /**
   * Prints the error and returns true if the daemon is offline and the command only needs it to
   * run.
   */
  boolean acceptOffline(DaemonError joinError) {
    boolean isAccepted =
        isOffline(joinError)
            && List.of("start", "restart").contains(context.arguments().command().name());
    if (isAccepted) {
      context.printNoteIfAny(joinError.message());
    }
    return isAccepted;
  }

  /** Returns why a running daemon has not joined its cluster, or null if it has not reported it. */
  DaemonError joinError(String name) {
    DaemonError error = lastError(name);
    return error == null || error.cause() == null ? null : error;
  }

  /** Returns the last error since the daemon was started, or null. */
  DaemonError lastError(String name) {
    try (InputStream log = Files.newInputStream(nodes.logFile(name))) {
      log.skipNBytes(logOffset(name));
      return DaemonError.last(new String(log.readAllBytes(), StandardCharsets.UTF_8));
    } catch (IOException noLog) {
      return null;
    }
  }

  private String hint(String name, DaemonError error) {
    return error == null || error.hint() == null
        ? "see the log at " + nodes.logFile(name)
        : error.hint();
  }

  private boolean isReady(RunNote daemonInfo) {
    try (Client client = Client.of(context.caller(), daemonInfo.nearest(), context.keys())) {
      return client.executeOnCurrent(Request.getAbsolute("/ready")).isOk();
    } catch (Failure e) {
      return false;
    }
  }

  /** Returns the offset in the log at which the node's latest start begins. */
  private long logOffset(String name) {
    try {
      return (long) JsonText.parse(Files.readString(nodes.startFile(name))).number("log_from");
    } catch (IOException | IllegalArgumentException e) {
      return 0;
    }
  }

  /**
   * True if a node sees all of the given nodes as up, or responds with an error. False if the node
   * is unreachable.
   */
  boolean seesAllUp(RunNote daemonInfo, List<RunNote> peers) {
    try (Client client = Client.of(context.caller(), daemonInfo.nearest(), context.keys())) {
      JsonValue nodes = client.executeOnCurrent(Request.get("/nodes")).json();
      List<String> upNodes =
          nodes.get("items").items().stream()
              .filter(node -> node.text(NodeKey.STATE, "").equals("up"))
              .map(node -> node.text(NodeKey.NAME))
              .toList();
      return peers.stream().map(RunNote::name).allMatch(upNodes::contains);
    } catch (Failure e) {
      return e.exit() != Failure.UNREACHED;
    }
  }

  /** Sends SIGTERM, on which the node drains and exits. */
  void stop(RunNote daemonInfo) {
    ProcessHandle.of(daemonInfo.pid()).ifPresent(ProcessHandle::destroy);
  }

  /**
   * Asks a daemon to restart in place. A daemon that does not respond because it is already
   * restarting is not an error.
   *
   * @param host the new daemon's address, or null to keep the current one
   * @return whether the daemon has verified that its successor will accept the settings
   * @throws Failure if the request is rejected
   */
  boolean restart(RunNote daemonInfo, String host) {
    try (Client client = Client.of(context.caller(), daemonInfo.nearest(), context.keys())) {
      JsonValue.Members body = new JsonValue.Members();
      if (host != null) {
        body.put("host", host);
      }
      return client
          .executeOnCurrent(Request.json("POST", "/nodes/" + daemonInfo.name() + "/restart", body))
          .json()
          .isTrue("checked");
    } catch (Failure e) {
      boolean hasResponded = e.exit() != Failure.UNREACHED;
      if (hasResponded || host != null || !awaitRestarting(daemonInfo)) {
        throw e;
      }
      return false;
    }
  }

  /**
   * Waits briefly for signs of a restart, because a stopping daemon closes its connections just
   * before its port.
   */
  private static boolean awaitRestarting(RunNote daemonInfo) {
    long deadlineNanos = System.nanoTime() + PORT_RELEASE_TIMEOUT_NANOS;
    while (!isRestarting(daemonInfo)) {
      if (!daemonInfo.alive() || System.nanoTime() > deadlineNanos) {
        return false;
      }
      pause();
    }
    return true;
  }

  /** True if the process is alive but no longer listening. */
  private static boolean isRestarting(RunNote daemonInfo) {
    URI url = URI.create(daemonInfo.nearest());
    return daemonInfo.alive() && Ports.isFree(url.getPort(), url.getHost());
  }

  /** Waits for the daemon to exit. Returns false if the deadline passes first. */
  boolean awaitExit(RunNote daemonInfo, long deadlineNanos) {
    while (daemonInfo.alive()) {
      if (System.nanoTime() > deadlineNanos) {
        return false;
      }
      pause();
    }
    return true;
  }

  /** Stops a daemon gracefully, and kills it if it does not exit in time. */
  void terminate(RunNote daemonInfo) {
    stop(daemonInfo);
    if (!awaitExit(daemonInfo, System.nanoTime() + EXIT_TIMEOUT_NANOS)) {
      ProcessHandle.of(daemonInfo.pid()).ifPresent(ProcessHandle::destroyForcibly);
      awaitExit(daemonInfo, System.nanoTime() + EXIT_TIMEOUT_NANOS);
    }
  }

  static void pause() {
    try {
      // sleeps because the daemon is a separate process whose state must be polled
      Thread.sleep(POLL_INTERVAL_MILLIS);
    } catch (InterruptedException e) {
      throw Failure.refused("interrupted", null);
    }
  }
}
