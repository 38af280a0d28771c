package dev.mosey.node.home.history;

import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.MoveRecord;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.host.Guest;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.JobViewBuilder;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLayout;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.TaskNumber;
import dev.mosey.protocol.text.CommandTemplate;
import dev.mosey.protocol.wire.Report;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;

/** Assembles a {@link JobView} for {@link JobViews}. Each instance builds one view. */
final class JobViewAssembler {
  private static final double MILLIS_PER_SECOND = 1000.0;
  private static final double MIB = 1 << 20;

  private final JobViewBuilder fields = JobViewBuilder.builder();

  /** False for a compact task, which also omits a restart count of zero. */
  private boolean hasJobFields;

  private JobViewAssembler(NodeName homeName, long sequence, int index, JobSpec spec) {
    fields.job(homeName + "." + sequence);
    // A host's copy of the spec may lack the array, on which an assigned task number depends.
    boolean lacksPosition =
        index != ProcessId.SINGLE && spec.number() != null && spec.array() == null;
    fields.number(
        lacksPosition ? null : TaskNumber.of(new ProcessId(homeName, sequence, index), spec));
    fields.task(index == ProcessId.SINGLE ? null : Integer.valueOf(index));
    fields.id(fields.task() == null ? fields.job() : fields.job() + "." + index);
    fields.cantMove(spec.attached() == null ? null : JobView.ATTACHED);
  }

  /** Starts the view of a whole array. */
  static JobViewAssembler ofArray(NodeName home, Job job) {
    return new JobViewAssembler(home, job.number(), ProcessId.SINGLE, job.spec())
        .jobFields(home, job, job.spec());
  }

  /** Starts the view of a task, whose spec may differ from that of its job. */
  static JobViewAssembler ofTask(NodeName home, Job job, JobSpec spec, int position) {
    return new JobViewAssembler(home, job.number(), job.indexOf(position), spec)
        .jobFields(home, job, spec);
  }

  /**
   * Starts the view of an array task without the fields that {@link JobViews#merge} takes from the
   * array.
   */
  static JobViewAssembler ofCompactTask(NodeName home, Job job, int position) {
    return new JobViewAssembler(home, job.number(), job.indexOf(position), job.spec());
  }

  /**
   * Starts the view of a task from its host's state. An older home sends no submit time, so the
   * arrival stands in.
   */
  static JobViewAssembler ofGuest(Guest guest, NodeName hostName) {
    ProcessId taskId = guest.id();
    JobViewAssembler builder =
        new JobViewAssembler(taskId.home(), taskId.job(), taskId.task(), guest.spec());
    builder.fields.priority(guest.spec().priority());
    builder.fields.submitted(
        Instant.ofEpochMilli(
            Objects.requireNonNullElse(guest.spec().submittedAtMillis(), guest.arrivedAtMillis())));
    builder.fields.host(hostName.value());
    builder.fields.incarnation(guest.incarnation());
    builder.fields.cpuSeconds(guest.cpuMillis() / MILLIS_PER_SECOND);
    builder.fields.rssBytes(guest.rssBytes());
    builder.fields.progress(guest.progress());
    builder.specFields(taskId.home(), taskId.job(), guest.spec());
    if (guest.entry() != null) {
      builder.fields.command(new CommandTemplate(guest.spec().command()).with(guest.entry()));
    }
    return builder;
  }

  private JobViewAssembler jobFields(NodeName homeName, Job jobRecord, JobSpec spec) {
    fields.priority(jobRecord.priority());
    fields.submitted(instant(jobRecord.submittedAt()));
    fields.dependencies(dependenciesOf(jobRecord));
    return specFields(homeName, jobRecord.number(), spec);
  }

  private JobViewAssembler specFields(NodeName homeName, long sequence, JobSpec spec) {
    hasJobFields = true;
    fields.home(homeName.value());
    fields.name(spec.name());
    fields.kind(lowerCaseName(spec.kind() == null ? Kind.COMMAND : spec.kind()));
    fields.command(spec.command());
    fields.user(spec.user());
    fields.resources(spec.resources().withoutLabels().amounts());
    fields.where(spec.resources().labels());
    fields.leaseSeconds(spec.leaseMillis() / MILLIS_PER_SECOND);
    fields.move(lowerCaseName(spec.move() == null ? MoveMode.NEVER : spec.move()));
    fields.cwd(spec.cwd());
    fields.className(spec.className());
    fields.after(spec.after().stream().map(dependency -> dependency.job().toString()).toList());
    fields.out(spec.staging() == null ? null : spec.staging().out());
    fields.timeLimitSeconds(
        spec.timeLimitMillis() > 0 ? spec.timeLimitMillis() / MILLIS_PER_SECOND : null);
    fields.partition(spec.slurm() == null ? null : spec.slurm().partition());
    fields.exports(spec.exports() == null ? null : spec.exports().directories());
    fields.jobNumber(TaskNumber.of(new ProcessId(homeName, sequence, ProcessId.SINGLE), spec));
    fields.slurm(spec.slurm());
    fields.options(spec.options());
    fields.stdoutFile(spec.stdoutFile());
    fields.stderrFile(spec.stderrFile());
    fields.begin(instant(spec.beginMillis()));
    fields.singleton(spec.singleton());
    fields.exclusive(spec.resources().exclusive() ? Boolean.TRUE : null);
    fields.gpuType(spec.resources().gpuType());
    fields.on(spec.on().stream().map(NodeName::value).toList());
    fields.not(spec.not().stream().map(NodeName::value).toList());
    fields.nodeLoss(lowerCaseName(spec.restartsWhenLost() ? NodeLoss.RESTART : NodeLoss.FAIL));
    if (fields.task() == null) {
      fields.array(spec.array() == null ? null : spec.array().toString());
      fields.notice(spec.notice());
    }
    return this;
  }

  JobViewAssembler state(State newState, Reason newReason) {
    fields.state(newState.word());
    fields.reason(Reason.textOf(newReason));
    fields.cause(Reason.causeOf(newReason));
    return this;
  }

  JobViewAssembler started(long epochMillis) {
    fields.started(instant(epochMillis));
    return this;
  }

  JobViewAssembler ended(long epochMillis) {
    fields.ended(instant(epochMillis));
    return this;
  }

  JobViewAssembler taskCounts(Map<String, Long> countsByState) {
    fields.tasks(countsByState);
    return this;
  }

  /** Adds the task's attempts, migrations, checkpoint and host. The state must be set first. */
  JobViewAssembler taskState(TaskState taskState) {
    if (taskState == null) {
      fields.restarts(hasJobFields ? 0 : null);
      return this;
    }
    fields.incarnation(taskState.incarnation());
    if (taskState.group() != null) {
      fields.options(
          Objects.requireNonNullElse(fields.options(), JobOptions.NONE)
              .withHosts(NodeLayout.of(taskState.group().shares())));
    }
    fields.restarts(hasJobFields || taskState.restarts() > 0 ? taskState.restarts() : null);
    fields.moves(taskState.moves().stream().map(JobViewAssembler::moveView).toList());
    fields.attempts(taskState.attempts().stream().map(JobViewAssembler::attemptView).toList());
    boolean isFrozen = fields.state().equals(State.FROZEN.word());
    fields.frozen(isFrozen && taskState.frozen() != null ? taskState.frozen().word() : null);
    Image image = taskState.checkpoint();
    fields.checkpoint(
        image == null
            ? null
            : new JobView.Checkpoint(
                Instant.ofEpochMilli(image.takenAtMillis()), image.blob().bytes()));
    return taskState.phase() == TaskState.Phase.WAITING ? this : host(taskState.host());
  }

  /**
   * Adds the earliest start, the time since then and the total CPU time of an array's placed tasks.
   */
  JobViewAssembler placedTasks(Job jobRecord, BooksView view, long nowMillis) {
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
    fields.cpuSeconds(cpuMillis / MILLIS_PER_SECOND);
    return started(startMillis).runMillis(nowMillis - startMillis);
  }

  void cancelled() {
    fields.options(
        Objects.requireNonNullElse(fields.options(), JobOptions.NONE)
            .with(OptionKey.CANCELLED, true));
  }

  JobViewAssembler completing(int count) {
    fields.completing(count == 0 ? null : count);
    return this;
  }

  JobViewAssembler expectedMemory(long bytes) {
    fields.expectedMemoryMb(bytes == 0 ? null : Math.ceil(bytes / MIB));
    return this;
  }

  JobViewAssembler host(HostId hostId) {
    if (hostId != null) {
      fields.host(hostId.node().value());
    }
    return this;
  }

  JobViewAssembler guest(Report.Guest guest) {
    if (guest != null) {
      if (guest.gpus() != null) {
        fields.options(
            Objects.requireNonNullElse(fields.options(), JobOptions.NONE).withGpus(guest.gpus()));
      }
      fields.cpuSeconds(guest.cpuMillis() / MILLIS_PER_SECOND);
      fields.rssBytes(guest.rssBytes());
      fields.progress(guest.progress());
    }
    return this;
  }

  JobViewAssembler runMillis(long millis) {
    fields.runSeconds(fields.started() == null ? null : Math.max(0, millis) / MILLIS_PER_SECOND);
    return this;
  }

  JobViewAssembler files(Blob resultFiles) {
    fields.files(resultFiles);
    return this;
  }

  JobViewAssembler note(String text) {
    fields.note(text);
    return this;
  }

  JobViewAssembler exit(Exit taskExit, int lastIncarnation) {
    fields.exit(taskExit);
    fields.incarnation(lastIncarnation == 0 ? null : Integer.valueOf(lastIncarnation));
    return this;
  }

  JobViewAssembler frozenBy(FrozenBy trigger) {
    fields.frozen(trigger.word());
    return this;
  }

  JobViewAssembler migrationBlocker(String blocker) {
    fields.cantMove(blocker);
    return this;
  }

  JobViewAssembler quietSeconds(double seconds) {
    fields.quietSeconds(seconds);
    return this;
  }

  JobViewAssembler recoverySeconds(double seconds) {
    fields.recoverySeconds(seconds);
    return this;
  }

  JobView build() {
    return fields
        .stdoutFile(fileName(fields.stdoutFile()))
        .stderrFile(fileName(fields.stderrFile()))
        .build();
  }

  private String fileName(String pattern) {
    return fields.slurm() == null || fields.array() != null || fields.number() == null
        ? pattern
        : new SlurmFileNames(
                fields.jobNumber(),
                fields.number(),
                fields.task(),
                fields.user(),
                fields.name(),
                fields.host())
            .expand(pattern);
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

  JobViewAssembler options(JobOptions options) {
    fields.options(options);
    return this;
  }
}
