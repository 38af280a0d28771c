package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.SlurmSpec;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/**
 * A job or task as it appears in the HTTP API and in the commands' JSON output. Field names are
 * stable; fields are only ever added. An absent field is unknown or does not apply.
 *
 * @param id such as {@code alpha.17}, or {@code alpha.17.3} for an array task
 * @param job the job's id, which equals {@code id} for a whole job
 * @param task the index of an array task
 * @param name the name given at submission
 * @param kind {@code command} or {@code java}
 * @param command the program and its arguments
 * @param state a {@link State} in lower case
 * @param reason a one-line explanation of the state
 * @param user the submitter
 * @param priority lower values run first
 * @param resources the resources requested per task
 * @param home the node that keeps the job's records
 * @param host the current host, or the last host of a finished task; absent while pending
 * @param incarnation the attempt number; absent for an array
 * @param leaseSeconds how long the host may run the task without hearing from the home
 * @param submitted when the job was accepted
 * @param started when the latest attempt was placed
 * @param ended when the job or task finished
 * @param exit how it exited; for an array, the highest status of its tasks
 * @param restarts the number of restarts after a failure or the loss of a host
 * @param cpuSeconds the CPU time used
 * @param rssBytes the current resident memory, or its peak once finished
 * @param move the migration mode: "never", "restart", "checkpoint" or "live"
 * @param moves all migrations so far
 * @param array the array indices as submitted
 * @param tasks the number of tasks in each state, for a job with several
 * @param progress the progress line reported by the program
 * @param cwd the working directory
 * @param className the class of a Java program
 * @param note a one-line warning, for example about a failed checkpoint, work repeated after the
 *     loss of a host, or a failure to copy output or send a notification
 * @param frozen why the task is frozen: {@code hand} (manually), {@code load}, {@code memory} or
 *     {@code owner}
 * @param checkpoint the newest checkpoint stored at the home
 * @param where the labels that a host must have
 * @param cantMove why the balancer does not migrate the task: {@code never} (disabled for the job),
 *     {@code locked}, {@code large} (above the tune {@code cost.image-max}) or {@link #ATTACHED}.
 *     The last is set for every attached task, even if it is pending, finished or able to migrate
 *     live
 * @param files the archive of result files, while the home still stores it
 * @param notice the completion notification that is still to be sent; {@code notify} in JSON
 * @param recoverySeconds the maximum time from the loss of the host until the task runs again;
 *     absent if it would not be restarted or runs on its home
 * @param after the jobs that this job depends on
 * @param starts the start time of a pending job, estimated from the elapsed times of running tasks
 * @param out the patterns of the result files
 * @param quietSeconds the time since the last output, if long enough to suggest a hang
 * @param expectedMemoryMb the memory per task, estimated from finished tasks; absent if the job
 *     requests memory explicitly or the estimate is small
 * @param timeLimitSeconds the run time after which the task is terminated; absent if unlimited
 * @param partition the partition exactly as given to sbatch
 * @param attempts the most recent attempts that ended with a requeue
 * @param exports the home's directories that are mounted on hosts that do not share them
 * @param cause the code for {@code reason}
 * @param number the numeric ID; absent if an older version wrote the view
 * @param jobNumber the numeric ID of the whole job
 * @param runSeconds the elapsed time of the latest attempt; for an array, the time in which any of
 *     its tasks ran
 * @param slurm the settings of a job submitted with a Slurm command
 * @param stdoutFile the file for stdout. Placeholders are expanded only for a task of a Slurm job
 * @param stderrFile the file for stderr, in the same form
 * @param begin the earliest start time
 * @param dependencies the dependencies with their kinds
 * @param singleton true if the job waits for earlier jobs with the same name and user
 * @param exclusive true if each task takes all cores of its host
 * @param gpuType the requested GPU type
 * @param on the only nodes that may run the job
 * @param not the nodes that must not run the job
 * @param nodeLoss the action if the host is lost: restart or fail
 * @param completing how many of the running tasks have exited and await the delivery of their files
 * @param options all further options
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
@RecordBuilder
@RecordBuilder.Options(addStaticBuilder = false, enableWither = false)
public record JobView(
    String id,
    String job,
    Integer task,
    String name,
    String kind,
    List<String> command,
    String state,
    String reason,
    String user,
    Integer priority,
    Map<String, Double> resources,
    String home,
    String host,
    Integer incarnation,
    Double leaseSeconds,
    Instant submitted,
    Instant started,
    Instant ended,
    Exit exit,
    Integer restarts,
    Double cpuSeconds,
    Long rssBytes,
    String move,
    List<MoveView> moves,
    String array,
    Map<String, Long> tasks,
    String progress,
    String cwd,
    String className,
    String note,
    String frozen,
    Checkpoint checkpoint,
    List<String> where,
    String cantMove,
    Blob files,
    @JsonProperty("notify") String notice,
    Double recoverySeconds,
    List<String> after,
    Instant starts,
    List<String> out,
    Double quietSeconds,
    Double expectedMemoryMb,
    Double timeLimitSeconds,
    String partition,
    List<Attempt> attempts,
    List<String> exports,
    Cause cause,
    Long number,
    Long jobNumber,
    Double runSeconds,
    SlurmSpec slurm,
    String stdoutFile,
    String stderrFile,
    Instant begin,
    List<Dependency> dependencies,
    Boolean singleton,
    Boolean exclusive,
    String gpuType,
    List<String> on,
    List<String> not,
    String nodeLoss,
    Integer completing,
    JobOptions options) {
  /** The value of {@code cantMove} for a task whose streams are, or were, attached to a client. */
  public static final String ATTACHED = "attached";

  /** The start of {@code reason} for {@link Cause#DEPENDENCY_FAILED}. Prefer {@code cause}. */
  public static final String IN_VAIN = "it waited for ";

  /** Derives the cause from the text if an older version wrote no code. */
  public JobView {
    cause = Cause.resolve(cause, reason);
    options = options == null ? JobOptions.NONE : options.forOwner();
  }

  /** Creates an instance without {@link JobOptions}. */
  public JobView(
      String id,
      String job,
      Integer task,
      String name,
      String kind,
      List<String> command,
      String state,
      String reason,
      String user,
      Integer priority,
      Map<String, Double> resources,
      String home,
      String host,
      Integer incarnation,
      Double leaseSeconds,
      Instant submitted,
      Instant started,
      Instant ended,
      Exit exit,
      Integer restarts,
      Double cpuSeconds,
      Long rssBytes,
      String move,
      List<MoveView> moves,
      String array,
      Map<String, Long> tasks,
      String progress,
      String cwd,
      String className,
      String note,
      String frozen,
      Checkpoint checkpoint,
      List<String> where,
      String cantMove,
      Blob files,
      String notice,
      Double recoverySeconds,
      List<String> after,
      Instant starts,
      List<String> out,
      Double quietSeconds,
      Double expectedMemoryMb,
      Double timeLimitSeconds,
      String partition,
      List<Attempt> attempts,
      List<String> exports,
      Cause cause,
      Long number,
      Long jobNumber,
      Double runSeconds,
      SlurmSpec slurm,
      String stdoutFile,
      String stderrFile,
      Instant begin,
      List<Dependency> dependencies,
      Boolean singleton,
      Boolean exclusive,
      String gpuType,
      List<String> on,
      List<String> not,
      String nodeLoss,
      Integer completing) {
    this(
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
        starts,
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
        stdoutFile,
        stderrFile,
        begin,
        dependencies,
        singleton,
        exclusive,
        gpuType,
        on,
        not,
        nodeLoss,
        completing,
        JobOptions.NONE);
  }

  /** Creates a view without {@code exports} and the components after it. */
  public JobView(
      String id,
      String job,
      Integer task,
      String name,
      String kind,
      List<String> command,
      String state,
      String reason,
      String user,
      Integer priority,
      Map<String, Double> resources,
      String home,
      String host,
      Integer incarnation,
      Double leaseSeconds,
      Instant submitted,
      Instant started,
      Instant ended,
      Exit exit,
      Integer restarts,
      Double cpuSeconds,
      Long rssBytes,
      String move,
      List<MoveView> moves,
      String array,
      Map<String, Long> tasks,
      String progress,
      String cwd,
      String className,
      String note,
      String frozen,
      Checkpoint checkpoint,
      List<String> where,
      String cantMove,
      Blob files,
      String notice,
      Double recoverySeconds,
      List<String> after,
      Instant starts,
      List<String> out,
      Double quietSeconds,
      Double expectedMemoryMb,
      Double timeLimitSeconds,
      String partition,
      List<Attempt> attempts) {
    this(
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
        starts,
        out,
        quietSeconds,
        expectedMemoryMb,
        timeLimitSeconds,
        partition,
        attempts,
        /* exports= */ null,
        /* cause= */ null,
        /* number= */ null,
        /* jobNumber= */ null,
        /* runSeconds= */ null,
        /* slurm= */ null,
        /* stdoutFile= */ null,
        /* stderrFile= */ null,
        /* begin= */ null,
        /* dependencies= */ null,
        /* singleton= */ null,
        /* exclusive= */ null,
        /* gpuType= */ null,
        /* on= */ null,
        /* not= */ null,
        /* nodeLoss= */ null,
        /* completing= */ null);
  }

  /**
   * A dependency on another job.
   *
   * @param kind {@code ok}, {@code any}, {@code each}, {@code not_ok} or {@code start}
   * @param id the job or array task to wait for
   * @param met true once the dependency is satisfied for all tasks
   */
  public record Dependency(String kind, String id, boolean met) {}

  /**
   * A stored checkpoint.
   *
   * @param taken when the checkpoint was taken
   * @param bytes its size
   */
  public record Checkpoint(Instant taken, long bytes) {}

  /**
   * An attempt that ended with the task being requeued.
   *
   * @param host the attempt's last host
   * @param incarnation the attempt number, by which its output can be requested
   * @param started when the attempt was placed
   * @param ended when the home learned that it had stopped
   * @param reason why the task was requeued, in one line
   * @param resumedFrom the time of the checkpoint from which the next attempt resumed
   * @param restarted true if the next attempt started from the beginning
   * @param cause the code for {@code reason}
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  public record Attempt(
      String host,
      int incarnation,
      Instant started,
      Instant ended,
      String reason,
      Instant resumedFrom,
      Boolean restarted,
      Cause cause) {

    /** Derives the cause from the text if an older version wrote no code. */
    public Attempt {
      cause = Cause.resolve(cause, reason);
    }

    /** Creates an attempt as an older version wrote it, without a code. */
    public Attempt(
        String host,
        int incarnation,
        Instant started,
        Instant ended,
        String reason,
        Instant resumedFrom,
        Boolean restarted) {
      this(host, incarnation, started, ended, reason, resumedFrom, restarted, /* cause= */ null);
    }

    /** Creates an attempt whose successor has not started. */
    public Attempt(String host, int incarnation, Instant started, Instant ended, String reason) {
      this(
          host,
          incarnation,
          started,
          ended,
          reason,
          /* resumedFrom= */ null,
          /* restarted= */ null);
    }
  }

  /**
   * Returns a copy with a finished job's note, undelivered result files and unsent notification.
   */
  public JobView left(String newNote, Blob resultFiles, String pendingNotice) {
    return JobViewBuilder.builder(this)
        .note(newNote)
        .files(resultFiles)
        .notice(pendingNotice)
        .build();
  }

  /** Returns a copy with the given reason why the task cannot migrate. */
  public JobView fixed(String cantMoveReason) {
    return JobViewBuilder.builder(this).cantMove(cantMoveReason).build();
  }

  /** Returns a copy with the given estimated start time. */
  public JobView starting(Instant estimatedStart) {
    return JobViewBuilder.builder(this).starts(estimatedStart).build();
  }

  /** Returns a copy of an array's view with the totals of its tasks. */
  public JobView withUsage(
      Instant firstStart, Double elapsedSeconds, Double totalCpuSeconds, Long peakRssBytes) {
    return JobViewBuilder.builder(this)
        .started(firstStart)
        .runSeconds(elapsedSeconds)
        .cpuSeconds(totalCpuSeconds)
        .rssBytes(peakRssBytes)
        .build();
  }

  /**
   * Returns a compact copy for long lists. It omits details and history, and also the command if
   * the job has a name.
   */
  public JobView brief() {
    return JobViewBuilder.builder(this)
        .kind(null)
        .command(name == null || name.isEmpty() ? command : null)
        .leaseSeconds(null)
        .restarts(null)
        .moves(null)
        .cwd(null)
        .checkpoint(null)
        .where(null)
        .files(null)
        .notice(null)
        .recoverySeconds(null)
        .after(null)
        .out(null)
        .expectedMemoryMb(null)
        .timeLimitSeconds(null)
        .partition(null)
        .attempts(null)
        .exports(null)
        .slurm(null)
        .stdoutFile(null)
        .stderrFile(null)
        .begin(null)
        .dependencies(null)
        .singleton(null)
        .gpuType(null)
        .nodeLoss(null)
        .build();
  }

  /** The states of a task. The {@code state} field holds their names in lower case. */
  public enum State {
    /** Pending in the queue. */
    WAITING,
    /** Queued, but not eligible to run until released. */
    HELD,
    /** Assigned to a host that has not yet confirmed the start. */
    STARTING,
    /** Running on a host. */
    RUNNING,
    /** Migrating between two hosts. */
    MOVING,
    /** Deliberately suspended until it is thawed. */
    FROZEN,
    /** Exited with status 0. */
    DONE,
    /** Finished unsuccessfully. */
    FAILED,
    /** Cancelled by a user. */
    CANCELLED,
    /** The host was lost, and the task must not be run again. */
    LOST,
    /** The task's host or home is unreachable. */
    UNKNOWN;

    /**
     * Parses a state name, ignoring case.
     *
     * @throws IllegalArgumentException if there is no such state
     */
    public static State of(String stateName) {
      return valueOf(stateName.toUpperCase(java.util.Locale.ROOT));
    }

    /** Returns the lower-case name used in JSON and tables. */
    public String word() {
      return name().toLowerCase(java.util.Locale.ROOT);
    }

    /** True if this is a terminal state. */
    public boolean isEnd() {
      return this == DONE || this == FAILED || this == CANCELLED || this == LOST;
    }
  }

  /** Returns all nodes of a placed or finished task, starting with its host. */
  public List<String> allHosts() {
    return options.get(OptionKey.HOSTS).orElse(host == null ? List.of() : List.of(host));
  }
}
