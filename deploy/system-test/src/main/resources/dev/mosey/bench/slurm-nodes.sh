#!/bin/bash
# Cases for multi-node jobs on alpha, beta and gamma. Each must print the same with Slurm and with Mosey.
# shellcheck disable=SC2016 # Variables in single quotes are for the job's shell.

# Runs the script on stdin as a job with these sbatch options, and prints its stdout.
wide_job() {
  { echo '#!/bin/bash'; cat; } >job.sh
  sbatch -Q --wait -o job.out -e job.err "$@" job.sh
  cat job.out
}

case_job_variables() {
  local options
  for options in -N3 '-N3 --ntasks-per-node=2 -c2' -n12 '-N3 --exclusive' '-n6 --ntasks-per-node=2 --mem=100'; do
    # shellcheck disable=SC2086 # The options are separate words.
    wide_job $options <<'END'
env | grep -E '^SLURM_(JOB_NODELIST|NODELIST|JOB_NUM_NODES|NNODES|CPUS_ON_NODE|TASKS_PER_NODE|JOB_CPUS_PER_NODE|NTASKS|NPROCS|NTASKS_PER_NODE|CPUS_PER_TASK|NODEID|MEM_PER_NODE)=' | sort | xargs
scontrol show hostnames | xargs
squeue -h -j $SLURM_JOB_ID -o '%D %C %N'
END
  done
}

case_task_variables() {
  wide_job -N3 --ntasks-per-node=2 <<'END'
show='env | grep -E "^SLURM(D_NODENAME|_(PROCID|LOCALID|NODEID|GTIDS|NTASKS|NNODES|JOB_NUM_NODES|JOB_NODELIST|TASKS_PER_NODE|STEP_(NODELIST|NUM_.*|TASKS_PER_NODE)))=" | sort | xargs'
for options in '' '-N1 -n1 -w gamma' '-N2 -n4 -r1' '-n3 --ntasks-per-node=1' '-N2 -n2 -x alpha'; do
  echo "srun $options"
  srun -l $options sh -c "$show" | sort
done
END
}

case_streams_and_status() {
  wide_job -N3 <<'END'
echo data | srun -l cat | sort
echo data | srun -l -i 2 cat
srun -o 'out-%n-%t' printenv SLURMD_NODENAME; grep . out-*
srun -o ranks printenv SLURM_PROCID; sort ranks
srun sh -c 'exit $((SLURM_PROCID * 2))'; echo $?
srun -N4 true || echo refused
srun -w other true || echo refused
END
}

case_parallel_steps_use_all_nodes() {
  wide_job -N3 <<'END'
for i in 1 2 3; do
  # sleeps because the steps must overlap
  srun -N1 -n1 sh -c 'echo $SLURMD_NODENAME; sleep 2' &
done | sort
END
}
