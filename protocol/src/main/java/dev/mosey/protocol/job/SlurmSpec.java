package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * The compatibility settings of a job written for Slurm. Such a job gets the {@code SLURM_...}
 * variables, and output files that are named by sbatch patterns and written while it runs. Without
 * a separate file, stderr goes to the stdout file.
 *
 * @param signal the signal to send before the time limit, or null
 * @param signalSeconds how long before the limit to send it, or null
 * @param batch true to signal the batch script itself, rather than the steps that it starts with
 *     srun
 * @param append true to append to existing output files, rather than truncate them
 * @param partition the partition exactly as the user gave it, or null
 * @param account the account, which is only recorded, or null
 * @param qos the quality of service, which is only recorded, or null
 * @param comment the user's comment, or null
 * @param wckey the workload characterization key, which is only recorded, or null
 * @param reservation the reservation, which is only recorded, or null
 * @param ntasks the number of Slurm tasks, or null if the user did not request one
 * @param cpusPerTask the cores per Slurm task, or null if the user did not request a number
 * @param constraint the constraint exactly as the user gave it, or null
 * @param nice the priority adjustment, or null
 * @param script the absolute path of the batch script at submission, or null
 * @param input the absolute path of the file that was copied as stdin, or null
 * @param memPerCpuMb the memory per core from which an update recomputes the request; 0 if an
 *     update has replaced it, or null
 * @param memPerGpuMb likewise per GPU
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record SlurmSpec(
    Integer signal,
    Integer signalSeconds,
    Boolean batch,
    Boolean append,
    String partition,
    String account,
    String qos,
    String comment,
    String wckey,
    String reservation,
    Integer ntasks,
    Integer cpusPerTask,
    String constraint,
    Integer nice,
    String script,
    String input,
    Long memPerCpuMb,
    Long memPerGpuMb) {
  /** The maximum length of each recorded text, because listings carry these settings. */
  public static final int TEXT_LENGTH_MAX = 1024;

  /** Checks the memory sizes and the lengths of the recorded texts. */
  public SlurmSpec {
    for (Long megabytes : new Long[] {memPerCpuMb, memPerGpuMb}) {
      if (megabytes != null && megabytes < 0) {
        throw new IllegalArgumentException("the memory per core or GPU must not be negative");
      }
    }
    for (String text : new String[] {account, qos, comment, wckey, reservation, constraint}) {
      if (text != null && text.length() > TEXT_LENGTH_MAX) {
        throw new IllegalArgumentException(
            "each text in slurm must be at most " + TEXT_LENGTH_MAX + " characters long");
      }
    }
  }

  /** Creates settings without the values that are only recorded. */
  public SlurmSpec(
      Integer signal, Integer signalSeconds, Boolean batch, Boolean append, String partition) {
    this(
        signal,
        signalSeconds,
        batch,
        append,
        partition,
        null,
        null,
        null,
        null,
        null,
        null,
        null,
        null,
        null,
        null,
        null,
        null,
        null);
  }
}
