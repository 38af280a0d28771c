# shellcheck shell=bash
# Cases for scancel, squeue, sinfo and scontrol. Each must print the same under Slurm and Mosey.

# Replaces the job number $1, the node and the partition with fixed text.
mask_names() {
  sed "s/$1/ID/g; s/\b$NODE\b/NODE/g; s/\b$PARTITION\b/PARTITION/g"
}

has_running_tasks() {
  [ "$(squeue -h -j "$1" -o %t | grep -cx R)" = "$2" ]
}

has_reason() {
  squeue -h -j "$1" -o %r | grep -qx "$2"
}

# Prints the ID of an array with two running and four pending tasks.
start_throttled_array() {
  local id
  id=$(sbatch --parsable -a 1-6%2 --wrap 'tail -f /dev/null')
  await has_running_tasks "$id" 2
  echo "$id"
}

held_job() {
  sbatch --parsable --hold "$@" --wrap true
}

case_scancel_pending_tasks() {
  local id
  id=$(start_throttled_array)
  scancel --state=PENDING "$id"
  squeue -h -r -S i -j "$id" -o '%K %t'
}

case_scancel_running_tasks() {
  local id
  id=$(start_throttled_array)
  scancel -t R -u "$(id -un)"
  await in_state "${id}_3" RUNNING
  await in_state "${id}_4" RUNNING
  squeue -h -r -S i -t PD,R -j "$id" -o '%K %t'
}

case_scancel_by_node() {
  local id
  id=$(sbatch --parsable -J running --wrap 'tail -f /dev/null')
  held_job -J held >/dev/null
  await in_state "$id" RUNNING
  scancel -w "$NODE"
  await in_state "$id" CANCELLED
  squeue -h -o %j
}

case_scancel_filters_with_ids() {
  local first second
  first=$(held_job -J first -A one)
  second=$(held_job -J second -A two)
  scancel -n other "$first" "$second"
  scancel -t RUNNING "$first" "$second"
  echo n | scancel -i "$first" | mask_names "$first"
  squeue -h -S j -o %j
  scancel -A two "$first" "$second"
  squeue -h -o %j
}

case_scancel_task_ranges() {
  local id
  id=$(held_job -a 1-9)
  scancel "${id}_[2-4,7]" "${id}_9"
  squeue -h -j "$id" -o %i | mask_names "$id"
}

# Runs a script with a child and a step, signals it with the given options, and lists the receivers.
list_signal_receivers() {
  local id
  cat >listen <<'END'
trap 'touch "got-$1"' USR1
touch "ready-$1"
# sleeps because the shell runs traps only between commands
until [ -e stop ]; do sleep 0.1; done
END
  id=$(sbatch --parsable --wrap 'bash listen child & srun bash listen step &
    set -- script; . ./listen; wait')
  await test -e ready-script -a -e ready-child -a -e ready-step
  scancel "$@" -s USR1 "$id"
  await compgen -G 'got-*' >/dev/null
  touch stop
  await finished "$id"
  echo got-*
}

case_scancel_signals_steps() {
  list_signal_receivers --ctld
}

case_scancel_signals_script() {
  list_signal_receivers --batch
}

case_scancel_one_step() {
  local id
  id=$(sbatch --parsable --wrap "srun sh -c 'touch ready; tail -f /dev/null'; echo \$? >status")
  await test -e ready
  scancel "$id.0"
  await finished "$id"
  cat status
}

case_squeue_arrays() {
  local id
  id=$(start_throttled_array)
  await has_reason "$id" JobArrayTaskLimit
  {
    squeue -h -S t,i -o '%i %F %K %T %R'
    squeue -h -r -t PD -o %i
    squeue -h -j "${id}_4,${id}_5" -o %i
    squeue -h -S -i -w "$NODE" -o %i
  } | mask_names "$id"
}

case_squeue_formats() {
  local id
  id=$(held_job -J longjobname -t 90 -c 2 -A lab --comment 'a b' -o "$PWD/out")
  {
    squeue | sed -n 1p
    squeue -l | sed -n 2p
    squeue --start | sed -n 1p
    squeue -o %all | sed -n 1p
    squeue -o '"%i","%j"'
    squeue -o '%5j|%.14j|%a|%k|%l|%L|%M|%C|%c|%D|%S|%e|%N|%B|%E|%f|%U|%g|%20R'
    squeue -O 'name,state:.10|,numtasks:|,cpus-per-task:3,stdout:'
    SQUEUE_FORMAT='%j %t' squeue
  } | sed "s,$PWD,DIR," | mask_names "$id"
}

case_squeue_reasons() {
  local first second
  first=$(sbatch --parsable -J first -b 2099-01-01T12:00 -t 1-0 --wrap true)
  second=$(sbatch --parsable -J second -d "afterok:$first" --wrap true)
  await has_reason "$first" BeginTime
  await has_reason "$second" Dependency
  squeue -S j -o '%j %r %E %S %e' | mask_names "$first"
}

case_squeue_errors() {
  local option
  for option in -truning -j12345 -j12345,12346 -jabc -wnosuchnode; do
    squeue -h "$option"
    echo "$option: $?"
  done
}

case_sinfo_formats() {
  local option id
  for option in -a -s -N -R -o%all; do
    sinfo "$option" | sed -n 1p
  done
  sinfo -l | sed -n 2p
  sinfo -N -l | sed -n 2p
  id=$(sbatch --parsable -c 4 --wrap 'tail -f /dev/null')
  await sh -c 'sinfo -h -o %t | grep -qx alloc'
  {
    sinfo -p "$PARTITION" -o '%P %a %l %D %t %T %c %C %A %F %N'
    sinfo -p "$PARTITION" -O cpus,statelong:.12
    sinfo -p "$PARTITION" -d -o '%P %D %t %N'
  } | mask_names "$id"
}

case_scontrol_show_job() {
  local id
  id=$(held_job -J shown -t 5 --comment note -o 'out-%j')
  scontrol show job "$id" | sed 's/=[^ ]*//g'
  scontrol show job "$id" | grep -E 'Id=|JobState|Requeue|RunTime|StartTime|Std' |
    sed "s,$PWD,DIR," | mask_names "$id"
  scontrol show hostlist n3,n1,n2,a,b09,b10
}

case_scontrol_update() {
  local first id
  first=$(held_job)
  id=$(sbatch --parsable -b now+1hour -t 5 -d "afterok:$first" --wrap true)
  scontrol update JobId="$id" Name=renamed Comment=changed TimeLimit=1:00:00 NumCPUs=2
  scontrol update JobId="$id" TimeLimit+=30
  squeue -h -j "$id" -o '%j %k %l %C'
  scontrol update JobId="$id" Dependency= StartTime=now
  await finished "$id"
  squeue -h -t all -j "$id" -o %T
}

case_scontrol_update_throttle() {
  local id
  id=$(start_throttled_array)
  scontrol update JobId="$id" ArrayTaskThrottle=3
  await has_running_tasks "$id" 3
  squeue -h -t PD -j "$id" -o %K
}
