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
 * A command that knows nothing of it is packed by {@code mosd-live}, which runs it: see {@code
 * node/keeper/live}. It is steered by lines over the control channel.
 */
final class CriuCheckpointer extends Checkpointer {
  /** What CRIU calls the contents of memory. */
  private static final Pattern PAGES = Pattern.compile("pages-\\d+\\.img");

  /** What has changed of it since an older image. */
  private static final Pattern CHANGED = Pattern.compile("changed");

  /** Names an image's place in the undo log of the home: see {@code node/keeper/live/mount.c}. */
  private static final String MARK = "mark";

  private static final long LEFT_BYTES_MIN = 1 << 20;

  /** Smaller ones are sent as fast as they are compared. */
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

  /** Goes wherever the program goes, and is called the same there. */
  private final Path travels;

  /** The newest image that builds on no other; null while there is none. */
  private volatile Blob whole;

  private volatile long wholeAtMillis;

  /** What it goes on from builds on that. */
  private boolean cameByChanges;

  /** What it has saved builds on that. */
  private volatile boolean builds;

  /** What runs it can write what has changed since an older image. */
  private boolean knowsChanges;

  private boolean runs;
  private boolean saved;

  /** Why it can't be moved on this node; or null. */
  private String unable;

  /** The image that was asked for last has the system's libraries in it. */
  private volatile boolean carries;

  /** The next image may be restored after an update of the system's libraries. */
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
    // Whoever is attached has had the output that would come again.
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

  /** The directory of a command that goes where it goes. */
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
      // It comes with the image.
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

  /** Its memory is read where it lies: see {@code node/keeper/live/memory.c}. */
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

  /** Where what runs it finds an image. */
  private Path readable(Blob image) throws IOException {
    return order.visible(place.files().lend(user(), image.sha256()));
  }

  @Override
  boolean ask(KeeperWorkload running, long pid, boolean blocks) {
    // While it waits for the last checkpoint to be packed it runs on.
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

  /** It can do without, and takes longer then. */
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

  /** Asks for a checkpoint now, unless one is under way. */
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

  /** Nothing is on its way to its standard input any more. */
  void hasAllInput(KeeperWorkload running) {
    order(running, "all");
  }

  @Override
  String format() {
    String format = (carries ? kind().carried() : kind()).format();
    // Nodes that know of no such take it for another library's, and leave it alone.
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

  /** It runs, and can be packed from now on. */
  void runs() {
    runs = true;
    // What follows would have to carry ever more that has changed since the image that it builds
    // on.
    long wait = cameByChanges ? Math.min(SOON_NANOS, pace.intervalNanos()) : pace.intervalNanos();
    dueNanos = System.nanoTime() + wait;
  }

  /** It runs since before this daemon did: maybe by an earlier version. */
  void adopted(long pid) {
    try {
      knowsChanges = Files.isSameFile(Path.of("/proc/" + pid + "/exe"), tools.starter());
    } catch (IOException unknown) {
      knowsChanges = false;
    }
    runs();
  }

  /** It runs, and stays here. */
  void cannot(String why) {
    unable = why;
  }

  /** It is packed, and ends. */
  void saved() {
    saved = true;
  }

  /** It has committed a checkpoint and runs on, or could not. */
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
