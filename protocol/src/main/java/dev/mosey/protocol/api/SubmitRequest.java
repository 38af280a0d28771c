package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.protocol.job.Attached;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.SlurmSpec;
import java.util.List;
import java.util.Map;

/**
 * The body of a submit request. Field names match those of {@link JobView}. Only {@code command}
 * (or {@code jar} with {@code class_name}) is required. Blobs must be uploaded beforehand.
 *
 * @param command the program and its arguments
 * @param kind {@code command} or {@code java}; defaults to {@code java} if a jar is given
 * @param name the job's name, at most 200 characters
 * @param user the submitter; defaults to the owner of the key
 * @param priority from 0 to 1000000, where lower values run first; default 50
 * @param resources the resources per task, by name; one core by default
 * @param array {@code FIRST-LAST[:STEP][%MAX]}, or a list such as {@code 1,5,7-9}
 * @param entries one input line per task ({@code --each-line})
 * @param env the environment, which is stored once per job and never listed
 * @param cwd the absolute working directory
 * @param stdin the content of standard input
 * @param stdoutFile the absolute path on the home to which stdout is copied when the task finishes
 * @param stderrFile the equivalent path for stderr
 * @param timeLimitSeconds the run time limit; 0 or absent for none
 * @param graceSeconds the delay between SIGTERM and SIGKILL; default 30
 * @param leaseSeconds the lease duration; defaults to 10 for jobs that resume cheaply, otherwise
 *     600
 * @param retries the maximum number of retries of a failed task
 * @param move the migration mode: {@code auto}, {@code never}, {@code restart}, {@code checkpoint}
 *     or {@code live}
 * @param nodeLoss the action when a host is lost: {@code restart} or {@code fail}
 * @param lock true to prevent the balancer from migrating the tasks
 * @param on the only nodes on which the job may run
 * @param not the nodes on which the job must not run
 * @param after the ids of jobs that must succeed first
 * @param afterAny the ids of jobs that must finish first, with any outcome
 * @param afterEach the id of an array whose corresponding task must succeed first
 * @param begin the earliest start time, in ISO-8601 or as {@code +SECONDS}
 * @param hold true to hold the job until it is released
 * @param jar the jar of a Java program
 * @param className the Java program's class
 * @param checkpointSeconds the interval between periodic checkpoints; by default, none for a
 *     command and adaptive for a Java program
 * @param where the labels that a host must have
 * @param script the content of a script to run; {@code command} then holds its base name and
 *     arguments
 * @param idleLimitSeconds terminates a task after this long without CPU use or output; absent for
 *     no limit
 * @param in an archive of input files, which is unpacked into the task's private directory
 * @param out the patterns of the result files to copy back from that directory
 * @param requireOut true to fail the task if one of those patterns matches nothing
 * @param notice a command line or webhook URL to invoke when the job finishes; {@code notify} in
 *     JSON
 * @param commands a separate command for each task, instead of {@code command} and {@code entries}
 * @param template the command that lists show for {@code commands}; defaults to the first
 * @param slurm the Slurm compatibility settings of a job written for Slurm
 * @param retryMemory the factor by which the memory request grows on each retry
 * @param collect true if the client will fetch the results, so that the job does not fail if the
 *     home lacks its directory
 * @param files "export": hosts that do not share {@code cwd} mount it; "shared": run only on nodes
 *     that see the submitter's {@code cwd}; {@code local}: any directory with that path will do;
 *     absent: decided by the path and the node's setting
 * @param cwdId the {@link dev.mosey.protocol.job.DirectoryId} of {@code cwd} as the submitter sees
 *     it
 * @param cwdMarker a {@link dev.mosey.protocol.job.DirectoryMarker} that the submitter has created
 *     in {@code cwd} after a {@code marker_needed} response; empty if none could be created
 * @param usesDirectory for a job with {@code in} or {@code out}: a directory that it changes into,
 *     which is then checked like the {@code cwd} of other jobs
 * @param exports absolute paths that the job sees on every host, in addition to the home directory
 * @param afterNotOk the ids of jobs that must fail first
 * @param afterStart the ids of jobs that must start first
 * @param singleton true to wait for the user's earlier jobs with the same name
 * @param exclusive true to give each task a whole node, of at least the requested size
 * @param whereAny groups of labels; a host must have at least one label of each group
 * @param gpuType the type of the requested GPUs
 * @param placeholders false to keep <code>{}</code> from being replaced by the array index; the
 *     default is true, except for Slurm jobs
 * @param taskEnv environment variables in whose values placeholders are replaced for each task
 * @param values each task's values for GNU parallel's placeholders, instead of {@code entries}
 * @param filesHome for a submitter inside a job: the node whose files that job has mounted. That
 *     node interprets all paths and becomes the new job's home.
 * @param options all further options
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record SubmitRequest(
    List<String> command,
    String kind,
    String name,
    String user,
    Integer priority,
    Map<String, Double> resources,
    String array,
    List<String> entries,
    Map<String, String> env,
    String cwd,
    Blob stdin,
    String stdoutFile,
    String stderrFile,
    Double timeLimitSeconds,
    Double graceSeconds,
    Double leaseSeconds,
    Integer retries,
    String move,
    String nodeLoss,
    Boolean lock,
    List<String> on,
    List<String> not,
    List<String> after,
    List<String> afterAny,
    String afterEach,
    String begin,
    Boolean hold,
    Blob jar,
    String className,
    Double checkpointSeconds,
    Attached attached,
    List<String> where,
    Blob script,
    Double idleLimitSeconds,
    Blob in,
    List<String> out,
    @JsonProperty("notify") String notice,
    Boolean requireOut,
    List<List<String>> commands,
    List<String> template,
    SlurmSpec slurm,
    Double retryMemory,
    Boolean collect,
    String files,
    String cwdId,
    String cwdMarker,
    String usesDirectory,
    List<String> exports,
    List<String> afterNotOk,
    List<String> afterStart,
    Boolean singleton,
    Boolean exclusive,
    List<List<String>> whereAny,
    String gpuType,
    Boolean placeholders,
    Map<String, String> taskEnv,
    List<List<String>> values,
    String filesHome,
    JobOptions options) {
  /** Replaces absent options with an empty group. */
  public SubmitRequest {
    options = options == null ? JobOptions.NONE : options;
  }

  /** Creates an instance without {@link JobOptions}. */
  public SubmitRequest(
      List<String> command,
      String kind,
      String name,
      String user,
      Integer priority,
      Map<String, Double> resources,
      String array,
      List<String> entries,
      Map<String, String> env,
      String cwd,
      Blob stdin,
      String stdoutFile,
      String stderrFile,
      Double timeLimitSeconds,
      Double graceSeconds,
      Double leaseSeconds,
      Integer retries,
      String move,
      String nodeLoss,
      Boolean lock,
      List<String> on,
      List<String> not,
      List<String> after,
      List<String> afterAny,
      String afterEach,
      String begin,
      Boolean hold,
      Blob jar,
      String className,
      Double checkpointSeconds,
      Attached attached,
      List<String> where,
      Blob script,
      Double idleLimitSeconds,
      Blob in,
      List<String> out,
      String notice,
      Boolean requireOut,
      List<List<String>> commands,
      List<String> template,
      SlurmSpec slurm,
      Double retryMemory,
      Boolean collect,
      String files,
      String cwdId,
      String cwdMarker,
      String usesDirectory,
      List<String> exports,
      List<String> afterNotOk,
      List<String> afterStart,
      Boolean singleton,
      Boolean exclusive,
      List<List<String>> whereAny,
      String gpuType,
      Boolean placeholders,
      Map<String, String> taskEnv,
      List<List<String>> values,
      String filesHome) {
    this(
        command,
        kind,
        name,
        user,
        priority,
        resources,
        array,
        entries,
        env,
        cwd,
        stdin,
        stdoutFile,
        stderrFile,
        timeLimitSeconds,
        graceSeconds,
        leaseSeconds,
        retries,
        move,
        nodeLoss,
        lock,
        on,
        not,
        after,
        afterAny,
        afterEach,
        begin,
        hold,
        jar,
        className,
        checkpointSeconds,
        attached,
        where,
        script,
        idleLimitSeconds,
        in,
        out,
        notice,
        requireOut,
        commands,
        template,
        slurm,
        retryMemory,
        collect,
        files,
        cwdId,
        cwdMarker,
        usesDirectory,
        exports,
        afterNotOk,
        afterStart,
        singleton,
        exclusive,
        whereAny,
        gpuType,
        placeholders,
        taskEnv,
        values,
        filesHome,
        JobOptions.NONE);
  }

  /** Creates a request that leaves the directory check to the node's defaults. */
  public SubmitRequest(
      List<String> command,
      String kind,
      String name,
      String user,
      Integer priority,
      Map<String, Double> resources,
      String array,
      List<String> entries,
      Map<String, String> env,
      String cwd,
      Blob stdin,
      String stdoutFile,
      String stderrFile,
      Double timeLimitSeconds,
      Double graceSeconds,
      Double leaseSeconds,
      Integer retries,
      String move,
      String nodeLoss,
      Boolean lock,
      List<String> on,
      List<String> not,
      List<String> after,
      List<String> afterAny,
      String afterEach,
      String begin,
      Boolean hold,
      Blob jar,
      String className,
      Double checkpointSeconds,
      Attached attached,
      List<String> where,
      Blob script,
      Double idleLimitSeconds,
      Blob in,
      List<String> out,
      String notice,
      Boolean requireOut,
      List<List<String>> commands,
      List<String> template,
      SlurmSpec slurm,
      Double retryMemory,
      Boolean collect) {
    this(
        command,
        kind,
        name,
        user,
        priority,
        resources,
        array,
        entries,
        env,
        cwd,
        stdin,
        stdoutFile,
        stderrFile,
        timeLimitSeconds,
        graceSeconds,
        leaseSeconds,
        retries,
        move,
        nodeLoss,
        lock,
        on,
        not,
        after,
        afterAny,
        afterEach,
        begin,
        hold,
        jar,
        className,
        checkpointSeconds,
        attached,
        where,
        script,
        idleLimitSeconds,
        in,
        out,
        notice,
        requireOut,
        commands,
        template,
        slurm,
        retryMemory,
        collect,
        /* files= */ null,
        /* cwdId= */ null,
        /* cwdMarker= */ null,
        /* usesDirectory= */ null,
        /* exports= */ null,
        /* afterNotOk= */ null,
        /* afterStart= */ null,
        /* singleton= */ null,
        /* exclusive= */ null,
        /* whereAny= */ null,
        /* gpuType= */ null,
        /* placeholders= */ null,
        /* taskEnv= */ null,
        /* values= */ null,
        /* filesHome= */ null);
  }

  /**
   * Returns the number of tasks listed in {@code commands}, {@code values} or {@code entries}, or
   * -1 if all are absent.
   */
  public int listed() {
    List<?> tasks = commands != null ? commands : values != null ? values : entries;
    return tasks == null ? -1 : tasks.size();
  }

  /** Returns the command to display for the whole job, which may be empty. */
  public List<String> shown() {
    List<String> explicitCommand = command == null ? template : command;
    List<String> firstCommand =
        commands == null || commands.isEmpty() ? List.of() : commands.getFirst();
    return explicitCommand == null ? firstCommand : explicitCommand;
  }
}
