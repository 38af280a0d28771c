package dev.mosey.node.home.history;

import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.OutputInactivity;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.MoveRecord;
import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Builds the API representation of jobs and tasks from the job records. */
public final class JobViews {
  private static final double MILLIS_PER_SECOND = 1000.0;
  private static final double MIB = 1 << 20;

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
    String id = home + "." + job.number();
    State state = stateOf(states);
    Reason effectiveReason = reason;
    if (effectiveReason == null) {
      effectiveReason =
          state == State.HELD
              ? job.holdReason()
              : state.isEnd() ? commonFailureReason(job, null) : null;
    }
    return new ViewBuilder(job.spec())
        .ids(id, id, null)
        .state(state.word(), effectiveReason)
        .priority(job.priority())
        .times(job.submittedAt(), 0, job.endedAt())
        .expectedMemory(view.expectedMemoryBytes(job))
        .build(home, counts);
  }

  /** Returns the view of one task. */
  public JobView task(Job job, int position, BooksView view, ClockReading now, Reason reason) {
    TaskState taskState = job.taskState(position);
    RecordedExit recordedExit = job.exitOf(position);
    Report.Guest guest = view.guest(job, position);
    ViewBuilder builder =
        newBuilder(job, view.specOf(job, position), position).priority(job.priority());
    Reason effectiveReason = reason;
    State state = view.state(job, position, now);
    if (effectiveReason == null && taskState != null) {
      effectiveReason =
          state == State.FROZEN && taskState.held() != null
              ? taskState.holdReason()
              : taskState.reason();
    }
    boolean isSuspended = isSuspendedForOwner(guest);
    if (isSuspended) {
      effectiveReason = InterruptionReasons.ownerActive(taskState.host().node());
    }
    if (recordedExit != null
        && recordedExit.exit() != null
        && recordedExit.exit().cause() != null) {
      effectiveReason = recordedExit.exit().reason();
    }
    builder.state(state.word(), effectiveReason);
    long startMillis = taskState != null && taskState.isPlaced() ? taskState.sinceMillis() : 0;
    long endMillis = 0;
    if (recordedExit != null) {
      endMillis = taskState == null ? job.endedAt() : taskState.sinceMillis();
    }
    builder.times(job.submittedAt(), startMillis, endMillis).taskState(taskState).guest(guest);
    builder.note(RecoveryNotes.of(job.spec(), taskState, guest));
    if (recordedExit != null) {
      builder.exit(recordedExit.exit(), recordedExit.incarnation());
    } else if (startMillis > 0) {
      builder.frozenBy = isSuspended ? FrozenBy.OWNER.word() : builder.frozenBy;
      long inactiveMillis =
          OutputInactivity.inactiveMillis(guest, taskState.hostSinceMillis(), now.epochMillis());
      // The output of an attached program bypasses the home.
      builder.quietSeconds =
          inactiveMillis == 0 || job.spec().attached() != null
              ? null
              : inactiveMillis / MILLIS_PER_SECOND;
      builder.migrationBlocker = migrationBlocker(job.spec());
      long recoveryMillis = view.recoveryMillisMax(job, position);
      if (recoveryMillis > 0 && job.spec().restartsWhenLost()) {
        builder.recoverySeconds = recoveryMillis / MILLIS_PER_SECOND;
      }
    }
    return builder.build(home, null);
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
    ViewBuilder builder = newBuilder(job, job.spec(), position);
    if (job.spec().array() == null) {
      builder.priority(job.priority());
    } else {
      builder.compact();
    }
    Reason reason = event.exit() == null ? null : event.exit().reason();
    return builder
        .state(stateOf(event.outcome()).word(), reason)
        .times(job.spec().array() == null ? job.submittedAt() : 0, event.startedAt(), event.at())
        .taskState(taskState)
        .host(event.host())
        .guest(guest)
        .rss(null)
        .files(event.files())
        .note(
            RecoveryNotes.join(ExitNotes.of(event), RecoveryNotes.of(job.spec(), taskState, guest)))
        .exit(event.exit(), event.incarnation())
        .build(home, null);
  }

  /** Returns the view of an array whose tasks have all finished. */
  JobView finishedArray(Job job, BooksEvent.Ended lastEvent, Map<String, Long> counts) {
    String id = home + "." + job.number();
    Map<State, Long> states = new TreeMap<>();
    counts.forEach((stateName, count) -> states.put(State.of(stateName), count));
    return new ViewBuilder(job.spec())
        .ids(id, id, null)
        .state(stateOf(states).word(), commonFailureReason(job, lastEvent))
        .priority(job.priority())
        .times(job.submittedAt(), 0, lastEvent.at())
        .note(RecoveryNotes.ofArray(id, job))
        .build(home, counts);
  }

  /**
   * Returns the reason shared by all unsuccessful tasks of an array, or null if the reasons differ.
   *
   * @param lastEvent an exit event that is not yet applied to the job records, or null
   */
  private static Reason commonFailureReason(Job job, BooksEvent.Ended lastEvent) {
    Set<Reason> reasons = new HashSet<>();
    Stream.concat(
            job.tasksByExit().keySet().stream(),
            job.taskStates().stream().map(TaskState::ending).filter(Objects::nonNull))
        .filter(recordedExit -> recordedExit.outcome() != Outcome.DONE)
        .forEach(
            recordedExit ->
                reasons.add(recordedExit.exit() == null ? null : recordedExit.exit().reason()));
    if (lastEvent != null && lastEvent.outcome() != Outcome.DONE) {
      reasons.add(lastEvent.exit() == null ? null : lastEvent.exit().reason());
    }
    return reasons.size() == 1 ? reasons.iterator().next() : null;
  }

  /** Combines the compact row of an array task with the shared fields of its array. */
  static JobView merge(JobView task, JobView job) {
    return new JobView(
        task.id(),
        task.job(),
        task.task(),
        job.name(),
        job.kind(),
        job.command(),
        task.state(),
        task.reason(),
        job.user(),
        job.priority(),
        job.resources(),
        job.home(),
        task.host(),
        task.incarnation(),
        job.leaseSeconds(),
        job.submitted(),
        task.started(),
        task.ended(),
        task.exit(),
        task.restarts() == null ? Integer.valueOf(0) : task.restarts(),
        task.cpuSeconds(),
        task.rssBytes(),
        job.move(),
        task.moves(),
        null,
        null,
        task.progress(),
        job.cwd(),
        job.className(),
        task.note(),
        task.frozen(),
        task.checkpoint(),
        job.where(),
        task.cantMove(),
        task.files(),
        null,
        task.recoverySeconds(),
        job.after(),
        null,
        job.out(),
        task.quietSeconds(),
        job.expectedMemoryMb(),
        job.timeLimitSeconds(),
        job.partition(),
        task.attempts(),
        job.exports(),
        task.cause());
  }

  private ViewBuilder newBuilder(Job job, JobSpec spec, int position) {
    int index = job.indexOf(position);
    String jobId = home + "." + job.number();
    return index == ProcessId.SINGLE
        ? new ViewBuilder(spec).ids(jobId, jobId, null)
        : new ViewBuilder(spec).ids(jobId + "." + index, jobId, index);
  }

  private static String lowerCaseName(Enum<?> value) {
    return value == null ? null : value.name().toLowerCase(Locale.ROOT);
  }

  private static Instant instant(long millis) {
    return millis <= 0 ? null : Instant.ofEpochMilli(millis);
  }

  private static JobView.Attempt attempt(TaskState.Attempt attempt) {
    Long resumedFromMillis = attempt.resumedFromMillis();
    return new JobView.Attempt(
        attempt.host().value(),
        attempt.incarnation(),
        instant(attempt.startedAtMillis()),
        instant(attempt.endedAtMillis()),
        attempt.why(),
        resumedFromMillis == null ? null : instant(resumedFromMillis),
        resumedFromMillis != null && resumedFromMillis == 0 ? Boolean.TRUE : null,
        attempt.cause());
  }

  private static MoveView move(MoveRecord move) {
    double pauseSeconds = Math.max(0, move.atMillis() - move.pausedAtMillis()) / MILLIS_PER_SECOND;
    return new MoveView(
        null,
        move.from().node().value(),
        move.to().node().value(),
        Instant.ofEpochMilli(move.atMillis()),
        move.pausedAtMillis() <= 0 ? null : pauseSeconds,
        move.reason(),
        move.gainSeconds(),
        null,
        "moved",
        null);
  }

  private static final class ViewBuilder {
    private final JobSpec spec;
    private boolean hasJobFields = true;
    private String id;
    private String job;
    private Integer task;
    private String state;
    private Reason reason;
    private Integer priority;
    private String host;
    private Integer incarnation;
    private Instant submittedTime;
    private Instant startTime;
    private Instant endTime;
    private Exit exit;
    private Integer restarts;
    private Double cpuSeconds;
    private Long rssBytes;
    private List<MoveView> moves;
    private List<JobView.Attempt> attempts;
    private String progress;
    private String frozenBy;
    private JobView.Checkpoint checkpoint;
    private String migrationBlocker;
    private Double recoverySeconds;
    private Blob files;
    private String note;
    private Double quietSeconds;
    private Double expectedMemoryMb;

    ViewBuilder(JobSpec spec) {
      this.spec = spec;
      this.migrationBlocker = spec.attached() == null ? null : JobView.ATTACHED;
    }

    ViewBuilder ids(String newId, String newJob, Integer newTask) {
      id = newId;
      job = newJob;
      task = newTask;
      return this;
    }

    ViewBuilder compact() {
      hasJobFields = false;
      return this;
    }

    ViewBuilder state(String stateName, Reason newReason) {
      state = stateName;
      reason = newReason;
      return this;
    }

    ViewBuilder priority(int value) {
      priority = value;
      return this;
    }

    ViewBuilder times(long submittedAt, long startedAt, long endedAt) {
      submittedTime = instant(submittedAt);
      startTime = instant(startedAt);
      endTime = instant(endedAt);
      return this;
    }

    ViewBuilder taskState(TaskState taskState) {
      if (taskState == null) {
        restarts = hasJobFields ? 0 : null;
        return this;
      }
      incarnation = taskState.incarnation();
      restarts = hasJobFields || taskState.restarts() > 0 ? taskState.restarts() : null;
      moves = taskState.moves().stream().map(JobViews::move).toList();
      attempts = taskState.attempts().stream().map(JobViews::attempt).toList();
      boolean isFrozen = state.equals(State.FROZEN.word());
      frozenBy = isFrozen && taskState.frozen() != null ? taskState.frozen().word() : null;
      Image image = taskState.checkpoint();
      checkpoint =
          image == null
              ? null
              : new JobView.Checkpoint(
                  Instant.ofEpochMilli(image.takenAtMillis()), image.blob().bytes());
      return taskState.phase() == TaskState.Phase.WAITING ? this : host(taskState.host());
    }

    ViewBuilder expectedMemory(long bytes) {
      expectedMemoryMb = bytes == 0 ? null : Math.ceil(bytes / MIB);
      return this;
    }

    ViewBuilder host(HostId id) {
      if (id != null) {
        host = id.node().value();
      }
      return this;
    }

    ViewBuilder guest(Report.Guest guest) {
      if (guest != null) {
        cpuSeconds = guest.cpuMillis() / MILLIS_PER_SECOND;
        rssBytes = guest.rssBytes();
        progress = guest.progress();
      }
      return this;
    }

    ViewBuilder rss(Long bytes) {
      rssBytes = bytes;
      return this;
    }

    ViewBuilder files(Blob resultFiles) {
      files = resultFiles;
      return this;
    }

    ViewBuilder note(String text) {
      note = text;
      return this;
    }

    ViewBuilder exit(Exit taskExit, int lastIncarnation) {
      exit = taskExit;
      incarnation = lastIncarnation == 0 ? null : Integer.valueOf(lastIncarnation);
      return this;
    }

    JobView build(NodeName home, Map<String, Long> tasks) {
      return new JobView(
          id,
          job,
          task,
          hasJobFields ? spec.name() : null,
          hasJobFields ? lowerCaseName(spec.kind() == null ? Kind.COMMAND : spec.kind()) : null,
          hasJobFields ? spec.command() : null,
          state,
          Reason.textOf(reason),
          hasJobFields ? spec.user() : null,
          priority,
          hasJobFields ? spec.resources().withoutLabels().amounts() : null,
          hasJobFields ? home.value() : null,
          host,
          incarnation,
          hasJobFields ? Double.valueOf(spec.leaseMillis() / MILLIS_PER_SECOND) : null,
          submittedTime,
          startTime,
          endTime,
          exit,
          restarts,
          cpuSeconds,
          rssBytes,
          hasJobFields ? lowerCaseName(spec.move() == null ? MoveMode.NEVER : spec.move()) : null,
          moves,
          hasJobFields && spec.array() != null && task == null ? spec.array().toString() : null,
          tasks,
          progress,
          hasJobFields ? spec.cwd() : null,
          hasJobFields ? spec.className() : null,
          note,
          frozenBy,
          checkpoint,
          hasJobFields ? spec.resources().labels() : null,
          migrationBlocker,
          files,
          hasJobFields && task == null ? spec.notice() : null,
          recoverySeconds,
          hasJobFields
              ? spec.after().stream().map(dependency -> dependency.job().toString()).toList()
              : null,
          null,
          hasJobFields && spec.staging() != null ? spec.staging().out() : null,
          quietSeconds,
          expectedMemoryMb,
          hasJobFields && spec.timeLimitMillis() > 0
              ? spec.timeLimitMillis() / MILLIS_PER_SECOND
              : null,
          hasJobFields && spec.slurm() != null ? spec.slurm().partition() : null,
          attempts,
          hasJobFields && spec.exports() != null ? spec.exports().directories() : null,
          Reason.causeOf(reason));
    }
  }
}
