package dev.mosey.node.files.daemon;

import dev.mosey.node.config.FilesSettings;
import dev.mosey.node.files.mount.Mount;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Control;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.stream.BlobConnectionPool;
import dev.mosey.node.stream.BlobServer;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts and finds the mounts of this host: one for each user, home and set of exports. */
public final class HostMounts {
  private static final Logger LOG = LoggerFactory.getLogger(HostMounts.class);
  private static final Duration START_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(30));
  private static final int IDLE_MOUNTS_MAX = 4;

  /** Opens a stream to another node. */
  public interface Streams {
    /** Returns null if the node refuses the request line. */
    BlobConnectionPool.Duplex open(NodeName node, String line) throws IOException;
  }

  private final NodeName self;
  private final HelperSocket socket;
  private final Users users;
  private final FilesSettings settings;
  private final Streams streams;
  private final Executor blockingExecutor;
  private final Map<String, HostMount> byId = new ConcurrentHashMap<>();
  private final long startedNanos = System.nanoTime();
  private volatile BiConsumer<ProcessId, String> onOmittedPath = (_, _) -> {};

  HostMounts(
      NodeName self,
      HelperSocket socket,
      Users users,
      FilesSettings settings,
      Streams streams,
      Executor blockingExecutor) {
    this.self = self;
    this.socket = socket;
    this.users = users;
    this.settings = settings;
    this.streams = streams;
    this.blockingExecutor = blockingExecutor;
  }

  /** Sets the receiver of the paths that tasks have missed in a copy. It may block briefly. */
  public void onOmittedPath(BiConsumer<ProcessId, String> listener) {
    onOmittedPath = listener;
  }

  /** Returns a mount of a job's exports. Starting one does not need the home. */
  public synchronized CompletableFuture<HostMount> acquire(JobSpec spec, boolean sharesDirectory) {
    String prefix =
        String.join(
            ":",
            sharesDirectory ? "named" : "all",
            spec.origin().node().value(),
            sharesDirectory ? ExportKeys.namedMountKey(spec) : ExportKeys.mountKey(spec),
            "");
    byId.values().removeIf(HostMount::hasFailed);
    for (HostMount mount : byId.values()) {
      if (mount.id().startsWith(prefix) && mount.reserve()) {
        return mount.ready();
      }
    }
    HostMount mount = add(prefix + Long.toHexString(ThreadLocalRandom.current().nextLong()), spec);
    blockingExecutor.execute(
        () -> start(mount, ExportRules.toMount(spec.exports(), sharesDirectory)));
    return mount.ready();
  }

  /** Returns a mount that the previous daemon has started. Its process connects shortly. */
  public synchronized HostMount adopt(String id, JobSpec spec) {
    return byId.containsKey(id) ? byId.get(id) : add(id, spec);
  }

  /** Returns a running task's use of a mount, or null if it has none here. */
  public TaskMount find(ProcessId task) {
    return byId.values().stream()
        .map(mount -> mount.taskOf(task))
        .filter(Objects::nonNull)
        .findAny()
        .orElse(null);
  }

  private HostMount add(String id, JobSpec spec) {
    HostMount mount = new HostMount(id, spec);
    byId.put(id, mount);
    CompletableFuture.delayedExecutor(2 * START_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
        .execute(() -> {
          if (!mount.ready().isDone()) {
            mount.fail("the FUSE process that mounts the job's files is not responding");
          }
        });
    return mount;
  }

  private void start(HostMount mount, List<String> directories) {
    JobSpec spec = mount.spec();
    Exports exports = spec.exports();
    List<String> coveredPaths = new ArrayList<>(directories);
    List<String> arguments = new ArrayList<>(identity(spec.user(), exports));
    for (int i = 0; i < directories.size(); i++) {
      arguments.add(i + ":" + directories.get(i));
    }
    Map<String, String> aliases = new TreeMap<>(exports.aliases());
    if (exports.homeAlias() != null) {
      aliases.put(exports.homeAlias(), exports.home());
    }
    aliases.forEach((alias, directory) -> {
      if (directories.contains(directory)) {
        arguments.add(directories.indexOf(directory) + ":" + alias);
        coveredPaths.add(alias);
      }
    });
    arguments.add("--");
    arguments.addAll(
        HelperPrograms.javaCommand(
            Mount.class,
            /* options= */ List.of(),
            mount.id(),
            Long.toString(ProcessHandle.current().pid())));
    String failure;
    try {
      List<String> createCommand = HelperPrograms.viewCommand("create", arguments);
      Process view =
          HelperPrograms.launcher(users.account(spec.user()), createCommand)
              .in(socket.open().toString())
              .start();
      try (WritableByteChannel input = Channels.newChannel(view.getOutputStream())) {
        Frame paths = new Frame().put(directories).put(coveredPaths);
        String installation = System.getProperty("mosey.home");
        if (installation != null) {
          paths
              .put(CopyLayout.installationLinks(spec))
              .put(Path.of(installation).normalize().toString());
        }
        input.write(paths.writtenBytes());
      }
      failure = HelperPrograms.awaitFailureReason(view, START_TIMEOUT);
    } catch (IOException e) {
      failure = e.getMessage();
    }
    if (failure == null) {
      LOG.info("event=files-mounted user={} home={}", spec.user(), spec.origin().node());
    } else {
      LOG.warn("event=files-not-mounted user={} reason=\"{}\"", spec.user(), failure);
      mount.fail(failure);
    }
  }

  /** Returns the ids, and the lines of {@code passwd} and {@code group} that give them a name. */
  private static List<String> identity(String user, Exports exports) {
    String home = Objects.requireNonNullElse(exports.homeAlias(), exports.home());
    String uid = Long.toString(exports.uid());
    String gid = Long.toString(exports.gid());
    return List.of(
        uid,
        gid,
        String.join(":", user, "x", uid, gid, "", home, "/bin/sh"),
        String.join(":", user, "x", gid, ""));
  }

  /** Runs the control connection of a mount. */
  void serveControl(Frame hello, HelperConnection connection) throws IOException {
    HostMount mount = authenticate(hello.readString(), connection);
    if (mount != null) {
      mount.serve(
          hello,
          connection,
          () -> idleLifetime(mount),
          (task, path) -> onOmittedPath.accept(task, path));
    } else if (System.nanoTime() - startedNanos > START_TIMEOUT.toNanos()) {
      connection.send(Frame.of(Control.EXIT)); // No task of the previous daemon has claimed it.
    }
  }

  /** Only the most recently used of the idle mounts are kept. */
  private Duration idleLifetime(HostMount mount) {
    long now = System.nanoTime();
    long idleNanos = mount.idleNanos(now);
    long newerCount =
        byId.values().stream()
            .mapToLong(other -> other.idleNanos(now))
            .filter(nanos -> nanos > 0 && nanos < idleNanos)
            .count();
    return newerCount < IDLE_MOUNTS_MAX ? settings.keepMounted() : Duration.ZERO;
  }

  /** Connects a mount to its home. */
  void serveData(Frame hello, HelperConnection connection)
      throws IOException, InterruptedException {
    HostMount mount = authenticate(hello.readString(), connection);
    if (mount == null) {
      return;
    }
    AttemptKey claimed = AttemptKey.parse(hello.readString());
    AttemptKey attempt =
        new AttemptKey(ProcessId.parse(claimed.task()).toString(), claimed.incarnation());
    String[] id = mount.id().split(":");
    String line =
        BlobServer.FILES
            + String.join(" ", self.value(), id[3], attempt.toString(), mount.spec().user(), id[0]);
    try (BlobConnectionPool.Duplex home = streams.open(mount.spec().origin().node(), line)) {
      if (home != null) {
        connection.relay(home.in(), home.out(), home.socket());
      }
    }
  }

  private HostMount authenticate(String id, HelperConnection connection) throws IOException {
    HostMount mount = byId.get(id);
    return mount != null && connection.isFrom(users.account(mount.spec().user())) ? mount : null;
  }
}
