package dev.mosey.tools.slurm.step;

import dev.mosey.protocol.job.ByteText;
import dev.mosey.tools.output.Table;

/**
 * The reply to {@code mosd-step}: NUL-terminated {@code key=value} strings, the last of which is
 * {@code end=}. Flags are 0 or 1, and absent numbers are 0.
 *
 * <pre>
 *   print, message, exit             text for stdout, a line for stderr, and a status to exit with
 *   command, directory               the index of the program among the arguments; where it runs
 *   tasks, gpus_per_task             the number of tasks, and the GPUs that each sees (0: all)
 *   cpus, memory_mb, gpus            the resources to reserve, unless overlap is set
 *   job_cpus, job_memory_mb, job_gpus
 *   node                             in a multi-node job: NAME CPUS MB GPUS TASKS-MAX REQUIRED
 *   nodes, task_cpus, task_...       the step's number of nodes; further resources for each task
 *   set_tasks_per_node, exact        whether to set SLURM_TASKS_PER_NODE, and SLURM_CPUS_ON_NODE
 *   queue_seconds, limit_seconds     the longest time to wait for resources, and to run
 *   straggler_seconds                the time that tasks may run after the first has exited
 *   input, output, error             file patterns in which only %s, %t and %% remain
 *   input_task, output_task, ...     the only task that is connected to the stream
 *   clear_environment, keep, set     keeps only variables with these prefixes, and sets others
 *   mpi, pmix                        whether to serve MPI, and to warn if PMIx is missing
 *   plane, rank_shares               the ranks per node and turn; or each rank's node in the step
 *   program, word                    a line of --multi-prog: its ranks, then each of its words
 *   SRUN_FILE_...                    a file to read, as the only field; see {@link StepFiles}
 *   kill_on_failure, label, unbuffered, append, quiet, verbose
 * </pre>
 */
final class StepPlan {
  private final StringBuilder fields = new StringBuilder();

  /** Adds a field unless the value is null. */
  StepPlan put(String key, Object value) {
    if (value != null) {
      fields.append(key).append('=').append(value).append('\0');
    }
    return this;
  }

  StepPlan flag(String key, boolean isSet) {
    return put(key, isSet ? 1 : 0);
  }

  StepPlan set(String variable, Object value) {
    return value == null ? this : put("set", variable + "=" + value);
  }

  StepPlan note(String text) {
    return text == null ? this : put("message", Table.printable("srun: " + text));
  }

  byte[] toBytes() {
    return ByteText.bytes(fields + "end=\0");
  }
}
