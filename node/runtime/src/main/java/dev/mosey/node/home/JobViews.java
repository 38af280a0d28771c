package dev.mosey.node.home;

import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.MoveRecord;
import dev.mosey.policy.home.OutputInactivity;
import dev.mosey.policy.home.RecordedExit;
import dev.mosey.policy.home.TaskState;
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
final class JobViews {
  private static final double MILLIS = 1000.0;
  private static final double MIB = 1 << 20;

  /**
   * The precedence of task states when deriving an array's state. Active states come before
   * terminal ones.
   */
  private static final List<State> BY_WEIGHT =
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

  JobViews(NodeName home) {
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
  static State stateOf(Map<State, ? extends Number> states) {
    for (State state : BY_WEIGHT) {
      if (states.containsKey(state)) {
        return state;
      }
    }
    return State.WAITING;
  }

  /** Returns the view of a whole job; {@code reason} may be null. */
  JobView job(Job job, BooksView view, ClockReading now, Reason reason) {
    if (job.spec().array() == null) {
      return task(job, 0, view, now, reason);
    }
    Map<State, Integer> states = view.states(job, now);
    Map<String, Long> counts = new TreeMap<>();
    states.forEach((state, count) -> counts.put(state.word(), count.longValue()));
    String id = home + "." + job.number();
    State state = stateOf(states);
    Reason why = reason;
    if (why == null) {
      why = state == State.HELD ? job.holdReason() : state.isEnd() ? whyAll(job, null) : null;
    }
    return new Draft(job.spec())
        .with(id, id, null)
        .state(state.word(), why)
        .priority(job.priority())
        .times(job.submittedAt(), 0, job.endedAt())
        .expecting(view.expectedBytes(job))
        .view(home, counts);
  }

  /** Returns the view of one task. */
  JobView task(Job job, int position, BooksView view, ClockReading now, Reason reason) {
    TaskState element = job.element(position);
    RecordedExit ending = job.ending(position);
    Report.Guest guest = view.guest(job, position);
    Draft draft = draft(job, view.specOf(job, position), position).priority(job.priority());
    Reason why = reason;
    State state = view.state(job, position, now);
    if (why == null && element != null) {
      why =
          state == State.FROZEN && element.held() != null ? element.holdReason() : element.reason();
    }
    boolean rests = isForOwner(guest);
    if (rests) {
      why = InterruptionReasons.ownerActive(element.host().node());
    }
    if (ending != null && ending.exit() != null && ending.exit().cause() != null) {
      why = ending.exit().reason();
    }
    draft.state(state.word(), why);
    long started = element != null && element.isPlaced() ? element.sinceMillis() : 0;
    long ended = 0;
    if (ending != null) {
      ended = element == null ? job.endedAt() : element.sinceMillis();
    }
    draft.times(job.submittedAt(), started, ended).element(element).guest(guest);
    draft.note(RecoveryNotes.of(job.spec(), element, guest));
    if (ending != null) {
      draft.ending(ending.exit(), ending.incarnation());
    } else if (started > 0) {
      draft.frozen = rests ? FrozenBy.OWNER.word() : draft.frozen;
      long quiet = OutputInactivity.millis(guest, element.hostSinceMillis(), now.epochMillis());
      // The output of an attached program bypasses the home.
      draft.quietSeconds = quiet == 0 || job.spec().attached() != null ? null : quiet / MILLIS;
      draft.cantMove = cantMove(job.spec());
      long recovery = view.recoveryMillisMost(job, position);
      if (recovery > 0 && job.spec().restartsWhenLost()) {
        draft.recoverySeconds = recovery / MILLIS;
      }
    }
    return draft.view(home, null);
  }

  /** True if the task is suspended because the owner of its host is active. */
  private static boolean isForOwner(Report.Guest guest) {
    return guest != null
        && guest.state() instanceof Report.GuestState.Running running
        && running.by() == FrozenBy.OWNER;
  }

  /** Returns why the job's spec prevents migration, or null if it does not. */
  static String cantMove(JobSpec spec) {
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
  JobView ended(
      Job job, int position, TaskState element, BooksEvent.Ended ended, Report.Guest guest) {
    Draft draft = draft(job, job.spec(), position);
    if (job.spec().array() == null) {
      draft.priority(job.priority());
    } else {
      draft.compact();
    }
    Reason why = ended.exit() == null ? null : ended.exit().reason();
    return draft
        .state(stateOf(ended.outcome()).word(), why)
        .times(job.spec().array() == null ? job.submittedAt() : 0, ended.startedAt(), ended.at())
        .element(element)
        .host(ended.host())
        .guest(guest)
        .rss(null)
        .files(ended.files())
        .note(RecoveryNotes.join(ExitNotes.of(ended), RecoveryNotes.of(job.spec(), element, guest)))
        .ending(ended.exit(), ended.incarnation())
        .view(home, null);
  }

  /** Returns the view of an array whose tasks have all finished. */
  JobView endedArray(Job job, BooksEvent.Ended last, Map<String, Long> counts) {
    String id = home + "." + job.number();
    Map<State, Long> states = new TreeMap<>();
    counts.forEach((word, count) -> states.put(State.of(word), count));
    return new Draft(job.spec())
        .with(id, id, null)
        .state(stateOf(states).word(), whyAll(job, last))
        .priority(job.priority())
        .times(job.submittedAt(), 0, last.at())
        .note(RecoveryNotes.ofArray(id, job))
        .view(home, counts);
  }

  /**
   * Returns the reason shared by all unsuccessful tasks of an array, or null if the reasons differ.
   *
   * @param last an exit event that is not yet applied to the job records, or null
   */
  private static Reason whyAll(Job job, BooksEvent.Ended last) {
    Set<Reason> reasons = new HashSet<>();
    Stream.concat(
            job.endings().keySet().stream(),
            job.elements().stream().map(TaskState::ending).filter(Objects::nonNull))
        .filter(ending -> ending.outcome() != Outcome.DONE)
        .forEach(ending -> reasons.add(ending.exit() == null ? null : ending.exit().reason()));
    if (last != null && last.outcome() != Outcome.DONE) {
      reasons.add(last.exit() == null ? null : last.exit().reason());
    }
    return reasons.size() == 1 ? reasons.iterator().next() : null;
  }

  /** Combines the compact row of an array task with the shared fields of its array. */
  static JobView merge(JobView element, JobView job) {
    return new JobView(
        element.id(),
        element.job(),
        element.task(),
        job.name(),
        job.kind(),
        job.command(),
        element.state(),
        element.reason(),
        job.user(),
        job.priority(),
        job.resources(),
        job.home(),
        element.host(),
        element.incarnation(),
        job.leaseSeconds(),
        job.submitted(),
        element.started(),
        element.ended(),
        element.exit(),
        element.restarts() == null ? Integer.valueOf(0) : element.restarts(),
        element.cpuSeconds(),
        element.rssBytes(),
        job.move(),
        element.moves(),
        null,
        null,
        element.progress(),
        job.cwd(),
        job.className(),
        element.note(),
        element.frozen(),
        element.checkpoint(),
        job.where(),
        element.cantMove(),
        element.files(),
        null,
        element.recoverySeconds(),
        job.after(),
        null,
        job.out(),
        element.quietSeconds(),
        job.expectedMemoryMb(),
        job.timeLimitSeconds(),
        job.partition(),
        element.attempts(),
        job.exports(),
        element.cause());
  }

  private Draft draft(Job job, JobSpec spec, int position) {
    int index = job.indexOf(position);
    String jobId = home + "." + job.number();
    return index == ProcessId.SINGLE
        ? new Draft(spec).with(jobId, jobId, null)
        : new Draft(spec).with(jobId + "." + index, jobId, index);
  }

  private static String word(Enum<?> value) {
    return value == null ? null : value.name().toLowerCase(Locale.ROOT);
  }

  private static Instant instant(long millis) {
    return millis <= 0 ? null : Instant.ofEpochMilli(millis);
  }

  private static JobView.Attempt attempt(TaskState.Attempt attempt) {
    Long from = attempt.resumedFromMillis();
    return new JobView.Attempt(
        attempt.host().value(),
        attempt.incarnation(),
        instant(attempt.startedAtMillis()),
        instant(attempt.endedAtMillis()),
        attempt.why(),
        from == null ? null : instant(from),
        from != null && from == 0 ? Boolean.TRUE : null,
        attempt.cause());
  }

  private static MoveView move(MoveRecord line) {
    double pause = Math.max(0, line.atMillis() - line.pausedAtMillis()) / MILLIS;
    return new MoveView(
        null,
        line.from().node().value(),
        line.to().node().value(),
        Instant.ofEpochMilli(line.atMillis()),
        line.pausedAtMillis() <= 0 ? null : pause,
        line.reason(),
        line.gainSeconds(),
        null,
        "moved",
        null);
  }

  /** Builds a {@link JobView}. */
  private static final class Draft {
    private final JobSpec spec;
    private boolean whole = true;
    private String id;
    private String job;
    private Integer task;
    private String state;
    private Reason reason;
    private Integer priority;
    private String host;
    private Integer incarnation;
    private Instant submitted;
    private Instant started;
    private Instant ended;
    private Exit exit;
    private Integer restarts;
    private Double cpuSeconds;
    private Long rssBytes;
    private List<MoveView> moves;
    private List<JobView.Attempt> attempts;
    private String progress;
    private String frozen;
    private JobView.Checkpoint checkpoint;
    private String cantMove;
    private Double recoverySeconds;
    private Blob files;
    private String note;
    private Double quietSeconds;
    private Double expectedMemoryMb;

    Draft(JobSpec spec) {
      this.spec = spec;
      this.cantMove = spec.attached() == null ? null : JobView.ATTACHED;
    }

    Draft with(String newId, String newJob, Integer newTask) {
      id = newId;
      job = newJob;
      task = newTask;
      return this;
    }

    Draft compact() {
      whole = false;
      return this;
    }

    Draft state(String word, Reason why) {
      state = word;
      reason = why;
      return this;
    }

    Draft priority(int value) {
      priority = value;
      return this;
    }

    Draft times(long submittedAt, long startedAt, long endedAt) {
      submitted = instant(submittedAt);
      started = instant(startedAt);
      ended = instant(endedAt);
      return this;
    }

    Draft element(TaskState element) {
      if (element == null) {
        restarts = whole ? 0 : null;
        return this;
      }
      incarnation = element.incarnation();
      restarts = whole || element.restarts() > 0 ? element.restarts() : null;
      moves = element.moves().stream().map(JobViews::move).toList();
      attempts = element.attempts().stream().map(JobViews::attempt).toList();
      boolean is = state.equals(State.FROZEN.word());
      frozen = is && element.frozen() != null ? element.frozen().word() : null;
      Image kept = element.checkpoint();
      checkpoint =
          kept == null
              ? null
              : new JobView.Checkpoint(
                  Instant.ofEpochMilli(kept.takenAtMillis()), kept.blob().bytes());
      return element.phase() == TaskState.Phase.WAITING ? this : host(element.host());
    }

    Draft expecting(long bytes) {
      expectedMemoryMb = bytes == 0 ? null : Math.ceil(bytes / MIB);
      return this;
    }

    Draft host(HostId id) {
      if (id != null) {
        host = id.node().value();
      }
      return this;
    }

    Draft guest(Report.Guest guest) {
      if (guest != null) {
        cpuSeconds = guest.cpuMillis() / MILLIS;
        rssBytes = guest.rssBytes();
        progress = guest.progress();
      }
      return this;
    }

    Draft rss(Long bytes) {
      rssBytes = bytes;
      return this;
    }

    Draft files(Blob left) {
      files = left;
      return this;
    }

    Draft note(String line) {
      note = line;
      return this;
    }

    Draft ending(Exit how, int last) {
      exit = how;
      incarnation = last == 0 ? null : Integer.valueOf(last);
      return this;
    }

    JobView view(NodeName home, Map<String, Long> tasks) {
      return new JobView(
          id,
          job,
          task,
          whole ? spec.name() : null,
          whole ? word(spec.kind() == null ? Kind.COMMAND : spec.kind()) : null,
          whole ? spec.command() : null,
          state,
          Reason.textOf(reason),
          whole ? spec.user() : null,
          priority,
          whole ? spec.resources().withoutLabels().amounts() : null,
          whole ? home.value() : null,
          host,
          incarnation,
          whole ? Double.valueOf(spec.leaseMillis() / MILLIS) : null,
          submitted,
          started,
          ended,
          exit,
          restarts,
          cpuSeconds,
          rssBytes,
          whole ? word(spec.move() == null ? MoveMode.NEVER : spec.move()) : null,
          moves,
          whole && spec.array() != null && task == null ? spec.array().toString() : null,
          tasks,
          progress,
          whole ? spec.cwd() : null,
          whole ? spec.className() : null,
          note,
          frozen,
          checkpoint,
          whole ? spec.resources().labels() : null,
          cantMove,
          files,
          whole && task == null ? spec.notice() : null,
          recoverySeconds,
          whole ? spec.after().stream().map(each -> each.job().toString()).toList() : null,
          null,
          whole && spec.staging() != null ? spec.staging().out() : null,
          quietSeconds,
          expectedMemoryMb,
          whole && spec.timeLimitMillis() > 0 ? spec.timeLimitMillis() / MILLIS : null,
          whole && spec.slurm() != null ? spec.slurm().partition() : null,
          attempts,
          whole && spec.exports() != null ? spec.exports().directories() : null,
          Reason.causeOf(reason));
    }
  }
}
