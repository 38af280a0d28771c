package dev.mosey.node.host;

import dev.mosey.node.cluster.Transport;
import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostEffect.StartBody;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.IdleTracker;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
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
final class GuestProcess {
  /** The most unread output that a workload can have: two pipes of at most 1 MiB each. */
  static final int PIPES_BYTES = 2 << 20;

  /** The default lead time of the Slurm warning signal before the time limit. */
  private static final int WARNING_SECONDS = 60;

  private record FromBody(WorkloadEvent event) implements ProcessCommand.Own {}

  private record ResendDue() implements ProcessCommand.Own {}

  private record GraceOver(int stop) implements ProcessCommand.Own {}

  private record PauseOver(int request) implements ProcessCommand.Own {}

  private record OutputWaitOver(int request) implements ProcessCommand.Own {}

  private record TimeLimit() implements ProcessCommand.Own {}

  private record Warning(SlurmSpec wish) implements ProcessCommand.Own {}

  private record LookAtBody() implements ProcessCommand.Own {}

  /**
   * Dependencies shared by all guest actors of a node.
   *
   * @param post sends output to homes
   * @param tell delivers inputs to this host's {@code HostMachine}
   * @param clock the wall clock
   * @param settings the host's limits
   * @param memory detects kills by the kernel's OOM killer
   * @param room buffer memory for output while homes are unreachable
   */
  record Shared(
      Transport post,
      Consumer<HostInput> tell,
      InstantSource clock,
      HostSettings settings,
      OomKillDetector memory,
      OutputBufferPool room) {}

  private final Shared shared;
  private final StartBody start;
  private final TimerScheduler<ProcessCommand> timers;
  private final Consumer<WorkloadEvent> fromBody;
  private final ProcessId id;
  private final int incarnation;
  private final OutputEnds from;
  private final Outbox outbox;
  private final OutputSender homeward;
  private final PauseTracker pausing;
  private final TerminationTracker why;
  private Workload body;
  private long deadlineBootMillis;
  private int stops;
  private long cpuMillis;
  private long rssBytes;
  private String progress;
  private long wroteAtMillis;

  /**
   * True while suspended for the machine's owner. This time does not count toward the time limit.
   */
  private boolean rests;

  private long restedMillis;
  private long restsSinceMillis;

  /** The workload's start time on the monotonic clock, or 0 before the start. */
  private long beganMillis;

  /** Disabled until the workload has started. */
  private IdleTracker idleness = new IdleTracker(0, 0);

  private GuestProcess(
      Shared shared,
      StartBody start,
      OutputEnds from,
      OutputEnds taken,
      TimerScheduler<ProcessCommand> timers,
      Consumer<WorkloadEvent> fromBody) {
    this.shared = shared;
    this.start = start;
    this.timers = timers;
    this.fromBody = fromBody;
    this.id = start.id();
    this.incarnation = start.incarnation();
    this.deadlineBootMillis = start.deadlineBootMillis();
    this.from = from;
    this.outbox =
        new Outbox(
            id,
            incarnation,
            taken,
            shared.settings().outputWindowBytes(),
            shared.settings().outputResend().toMillis());
    this.homeward =
        new OutputSender(shared, id.home(), start.spec(), outbox, timers, new ResendDue());
    this.pausing = new PauseTracker(shared, start, from, outbox);
    this.why = new TerminationTracker(shared.memory());
  }

  /** Creates an actor that starts its workload on {@link ProcessCommand.Ready}. */
  static Behavior<ProcessCommand> create(Shared shared, StartBody start) {
    OutputEnds from = from(start);
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers ->
                    new GuestProcess(
                            shared,
                            start,
                            from,
                            from,
                            timers,
                            event -> context.getSelf().tell(new FromBody(event)))
                        .fetching()));
  }

  private static OutputEnds from(StartBody start) {
    Image image = start.image();
    return image == null ? OutputEnds.NONE : new OutputEnds(image.stdout(), image.stderr());
  }

  /**
   * Creates an actor for a guest handed over by the previous daemon.
   *
   * @param adopted called once the workload is registered with the keeper
   */
  static Behavior<ProcessCommand> adopted(
      Shared shared,
      StartBody start,
      HostHandoverState.Carried carried,
      ProcessCommand.Ready ready,
      Runnable adopted) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers ->
                    new GuestProcess(
                            shared,
                            start,
                            from(start),
                            carried.taken(),
                            timers,
                            event -> context.getSelf().tell(new FromBody(event)))
                        .adopt(carried, ready, adopted)));
  }

  private Behavior<ProcessCommand> adopt(
      HostHandoverState.Carried carried, ProcessCommand.Ready ready, Runnable adopted) {
    carried.output().forEach(each -> outbox.add(each.stream(), each.bytes()));
    homeward.adopt();
    wroteAtMillis = carried.guest().wroteAtMillis();
    restedMillis = carried.restedMillis();
    rests = carried.rests();
    restsSinceMillis = millis();
    body = ready.body().apply(fromBody);
    body.rest(rests);
    String unable = body.adopt(carried.body(), leaseOfBody());
    if (unable != null) {
      kill(InterruptionReasons.processLost(unable));
    }
    adopted.run();
    watch(carried.guest().startedAtMillis());
    why.asked(carried.stopped());
    pausing.adopt(carried.guest().image(), carried.guest().phase() == Guest.Phase.FROZEN);
    // The elapsed part of the grace period is unknown, so the period restarts.
    if (carried.guest().phase() == Guest.Phase.STOPPING) {
      stop(new ProcessCommand.Stop(start.spec().graceMillis(), carried.stopped()));
    }
    return running();
  }

  private Behavior<ProcessCommand> handOver(ProcessCommand.HandOver wish) {
    HostHandoverState.Carried carried =
        new HostHandoverState.Carried(
            wish.guest(), body.keep(), outbox.taken(), outbox.kept(), why.asked(), rests, rested());
    wish.to().accept(carried);
    timers.cancelAll();
    return Behaviors.ignore();
  }

  /** Creates an actor that sends home a finished guest's output spooled by an earlier session. */
  static Behavior<ProcessCommand> draining(Shared shared, Guest over, List<Output> output) {
    StartBody start =
        new StartBody(
            over.id(),
            over.incarnation(),
            over.spec(),
            over.startImage(),
            over.entry(),
            0,
            Map.of());
    return Behaviors.withTimers(
        timers -> {
          GuestProcess process =
              new GuestProcess(
                  shared, start, from(start), Outbox.start(output), timers, event -> {});
          output.forEach(each -> process.outbox.add(each.stream(), each.bytes()));
          process.homeward.send();
          return process.draining();
        });
  }

  private Behavior<ProcessCommand> fetching() {
    return Behaviors.receiveMessage(
        message ->
            switch (message) {
              case ProcessCommand.Ready ready -> begin(ready);
              case ProcessCommand.SetLease lease -> {
                deadlineBootMillis = lease.deadlineBootMillis();
                yield Behaviors.same();
              }
              case ProcessCommand.Stop stop -> neverStarted(Exit.signal(15).withReason(stop.why()));
              case ProcessCommand.Kill kill -> neverStarted(Exit.signal(9).withReason(kill.why()));
              case ProcessCommand.Pause ignored -> {
                pausing.giveUp("the task is still starting");
                yield Behaviors.same();
              }
              case ProcessCommand.Rest rest -> {
                rests = rest.rests();
                yield Behaviors.same();
              }
              case ProcessCommand.Resume ignored -> Behaviors.same();
              case ProcessCommand.Signal ignored -> Behaviors.same();
              case ProcessCommand.Checkpoint ignored -> Behaviors.same();
              case ProcessCommand.Taken ignored -> Behaviors.same();
              case ProcessCommand.HandOver ignored -> Behaviors.unhandled();
              case ProcessCommand.Keep ignored -> Behaviors.unhandled();
              case ProcessCommand.Forget ignored -> Behaviors.unhandled();
              case ProcessCommand.Own ignored -> Behaviors.unhandled();
            });
  }

  /**
   * Reports an exit for a guest stopped before its workload existed, since {@code HostMachine}
   * already counts it as started.
   */
  private Behavior<ProcessCommand> neverStarted(Exit exit) {
    shared.tell().accept(new HostInput.BodyEnded(id, incarnation, exit, from, now(), true));
    return Behaviors.stopped();
  }

  private Behavior<ProcessCommand> begin(ProcessCommand.Ready ready) {
    if (ready.failed() != null) {
      return refused(ready.failed().code(), ready.failed().why());
    }
    body = ready.body().apply(fromBody);
    restsSinceMillis = millis();
    body.rest(rests);
    body.start(leaseOfBody());
    return running();
  }

  private Behavior<ProcessCommand> refused(RefusalCode code, String why) {
    shared.tell().accept(new HostInput.BodyFailedToStart(id, incarnation, code, why));
    if (body != null) {
      body.discard();
    }
    return Behaviors.stopped();
  }

  /**
   * Returns the lease deadline in the form that {@link Workload} expects, where 0 means no lease.
   */
  private long leaseOfBody() {
    return deadlineBootMillis == Long.MAX_VALUE ? 0 : deadlineBootMillis;
  }

  private Behavior<ProcessCommand> running() {
    return Behaviors.receiveMessage(
        message ->
            switch (message) {
              case FromBody from -> heard(from.event());
              case ProcessCommand.Pause wish -> pause(wish.forMove(), wish.target());
              case ProcessCommand.Rest rest -> rest(rest.rests());
              case ProcessCommand.Resume ignored -> resume();
              case ProcessCommand.Stop stop -> stop(stop);
              case ProcessCommand.Kill kill -> kill(kill.why());
              case ProcessCommand.SetLease lease -> {
                deadlineBootMillis = lease.deadlineBootMillis();
                body.lease(leaseOfBody());
                yield Behaviors.same();
              }
              case ProcessCommand.Signal signal -> {
                why.signalled(signal.number());
                body.signal(signal.number());
                yield Behaviors.same();
              }
              case ProcessCommand.Checkpoint ignored -> {
                body.checkpoint();
                yield Behaviors.same();
              }
              case ProcessCommand.Taken taken -> {
                grant(homeward.taken(taken.taken()));
                pausing.tell(false, body);
                yield Behaviors.same();
              }
              case ResendDue ignored -> {
                homeward.sendAgain();
                grant(homeward.more());
                yield Behaviors.same();
              }
              case GraceOver over -> over.stop() == stops ? kill(null) : Behaviors.same();
              case PauseOver over -> {
                pausing.over(over.request(), body);
                yield Behaviors.same();
              }
              case OutputWaitOver over -> {
                pausing.outputWaitOver(over.request(), body);
                yield Behaviors.same();
              }
              case TimeLimit ignored ->
                  stop(new ProcessCommand.Stop(start.spec().graceMillis(), ExitReasons.TIME_LIMIT));
              case Warning(SlurmSpec wish) -> {
                if (Boolean.TRUE.equals(wish.batch())) {
                  body.signalFirst(wish.signal());
                } else {
                  body.signal(wish.signal());
                }
                yield Behaviors.same();
              }
              case LookAtBody ignored -> {
                body.tick();
                yield Behaviors.same();
              }
              case ProcessCommand.Keep keep -> {
                keep.to().accept(outbox.kept());
                yield Behaviors.same();
              }
              case ProcessCommand.HandOver wish -> handOver(wish);
              case ProcessCommand.Ready ignored -> Behaviors.unhandled();
              case ProcessCommand.Forget ignored -> Behaviors.unhandled();
              case ProcessCommand.Own other -> Behaviors.unhandled();
            });
  }

  private Behavior<ProcessCommand> heard(WorkloadEvent event) {
    switch (event) {
      case WorkloadEvent.Started ignored -> started();
      case WorkloadEvent.Refused refused -> {
        return refused(refused.code(), refused.why());
      }
      case WorkloadEvent.Output output -> {
        idleness.wrote(millis());
        wroteAtMillis = now();
        int useless = outbox.add(output.stream(), output.bytes());
        homeward.send();
        grant(useless + homeward.more());
        pausing.tell(false, body);
      }
      case WorkloadEvent.Progress said -> {
        progress = said.line();
        measured();
      }
      case WorkloadEvent.Usage usage -> {
        shared.memory().look();
        cpuMillis = usage.cpuMillis();
        rssBytes = usage.rssBytes();
        measured();
        if (usage.processes() == 0) {
          return Behaviors.same(); // Final usage after the exit.
        }
        int most = shared.settings().processesMax();
        if (most > 0 && usage.processes() > most) {
          return kill(ExitReasons.processLimit(usage.processes(), most));
        }
        boolean couldWork =
            outbox.empty() && !pausing.isWished() && !rests && !body.isBlockedOnFiles();
        if (idleness.isOver(cpuMillis, couldWork, millis()) && why.asked() == null) {
          return stop(new ProcessCommand.Stop(start.spec().graceMillis(), ExitReasons.IDLE_LIMIT));
        }
      }
      case WorkloadEvent.Exceeds(Reason limit) -> {
        return kill(limit);
      }
      case WorkloadEvent.Packing packing -> pausing.packing(packing);
      case WorkloadEvent.Paused paused -> paused(paused);
      case WorkloadEvent.NotPaused failed -> pausing.failed(failed);
      case WorkloadEvent.CheckpointFailed failed -> pausing.reportFailure(failed.why());
      case WorkloadEvent.Checkpointed checkpoint -> pausing.saved(checkpoint);
      case WorkloadEvent.Ended ended -> {
        return ended(ended);
      }
      case WorkloadEvent.Lost lost -> {
        HostInput.BodyLost gone =
            new HostInput.BodyLost(id, incarnation, lost.why(), outbox.ends());
        return over(lost.cpuMillis(), gone, outbox.empty());
      }
    }
    return Behaviors.same();
  }

  private void started() {
    shared.tell().accept(new HostInput.BodyStarted(id, incarnation, now()));
    watch(now());
  }

  private void watch(long startedAtMillis) {
    JobSpec spec = start.spec();
    idleness = new IdleTracker(spec.idleLimitMillis(), millis());
    beganMillis = millis() - Math.max(0, now() - startedAtMillis);
    limit();
    if (body.wantsLooks()) {
      timers.startTimerWithFixedDelay(new LookAtBody(), shared.settings().checkpointPoll());
    }
  }

  /** Schedules the time limit and its warning, unless the task is suspended or has not started. */
  private void limit() {
    long most = start.spec().timeLimitMillis();
    if (most > 0 && !rests && beganMillis != 0) {
      long left = most + rested() - (millis() - beganMillis);
      timers.startSingleTimer(new TimeLimit(), Duration.ofMillis(Math.max(1, left)));
      warnBefore(start.spec().slurm(), left);
    }
  }

  /** Returns the total time suspended for the machine's owner, including a current suspension. */
  private long rested() {
    return restedMillis + (rests ? millis() - restsSinceMillis : 0);
  }

  private Behavior<ProcessCommand> rest(boolean now) {
    if (now != rests) {
      restedMillis = rested();
      restsSinceMillis = millis();
      rests = now;
      timers.cancel(new TimeLimit());
      timers.cancel(new Warning(start.spec().slurm()));
      limit();
    }
    body.rest(now);
    return Behaviors.same();
  }

  private void warnBefore(SlurmSpec wish, long leftMillis) {
    if (wish != null && wish.signal() != null) {
      int seconds = wish.signalSeconds() == null ? WARNING_SECONDS : wish.signalSeconds();
      long wait = Math.max(1, leftMillis - 1000L * seconds);
      timers.startSingleTimer(new Warning(wish), Duration.ofMillis(wait));
    }
  }

  private void measured() {
    shared
        .tell()
        .accept(
            new HostInput.Measured(id, incarnation, cpuMillis, rssBytes, progress, wroteAtMillis));
  }

  private Behavior<ProcessCommand> pause(boolean forMove, NodeName target) {
    int request = pausing.begin(forMove);
    if (!forMove) {
      body.willBeStored();
    }
    body.willMoveTo(target);
    body.pause(request);
    timers.startSingleTimer(
        new PauseOver(request), Duration.ofMillis(Math.max(start.spec().graceMillis(), 1)));
    return Behaviors.same();
  }

  private void paused(WorkloadEvent.Paused paused) {
    if (!pausing.stands(paused)) {
      body.resume(paused.packed()); // This pause was cancelled.
      return;
    }
    // This timeout matters only if the home must have all output before the pause is reported.
    timers.startSingleTimer(
        new OutputWaitOver(paused.request()), shared.settings().outputResend().multipliedBy(2));
    pausing.tell(false, body);
  }

  private Behavior<ProcessCommand> resume() {
    pausing.end(body);
    return Behaviors.same();
  }

  private Behavior<ProcessCommand> stop(ProcessCommand.Stop stop) {
    if (stop.graceMillis() <= 0) {
      return kill(stop.why());
    }
    why.asked(stop.why());
    body.terminate();
    timers.startSingleTimer(new GraceOver(++stops), Duration.ofMillis(stop.graceMillis()));
    return Behaviors.same();
  }

  private Behavior<ProcessCommand> kill(Reason because) {
    why.killed(because);
    body.kill();
    // The exit is reported after the last output. Grant enough credit that it does not wait for the
    // home.
    body.grant(PIPES_BYTES);
    return Behaviors.same();
  }

  private Behavior<ProcessCommand> ended(WorkloadEvent.Ended ended) {
    boolean taken = outbox.empty();
    Image files = ended.files() == null ? null : pausing.image(ended.files());
    Exit exit = why.of(ended.exit(), ended.itself());
    body.told(ExitClassifier.shown(exit));
    return over(
        ended.cpuMillis(),
        new HostInput.BodyEnded(id, incarnation, exit, outbox.ends(), now(), taken, files),
        taken);
  }

  private Behavior<ProcessCommand> over(long cpuMillisInAll, HostInput end, boolean taken) {
    timers.cancelAll();
    cpuMillis = Math.max(cpuMillis, cpuMillisInAll);
    if (cpuMillis > 0) {
      measured();
    }
    body.discard();
    shared.tell().accept(end);
    if (taken) {
      return Behaviors.stopped();
    }
    homeward.sendAgain();
    return draining();
  }

  private Behavior<ProcessCommand> draining() {
    return Behaviors.receiveMessage(
        message ->
            switch (message) {
              case ProcessCommand.Taken taken -> {
                homeward.taken(taken.taken());
                if (!outbox.empty()) {
                  yield Behaviors.same();
                }
                shared.tell().accept(new HostInput.OutputTakenAll(id, incarnation));
                yield Behaviors.stopped();
              }
              case ResendDue ignored -> {
                homeward.sendAgain();
                yield Behaviors.same();
              }
              case ProcessCommand.Keep keep -> {
                keep.to().accept(outbox.kept());
                yield Behaviors.same();
              }
              case ProcessCommand.Forget ignored -> {
                homeward.forget();
                yield Behaviors.stopped();
              }
              case ProcessCommand.HandOver ignored -> Behaviors.same();
              case ProcessCommand.Kill ignored -> Behaviors.same();
              case ProcessCommand.Ready ignored -> Behaviors.same();
              case ProcessCommand.Pause ignored -> Behaviors.same();
              case ProcessCommand.Rest ignored -> Behaviors.same();
              case ProcessCommand.Resume ignored -> Behaviors.same();
              case ProcessCommand.Stop ignored -> Behaviors.same();
              case ProcessCommand.SetLease ignored -> Behaviors.same();
              case ProcessCommand.Signal ignored -> Behaviors.same();
              case ProcessCommand.Checkpoint ignored -> Behaviors.same();
              case ProcessCommand.Own ignored -> Behaviors.same();
            });
  }

  private void grant(int bytes) {
    if (bytes > 0) {
      body.grant(bytes);
    }
  }

  private static long millis() {
    return System.nanoTime() / 1_000_000;
  }

  private long now() {
    return shared.clock().millis();
  }
}
