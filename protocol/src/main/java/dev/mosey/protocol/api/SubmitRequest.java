package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.protocol.job.Attached;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.SlurmSpec;
import java.util.List;
import java.util.Map;

/**
 * What a tool sends to submit: the same names as in {@link JobView}. Everything but {@code command}
 * (or {@code jar} with {@code class_name}) may be absent.
 *
 * @param command program and arguments
 * @param kind {@code command} or {@code java}; absent: java when a jar is given
 * @param name at most 200 characters
 * @param user label of the submitter; absent: the owner of the key
 * @param priority 0 to 1000000, lower = sooner; 50 when absent
 * @param resources by name; cores 1 when absent
 * @param array {@code FIRST-LAST[:STEP][%MAX]}, or a list like {@code 1,5,7-9}
 * @param entries one line per task ({@code --each-line})
 * @param env environment, kept once per job and never listed
 * @param cwd absolute working directory
 * @param stdin content of standard input, uploaded before
 * @param stdoutFile absolute path at the home to which standard output is copied at the end
 * @param stderrFile the same for standard error
 * @param timeLimitSeconds 0 or absent = none
 * @param graceSeconds between SIGTERM and SIGKILL; 30 when absent
 * @param leaseSeconds absent: 10 for what resumes cheaply, 600 for the rest
 * @param retries how often a failing task is run again
 * @param move {@code auto never restart checkpoint live}
 * @param nodeLoss {@code restart} or {@code fail}
 * @param lock leave it where it is
 * @param on only on these nodes
 * @param not never on these nodes
 * @param after ids on which it waits until they have ended well
 * @param afterAny ids on which it waits until they have ended
 * @param afterEach id of an array, element by element
 * @param begin not before: ISO-8601, or {@code +SECONDS}
 * @param hold wait until released
 * @param jar the program's jar, uploaded before
 * @param className the program's class
 * @param checkpointSeconds how often it is to be checkpointed while it runs; absent = a command not
 *     at all, a java program as often as it pays
 * @param where only on nodes that bear all these labels
 * @param script content of a script, uploaded before; {@code command} is then its name, without a
 *     directory, and its arguments
 * @param idleLimitSeconds ended when it has neither computed nor written for so long; absent =
 *     never
 * @param in image of the files that it finds in a directory of its own, uploaded before
 * @param out patterns of the files that are brought back from there
 * @param requireOut whether it has failed when one of these names nothing
 * @param notice {@code notify} in JSON: a command line, or an http(s) address, that is told when
 *     all of it has ended
 * @param commands in place of {@code command} and {@code entries}: a program with its arguments for
 *     each task
 * @param template how these are shown in lists; absent: as the first
 * @param slurm that it was written for Slurm
 * @param retryMemory so many times as much memory it asks for each time it is run again
 * @param collect somebody comes for its results where its directory is not at its home: that is no
 *     failure
 * @param files "export": hosts that do not share {@code cwd} mount it; {@code shared}: run only on
 *     nodes that see the submitter's {@code cwd}; {@code local}: any directory with that path will
 *     do; absent: decided by the path and the node's setting
 * @param cwdId the {@link dev.mosey.protocol.job.DirectoryId} of {@code cwd} as the submitter sees
 *     it
 * @param cwdMarker a {@link dev.mosey.protocol.job.DirectoryMarker} that the submitter has created
 *     in {@code cwd} after the answer {@code marker_needed}; empty if none could be created
 * @param usesDirectory for a job with {@code in} or {@code out}: a directory that it changes into,
 *     which is then checked like the {@code cwd} of other jobs
 * @param exports absolute paths that the job sees on every host, in addition to the home directory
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
    List<String> exports) {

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
        null,
        null,
        null,
        null,
        null);
  }

  /** How many tasks these make; -1: as many as the array says, or one. */
  public int listed() {
    return commands != null ? commands.size() : entries != null ? entries.size() : -1;
  }

  /** The command that stands for all of its tasks; may be empty. */
  public List<String> shown() {
    List<String> given = command == null ? template : command;
    List<String> first = commands == null || commands.isEmpty() ? List.of() : commands.getFirst();
    return given == null ? first : given;
  }
}
