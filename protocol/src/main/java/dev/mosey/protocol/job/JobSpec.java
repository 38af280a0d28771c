package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * What a person asked for, complete and checked; it never changes after the submit. Whatever is
 * large is a {@link Blob}.
 *
 * @param kind kind of body
 * @param name the job's name, shown in lists; may be empty
 * @param user who asked
 * @param command program and arguments; for a java program its arguments
 * @param cwd working directory, absolute
 * @param resources what one task needs
 * @param priority lower = sooner; 0 is urgent, 50 usual
 * @param array indices, or null for one task
 * @param entries one line per task ({@code --each-line}), or the command of each, or null
 * @param env the environment as a JSON object, or null for an empty one
 * @param stdin what is read on standard input, or null for nothing
 * @param stdoutFile where the home copies standard output to at the end, or null
 * @param stderrFile the same for standard error
 * @param timeLimitMillis 0 = none
 * @param graceMillis between SIGTERM and SIGKILL
 * @param leaseMillis how long a host may run it without hearing from its home
 * @param retries how often it may fail by itself and be run again
 * @param move how it may move
 * @param nodeLoss what becomes of it when its host is lost
 * @param lock the balancer leaves it where it is
 * @param on only on these nodes; empty = any
 * @param not never on these nodes
 * @param after dependencies; all must hold
 * @param beginMillis not before this time (epoch milliseconds); 0 = at once
 * @param jar the program's jar, or null
 * @param className the program's class in it, or null
 * @param checkpointMillis how often it is to be checkpointed while it runs; 0 = a command not at
 *     all, a java program as often as it pays
 * @param attached how its streams are passed through to whoever submitted it, or null
 * @param script what is run, as it was at submit, or null; {@code command} is then its file's name
 *     and its arguments
 * @param idleLimitMillis ended when it has neither computed nor written for so long; 0 = never
 * @param staging which files are brought to it and back, or null when it runs in {@code cwd} itself
 * @param notice a command line, or an http(s) address, that is told when all of it has ended; or
 *     null
 * @param slurm that it was written for Slurm, or null
 * @param retryMemory so many times as much memory it asks for each time it is run again, or null
 * @param origin the directory that a host must prove to see under {@code cwd}, or null if any
 *     directory with that path will do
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
    DirectoryOrigin origin) {

  /** Absent lists and maps become empty ones, so that readers need no null checks. */
  public JobSpec {
    name = name == null ? "" : name;
    command = command == null ? List.of() : List.copyOf(command);
    resources = resources == null ? Resources.NONE : resources;
    on = on == null ? List.of() : List.copyOf(on);
    not = not == null ? List.of() : List.copyOf(not);
    after = after == null ? List.of() : List.copyOf(after);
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
        null);
  }

  /** One that was not written for Slurm, and asks for the same memory each time it is run. */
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
        null,
        null);
  }

  /** One whose user asks for nothing special. */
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
        null,
        null,
        0,
        null,
        null,
        null,
        null);
  }

  /** The blobs that a host needs before it can begin. */
  public List<Blob> blobs() {
    return Stream.of(env, stdin, jar, script, staging == null ? null : staging.in())
        .filter(Objects::nonNull)
        .toList();
  }

  /** How many tasks the job has. */
  public int tasks() {
    return array == null ? 1 : array.size();
  }

  /**
   * Whether a repeated submit may be taken for this one: alike but for the environment, which is
   * another in every shell, the time to begin, which may be relative, and the result of the
   * directory check.
   */
  public boolean asksTheSameAs(JobSpec other) {
    return equals(
        other.with(
            other.command, other.array, other.entries, env, beginMillis, other.resources, origin));
  }

  /**
   * As the host of one of its tasks is told: it runs this command, and needs to know nothing of the
   * others. Hosts of older versions can't read a list of indices.
   */
  public JobSpec ofTask(List<String> words) {
    return with(words, null, null, env, beginMillis, resources, origin);
  }

  /** The same that asks for so much memory. */
  public JobSpec withMemory(double megabytes) {
    SortedMap<String, Double> asked = new TreeMap<>(resources.amounts());
    asked.put(Resources.MEMORY_MB, megabytes);
    return with(command, array, entries, env, beginMillis, new Resources(asked), origin);
  }

  /** Returns a copy that runs only on nodes that see this directory; null lifts the restriction. */
  public JobSpec withOrigin(DirectoryOrigin newOrigin) {
    return with(command, array, entries, env, beginMillis, resources, newOrigin);
  }

  private JobSpec with(
      List<String> newCommand,
      ArraySpec newArray,
      Blob newEntries,
      Blob newEnv,
      long newBegin,
      Resources newResources,
      DirectoryOrigin newOrigin) {
    return new JobSpec(
        kind,
        name,
        user,
        newCommand,
        cwd,
        newResources,
        priority,
        newArray,
        newEntries,
        newEnv,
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
        newBegin,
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
        newOrigin);
  }

  /** Whether it starts at once, whatever the load. */
  public boolean startsNow() {
    return attached != null && attached.now();
  }

  /** How it moves in fact: what is attached only with its streams, and so as a whole. */
  public MoveMode movesBy() {
    return attached == null || move == MoveMode.LIVE ? move : MoveMode.NEVER;
  }

  /** Whether it knows nothing of moves, and is moved all the same. */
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

  /** Whether what a lost host ran is run again. */
  public boolean restartsWhenLost() {
    return nodeLoss == NodeLoss.RESTART;
  }
}
