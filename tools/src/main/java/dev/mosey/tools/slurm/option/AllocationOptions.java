package dev.mosey.tools.slurm.option;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.ignored;
import static dev.mosey.tools.slurm.option.SlurmOption.optional;
import static dev.mosey.tools.slurm.option.SlurmOption.rejected;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;
import static dev.mosey.tools.slurm.option.SlurmOption.value;

import java.util.List;
import java.util.stream.Stream;

/** The options that sbatch, srun and salloc share. {@link AllocationRequest} implements them. */
public final class AllocationOptions {
  private static final List<SlurmOption> RESOURCES =
      List.of(
          value("-c, --cpus-per-task", "N", "Request N cores per task (default: 1)."),
          value(
              "-n, --ntasks",
              "N",
              "Request cores for N tasks, on the fewest nodes that can hold them."),
          value(
              "-N, --nodes",
              "MIN[-MAX]",
              "Request MIN nodes, or up to MAX if the tasks need more."),
          value(
              "--ntasks-per-node, --tasks-per-node",
              "N",
              "Request N tasks on each node; with --ntasks, at most N."),
          value("--mincpus", "N", "Request at least N cores."),
          flag("-O, --overcommit", "Let all tasks share the cores of one task."),
          optional(
                  "--exclusive",
                  "user|mcs",
                  "Request a whole node, with all its cores and GPUs. Even with 'user', your other"
                      + " jobs do not share it.")
              .overriding("oversubscribe"),
          value(
                  "--mem",
                  "SIZE",
                  "Request memory per node, in MB or with a suffix K, M, G or T. 0 sets no limit.")
              .conflictingWith("mem-per-cpu", "mem-per-gpu"),
          value("--mem-per-cpu", "SIZE", "Request memory per core.")
              .conflictingWith("mem", "mem-per-gpu"),
          value("-G, --gpus", "N|TYPE:N", "Request N GPUs."),
          value("--gpus-per-node", "N|TYPE:N", "Request N GPUs on each node."),
          value("--gpus-per-socket", "N|TYPE:N", "Request N GPUs for each of --sockets-per-node."),
          value("--gpus-per-task", "N|TYPE:N", "Request N GPUs per task."),
          value("--cpus-per-gpu", "N", "Request N cores per GPU."),
          value("--mem-per-gpu", "SIZE", "Request memory per GPU.")
              .conflictingWith("mem", "mem-per-cpu"),
          value("--ntasks-per-gpu", "N", "Request N tasks per GPU, or a GPU for every N tasks."),
          value(
              "--gres",
              "NAME[:TYPE][:N]",
              "Request named resources, e.g. gpu:a100:2. Only GPUs have types."),
          value(
              "-L, --licenses",
              "NAME[:N]",
              "Request named resources. A name that no node offers is ignored with a notice."),
          value(
              "-t, --time",
              "TIME",
              "Limit the run time: MINUTES, MM:SS, HH:MM:SS or DAYS-HH[:MM[:SS]] (default:"
                  + " unlimited)."),
          value(
              "--signal",
              "SIG[@SECONDS]",
              "Send SIG to the job's steps, SECONDS before the time limit (default: 60). Write"
                  + " B:SIG to signal a batch script instead."));

  private static final List<SlurmOption> SCHEDULING =
      List.of(
          value("-J, --job-name", "NAME", "Name the job."),
          value(
              "-p, --partition",
              "LIST",
              "Run on a node that has one of these labels. A label that no node has is ignored with"
                  + " a notice."),
          value(
              "-C, --constraint",
              "LABELS",
              "Run on a node with these labels, e.g. 'ssd&(intel|amd)'."),
          value("-w, --nodelist", "LIST", "Choose among these nodes, e.g. 'node[01-04]'.")
              .overriding("nodefile"),
          value("-F, --nodefile", "FILE", "Read --nodelist from FILE.").overriding("nodelist"),
          value("-x, --exclude", "LIST", "Do not run on these nodes."),
          value(
              "-M, --clusters, --cluster",
              "LIST",
              "Choose the cluster. Names other than 'mosey' and 'all' are ignored with a notice."),
          value(
              "-d, --dependency",
              "LIST",
              "Wait for all of these: singleton, or TYPE:ID[:ID...] where TYPE is after, afterany,"
                  + " afterok, afternotok or aftercorr."),
          value(
              "-b, --begin",
              "TIME",
              "Do not start before TIME, e.g. 22:30, tomorrow or now+1hour."),
          value(
              "--deadline",
              "TIME",
              "Reject the job if it cannot finish by TIME. This is checked only at submission."),
          value("--uid", "USER", "Run as USER, who must be you."),
          value("--gid", "GROUP", "Run with GROUP, which must be your primary group."),
          flag("-H, --hold", "Hold the job until 'scontrol release'."),
          optional(
              "--nice",
              "N",
              "Add N (default: 30) to the job's priority value of 50. Lower values start sooner."),
          value(
                  "--mail-type",
                  "LIST",
                  "Send mail when the job finishes (END, ALL) or does not succeed (FAIL). Needs the"
                      + " mail command on the job's home node.")
              .accumulating(),
          value("--mail-user", "ADDRESS", "Send the mail to ADDRESS (default: your account)."),
          value("-A, --account", "NAME", "Record an account. Scheduling is not affected."),
          value("-q, --qos", "NAME", "Record a quality of service. Scheduling is not affected."),
          value("--reservation", "NAME", "Record a reservation. Scheduling is not affected."),
          value("--wckey", "KEY", "Record a workload characterization key."),
          value("--comment", "TEXT", "Record a comment."));

  private static final List<SlurmOption> OTHERS =
      List.of(
          // These hold for every job that has one node and a core for each task.
          satisfied("--contiguous"),
          satisfied("-k, --no-kill[=]"),
          satisfied("--ntasks-per-core="),
          satisfied("--switches="),
          satisfied("--use-min-nodes"),
          // These only permit something that Mosey never does.
          satisfied("--delay-boot="),
          satisfied("-s, --oversubscribe, --share").overriding("exclusive"),
          satisfied("--time-min="),
          ignored("--acctg-freq="),
          ignored("-S, --core-spec="),
          ignored("--cores-per-socket="),
          ignored("--cpu-freq="),
          value(
              "-m, --distribution",
              "METHOD",
              "Assign ranks to nodes by block (the default), cyclic or plane=N; or arbitrary, in"
                  + " the order of --nodelist or the file in SLURM_HOSTFILE."),
          ignored("--extra="),
          ignored("-B, --extra-node-info="),
          ignored("--gpu-bind="),
          ignored("--gpu-freq="),
          ignored("--gres-flags="),
          ignored("--hint="),
          ignored("--mcs-label="),
          ignored("--mem-bind="),
          ignored("--network="),
          ignored("--ntasks-per-socket="),
          ignored("--oom-kill-step[=]"),
          ignored("--power="),
          ignored("--prefer="),
          ignored("--priority="),
          ignored("--profile="),
          ignored("--reboot"),
          ignored("--segment="),
          ignored("--sockets-per-node="),
          ignored("--spread-job"),
          ignored("--stepmgr"),
          ignored("--thread-spec="),
          ignored("--threads-per-core="),
          ignored("--tmp="),
          ignored("--tres-bind="),
          rejected("--bb=", "Mosey has no burst buffers"),
          rejected("--bbf=", "Mosey has no burst buffers"),
          rejected("--cluster-constraint=", "Mosey has no federations"),
          rejected("--container=", "the job must start the container itself"),
          rejected("--container-id=", "the job must start the container itself"),
          rejected("--container-image=", "the job must start the container itself"),
          rejected("--container-mounts=", "the job must start the container itself"),
          rejected("--resv-ports[=]", "Mosey does not reserve ports"),
          rejected("--tres-per-task=", "use --cpus-per-task and --gpus-per-task"));

  /** The options have no input variables, because their names differ between the commands. */
  public static final List<SlurmOption> ALL =
      Stream.of(RESOURCES, SCHEDULING, OTHERS).flatMap(List::stream).toList();

  private AllocationOptions() {}
}
