#!/bin/bash
# Usage: slurm-cases.sh FILE CASE
# Runs the function CASE of FILE in the current directory, with the Slurm commands on the PATH.
# The nodes, of which $NODE is the first, have four CPUs, in the partition $PARTITION. A case must print
# the same under Slurm and Mosey, so it prints no job IDs or times. Stderr is not compared.

# await COMMAND...: polls until the command succeeds, and aborts the case after two minutes.
await() {
  local deadline=$((SECONDS + 120))
  until "$@"; do
    if ((SECONDS > deadline)); then
      echo "timed out waiting for: $*"
      exit 1
    fi
    # sleeps because Slurm's commands cannot wait for a change
    sleep 0.2
  done
}

in_state() {
  squeue -h -t all -j "$1" -o '%T %t' | grep -qw "$2"
}

finished() {
  [ -z "$(squeue -h -j "$1")" ]
}

is_idle() {
  [ -z "$(squeue -h)" ]
}

# batch ARG...: submits a job, waits for it and prints its output.
batch() {
  local id
  id=$(sbatch --parsable -o "$PWD/batch-%A.out" "$@") || return
  await finished "$id"
  cat "batch-$id.out"
}

# shellcheck source=/dev/null
. "$1"
trap 'scancel -u "$(id -un)" >&2; await is_idle' EXIT
# Only a timeout fails the case; its last command may fail.
"$2" || true
