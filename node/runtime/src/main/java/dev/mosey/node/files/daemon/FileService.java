package dev.mosey.node.files.daemon;

import dev.mosey.node.config.FilesSettings;
import dev.mosey.node.files.wire.Control;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Executor;

/** Wires a node's exports and mounts to the socket of their helpers. */
public final class FileService implements AutoCloseable {
  private final HelperSocket socket;
  private final MountProbe probe;
  private final boolean acceptsAnyGlibc;
  private final ExportPlanner planner;
  private final HomeExports exports;
  private final HostMounts mounts;
  private final CopyHelpers copyHelpers;
  private final HostMounts.Streams streams;

  /**
   * Starts no process yet.
   *
   * @param directory holds the socket; in a shared cluster every user must be able to enter it
   * @param daemonDirectories the node's key and data, which are hidden like credentials
   * @param reserveBytes the disk space that copies of other machines' files must leave free
   */
  public FileService(
      NodeName self,
      FilesSettings settings,
      Users users,
      Path directory,
      List<Path> daemonDirectories,
      long reserveBytes,
      HostMounts.Streams streams,
      Executor blockingExecutor) {
    boolean isShared = users != Users.SINGLE_USER;
    socket = new HelperSocket(directory, isShared, this::serve);
    acceptsAnyGlibc = !settings.checkGlibc();
    probe = new MountProbe(settings.mount(), isShared);
    planner = new ExportPlanner(users, settings, daemonDirectories, probe);
    this.streams = streams;
    copyHelpers = new CopyHelpers(directory, users, settings, reserveBytes);
    exports =
        new HomeExports(
            socket,
            users,
            settings,
            planner,
            new UndoDirectories(directory, users, blockingExecutor),
            copyHelpers,
            blockingExecutor);
    mounts = new HostMounts(self, socket, users, settings, streams, blockingExecutor);
    socket.resume();
  }

  private void serve(Control hello, Frame fields, HelperConnection connection)
      throws IOException, InterruptedException {
    switch (hello) {
      case MOUNT_HELLO -> mounts.serveControl(fields, connection);
      case MOUNT_DATA -> mounts.serveData(fields, connection);
      case SERVER_HELLO -> exports.serveControl(fields, connection);
      case SERVER_DATA -> exports.serveData(fields, connection);
      default ->
          throw new IOException("unexpected first message from a file helper process: " + hello);
    }
  }

  /** Returns whether this node can mount the files of other nodes; may block briefly. */
  public ExportRules.MountCapability mountCapability() {
    ExportRules.MountCapability probed = probe.capability();
    return new ExportRules.MountCapability(
        probed.protocol(), probed.platform(), probed.obstacle(), acceptsAnyGlibc);
  }

  /** Returns why tasks cannot run in the snapshots below a directory, or null; blocks. */
  public String snapshotObstacle(Path store) {
    return probe.runProbe("probe-snapshot", store.toString());
  }

  /** Returns the planner of exports for jobs that are submitted here. */
  public ExportPlanner planner() {
    return planner;
  }

  /** Returns the component that serves this node's files to hosts. */
  public HomeExports exports() {
    return exports;
  }

  public CopyHelpers copyHelpers() {
    return copyHelpers;
  }

  public HostMounts.Streams streams() {
    return streams;
  }

  /** Returns the component that mounts the files of other nodes. */
  public HostMounts mounts() {
    return mounts;
  }

  /** Helpers that serve running tasks keep running and reconnect to the next daemon. */
  @Override
  public void close() {
    socket.close();
    exports.close();
  }
}
