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
import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/**
 * Runs a command under {@code mosd-live}, which checkpoints and restores it with CRIU. During a
 * migration, both hosts have a stopped copy of the program, and the home decides which one resumes:
 *
 * <pre>
 *   source:  ACTIVE -> HELD -> ACTIVE if the migration is aborted; otherwise killed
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
    HELD
  }

  private final CriuCheckpointer criu;
  private State state = State.ACTIVE;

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
    criu.setMigrationTarget(target, usage);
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
      }
      case HelperStatus.NotMigratable notMigratable -> {
        criu.markUnsupported(notMigratable.reason());
        onProgramStarted(workload);
      }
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
      case HelperStatus.NotStarted failure -> onStartFailed(failure);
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
    super.poll();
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
          .execute(
              () ->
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
      restoreSuspension();
    }
  }

  private void onDumpFailed(String reason) {
    criu.onDumpFailed();
    signals.endSave();
    streams.ifAttached(client -> client.setInputHeld(false));
    JobCode.Refusal refusal = criu.code().refusal();
    if (refusal != null && refusal.mayRetry() && pause.isPending()) {
      pause.endSave();
      int pauseId = pause.pendingId();
      services.blockingExecutor().execute(() -> requestSaveWhenReady(pauseId));
      return;
    }
    events.accept(
        new WorkloadEvent.PauseFailed(pause.answer(), refusal == null ? reason : refusal.reason()));
    restoreSuspension();
  }

  @Override
  void onProcessesGone() {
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
    if (state == State.HELD) {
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

  @Override
  void onMemorySampled(long rssBytes) {
    criu.onUsage(rssBytes);
    super.onMemorySampled(rssBytes);
  }
}
