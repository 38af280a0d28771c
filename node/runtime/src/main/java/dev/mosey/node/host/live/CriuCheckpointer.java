package dev.mosey.node.host.live;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.host.checkpoint.Checkpointer;
import dev.mosey.node.host.code.JobCode;
import dev.mosey.node.host.live.CheckpointAccount.Purpose;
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
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.stream.MemoryChannel;
import dev.mosey.node.user.Users;
import dev.mosey.policy.checkpoint.CheckpointRules;
import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.program.worker.CheckpointPace;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.image.Trees;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.protocol.text.ProgressPattern;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Checkpoints an unmodified command with CRIU. The command runs under {@code mosd-live} (see {@code
 * node/keeper/live}), which takes one-line commands over the control channel.
 */
public final class CriuCheckpointer extends Checkpointer {
  private static final String USAGE_FILE = "usage";

  /** The file that marks an incremental image. */
  private static final String CHANGES_FILE = "changes";

  /** The file that marks a partial image. */
  private static final String PLACEMENT_FILE = "placement";

  /** Holds the nanoseconds since the last checkpoint, which a partial image does not replace. */
  private static final String UNSAVED_FILE = "unsaved";

  /** Limits the code scans that can delay an eviction, as before a shutdown or sleep. */
  private static final Duration URGENT_SCAN_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(1));

  /** The progress of the latest spawn, as {@code mosd-live} reports it. */
  private enum Phase {
    /** The program is being started or restored, or runs without support for checkpoints. */
    STARTING,
    RUNNING,
    /** The program has been dumped and exits. */
    SAVED
  }

  private enum Content {
    FULL,
    /** The changes since the most recent full image, in the format that all releases read. */
    DIFFERENTIAL,
    /** The changes since an image that may be incremental too. */
    CHAINED,
    /** All but the memory that a direct migration has copied. */
    PARTIAL
  }

  private final LiveTools tools;
  private final CheckpointCycle cycle;
  private final Leftovers leftovers;
  private final DirectorySize privateFiles;
  private final JobCode code;

  /** Migrates with the program, which sees it under the same path on every node. */
  private final Path privateDirectory;

  private final ImageChain chain;
  private final ExportedFiles exportedFiles;
  private final CheckpointAccount account;

  /** When the most recent full image was taken. */
  private volatile long baseTakenAtMillis;

  /** The kind of the most recent image. */
  private volatile Content content = Content.FULL;

  /** The bases of the running program's latest dump; none if a full image was requested. */
  private volatile List<Blob> requestedBases = List.of();

  /** True if the running program's latest dump counts against the write budget. */
  private volatile boolean isBudgeted;

  /** The size of the last periodic increment, which predicts that of the next. */
  private volatile long incrementBytes;

  /** True if a requested full checkpoint waits for space, or for an incremental one. */
  private boolean needsFullCheckpoint;

  /** True from a request to save until the program runs again, even if the pause is cancelled. */
  private boolean isSaving;

  /** True if the running {@code mosd-live} is of this version. */
  private boolean isHelperCurrent;

  private volatile Phase phase = Phase.STARTING;

  /** True while a dump waits for all pending input to reach the program's stdin pipe. */
  private boolean awaitsInput;

  /** Why the program cannot be checkpointed on this node, or null. */
  private volatile String unsupportedReason;

  /** True if the most recently requested image includes the system libraries. */
  private volatile boolean includesLibraries;

  /** Unless it migrates, the next save may be restored after an update of the system libraries. */
  private Purpose savePurpose = Purpose.MIGRATION;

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

  /** True if the next save ends a direct migration. */
  private volatile boolean isDirect;

  /** The socket from which the next spawn receives the program's memory, or null. */
  private volatile Path memorySocket;

  /** The latest partial image, or null. */
  private volatile Blob partialImage;

  private boolean isCompletionRequested;

  /** How long the restored program had run since its last checkpoint. */
  private volatile long unsavedNanos;

  private volatile long saveStartNanos;
  private volatile long rssBytes;
  private volatile EarlierUsage earlierUsage = EarlierUsage.NONE;

  /** The usage to send with the next saved image, or null. */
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
    this.chain = new ImageChain(request, services);
    this.exportedFiles = new ExportedFiles(request, services, checkpoints);
    this.account = new CheckpointAccount(services, request.id().home());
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
    isHelperCurrent = true;
    List<String> command = new ArrayList<>(tools.command(request::visiblePath));
    if (isStaged) {
      command.add("-h");
    }
    if (memorySocket != null) {
      command.addAll(List.of("-r", request.visiblePath(memorySocket).toString()));
      memorySocket = null;
    }
    command.addAll(LiveOptions.of(request, services, leftovers));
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
  public void prepareForStorage(boolean isForHome) {
    savePurpose = isForHome ? Purpose.FOR_HOME : Purpose.EVICTION;
  }

  /** Keeps the program stopped after the next restore, until {@link #resume}. */
  public void stage() {
    isStaged = true;
  }

  /** Like {@link #stage}, before there is an image. Returns a refusal or null. Blocks. */
  public WorkloadEvent.Refused prepareToReceive(MemoryChannel channel) {
    stage();
    try {
      services.files().createGuestDirectory(request);
      super.prepareDirectory(/* image= */ null);
      memorySocket = channel.listen(request.directory());
      return exportedFiles.requestAccess();
    } catch (IOException | RuntimeException e) {
      return WorkloadEvent.Refused.ofPreparation(e);
    }
  }

  /** Takes the job's instruction sets from the partial image that has followed its memory. */
  public void inheritCode(Image image) {
    code.inherit(MachineCompatibility.ofImage(image.format()).code());
  }

  /** Asks for the held program's partial image to be completed, once there is space for that. */
  public void requestCompletion(KeeperWorkload workload) {
    if (!isCompletionRequested) {
      OptionalLong limit = account.tryReserve(fullBytes(), Purpose.MIGRATION);
      isCompletionRequested = limit.isPresent();
      limit.ifPresent(bytes -> sendCommand(workload, "complete " + bytes));
    }
  }

  /** Stores the completed image, or returns null. Blocks, and needs no lock. */
  public Blob archiveCompleted() {
    try {
      checkpoints.addToCommit(UNSAVED_FILE, Json.bytes(0));
      exportedFiles.inheritPosition(partialImage);
      return archiveAgain();
    } catch (IOException | RuntimeException e) {
      events.accept(new WorkloadEvent.CheckpointFailed(ErrorMessages.of(e)));
      return null;
    }
  }

  @Override
  protected boolean isPartial() {
    return content == Content.PARTIAL;
  }

  /** Continues a program that is staged, or held after a save. */
  public void resume(KeeperWorkload workload) {
    hasFailedMigration |= !isStaged;
    isStaged = false;
    isSaving = false;
    account.release();
    sendCommand(workload, "resume");
  }

  public EarlierUsage earlierUsage() {
    return earlierUsage;
  }

  public void setMigrationTarget(NodeName target, EarlierUsage usage, boolean isDirect) {
    this.isDirect = isDirect;
    departingUsage = target == null ? usage.sizeOnly() : usage;
    holdsProgram = target != null;
    if (target != null) {
      savePurpose = Purpose.MIGRATION;
    }
    Duration halfGrace = Duration.ofMillis(request.spec().graceMillis() / 2);
    boolean isUrgent = savePurpose == Purpose.EVICTION;
    code.setTarget(
        target, isUrgent ? Collections.min(List.of(halfGrace, URGENT_SCAN_TIMEOUT)) : halfGrace);
    DirectoryOrigin origin = request.spec().origin();
    migratesLocks =
        target != null
            && request.files() != null
            && !DirectoryRules.ownsFiles(target, request.spec())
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
      users().runAs(user(), this::prepareFirstStart);
    } else {
      // The private directory is restored from the image.
      users().runAs(user(), () -> Trees.delete(privateDirectory));
      chain.unpack(image, checkpoints);
      byte[] unsaved = checkpoints.takeFile(UNSAVED_FILE);
      unsavedNanos = unsaved == null ? 0 : Json.parse(unsaved, Long.class);
      if (users().callAs(user(), () -> Files.exists(checkpoints.path().resolve(PLACEMENT_FILE)))) {
        chain.endWith(/* newFullImage= */ null);
      }
      byte[] usage = checkpoints.takeFile(USAGE_FILE);
      earlierUsage = usage == null ? EarlierUsage.NONE : Json.parse(usage, EarlierUsage.class);
    }
  }

  @Override
  public WorkloadEvent.Refused prepareFiles(Blob image) throws IOException {
    return exportedFiles.prepare(image, isStaged);
  }

  /** {@code mosd-live} creates the other directories for the first checkpoint. */
  private void prepareFirstStart() throws IOException {
    if (Files.exists(checkpoints.path())) {
      Trees.delete(checkpoints.path());
    }
    boolean hasPrivateFiles =
        request.spec().slurm() != null
            || request.environment().containsKey(ProgressPattern.VARIABLE);
    Files.createDirectories(hasPrivateFiles ? privateDirectory : request.directory());
  }

  private Users users() {
    return services.files().users();
  }

  private String user() {
    return request.spec().user();
  }

  @Override
  public void prepareSave(long pid) {
    if (phase == Phase.RUNNING) {
      code.prepareSave(pid);
    }
    Blob base = chain.fullImage();
    if (!isDirect && base != null && base.bytes() >= CheckpointRules.BASE_BYTES_MIN) {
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
    Blob base = chain.fullImage();
    boolean useBase =
        !isDirect
            && isHelperCurrent
            && base != null
            && base.bytes() >= CheckpointRules.BASE_BYTES_MIN;
    ExposedBase exposed = exposedBase;
    if (useBase && (exposed == null || !exposed.image().equals(base))) {
      return false;
    }
    if (!tryReserveSpace(workload, isDirect ? privateFiles.bytes() : fullBytes(), savePurpose)) {
      return false;
    }
    if (savePurpose != Purpose.FOR_HOME) {
      sendCommand(workload, "try");
    }
    exposedBase = null;
    isSaving = true;
    needsFullCheckpoint = false;
    if (holdsProgram) {
      sendCommand(workload, "hold");
    }
    if (migratesLocks) {
      sendCommand(workload, "locks");
    }
    requestDump(
        workload, useBase ? "save" + exposed.argument() : "save", savePurpose != Purpose.MIGRATION);
    return true;
  }

  /**
   * Returns the argument of {@code save}, or "" for a slower full dump if the base image is gone.
   */
  private String baseArgument(Blob base) {
    try {
      return " " + chain.readablePath(base);
    } catch (IOException | StoreException e) {
      return "";
    }
  }

  @Override
  public boolean hasSaved(WorkloadExit exit) {
    return phase == Phase.SAVED;
  }

  /** True if the program has started, and no checkpoint is in progress. */
  public boolean canDump() {
    return phase != Phase.STARTING && cycle.isIdle();
  }

  @Override
  public void poll(KeeperWorkload workload) {
    if (needsFullCheckpoint) {
      requestCheckpoint(workload);
    }
    // Without the home, a checkpoint could not be stored, and would block on mounted files.
    if (!cycle.isDue(System.nanoTime())
        || !canDump()
        || isSaving
        || !services.attachments().isReachable(request.id().home())) {
      return;
    }
    List<Blob> bases = usableBases();
    if (!CheckpointRules.isBudgeted(request.spec())
        || (canAfford(bases) && privateFiles.refresh() && canAfford(bases))) {
      tryCheckpoint(workload, bases, /* isPeriodic= */ true);
    }
  }

  /** Returns no bases unless every node could store and restore another increment. */
  private List<Blob> usableBases() {
    List<Blob> bases = chain.bases();
    boolean areUsable =
        isHelperCurrent
            && !bases.isEmpty()
            && account.hasSpaceForIncrement(bases)
            && liveMembers()
                .allMatch(
                    node -> node.imageVersion() >= MachineCompatibility.CHAINED_IMAGE_VERSION);
    return areUsable ? bases : List.of();
  }

  private boolean canAfford(List<Blob> bases) {
    long nowNanos = System.nanoTime();
    long bytes = bases.isEmpty() ? fullBytes() : Math.max(incrementBytes, privateFiles.bytes());
    return cycle.canAfford(bytes, nowNanos)
        && account.isWithinBudget(bytes, cycle.idleNanos(nowNanos));
  }

  /** A rough estimate. {@code mosd-live} measures the job before it stops it. */
  private long fullBytes() {
    return rssBytes + privateFiles.bytes();
  }

  /** Records the program's memory. Needs no lock. */
  public void onUsage(long bytes) {
    rssBytes = bytes;
  }

  /**
   * Requests a full checkpoint of the running program, as the base of a migration. One that is in
   * progress suffices.
   */
  public void requestCheckpoint(KeeperWorkload workload) {
    if (canDump() && !isSaving) {
      needsFullCheckpoint = !tryCheckpoint(workload, List.of(), /* isPeriodic= */ false);
    } else {
      needsFullCheckpoint = !cycle.isIdle() && !requestedBases.isEmpty();
    }
  }

  /** Returns false if the checkpoint must wait for space. */
  private boolean tryCheckpoint(KeeperWorkload workload, List<Blob> bases, boolean isPeriodic) {
    if (unsupportedReason != null) {
      cycle.onDumpRequested(System.nanoTime());
      cycle.onDumpFailed(System.nanoTime());
      events.accept(new WorkloadEvent.CheckpointFailed(unsupportedReason));
      return true;
    }
    if (!tryReserveSpace(
        workload, fullBytes(), isPeriodic ? Purpose.FOR_HOME : Purpose.MIGRATION)) {
      return false;
    }
    cycle.onDumpRequested(System.nanoTime());
    requestedBases = bases;
    isBudgeted = isPeriodic && CheckpointRules.isBudgeted(request.spec());
    requestDump(
        workload, bases.isEmpty() ? "keep" : "keep " + chain.basesFile(), /* forStorage= */ false);
    return true;
  }

  private boolean tryReserveSpace(KeeperWorkload workload, long expectedBytes, Purpose purpose) {
    OptionalLong limit = account.tryReserve(expectedBytes, purpose);
    limit.ifPresent(bytes -> sendCommand(workload, "limit " + bytes));
    return limit.isPresent();
  }

  /** An image includes the job's libraries if it is stored, or if another node has other builds. */
  private void requestDump(KeeperWorkload workload, String command, boolean forStorage) {
    includesLibraries =
        forStorage || hasFailedMigration || liveMembers().anyMatch(compatibility()::isOtherBuildOf);
    if (includesLibraries) {
      sendCommand(workload, "carry");
    }
    if (code.onDumpRequested()) {
      sendCommand(workload, "ask");
    }
    sendCommand(workload, command);
  }

  private Stream<MachineCompatibility> liveMembers() {
    return services.peers().get().stream()
        .filter(MembershipView.Node::member)
        .map(node -> MachineCompatibility.fromResources(node.resources()))
        .filter(Objects::nonNull);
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

  /** Returns true from a save that has ended the program until it runs again. */
  public boolean isRestoring() {
    return phase != Phase.RUNNING && unsupportedReason == null;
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
    if (content == Content.CHAINED) {
      requirements = requirements.withImageVersion(MachineCompatibility.CHAINED_IMAGE_VERSION);
    }
    String format =
        (includesLibraries ? requirements.withBundledLibraries() : requirements).format();
    if (isPartial()) {
      return Image.partial(format);
    }
    // Nodes without incremental images read this format as a different C library and reject it.
    return content == Content.FULL ? format : Image.building(format, baseTakenAtMillis);
  }

  private MachineCompatibility compatibility() {
    return LiveProbe.of(tools).compatibility().forJob(request.spec());
  }

  @Override
  protected long pausedMillis() {
    return (System.nanoTime() - saveStartNanos) / 1_000_000;
  }

  @Override
  protected void onArchivingFinished(boolean hasSucceeded) {
    if (!hasSucceeded) {
      chain.end();
    }
    account.release();
    cycle.onArchivingFinished(hasSucceeded);
  }

  @Override
  protected void beforeArchivingDetached() throws IOException {
    code.scanDumpedCode(URGENT_SCAN_TIMEOUT);
    content = checkpoints.detachedContains(CHANGES_FILE) ? Content.CHAINED : Content.FULL;
    if (content == Content.FULL) {
      return;
    }
    // A dump that the previous daemon requested has unknown bases.
    List<Blob> bases = requestedBases;
    if (bases.isEmpty() || !bases.stream().allMatch(base -> services.blobs().has(base.sha256()))) {
      throw new IOException("the previous checkpoint is no longer available on this node");
    }
    checkpoints.addToDetached(DirectoryImage.OLDER, DirectoryImage.older(bases.getFirst()));
  }

  @Override
  protected void onArchived(Blob image) {
    if (content == Content.FULL) {
      baseTakenAtMillis = System.currentTimeMillis();
    } else {
      incrementBytes = image.bytes();
    }
    if (isBudgeted) {
      account.charge(image.bytes());
    }
    chain.continueFrom(image);
  }

  @Override
  protected void beforeArchive() throws IOException {
    // The host keeps only its latest image, which this one will be.
    chain.end();
    if (departingUsage != null) {
      checkpoints.addToCommit(USAGE_FILE, Json.bytes(departingUsage));
    }
    content = checkpoints.commitContains(CHANGES_FILE) ? Content.DIFFERENTIAL : Content.FULL;
    if (checkpoints.commitContains(PLACEMENT_FILE)) {
      content = Content.PARTIAL;
      checkpoints.addToCommit(UNSAVED_FILE, Json.bytes(cycle.unsavedNanos(System.nanoTime())));
    } else if (content == Content.DIFFERENTIAL) {
      checkpoints.addToCommit(DirectoryImage.OLDER, DirectoryImage.older(chain.fullImage()));
    }
  }

  @Override
  protected void onSaveArchived(Blob image) {
    partialImage = isPartial() ? image : null;
    if (image != null && content == Content.FULL) {
      chain.endWith(image);
      baseTakenAtMillis = System.currentTimeMillis();
    }
    account.release();
  }

  /** Sends a line to {@code mosd-live}. The caller holds the workload's lock. */
  public static void sendCommand(KeeperWorkload workload, String command) {
    byte[] line = (command + "\n").getBytes(StandardCharsets.UTF_8);
    if (workload.inputCapacity(WorkloadStream.CONTROL) >= line.length) {
      workload.write(WorkloadStream.CONTROL, line);
    }
  }

  /** Records that the program is running, and schedules its first checkpoint. */
  public void onRunning() {
    phase = Phase.RUNNING;
    isSaving = false;
    account.release();
    cycle.scheduleFirst(System.nanoTime() - unsavedNanos);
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
    archiveCommitAsync(stdout, stderr, cycle.lastDumpNanos() / 1_000_000);
  }

  /** Records that a dump has failed and the program keeps running. */
  public void onDumpFailed() {
    awaitsInput = false;
    isSaving = false;
    account.release();
    cycle.onDumpFailed(System.nanoTime());
  }

  /** Explains why {@code mosd-live} has refused a checkpoint of this size. */
  public String sizeRefusal(long bytes) {
    return account.refusal(bytes);
  }

  /** Releases the space of a dump that the exit has cut short. A saved one is archived next. */
  public void onExited() {
    if (phase != Phase.SAVED) {
      account.release();
    }
  }

  /** Releases the space that is reserved for a dump. Needs no lock. */
  public void releaseSpace() {
    account.release();
  }
}
