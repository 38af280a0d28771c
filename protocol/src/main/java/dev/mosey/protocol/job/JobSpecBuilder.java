package dev.mosey.protocol.job;

import dev.mosey.protocol.id.NodeName;
import java.util.List;

/** Copies a {@link JobSpec} with some fields changed. Does not validate the new values. */
public final class JobSpecBuilder {
  private final JobSpec original;
  private String name;
  private List<String> command;
  private Resources resources;
  private int priority;
  private ArraySpec array;
  private Blob entries;
  private Blob env;
  private String stdoutFile;
  private String stderrFile;
  private long timeLimitMillis;
  private long checkpointMillis;
  private int retries;
  private NodeLoss nodeLoss;
  private List<NodeName> on;
  private List<NodeName> not;
  private List<After> after;
  private long beginMillis;
  private Staging staging;
  private SlurmSpec slurm;
  private DirectoryOrigin origin;
  private Integer number;
  private Boolean singleton;
  private Placeholders placeholders;
  private ExpiryAction onExpiry;
  private MoveMode move;
  private JobOptions options;
  private Long submittedAtMillis;
  private Blob stdin;
  private Blob script;
  private Attached attached;

  JobSpecBuilder(JobSpec original) {
    this.original = original;
    this.name = original.name();
    this.command = original.command();
    this.resources = original.resources();
    this.priority = original.priority();
    this.array = original.array();
    this.entries = original.entries();
    this.env = original.env();
    this.stdoutFile = original.stdoutFile();
    this.stderrFile = original.stderrFile();
    this.timeLimitMillis = original.timeLimitMillis();
    this.checkpointMillis = original.checkpointMillis();
    this.retries = original.retries();
    this.nodeLoss = original.nodeLoss();
    this.on = original.on();
    this.not = original.not();
    this.after = original.after();
    this.beginMillis = original.beginMillis();
    this.staging = original.staging();
    this.slurm = original.slurm();
    this.origin = original.origin();
    this.number = original.number();
    this.singleton = original.singleton();
    this.placeholders = original.placeholders();
    this.onExpiry = original.onExpiry();
    this.move = original.move();
    this.options = original.options();
    this.stdin = original.stdin();
    this.script = original.script();
    this.attached = original.attached();
    this.submittedAtMillis = original.submittedAtMillis();
  }

  /** Sets the interval between periodic checkpoints, or 0 for none. */
  public JobSpecBuilder checkpointMillis(long value) {
    checkpointMillis = value;
    return this;
  }

  /** Removes the script, the input and the client's streams, which only the command needs. */
  public JobSpecBuilder withoutCommandInputs() {
    stdin = null;
    script = null;
    attached = null;
    return this;
  }

  /** Sets the name. */
  public JobSpecBuilder name(String value) {
    name = value;
    return this;
  }

  /** Sets the program and its arguments. */
  public JobSpecBuilder command(List<String> value) {
    command = value;
    return this;
  }

  /** Sets the resources per task. */
  public JobSpecBuilder resources(Resources value) {
    resources = value;
    return this;
  }

  /** Sets the priority. */
  public JobSpecBuilder priority(int value) {
    priority = value;
    return this;
  }

  /** Sets the array indices. */
  public JobSpecBuilder array(ArraySpec value) {
    array = value;
    return this;
  }

  /** Sets the task list. */
  public JobSpecBuilder entries(Blob value) {
    entries = value;
    return this;
  }

  /** Sets the environment. */
  public JobSpecBuilder env(Blob value) {
    env = value;
    return this;
  }

  /** Sets the destination of stdout. */
  public JobSpecBuilder stdoutFile(String value) {
    stdoutFile = value;
    return this;
  }

  /** Sets the destination of stderr. */
  public JobSpecBuilder stderrFile(String value) {
    stderrFile = value;
    return this;
  }

  /** Sets the run time limit. */
  public JobSpecBuilder timeLimitMillis(long value) {
    timeLimitMillis = value;
    return this;
  }

  /** Sets the maximum number of retries. */
  public JobSpecBuilder retries(int value) {
    retries = value;
    return this;
  }

  /** Sets the action when a host is lost. */
  public JobSpecBuilder nodeLoss(NodeLoss value) {
    nodeLoss = value;
    return this;
  }

  /** Sets the allowed nodes. */
  public JobSpecBuilder on(List<NodeName> value) {
    on = value;
    return this;
  }

  /** Sets the excluded nodes. */
  public JobSpecBuilder not(List<NodeName> value) {
    not = value;
    return this;
  }

  /** Sets the dependencies. */
  public JobSpecBuilder after(List<After> value) {
    after = value;
    return this;
  }

  /** Sets the earliest start time. */
  public JobSpecBuilder beginMillis(long value) {
    beginMillis = value;
    return this;
  }

  /** Sets the files to stage. */
  public JobSpecBuilder staging(Staging value) {
    staging = value;
    return this;
  }

  /** Sets the Slurm settings. */
  public JobSpecBuilder slurm(SlurmSpec value) {
    slurm = value;
    return this;
  }

  /** Sets the directory that hosts must see. */
  public JobSpecBuilder origin(DirectoryOrigin value) {
    origin = value;
    return this;
  }

  /** Sets the numeric id. */
  public JobSpecBuilder number(Integer value) {
    number = value;
    return this;
  }

  /** Sets whether the job waits for earlier jobs with its name. */
  public JobSpecBuilder singleton(Boolean value) {
    singleton = value;
    return this;
  }

  /** Sets the placeholder settings. */
  public JobSpecBuilder placeholders(Placeholders value) {
    placeholders = value;
    return this;
  }

  /** Sets the action when a lease is not renewed. */
  public JobSpecBuilder onExpiry(ExpiryAction value) {
    onExpiry = value;
    return this;
  }

  /** Sets the migration mode. */
  public JobSpecBuilder move(MoveMode value) {
    move = value;
    return this;
  }

  /** Sets the further options. */
  public JobSpecBuilder options(JobOptions value) {
    options = value;
    return this;
  }

  /** Sets the submit time for a host. */
  public JobSpecBuilder submittedAtMillis(long value) {
    submittedAtMillis = value;
    return this;
  }

  /** Returns the changed copy. */
  public JobSpec build() {
    return new JobSpec(
        original.kind(),
        name,
        original.user(),
        command,
        original.cwd(),
        resources,
        priority,
        array,
        entries,
        env,
        stdin,
        stdoutFile,
        stderrFile,
        timeLimitMillis,
        original.graceMillis(),
        original.leaseMillis(),
        retries,
        move,
        nodeLoss,
        original.lock(),
        on,
        not,
        after,
        beginMillis,
        original.jar(),
        original.className(),
        checkpointMillis,
        attached,
        script,
        original.idleLimitMillis(),
        staging,
        original.notice(),
        slurm,
        original.retryMemory(),
        origin,
        number,
        singleton,
        placeholders,
        onExpiry,
        submittedAtMillis,
        options);
  }
}
