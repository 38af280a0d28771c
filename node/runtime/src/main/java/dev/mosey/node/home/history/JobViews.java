package dev.mosey.node.home.history;

import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.OutputInactivity;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.JobViewBuilder;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Builds the API representation of jobs and tasks from the job records. */
public final class JobViews {
  /** An exit that arrives with less delay than this needs no correction of the start time. */
  private static final long LATE_EXIT_MILLIS = 10_000;

  private static final double MILLIS_PER_SECOND = 1000.0;

  /**
   * The precedence of task states when deriving an array's state. Active states come before
   * terminal ones.
   */
  private static final List<State> STATE_PRECEDENCE =
      List.of(
          State.RUNNING,
          State.MOVING,
          State.STARTING,
          State.UNKNOWN,
          State.WAITING,
          State.HELD,
          State.FROZEN,
          State.LOST,
          State.FAILED,
          State.CANCELLED,
          State.DONE);

  private final NodeName home;

  public JobViews(NodeName home) {
    this.home = home;
  }

  static State stateOf(Outcome outcome) {
    return switch (outcome) {
      case DONE -> State.DONE;
      case FAILED -> State.FAILED;
      case CANCELLED -> State.CANCELLED;
      case LOST -> State.LOST;
    };
  }

  /** Derives the state of an array from the states of its tasks. */
  public static State stateOf(Map<State, ? extends Number> states) {
    for (State state : STATE_PRECEDENCE) {
      if (states.containsKey(state)) {
        return state;
      }
    }
    return State.WAITING;
  }

  /** Returns the view of a whole job; {@code reason} may be null. */
  public JobView job(Job job, BooksView view, ClockReading now, Reason reason) {
    if (job.spec().array() == null) {
      return task(job, 0, view, now, reason);
    }
    Map<State, Integer> states = view.countByState(job, now);
    Map<String, Long> counts = new TreeMap<>();
    states.forEach((state, count) -> counts.put(state.word(), count.longValue()));
    State state = stateOf(states);
    Reason effectiveReason = reason;
    if (effectiveReason == null) {
      effectiveReason =
          state == State.HELD
              ? job.holdReason()
              : state.isEnd() ? commonFailureReason(job, /* lastEvent= */ null) : null;
    }
    return JobViewAssembler.ofArray(home, job)
        .state(state, effectiveReason)
        .ended(job.endedAt())
        .expectedMemory(view.expectedMemoryBytes(job))
        .taskCounts(counts)
        .exit(
            state.isEnd() ? highestExit(job, /* lastEvent= */ null) : null,
            /* lastIncarnation= */ 0)
        .placedTasks(job, view, now.epochMillis())
        .completing(view.completingCount(job, now))
        .build();
  }

  /** Returns the view of one task. */
  public JobView task(Job job, int position, BooksView view, ClockReading now, Reason reason) {
    TaskState taskState = job.taskState(position);
    RecordedExit recordedExit = job.exitOf(position);
    Report.Guest guest = view.guest(job, position);
    JobViewAssembler builder =
        JobViewAssembler.ofTask(home, job, view.specOf(job, position), position);
    Reason effectiveReason = reason;
    State state = view.state(job, position, now);
    if (effectiveReason == null && taskState != null) {
      effectiveReason =
          state == State.FROZEN && taskState.held() != null
              ? taskState.holdReason()
              : taskState.reason();
    }
    TaskKey share = view.criticalShare(job, position, now);
    boolean isSuspended = isSuspendedForOwner(share.share() == 0 ? guest : view.guest(share));
    if (state == State.RUNNING && guest != null && guest.copy() != null) {
      effectiveReason = InterruptionReasons.migrating(guest.copy());
    }
    if (isSuspended) {
      effectiveReason =
          InterruptionReasons.ownerActive(taskState.hosts().get(share.share()).node());
    }
    if (recordedExit != null
        && recordedExit.exit() != null
        && recordedExit.exit().cause() != null) {
      effectiveReason = recordedExit.exit().displayReason();
    }
    builder.state(state, effectiveReason);
    long startMillis = taskState != null && taskState.isPlaced() ? taskState.sinceMillis() : 0;
    long endMillis = 0;
    if (recordedExit != null) {
      endMillis = taskState == null ? job.endedAt() : taskState.sinceMillis();
    }
    builder.started(startMillis).ended(endMillis).taskState(taskState).guest(guest);
    builder.note(RecoveryNotes.of(job.spec(), taskState, view.checkpointFailure(job, position)));
    if (recordedExit != null) {
      builder.exit(recordedExit.exit(), recordedExit.incarnation());
    } else if (startMillis > 0) {
      builder.runMillis(
          Math.min(view.runMillis(job, position, now), finalRunMillis(taskState, guest)));
      builder.completing(view.isCompleting(job, position, now) ? 1 : 0);
      if (taskState.cancelled()) {
        builder.cancelled();
      }
      if (isSuspended) {
        builder.frozenBy(FrozenBy.OWNER);
      }
      long inactiveMillis =
          OutputInactivity.inactiveMillis(guest, taskState.hostSinceMillis(), now.epochMillis());
      // The output of an attached program bypasses the home.
      if (inactiveMillis != 0 && job.spec().attached() == null) {
        builder.quietSeconds(inactiveMillis / MILLIS_PER_SECOND);
      }
      builder.migrationBlocker(migrationBlocker(job.spec()));
      long recoveryMillis = view.recoveryMillisMax(job, position);
      if (recoveryMillis > 0 && job.spec().restartsWhenLost()) {
        builder.recoverySeconds(recoveryMillis / MILLIS_PER_SECOND);
      }
    }
    return builder.build();
  }

  /**
   * Returns the run time of a task that has exited, perhaps while its home was down; otherwise the
   * maximum value.
   */
  private static long finalRunMillis(TaskState task, Report.Guest guest) {
    return guest != null
            && guest.state() instanceof Report.GuestState.Ended ended
            && ended.startedAtMillis() != 0
        ? task.hostSinceMillis()
            - task.sinceMillis()
            + ended.endedAtMillis()
            - ended.startedAtMillis()
        : Long.MAX_VALUE;
  }

  /** True if the task is suspended because the owner of its host is active. */
  private static boolean isSuspendedForOwner(Report.Guest guest) {
    return guest != null
        && guest.state() instanceof Report.GuestState.Running running
        && running.by() == FrozenBy.OWNER;
  }

  /** Returns why the job's spec prevents migration, or null if it does not. */
  public static String migrationBlocker(JobSpec spec) {
    if (spec.attached() != null) {
      return JobView.ATTACHED;
    }
    if (spec.move() == null || !spec.move().moves()) {
      return "never";
    }
    return spec.lock() ? "locked" : null;
  }

  /**
   * Returns the view of a finishing task for the history. An array task omits the fields that its
   * array's row holds.
   */
  JobView finishedTask(
      Job job, int position, TaskState taskState, BooksEvent.Ended event, Report.Guest guest) {
    JobViewAssembler builder =
        job.spec().array() == null
            ? JobViewAssembler.ofTask(home, job, job.spec(), position)
            : JobViewAssembler.ofCompactTask(home, job, position);
    Reason reason = event.exit() == null ? null : event.exit().displayReason();
    return builder
        .state(stateOf(event.outcome()), reason)
        .started(actualStartMillis(taskState, event, guest))
        .ended(event.endMillis())
        .taskState(taskState)
        .host(event.host())
        .guest(guest)
        .runMillis(event.endMillis() - event.startedAt())
        .files(event.files())
        .note(
            RecoveryNotes.join(
                ExitNotes.of(event),
                RecoveryNotes.of(
                    job.spec(), taskState, guest == null ? null : guest.checkpointFailure())))
        .exit(event.exit(), event.incarnation())
        .build();
  }

  /**
   * Returns when a finishing task started. An event without an exit time counts back from the
   * arrival of the exit, which is too late if the exit was delayed. The host's clock may be wrong,
   * so its time is limited to the interval that the home knows to be possible.
   */
  private static long actualStartMillis(
      TaskState task, BooksEvent.Ended event, Report.Guest guest) {
    long placedMillis = task == null ? 0 : task.sinceMillis();
    if (event.exitedAt() != null
        || placedMillis == 0
        || event.startedAt() - placedMillis < LATE_EXIT_MILLIS) {
      return event.startedAt();
    }
    return task.movesCount() == 0
            && guest != null
            && guest.state() instanceof Report.GuestState.Ended ended
        ? Math.clamp(ended.startedAtMillis(), placedMillis, event.startedAt())
        : placedMillis;
  }

  /** Returns the view of an array whose tasks have all finished. */
  JobView finishedArray(Job job, BooksEvent.Ended lastEvent, Map<String, Long> counts) {
    String id = home + "." + job.number();
    Map<State, Long> states = new TreeMap<>();
    counts.forEach((stateName, count) -> states.put(State.of(stateName), count));
    return JobViewAssembler.ofArray(home, job)
        .state(stateOf(states), commonFailureReason(job, lastEvent))
        .ended(job.lastEndWith(lastEvent))
        .note(RecoveryNotes.ofArray(id, job))
        .exit(highestExit(job, lastEvent), /* lastIncarnation= */ 0)
        .taskCounts(counts)
        .build();
  }

  /**
   * Returns the reason shared by all unsuccessful tasks of an array, or null if the reasons differ.
   *
   * @param lastEvent an exit event that is not yet applied to the job records, or null
   */
  private static Reason commonFailureReason(Job job, BooksEvent.Ended lastEvent) {
    Set<Reason> reasons = new HashSet<>();
    exits(job, lastEvent)
        .filter(recorded -> recorded.outcome() != Outcome.DONE)
        .forEach(recorded ->
            reasons.add(recorded.exit() == null ? null : recorded.exit().displayReason()));
    return reasons.size() == 1 ? reasons.iterator().next() : null;
  }

  /**
   * Returns the exit with the highest status. Failed tasks outrank cancelled ones, which outrank
   * successful ones.
   */
  private static Exit highestExit(Job job, BooksEvent.Ended lastEvent) {
    return exits(job, lastEvent)
        .max(
            Comparator.comparing((RecordedExit recorded) -> recorded.outcome() != Outcome.DONE)
                .thenComparing(recorded -> recorded.outcome() != Outcome.CANCELLED)
                .thenComparingInt(recorded -> statusOf(recorded.exit())))
        .map(RecordedExit::exit)
        .filter(exit -> statusOf(exit) >= 0)
        .map(exit -> new Exit(exit.code(), exit.signal(), /* why= */ null))
        .orElse(null);
  }

  private static int statusOf(Exit exit) {
    return exit == null || (exit.code() == null && exit.signal() == null) ? -1 : exit.shellStatus();
  }

  private static Stream<RecordedExit> exits(Job job, BooksEvent.Ended lastEvent) {
    return Stream.of(
            job.tasksByExit().keySet().stream(),
            job.taskStates().stream().map(TaskState::ending).filter(Objects::nonNull),
            Stream.ofNullable(lastEvent)
                .map(event -> new RecordedExit(event.outcome(), event.exit(), event.incarnation())))
        .flatMap(exits -> exits);
  }

  /** Combines the compact row of an array task with the shared fields of its array. */
  static JobView merge(JobView task, JobView job) {
    return JobViewBuilder.builder(job)
        .id(task.id())
        .job(task.job())
        .task(task.task())
        .state(task.state())
        .reason(task.reason())
        .host(task.host())
        .incarnation(task.incarnation())
        .started(task.started())
        .ended(task.ended())
        .exit(task.exit())
        .restarts(task.restarts() == null ? Integer.valueOf(0) : task.restarts())
        .cpuSeconds(task.cpuSeconds())
        .rssBytes(task.rssBytes())
        .moves(task.moves())
        .array(null)
        .tasks(null)
        .progress(task.progress())
        .note(task.note())
        .frozen(task.frozen())
        .checkpoint(task.checkpoint())
        .cantMove(task.cantMove())
        .files(task.files())
        .notice(null)
        .recoverySeconds(task.recoverySeconds())
        .starts(null)
        .quietSeconds(task.quietSeconds())
        .attempts(task.attempts())
        .cause(task.cause())
        .number(task.number())
        .runSeconds(task.runSeconds())
        .stdoutFile(fileName(job.stdoutFile(), task, job))
        .stderrFile(fileName(job.stderrFile(), task, job))
        .completing(null)
        .command(
            task.command() == null || task.command().isEmpty() ? job.command() : task.command())
        .options(job.options().plus(task.options()))
        .build();
  }

  private static String fileName(String pattern, JobView task, JobView job) {
    if (job.slurm() == null) {
      return pattern;
    }
    long number = task.number() == null ? JobNumber.of(ProcessId.parse(task.id())) : task.number();
    return new SlurmFileNames(
            job.jobNumber(), number, task.task(), job.user(), job.name(), task.host())
        .expand(pattern);
  }
}
