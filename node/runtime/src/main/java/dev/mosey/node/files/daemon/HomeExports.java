package dev.mosey.node.files.daemon;

import dev.mosey.node.config.FilesSettings;
import dev.mosey.node.files.server.FileServer;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Control;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.home.Home;
import dev.mosey.node.stream.BlobServer;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.Need;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves this node's files to the hosts of its tasks, through one file server per user and set of
 * groups. The user and the directories come from the job records, never from the host's request.
 */
public final class HomeExports implements Home.PlacementListener {
  private static final Logger LOG = LoggerFactory.getLogger(HomeExports.class);
  private static final long START_SECONDS = 20;
  private static final long STOP_SECONDS = 10;

  private record PendingRollback(
      String serverName, CompletableFuture<Resumption.Answer> response) {}

  private record Placement(int incarnation, String host, JobSpec spec, String image) {}

  private final HelperSocket socket;
  private final Users users;
  private final FilesSettings settings;
  private final ExportPlanner planner;
  private final UndoDirectories undoDirectories;
  private final CopyHelpers copies;
  private final Executor blockingExecutor;
  private final Map<String, PendingRollback> resumptions = new ConcurrentHashMap<>();
  private final Map<String, Placement> placements = new HashMap<>();

  /** The tasks that have a second placement, for the target of a migration. */
  private final Set<String> stagedTasks = new HashSet<>();

  /** The file servers that have outlived an upgrade, and ignore such placements. */
  private final Set<String> olderServers = ConcurrentHashMap.newKeySet();

  /** The servers up to version 0.3.0, which never ask for an undo directory. */
  private final Set<String> eagerUndoServers = new HashSet<>();

  private final Map<String, CompletableFuture<HelperConnection>> servers = new HashMap<>();
  private final Map<String, Ticket> tickets = new ConcurrentHashMap<>();
  private final CompletableFuture<Void> recordsOpen = new CompletableFuture<>();
  private volatile Miss.Handler misses = (_, _) -> new CompletableFuture<>();
  private JobSpec lastSpec;
  private String lastMountKey;

  private record Ticket(
      String serverName,
      Account account,
      CompletableFuture<HelperConnection> dataConnection,
      CompletableFuture<Void> completion) {}

  HomeExports(
      HelperSocket socket,
      Users users,
      FilesSettings settings,
      ExportPlanner planner,
      UndoDirectories undoDirectories,
      CopyHelpers copies,
      Executor blockingExecutor) {
    this.copies = copies;
    this.undoDirectories = undoDirectories;
    this.blockingExecutor = blockingExecutor;
    this.socket = socket;
    this.users = users;
    this.settings = settings;
    this.planner = planner;
  }

  @Override
  public synchronized void onPlaced(
      ProcessId task, int incarnation, List<String> hosts, JobSpec spec, Image image) {

    for (String host : hosts) {
      grant(grantName(task, hosts, host), new Placement(incarnation, host, spec, stateOf(image)));
    }
    if (eagerUndoServers.contains(ExportKeys.serverName(spec))) {
      prepareUndoLog(task.toString(), ExportKeys.serverName(spec));
    }
  }

  /** Identifies an image by its time, which stays the same when a partial one is completed. */
  private static String stateOf(Image image) {
    return image == null ? "" : Long.toString(image.takenAtMillis());
  }

  private static String grantName(ProcessId task, List<String> hosts, String host) {
    return host.equals(hosts.getFirst())
        ? task.toString()
        : AttemptKey.secondaryName(task.toString(), host);
  }

  private void grant(String name, Placement placement) {
    placements.put(name, placement);
    sendToServer(
        ExportKeys.serverName(placement.spec()),
        () -> writeGrant(Frame.of(Control.GRANT), name, placement));
  }

  @Override
  public synchronized void onRemoved(ProcessId task, List<String> hosts) {
    hosts.forEach(host -> revoke(grantName(task, hosts, host)));
  }

  private void revoke(String name) {
    Placement placement = placements.remove(name);
    sendToServer(
        ExportKeys.serverName(placement.spec()),
        () -> Frame.of(Control.GRANT).put(name).put(0).put("").put("").put(""));
  }

  @Override
  public void onAllReported(Predicate<ProcessId> isLive) {
    revokeObsoleteStaging();
    undoDirectories.retain(isLive);
    recordsOpen.complete(null);
  }

  private synchronized void revokeObsoleteStaging() {
    for (String task : List.copyOf(stagedTasks)) {
      Placement current = placements.get(task);
      String name = AttemptKey.stagedName(task);
      if (current == null || current.incarnation() >= placements.get(name).incarnation()) {
        stagedTasks.remove(task);
        revoke(name);
      }
    }
  }

  /** Lets the target open the task's files. Its processes stay stopped until the commit. */
  private synchronized void grantStaging(Resumption request, JobSpec spec) {
    String name = AttemptKey.stagedName(request.task().toString());
    stagedTasks.add(request.task().toString());
    grant(name, new Placement(request.incarnation(), request.stagingHost(), spec, ""));
  }

  /** Creates the undo directory of one of a server's live tasks, in the background. */
  private void prepareUndoLog(String task, String serverName) {
    Placement placement = placementOf(task);
    if (placement != null
        && placement.spec().movesAsItIs()
        && ExportKeys.serverName(placement.spec()).equals(serverName)) {
      blockingExecutor.execute(
          () -> createUndoDirectory(ProcessId.parse(task), placement.spec().user()));
    }
  }

  private synchronized void prepareAllUndoLogs(String serverName) {
    eagerUndoServers.add(serverName);
    placements.keySet().stream()
        .filter(AttemptKey::isTaskName)
        .forEach(task -> prepareUndoLog(task, serverName));
  }

  private void createUndoDirectory(ProcessId task, String user) {
    try {
      undoDirectories.create(task, user);
    } catch (IOException e) {
      LOG.warn("event=undo-log-unavailable id={} reason=\"{}\"", task, e.getMessage());
    }
  }

  /** Has the file server roll a task's files back. The earlier attempt has been fenced by then. */
  public CompletableFuture<Resumption.Answer> resume(Resumption request) throws IOException {
    Placement placement = placementOf(request.task().toString());
    boolean isStaged = request.stagingHost() != null;
    if (placement == null
        || placement.incarnation() + (isStaged ? 1 : 0) != request.incarnation()
        || isStaged && !placement.spec().movesAsItIs()) {
      throw new IOException(
          "this attempt of " + request.task() + " is no longer assigned to a host");
    }
    JobSpec spec = placement.spec();
    if (isStaged) {
      if (olderServers.contains(ExportKeys.serverName(spec))) {
        return CompletableFuture.completedFuture(Resumption.Answer.UNSUPPORTED);
      }
      grantStaging(request, spec);
      if (request.wasRecorded()) {
        // The source may continue, so its changes must not be rolled back.
        return CompletableFuture.completedFuture(new Resumption.Answer(/* obstacle= */ null));
      }
    }
    undoDirectories.create(request.task(), spec.user());
    String id = UUID.randomUUID().toString();
    Frame resume = Frame.of(Control.RESUME).put(id).put(request.task().toString());
    resume.put(request.mark()).put(request.wasRecorded()).put(spec.exports().directories());
    resume.put(Objects.requireNonNullElse(CopyLayout.viewOf(spec), ""));
    CompletableFuture<Resumption.Answer> response = new CompletableFuture<>();
    CompletableFuture<HelperConnection> server =
        serverOf(ExportKeys.serverName(spec), users.account(spec.user()));
    resumptions.put(id, new PendingRollback(ExportKeys.serverName(spec), response));
    response.whenComplete((result, failure) -> {
      resumptions.remove(id);
      forgetIfStarting(ExportKeys.serverName(spec), server);
    });
    server.thenAccept(connection -> connection.send(resume));
    return response;
  }

  private synchronized Placement placementOf(String task) {
    return placements.get(task);
  }

  /** The caller holds this object's lock. */
  @SuppressWarnings("ReferenceEquality") // The tasks of an array share one specification.
  private Frame writeGrant(Frame frame, String task, Placement placement) {
    if (placement.spec() != lastSpec) {
      lastSpec = placement.spec();
      lastMountKey = ExportKeys.mountKey(lastSpec);
    }
    return frame
        .put(task)
        .put(placement.incarnation())
        .put(placement.host())
        .put(lastMountKey)
        .put(placement.image());
  }

  private void sendToServer(String serverName, Supplier<Frame> frame) {
    CompletableFuture<HelperConnection> server = servers.get(serverName);
    if (server != null && server.isDone()) {
      server.resultNow().send(frame.get());
    }
  }

  /**
   * Serves a host's connection until it closes. The request line contains the host, the mount, an
   * attempt, the user, and {@code all} or {@code named}.
   */
  public void serve(String line, InputStream in, OutputStream out, Closeable connection)
      throws IOException, InterruptedException {
    String[] fields = line.substring(BlobServer.FILES.length()).split(" ");
    AttemptKey attempt = AttemptKey.parse(fields[2]);
    JobSpec spec = specOf(attempt, fields[0], fields[3]);
    if (spec == null || !planner.isFromThisMachine(spec.exports())) {
      out.write("NO\n".getBytes(StandardCharsets.US_ASCII));
      return;
    }
    Exports exports = spec.exports();
    String id = UUID.randomUUID().toString();
    Ticket ticket =
        new Ticket(
            ExportKeys.serverName(spec),
            users.account(spec.user()),
            new CompletableFuture<>(),
            new CompletableFuture<>());
    Frame connect =
        Frame.of(Control.CONNECT)
            .put(id)
            .put(fields[1])
            .put(fields[0])
            .put(ExportKeys.mountKey(spec));
    connect.put(ExportRules.toMount(exports, fields[4].equals("named")));
    connect.put(planner.hiddenPaths(spec.user(), exports));
    if (CopyLayout.viewOf(spec) != null) {
      connect
          .put(CopyLayout.viewOf(spec))
          .put(copies.space().quotaBytes())
          .put(copies.space().reserveBytes());
    }
    tickets.put(id, ticket);
    CompletableFuture<HelperConnection> server =
        serverOf(ExportKeys.serverName(spec), ticket.account());
    try {
      server.get(START_SECONDS, TimeUnit.SECONDS).send(connect);
      HelperConnection data = ticket.dataConnection().get(START_SECONDS, TimeUnit.SECONDS);
      out.write("OK\n".getBytes(StandardCharsets.US_ASCII));
      data.relay(in, out, connection);
    } catch (ExecutionException | TimeoutException e) {
      LOG.warn("event=file-server-unavailable user={}", spec.user());
      forgetIfStarting(ExportKeys.serverName(spec), server);
    } finally {
      tickets.remove(id);
      ticket.completion().complete(null);
    }
  }

  private synchronized JobSpec specOf(AttemptKey attempt, String host, String user) {
    Placement placement =
        placements.getOrDefault(
            AttemptKey.secondaryName(attempt.task(), host), placements.get(attempt.task()));
    if (placement == null || placement.incarnation() < attempt.incarnation()) {
      placement = placements.get(AttemptKey.stagedName(attempt.task()));
    }
    boolean isCurrent =
        placement != null
            && placement.incarnation() == attempt.incarnation()
            && placement.host().equals(host)
            && placement.spec().user().equals(user);
    return isCurrent ? placement.spec() : null;
  }

  private synchronized CompletableFuture<HelperConnection> serverOf(
      String serverName, Account account) throws IOException {
    CompletableFuture<HelperConnection> server = servers.get(serverName);
    if (server == null) {
      Path directory = socket.open();
      server = new CompletableFuture<>();
      servers.put(serverName, server);
      List<String> javaCommand =
          HelperPrograms.javaCommand(
              FileServer.class,
              /* options= */ List.of(),
              serverName,
              Integer.toString(settings.watchesMax()),
              Long.toString(settings.rollbackBytes()),
              createSessionsDirectory(directory, ExportKeys.withoutGroups(serverName)).toString());
      Process starter =
          HelperPrograms.launcher(account, HelperPrograms.viewCommand("detach", javaCommand))
              .in(directory.toString())
              .start();
      starter.getOutputStream().close();
      starter.getInputStream().close();
    }
    return server;
  }

  /** Returns the path relative to the helpers' directory. A full disk does not stop the server. */
  private Path createSessionsDirectory(Path helperDirectory, String user) {
    Path relative =
        Path.of(FileServer.SESSIONS_DIRECTORY, UUID.nameUUIDFromBytes(Json.bytes(user)).toString());
    try {
      Files.setPosixFilePermissions(
          Files.createDirectories(helperDirectory.resolve(FileServer.SESSIONS_DIRECTORY)),
          PosixFilePermissions.fromString("rwx--x--x"));
      users.makeDirectory(user, helperDirectory.resolve(relative));
    } catch (IOException e) {
      LOG.warn("event=file-sessions-unavailable user={} reason=\"{}\"", user, e.getMessage());
    }
    return relative;
  }

  private synchronized void forgetIfStarting(
      String serverName, CompletableFuture<HelperConnection> server) {
    if (!server.isDone()) {
      servers.remove(serverName, server);
    }
  }

  /** Runs the control connection of a file server. */
  void serveControl(Frame hello, HelperConnection connection) throws IOException {
    String serverName = hello.readString();
    if (!connection.isFrom(users.account(ExportKeys.withoutGroups(serverName)))) {
      return;
    }
    recordsOpen.join();
    CompletableFuture<HelperConnection> server = register(serverName, connection);
    if (server == null) {
      connection.send(Frame.of(Control.EXIT).put(true));
      return;
    }
    if (!hello.hasMore() || !hello.readBoolean()) {
      olderServers.add(serverName);
    }
    if (!hello.hasMore()) {
      prepareAllUndoLogs(serverName);
    }
    try {
      while (true) {
        Frame frame = connection.read();
        Control kind = frame.readEnum(Control.ALL);
        if (kind == Control.MISS) {
          answerMiss(frame, serverName, connection);
          continue;
        }
        if (kind == Control.UNDO_NEEDED) {
          prepareUndoLog(frame.readString(), serverName);
          continue;
        }
        PendingRollback rollback = resumptions.get(frame.readString());
        String failureReason = frame.readString();
        if (rollback != null) {
          rollback
              .response()
              .complete(new Resumption.Answer(failureReason.isEmpty() ? null : failureReason));
        }
      }
    } finally {
      synchronized (this) {
        olderServers.remove(serverName);
        eagerUndoServers.remove(serverName);
        servers.remove(serverName, server);
        notifyAll();
      }
      failRequestsOf(serverName);
    }
  }

  /** Sets who decides about the paths that tasks miss in a copy. */
  public void onMiss(Miss.Handler handler) {
    misses = handler;
  }

  /** A server speaks only for the tasks of its own user. The server repeats an unanswered miss. */
  private void answerMiss(Frame frame, String serverName, HelperConnection server) {
    Frame answer = Frame.of(Control.MISS_ANSWER).put(frame.readLong());
    String task = frame.readString();
    Placement placement = placementOf(task);
    if (placement != null && ExportKeys.serverName(placement.spec()).equals(serverName)) {
      Miss miss =
          new Miss(
              ProcessId.parse(task),
              Need.parse(frame.readString()),
              frame.readString(),
              frame.readBoolean());
      misses
          .onMiss(placement.spec(), miss)
          .thenAccept(isSkipped -> server.send(answer.put(isSkipped)));
    }
  }

  /**
   * A request can race with the exit of an idle server. Failing the request makes the host retry
   * immediately.
   */
  private void failRequestsOf(String serverName) {
    IOException failure = new IOException("the home node's file server exited");
    tickets.values().stream()
        .filter(ticket -> ticket.serverName().equals(serverName))
        .forEach(ticket -> ticket.dataConnection().completeExceptionally(failure));
    resumptions.values().stream()
        .filter(pending -> pending.serverName().equals(serverName))
        .forEach(pending -> pending.response().completeExceptionally(failure));
  }

  /** Returns null if a server of that name is already connected. */
  private synchronized CompletableFuture<HelperConnection> register(
      String serverName, HelperConnection connection) {
    CompletableFuture<HelperConnection> server =
        servers.computeIfAbsent(serverName, _ -> new CompletableFuture<>());
    if (server.isDone()) {
      return null;
    }
    Frame grants = Frame.of(Control.GRANTS);
    placements.forEach((task, placement) -> {
      if (ExportKeys.serverName(placement.spec()).equals(serverName)) {
        writeGrant(grants, task, placement);
      }
    });
    connection.send(grants);
    server.complete(connection);
    return server;
  }

  /** Hands a file server's new connection to the host that waits for it. */
  void serveData(Frame hello, HelperConnection connection) throws IOException {
    Ticket ticket = tickets.get(hello.readString());
    if (ticket != null
        && connection.isFrom(ticket.account())
        && ticket.dataConnection().complete(connection)) {
      ticket.completion().join();
    }
  }

  /** Waits until the servers have saved their sessions, because systemd kills them afterwards. */
  synchronized void close() {
    List.copyOf(servers.keySet())
        .forEach(serverName -> sendToServer(serverName, () -> Frame.of(Control.EXIT).put(false)));
    long deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(STOP_SECONDS);
    try {
      while (!placements.isEmpty()
          && servers.values().stream().anyMatch(CompletableFuture::isDone)
          && System.nanoTime() < deadlineNanos) {
        TimeUnit.NANOSECONDS.timedWait(this, deadlineNanos - System.nanoTime());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
