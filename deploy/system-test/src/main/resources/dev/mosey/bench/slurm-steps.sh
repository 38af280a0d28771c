#!/bin/bash
# Cases for srun and salloc. Each must print the same with Slurm and with Mosey.
# shellcheck disable=SC2016 # Variables in single quotes are for the job's shell.

# Runs the script on stdin as a job with these sbatch options, and prints its stdout.
step_job() {
  { echo '#!/bin/bash'; cat; } >job.sh
  sbatch -Q --wait -o job.out -e job.err "$@" job.sh
  cat job.out
}

case_step_exit_status() {
  step_job -n2 <<'END'
srun -l false; echo $?
srun sh -c 'exit $((3 + SLURM_PROCID))'; echo $?
srun -n1 sh -c 'kill -TERM $$'; echo $?
srun -W 60 -n1 echo word
srun -K sh -c '[ $SLURM_PROCID = 0 ] && exit 3; exec sleep 300' || echo killed after a failure
END
}

case_step_rejections() {
  step_job -n2 <<'END'
for option in -n12 -c3 -N2 --nonsense=1 --gres=gpu:1 --mpi=other --container-image=x -wother; do
  srun $option echo started || echo "rejected $option"
done
srun -O -n5 echo overcommitted
END
}

case_step_input() {
  step_job -n2 <<'END'
echo data | srun -l cat | sort
echo data | srun -l -i 1 sh -c '[ $SLURM_PROCID = 0 ] || cat'
echo data | srun -i none cat
seq 100000 >numbers
srun wc -l <numbers
srun -i numbers cksum
END
}

case_step_output() {
  step_job -n2 -J name <<'END'
both='echo out $SLURM_PROCID; echo err $SLURM_PROCID >&2'
srun -o both.txt sh -c "$both"; sort both.txt
srun -o both.txt --open-mode=append echo more; wc -l <both.txt
srun -o 'part-%x-%s-%3t' -e 'part-e%t' sh -c "$both"; grep . part-*
srun -o 1 sh -c "$both" 2>&1 | sort
srun -o none echo hidden
srun -l sh -c "$both" 2>&1 | sort
srun -O -n11 -l echo wide | sort | head -3
END
}

case_step_environment() {
  step_job -n2 -c2 <<'END'
srun sh -c 'echo $SLURM_STEP_ID $SLURM_PROCID $SLURM_LOCALID $SLURM_NTASKS $SLURM_GTIDS' | sort
srun -n1 -c3 sh -c 'echo $SLURM_STEP_ID $SLURM_STEP_NUM_TASKS $SLURM_CPUS_PER_TASK $SLURM_CPUS_ON_NODE'
srun -n1 -E printenv SLURM_NTASKS
export A=1 B=2
for list in NONE A ALL B=4; do srun -n1 --export=$list /bin/sh -c 'echo "[$A] [$B]"'; done
srun -n1 -D / pwd
END
}

case_step_queue() {
  step_job -n2 <<'END'
for i in 1 2; do
  srun --exclusive -n1 sh -c "touch started$i; until [ -e go ]; do sleep 0.1; done" &
  until [ -e started$i ]; do sleep 0.1; done
done
srun --exclusive -n1 ls go &
srun --exclusive -n1 --immediate=1 echo started || echo busy
srun --overlap -n1 echo overlapping
touch go
wait
END
}

case_step_signals() {
  cat >task.sh <<'END'
trap 'echo "task: USR1" >>log' USR1
touch ready
while :; do sleep 0.1; done
END
  local id
  id=$(sbatch --parsable --wrap 'trap "echo script: USR1 >>log" USR1
    srun sh task.sh & wait $!
    wait $!; echo "step ended with $?" >>log')
  await test -e ready
  scancel -s USR1 "$id"
  await grep -qs task log
  scancel -b -s USR1 "$id"
  await grep -q script log
  scancel "$id.0"
  await grep -q ended log
  cat log
}

case_srun_outside_a_job() {
  echo data | srun -n2 -l cat | sort
  srun sh -c 'exit 7'
  echo $?
  srun -c2 -J name printenv SLURM_CPUS_PER_TASK SLURM_JOB_NAME SLURM_STEP_ID
  srun -o 's-%j.out' printenv SLURM_JOB_ID
  [ -e "s-$(cat s-*.out).out" ] && echo named after the job
  srun -n2 -o 'task%t' printenv SLURM_PROCID
  grep . task?
}

case_salloc() {
  salloc -n2 sh -c 'echo $SLURM_NTASKS; srun printenv SLURM_STEP_ID; srun -n1 printenv SLURM_STEP_ID; exit 4'
  echo $?
  salloc -n4 env -u SLURM_JOB_ID -u SLURM_JOBID salloc -n4 --immediate=1 echo started
  echo $?
}
