package dev.mosey.node.home.history;

import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.MoveRecord;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.host.Guest;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.job.TaskNumber;
import dev.mosey.protocol.wire.Report;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;

/**
 * Assembles a {@link JobView} for {@link JobViews}. Each field has the name of its component in the
 * view, and stays null if it does not apply.
 */
final class JobViewBuilder {
  private static final double MILLIS_PER_SECOND = 1000.0;
  private static final double MIB = 1 << 20;

  private final String id;
  private final String job;
  private final Integer task;
  private String name;
  private String kind;
  private List<String> command;
  private String state;
  private String reason;
  private String user;
  private Integer priority;
  private Map<String, Double> resources;
  private String home;
  private String host;
  private Integer incarnation;
  private Double leaseSeconds;
  private Instant submitted;
  private Instant started;
  private Instant ended;
  private Exit exit;
  private Integer restarts;
  private Double cpuSeconds;
  private Long rssBytes;
  private String move;
  private List<MoveView> moves;
  private String array;
  private Map<String, Long> tasks;
  private String progress;
  private String cwd;
  private String className;
  private String note;
  private String frozen;
  private JobView.Checkpoint checkpoint;
  private List<String> where;
  private String cantMove;
  private Blob files;
  private String notice;
  private Double recoverySeconds;
  private List<String> after;
  private List<String> out;
  private Double quietSeconds;
  private Double expectedMemoryMb;
  private Double timeLimitSeconds;
  private String partition;
  private List<JobView.Attempt> attempts;
  private List<String> exports;
  private Cause cause;
  private final Long number;
  private Long jobNumber;
  private Double runSeconds;
  private SlurmSpec slurm;
  private String stdoutFile;
  private String stderrFile;
  private Instant begin;
  private List<JobView.Dependency> dependencies;
  private Boolean singleton;
  private Boolean exclusive;
  private String gpuType;
  private List<String> on;
  private List<String> not;
  private String nodeLoss;
  private Integer completing;

  /** False for a compact task, which also omits a restart count of zero. */
  private boolean hasJobFields;

  private JobViewBuilder(NodeName homeName, long sequence, int index, JobSpec spec) {
    job = homeName + "." + sequence;
    // A host's copy of the spec may lack the array, on which an assigned task number depends.
    boolean lacksPosition =
        index != ProcessId.SINGLE && spec.number() != null && spec.array() == null;
    number = lacksPosition ? null : TaskNumber.of(new ProcessId(homeName, sequence, index), spec);
    task = index == ProcessId.SINGLE ? null : Integer.valueOf(index);
    id = task == null ? job : job + "." + index;
    cantMove = spec.attached() == null ? null : JobView.ATTACHED;
  }

  /** Starts the view of a whole array. */
  static JobViewBuilder ofArray(NodeName home, Job job) {
    return new JobViewBuilder(home, job.number(), ProcessId.SINGLE, job.spec())
        .jobFields(home, job, job.spec());
  }

  /** Starts the view of a task, whose spec may differ from that of its job. */
  static JobViewBuilder ofTask(NodeName home, Job job, JobSpec spec, int position) {
    return new JobViewBuilder(home, job.number(), job.indexOf(position), spec)
        .jobFields(home, job, spec);
  }

  /**
   * Starts the view of an array task without the fields that {@link JobViews#merge} takes from the
   * array.
   */
  static JobViewBuilder ofCompactTask(NodeName home, Job job, int position) {
    return new JobViewBuilder(home, job.number(), job.indexOf(position), job.spec());
  }

  /**
   * Starts the view of a task from its host's state. An older home sends no submit time, so the
   * arrival stands in.
   */
  static JobViewBuilder ofGuest(Guest guest, NodeName hostName) {
    ProcessId taskId = guest.id();
    JobViewBuilder builder =
        new JobViewBuilder(taskId.home(), taskId.job(), taskId.task(), guest.spec());
    builder.priority = guest.spec().priority();
    builder.submitted =
        Instant.ofEpochMilli(
            Objects.requireNonNullElse(guest.spec().submittedAtMillis(), guest.arrivedAtMillis()));
    builder.host = hostName.value();
    builder.incarnation = guest.incarnation();
    builder.cpuSeconds = guest.cpuMillis() / MILLIS_PER_SECOND;
    builder.rssBytes = guest.rssBytes();
    builder.progress = guest.progress();
    return builder.specFields(taskId.home(), taskId.job(), guest.spec());
  }

  private JobViewBuilder jobFields(NodeName homeName, Job jobRecord, JobSpec spec) {
    priority = jobRecord.priority();
    submitted = instant(jobRecord.submittedAt());
    dependencies = dependenciesOf(jobRecord);
    return specFields(homeName, jobRecord.number(), spec);
  }

  private JobViewBuilder specFields(NodeName homeName, long sequence, JobSpec spec) {
    hasJobFields = true;
    home = homeName.value();
    name = spec.name();
    kind = lowerCaseName(spec.kind() == null ? Kind.COMMAND : spec.kind());
    command = spec.command();
    user = spec.user();
    resources = spec.resources().withoutLabels().amounts();
    where = spec.resources().labels();
    leaseSeconds = spec.leaseMillis() / MILLIS_PER_SECOND;
    move = lowerCaseName(spec.move() == null ? MoveMode.NEVER : spec.move());
    cwd = spec.cwd();
    className = spec.className();
    after = spec.after().stream().map(dependency -> dependency.job().toString()).toList();
    out = spec.staging() == null ? null : spec.staging().out();
    timeLimitSeconds =
        spec.timeLimitMillis() > 0 ? spec.timeLimitMillis() / MILLIS_PER_SECOND : null;
    partition = spec.slurm() == null ? null : spec.slurm().partition();
    exports = spec.exports() == null ? null : spec.exports().directories();
    jobNumber = TaskNumber.of(new ProcessId(homeName, sequence, ProcessId.SINGLE), spec);
    slurm = spec.slurm();
    stdoutFile = spec.stdoutFile();
    stderrFile = spec.stderrFile();
    begin = instant(spec.beginMillis());
    singleton = spec.singleton();
    exclusive = spec.resources().exclusive() ? Boolean.TRUE : null;
    gpuType = spec.resources().gpuType();
    on = spec.on().stream().map(NodeName::value).toList();
    not = spec.not().stream().map(NodeName::value).toList();
    nodeLoss = lowerCaseName(spec.restartsWhenLost() ? NodeLoss.RESTART : NodeLoss.FAIL);
    if (task == null) {
      array = spec.array() == null ? null : spec.array().toString();
      notice = spec.notice();
    }
    return this;
  }

  JobViewBuilder state(State newState, Reason newReason) {
    state = newState.word();
    reason = Reason.textOf(newReason);
    cause = Reason.causeOf(newReason);
    return this;
  }

  JobViewBuilder started(long epochMillis) {
    started = instant(epochMillis);
    return this;
  }

  JobViewBuilder ended(long epochMillis) {
    ended = instant(epochMillis);
    return this;
  }

  JobViewBuilder taskCounts(Map<String, Long> countsByState) {
    tasks = countsByState;
    return this;
  }

  /** Adds the task's attempts, migrations, checkpoint and host. The state must be set first. */
  JobViewBuilder taskState(TaskState taskState) {
    if (taskState == null) {
      restarts = hasJobFields ? 0 : null;
      return this;
    }
    incarnation = taskState.incarnation();
    restarts = hasJobFields || taskState.restarts() > 0 ? taskState.restarts() : null;
    moves = taskState.moves().stream().map(JobViewBuilder::moveView).toList();
    attempts = taskState.attempts().stream().map(JobViewBuilder::attemptView).toList();
    boolean isFrozen = state.equals(State.FROZEN.word());
    frozen = isFrozen && taskState.frozen() != null ? taskState.frozen().word() : null;
    Image image = taskState.checkpoint();
    checkpoint =
        image == null
            ? null
            : new JobView.Checkpoint(
                Instant.ofEpochMilli(image.takenAtMillis()), image.blob().bytes());
    return taskState.phase() == TaskState.Phase.WAITING ? this : host(taskState.host());
  }

  /**
   * Adds the earliest start, the time since then and the total CPU time of an array's placed tasks.
   */
  JobViewBuilder placedTasks(Job jobRecord, BooksView view, long nowMillis) {
    if (!jobRecord.isRunning()) {
      return this;
    }
    long startMillis = Long.MAX_VALUE;
    long cpuMillis = 0;
    for (TaskState taskState : jobRecord.taskStates()) {
      if (taskState.isPlaced()) {
        Report.Guest guest = view.guest(jobRecord, taskState.position());
        startMillis = Math.min(startMillis, taskState.sinceMillis());
        cpuMillis += guest == null ? 0 : guest.cpuMillis();
      }
    }
    cpuSeconds = cpuMillis / MILLIS_PER_SECOND;
    return started(startMillis).runMillis(nowMillis - startMillis);
  }

  JobViewBuilder completing(int count) {
    completing = count == 0 ? null : count;
    return this;
  }

  JobViewBuilder expectedMemory(long bytes) {
    expectedMemoryMb = bytes == 0 ? null : Math.ceil(bytes / MIB);
    return this;
  }

  JobViewBuilder host(HostId hostId) {
    if (hostId != null) {
      host = hostId.node().value();
    }
    return this;
  }

  JobViewBuilder guest(Report.Guest guest) {
    if (guest != null) {
      cpuSeconds = guest.cpuMillis() / MILLIS_PER_SECOND;
      rssBytes = guest.rssBytes();
      progress = guest.progress();
    }
    return this;
  }

  JobViewBuilder runMillis(long millis) {
    runSeconds = started == null ? null : Math.max(0, millis) / MILLIS_PER_SECOND;
    return this;
  }

  JobViewBuilder files(Blob resultFiles) {
    files = resultFiles;
    return this;
  }

  JobViewBuilder note(String text) {
    note = text;
    return this;
  }

  JobViewBuilder exit(Exit taskExit, int lastIncarnation) {
    exit = taskExit;
    incarnation = lastIncarnation == 0 ? null : Integer.valueOf(lastIncarnation);
    return this;
  }

  JobViewBuilder frozenBy(FrozenBy trigger) {
    frozen = trigger.word();
    return this;
  }

  JobViewBuilder migrationBlocker(String blocker) {
    cantMove = blocker;
    return this;
  }

  JobViewBuilder quietSeconds(double seconds) {
    quietSeconds = seconds;
    return this;
  }

  JobViewBuilder recoverySeconds(double seconds) {
    recoverySeconds = seconds;
    return this;
  }

  JobView build() {
    return new JobView(
        id,
        job,
        task,
        name,
        kind,
        command,
        state,
        reason,
        user,
        priority,
        resources,
        home,
        host,
        incarnation,
        leaseSeconds,
        submitted,
        started,
        ended,
        exit,
        restarts,
        cpuSeconds,
        rssBytes,
        move,
        moves,
        array,
        tasks,
        progress,
        cwd,
        className,
        note,
        frozen,
        checkpoint,
        where,
        cantMove,
        files,
        notice,
        recoverySeconds,
        after,
        /* starts= */ null,
        out,
        quietSeconds,
        expectedMemoryMb,
        timeLimitSeconds,
        partition,
        attempts,
        exports,
        cause,
        number,
        jobNumber,
        runSeconds,
        slurm,
        fileName(stdoutFile),
        fileName(stderrFile),
        begin,
        dependencies,
        singleton,
        exclusive,
        gpuType,
        on,
        not,
        nodeLoss,
        completing);
  }

  private String fileName(String pattern) {
    return slurm == null || array != null || number == null
        ? pattern
        : new SlurmFileNames(jobNumber, number, task, user, name, host).expand(pattern);
  }

  private static List<JobView.Dependency> dependenciesOf(Job job) {
    List<JobView.Dependency> views = new ArrayList<>();
    for (After dependency : job.spec().after()) {
      views.add(
          new JobView.Dependency(
              dependency.kind().word(),
              dependency.target().toString(),
              job.isDependencyMet(views.size())));
    }
    return views;
  }

  private static String lowerCaseName(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }

  private static Instant instant(long millis) {
    return millis <= 0 ? null : Instant.ofEpochMilli(millis);
  }

  private static JobView.Attempt attemptView(TaskState.Attempt attempt) {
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

  private static MoveView moveView(MoveRecord move) {
    double pauseSeconds = Math.max(0, move.atMillis() - move.pausedAtMillis()) / MILLIS_PER_SECOND;
    return new MoveView(
        /* id= */ null,
        move.from().node().value(),
        move.to().node().value(),
        Instant.ofEpochMilli(move.atMillis()),
        move.pausedAtMillis() <= 0 ? null : pauseSeconds,
        move.reason(),
        move.gainSeconds(),
        /* realisedGainSeconds= */ null,
        /* outcome= */ "moved",
        /* figures= */ null);
  }
}
