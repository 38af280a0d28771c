package dev.mosey.node.software;

import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.config.SnapshotSettings;
import dev.mosey.node.files.daemon.FileService;
import dev.mosey.node.files.daemon.GroupNamespaces;
import dev.mosey.node.files.daemon.HostMounts;
import dev.mosey.node.software.store.HostParts;
import dev.mosey.node.software.store.LocalSystem;
import dev.mosey.node.software.store.Snapshot;
import dev.mosey.node.software.store.SnapshotCapture;
import dev.mosey.node.software.store.SnapshotStore;
import dev.mosey.node.software.store.SnapshotTransfer;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.user.NativePrograms;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.key.KeyDirectory;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadFactory;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wires a node's snapshots to their threads. Scans and copies use platform threads, because they
 * would hold the few carriers of the virtual threads that relay mounted files.
 */
public final class SoftwareService implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SoftwareService.class);
  private static final Path ROOT = Path.of("/");
  private static final ThreadFactory THREADS =
      Thread.ofPlatform().daemon().name("snapshot-", 1).factory();

  private final NodeName self;
  private final SnapshotSettings settings;
  private final FileService files;
  private final Path keyDirectory;
  private final Path storePath;
  private final Users users;
  private final GroupNamespaces groups;
  private final HostMounts.Streams streams;
  private final SnapshotPins pins;
  private final SnapshotStore store;
  private final LocalSystem system;
  private final HostParts hostParts;
  private final SnapshotCapture capture;
  private final SnapshotTransfer transfer;
  private final CopyQueue queue;
  private final ExecutorService captureThread = Executors.newSingleThreadExecutor(THREADS);
  private final ExecutorService fetchThread = Executors.newSingleThreadExecutor(THREADS);
  private volatile boolean canRunTasks;

  /**
   * Finds the stored copies, and starts nothing yet.
   *
   * @param directory the default parent of the store, which every job's user can enter
   */
  public SoftwareService(
      NodeSettings node,
      Users users,
      Path directory,
      FileService files,
      HostMounts.Streams streams) {
    this.self = node.name();
    this.settings = node.system();
    this.files = files;
    this.keyDirectory = node.keyDirectory().toAbsolutePath();
    this.users = users;
    groups = new GroupNamespaces(users);
    this.streams = streams;
    storePath =
        (settings.directory().isEmpty()
                ? directory.resolve(SnapshotStore.DIRECTORY)
                : Path.of(settings.directory(), self + "-" + SnapshotStore.DIRECTORY))
            .toAbsolutePath();
    List<String> ownPaths =
        Stream.of(node.data(), node.keyDirectory(), directory)
            .map(path -> path.toAbsolutePath().normalize().toString())
            .toList();
    pins = new SnapshotPins(self);
    // A store that stopped only at the reserve would leave no room for jobs.
    store =
        new SnapshotStore(
            storePath,
            settings.quotaBytes(),
            2 * StoreSettings.from(node.effectiveConfig()).space().reserveBytes(),
            pins::isPinned);
    system =
        new LocalSystem(
            ROOT,
            self.value(),
            settings.paths(),
            Stream.concat(settings.exclude().stream(), ownPaths.stream()).toList(),
            ownDirectory(),
            store);
    hostParts =
        new HostParts(
            store, ROOT, Stream.concat(ownPaths.stream(), Stream.of(installation())).toList());
    capture = new SnapshotCapture(system, store, hostParts);
    transfer = new SnapshotTransfer(store, ROOT, hostParts);
    queue = new CopyQueue(store);
    if (store.exists()) {
      recordPath();
    }
  }

  /** Tells {@code moskey remove} where the copies are. */
  private void recordPath() {
    Path file = new KeyDirectory(keyDirectory).snapshotsFile(self.value());
    try {
      Files.createDirectories(file.getParent());
      Files.writeString(file, storePath.toString());
    } catch (IOException e) {
      LOG.debug("event=snapshot-path-not-recorded", e);
    }
  }

  /** Tasks need this node's version of {@code mosd-live}, CRIU and {@code srun}. */
  private static String installation() {
    return Objects.requireNonNullElse(ownDirectory(), NativePrograms.directory().toString());
  }

  /** Returns Mosey's directory, or null if it shares a prefix with other software. */
  public static @Nullable String ownDirectory() {
    String home = Path.of(System.getProperty("mosey.home", "/")).normalize().toString();
    return List.of("/", "/usr", "/usr/local", "/opt").contains(home) ? null : home;
  }

  public SnapshotSettings settings() {
    return settings;
  }

  public SnapshotPins pins() {
    return pins;
  }

  public SnapshotStore store() {
    return store;
  }

  public CopyQueue queue() {
    return queue;
  }

  /** Returns the key directory that tasks may read, or null in a multi-user cluster. */
  @Nullable String keysOfTasks() {
    return users == Users.SINGLE_USER ? keyDirectory.toString() : null;
  }

  GroupNamespaces groups() {
    return groups;
  }

  HostParts hostParts() {
    return hostParts;
  }

  /** Describes this machine's software as it is now; blocks. */
  public Snapshot current() throws IOException {
    Snapshot known = system.ifUnchanged();
    return known != null ? known : onPlatformThread(system::current);
  }

  /**
   * Returns the last complete snapshot while packages are being installed, and otherwise null;
   * blocks.
   */
  public @Nullable Snapshot beforeInstallation() throws IOException {
    return system.ifUnchanged() != null || !system.isInstalling()
        ? null
        : store.snapshots().stream()
            .filter(copy -> copy.home().equals(self.value()))
            .reduce((_, newer) -> newer)
            .orElse(null);
  }

  /** Stores one of this machine's snapshots. Completes with the reason of a failure. */
  public CompletableFuture<Optional<String>> capture(String id) {
    return queue.request(
        id,
        self.value(),
        captureThread,
        onPercent -> {
          recordPath();
          capture.capture(id, onPercent);
        });
  }

  /** Copies a snapshot from another node, unless this node has it. Completes like a capture. */
  public CompletableFuture<Optional<String>> fetch(NodeName source, Snapshot snapshot) {
    if (source.value().equals(snapshot.home()) && !pins.hasGuests(snapshot.id())) {
      store.forgetIfReplaced(snapshot);
    }
    return queue.request(
        snapshot.id(),
        snapshot.home(),
        fetchThread,
        onPercent -> {
          String architecture = System.getProperty("os.arch");
          String obstacle =
              snapshot.architecture().equals(architecture)
                  ? taskObstacle()
                  : "the node's CPU is " + architecture + ", not " + snapshot.architecture();
          if (obstacle != null) {
            throw new IOException(obstacle);
          }
          recordPath();
          transfer.fetch(snapshot, line -> streams.open(source, line), onPercent);
        });
  }

  /** Records that a node of a partner cluster does not send its snapshot. */
  public void markWithheld(NodeName home, String id) {
    queue.request(
        id,
        home.value(),
        fetchThread,
        _ -> {
          throw new IOException(
              "the node is in a partner cluster, and mosd.system.copy-to-partners is off on "
                  + home);
        });
  }

  /** Answers another node's request for a snapshot. */
  public void serve(String line, InputStream in, OutputStream out) throws IOException {
    onPlatformThread(() -> {
      transfer.serve(line, in, out);
      return line;
    });
  }

  /** Returns why this node cannot run tasks in its store, or null; blocks. */
  @Nullable String taskObstacle() throws IOException {
    String obstacle = canRunTasks ? null : files.snapshotObstacle(store.open());
    canRunTasks = obstacle == null;
    return obstacle;
  }

  /** Deletes this machine's private files from its own copies, and returns their paths. */
  public CompletableFuture<List<String>> withdrawPrivateFiles() {
    return withdrawOn(captureThread, self, system::deniedPaths);
  }

  /** Deletes paths from the copies of another home, including those that are being fetched. */
  public CompletableFuture<List<String>> withdraw(NodeName home, List<String> paths) {
    return withdrawOn(fetchThread, home, () -> paths);
  }

  private CompletableFuture<List<String>> withdrawOn(
      Executor thread, NodeName home, Users.FileOperation<List<String>> finder) {
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            List<String> paths = finder.execute();
            if (store.withdraw(home.value(), Set.copyOf(paths))) {
              system.close(); // The last scan has the previous salt.
              LOG.info("event=snapshot-files-withdrawn home={}", home);
            }
            return paths;
          } catch (IOException e) {
            LOG.warn(
                "event=snapshot-files-not-withdrawn home={} reason=\"{}\"",
                home,
                CopyQueue.describe(e));
            throw new CompletionException(e);
          }
        },
        thread);
  }

  public LocalSystem system() {
    return system;
  }

  /** Closes unused copies and deletes expired ones, in the background. */
  public void expire() {
    captureThread.execute(() -> {
      groups.releaseIdle(pins::hasGuestsOfUser);
      try {
        store.closeUnused(System.currentTimeMillis());
        store.expire();
      } catch (IOException e) {
        LOG.warn("event=snapshot-not-deleted reason=\"{}\"", CopyQueue.describe(e));
      }
      queue.report();
    });
  }

  /** Deletes the copies that no unfinished job needs; blocks. */
  public void clear() throws IOException {
    onPlatformThread(() -> {
      store.clear();
      queue.forgetFailures();
      return queue.report();
    });
  }

  private static <T> T onPlatformThread(Callable<T> work) throws IOException {
    FutureTask<T> task = new FutureTask<>(work);
    THREADS.newThread(task).start();
    try {
      return task.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }

  @Override
  public void close() {
    groups.close();
    captureThread.shutdownNow();
    fetchThread.shutdownNow();
  }
}
