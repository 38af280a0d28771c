package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.SerializationFeature;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The complete, validated specification of a job. Large values are stored as {@link Blob}s.
 *
 * @param kind the kind of workload
 * @param name the name shown in lists; may be empty
 * @param user the submitter
 * @param command the program and its arguments; only the arguments for a Java program
 * @param cwd the absolute working directory
 * @param resources the resources per task
 * @param priority lower values run first; 0 is urgent and 50 is the default
 * @param array the array indices, or null for a single task
 * @param entries one input line ({@code --each-line}) or command per task, or null
 * @param env the environment as a JSON object, or null if empty
 * @param stdin the content of standard input, or null if empty
 * @param stdoutFile the path to which the home copies stdout when a task finishes, or null
 * @param stderrFile the equivalent path for stderr
 * @param timeLimitMillis the run time limit, or 0 for none
 * @param graceMillis the delay between SIGTERM and SIGKILL
 * @param leaseMillis how long a host may run a task without hearing from the home
 * @param retries the maximum number of retries after the program itself fails
 * @param move the migration mode
 * @param nodeLoss the action when a task's host is lost
 * @param lock true if the balancer must not migrate the tasks
 * @param on the only nodes on which the job may run; empty for any
 * @param not the nodes on which the job must not run
 * @param after the dependencies, all of which must be satisfied
 * @param beginMillis the earliest start time in epoch milliseconds, or 0 for no delay
 * @param jar the jar of a Java program, or null
 * @param className the Java program's class, or null
 * @param checkpointMillis the interval between periodic checkpoints; 0 means none for a command and
 *     adaptive for a Java program
 * @param attached the settings of an interactive job, or null
 * @param script the script as it was at submission, or null; {@code command} then holds its file
 *     name and arguments
 * @param idleLimitMillis terminates a task after this long without CPU use or output; 0 for no
 *     limit
 * @param staging the files to stage in and out, or null if the job runs directly in {@code cwd}
 * @param notice a command line or webhook URL to invoke when the job finishes, or null
 * @param slurm the Slurm compatibility settings, or null
 * @param retryMemory the factor by which the memory request grows on each retry, or null
 * @param origin the directory that a host must prove to see under {@code cwd}, or null if any
 *     directory with that path will do
 * @param number the numeric id that the home assigned, or null if it is derived from the job id
 * @param singleton true to wait for the user's earlier jobs with the same name; null means false
 * @param placeholders the placeholder settings, or null if at most the command has placeholders
 * @param onExpiry the action when the home stops renewing a lease; null means {@code KILL}
 * @param submittedAtMillis the submit time in epoch milliseconds; null except in the copy that a
 *     home sends to a host
 * @param options all further options
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record JobSpec(
    Kind kind,
    String name,
    String user,
    List<String> command,
    String cwd,
    Resources resources,
    int priority,
    ArraySpec array,
    Blob entries,
    Blob env,
    Blob stdin,
    String stdoutFile,
    String stderrFile,
    long timeLimitMillis,
    long graceMillis,
    long leaseMillis,
    int retries,
    MoveMode move,
    NodeLoss nodeLoss,
    boolean lock,
    List<NodeName> on,
    List<NodeName> not,
    List<After> after,
    long beginMillis,
    Blob jar,
    String className,
    long checkpointMillis,
    Attached attached,
    Blob script,
    long idleLimitMillis,
    Staging staging,
    String notice,
    SlurmSpec slurm,
    Double retryMemory,
    DirectoryOrigin origin,
    Integer number,
    Boolean singleton,
    Placeholders placeholders,
    ExpiryAction onExpiry,
    Long submittedAtMillis,
    JobOptions options) {

  /** Absent lists and maps become empty ones, so that readers need no null checks. */
  public JobSpec {
    name = name == null ? "" : name;
    command = command == null ? List.of() : List.copyOf(command);
    resources = resources == null ? Resources.NONE : resources;
    on = on == null ? List.of() : List.copyOf(on);
    not = not == null ? List.of() : List.copyOf(not);
    after = after == null ? List.of() : List.copyOf(after);
    options = options == null ? JobOptions.NONE : options;
  }

  /** Creates an instance without {@link JobOptions}. */
  public JobSpec(
      Kind kind,
      String name,
      String user,
      List<String> command,
      String cwd,
      Resources resources,
      int priority,
      ArraySpec array,
      Blob entries,
      Blob env,
      Blob stdin,
      String stdoutFile,
      String stderrFile,
      long timeLimitMillis,
      long graceMillis,
      long leaseMillis,
      int retries,
      MoveMode move,
      NodeLoss nodeLoss,
      boolean lock,
      List<NodeName> on,
      List<NodeName> not,
      List<After> after,
      long beginMillis,
      Blob jar,
      String className,
      long checkpointMillis,
      Attached attached,
      Blob script,
      long idleLimitMillis,
      Staging staging,
      String notice,
      SlurmSpec slurm,
      Double retryMemory,
      DirectoryOrigin origin,
      Integer number,
      Boolean singleton,
      Placeholders placeholders,
      ExpiryAction onExpiry,
      Long submittedAtMillis) {
    this(
        kind,
        name,
        user,
        command,
        cwd,
        resources,
        priority,
        array,
        entries,
        env,
        stdin,
        stdoutFile,
        stderrFile,
        timeLimitMillis,
        graceMillis,
        leaseMillis,
        retries,
        move,
        nodeLoss,
        lock,
        on,
        not,
        after,
        beginMillis,
        jar,
        className,
        checkpointMillis,
        attached,
        script,
        idleLimitMillis,
        staging,
        notice,
        slurm,
        retryMemory,
        origin,
        number,
        singleton,
        placeholders,
        onExpiry,
        submittedAtMillis,
        JobOptions.NONE);
  }

  /** Creates a job that may run in any directory with the path {@code cwd}. */
  public JobSpec(
      Kind kind,
      String name,
      String user,
      List<String> command,
      String cwd,
      Resources resources,
      int priority,
      ArraySpec array,
      Blob entries,
      Blob env,
      Blob stdin,
      String stdoutFile,
      String stderrFile,
      long timeLimitMillis,
      long graceMillis,
      long leaseMillis,
      int retries,
      MoveMode move,
      NodeLoss nodeLoss,
      boolean lock,
      List<NodeName> on,
      List<NodeName> not,
      List<After> after,
      long beginMillis,
      Blob jar,
      String className,
      long checkpointMillis,
      Attached attached,
      Blob script,
      long idleLimitMillis,
      Staging staging,
      String notice,
      SlurmSpec slurm,
      Double retryMemory) {
    this(
        kind,
        name,
        user,
        command,
        cwd,
        resources,
        priority,
        array,
        entries,
        env,
        stdin,
        stdoutFile,
        stderrFile,
        timeLimitMillis,
        graceMillis,
        leaseMillis,
        retries,
        move,
        nodeLoss,
        lock,
        on,
        not,
        after,
        beginMillis,
        jar,
        className,
        checkpointMillis,
        attached,
        script,
        idleLimitMillis,
        staging,
        notice,
        slurm,
        retryMemory,
        /* origin= */ null,
        /* number= */ null,
        /* singleton= */ null,
        /* placeholders= */ null,
        /* onExpiry= */ null,
        /* submittedAtMillis= */ null);
  }

  /** Creates a job without Slurm settings or memory growth on retries. */
  public JobSpec(
      Kind kind,
      String name,
      String user,
      List<String> command,
      String cwd,
      Resources resources,
      int priority,
      ArraySpec array,
      Blob entries,
      Blob env,
      Blob stdin,
      String stdoutFile,
      String stderrFile,
      long timeLimitMillis,
      long graceMillis,
      long leaseMillis,
      int retries,
      MoveMode move,
      NodeLoss nodeLoss,
      boolean lock,
      List<NodeName> on,
      List<NodeName> not,
      List<After> after,
      long beginMillis,
      Blob jar,
      String className,
      long checkpointMillis,
      Attached attached,
      Blob script,
      long idleLimitMillis,
      Staging staging,
      String notice) {
    this(
        kind,
        name,
        user,
        command,
        cwd,
        resources,
        priority,
        array,
        entries,
        env,
        stdin,
        stdoutFile,
        stderrFile,
        timeLimitMillis,
        graceMillis,
        leaseMillis,
        retries,
        move,
        nodeLoss,
        lock,
        on,
        not,
        after,
        beginMillis,
        jar,
        className,
        checkpointMillis,
        attached,
        script,
        idleLimitMillis,
        staging,
        notice,
        /* slurm= */ null,
        /* retryMemory= */ null);
  }

  /** Creates a job with the defaults for all components after {@code className}. */
  public JobSpec(
      Kind kind,
      String name,
      String user,
      List<String> command,
      String cwd,
      Resources resources,
      int priority,
      ArraySpec array,
      Blob entries,
      Blob env,
      Blob stdin,
      String stdoutFile,
      String stderrFile,
      long timeLimitMillis,
      long graceMillis,
      long leaseMillis,
      int retries,
      MoveMode move,
      NodeLoss nodeLoss,
      boolean lock,
      List<NodeName> on,
      List<NodeName> not,
      List<After> after,
      long beginMillis,
      Blob jar,
      String className) {
    this(
        kind,
        name,
        user,
        command,
        cwd,
        resources,
        priority,
        array,
        entries,
        env,
        stdin,
        stdoutFile,
        stderrFile,
        timeLimitMillis,
        graceMillis,
        leaseMillis,
        retries,
        move,
        nodeLoss,
        lock,
        on,
        not,
        after,
        beginMillis,
        jar,
        className,
        0,
        /* attached= */ null,
        /* script= */ null,
        0,
        /* staging= */ null,
        /* notice= */ null,
        /* slurm= */ null,
        /* retryMemory= */ null);
  }

  /** Returns the blobs that a host must fetch before it starts a task. */
  public List<Blob> blobs() {
    return Stream.of(env, stdin, jar, script, staging == null ? null : staging.in())
        .filter(Objects::nonNull)
        .toList();
  }

  /** Returns the number of tasks. */
  public int tasks() {
    return array == null ? 1 : array.size();
  }

  /**
   * True if the other specification counts as a retry of this submission. Ignores the environment,
   * which differs between shells, the begin time, which may be relative, and the values that the
   * node adds.
   */
  public boolean asksTheSameAs(JobSpec other) {
    return request().equals(other.request());
  }

  /**
   * Returns a hash of the values that {@link #asksTheSameAs} compares. Homes store it, so later
   * versions must compute the same hash for the same submission.
   */
  public long requestDigest() {
    try {
      byte[] json =
          Json.MAPPER
              .writer(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS)
              .writeValueAsBytes(request());
      return ByteBuffer.wrap(MessageDigest.getInstance("SHA-256").digest(json)).getLong();
    } catch (JsonProcessingException | NoSuchAlgorithmException e) {
      throw new IllegalStateException("cannot hash a job specification", e);
    }
  }

  private JobSpec request() {
    return toBuilder()
        .env(null)
        .beginMillis(0)
        .origin(null)
        .number(null)
        .onExpiry(null)
        .options(options.withFindingsOf(JobOptions.NONE).withoutLive())
        .resources(resources.with(Resources.NODE_CORES, 0))
        .build();
  }

  /**
   * Returns the specification to send to one task's host, with that task's command and without the
   * array. Older hosts cannot parse index lists.
   */
  public JobSpec ofTask(List<String> taskCommand) {
    return toBuilder().command(taskCommand).array(null).entries(null).build();
  }

  /** Returns a copy with this memory request. */
  public JobSpec withMemory(double megabytes) {
    return toBuilder().resources(resources.with(Resources.MEMORY_MB, megabytes)).build();
  }

  /** Returns a copy that runs only on nodes that see this directory; null lifts the restriction. */
  public JobSpec withOrigin(DirectoryOrigin newOrigin) {
    return toBuilder().origin(newOrigin).build();
  }

  /** Returns the specification as it applies to one node; see {@link Resources#sizedFor}. */
  public JobSpec sizedFor(Resources nodeTotal) {
    return resources.exclusive()
        ? toBuilder().resources(resources.sizedFor(nodeTotal)).build()
        : this;
  }

  /** Returns a copy with this numeric id. */
  public JobSpec withNumber(Integer newNumber) {
    return toBuilder().number(newNumber).build();
  }

  /** Returns a builder for a copy with some fields changed. */
  public JobSpecBuilder toBuilder() {
    return new JobSpecBuilder(this);
  }

  /** Returns the variables that a host adds to the environment of this task. */
  public Map<String, String> taskVariables() {
    return placeholders == null ? Map.of() : placeholders.variables();
  }

  /** True if the job starts immediately, regardless of load. */
  public boolean startsNow() {
    return attached != null && attached.now();
  }

  /**
   * Returns the effective migration mode. An attached job can only migrate live, because it must
   * keep its streams.
   */
  public MoveMode movesBy() {
    return attached == null || move == MoveMode.LIVE ? move : MoveMode.NEVER;
  }

  /**
   * True if the job is a command that migrates transparently, without the program's cooperation.
   */
  public boolean movesAsItIs() {
    return kind == Kind.COMMAND && move == MoveMode.LIVE;
  }

  /** Returns the directories that the job's home serves to its hosts, or null. */
  public Exports exports() {
    return origin == null ? null : origin.exports();
  }

  /** Returns the nodes that the submitter or the directory check has ruled out. */
  public List<NodeName> excludedNodes() {
    return origin == null
        ? not
        : Stream.concat(
                not.stream(), origin.excluded().stream().map(DirectoryOrigin.Exclusion::node))
            .toList();
  }

  /** Returns whether the submitter and the directory check allow the job to run on this node. */
  public boolean mayRunOn(NodeName node) {
    return (on.isEmpty() || on.contains(node))
        && !not.contains(node)
        && (origin == null || origin.exclusionOf(node) == null);
  }

  /** True if a task runs again after its host is lost. */
  public boolean restartsWhenLost() {
    return nodeLoss == NodeLoss.RESTART;
  }

  /** True if a task is suspended instead of killed when its lease expires. */
  public boolean survivesLeaseExpiry() {
    return onExpiry == ExpiryAction.SUSPEND || onExpiry == ExpiryAction.EXTEND;
  }
}
