package dev.mosey.node.host.command;

import dev.mosey.node.host.code.JobCode;
import dev.mosey.node.host.command.CommandSignals.Route;
import dev.mosey.node.host.live.CriuCheckpointer;
import dev.mosey.node.host.workload.EarlierUsage;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.TaskSignal;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.node.host.workload.WorkloadEvent.StoredImage;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.SegmentUsers;
import dev.mosey.node.keeper.WorkloadExit;
import dev.mosey.node.stream.MemoryChannel;
import dev.mosey.policy.balance.WriteRate;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/**
 * Runs a command under {@code mosd-live}, which checkpoints and restores it with CRIU. During a
 * migration, both hosts have a stopped copy of the program, and the home decides which one resumes:
 *
 * <pre>
 *   source:  ACTIVE -> HELD -> ACTIVE if the migration is aborted; otherwise killed,
 *            perhaps after COMPLETING
 *   target:  STAGING -> STAGED -> COMMITTED -> ACTIVE
 * </pre>
 *
 * <p>Other pauses terminate the processes and restore them later, as in {@link CommandWorkload}.
 */
public final class LiveWorkload extends CommandWorkload {
  /** The role of this node's copy of the program. */
  private enum State {
    /** The copy is being restored before the migration is committed. */
    STAGING,
    /** The copy is restored and stopped, and waits for {@link #start}. */
    STAGED,
    /** The migration is committed, and the copy waits for a valid lease. */
    COMMITTED,
    /** This is the only copy that may run. */
    ACTIVE,
    /** The copy is dumped and stopped. The program may already run on the target. */
    HELD,
    /** The copy never runs again, and its memory is being added to its partial image. */
    COMPLETING
  }

  private final CriuCheckpointer criu;
  private final MemorySender sender = new MemorySender(this);
  private final WriteRateMeter meter = new WriteRateMeter();
  private State state = State.ACTIVE;
  private volatile long rssBytes;
  private boolean isMetered;

  /** A copy that waits for the program to be restored after a checkpoint, or null. */
  private HostEffect.CopyMemory deferredCopy;

  /** True if the program has arrived by a direct migration, so that the request has no image. */
  private boolean wasReceived;

  /** True if the current pause has begun as the end of a direct migration. */
  private boolean isPauseDirect;

  LiveWorkload(
      WorkloadRequest request,
      WorkloadServices services,
      Consumer<WorkloadEvent> events,
      CriuCheckpointer criu) {
    super(request, services, events, criu);
    this.criu = criu;
  }

  /**
   * Restores the program without running it, which needs no lease. {@link WorkloadEvent.Staged} or
   * a failure follows, and {@link #start} then continues the program.
   */
  public synchronized void stage() {
    state = State.STAGING;
    criu.stage();
    super.start(/* leaseBootMillis= */ 0);
  }

  /**
   * Starts the receiver of a direct migration. {@link #restoreReceived} then stages the program.
   */
  public synchronized void receive(MemoryChannel channel) {
    state = State.STAGING;
    wasReceived = true;
    prepareInBackground(() -> {
      WorkloadEvent.Refused refusal = criu.prepareToReceive(channel);
      if (refusal == null) {
        prepareProgramAndSpawn();
      } else {
        events.accept(refusal);
      }
    });
  }

  /** Like {@link #stage}, with the partial image that belongs to the received memory. */
  public synchronized void restoreReceived(Image image) {
    criu.inheritCode(image);
    prepareInBackground(() -> {
      if (prepareDirectories(image.blob(), /* isFirstSpawn= */ true)) {
        sendCommand("restore");
      }
    });
  }

  @Override
  boolean hasRunElsewhere() {
    return wasReceived || super.hasRunElsewhere();
  }

  synchronized void sendCommand(String command) {
    if (processes() != null) {
      CriuCheckpointer.sendCommand(processes(), command);
    }
  }

  void report(HostInput.MemoryEvent event) {
    events.accept(new WorkloadEvent.Memory(event));
  }

  @Override
  public synchronized void execute(HostEffect.MemoryEffect effect) {
    switch (effect) {
      case HostEffect.CopyMemory order -> startCopy(order);
      case HostEffect.CancelCopy _ -> {
        deferredCopy = null;
        sender.cancel();
      }
      case HostEffect.CompleteImage _ -> {
        if (state == State.HELD && processes() != null) {
          state = State.COMPLETING;
          processes().thaw(); // While the program is held, this continues only its helper.
          poll();
        } else {
          reportCompletion(/* image= */ null);
        }
      }
    }
  }

  private void startCopy(HostEffect.CopyMemory order) {
    deferredCopy = criu.isRestoring() ? order : null;
    if (deferredCopy == null) {
      sender.start(
          order,
          hasActiveProgram() && criu.relaysSignals()
              ? null
              : "the task is not running under this version's supervisor");
    }
  }

  private void reportCompletion(Blob image) {
    criu.releaseSpace();
    report(new HostInput.ImageCompleted(request.id(), request.incarnation(), image));
  }

  @Override
  public synchronized void setSuspended(boolean suspended) {
    super.setSuspended(suspended);
    if (state == State.COMPLETING && processes() != null) {
      processes().thaw();
    }
    sender.skipRoundsIfSuspended();
  }

  @Override
  public synchronized void start(long leaseBootMillis) {
    if (state == State.STAGED) {
      state = State.COMMITTED;
      setLease(leaseBootMillis);
    } else {
      super.start(leaseBootMillis);
    }
  }

  @Override
  public synchronized String adopt(HostHandoverState.WorkloadState saved, long leaseBootMillis) {
    criu.onAdopted(saved.pid());
    criu.code().addLastingSets(saved.lastingSets());
    return super.adopt(saved, leaseBootMillis);
  }

  @Override
  public synchronized void setLease(long leaseBootMillis) {
    if (state != State.COMMITTED) {
      super.setLease(leaseBootMillis);
      return;
    }
    long nowMillis = services.bootMillis().getAsLong();
    if (processes() == null || isAbandoned() || request.awaitsRenewal(leaseBootMillis, nowMillis)) {
      return;
    }
    super.setLease(leaseBootMillis);
    // After an expiry, the keeper kills the program instead.
    if (leaseBootMillis == 0 || nowMillis < leaseBootMillis) {
      state = State.ACTIVE;
      criu.resume(processes());
    }
  }

  /** The request reaches {@code mosd-live} through the warden, after the deadline. */
  @Override
  public synchronized void confirmLease(long shortLeaseId) {
    if (processes() != null) {
      criu.requestEcho(processes(), shortLeaseId);
    }
  }

  @Override
  public synchronized void setMigrationTarget(NodeName target, EarlierUsage usage) {
    isPauseDirect = sender.isActive();
    criu.setMigrationTarget(target, usage, isPauseDirect);
  }

  @Override
  public EarlierUsage earlierUsage() {
    return criu.earlierUsage();
  }

  @Override
  public synchronized void resume(StoredImage checkpoint) {
    if (state == State.HELD) {
      resumeHeld();
    } else {
      super.resume(checkpoint);
    }
  }

  /** A program that is being dumped or restored gets SIGTERM once it runs again. */
  @Override
  public synchronized void terminate() {
    if (pause.isPending() && !pause.expectsSave()) {
      events.accept(new WorkloadEvent.PauseFailed(pause.answer(), "the task is being terminated"));
    }
    if (signals.isHolding() && isUnderway()) {
      setSuspended(false);
      signals.terminate();
    } else {
      super.terminate();
    }
  }

  /** A dump cannot be interrupted, so signals wait for its result. */
  @Override
  void onPauseCancelled() {}

  /** A restore preserves the program's handlers. */
  @Override
  Route signalRoute(boolean isRestart) {
    return criu.relaysSignals() ? Route.LIVE_HELPER : Route.DIRECT;
  }

  @Override
  List<TaskSignal> signalsForImage() {
    return signals.held();
  }

  @Override
  WorkloadEvent.Refused restoreSignals() {
    try {
      signals.restore(criu.takeSignals());
      return null;
    } catch (IOException | RuntimeException e) {
      return WorkloadEvent.Refused.ofPreparation(e);
    }
  }

  @Override
  boolean hasActiveProgram() {
    return state == State.ACTIVE && super.hasActiveProgram();
  }

  @Override
  long lastingSets() {
    return criu.code().lastingSets();
  }

  @Override
  void requestCheckpoint() {
    criu.requestCheckpoint(processes());
  }

  @Override
  void onHelperStatus(KeeperWorkload workload, HelperStatus status) {
    switch (status) {
      case HelperStatus.Running running -> {
        criu.onRunning();
        onProgramStarted(workload);
        // Early output may already have reported the start.
        connectSignals(/* isRestart= */ false);
        if (deferredCopy != null) {
          startCopy(deferredCopy);
        }
      }
      case HelperStatus.NotMigratable notMigratable -> {
        criu.markUnsupported(notMigratable.reason());
        onProgramStarted(workload);
      }
      case HelperStatus.Copy copy -> sender.onStatus(copy);
      case HelperStatus.Changed changed -> meter.onReply(changed).ifPresent(this::reportWriteRate);
      case HelperStatus.Completed _ ->
          services.blockingExecutor().execute(() -> reportCompletion(criu.archiveCompleted()));
      case HelperStatus.Saved saved -> criu.onSaved();
      case HelperStatus.Echo(var number) -> events.accept(new WorkloadEvent.LeaseConfirmed(number));
      case HelperStatus.Held held -> onHeld();
      case HelperStatus.Staged staged -> {
        state = State.STAGED;
        events.accept(new WorkloadEvent.Staged());
      }
      case HelperStatus.Checkpointed checkpointed -> {
        criu.onCheckpointed(streams.stdoutBytes(), streams.stderrBytes());
        streams.ifAttached(client -> client.setInputHeld(false));
      }
      case HelperStatus.AwaitingInput input -> {
        criu.onAwaitingInput();
        streams.ifAttached(client -> client.setInputHeld(true));
        criu.confirmInputIfDrained(workload);
      }
      case HelperStatus.AwaitingSegmentUsers(var question) ->
          services.blockingExecutor().execute(() -> reportSegmentUsers(workload, question));
      case HelperStatus.AwaitingApproval(var serial, var hasProtectionKeys) -> {
        if (hasProtectionKeys) {
          criu.code().onProtectionKeysFound();
        }
        boolean isSave = pause.expectsSave();
        services.blockingExecutor().execute(() -> checkCode(workload, serial, isSave));
      }
      case HelperStatus.DumpFailed failure -> onDumpFailed(failure.reason());
      case HelperStatus.Oversized(var bytes) -> onDumpFailed(criu.sizeRefusal(bytes));
      case HelperStatus.NotStarted _, HelperStatus.Peak _ -> super.onHelperStatus(workload, status);
    }
  }

  private void reportSegmentUsers(KeeperWorkload workload, String question) {
    String answer = SegmentUsers.answer(pid(), question);
    synchronized (this) {
      CriuCheckpointer.sendCommand(workload, answer);
    }
  }

  private void checkCode(KeeperWorkload workload, String serial, boolean isSave) {
    boolean isApproved = criu.code().checkStopped(pid(), isSave);
    synchronized (this) {
      CriuCheckpointer.sendCommand(workload, "dump " + serial + (isApproved ? " 1" : " 0"));
    }
  }

  @Override
  public synchronized void poll() {
    if (hasActiveProgram() && !pause.isPending()) {
      criu.sampleCode(pid());
    }
    if (state == State.COMPLETING && processes() != null) {
      criu.requestCompletion(processes());
    }
    measureWriteRate();
    if (!sender.isActive()) {
      super.poll();
    }
  }

  private void measureWriteRate() {
    boolean migratesDirectly =
        services.settings().direct().appliesTo(rssBytes)
            && services.homeAllowances().of(request.id().home()).isPresent();
    boolean isRunning =
        hasActiveProgram()
            && criu.relaysSignals()
            && criu.canDump()
            && !pause.isPending()
            && !freezer.isSuspended()
            && !awaitsRenewal();
    // A sample looks at the job's open files, which would block without their home.
    if (migratesDirectly
        && isRunning
        && !sender.isActive()
        && services.attachments().isReachable(request.id().home())) {
      meter.nextCommand(rssBytes, System.nanoTime()).ifPresent(this::sendCommand);
    } else {
      meter.restart();
    }
    if (isMetered && !migratesDirectly) {
      reportWriteRate(/* rate= */ null);
    }
  }

  private void reportWriteRate(WriteRate rate) {
    isMetered = rate != null;
    report(new HostInput.WriteRateMeasured(request.id(), request.incarnation(), rate));
  }

  private void onHeld() {
    state = State.HELD;
    signals.disconnect();
    streams.detach();
    int pauseId = pause.answer();
    if (pauseId == CommandPause.NO_PAUSE) {
      resumeHeld();
    } else {
      services
          .blockingExecutor()
          .execute(() ->
              criu.archiveSaved(
                  pauseId, streams.detachedState(), signalsForImage(), this::resumeHeld));
    }
  }

  private synchronized void resumeHeld() {
    if (processes() != null) {
      state = State.ACTIVE;
      streams.connect(processes());
      criu.resume(processes());
      connectSignals(/* isRestart= */ false);
      freezer.restoreSuspension();
    }
  }

  private void onDumpFailed(String reason) {
    if (state == State.COMPLETING) {
      events.accept(new WorkloadEvent.CheckpointFailed(reason));
      reportCompletion(/* image= */ null);
      return;
    }
    criu.onDumpFailed();
    signals.endSave();
    streams.ifAttached(client -> client.setInputHeld(false));
    JobCode.Refusal refusal = criu.code().refusal();
    if (pause.isPending() && !pause.expectsSave()) {
      // A periodic checkpoint has failed. The save that waits for it may still succeed.
      events.accept(new WorkloadEvent.PauseFailed(CommandPause.NO_PAUSE, reason));
      return;
    }
    // A freeze or an eviction that replaces a migration ends the copy, and still needs an image.
    boolean hasLostCopy = isPauseDirect && !sender.isActive();
    isPauseDirect &= !hasLostCopy;
    if ((hasLostCopy || (refusal != null && refusal.mayRetry())) && pause.isPending()) {
      pause.endSave();
      int pauseId = pause.pendingId();
      services.blockingExecutor().execute(() -> saver.requestWhenReady(pauseId));
      return;
    }
    events.accept(
        new WorkloadEvent.PauseFailed(pause.answer(), refusal == null ? reason : refusal.reason()));
    freezer.restoreSuspension();
  }

  @Override
  void onProcessesGone() {
    sender.cancel();
    criu.onExited();
    super.onProcessesGone();
  }

  @Override
  public synchronized void discard() {
    criu.releaseSpace();
    super.discard();
  }

  @Override
  void onFinalExit(WorkloadExit exit, boolean failedToSave) {
    if (state == State.HELD || state == State.COMPLETING) {
      reportKilled();
    } else {
      super.onFinalExit(exit, failedToSave);
    }
  }

  @Override
  void onInputCapacity(KeeperWorkload workload) {
    super.onInputCapacity(workload);
    synchronized (this) {
      criu.confirmInputIfDrained(workload);
    }
  }

  /** A sample during a restore sees only a part of the program. */
  @Override
  long sizeOf(long sampledBytes) {
    return criu.isRestoring() ? Math.max(sampledBytes, earlierUsage().rssBytes()) : sampledBytes;
  }

  @Override
  void onMemorySampled(long rssBytes) {
    this.rssBytes = rssBytes;
    criu.onUsage(rssBytes);
    super.onMemorySampled(rssBytes);
  }
}
