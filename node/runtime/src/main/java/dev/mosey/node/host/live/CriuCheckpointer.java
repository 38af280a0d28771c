package dev.mosey.node.host.live;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.files.daemon.Resumption;
import dev.mosey.node.host.checkpoint.Checkpointer;
import dev.mosey.node.host.code.JobCode;
import dev.mosey.node.host.workload.EarlierUsage;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.Leftovers;
import dev.mosey.node.host.workload.LiveTools;
import dev.mosey.node.host.workload.LiveVariables;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.program.worker.CheckpointPace;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.image.Trees;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.json.Json;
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
import java.util.stream.Stream;

/**
 * Checkpoints an unmodified command with CRIU. The command runs under {@code mosd-live} (see {@code
 * node/keeper/live}), which takes one-line commands over the control channel.
 */
public final class CriuCheckpointer extends Checkpointer {
  /** The result of a staged restore that must wait for the commit. */
  public static final WorkloadEvent.Refused STAGING_UNSUPPORTED =
      new WorkloadEvent.Refused(RefusalCode.STALE, "the home node runs an older version");

  /** Matches CRIU's memory dump files. */
  private static final Pattern PAGES_FILES = Pattern.compile("pages-\\d+\\.img");

  /** Matches the file with the pages that have changed since the base image. */
  private static final Pattern CHANGED_PAGES_FILE = Pattern.compile("changed");

  /**
   * The file with an image's position in the home's undo log; see {@code node/keeper/live/mount.c}.
   */
  private static final String UNDO_MARK_FILE = "mark";

  private static final String USAGE_FILE = "usage";
  private static final long IN_PLACE_BYTES_MIN = 1 << 20;

  /** Smaller images are not used as a base, because sending them is as fast as comparing them. */
  private static final long BASE_BYTES_MIN = 8 << 20;

  /** The progress of the latest spawn, as {@code mosd-live} reports it. */
  private enum Phase {
    /** The program is being started or restored, or runs without support for checkpoints. */
    STARTING,
    RUNNING,
    /** The program has been dumped and exits. */
    SAVED
  }

  private final LiveTools tools;
  private final CheckpointCycle cycle;
  private final Leftovers leftovers;
  private final DirectorySize privateFiles;
  private final JobCode code;

  /** Migrates with the program, which sees it under the same path on every node. */
  private final Path privateDirectory;

  /** The most recent full (not incremental) image, or null if there is none. */
  private volatile Blob baseImage;

  private volatile long baseTakenAtMillis;

  /** True if the program was restored from an incremental image. */
  private boolean wasRestoredIncrementally;

  /** True if the saved image contains only the changes since the base image. */
  private volatile boolean isIncremental;

  /** True if the running {@code mosd-live} is of this version. */
  private boolean isHelperCurrent;

  private volatile Phase phase = Phase.STARTING;

  /** True while a dump waits for all pending input to reach the program's stdin pipe. */
  private boolean awaitsInput;

  /** Why the program cannot be checkpointed on this node, or null. */
  private String unsupportedReason;

  /** True if the most recently requested image includes the system libraries. */
  private volatile boolean includesLibraries;

  /** True if the next image may be restored after an update of the system libraries. */
  private boolean isForStorage;

  /** Whether the next host mounts the home's files too, so that the job can keep its locks. */
  private boolean migratesLocks;

  /**
   * Whether the next save leaves the program stopped, so that it can continue if a migration fails.
   */
  private boolean holdsProgram;

  /** True while a restored program must wait for the commit of its migration. */
  private volatile boolean isStaged;

  /** The target may have had other system files, although its libraries are the same. */
  private boolean hasFailedMigration;

  private volatile long saveStartNanos;
  private volatile long rssBytes;
  private volatile EarlierUsage earlierUsage = EarlierUsage.NONE;

  /** The usage to send with the next saved image, or null if that is not for a migration. */
  private volatile EarlierUsage departingUsage;

  /** A base image, and the argument with which {@code save} finds it. */
  private record ExposedBase(Blob image, String argument) {}

  /** Set by {@link #prepareSave} for the next save, or null. */
  private volatile ExposedBase exposedBase;

  public CriuCheckpointer(
      WorkloadRequest request, WorkloadServices services, Consumer<WorkloadEvent> events) {
    super(request, services, events);
    this.tools = services.settings().live();
    // Attached jobs get no periodic checkpoints: a restore would repeat output that the client has
    // already seen.
    boolean isDetached = request.spec().attached() == null;
    CheckpointPace pace =
        isDetached ? services.settings().java().pace(request.spec()) : new CheckpointPace(0, 0);
    this.cycle = new CheckpointCycle(pace);
    this.privateDirectory = request.privateDirectory();
    this.leftovers = services.files().leftoversOf(request);
    this.privateFiles = new DirectorySize(this::migratingDirectories, services.blockingExecutor());
    if (!request.devices().isEmpty()) {
      unsupportedReason =
          "the job has been assigned a device ("
              + String.join(", ", request.devices().keySet())
              + "), and a running program cannot switch to another device";
    }
    if (request.image() != null) {
      baseTakenAtMillis = request.image().wholeAtMillis();
    }
    MachineCompatibility earlier =
        request.image() == null ? null : MachineCompatibility.ofImage(request.image().format());
    this.code =
        new JobCode(
            services.code(),
            request.id(),
            user(),
            earlier == null ? InstructionUse.BASIC : earlier.code(),
            this::compatibility);
    if (LiveVariables.requiresWholeCpu(request.environment())) {
      code.requireAllSets("a job with MOSEY_STRICT_CPU");
    }
  }

  /** Returns the tracker of the job's instruction sets, which needs no lock. */
  public JobCode code() {
    return code;
  }

  /** Samples the job's code from time to time, unless that would block on mounted files. */
  public void sampleCode(long pid) {
    if (phase == Phase.RUNNING && services.attachments().isReachable(request.id().home())) {
      code.sampleIfDue(pid);
    }
  }

  private Stream<Path> migratingDirectories() {
    return Stream.concat(
        Stream.of(privateDirectory), leftovers.temporaryDirectory(user()).stream());
  }

  @Override
  public List<String> command(List<String> program) throws IOException {
    phase = Phase.STARTING;
    isIncremental = false;
    isHelperCurrent = true;
    List<String> command = new ArrayList<>(tools.command(request::visiblePath));
    DirectoryOrigin origin = request.spec().origin();
    if (origin != null
        && request.spec().staging() == null
        && origin.path().equals(request.spec().cwd())) {
      command.add("-s");
    }
    if (isStaged) {
      command.add("-h");
    }
    if (request.spec().options().startsPlain()) {
      command.addAll(List.of("-n", services.node().value()));
    }
    command.addAll(List.of("-l", request.visiblePath(leftovers.list()).toString()));
    if (request.spec().exports() != null) {
      request.spec().exports().directories().forEach(path -> command.addAll(List.of("-x", path)));
    }
    command.addAll(List.of("-x", request.visiblePath(request.directory()).toString()));
    String keys = request.environment().get(JobSoftware.HOST_KEYS_VARIABLE);
    if (keys != null) {
      // A restored job has its first host's environment, so the tools read this in /proc/1/cmdline.
      command.addAll(List.of("-x", request.visiblePath(Path.of(keys)).toString()));
    }
    if (request.files() != null) {
      command.addAll(List.of("-m", request.files().mount().anyExport()));
    }
    command.addAll(
        List.of(
            "-t",
            request.visiblePath(privateDirectory).toString(),
            request.visiblePath(checkpoints.path()).toString()));
    command.addAll(program);
    return command;
  }

  @Override
  public void addEnvironmentDefaults(Map<String, String> environment) {
    LiveVariables.addDefaults(environment, request.spec());
  }

  @Override
  public void prepareForStorage() {
    isForStorage = true;
  }

  /** Keeps the program stopped after the next restore, until {@link #resume}. */
  public void stage() {
    isStaged = true;
  }

  /** Continues a program that is staged, or held after a save. */
  public void resume(KeeperWorkload workload) {
    hasFailedMigration |= !isStaged;
    isStaged = false;
    isIncremental = false;
    sendCommand(workload, "resume");
  }

  public EarlierUsage earlierUsage() {
    return earlierUsage;
  }

  public void setMigrationTarget(NodeName target, EarlierUsage usage) {
    departingUsage = target == null ? null : usage;
    holdsProgram = target != null;
    code.setTarget(target);
    DirectoryOrigin origin = request.spec().origin();
    migratesLocks =
        target != null
            && request.files() != null
            && !target.equals(origin.node())
            && !ExportRules.toMount(origin.exports(), origin.sharedWith().contains(target))
                .isEmpty();
  }

  @Override
  public String unsupportedReason() {
    return unsupportedReason;
  }

  @Override
  public Path exposedDirectory() {
    return null;
  }

  @Override
  public boolean usesControlChannel() {
    return true;
  }

  @Override
  public boolean includesWorkDirectory() {
    return true;
  }

  @Override
  public void prepareDirectory(Blob image) throws IOException {
    if (image == null) {
      super.prepareDirectory(/* image= */ null);
      users().callAs(user(), () -> Files.createDirectories(privateDirectory));
    } else {
      // The private directory is restored from the image.
      users().runAs(user(), () -> Trees.delete(privateDirectory));
      unpackExceptPages(image);
      byte[] usage = checkpoints.takeFile(USAGE_FILE);
      earlierUsage = usage == null ? EarlierUsage.NONE : Json.parse(usage, EarlierUsage.class);
    }
  }

  @Override
  public WorkloadEvent.Refused prepareFiles(Blob image) throws IOException {
    byte[] mark = image == null ? null : checkpoints.takeFile(UNDO_MARK_FILE);
    if (image == null || request.spec().exports() == null) {
      return null;
    }
    // An image from the home has no mark, but an earlier attempt may have run it on a mount.
    boolean isNewAttempt = request.image() != null && image.equals(request.image().blob());
    if (request.files() == null && (isStaged || mark == null && !isNewAttempt)) {
      return null;
    }
    String id = mark == null ? image.sha256() : new String(mark, StandardCharsets.US_ASCII);
    try {
      String stagingHost = isStaged ? services.node().value() : null;
      Resumption.Answer answer =
          services
              .rollback()
              .apply(
                  new Resumption(
                      request.id(), request.incarnation(), id, mark != null, stagingHost))
              .join();
      if (answer.unsupported()) {
        return STAGING_UNSUPPORTED;
      }
      String obstacle = answer.obstacle();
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
    return services.files().users();
  }

  private String user() {
    return request.spec().user();
  }

  /**
   * Unpacks the image except for large memory files, which are read in place; see {@code
   * node/keeper/live/memory.c}.
   */
  private void unpackExceptPages(Blob image) throws IOException {
    Blob base = services.blobs().baseImage(image.sha256());
    baseImage = base == null ? image : base;
    wasRestoredIncrementally = base != null;
    List<DirectoryImage.Left> skippedFiles =
        checkpoints.unpackExcept(
            image, base == null ? PAGES_FILES : CHANGED_PAGES_FILE, IN_PLACE_BYTES_MIN);
    if (base != null) {
      writeIndex("older", base, List.of());
    }
    if (!skippedFiles.isEmpty()) {
      writeIndex("pages", image, skippedFiles);
    }
  }

  private void writeIndex(String name, Blob image, List<DirectoryImage.Left> skippedFiles)
      throws IOException {
    StringBuilder lines = new StringBuilder(readablePath(image) + "\n");
    for (DirectoryImage.Left file : skippedFiles) {
      lines.append(file.name() + " " + file.position() + " " + file.bytes() + "\n");
    }
    users().callAs(user(), () -> Files.writeString(checkpoints.path().resolve(name), lines));
  }

  /** Returns a path at which {@code mosd-live} can read the image. */
  private Path readablePath(Blob image) throws IOException {
    return request.visiblePath(services.files().exposeBlob(user(), image.sha256()));
  }

  @Override
  public void prepareSave(long pid) {
    if (phase == Phase.RUNNING) {
      code.prepareMigration(pid);
    }
    Blob base = baseImage;
    if (base != null && base.bytes() >= BASE_BYTES_MIN) {
      exposedBase = new ExposedBase(base, baseArgument(base));
    }
  }

  @Override
  public boolean requestSave(KeeperWorkload workload, long pid, boolean blocksSigterm) {
    // The program keeps running until the previous checkpoint has been archived.
    if (!canDump() || !code.isPrepared()) {
      return false;
    }
    saveStartNanos = System.nanoTime();
    Blob base = baseImage;
    boolean useBase = isHelperCurrent && base != null && base.bytes() >= BASE_BYTES_MIN;
    ExposedBase exposed = exposedBase;
    if (useBase && (exposed == null || !exposed.image().equals(base))) {
      return false;
    }
    exposedBase = null;
    if (holdsProgram) {
      sendCommand(workload, "hold");
    }
    if (migratesLocks) {
      sendCommand(workload, "locks");
    }
    requestDump(workload, useBase ? "save" + exposed.argument() : "save", isForStorage);
    isForStorage = false;
    return true;
  }

  /**
   * Returns the argument of {@code save}, or "" for a slower full dump if the base image is gone.
   */
  private String baseArgument(Blob base) {
    try {
      return " " + readablePath(base);
    } catch (IOException | StoreException e) {
      return "";
    }
  }

  @Override
  public boolean hasSaved(WorkloadExit exit) {
    return phase == Phase.SAVED;
  }

  private boolean canDump() {
    return phase != Phase.STARTING && cycle.isIdle();
  }

  @Override
  public void poll(KeeperWorkload workload) {
    // Without the home, a checkpoint could not be stored, and would block on mounted files.
    if (!cycle.isDue(System.nanoTime())
        || !canDump()
        || !services.attachments().isReachable(request.id().home())) {
      return;
    }
    if (request.spec().checkpointMillis() > 0
        || canAfford() && privateFiles.refresh() && canAfford()) {
      requestCheckpoint(workload);
    }
  }

  private boolean canAfford() {
    return cycle.canAfford(rssBytes + privateFiles.bytes(), System.nanoTime());
  }

  /** Records the program's memory. Needs no lock. */
  public void onUsage(long bytes) {
    rssBytes = bytes;
  }

  /** Requests a checkpoint of the running program, unless one is in progress. */
  public void requestCheckpoint(KeeperWorkload workload) {
    if (!canDump()) {
      return;
    }
    cycle.onDumpRequested(System.nanoTime());
    if (unsupportedReason != null) {
      cycle.onDumpFailed(System.nanoTime());
      events.accept(new WorkloadEvent.CheckpointFailed(unsupportedReason));
      return;
    }

    requestDump(workload, "keep", /* forStorage= */ false);
  }

  /** An image includes the job's libraries if it is stored, or if another node has other builds. */
  private void requestDump(KeeperWorkload workload, String command, boolean forStorage) {
    includesLibraries =
        forStorage
            || hasFailedMigration
            || services.peers().get().stream()
                .filter(MembershipView.Node::member)
                .map(node -> MachineCompatibility.fromResources(node.resources()))
                .anyMatch(compatibility()::isOtherBuildOf);
    if (includesLibraries) {
      sendCommand(workload, "carry");
    }
    if (code.onDumpRequested()) {
      sendCommand(workload, "ask");
    }
    sendCommand(workload, command);
  }

  /**
   * Asks {@code mosd-live} to repeat the number. Requests must not fill the pipe of a stopped
   * helper.
   */
  public void requestEcho(KeeperWorkload workload, long number) {
    if (phase == Phase.RUNNING
        && workload.inputCapacity(WorkloadStream.CONTROL) == KeeperWorkload.INPUT_WINDOW_BYTES) {
      sendCommand(workload, "echo " + number);
    }
  }

  /** Returns true if the program runs under a helper that supports {@link #sendSignal}. */
  public boolean relaysSignals() {
    return isHelperCurrent && phase == Phase.RUNNING;
  }

  /** Signals the program's process group, before any later dump. Needs no lock. */
  public static void sendSignal(KeeperWorkload workload, int number) {
    sendCommand(workload, "signal " + number);
  }

  /** Records that a dump waits for pending input; see {@link #confirmInputIfDrained}. */
  public void onAwaitingInput() {
    awaitsInput = true;
  }

  /** Notifies a waiting {@code mosd-live} once all pending input has reached the stdin pipe. */
  public void confirmInputIfDrained(KeeperWorkload workload) {
    if (awaitsInput
        && workload.inputCapacity(WorkloadStream.STDIN) == KeeperWorkload.INPUT_WINDOW_BYTES) {
      awaitsInput = false;
      sendCommand(workload, "all");
    }
  }

  @Override
  protected String format() {
    MachineCompatibility requirements = compatibility().withCode(code.imageUse());
    String format =
        (includesLibraries ? requirements.withBundledLibraries() : requirements).format();
    // Nodes without incremental images read this format as a different C library and reject it.
    return isIncremental ? Image.building(format, baseTakenAtMillis) : format;
  }

  private MachineCompatibility compatibility() {
    return LiveProbe.of(tools).compatibility().forJob(request.spec());
  }

  @Override
  protected long pausedMillis() {
    return (System.nanoTime() - saveStartNanos) / 1_000_000;
  }

  @Override
  protected void onArchivingFinished() {
    cycle.onArchivingFinished();
  }

  @Override
  protected void onArchived(Blob image) {
    baseImage = image;
    baseTakenAtMillis = System.currentTimeMillis();
  }

  @Override
  protected void beforeArchive() throws IOException {
    if (departingUsage != null) {
      checkpoints.addToCommit(USAGE_FILE, Json.bytes(departingUsage));
    }
    isIncremental = checkpoints.commitContains("changes");
    if (isIncremental) {
      checkpoints.addToCommit(DirectoryImage.OLDER, DirectoryImage.older(baseImage));
    }
  }

  /** Sends a line to {@code mosd-live}. The caller holds the workload's lock. */
  public static void sendCommand(KeeperWorkload workload, String command) {
    byte[] line = (command + "\n").getBytes(StandardCharsets.US_ASCII);
    if (workload.inputCapacity(WorkloadStream.CONTROL) >= line.length) {
      workload.write(WorkloadStream.CONTROL, line);
    }
  }

  /** Records that the program is running, and schedules its first checkpoint. */
  public void onRunning() {
    phase = Phase.RUNNING;
    cycle.scheduleFirst(System.nanoTime(), wasRestoredIncrementally);
  }

  /**
   * Takes over a program from the previous daemon. Its {@code mosd-live} may be an older version.
   */
  public void onAdopted(long pid) {
    try {
      isHelperCurrent = Files.isSameFile(Path.of("/proc/" + pid + "/exe"), tools.launcher());
    } catch (IOException e) {
      isHelperCurrent = false;
    }
    if (!isHelperCurrent) {
      code.requireAllSets("a job that another version has started");
    }
    onRunning();
  }

  /** Records that the program runs but cannot be checkpointed. */
  public void markUnsupported(String reason) {
    unsupportedReason = reason;
  }

  /** Records that the dump is complete and the program is about to exit. */
  public void onSaved() {
    phase = Phase.SAVED;
  }

  /** Archives a committed checkpoint of the running program and schedules the next one. */
  public void onCheckpointed(long stdout, long stderr) {
    cycle.onDumped(System.nanoTime());
    archiveCommitAsync(stdout, stderr);
  }

  /** Records that a dump has failed and the program keeps running. */
  public void onDumpFailed() {
    awaitsInput = false;
    cycle.onDumpFailed(System.nanoTime());
  }
}
