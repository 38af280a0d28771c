#!/bin/bash
# Cases for sbatch's options. See slurm-cases.sh.
# The job's shell expands the single-quoted variables.
# shellcheck disable=SC2016

# variables 'NAME...' OPTION...: prints these SLURM_ variables of a job with the options.
variables() {
  local names=${1// /|}
  shift
  echo "$*: $(batch "$@" --wrap env | grep -E "^SLURM_($names)=" | sort | xargs)"
}

# held FORMAT ARG...: prints the squeue fields of a held job, or that it was rejected.
held() {
  local format=$1 id
  shift
  if id=$(sbatch --parsable -H "$@"); then
    echo "$*: $(squeue -h -j "$id" -o "$format")"
  else
    echo "$*: rejected"
  fi
}

script() {
  printf '%s\n' '#!/bin/bash' "$@" >job.sh
}

# Compares every variable, including those that must be unset. docs/users/for-slurm-users.md lists the
# known differences.
case_whole_environment() {
  local options known='CONF|WORKING_CLUSTER|NODE_ALIASES|PRIO_PROCESS|TASK_PID|TOPOLOGY_ADDR.*'
  for options in '' -c2 -N1 -n1 '-n2 -c2' --ntasks-per-node=2 '--mem=1G -t10 -Jname' --exclusive -a3; do
    echo "options: $options"
    # shellcheck disable=SC2086
    batch $options --wrap env | grep ^SLURM | grep -Ev "^SLURM_($known)=" |
      sed -E 's/(JOB_?ID|NODELIST|SUBMIT_DIR)=.+/\1=set/' | sort
  done
  salloc -c2 env | grep -E '^SLURM_(JOB_NAME|NTASKS|NPROCS|PROCID|LOCALID|NODEID|GTIDS)='
}

case_cores_and_tasks() {
  local cores='CPUS_ON_NODE JOB_CPUS_PER_NODE CPUS_PER_TASK TASKS_PER_NODE NNODES'
  variables "$cores NTASKS" -n 4
  variables "$cores NTASKS NTASKS_PER_NODE" --tasks-per-node=2 -c 2
  variables "$cores NTASKS" -N 2 -n 1
  variables "$cores NTASKS OVERCOMMIT" -O -n 8
  variables "$cores" --mincpus=3
  variables "$cores" --exclusive
  variables "$cores" --exclusive -c 2
}

case_job_variables() {
  variables 'MEM_PER_CPU' --mem-per-cpu=100 -c 2
  variables 'MEM_PER_NODE MEM_PER_CPU' --mem=1G
  variables 'JOB_(ACCOUNT|NAME|USER|UID|GID|PARTITION|DEPENDENCY) SUBMIT_HOST' -A lab -d singleton
  SLURM_TMPDIR=/scratch variables TMPDIR --export=NONE
}

case_precedence() {
  script '#SBATCH -J script -t 5 --mem=100' true
  held '%j %l %m' job.sh
  SBATCH_JOB_NAME=variable SBATCH_TIMELIMIT=7 held '%j %l' job.sh
  SBATCH_JOB_NAME=variable held '%j %m' -J line --mem=50 job.sh
}

case_directive_syntax() {
  script '#SBATCH -t 5#comment' '#SBATCH--comment="a #b"' '##SBATCH -c 3' ' #SBATCH -c 4' \
    '#SBATCH --job=a\#b --mail-user=<you>@lab.example' true '#SBATCH -c 2'
  held '%l|%k|%C|%j' job.sh
}

case_times() {
  local value
  for value in 90 2:00 1:30:00 2-3 2-3:04 -1 0 INFINITE 1:2:3:4 soon; do
    held %l -t "$value" --wrap true
  done
  for value in tomorrow midnight teatime 2037-01-20T12:34 01/20/37 25:00; do
    echo "$value: $(id=$(sbatch --parsable -b "$value" --wrap true) && squeue -h -j "$id" -o '%S %r')"
  done
}

case_invalid_values() {
  local option
  for option in --open-mode= --mem=much -c0 -nx -Nx --array=5-1 --signal=USR3 -dafterok: \
    -dsometime:1 --hold=1 --me=1 --exclusive=x --wait-all-nodes=1; do
    held %T "$option" --wrap true
  done
}

case_array_variables() {
  local indices
  for indices in 5 7,3 0-6:3%1 '[1-2]' 1-2,2-3 08-09; do
    sbatch -Q -a "$indices" -o task-%a.out --wrap 'env | grep ^SLURM_ARRAY_TASK | sort | xargs'
    await is_idle
    grep -H . task-*.out
    rm task-*.out
  done
}

case_export() {
  local list
  for list in ALL NONE A ALL,B=new C=3,B; do
    A=1 B=2 batch --export="$list" --wrap 'echo "${A-unset} ${B-unset} ${C-unset}"'
  done
  printf 'B=x y\0' >exported
  A=1 batch --export-file=exported --wrap 'echo "${A-unset} $B"'
}

case_files_are_relative_to_chdir() {
  mkdir sub
  echo outer >in
  echo inner >sub/in
  echo earlier >sub/out
  sbatch -Q -D sub -i in -o out -e err --open-mode=append --wrap 'cat; basename "$PWD" >&2'
  await is_idle
  cat sub/out sub/err
}

case_dependencies() {
  local array
  array=$(sbatch --parsable -H -a 0-1 --wrap 'exit $SLURM_ARRAY_TASK_ID')
  after() {
    sbatch -Q --kill-on-invalid-dep=yes -d "$2" --wrap "touch ran-$1"
  }
  after ok-0 "afterok:${array}_0"
  after ok-1 "afterok:${array}_1"
  after notok-0 "afternotok:${array}_0"
  after notok-1 "afternotok:${array}_1"
  after notok-all "afternotok:$array"
  after untyped "afterok:${array}_0,$array"
  after started "after:$array"
  scontrol release "$array"
  await is_idle
  ls ran-*
}

case_singleton_and_exclusive_jobs_do_not_overlap() {
  local option number
  for option in -dsingleton --exclusive; do
    for number in 1 2 3; do
      # sleeps because overlapping jobs need time to meet
      sbatch -Q -J one "$option" --wrap "echo start $number >>log; sleep 0.5; echo end $number >>log"
    done
    await is_idle
  done
  xargs <log
}
