package dev.mosey.node.host.command;

import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.node.host.checkpoint.Checkpointer;
import dev.mosey.node.host.checkpoint.SigtermMaskDetector;
import dev.mosey.node.host.live.CriuCheckpointer;
import dev.mosey.node.host.workload.CommandLine;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.MountedFiles;
import dev.mosey.node.host.workload.Workload;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadEvent.StoredImage;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.KeeperWorkload.Scope;
import dev.mosey.node.keeper.StartFailure;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.keeper.WorkloadListener;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.keeper.WorkloadStream;
import dev.mosey.node.keeper.WorkloadUsage;
import dev.mosey.node.stream.Attachment;
import dev.mosey.node.stream.StreamHandoverState;
import dev.mosey.node.user.Account;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Attached;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a command as an OS process tree under the keeper.
 *
 * <p>In the migration modes {@code restart} and {@code never}, a pause stops the processes in
 * place; with {@code restart}, another node then runs the command from the beginning. In the modes
 * {@code checkpoint} and {@code live}, a pause checkpoints and terminates the processes, which are
 * later restored on this or another node; see {@link Checkpointer}.
 */
public final class CommandWorkload implements Workload {
  private static final Logger LOG = LoggerFactory.getLogger(CommandWorkload.class);
  private static final int SIGTERM = 15;
  private static final int SIGKILL = 9;
  private static final int SIGCONT = 18;
  private static final int KILLED_STATUS = 128 + SIGKILL;

  /** Peak memory below this is not reported as a default for later tasks of the array. */
  private static final long REPORTED_PEAK_BYTES_MIN = 256 << 20;

  private static final long SAVE_RETRY_NANOS = 5_000_000;

  /**
   * The pause ID that means no pause; also used to report a failed checkpoint of a running task.
   */
  private static final int NO_PAUSE = 0;

  private final WorkloadRequest request;
  private final WorkloadServices services;
  private final Consumer<WorkloadEvent> events;

  /** Null if the job's migration mode has no checkpoints. */
  private final Checkpointer checkpointer;

  /** The working directory of a job with staged files, otherwise null. */
  private final WorkDirectory workDirectory;

  /** Null unless the command runs in a mount of its home's files. */
  private final MountedFiles mountedFiles;

  private final ControlLines controlLines = new ControlLines();
  private long leaseBootMillis;
  private KeeperWorkload keeperWorkload;
  private long previousCpuMillis;

  /** The PID of the main process, or 0 until the keeper reports it. */
  private long pid;

  /** The ID of the unanswered pause request, or {@link #NO_PAUSE}. */
  private int pendingPauseId;

  /**
   * True while the processes are stopped for a pause, which happens only without a checkpointer.
   */
  private boolean isPaused;

  /** True while the task is suspended because the machine's owner is active. */
  private boolean isSuspended;

  /** The number of freeze requests that the keeper has not confirmed yet. */
  private int pendingFreezes;

  /** True after a save request. An exit caused by that request does not finish the task. */
  private boolean isSaveRequested;

  private boolean isStartReported;

  /** True once the most recent spawn has passed any helper and reached the program. */
  private boolean isProgramRunning;

  /** Null unless the job has a progress pattern. */
  private final ProgressTracker progress;

  /** Bytes written during this attempt, indexed by file descriptor. */
  private final long[] bytesWritten = new long[3];

  private boolean isLeaseExpired;
  private boolean isDiscarded;
  private boolean isKilled;

  /** True if the program reads its client's stdin directly. */
  private boolean hasDirectStdin;

  /** The exit status, held while the task's files are stored; null before the exit. */
  private Exit finalExit;

  private boolean exitedUnprompted;

  /** Connects the streams to a client; null if output goes only to the home. */
  private Attachment attachment;

  /** The client's stream state between a checkpoint and the next spawn. */
  private StreamHandoverState streamState;

  /** True while a dump waits for all pending input to reach the program's stdin pipe. */
  private boolean awaitsInput;

  /** Null unless output goes to both a client and the home. */
  private final SharedOutputCredit sharedCredit;

  private final MemoryLimit memoryLimit;

  /** The workload's cgroup directory, or null. */
  private Path cgroup;

  public CommandWorkload(
      WorkloadRequest request, WorkloadServices services, Consumer<WorkloadEvent> events) {
    this.request = request;
    this.services = services;
    this.events = events;
    this.checkpointer = createCheckpointer(request, services, events);
    boolean sharesOutput =
        request.spec().attached() != null && request.spec().attached().goesHomeToo();
    this.sharedCredit = sharesOutput ? new SharedOutputCredit() : null;
    this.memoryLimit =
        new MemoryLimit(request.spec().resources().memoryMb(), services.blockingExecutor(), events);
    this.workDirectory =
        request.spec().staging() == null ? null : new WorkDirectory(request, services);
    this.progress = ProgressTracker.of(request, services);
    this.mountedFiles =
        request.files() == null ? null : new MountedFiles(request, this::killProcesses);
  }

  /**
   * Returns the checkpointer for the job's migration mode, or null if that mode has no checkpoints.
   */
  private static Checkpointer createCheckpointer(
      WorkloadRequest request, WorkloadServices services, Consumer<WorkloadEvent> events) {
    return switch (request.spec().move()) {
      case CHECKPOINT -> new Checkpointer(request, services, events);
      case LIVE -> new CriuCheckpointer(request, services, events);
      case NEVER, RESTART, UNKNOWN -> null;
    };
  }

  @Override
  public synchronized void start(long leaseBootMillis) {
    this.leaseBootMillis = leaseBootMillis;
    Blob image = request.image() == null ? null : request.image().blob();
    boolean needsDisk =
        checkpointer != null || workDirectory != null || request.spec().script() != null;
    if (needsDisk) {
      services.blockingExecutor().execute(() -> prepareAndSpawn(image, true));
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
        finalExit,
        exitedUnprompted,
        sharedCredit == null ? 0 : sharedCredit.clientLead(),
        bytesWritten[1],
        bytesWritten[2],
        mountedFiles == null ? null : mountedFiles.mountId());
  }

  @Override
  public synchronized String adopt(HostHandoverState.WorkloadState state, long leaseBootMillis) {
    isStartReported = true;
    isProgramRunning = true;
    previousCpuMillis = state.cpuMillis();
    bytesWritten[1] = state.stdout();
    bytesWritten[2] = state.stderr();
    if (checkpointer instanceof CriuCheckpointer criu) {
      criu.onAdopted(state.pid());
    }
    this.leaseBootMillis = leaseBootMillis;
    if (state.ended() != null) {
      storeFilesAndReportExit(state.ended(), state.itself());
      return null;
    }
    if (state.body() == 0) {
      spawn();
      return null;
    }
    pid = state.pid();
    keeperWorkload = services.keeper().adopt(state.body(), new Listener());
    cgroup = services.keeper().cgroups().find(cgroupName());
    setLease(leaseBootMillis);
    if (request.spec().attached() == null) {
      return null;
    }
    if (sharedCredit != null) {
      sharedCredit.restoreClientLead(state.clientAhead());
    }
    attachment =
        services
            .attachments()
            .adopt(request.id(), directStdin -> attachedProgram(keeperWorkload, directStdin));
    return attachment == null
        ? "the task's stdin and output streams were lost when the host's daemon was replaced by"
            + " another version"
        : null;
  }

  private AttachedProgram attachedProgram(KeeperWorkload workload, boolean directStdin) {
    boolean hasTerminal = request.spec().attached().terminal() != null;
    return new AttachedProgram(workload, hasTerminal, directStdin, sharedCredit);
  }

  /**
   * Prepares the directories and spawns the command. Input files are staged only for the first
   * spawn, so that a program resumed on this node keeps its changes to them.
   */
  private void prepareAndSpawn(Blob image, boolean isFirstSpawn) {
    try {
      services.files().createGuestDirectory(request);
      boolean imageHasFiles =
          checkpointer != null && checkpointer.includesWorkDirectory() && image != null;
      if (checkpointer != null) {
        checkpointer.prepareDirectory(image);
        streamState = checkpointer.takeStreamState();
        WorkloadEvent.Refused refusal = checkpointer.prepareFiles(image);
        if (refusal != null) {
          events.accept(refusal);
          return;
        }
      }
      if (workDirectory != null && isFirstSpawn && !imageHasFiles) {
        workDirectory.stageInputs();
      }
    } catch (IOException | RuntimeException e) {
      events.accept(WorkloadEvent.Refused.ofPreparation(e));
      return;
    }
    spawn();
  }

  private synchronized void spawn() {
    if (isDiscarded) {
      return;
    }
    JobSpec spec = request.spec();
    try {
      Path checkpointDirectory = checkpointer == null ? null : checkpointer.exposedDirectory();
      Account account = services.files().users().account(spec.user());
      Map<String, String> environment =
          CommandLine.environment(
              request, services.node().toString(), checkpointDirectory, account);
      if (checkpointer != null) {
        checkpointer.addEnvironmentDefaults(environment);
      }
      // The working directory may not exist until the image is restored.
      boolean hasWorkDirectory = workDirectory != null && Files.isDirectory(workDirectory.path());
      Path taskDirectory = hasWorkDirectory ? workDirectory.path() : request.directory();
      Path directory = workDirectory == null ? request.cwd() : request.visiblePath(taskDirectory);
      cgroup = services.keeper().cgroups().create(cgroupName(), spec.resources());
      if (cgroup != null) {
        environment.put(WorkloadSpec.CGROUP, cgroup.toString());
      }
      // The submitted PWD still names the submitter's directory.
      environment.replace("PWD", directory.toString());
      boolean hasInputFile = spec.attached() == null && spec.stdin() != null;
      Path input =
          hasInputFile ? services.files().exposeBlob(spec.user(), spec.stdin().sha256()) : null;
      WorkloadSpec.Builder builder =
          WorkloadSpec.of(command(directory, input))
              .environment(environment)
              .directory(mountedFiles == null ? directory : Path.of("/"))
              .runAs(account)
              .nice(services.settings().nice())
              .leaseBootMillis(leaseBootMillis)
              .outputCreditBytes(services.settings().outputWindowBytes());
      if (usesHelper()) {
        builder.control();
      }
      if (spec.attached() != null) {
        attachStreams(builder, environment);
      } else if (input != null) {
        builder.stdinFile(input);
      }
      controlLines.clear();
      pid = 0;
      isProgramRunning = false;
      keeperWorkload = services.keeper().spawn(builder.build(), new Listener());
    } catch (KeeperException e) {
      RefusalCode code =
          e.reason() == KeeperException.Reason.TOO_LARGE ? RefusalCode.NOT_ABLE : RefusalCode.FULL;
      events.accept(new WorkloadEvent.Refused(code, e.getMessage()));
    } catch (IllegalArgumentException e) {
      events.accept(new WorkloadEvent.Refused(RefusalCode.NOT_ABLE, ErrorMessages.of(e)));
    } catch (IOException e) {
      String prefix = spec.script() == null ? "" : "cannot prepare the job's script: ";
      events.accept(
          new WorkloadEvent.Refused(
              WorkloadEvent.Refused.ofPreparation(e).code(), prefix + ErrorMessages.of(e)));
    }
  }

  private void attachStreams(WorkloadSpec.Builder builder, Map<String, String> environment) {
    Attached attached = request.spec().attached();
    Attached.Terminal terminal = attached.terminal();
    if (checkpointer != null) {
      builder.stdinPipe();
    } else if (terminal == null) {
      hasDirectStdin =
          AttachedProgram.connectLocalPipes(attached, builder.stdinPipe(), environment);
    } else {
      builder.terminal(terminal.rows(), terminal.columns(), terminal.stderrApart());
    }
    builder.outputCreditBytes(services.attachments().windowBytes());
  }

  private List<String> command(Path directory, Path input) throws IOException {
    List<String> program =
        checkpointer == null ? commandLine() : checkpointer.command(commandLine());
    return mountedFiles == null
        ? program
        : mountedFiles.command(directory, input, checkpointer instanceof CriuCheckpointer, program);
  }

  /** Whether the program is started by a helper, which reports on the control channel. */
  private boolean usesHelper() {
    return mountedFiles != null || (checkpointer != null && checkpointer.usesControlChannel());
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
  public synchronized void setMigrationTarget(NodeName target) {
    if (checkpointer instanceof CriuCheckpointer criu) {
      criu.setMigrationTarget(target);
    }
  }

  @Override
  public boolean isBlockedOnFiles() {
    return mountedFiles != null && mountedFiles.isBlocked();
  }

  private String cgroupName() {
    return request.id() + "-" + request.incarnation();
  }

  private List<String> commandLine() throws IOException {
    Blob script = request.spec().script();
    if (script == null) {
      return CommandLine.of(request);
    }
    String user = request.spec().user();
    Path storedScript = services.files().exposeBlob(user, script.sha256());
    return services.files().users().callAs(user, () -> CommandLine.ofScript(request, storedScript));
  }

  @Override
  public synchronized void setLease(long leaseBootMillis) {
    this.leaseBootMillis = leaseBootMillis;
    if (keeperWorkload == null) {
      return;
    }
    if (leaseBootMillis == 0) {
      keeperWorkload.clearLease();
    } else {
      keeperWorkload.leaseUntil(leaseBootMillis);
    }
  }

  @Override
  public synchronized void signal(int number) {
    if (keeperWorkload != null && !(isSuspended && number == SIGCONT)) {
      keeperWorkload.signal(number, Scope.GROUP);
    }
  }

  /** Runs {@code kill} in a shell: the keeper has no frame for this rare operation. */
  @Override
  public synchronized void signalMainProcess(int number) {
    if (keeperWorkload != null && pid > 0) {
      services.blockingExecutor().execute(() -> sendSignal(number, pid));
    }
  }

  private static void sendSignal(int number, long pid) {
    try {
      new ProcessBuilder("/bin/sh", "-c", "kill -" + number + " " + pid)
          .redirectErrorStream(true)
          .redirectOutput(ProcessBuilder.Redirect.DISCARD)
          .start();
    } catch (IOException e) {
      LOG.warn("event=signal-not-sent pid={} why=\"{}\"", pid, e.getMessage());
    }
  }

  @Override
  public synchronized void terminate() {
    isSaveRequested = false;
    if (keeperWorkload == null) {
      kill();
      return;
    }
    isSuspended = false;
    keeperWorkload.thaw();
    keeperWorkload.signal(SIGTERM, Scope.GROUP);
  }

  @Override
  public synchronized void kill() {
    isSaveRequested = false;
    isKilled = true;
    if (sharedCredit != null) {
      sharedCredit.ignoreClient();
    }
    if (mountedFiles != null) {
      mountedFiles.releaseAfterGrace();
    }
    if (keeperWorkload != null) {
      keeperWorkload.kill();
    } else if (finalExit == null) {
      isDiscarded = true; // Prevents a spawn in progress after the exit is reported.
      events.accept(new WorkloadEvent.Exited(Exit.signal(SIGKILL), previousCpuMillis, false));
    }
  }

  @Override
  public synchronized void prepareForStorage() {
    if (checkpointer != null) {
      checkpointer.prepareForStorage();
    }
  }

  @Override
  public synchronized void pause(int pauseId) {
    if (keeperWorkload == null) {
      events.accept(new WorkloadEvent.PauseFailed(pauseId, "the task is not running"));
    } else if (checkpointer != null && checkpointer.unsupportedReason() != null) {
      events.accept(new WorkloadEvent.PauseFailed(pauseId, checkpointer.unsupportedReason()));
    } else if (checkpointer != null) {
      pendingPauseId = pauseId;
      if (isSuspended) {
        keeperWorkload.thaw(); // It must run to checkpoint.
      }
      if (!tryRequestSave(pauseId, false)) {
        services.blockingExecutor().execute(() -> requestSaveWhenReady(pauseId));
      }
    } else {
      pendingPauseId = pauseId;
      isPaused = true;
      updateFrozenState();
    }
  }

  @Override
  public synchronized void setSuspended(boolean suspended) {
    boolean hasChanged = isSuspended != suspended;
    isSuspended = suspended;
    if (hasChanged && isProgramRunning && (checkpointer == null || pendingPauseId == 0)) {
      updateFrozenState();
    }
  }

  /** Freezes the processes if the task is paused or suspended, and thaws them otherwise. */
  private void updateFrozenState() {
    if (keeperWorkload == null) {
      return;
    }
    if (isPaused || isSuspended) {
      pendingFreezes++;
      keeperWorkload.freeze();
    } else {
      keeperWorkload.thaw();
    }
  }

  /**
   * Requests a save if the program is ready for it.
   *
   * @param blocksSigterm true if SIGTERM has been blocked long enough to be considered deliberate
   * @return false if the caller should retry
   */
  private synchronized boolean tryRequestSave(int pauseId, boolean blocksSigterm) {
    if (pendingPauseId != pauseId || keeperWorkload == null) {
      return true;
    }
    isSaveRequested = checkpointer.requestSave(keeperWorkload, pid, blocksSigterm);
    return isSaveRequested;
  }

  /** Retries until the request is sent, the program exits or the pause is cancelled. */
  private void requestSaveWhenReady(int pauseId) {
    SigtermMaskDetector detector = SigtermMaskDetector.NONE;
    while (!tryRequestSave(pauseId, detector.isPermanent())) {
      LockSupport.parkNanos(SAVE_RETRY_NANOS);
      detector = detector.sample(pid());
    }
  }

  private synchronized long pid() {
    return pid;
  }

  private synchronized Attachment attachment() {
    return attachment;
  }

  /** Cancels the pause. If the program still saves and exits, it is restarted on this node. */
  @Override
  public synchronized void cancelPause() {
    boolean wasFreezing = checkpointer == null && pendingPauseId != 0;
    pendingPauseId = 0;
    if (wasFreezing || isSuspended) {
      isPaused = false;
      updateFrozenState();
    }
  }

  @Override
  public synchronized void resume(StoredImage checkpoint) {
    if (checkpoint != null) {
      services.blockingExecutor().execute(() -> prepareAndSpawn(checkpoint.blob(), false));
    } else {
      isPaused = false;
      updateFrozenState();
    }
  }

  @Override
  public synchronized void checkpoint() {
    if (keeperWorkload == null || pendingPauseId != 0) {
      return;
    }
    if (isSuspended) {
      events.accept(new WorkloadEvent.PauseFailed(NO_PAUSE, "the task is suspended"));
    } else if (checkpointer != null && checkpointer.unsupportedReason() != null) {
      events.accept(new WorkloadEvent.PauseFailed(NO_PAUSE, checkpointer.unsupportedReason()));
    } else if (checkpointer instanceof CriuCheckpointer criu) {
      criu.requestCheckpoint(keeperWorkload);
    } else {
      poll();
    }
  }

  @Override
  public synchronized void grantOutput(int bytes) {
    if (keeperWorkload != null) {
      keeperWorkload.grantOutput(sharedCredit == null ? bytes : sharedCredit.onHomeAck(bytes));
    }
  }

  @Override
  public boolean needsPolling() {
    return checkpointer != null;
  }

  @Override
  public synchronized void poll() {
    if (checkpointer != null && keeperWorkload != null && pendingPauseId == 0 && !isSuspended) {
      checkpointer.poll(keeperWorkload);
    }
  }

  @Override
  public synchronized void discard() {
    isDiscarded = true;
    if (keeperWorkload != null) {
      keeperWorkload.kill();
    }
    if (mountedFiles != null) {
      mountedFiles.release();
    }
    if (checkpointer != null || workDirectory != null || request.spec().script() != null) {
      services.blockingExecutor().execute(() -> services.files().delete(request.directory()));
    }
    if (cgroup != null) {
      services.blockingExecutor().execute(() -> services.keeper().cgroups().remove(cgroup));
    }
  }

  private synchronized void handleExit(WorkloadExit exit) {
    keeperWorkload = null;
    previousCpuMillis += (exit.userMicros() + exit.systemMicros()) / 1000;
    if (attachment != null && (isDiscarded || isLeaseExpired)) {
      attachment.close();
    }
    if (isDiscarded) {
      return;
    }
    boolean hasSaved = isSaveRequested && checkpointer.hasSaved(exit);
    // An exit after the pause was cancelled is the program's own, not a failed save.
    boolean failedToSave =
        isSaveRequested && pendingPauseId != 0 && !hasSaved && exit.mayHaveReceived(SIGTERM);
    isSaveRequested = false;
    if (hasSaved && attachment != null) {
      StreamHandoverState streams = attachment.handOver(request.id());
      streamState = streams == null ? null : streams.withEofUndelivered();
      attachment = null;
    }
    if (hasSaved && pendingPauseId != 0) {
      int pauseId = pendingPauseId;
      pendingPauseId = 0;
      runAfterFlush(() -> checkpointer.archiveAfterExit(pauseId, streamState, this::spawn));
    } else if (hasSaved) {
      if (mountedFiles == null) {
        spawn();
      } else {
        runAfterFlush(this::spawn);
      }
    } else if (isLeaseExpired) {
      events.accept(WorkloadEvent.Lost.leaseExpired(previousCpuMillis));
    } else {
      boolean unprompted = WorkloadEvent.Exited.isUnprompted(exit);
      Exit status = WorkloadEvent.Exited.toExit(exit);
      if (failedToSave && status.shellStatus() != KILLED_STATUS) {
        status = status.withReason(ExitReasons.NOT_SAVED);
      }
      if (status.shellStatus() == KILLED_STATUS
          && cgroup != null
          && WorkloadCgroups.wasOomKilled(cgroup)) {
        status = status.withReason(ExitReasons.memoryLimit(request.spec().resources().memoryMb()));
      }
      if (exit.peakRssBytes() >= REPORTED_PEAK_BYTES_MIN) {
        // The peak becomes the default memory request for later tasks of the array.
        events.accept(new WorkloadEvent.Usage(previousCpuMillis, exit.peakRssBytes(), 0));
      }
      if (workDirectory == null && mountedFiles == null) {
        events.accept(new WorkloadEvent.Exited(status, previousCpuMillis, unprompted));
      } else {
        storeFilesAndReportExit(status, unprompted);
      }
    }
  }

  @Override
  public synchronized void notifyClientOfExit(Exit exit) {
    if (attachment != null) {
      attachment.onExited(exit);
    }
  }

  /** Reports the exit once the task's writes and result files are stored. */
  private synchronized void storeFilesAndReportExit(Exit status, boolean unprompted) {
    finalExit = status;
    exitedUnprompted = unprompted;
    services
        .blockingExecutor()
        .execute(
            () -> {
              TaskMount.Result result = mountedFiles == null ? null : mountedFiles.finish().join();
              if (result != null && result.outcome() == Outcome.LOST) {
                reportLoss(status, result.reason());
                return;
              }
              Exit exit = result == null ? status : mountedFiles.finalExit(status, result);
              WorkDirectory.Results results =
                  workDirectory == null
                      ? new WorkDirectory.Results(exit, null)
                      : workDirectory.collectResults(exit);
              events.accept(
                  new WorkloadEvent.Exited(
                      results.exit(), previousCpuMillis, unprompted, results.files()));
            });
  }

  /** Reports that writes were lost. A task killed by its host is reported as exited instead. */
  private synchronized void reportLoss(Exit status, String reason) {
    if (isKilled) {
      events.accept(
          new WorkloadEvent.Exited(
              Exit.signal(SIGKILL).withReason(status.reason()), previousCpuMillis, false));
      return;
    }
    if (attachment != null) {
      attachment.close();
    }
    events.accept(WorkloadEvent.Lost.of(reason, previousCpuMillis));
  }

  /** Runs the next step for a checkpointed program once its writes have reached the home. */
  private void runAfterFlush(Runnable next) {
    services
        .blockingExecutor()
        .execute(
            () -> {
              if (mountedFiles == null
                  || mountedFiles.finish().join().outcome() == Outcome.DELIVERED) {
                next.run();
              } else {
                storeFilesAndReportExit(Exit.code(0), false);
              }
            });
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
      if (!usesHelper()) {
        onProgramStarted(workload);
      }
    }

    private void onProgramStarted(KeeperWorkload workload) {
      synchronized (CommandWorkload.this) {
        if (isProgramRunning) {
          return;
        }
        isProgramRunning = true;
        if (request.spec().attached() != null) {
          AttachedProgram program = attachedProgram(workload, hasDirectStdin);
          attachment =
              streamState == null
                  ? services.attachments().open(request.id(), program)
                  : services.attachments().restore(streamState, program);
          streamState = null;
        }
        if (isSuspended && pendingPauseId == 0) {
          updateFrozenState();
        }
        if (isStartReported) {
          return;
        }
        isStartReported = true;
      }
      events.accept(new WorkloadEvent.Started());
    }

    @Override
    public void onControl(KeeperWorkload workload, byte[] bytes) {
      workload.grantControl(bytes.length);
      synchronized (CommandWorkload.this) {
        for (String line : controlLines.add(bytes)) {
          if (checkpointer instanceof CriuCheckpointer criu) {
            onHelperReply(workload, criu, line);
          } else if (HelperStatus.parse(line) instanceof HelperStatus.NotStarted failure) {
            onStartFailed(failure);
          } else {
            onProgramStarted(workload);
          }
        }
      }
    }

    private void onHelperReply(KeeperWorkload workload, CriuCheckpointer criu, String line) {
      switch (HelperStatus.parse(line)) {
        case HelperStatus.Running running -> {
          criu.onRunning();
          onProgramStarted(workload);
        }
        case HelperStatus.NotMigratable notMigratable -> {
          criu.markUnsupported(notMigratable.reason());
          onProgramStarted(workload);
        }
        case HelperStatus.Saved saved -> criu.onSaved();
        case HelperStatus.Checkpointed checkpointed -> {
          criu.onCheckpointFinished(true, bytesWritten[1], bytesWritten[2]);
          if (attachment != null) {
            attachment.setInputHeld(false);
          }
        }
        case HelperStatus.AwaitingInput input -> {
          awaitsInput = true;
          if (attachment != null) {
            attachment.setInputHeld(true);
          }
          confirmInputIfDrained(workload, criu);
        }
        case HelperStatus.DumpFailed failure -> onSaveFailed(criu, failure.reason());
        case HelperStatus.NotStarted failure -> onStartFailed(failure);
      }
    }

    private void onStartFailed(HelperStatus.NotStarted failure) {
      isDiscarded = true; // The helper's exit is not the program's.
      boolean isFirstStart = request.image() == null && !isStartReported;
      RefusalCode code =
          failure.code() == RefusalCode.RESTORE_FAILED && isFirstStart
              ? RefusalCode.NOT_ABLE
              : failure.code();
      events.accept(new WorkloadEvent.Refused(code, failure.reason()));
    }

    private void confirmInputIfDrained(KeeperWorkload workload, CriuCheckpointer criu) {
      boolean isDrained =
          workload.inputCapacity(WorkloadStream.STDIN) == KeeperWorkload.INPUT_WINDOW_BYTES;
      if (!awaitsInput || !isDrained) {
        return;
      }
      awaitsInput = false;
      criu.confirmInputDrained(workload);
    }

    private void onSaveFailed(CriuCheckpointer criu, String reason) {
      isSaveRequested = false;
      awaitsInput = false;
      criu.onCheckpointFinished(false, 0, 0);
      if (attachment != null) {
        attachment.setInputHeld(false);
      }
      events.accept(new WorkloadEvent.PauseFailed(pendingPauseId, reason));
      pendingPauseId = 0;
      if (isSuspended) {
        updateFrozenState();
      }
    }

    @Override
    public void onOutput(KeeperWorkload workload, WorkloadStream stream, byte[] bytes) {
      // Output can arrive before the helper's start notification.
      onProgramStarted(workload);
      Attachment currentAttachment = attachment();
      int descriptor = stream == WorkloadStream.STDERR ? 2 : 1;
      bytesWritten[descriptor] += bytes.length;
      if (progress != null) {
        progress.onOutput(descriptor, bytes);
      }
      if (currentAttachment != null) {
        currentAttachment.onOutput(descriptor, bytes);
      }
      if (currentAttachment == null || sharedCredit != null) {
        events.accept(new WorkloadEvent.Output(descriptor, bytes));
      }
    }

    @Override
    public void onInputConsumed(KeeperWorkload workload, WorkloadStream stream) {
      Attachment currentAttachment = attachment();
      if (currentAttachment != null) {
        currentAttachment.onInputConsumed();
      }
      synchronized (CommandWorkload.this) {
        if (checkpointer instanceof CriuCheckpointer criu) {
          confirmInputIfDrained(workload, criu);
        }
      }
    }

    @Override
    public void onStopped(KeeperWorkload workload) {
      Attachment currentAttachment = attachment();
      if (currentAttachment != null) {
        currentAttachment.onStopped();
      }
    }

    @Override
    public void onExited(KeeperWorkload workload, WorkloadExit exit) {
      handleExit(exit);
    }

    @Override
    public void onRefused(KeeperWorkload workload, StartFailure failure) {
      events.accept(WorkloadEvent.Refused.of(failure));
    }

    @Override
    public void onLost(KeeperWorkload workload, String reason) {
      Attachment currentAttachment = attachment();
      if (currentAttachment != null) {
        currentAttachment.close();
      }
      synchronized (CommandWorkload.this) {
        events.accept(
            isLeaseExpired
                ? WorkloadEvent.Lost.leaseExpired(previousCpuMillis)
                : WorkloadEvent.Lost.of(reason, previousCpuMillis));
      }
    }

    @Override
    public void onFrozen(KeeperWorkload workload) {
      int pauseId;
      synchronized (CommandWorkload.this) {
        // Only the reply to the latest freeze counts, since earlier ones may have been thawed.
        if (--pendingFreezes > 0 || pendingPauseId == 0 || checkpointer != null) {
          return;
        }
        pauseId = pendingPauseId;
        pendingPauseId = 0;
      }
      events.accept(new WorkloadEvent.Paused(pauseId, null));
    }

    @Override
    public void onLeaseExpired(KeeperWorkload workload) {
      synchronized (CommandWorkload.this) {
        isLeaseExpired = true;
      }
    }

    @Override
    public void onUsage(KeeperWorkload workload, WorkloadUsage usage) {
      String progressLine = progress == null ? null : progress.poll();
      if (progressLine != null) {
        events.accept(new WorkloadEvent.Progress(progressLine));
      }
      events.accept(
          new WorkloadEvent.Usage(
              previousCpuMillis + usage.cpuMicros() / 1000, usage.rssBytes(), usage.processes()));
      memoryLimit.check(usage.rssBytes(), CommandWorkload.this::pid);
    }
  }
}
