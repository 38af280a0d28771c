package dev.mosey.node.host.command;

import dev.mosey.node.files.wire.Outcome;
import dev.mosey.node.host.checkpoint.Checkpointer;
import dev.mosey.node.host.command.CommandSignals.Route;
import dev.mosey.node.host.live.CriuCheckpointer;
import dev.mosey.node.host.workload.CpuTime;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.ExitDisposition;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.MountedFiles;
import dev.mosey.node.host.workload.TaskSignal;
import dev.mosey.node.host.workload.Workload;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadEvent.StoredImage;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.KeeperWorkload.Scope;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.keeper.WorkloadUsage;
import dev.mosey.node.stream.Attachment;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Runs a command as an OS process tree under the keeper.
 *
 * <p>In the migration modes {@code restart} and {@code never}, a pause stops the processes in
 * place; with {@code restart}, another node then runs the command from the beginning. In the mode
 * {@code checkpoint}, a pause checkpoints and terminates the processes, which are later restarted
 * on this or another node; see {@link Checkpointer}. {@link LiveWorkload} adds the mode {@code
 * live}.
 *
 * <p>This class coordinates the life cycle. {@link CommandLauncher} prepares each spawn, {@link
 * CommandStreams} routes the streams, {@link CommandSignals} delivers signals, {@link CommandPause}
 * tracks the pause request, {@link CommandFreezer} and {@link CommandSaver} carry it out, and
 * {@link ResultCollector} stores the files after the exit.
 */
public sealed class CommandWorkload implements Workload permits LiveWorkload {
  private static final int SIGTERM = 15;
  private static final int SIGKILL = 9;
  private static final int SIGCONT = 18;
  private static final int KILLED_STATUS = 128 + SIGKILL;

  /** Whether the program itself is running yet, as opposed to the helper that launches it. */
  private enum Startup {
    /** The first spawn has not reached the program, so no start has been reported. */
    STARTING,
    STARTED,
    /** A spawn after a checkpoint has not reached the program yet. */
    RESTORING
  }

  private record FinalExit(Exit status, boolean unprompted, long atNanos) {}

  final WorkloadRequest request;
  final WorkloadServices services;
  final Consumer<WorkloadEvent> events;

  /** Null if the job's migration mode has no checkpoints. */
  private final Checkpointer checkpointer;

  /** Null unless the command runs in a mount of its home's files. */
  private final MountedFiles mountedFiles;

  final CommandStreams streams;
  final CommandSignals signals;
  final CommandFreezer freezer;
  final CommandSaver saver;
  private final CommandLauncher launcher;
  private final ResultCollector results;
  private final MemoryLimit memoryLimit;
  private final ControlLines controlLines = new ControlLines();

  final CommandPause pause = new CommandPause();
  private Startup startup = Startup.STARTING;
  private ExitDisposition disposition = ExitDisposition.REPORT_EXIT;
  private long leaseBootMillis;

  /** True if the program is spawned as soon as its lease is renewed. */
  private boolean isSpawnDeferred;

  /** Completes when the latest spawn's directories are no longer being prepared. */
  private CompletableFuture<Void> preparation = CompletableFuture.completedFuture(null);

  /** Completes when the processes of the latest spawn are gone. */
  private CompletableFuture<Void> processesGone = CompletableFuture.completedFuture(null);

  /** Null before a spawn and after its exit. */
  private KeeperWorkload keeperWorkload;

  private long previousCpuMillis;

  /** The PID of the main process, or 0 until the keeper reports it. */
  private long pid;

  /** Set before {@link #adopt} if the task comes from a lane of this daemon. */
  private LaneOrigin laneOrigin;

  /** Replaces the keeper's peak memory, which includes a lane's earlier tasks; otherwise null. */
  private Long ownPeakBytes;

  /** The exit status, held while the task's files are stored; null before the exit. */
  private FinalExit finalExit;

  CommandWorkload(
      WorkloadRequest request,
      WorkloadServices services,
      Consumer<WorkloadEvent> events,
      Checkpointer checkpointer) {
    this.request = request;
    this.services = services;
    this.events = events;
    this.checkpointer = checkpointer;
    this.memoryLimit =
        new MemoryLimit(request.spec().resources().memoryMb(), services.blockingExecutor(), events);
    WorkDirectory workDirectory =
        request.spec().staging() == null ? null : new WorkDirectory(request, services);
    this.signals = new CommandSignals(request.spec(), services.blockingExecutor());
    this.freezer = new CommandFreezer(this, services.blockingExecutor());
    this.saver = new CommandSaver(this, checkpointer, services.blockingExecutor());
    this.streams = new CommandStreams(request, services, events, this::pid, signals);
    this.mountedFiles =
        request.files() == null
            ? null
            : new MountedFiles(request, this::killProcesses, streams::warn);
    this.launcher =
        new CommandLauncher(request, services, streams, checkpointer, workDirectory, mountedFiles);
    this.results =
        new ResultCollector(request, services, streams, events, workDirectory, mountedFiles);
  }

  /** Creates the workload for the job's migration mode. */
  public static CommandWorkload create(
      WorkloadRequest request, WorkloadServices services, Consumer<WorkloadEvent> events) {
    return switch (request.spec().move()) {
      case LIVE ->
          new LiveWorkload(
              request, services, events, new CriuCheckpointer(request, services, events));
      case CHECKPOINT ->
          new CommandWorkload(
              request, services, events, new Checkpointer(request, services, events));
      case NEVER, RESTART, UNKNOWN ->
          new CommandWorkload(request, services, events, /* checkpointer= */ null);
    };
  }

  /** Creates the workload for a task that leaves a lane, which {@link #adopt} then takes over. */
  public static CommandWorkload fromLane(
      WorkloadRequest request,
      WorkloadServices services,
      Consumer<WorkloadEvent> events,
      LaneOrigin origin) {
    CommandWorkload workload = create(request, services, events);
    workload.laneOrigin = origin;
    events.accept(new WorkloadEvent.Usage(0, origin.peakRssBytes(), 0));
    return workload;
  }

  /** Like {@link #discard}, but completes when the attempt number can be used again. */
  public synchronized CompletableFuture<Void> discardCompletely() {
    abandonProcesses();
    return CompletableFuture.allOf(preparation, processesGone).thenCompose(_ -> launcher.cleanUp());
  }

  @Override
  public synchronized void start(long leaseBootMillis) {
    this.leaseBootMillis = leaseBootMillis;
    Blob image = request.image() == null ? null : request.image().blob();
    if (launcher.needsDirectory()) {
      prepareInBackground(() -> prepareAndSpawn(image, /* isFirstSpawn= */ true));
    } else if (launcher.hasInputFile()) {
      spawnInBackground();
    } else {
      spawn();
    }
  }

  @Override
  public synchronized HostHandoverState.WorkloadState handoverState() {
    return new HostHandoverState.WorkloadState(
        keeperWorkload == null ? 0 : keeperWorkload.id(),
        pid,
        previousCpuMillis,
        finalExit == null ? null : finalExit.status(),
        finalExit != null && finalExit.unprompted(),
        streams.clientLead(),
        streams.stdoutBytes(),
        streams.stderrBytes(),
        mountedFiles == null ? null : mountedFiles.mountId(),
        lastingSets(),
        request.hasLaneDirectory() ? request.directory().getFileName().toString() : null);
  }

  /** Returns the instruction sets of the job's own programs, if a migration depends on them. */
  long lastingSets() {
    return 0;
  }

  @Override
  public synchronized String adopt(HostHandoverState.WorkloadState state, long leaseBootMillis) {
    startup = Startup.STARTED;
    previousCpuMillis = state.cpuMillis();
    streams.restoreByteCounts(state.stdout(), state.stderr());

    this.leaseBootMillis = leaseBootMillis;
    if (state.ended() != null) {
      storeFilesAndReportExit(state.ended(), state.itself());
      return null;
    }
    if (state.body() == 0) {
      spawnInBackground();
      return null;
    }
    pid = state.pid();
    ownPeakBytes = request.hasLaneDirectory() ? Long.valueOf(0) : null;
    keeperWorkload =
        laneOrigin == null
            ? services.keeper().adopt(state.body(), new Listener())
            : laneOrigin.connector().apply(new Listener());
    launcher.adoptCgroup();
    connectSignals(/* isRestart= */ false);
    setLease(leaseBootMillis);
    return streams.adoptClient(keeperWorkload, state.clientAhead())
        ? null
        : "the task's stdin and output streams were lost when the host's daemon was replaced by"
            + " another version";
  }

  /** Runs a step after the earlier ones, and before the directories are deleted. Needs the lock. */
  final void prepareInBackground(Runnable step) {
    preparation = preparation.thenRunAsync(step, services.blockingExecutor());
  }

  private void prepareAndSpawn(Blob image, boolean isFirstSpawn) {
    if (prepareDirectories(image, isFirstSpawn)) {
      prepareProgramAndSpawn();
    }
  }

  /** Returns false after reporting a refusal. Blocks. */
  final boolean prepareDirectories(Blob image, boolean isFirstSpawn) {
    WorkloadEvent.Refused refusal = launcher.prepareDirectories(image, isFirstSpawn);
    if (refusal == null && image != null && isFirstSpawn) {
      refusal = restoreSignals();
    }
    if (refusal == null) {
      synchronized (this) {
        previousCpuMillis += isFirstSpawn ? earlierUsage().cpuMillis() : 0;
      }
    } else {
      events.accept(refusal);
    }
    return refusal == null;
  }

  /** Reads the signals of the start image, and returns why that failed, or null. Blocks. */
  WorkloadEvent.Refused restoreSignals() {
    return null;
  }

  /** Returns the signals to store in the image of a pause. */
  List<TaskSignal> signalsForImage() {
    return List.of();
  }

  /** Lets signals reach the running program. Needs the lock. */
  final void connectSignals(boolean isRestart) {
    signals.connect(keeperWorkload, pid, signalRoute(isRestart));
  }

  Route signalRoute(boolean isRestart) {
    if (request.hasLaneDirectory()) {
      return Route.LIVE_HELPER; // The task is not in the process group of its lane.
    }
    return isRestart ? Route.AFTER_HANDLER : Route.DIRECT;
  }

  private void spawnInBackground() {
    services.blockingExecutor().execute(this::prepareProgramAndSpawn);
  }

  /** Runs without the lock, so that the guest's actor never waits for a disk. */
  final void prepareProgramAndSpawn() {
    try {
      launcher.prepareProgramFiles();
      spawn();
    } catch (IllegalArgumentException e) {
      events.accept(new WorkloadEvent.Refused(RefusalCode.NOT_ABLE, ErrorMessages.of(e)));
    } catch (IOException | RuntimeException e) {
      String prefix = request.spec().script() == null ? "" : "cannot prepare the job's script: ";
      events.accept(
          new WorkloadEvent.Refused(
              WorkloadEvent.Refused.ofPreparation(e).code(), prefix + ErrorMessages.of(e)));
    }
  }

  private synchronized void spawn() {
    isSpawnDeferred = awaitsRenewal();
    if (isSpawnDeferred || disposition == ExitDisposition.IGNORE) {
      return;
    }

    try {
      WorkloadSpec spec = launcher.prepareSpawn(leaseBootMillis);
      controlLines.clear();
      ownPeakBytes = null;
      pid = 0;
      if (startup == Startup.STARTED) {
        startup = Startup.RESTORING;
      }
      keeperWorkload = services.keeper().spawn(spec, new Listener());
      processesGone = new CompletableFuture<>();
      if (leaseBootMillis != 0) {
        request.applyLease(keeperWorkload, leaseBootMillis);
      }
    } catch (KeeperException e) {
      RefusalCode code =
          e.reason() == KeeperException.Reason.TOO_LARGE ? RefusalCode.NOT_ABLE : RefusalCode.FULL;
      events.accept(new WorkloadEvent.Refused(code, e.getMessage()));
    } catch (IllegalArgumentException e) {
      events.accept(new WorkloadEvent.Refused(RefusalCode.NOT_ABLE, ErrorMessages.of(e)));
    } catch (IOException e) {
      events.accept(WorkloadEvent.Refused.ofPreparation(e));
    }
  }

  /**
   * Called when the attempt's mounted files are no longer available. The exit is then reported as a
   * loss.
   */
  private synchronized void killProcesses() {
    if (keeperWorkload != null) {
      keeperWorkload.kill();
    }
  }

  @Override
  public boolean isBlockedOnFiles() {
    return mountedFiles != null && mountedFiles.isBlocked();
  }

  @Override
  public synchronized void setLease(long leaseBootMillis) {
    this.leaseBootMillis = leaseBootMillis;
    if (isSpawnDeferred) {
      spawn();
    } else if (keeperWorkload != null) {
      request.applyLease(keeperWorkload, leaseBootMillis);
    }
  }

  /** Returns the processes, or null before a spawn and after its exit. Needs the lock. */
  final KeeperWorkload processes() {
    return keeperWorkload;
  }

  /**
   * Returns true if the program has run, here or elsewhere, and has not finished. Needs the lock.
   */
  final boolean isUnderway() {
    return (hasRunElsewhere() || startup != Startup.STARTING) && finalExit == null;
  }

  /** Returns true if the processes were discarded or have failed to start. Needs the lock. */
  final boolean isAbandoned() {
    return disposition == ExitDisposition.IGNORE;
  }

  /**
   * Returns false if the program has exited, or may already run on another node. Needs the lock.
   */
  boolean hasActiveProgram() {
    return keeperWorkload != null;
  }

  boolean hasRunElsewhere() {
    return request.image() != null;
  }

  final boolean awaitsRenewal() {
    return request.awaitsRenewal(leaseBootMillis, services.bootMillis().getAsLong());
  }

  @Override
  public void signal(int number) {
    send(TaskSignal.toAll(number));
  }

  @Override
  public void signalMainProcess(int number) {
    send(new TaskSignal(number, SignalTarget.BATCH, /* step= */ null));
  }

  @Override
  public void signalSteps(int number, Integer step) {
    send(new TaskSignal(number, SignalTarget.STEPS, step));
  }

  private synchronized void send(TaskSignal signal) {
    // Only signals for the whole task pass through the keeper, which enforces the lease.
    if (signal.number() != SIGCONT || signal.target() == SignalTarget.ALL || !awaitsRenewal()) {
      signals.unlessSuspended(signal.number(), () -> signals.send(signal));
    }
  }

  @Override
  public synchronized void terminate() {
    pause.endSave();
    signals.endSave();
    if (!hasActiveProgram()) {
      kill();
      return;
    }
    freezer.setSuspended(false);
    keeperWorkload.thaw();
    signals.resume();
    keeperWorkload.signal(SIGTERM, Scope.GROUP);
  }

  @Override
  public synchronized void kill() {
    pause.endSave();
    results.recordKill();
    streams.stopWaitingForClient();
    if (mountedFiles != null) {
      mountedFiles.releaseAfterGrace();
    }
    if (keeperWorkload != null) {
      keeperWorkload.kill();
    } else if (finalExit == null) {
      // Cancels a spawn that is still being prepared, because the exit is reported here.
      disposition = ExitDisposition.IGNORE;
      reportKilled();
    }
  }

  @Override
  public synchronized void prepareForStorage(boolean isForHome) {
    if (checkpointer != null) {
      checkpointer.prepareForStorage(isForHome);
    }
  }

  @Override
  public synchronized void pause(int pauseId) {
    if (!hasActiveProgram()) {
      events.accept(new WorkloadEvent.PauseFailed(pauseId, "the task is not running"));
    } else if (checkpointer != null && checkpointer.unsupportedReason() != null) {
      events.accept(new WorkloadEvent.PauseFailed(pauseId, checkpointer.unsupportedReason()));
    } else if (checkpointer != null) {
      pause.beginSave(pauseId);
      if (freezer.isSuspended()) {
        keeperWorkload.thaw(); // It must run to checkpoint.
      }
      saver.request(pauseId);
    } else {
      pause.beginFreeze(pauseId);
      freezer.update();
    }
  }

  @Override
  public synchronized void setSuspended(boolean suspended) {
    boolean hasChanged = freezer.isSuspended() != suspended;
    freezer.setSuspended(suspended);
    if (hasChanged && startup == Startup.STARTED && (checkpointer == null || !pause.isPending())) {
      freezer.update();
    }
    if (hasChanged && suspended) {
      signals.suspend(freezer::resumeBriefly);
    } else if (hasChanged) {
      signals.resume();
    }
  }

  synchronized long pid() {
    return pid;
  }

  /** Cancels the pause. If the program still saves and exits, it is restarted on this node. */
  @Override
  public synchronized void cancelPause() {
    boolean wasFreezing = checkpointer == null && pause.isPending();
    pause.cancel();
    onPauseCancelled();
    if (wasFreezing || freezer.isSuspended()) {
      pause.endFreeze();
      freezer.update();
    }
  }

  /** The program may ignore its save request forever, so its signals cannot wait for that. */
  void onPauseCancelled() {
    signals.endSave();
  }

  @Override
  public synchronized void resume(StoredImage checkpoint) {
    if (checkpoint != null) {
      services
          .blockingExecutor()
          .execute(() -> prepareAndSpawn(checkpoint.blob(), /* isFirstSpawn= */ false));
    } else {
      pause.endFreeze();
      freezer.update();
    }
  }

  @Override
  public synchronized void checkpoint() {
    if (!hasActiveProgram() || pause.isPending()) {
      return;
    }
    if (freezer.isSuspended() || awaitsRenewal()) {
      events.accept(new WorkloadEvent.PauseFailed(CommandPause.NO_PAUSE, "the task is suspended"));
    } else if (checkpointer != null && checkpointer.unsupportedReason() != null) {
      events.accept(
          new WorkloadEvent.PauseFailed(CommandPause.NO_PAUSE, checkpointer.unsupportedReason()));
    } else {
      requestCheckpoint();
    }
  }

  /** Takes a checkpoint of the running program. Called with the lock. */
  void requestCheckpoint() {
    poll();
  }

  @Override
  public synchronized void grantOutput(int bytes) {
    if (keeperWorkload != null) {
      keeperWorkload.grantOutput(streams.onHomeAck(bytes));
    }
  }

  @Override
  public boolean needsPolling() {
    return checkpointer != null;
  }

  @Override
  public synchronized void poll() {
    if (checkpointer != null
        && hasActiveProgram()
        && !pause.isPending()
        && !freezer.isSuspended()
        && !awaitsRenewal()) {
      checkpointer.poll(keeperWorkload);
    }
  }

  @Override
  public synchronized void discard() {
    abandonProcesses();
    launcher.cleanUp();
  }

  private void abandonProcesses() {
    disposition = ExitDisposition.IGNORE;
    if (keeperWorkload != null) {
      keeperWorkload.kill();
    }
    if (mountedFiles != null) {
      mountedFiles.release();
    }
  }

  /** Called with the lock when a spawn has ended in any way. */
  void onProcessesGone() {
    processesGone.complete(null);
  }

  private synchronized void handleExit(WorkloadExit exit) {
    onProcessesGone();
    keeperWorkload = null;
    signals.disconnect();
    // A lane's earlier tasks count as negative time.
    previousCpuMillis =
        Math.max(0, previousCpuMillis + CpuTime.toMillis(exit.userMicros() + exit.systemMicros()));
    if (disposition != ExitDisposition.REPORT_EXIT) {
      streams.ifAttached(Attachment::close);
    }
    if (disposition == ExitDisposition.IGNORE) {
      return;
    }
    boolean hasSaved = pause.expectsSave() && checkpointer.hasSaved(exit);
    // An exit after the pause was cancelled is the program's own, not a failed save.
    boolean failedToSave =
        pause.expectsSave() && pause.isPending() && !hasSaved && exit.mayHaveReceived(SIGTERM);
    pause.endSave();
    if (hasSaved) {
      onSavedAndExited();
    } else if (disposition == ExitDisposition.REPORT_LEASE_EXPIRY) {
      events.accept(WorkloadEvent.Lost.leaseExpired(previousCpuMillis));
    } else {
      onFinalExit(exit, failedToSave);
    }
  }

  /** Archives the checkpoint, or restores the program at once if the pause was cancelled. */
  private void onSavedAndExited() {
    streams.detach();
    if (pause.isPending()) {
      int pauseId = pause.answer();
      runAfterFlush(() ->
          checkpointer.archiveSaved(
              pauseId, streams.detachedState(), signalsForImage(), this::prepareProgramAndSpawn));
    } else {
      runAfterFlush(this::prepareProgramAndSpawn);
    }
  }

  /** Reports that the host has killed an unfinished task, which has no results. Needs the lock. */
  final void reportKilled() {
    events.accept(WorkloadEvent.Exited.byHost(Exit.signal(SIGKILL), previousCpuMillis));
  }

  /** Handles an exit that no restore follows. Called with the lock. */
  void onFinalExit(WorkloadExit exit, boolean failedToSave) {
    boolean unprompted = WorkloadEvent.Exited.isUnprompted(exit);
    Exit status = WorkloadEvent.Exited.toExit(exit);
    if (failedToSave && status.shellStatus() != KILLED_STATUS) {
      status = status.withReason(ExitReasons.NOT_SAVED);
    }
    if (status.shellStatus() == KILLED_STATUS && launcher.wasOomKilled()) {
      status = status.withReason(ExitReasons.memoryLimit(request.spec().resources().memoryMb()));
    }
    // Sampling misses the peak memory of a short task.
    long peakBytes = ownPeakBytes == null ? exit.peakRssBytes() : ownPeakBytes;
    events.accept(new WorkloadEvent.Usage(previousCpuMillis, peakBytes, 0));
    if (!results.hasFiles()) {
      events.accept(new WorkloadEvent.Exited(status, previousCpuMillis, unprompted));
    } else {
      storeFilesAndReportExit(status, unprompted);
    }
  }

  @Override
  public synchronized void notifyClientOfExit(Exit exit) {
    streams.ifAttached(client -> client.onExited(exit));
  }

  @Override
  public synchronized long exitDelayMillis() {
    long earlierMillis = laneOrigin == null ? 0 : laneOrigin.exitAgeMillis();
    return finalExit == null
        ? 0
        : earlierMillis + (System.nanoTime() - finalExit.atNanos()) / 1_000_000;
  }

  /** Reports the exit once the task's writes and result files are stored. */
  private synchronized void storeFilesAndReportExit(Exit status, boolean unprompted) {
    finalExit = new FinalExit(status, unprompted, System.nanoTime());
    services
        .blockingExecutor()
        .execute(() -> results.collectAndReport(status, unprompted, previousCpuMillis));
  }

  /** Runs the next step for a checkpointed program once its writes have reached the home. */
  private void runAfterFlush(Runnable next) {
    services
        .blockingExecutor()
        .execute(() -> {
          if (mountedFiles == null || mountedFiles.finish().join().outcome() == Outcome.DELIVERED) {
            next.run();
          } else {
            storeFilesAndReportExit(Exit.code(0), /* unprompted= */ false);
          }
        });
  }

  /** Called at least once for each spawn that reaches the program. */
  void onProgramStarted(KeeperWorkload workload) {
    synchronized (this) {
      if (startup == Startup.STARTED) {
        return;
      }
      boolean isRestore = startup == Startup.RESTORING;
      startup = Startup.STARTED;
      connectSignals(isRestore || (request.incarnation() > 1 && request.spec().move().moves()));
      streams.connect(workload);
      if (freezer.isSuspended() && !pause.isPending()) {
        freezer.update();
      }
      if (isRestore) {
        return;
      }
    }
    events.accept(new WorkloadEvent.Started());
  }

  final void onStartFailed(HelperStatus.NotStarted failure) {
    disposition = ExitDisposition.IGNORE; // The helper's exit is not the program's.
    boolean isFirstStart = !hasRunElsewhere() && startup == Startup.STARTING;
    RefusalCode code =
        failure.code() == RefusalCode.RESTORE_FAILED && isFirstStart
            ? RefusalCode.NOT_ABLE
            : failure.code();
    events.accept(launcher.explain(new WorkloadEvent.Refused(code, failure.reason())));
  }

  /** Handles a line from the helper that launches the program. Called with the lock. */
  void onHelperStatus(KeeperWorkload workload, HelperStatus status) {
    if (status instanceof HelperStatus.NotStarted failure) {
      onStartFailed(failure);
    } else if (status instanceof HelperStatus.Peak peak) {
      ownPeakBytes = peak.bytes();
    } else {
      onProgramStarted(workload);
    }
  }

  /** Called without the lock when the program or its helper can accept more input. */
  void onInputCapacity(KeeperWorkload workload) {
    streams.ifAttached(Attachment::onInputConsumed);
  }

  /** Returns the size to report for a sample of the program's memory. Needs no lock. */
  long sizeOf(long rssBytes) {
    return rssBytes;
  }

  /** Called without the lock for each sample of the program's memory. */
  void onMemorySampled(long rssBytes) {
    memoryLimit.check(rssBytes, this::pid);
  }

  /** Receives keeper events on the keeper's threads. */
  private final class Listener implements WorkloadListener {
    @Override
    public void onStarted(KeeperWorkload workload, long startedPid) {
      synchronized (CommandWorkload.this) {
        keeperWorkload = workload;
        pid = startedPid;
      }
      // A helper reports the program's start on the control channel instead.
      if (!launcher.usesHelper()) {
        onProgramStarted(workload);
      }
    }

    @Override
    public void onControl(KeeperWorkload workload, byte[] bytes) {
      workload.grantControl(bytes.length);
      synchronized (CommandWorkload.this) {
        for (String line : controlLines.add(bytes)) {
          onHelperStatus(workload, HelperStatus.parse(line));
        }
      }
    }

    @Override
    public void onOutput(KeeperWorkload workload, WorkloadStream stream, byte[] bytes) {
      // Output can arrive before the helper's start notification.
      onProgramStarted(workload);
      if (request.spec().options().isSecondary()) {
        // The home stores only the first node's output, which includes that of the steps.
        workload.grantOutput(bytes.length);
      } else {
        streams.onOutput(stream, bytes);
      }
    }

    @Override
    public void onInputConsumed(KeeperWorkload workload, WorkloadStream stream) {
      onInputCapacity(workload);
    }

    @Override
    public void onStopped(KeeperWorkload workload) {
      streams.ifAttached(Attachment::onStopped);
    }

    @Override
    public void onExited(KeeperWorkload workload, WorkloadExit exit) {
      handleExit(exit);
    }

    @Override
    public void onRefused(KeeperWorkload workload, StartFailure failure) {
      synchronized (CommandWorkload.this) {
        onProcessesGone();
      }
      events.accept(launcher.explain(WorkloadEvent.Refused.of(failure)));
    }

    @Override
    public void onLost(KeeperWorkload workload, String reason) {
      streams.ifAttached(Attachment::close);
      synchronized (CommandWorkload.this) {
        onProcessesGone();
        events.accept(
            disposition == ExitDisposition.REPORT_LEASE_EXPIRY
                ? WorkloadEvent.Lost.leaseExpired(previousCpuMillis)
                : WorkloadEvent.Lost.of(reason, previousCpuMillis));
      }
    }

    @Override
    public void onFrozen(KeeperWorkload workload) {
      int pauseId;
      synchronized (CommandWorkload.this) {
        if (!freezer.onFrozen() || !pause.isPending() || checkpointer != null) {
          return;
        }
        pauseId = pause.answer();
      }
      events.accept(new WorkloadEvent.Paused(pauseId, /* image= */ null));
    }

    @Override
    public void onLeaseExpired(KeeperWorkload workload) {
      synchronized (CommandWorkload.this) {
        disposition = disposition.afterLeaseExpiry();
      }
    }

    @Override
    public void onUsage(KeeperWorkload workload, WorkloadUsage usage) {
      streams.reportProgress();

      events.accept(
          new WorkloadEvent.Usage(
              Math.max(0, previousCpuMillis + usage.cpuMicros() / 1000),
              sizeOf(usage.rssBytes()),
              usage.processes(),
              usage.runnable()));
      onMemorySampled(usage.rssBytes());
    }
  }
}
