package dev.mosey.node.host;

import dev.mosey.node.files.Resumption;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.user.Users;
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.program.worker.CheckpointPace;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.image.Trees;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Checkpoints an unmodified command with CRIU. The command runs under {@code mosd-live} (see {@code
 * node/keeper/live}), which takes one-line commands over the control channel.
 */
final class CriuCheckpointer extends Checkpointer {
  /** Matches CRIU's memory dump files. */
  private static final Pattern PAGES = Pattern.compile("pages-\\d+\\.img");

  /** Matches the file with the pages that have changed since the base image. */
  private static final Pattern CHANGED = Pattern.compile("changed");

  /**
   * The file with an image's position in the home's undo log; see {@code node/keeper/live/mount.c}.
   */
  private static final String MARK = "mark";

  private static final long LEFT_BYTES_MIN = 1 << 20;

  /** Smaller images are not used as a base, because sending them is as fast as comparing them. */
  private static final long OLDER_BYTES_MIN = 8 << 20;

  private static final long SOON_NANOS = 10_000_000_000L;

  /** A job that can never be checkpointed is tried, and logged, at least this often. */
  private static final long RETRY_NANOS_MAX = 600_000_000_000L;

  private static final int FAILURES_BEFORE_BACKOFF = 3;

  /**
   * Keeps common libraries from using what cannot be checkpointed, without changing their results:
   * io_uring in libuv (Julia, Node.js), and a helper daemon and the network transports in Open MPI.
   */
  private static final Map<String, String> DEFAULTS =
      Map.of(
          "UV_USE_IO_URING",
          "0",
          "OMPI_MCA_ess_singleton_isolated",
          "1",
          "OMPI_MCA_btl",
          "^tcp,ofi,usnic,openib,uct");

  private final LiveTools tools;
  private final CheckpointPace pace;

  /** Migrates with the program, which sees it under the same path on every node. */
  private final Path travels;

  /** The most recent full (not incremental) image, or null if there is none. */
  private volatile Blob whole;

  private volatile long wholeAtMillis;

  /** True if the program was restored from an incremental image. */
  private boolean cameByChanges;

  /** True if the saved image contains only the changes since the base image. */
  private volatile boolean builds;

  /** True if the running {@code mosd-live} can write incremental images. */
  private boolean knowsChanges;

  private boolean runs;
  private boolean saved;

  /** Why the program cannot be checkpointed on this node, or null. */
  private String unable;

  /** True if the most recently requested image includes the system libraries. */
  private volatile boolean carries;

  /** True if the next image may be restored after an update of the system libraries. */
  private boolean isStored;

  /** Whether the next host mounts the home's files too, so that the job can keep its locks. */
  private boolean carriesLocks;

  private int failuresInARow;
  private long keepSinceNanos;
  private volatile long saveSinceNanos;
  private volatile boolean packing;
  private long dueNanos;

  CriuCheckpointer(WorkloadRequest order, WorkloadServices place, Consumer<WorkloadEvent> tell) {
    super(order, place, tell);
    this.tools = place.settings().live();
    // Attached jobs get no periodic checkpoints: a restore would repeat output that the client has
    // already seen.
    boolean alone = order.spec().attached() == null;
    this.pace = alone ? place.settings().java().pace(order.spec()) : new CheckpointPace(0, 0);
    this.travels = travels(order);
    if (!order.devices().isEmpty()) {
      unable =
          "the job has been assigned a device ("
              + String.join(", ", order.devices().keySet())
              + "), and a running program cannot switch to another device";
    }
    if (order.image() != null) {
      wholeAtMillis = order.image().wholeAtMillis();
    }
  }

  /** Returns the directory that migrates with the command. */
  static Path travels(WorkloadRequest order) {
    return order.directory().resolve("travels");
  }

  @Override
  List<String> command(List<String> program) throws IOException {
    runs = saved = builds = false;
    knowsChanges = true;
    List<String> command = new ArrayList<>(tools.command(order::visible));
    DirectoryOrigin origin = order.spec().origin();
    if (origin != null
        && order.spec().staging() == null
        && origin.path().equals(order.spec().cwd())) {
      command.add("-s");
    }
    if (order.files() != null) {
      command.addAll(List.of("-m", order.files().mount().anyExport()));
    }
    command.addAll(
        List.of(
            "-t", order.visible(travels).toString(), order.visible(checkpoints.path()).toString()));
    command.addAll(program);
    return command;
  }

  @Override
  void addDefaults(Map<String, String> environment) {
    DEFAULTS.forEach(environment::putIfAbsent);
  }

  @Override
  void willBeStored() {
    isStored = true;
  }

  void willMoveTo(NodeName target) {
    DirectoryOrigin origin = order.spec().origin();
    carriesLocks =
        target != null
            && order.files() != null
            && !target.equals(origin.node())
            && !ExportRules.toMount(origin.exports(), origin.sharedWith().contains(target))
                .isEmpty();
  }

  @Override
  String unable() {
    return unable;
  }

  @Override
  Path told() {
    return null;
  }

  @Override
  boolean isSteered() {
    return true;
  }

  @Override
  boolean bringsFiles() {
    return true;
  }

  @Override
  void lay(Blob image) throws IOException {
    if (image == null) {
      super.lay(null);
      users().as(user(), () -> Files.createDirectories(travels.resolve("tmp")));
    } else {
      // The private directory is restored from the image.
      users().run(user(), () -> Trees.delete(travels));
      layBut(image);
    }
  }

  @Override
  WorkloadEvent.Refused prepareFiles(Blob image) throws IOException {
    byte[] mark = image == null ? null : checkpoints.take(MARK);
    if (image == null
        || order.spec().exports() == null
        || (mark == null && order.files() == null)) {
      return null;
    }
    String id = mark == null ? image.sha256() : new String(mark, StandardCharsets.US_ASCII);
    try {
      String obstacle =
          place
              .rollback()
              .apply(new Resumption(order.id(), order.incarnation(), id, mark != null))
              .join()
              .obstacle();
      return obstacle == null
          ? null
          : new WorkloadEvent.Refused(
              RefusalCode.IMAGE_STALE,
              "cannot roll the job's files back to the checkpoint: " + obstacle);
    } catch (CompletionException e) {
      return new WorkloadEvent.Refused(
          RefusalCode.FULL,
          "the home node cannot prepare the job's files: " + ErrorMessages.of(e.getCause()));
    }
  }

  private Users users() {
    return place.files().users();
  }

  private String user() {
    return order.spec().user();
  }

  /**
   * Unpacks the image except for large memory files, which are read in place; see {@code
   * node/keeper/live/memory.c}.
   */
  private void layBut(Blob image) throws IOException {
    Blob older = place.blobs().older(image.sha256());
    whole = older == null ? image : older;
    cameByChanges = older != null;
    List<DirectoryImage.Left> left =
        checkpoints.unpackBut(image, older == null ? PAGES : CHANGED, LEFT_BYTES_MIN);
    if (older != null) {
      note("older", older, List.of());
    }
    if (!left.isEmpty()) {
      note("pages", image, left);
    }
  }

  private void note(String name, Blob in, List<DirectoryImage.Left> left) throws IOException {
    StringBuilder lines = new StringBuilder(readable(in) + "\n");
    for (DirectoryImage.Left file : left) {
      lines.append(file.name() + " " + file.position() + " " + file.bytes() + "\n");
    }
    users().as(user(), () -> Files.writeString(checkpoints.path().resolve(name), lines));
  }

  /** Returns a path at which {@code mosd-live} can read the image. */
  private Path readable(Blob image) throws IOException {
    return order.visible(place.files().lend(user(), image.sha256()));
  }

  @Override
  boolean ask(KeeperWorkload running, long pid, boolean blocks) {
    // The program keeps running until the previous checkpoint has been archived.
    if (!runs || keepSinceNanos != 0 || packing) {
      return false;
    }
    saveSinceNanos = System.nanoTime();
    Blob older = whole;
    boolean builds = knowsChanges && older != null && older.bytes() >= OLDER_BYTES_MIN;
    if (carriesLocks) {
      order(running, "locks");
    }
    pack(running, builds ? "save" + named(older) : "save", isStored);
    isStored = false;
    return true;
  }

  /**
   * Returns the argument of {@code save}, or "" for a slower full dump if the base image is gone.
   */
  private String named(Blob older) {
    try {
      return " " + readable(older);
    } catch (IOException gone) {
      return "";
    }
  }

  @Override
  boolean hasSaved(WorkloadExit exit) {
    return saved;
  }

  @Override
  void look(KeeperWorkload running) {
    boolean isDue = pace.isOn() && System.nanoTime() - dueNanos >= 0;
    if (runs && isDue) {
      keep(running);
    }
  }

  /** Requests a checkpoint of the running program, unless one is in progress. */
  void keep(KeeperWorkload running) {
    if (!runs || keepSinceNanos != 0 || packing) {
      return;
    }
    if (unable != null) {
      kept(false, 0, 0);
      tell.accept(new WorkloadEvent.CheckpointFailed(unable));
      return;
    }
    keepSinceNanos = System.nanoTime();
    pack(running, "keep", false);
  }

  /** An image includes the job's libraries if it is stored, or if another node has other builds. */
  private void pack(KeeperWorkload running, String how, boolean forStorage) {
    carries = forStorage || place.others().get().stream().anyMatch(kind()::isOtherBuildOf);
    if (carries) {
      order(running, "carry");
    }
    order(running, how);
  }

  /** Notifies {@code mosd-live} that all pending input has reached the stdin pipe. */
  void hasAllInput(KeeperWorkload running) {
    order(running, "all");
  }

  @Override
  String format() {
    String format = (carries ? kind().carried() : kind()).format();
    // Nodes without incremental images read this format as a different C library and reject it.
    return builds ? Image.building(format, wholeAtMillis) : format;
  }

  private MachineCompatibility kind() {
    return LiveProbe.of(tools).kind();
  }

  @Override
  long stoodMillis() {
    return (System.nanoTime() - saveSinceNanos) / 1_000_000;
  }

  @Override
  void taken() {
    packing = false;
  }

  @Override
  void taken(Blob image) {
    whole = image;
    wholeAtMillis = System.currentTimeMillis();
  }

  @Override
  void complete() throws IOException {
    builds = checkpoints.has("changes");
    if (builds) {
      checkpoints.add(DirectoryImage.OLDER, DirectoryImage.older(whole));
    }
  }

  private static void order(KeeperWorkload running, String word) {
    byte[] line = (word + "\n").getBytes(StandardCharsets.US_ASCII);
    if (running.room(WorkloadStream.CONTROL) >= line.length) {
      running.write(WorkloadStream.CONTROL, line);
    }
  }

  /** Records that the program is running, and schedules its first checkpoint. */
  void runs() {
    runs = true;
    // After an incremental restore, take a full image soon, or each later increment would be
    // larger.
    long wait = cameByChanges ? Math.min(SOON_NANOS, pace.intervalNanos()) : pace.intervalNanos();
    dueNanos = System.nanoTime() + wait;
  }

  /**
   * Takes over a program from the previous daemon. Its {@code mosd-live} may be an older version.
   */
  void adopted(long pid) {
    try {
      knowsChanges = Files.isSameFile(Path.of("/proc/" + pid + "/exe"), tools.starter());
    } catch (IOException unknown) {
      knowsChanges = false;
    }
    runs();
  }

  /** Records that the program runs but cannot be checkpointed. */
  void cannot(String why) {
    unable = why;
  }

  /** Records that the dump is complete and the program is about to exit. */
  void saved() {
    saved = true;
  }

  /**
   * Archives a committed checkpoint of the running program and schedules the next one, with backoff
   * after repeated failures.
   */
  void kept(boolean committed, long stdout, long stderr) {
    long now = System.nanoTime();
    if (committed) {
      pace.took(now - keepSinceNanos);
      packing = true;
      take(stdout, stderr);
    }
    keepSinceNanos = 0;
    failuresInARow = committed ? 0 : failuresInARow + 1;
    int doublings = Math.clamp(failuresInARow - FAILURES_BEFORE_BACKOFF, 0, 10);
    long interval = pace.intervalNanos();
    dueNanos =
        now
            + Math.max(
                interval,
                Math.min(RETRY_NANOS_MAX, Math.min(RETRY_NANOS_MAX, interval) << doublings));
  }
}
