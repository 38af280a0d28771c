package dev.mosey.tools.slurm.job;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.Resources;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.ExitKey;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import dev.mosey.tools.slurm.option.Partitions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * One row of Slurm-style output: a job, an array task, or a group of tasks that have not started.
 *
 * @param json the job or task as returned by the API; the array if the task was not fetched
 * @param tasks the array indices, such as {@code 3} or {@code 4-9,12%2}; null if not an array
 * @param isGroup true if the row stands for a group of tasks, which may have just one member
 * @param moseyState the name of the state in Mosey
 */
public record SlurmJob(JsonValue json, String tasks, boolean isGroup, String moseyState) {
  /** A field that {@link JobLookup} adds if the results of finished tasks are not here yet. */
  static final String RETURNING = "returning";

  /** Creates the row of a job or task that was fetched. */
  public static SlurmJob of(JsonValue json) {
    return new SlurmJob(
        json, json.text(JobKey.TASK), /* isGroup= */ false, json.text(JobKey.STATE, "unknown"));
  }

  /** Passes on one row for each task of a group, or else this row. */
  public void forEachTask(Consumer<SlurmJob> consumer) {
    if (isGroup) {
      TaskIndices.parse(tasks).stream()
          .forEach(index ->
              consumer.accept(
                  new SlurmJob(json, Integer.toString(index), /* isGroup= */ false, moseyState)));
    } else {
      consumer.accept(this);
    }
  }

  /** Returns what a running job is waiting for from the submitter's machine, or null. */
  public String missingPath() {
    JsonValue options = json.get(JobKey.OPTIONS);
    return state() == JobState.R && options.has(JobOptions.WAITING_FOR)
        ? "waiting for %s:%s"
            .formatted(
                options.text(JobOptions.COPIED_FROM),
                Table.printable(options.text(JobOptions.WAITING_FOR)))
        : null;
  }

  public SlurmJob withPartition(String partition) {
    return withFields(Map.of("partition", partition));
  }

  SlurmJob withFields(Map<String, ?> fields) {
    JsonValue.Members copy = new JsonValue.Members(new LinkedHashMap<>(json.members()));
    fields.forEach(copy::put);
    return new SlurmJob(copy, tasks, isGroup, moseyState);
  }

  /** Returns a REQUEUED row for each earlier attempt that the home remembers. */
  public List<SlurmJob> earlierAttempts() {
    List<SlurmJob> rows = new ArrayList<>();
    for (JsonValue attempt : json.get(JobKey.ATTEMPTS).items()) {
      Map<String, JsonValue> fields = new LinkedHashMap<>(json.members());
      fields
          .keySet()
          .removeAll(List.of("started", "exit", "run_seconds", "cpu_seconds", "rss_bytes"));
      fields.putAll(attempt.members());
      rows.add(new SlurmJob(new JsonValue.Members(fields), tasks, isGroup, "requeued"));
    }
    return rows;
  }

  /** Returns every ID by which a user can name this job or task. */
  public List<String> aliases() {
    return List.of(json.text(JobKey.ID), number(), longNumber(json.text(JobKey.ID)));
  }

  /** True if the job has finished, but its results are not on this machine yet. */
  public boolean isReturning() {
    return json.isTrue(RETURNING) && List.of("done", "failed").contains(moseyState);
  }

  public JobState state() {
    if (isReturning()) {
      return JobState.CG;
    }
    return switch (moseyState) {
      case "waiting", "held" -> JobState.PD;
      // A host prefetches more array tasks than it has slots.
      case "starting" -> tasks == null ? JobState.R : JobState.CF;
      case "frozen" -> JobState.S;
      case "done" -> JobState.CD;
      case "cancelled" -> JobState.CA;
      case "requeued" -> JobState.RQ;
      case "lost" -> JobState.NF;
      case "failed" -> failedState();
      // This includes "unknown": a task on an unreachable host is assumed to be running.
      default -> json.get(JobKey.OPTIONS).has(JobOptions.CANCELLED) ? JobState.CG : JobState.R;
    };
  }

  private JobState failedState() {
    Cause cause = new JobText(json).cause();
    if (cause == Cause.TIME_LIMIT) {
      return JobState.TO;
    }
    return cause == Cause.MEMORY_LIMIT || cause == Cause.OUT_OF_MEMORY ? JobState.OOM : JobState.F;
  }

  public boolean isHeld() {
    return moseyState.equals("held");
  }

  /** Returns the Slurm-style ID, such as {@code 1234_3} or {@code 1234_[4-9]}. */
  public String id() {
    return tasks == null
        ? arrayNumber()
        : arrayNumber() + "_" + (isGroup ? "[" + tasks + "]" : tasks);
  }

  /** Returns a reference to exactly the tasks of this row. */
  public JobReference reference() {
    return new JobReference(
        id(),
        json.text(JobKey.JOB),
        tasks == null ? null : TaskIndices.parse(tasks),
        /* step= */ null);
  }

  /** Returns the number of the whole job or array. */
  public String arrayNumber() {
    return json.has(JobKey.JOB_NUMBER)
        ? json.text(JobKey.JOB_NUMBER)
        : longNumber(json.text(JobKey.JOB));
  }

  /** Returns the task's own number. Tasks that have not started use the number of their array. */
  public String number() {
    if (!json.has(JobKey.TASK)) {
      return arrayNumber();
    }
    return json.has(JobKey.NUMBER) ? json.text(JobKey.NUMBER) : longNumber(json.text(JobKey.ID));
  }

  /** Returns the number that older nodes issue for an ID. It resolves for every job. */
  private static String longNumber(String id) {
    return Long.toString(JobNumber.of(ProcessId.parse(id)));
  }

  public String name() {
    String name = json.text(JobKey.NAME, "");
    List<String> command = json.texts(JobKey.COMMAND);
    return !name.isEmpty() || command.isEmpty()
        ? name
        : command.getFirst().substring(command.getFirst().lastIndexOf('/') + 1);
  }

  public String user() {
    return json.text(JobKey.USER, "");
  }

  /** Returns a value that sbatch recorded, such as the account. */
  public String setting(String name, String defaultValue) {
    String value = json.get(JobKey.SLURM).text(name, "");
    return value.isEmpty() ? defaultValue : value;
  }

  /** Returns Slurm's reason code for a pending or failed job. */
  public String reason() {
    return switch (state()) {
      case PD -> pendingReason();
      case TO -> "TimeLimit";
      case F -> "NonZeroExitCode";
      case OOM -> "OutOfMemory";
      case NF -> "NodeDown";
      case CA ->
          new JobText(json).cause() == Cause.DEPENDENCY_FAILED
              ? "DependencyNeverSatisfied"
              : "None";
      default -> Objects.requireNonNullElse(missingPath(), "None");
    };
  }

  private String pendingReason() {
    Cause cause = Objects.requireNonNullElse(new JobText(json).cause(), Cause.OTHER);
    if (isHeld()) {
      return cause == Cause.HOSTS_DIED ? "JobHoldMaxRequeue" : "JobHeldUser";
    }
    return switch (cause) {
      case BEGIN_TIME, RETRY_DELAY -> "BeginTime";
      case DEPENDENCY -> "Dependency";
      case ARRAY_LIMIT -> "JobArrayTaskLimit";
      case USER_LIMIT -> "AssociationResourceLimit";
      case UNSCHEDULABLE, NODE_UNSUITABLE -> nodeCount() > 1 ? "ReqNodeNotAvail" : "BadConstraints";
      case NODE_CLOSED, NODE_EXCLUDED, NODE_FAILING, NO_DIRECTORY, NO_USER, NO_SPACE ->
          "ReqNodeNotAvail";
      case OTHER -> inferPendingReason();
      default -> "Resources";
    };
  }

  /** Homes report no cause for some rows, such as an array that also has running tasks. */
  private String inferPendingReason() {
    JobText job = new JobText(json);
    long placedCount = job.count("running") + job.count("starting") + job.count("moving");
    if (throttle() > 0 && placedCount >= throttle()) {
      return "JobArrayTaskLimit";
    }
    if (json.has(JobKey.BEGIN) && eligible().isAfter(Instant.now())) {
      return "BeginTime";
    }
    boolean isBlocked =
        json.has(JobKey.DEPENDENCIES)
            ? json.get(JobKey.DEPENDENCIES).items().stream().anyMatch(other -> !other.isTrue("met"))
            : placedCount == 0 && json.has(JobKey.AFTER);
    return isBlocked ? "Dependency" : "Resources";
  }

  /** Returns the array's limit on running tasks, or 0 if there is none. */
  public int throttle() {
    String array = json.text(JobKey.ARRAY, "");
    return array.contains("%") ? Integer.parseInt(array.substring(array.indexOf('%') + 1)) : 0;
  }

  /** Returns the data of the row's own run. An array's totals do not describe any one task. */
  private JsonValue run() {
    return json.has(JobKey.TASKS) || state() == JobState.PD ? JsonValue.Literal.NULL : json;
  }

  public Instant submitted() {
    return Units.parseInstant(json.text(JobKey.SUBMITTED));
  }

  /** Returns the earliest permitted start. */
  public Instant eligible() {
    return json.has(JobKey.BEGIN) ? Units.parseInstant(json.text(JobKey.BEGIN)) : submitted();
  }

  /** Returns the start, or null. As in Slurm, a job that ended while pending starts at its end. */
  public Instant started() {
    return run().has(JobKey.STARTED) ? Units.parseInstant(json.text(JobKey.STARTED)) : ended();
  }

  public Instant ended() {
    return state().isTerminal() || state() == JobState.RQ
        ? Units.parseInstant(json.text(JobKey.ENDED))
        : null;
  }

  /** Returns the actual or estimated start, or null. */
  public Instant expectedStart() {
    if (state() != JobState.PD || isHeld()) {
      return started();
    }
    return Units.parseInstant(
        json.text(
            json.has(JobKey.BEGIN) && eligible().isAfter(Instant.now()) ? "begin" : "starts"));
  }

  /** Returns the actual end or the end of the time limit, or null. */
  public Instant expectedEnd() {
    return state().isTerminal() || expectedStart() == null || limitSeconds() == null
        ? ended()
        : expectedStart().plusSeconds(limitSeconds());
  }

  /** Returns the time limit, or null if there is none. */
  public Long limitSeconds() {
    return json.has(JobKey.TIME_LIMIT_SECONDS)
        ? (Long) (long) json.number(JobKey.TIME_LIMIT_SECONDS)
        : null;
  }

  public long elapsedSeconds() {
    return (long) runSeconds();
  }

  public double runSeconds() {
    return run().has(JobKey.STARTED) ? new JobText(json).runSeconds(Instant.now()) : 0;
  }

  /** Returns how long the job has been pending since the given time, which may be null. */
  public long pendingSecondsSince(Instant since) {
    Instant end = started() == null ? Instant.now() : started();
    return since == null ? 0 : Math.max(0, Duration.between(since, end).toSeconds());
  }

  public double cpuSeconds() {
    return run().has(JobKey.CPU_SECONDS) ? json.number(JobKey.CPU_SECONDS) : 0;
  }

  /** Returns the peak memory of a finished task, or else the current memory; 0 if unknown. */
  public long peakBytes() {
    return (long) run().number(JobKey.RSS_BYTES);
  }

  public long cores() {
    return Math.max(1, (long) Math.ceil(json.get(JobKey.RESOURCES).number(Resources.CORES)));
  }

  /** Returns the requested memory, or 0 if the job requested none. */
  public long memoryMb() {
    return (long) json.get(JobKey.RESOURCES).number(Resources.MEMORY_MB);
  }

  /** Returns the requested resources other than cores and memory. */
  public Map<String, Long> genericResources() {
    Map<String, Long> amounts = new TreeMap<>();
    JsonValue resources = json.get(JobKey.RESOURCES);
    for (String name : resources.members().keySet()) {
      if (!name.equals(Resources.CORES) && !name.equals(Resources.MEMORY_MB)) {
        amounts.put(name, (long) Math.ceil(resources.number(name)));
      }
    }
    return amounts;
  }

  public int exitCode() {
    return (int) run().get(JobKey.EXIT).number(ExitKey.CODE);
  }

  public int exitSignal() {
    return (int) run().get(JobKey.EXIT).number(ExitKey.SIGNAL);
  }

  /** Returns the current or last node, or the empty string. */
  public String host() {
    return run().text(JobKey.HOST, "");
  }

  /** Returns all of the job's nodes, starting with {@link #host}. */
  public List<String> hosts() {
    return List.of(JobText.hosts(run(), "").split(",", -1));
  }

  public int nodeCount() {
    return Integer.parseInt(
        json.get(JobKey.OPTIONS).text(NodeRequest.NODES, Integer.toString(hosts().size())));
  }

  /** Returns the labels that the job requires, apart from its partition; empty if none. */
  public String features() {
    List<String> labels = new ArrayList<>(json.texts(JobKey.WHERE));
    labels.removeAll(List.of(Resources.MOVES_ANY, Partitions.ofJob(json).replace(',', '|')));
    return setting("constraint", String.join("&", labels));
  }

  /** Returns the file of stdin, stdout or stderr; empty if the output is kept only in the log. */
  public String file(String stream) {
    String fallback =
        switch (stream) {
          case "stdin" -> setting("input", "/dev/null");
          case "stderr" -> json.has(JobKey.SLURM) ? json.text(JobKey.STDOUT_FILE, "") : "";
          default -> "";
        };
    return json.text(stream + "_file", fallback);
  }
}
