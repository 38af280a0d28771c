package dev.mosey.node.host.guest;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.config.BootClock;
import dev.mosey.node.host.guest.SuspensionClock.Obstacle;
import dev.mosey.node.host.output.Outbox;
import dev.mosey.node.host.output.Outboxes;
import dev.mosey.node.host.output.OutputBufferPool;
import dev.mosey.node.host.workload.EarlierUsage;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.host.workload.Workload;
import dev.mosey.node.host.workload.WorkloadEvent;
import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.host.IdleTracker;
import dev.mosey.policy.load.CpuUsage;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * The actor that drives the workload of one attempt and sends its output to the home.
 *
 * <pre>
 *   fetching --blobs ready--> running --exited--> draining --output acknowledged--> (stopped)
 *      | failure: report, stop   | pause, resume, stop, signals, checkpoints
 * </pre>
 *
 * Its commands come from the effects of {@code HostMachine}, and its reports become that machine's
 * inputs.
 */
public final class GuestProcess {
  /** The most unread output that a workload can have: two pipes of at most 1 MiB each. */
  static final int PIPE_BUFFER_BYTES = 2 << 20;

  /** The default lead time of the Slurm warning signal before the time limit. */
  private static final int DEFAULT_WARNING_SECONDS = 60;

  /** A task that uses less CPU time between two samples, a second apart, is not computing. */
  private static final int BLOCKED_CPU_MILLIS = 50;

  /** How often a timer that is due checks whether a pause has ended. */
  private static final Duration PAUSE_POLL = Duration.ofMillis(50);

  private static final long TIMER_SLACK_MILLIS = 100;

  private record FromWorkload(WorkloadEvent event) implements ProcessCommand.Internal {}

  private record ResendDue() implements ProcessCommand.Internal {}

  private record GraceExpired(int stopId) implements ProcessCommand.Internal {}

  private record PauseTimeout(int pauseId) implements ProcessCommand.Internal {}

  private record OutputWaitTimeout(int pauseId) implements ProcessCommand.Internal {}

  private record TimeLimit() implements ProcessCommand.Internal {}

  private record TimeLimitWarning(SlurmSpec slurm) implements ProcessCommand.Internal {}

  private record LeaseDeadline() implements ProcessCommand.Internal {}

  private record PollWorkload() implements ProcessCommand.Internal {}

  /**
   * Dependencies shared by all guest actors of a node.
   *
   * @param transport sends output to homes
   * @param hostInputs delivers inputs to this host's {@code HostMachine}
   * @param clock the wall clock
   * @param bootClock the clock for leases
   * @param settings the host's limits
   * @param oomDetector detects kills by the kernel's OOM killer
   * @param bufferPool buffer memory for output while homes are unreachable
   * @param outboxes lets the host read and spool the guests' output
   */
  public record Dependencies(
      Transport transport,
      Consumer<HostInput> hostInputs,
      InstantSource clock,
      BootClock bootClock,
      HostSettings settings,
      OomKillDetector oomDetector,
      OutputBufferPool bufferPool,
      Outboxes outboxes) {}

  private final Dependencies dependencies;
  private final StartWorkload start;
  private final TimerScheduler<ProcessCommand> timers;
  private final Consumer<WorkloadEvent> events;
  private final ProcessId id;
  private final int incarnation;
  private final OutputEnds startOffsets;
  private final Outbox outbox;
  private final OutputSender outputSender;
  private final PauseTracker pauseTracker;
  private final TerminationTracker termination;
  private Workload workload;
  private long deadlineBootMillis;
  private long limitMillis;
  private int stopCount;

  /** A cancellation that waits for the workload to be created, or null. */
  private ProcessCommand.Stop deferredStop;

  private long cpuMillis;
  private long rssBytes;
  private long peakRssBytes;
  private CpuUsage cpuUsage = CpuUsage.NONE;
  private String progress;
  private long lastOutputAtMillis;

  private final SuspensionClock suspension = new SuspensionClock();
  private boolean isWarningSent;
  private boolean isWaitingForHome;

  /** The workload's start time on the monotonic clock, or 0 before the start. */
  private long startMonotonicMillis;

  private long startWallClockMillis;

  /** Disabled until the workload has started. */
  private IdleTracker idleTracker = new IdleTracker(0, 0);

  private GuestProcess(
      Dependencies dependencies,
      StartWorkload start,
      OutputEnds startOffsets,
      OutputEnds ackedOffsets,
      TimerScheduler<ProcessCommand> timers,
      Consumer<WorkloadEvent> events) {
    this.dependencies = dependencies;
    this.start = start;
    this.timers = timers;
    this.events = events;
    this.id = start.id();
    this.incarnation = start.incarnation();
    this.deadlineBootMillis = start.deadlineBootMillis();
    this.limitMillis = start.spec() == null ? 0 : start.spec().timeLimitMillis();
    this.startOffsets = startOffsets;
    this.outbox =
        new Outbox(
            id,
            incarnation,
            ackedOffsets,
            dependencies.settings().outputWindowBytes(),
            dependencies.settings().outputResend().toMillis());
    dependencies.outboxes().add(id, incarnation, outbox);
    this.outputSender =
        new OutputSender(dependencies, id.home(), start.spec(), outbox, timers, new ResendDue());
    this.pauseTracker = new PauseTracker(dependencies, start, startOffsets, outbox, this::usage);
    this.termination = new TerminationTracker(dependencies.oomDetector());
  }

  /** Creates an actor that starts its workload on {@link ProcessCommand.Ready}. */
  public static Behavior<ProcessCommand> create(Dependencies dependencies, StartWorkload start) {
    OutputEnds startOffsets = startOffsets(start);
    return Behaviors.setup(context ->
        Behaviors.withTimers(timers ->
            new GuestProcess(
                    dependencies,
                    start,
                    startOffsets,
                    startOffsets,
                    timers,
                    event -> context.getSelf().tell(new FromWorkload(event)))
                .fetching()));
  }

  private static OutputEnds startOffsets(StartWorkload start) {
    Image image = start.image();
    return image == null ? OutputEnds.NONE : new OutputEnds(image.stdout(), image.stderr());
  }

  /**
   * Creates an actor for a guest handed over by the previous daemon.
   *
   * @param onAdopted called once the workload is registered with the keeper
   */
  public static Behavior<ProcessCommand> createAdopted(
      Dependencies dependencies,
      StartWorkload start,
      HostHandoverState.GuestState state,
      ProcessCommand.Ready ready,
      Runnable onAdopted) {
    return Behaviors.setup(context ->
        Behaviors.withTimers(timers ->
            new GuestProcess(
                    dependencies,
                    start,
                    startOffsets(start),
                    state.taken(),
                    timers,
                    event -> context.getSelf().tell(new FromWorkload(event)))
                .adopt(state, ready, onAdopted)));
  }

  private Behavior<ProcessCommand> adopt(
      HostHandoverState.GuestState state, ProcessCommand.Ready ready, Runnable onAdopted) {
    state.output().forEach(chunk -> outbox.add(chunk.stream(), chunk.bytes()));
    outputSender.adopt();
    lastOutputAtMillis = state.guest().wroteAtMillis();
    suspension.reset(state.restedMillis(), monotonicMillis());
    setObstacle(Obstacle.OWNER_ACTIVE, state.rests());
    workload = ready.factory().apply(events);
    workload.setSuspended(suspension.has(Obstacle.OWNER_ACTIVE));
    String failure = workload.adopt(state.body(), workloadLease());
    if (failure != null) {
      kill(InterruptionReasons.processLost(failure));
    }
    onAdopted.run();
    startMonitoring(state.guest().startedAtMillis());
    termination.recordStop(state.stopped());
    pauseTracker.adopt(state.guest().image(), state.guest().phase() == Guest.Phase.FROZEN);
    // The elapsed part of the grace period is unknown, so the period restarts.
    if (state.guest().phase() == Guest.Phase.STOPPING) {
      stop(new ProcessCommand.Stop(start.spec().graceMillis(), state.stopped()));
    }
    return running();
  }

  private Behavior<ProcessCommand> handOver(ProcessCommand.HandOver command) {
    HostHandoverState.GuestState state =
        new HostHandoverState.GuestState(
            command.guest(),
            workload.handoverState(),
            outbox.ackedOffsets(),
            outbox.unackedOutput(),
            termination.stopReason(),
            suspension.has(Obstacle.OWNER_ACTIVE),
            suspension.totalMillis(monotonicMillis()));
    command.callback().accept(state);
    timers.cancelAll();
    return Behaviors.ignore();
  }

  /** Creates an actor that sends home a finished guest's output spooled by an earlier session. */
  public static Behavior<ProcessCommand> createDraining(
      Dependencies dependencies, Guest guest, List<Output> output) {
    StartWorkload start =
        new StartWorkload(
            guest.id(),
            guest.incarnation(),
            guest.spec(),
            guest.startImage(),
            guest.entry(),
            /* deadlineBootMillis= */ 0,
            Map.of());
    return Behaviors.withTimers(timers -> {
      GuestProcess process =
          new GuestProcess(
              dependencies,
              start,
              startOffsets(start),
              Outbox.startOffsets(
                  output, Objects.requireNonNullElse(guest.ends(), OutputEnds.NONE)),
              timers,
              event -> {});
      output.forEach(chunk -> process.outbox.add(chunk.stream(), chunk.bytes()));
      process.outputSender.send();
      return process.draining();
    });
  }

  private Behavior<ProcessCommand> fetching() {
    return Behaviors.receiveMessage(message ->
        switch (message) {
          case ProcessCommand.Ready ready -> startWorkload(ready);
          case ProcessCommand.SetTimeLimit limit -> setTimeLimit(limit.limitMillis());
          case ProcessCommand.SetLease lease -> {
            deadlineBootMillis = lease.deadlineBootMillis();
            yield Behaviors.same();
          }
          case ProcessCommand.Stop stop -> stopBeforeStart(stop);
          case GraceExpired ignored ->
              exitBeforeStart(Exit.signal(9).withReason(deferredStop.reason()));
          case ProcessCommand.Kill kill ->
              exitBeforeStart(Exit.signal(9).withReason(kill.reason()));
          case ProcessCommand.Pause ignored -> {
            pauseTracker.abort("the task is still starting");
            yield Behaviors.same();
          }
          case ProcessCommand.SetSuspended command -> {
            setObstacle(Obstacle.OWNER_ACTIVE, command.suspended());
            yield Behaviors.same();
          }
          case ProcessCommand.Resume ignored -> Behaviors.same();
          case ProcessCommand.Signal ignored -> Behaviors.same();
          case ProcessCommand.ConfirmLease ignored -> Behaviors.same();
          case ProcessCommand.Checkpoint ignored -> Behaviors.same();
          case ProcessCommand.Memory ignored -> Behaviors.same();
          case ProcessCommand.OutputAcked ignored -> Behaviors.same();
          case ProcessCommand.HandOver ignored -> Behaviors.unhandled();
          case ProcessCommand.Forget ignored -> Behaviors.unhandled();
          case ProcessCommand.Internal ignored -> Behaviors.unhandled();
        });
  }

  private Behavior<ProcessCommand> stopBeforeStart(ProcessCommand.Stop stop) {
    if (!isRestoringLive() || !isCancellation(stop)) {
      return exitBeforeStart(Exit.signal(15).withReason(stop.reason()));
    }
    deferredStop = stop;
    startGracePeriod(stop);
    return Behaviors.same();
  }

  private boolean isRestoringLive() {
    return start.spec().movesAsItIs() && start.image() != null && startMonotonicMillis == 0;
  }

  private static boolean isCancellation(ProcessCommand.Stop stop) {
    Cause cause = Reason.causeOf(stop.reason());
    return cause == Cause.CANCELLED || cause == Cause.CANCELLED_ON_HOST;
  }

  /**
   * Reports an exit for a guest stopped before its workload existed, since {@code HostMachine}
   * already counts it as started.
   */
  private Behavior<ProcessCommand> exitBeforeStart(Exit exit) {
    dependencies
        .hostInputs()
        .accept(
            new HostInput.WorkloadExited(
                id,
                incarnation,
                exit,
                startOffsets,
                wallClockMillis(),
                /* outputAcknowledged= */ true));
    return Behaviors.stopped();
  }

  private Behavior<ProcessCommand> startWorkload(ProcessCommand.Ready ready) {
    if (ready.failure() != null) {
      return onStartFailed(ready.failure().code(), ready.failure().reason());
    }
    workload = ready.factory().apply(events);
    workload.setSuspended(suspension.has(Obstacle.OWNER_ACTIVE));
    workload.start(workloadLease());
    if (deferredStop != null) {
      stop(deferredStop);
    }
    return running();
  }

  private Behavior<ProcessCommand> onStartFailed(RefusalCode code, String reason) {
    dependencies
        .hostInputs()
        .accept(new HostInput.WorkloadStartFailed(id, incarnation, code, reason));
    if (workload != null) {
      workload.discard();
    }
    return Behaviors.stopped();
  }

  /**
   * Returns the lease deadline in the form that {@link Workload} expects, where 0 means no lease.
   */
  private long workloadLease() {
    return deadlineBootMillis == Long.MAX_VALUE ? 0 : deadlineBootMillis;
  }

  private Behavior<ProcessCommand> running() {
    return Behaviors.receiveMessage(message ->
        switch (message) {
          case FromWorkload wrapper -> onWorkloadEvent(wrapper.event());
          case ProcessCommand.Pause pause -> pause(pause);
          case ProcessCommand.SetSuspended command -> setSuspended(command.suspended());
          case ProcessCommand.Resume ignored -> resume();
          case ProcessCommand.Stop stop -> stop(stop);
          case ProcessCommand.Kill kill -> kill(kill.reason());
          case ProcessCommand.SetLease lease -> {
            deadlineBootMillis = lease.deadlineBootMillis();
            workload.setLease(workloadLease());
            yield watchLease();
          }
          case ProcessCommand.ConfirmLease(var leaseId) -> {
            workload.confirmLease(leaseId);
            yield Behaviors.same();
          }
          case LeaseDeadline ignored -> watchLease();
          case ProcessCommand.SetTimeLimit limit -> setTimeLimit(limit.limitMillis());
          case ProcessCommand.Signal signal -> signal(signal);
          case ProcessCommand.Checkpoint ignored -> {
            workload.checkpoint();
            yield Behaviors.same();
          }
          case ProcessCommand.Memory(var effect) -> {
            workload.execute(effect);
            yield Behaviors.same();
          }
          case ProcessCommand.OutputAcked ack -> {
            grantOutput(outputSender.onAck(ack.ack()));
            pauseTracker.reportIfReady(workload);
            yield Behaviors.same();
          }
          case ResendDue ignored -> {
            outputSender.resend();
            grantOutput(outputSender.borrowCredit());
            yield Behaviors.same();
          }
          case GraceExpired timeout ->
              timeout.stopId() == stopCount ? kill(/* reason= */ null) : Behaviors.same();
          case PauseTimeout timeout -> {
            pauseTracker.onPauseTimeout(timeout.pauseId(), workload);
            yield Behaviors.same();
          }
          case OutputWaitTimeout timeout -> {
            pauseTracker.onOutputWaitTimeout(timeout.pauseId(), workload);
            yield Behaviors.same();
          }
          case TimeLimit ignored -> onTimeLimit();
          case TimeLimitWarning(SlurmSpec slurm) -> warn(slurm);
          case PollWorkload ignored -> {
            workload.poll();
            yield Behaviors.same();
          }
          case ProcessCommand.HandOver handOver -> handOver(handOver);
          case ProcessCommand.Ready ignored -> Behaviors.unhandled();
          case ProcessCommand.Forget ignored -> Behaviors.unhandled();
          case ProcessCommand.Internal other -> Behaviors.unhandled();
        });
  }

  private Behavior<ProcessCommand> onWorkloadEvent(WorkloadEvent event) {
    switch (event) {
      case WorkloadEvent.Started ignored -> onStarted();
      case WorkloadEvent.Staged ignored -> {}
      case WorkloadEvent.Memory(var input) -> dependencies.hostInputs().accept(input);
      case WorkloadEvent.LeaseConfirmed(var leaseId) ->
          dependencies.hostInputs().accept(new HostInput.LeaseConfirmed(id, incarnation, leaseId));
      case WorkloadEvent.Refused refusal -> {
        return onStartFailed(refusal.code(), refusal.reason());
      }
      case WorkloadEvent.Output output -> {
        idleTracker.recordOutput(monotonicMillis());
        lastOutputAtMillis = wallClockMillis();
        int discardedBytes = outbox.add(output.stream(), output.bytes());
        outputSender.send();
        grantOutput(discardedBytes + outputSender.borrowCredit());
        pauseTracker.reportIfReady(workload);
      }
      case WorkloadEvent.Progress update -> {
        progress = update.line();
        reportUsage();
      }
      case WorkloadEvent.Usage usage -> {
        return onUsage(usage);
      }
      case WorkloadEvent.LimitExceeded(Reason limit) -> {
        return kill(limit);
      }
      case WorkloadEvent.ImageReadable readable -> pauseTracker.onImageReadable(readable);
      case WorkloadEvent.Paused paused -> onPaused(paused);
      case WorkloadEvent.PauseFailed failure -> pauseTracker.onPauseFailed(failure);
      case WorkloadEvent.CheckpointFailed failure -> pauseTracker.reportFailure(failure.reason());
      case WorkloadEvent.Checkpointed checkpoint -> pauseTracker.onCheckpointed(checkpoint);
      case WorkloadEvent.Exited exited -> {
        return onExited(exited);
      }
      case WorkloadEvent.Lost lost -> {
        HostInput.WorkloadLost input =
            new HostInput.WorkloadLost(id, incarnation, lost.reason(), outbox.endOffsets());
        return finish(lost.cpuMillis(), input, outbox.isEmpty());
      }
    }
    return Behaviors.same();
  }

  private Behavior<ProcessCommand> onUsage(WorkloadEvent.Usage usage) {
    isWaitingForHome =
        usage.cpuMillis() - cpuMillis < BLOCKED_CPU_MILLIS
            && (workload.isBlockedOnFiles() || outputSender.isBlocked());
    setObstacle(Obstacle.BLOCKED_ON_HOME, isWaitingForHome);
    cpuMillis = usage.cpuMillis();
    rssBytes = usage.rssBytes();
    peakRssBytes = Math.max(peakRssBytes, rssBytes);
    if (usage.processes() == 0) {
      return Behaviors.same(); // The final usage is reported with the exit.
    }
    // A pause says nothing about the program.
    cpuUsage =
        pauseTracker.isActive()
            ? cpuUsage.skipping(cpuMillis, monotonicMillis())
            : cpuUsage.withSample(cpuMillis, usage.runnable(), monotonicMillis());
    dependencies.oomDetector().poll();
    reportUsage();
    int processesMax = dependencies.settings().processesMax();
    if (processesMax > 0 && usage.processes() > processesMax) {
      return kill(ExitReasons.processLimit(usage.processes(), processesMax));
    }
    boolean couldWork =
        outbox.isEmpty()
            && !pauseTracker.isActive()
            && !suspension.isSuspended()
            && !workload.isBlockedOnFiles();
    if (idleTracker.checkIdleLimit(cpuMillis, couldWork, monotonicMillis())
        && termination.stopReason() == null) {
      return stop(new ProcessCommand.Stop(start.spec().graceMillis(), ExitReasons.IDLE_LIMIT));
    }
    return Behaviors.same();
  }

  private void onStarted() {
    EarlierUsage earlier = workload.earlierUsage();
    cpuMillis = Math.max(cpuMillis, earlier.cpuMillis());
    peakRssBytes = Math.max(peakRssBytes, earlier.peakRssBytes());
    if (earlier.rssBytes() > 0) {
      rssBytes = earlier.rssBytes();
      reportUsage();
    }
    // An older node drops the run time from the description of an image, but not from its files.
    Image image = start.image();
    long earlierMillis = Math.max(earlier.runMillis(), image == null ? 0 : image.runMillis());
    // The limit may have been extended since the warning.
    isWarningSent =
        (earlier.wasWarned() || (image != null && image.warned()))
            && limitMillis - earlierMillis <= warningLeadMillis() + TIMER_SLACK_MILLIS;
    // Earlier run time shortens the limit, just as a suspension lengthens it.
    suspension.reset(-Math.max(0, earlierMillis), monotonicMillis());
    dependencies
        .hostInputs()
        .accept(new HostInput.WorkloadStarted(id, incarnation, wallClockMillis()));
    startMonitoring(wallClockMillis());
  }

  private void startMonitoring(long startedAtMillis) {
    JobSpec spec = start.spec();
    idleTracker = new IdleTracker(spec.idleLimitMillis(), monotonicMillis());
    startWallClockMillis = startedAtMillis;
    startMonotonicMillis = monotonicMillis() - Math.max(0, wallClockMillis() - startedAtMillis);
    scheduleTimeLimit();
    watchLease();
    if (workload.needsPolling()) {
      timers.startTimerWithFixedDelay(new PollWorkload(), dependencies.settings().checkpointPoll());
    }
  }

  /** Schedules the time limit and its warning, unless the task is suspended or has not started. */
  private void scheduleTimeLimit() {
    timers.cancel(new TimeLimit());
    timers.cancel(new TimeLimitWarning(start.spec().slurm()));

    if (limitMillis > 0
        && !suspension.isSuspended()
        && startMonotonicMillis != 0
        && termination.stopReason() == null) {
      long remainingMillis = limitMillis - runMillis();
      // The first node enforces the limit of a multi-node task.
      if (!start.spec().options().isSecondary()) {
        timers.startSingleTimer(new TimeLimit(), Duration.ofMillis(Math.max(1, remainingMillis)));
      }
      scheduleWarning(start.spec().slurm(), remainingMillis);
    }
  }

  private Behavior<ProcessCommand> setTimeLimit(long newLimitMillis) {
    // A program that was warned of the earlier limit needs a warning of the later one too.
    isWarningSent &= newLimitMillis != 0 && newLimitMillis < limitMillis;
    limitMillis = newLimitMillis;
    scheduleTimeLimit();
    return Behaviors.same();
  }

  private long runMillis() {
    return monotonicMillis() - startMonotonicMillis - suspension.totalMillis(monotonicMillis());
  }

  /** Stops the time limit while the keeper has suspended the workload for lack of a lease. */
  private Behavior<ProcessCommand> watchLease() {
    boolean canExpire = start.spec().survivesLeaseExpiry() && workloadLease() != 0;
    long nowMillis = dependencies.bootClock().millis();
    setObstacle(Obstacle.LEASE_EXPIRED, canExpire && nowMillis >= deadlineBootMillis);
    if (canExpire && nowMillis < deadlineBootMillis) {
      // Timers do not count this machine's sleep, so the clock is read at least every second.
      timers.startSingleTimer(
          new LeaseDeadline(), Duration.ofMillis(Math.min(1_000, deadlineBootMillis - nowMillis)));
    }
    return Behaviors.same();
  }

  private void setObstacle(Obstacle obstacle, boolean isPresent) {
    if (suspension.set(obstacle, isPresent, monotonicMillis())) {
      scheduleTimeLimit();
    }
  }

  private Behavior<ProcessCommand> setSuspended(boolean suspended) {
    setObstacle(Obstacle.OWNER_ACTIVE, suspended);
    workload.setSuspended(suspended);
    return Behaviors.same();
  }

  private Behavior<ProcessCommand> signal(ProcessCommand.Signal signal) {
    termination.recordSignal(signal.number());
    switch (signal.target()) {
      case ALL -> workload.signal(signal.number());
      case BATCH -> workload.signalMainProcess(signal.number());
      case STEPS -> workload.signalSteps(signal.number(), signal.step());
      case UNKNOWN -> {}
    }
    return Behaviors.same();
  }

  private Behavior<ProcessCommand> onTimeLimit() {
    return pauseTracker.isActive() && start.spec().movesAsItIs()
        ? retryAfterPause(new TimeLimit())
        : stop(new ProcessCommand.Stop(start.spec().graceMillis(), ExitReasons.TIME_LIMIT));
  }

  /** If the task leaves instead of resuming, the timer is due at once on its next host. */
  private Behavior<ProcessCommand> retryAfterPause(ProcessCommand timer) {
    timers.startSingleTimer(timer, PAUSE_POLL);
    return Behaviors.same();
  }

  private Behavior<ProcessCommand> warn(SlurmSpec slurm) {
    if (pauseTracker.isActive() && start.spec().move().saves()) {
      return retryAfterPause(new TimeLimitWarning(slurm));
    }
    isWarningSent = true;
    if (Boolean.TRUE.equals(slurm.batch())) {
      workload.signalMainProcess(slurm.signal());
    } else {
      workload.signalSteps(slurm.signal(), /* step= */ null);
    }
    return Behaviors.same();
  }

  private void scheduleWarning(SlurmSpec slurm, long remainingMillis) {
    if (slurm != null
        && slurm.signal() != null
        && !isWarningSent
        && !(start.spec().options().isSecondary() && Boolean.TRUE.equals(slurm.batch()))) {
      long delayMillis = Math.max(1, remainingMillis - warningLeadMillis());
      timers.startSingleTimer(new TimeLimitWarning(slurm), Duration.ofMillis(delayMillis));
    }
  }

  private long warningLeadMillis() {
    SlurmSpec slurm = start.spec().slurm();
    return 1000L
        * (slurm == null || slurm.signalSeconds() == null
            ? DEFAULT_WARNING_SECONDS
            : slurm.signalSeconds());
  }

  private EarlierUsage usage() {
    return new EarlierUsage(
        cpuMillis,
        peakRssBytes,
        startMonotonicMillis == 0 ? 0 : runMillis(),
        isWarningSent,
        rssBytes);
  }

  private void reportUsage() {
    dependencies
        .hostInputs()
        .accept(
            new HostInput.UsageSampled(
                id,
                incarnation,
                cpuMillis,
                rssBytes,
                progress,
                lastOutputAtMillis,
                cpuUsage,
                isWaitingForHome));
  }

  private Behavior<ProcessCommand> pause(ProcessCommand.Pause pause) {
    boolean forMigration = pause.forMigration();
    if (termination.stopReason() != null && (forMigration || start.spec().move().saves())) {
      // The next host would not know that the task has exceeded a limit.
      pauseTracker.abort("the task is being terminated");
      return Behaviors.same();
    }
    int pauseId = pauseTracker.begin(forMigration);
    if (!forMigration) {
      workload.prepareForStorage(pause.isForHome());
    }
    workload.setMigrationTarget(pause.target(), usage());
    workload.pause(pauseId);
    // A live command's dump takes time in proportion to its memory.
    long dumpMillis = start.spec().movesAsItIs() ? HostPolicySettings.preCopyMillis(rssBytes) : 0;
    timers.startSingleTimer(
        new PauseTimeout(pauseId),
        Duration.ofMillis(Math.max(start.spec().graceMillis() + dumpMillis, 1)));
    return Behaviors.same();
  }

  private void onPaused(WorkloadEvent.Paused paused) {
    if (!pauseTracker.acceptPause(paused)) {
      workload.resume(paused.image()); // This pause was cancelled.
      return;
    }
    // This timeout matters only if the home must have all output before the pause is reported.
    timers.startSingleTimer(
        new OutputWaitTimeout(paused.pauseId()),
        dependencies.settings().outputResend().multipliedBy(2));
    pauseTracker.reportIfReady(workload);
  }

  private Behavior<ProcessCommand> resume() {
    pauseTracker.resume(workload);
    return Behaviors.same();
  }

  private Behavior<ProcessCommand> stop(ProcessCommand.Stop stop) {
    // An evicted task resumes from the same image elsewhere, so its handler must not run.
    if (stop.graceMillis() <= 0 || (isRestoringLive() && !isCancellation(stop))) {
      return kill(stop.reason());
    }
    termination.recordStop(stop.reason());
    workload.terminate();
    startGracePeriod(stop);
    return Behaviors.same();
  }

  private void startGracePeriod(ProcessCommand.Stop stop) {
    timers.startSingleTimer(new GraceExpired(++stopCount), Duration.ofMillis(stop.graceMillis()));
  }

  private Behavior<ProcessCommand> kill(Reason reason) {
    termination.recordKill(reason);
    workload.kill();
    // The exit is reported after the last output. Grant enough credit that it does not wait for the
    // home.
    workload.grantOutput(PIPE_BUFFER_BYTES);
    return Behaviors.same();
  }

  private Behavior<ProcessCommand> onExited(WorkloadEvent.Exited exited) {
    boolean isOutputAcked = outbox.isEmpty();
    Image files = exited.files() == null ? null : pauseTracker.toImage(exited.files());
    Exit exit = termination.explain(exited.exit(), exited.unprompted());
    workload.notifyClientOfExit(ExitClassifier.forDisplay(exit));
    return finish(
        exited.cpuMillis(),
        new HostInput.WorkloadExited(
            id,
            incarnation,
            exit,
            outbox.endOffsets(),
            exitMillis() - workload.exitDelayMillis(),
            isOutputAcked,
            files),
        isOutputAcked);
  }

  /** Returns an exit time that yields the true run time even if the wall clock has jumped. */
  private long exitMillis() {
    return startMonotonicMillis == 0
        ? wallClockMillis()
        : startWallClockMillis + monotonicMillis() - startMonotonicMillis;
  }

  private Behavior<ProcessCommand> finish(
      long totalCpuMillis, HostInput finalInput, boolean isOutputAcked) {
    timers.cancelAll();
    cpuMillis = Math.max(cpuMillis, totalCpuMillis);
    rssBytes = peakRssBytes; // The home records the last value as the peak.
    if (cpuMillis > 0 || rssBytes > 0) {
      reportUsage();
    }
    workload.discard();
    dependencies.hostInputs().accept(finalInput);
    if (isOutputAcked) {
      return Behaviors.stopped();
    }
    outputSender.resend();
    return draining();
  }

  private Behavior<ProcessCommand> draining() {
    return Behaviors.receiveMessage(message ->
        switch (message) {
          case ProcessCommand.OutputAcked ack -> {
            outputSender.onAck(ack.ack());
            if (!outbox.isEmpty()) {
              yield Behaviors.same();
            }
            dependencies.hostInputs().accept(new HostInput.OutputAcknowledged(id, incarnation));
            yield Behaviors.stopped();
          }
          case ResendDue ignored -> {
            outputSender.resend();
            yield Behaviors.same();
          }
          case ProcessCommand.Forget ignored -> {
            outputSender.discard();
            yield Behaviors.stopped();
          }
          case ProcessCommand.HandOver ignored -> Behaviors.same();
          case ProcessCommand.Kill ignored -> Behaviors.same();
          case ProcessCommand.Ready ignored -> Behaviors.same();
          case ProcessCommand.Pause ignored -> Behaviors.same();
          case ProcessCommand.SetSuspended ignored -> Behaviors.same();
          case ProcessCommand.Resume ignored -> Behaviors.same();
          case ProcessCommand.Stop ignored -> Behaviors.same();
          case ProcessCommand.SetLease ignored -> Behaviors.same();
          case ProcessCommand.SetTimeLimit ignored -> Behaviors.same();
          case ProcessCommand.Signal ignored -> Behaviors.same();
          case ProcessCommand.ConfirmLease ignored -> Behaviors.same();
          case ProcessCommand.Checkpoint ignored -> Behaviors.same();
          case ProcessCommand.Memory ignored -> Behaviors.same();
          case ProcessCommand.Internal ignored -> Behaviors.same();
        });
  }

  private void grantOutput(int bytes) {
    if (bytes > 0) {
      workload.grantOutput(bytes);
    }
  }

  private static long monotonicMillis() {
    return System.nanoTime() / 1_000_000;
  }

  private long wallClockMillis() {
    return dependencies.clock().millis();
  }
}
