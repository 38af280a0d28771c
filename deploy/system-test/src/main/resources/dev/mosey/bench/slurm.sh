#!/bin/bash
# slurm.sh scripts|make|wide|wide-batch|snakemake: does work by Slurm's commands in an empty folder, and prints what came of it: the same whoever's
# commands are first on the PATH. What may differ, as numbers of jobs and names of nodes, is left out.
set -u

# Returns when nothing waits or runs any more.
all_ended() {
  # sleeps because squeue tells nobody of an end
  while [ -n "$(squeue -h)" ]; do sleep 0.1; done
}

# what NAME NUMBER FILE...: how a job ended, and what is in its files but for what Slurm itself adds to them.
what() {
  local name=$1 number=$2
  shift 2
  echo "$name: $(scontrol -o show job "$number" | sed -nE 's/.*JobState=([A-Z_]+).* ExitCode=([0-9:]+).*/\1 \2/p' | sort | uniq -c | xargs)"
  for file; do
    [ ! -e "$file" ] || sed -E "/^(slurmstepd[-:]|srun: error: |Terminated$)/d; s/$number/NUMBER/g; s/^/  /" "$file"
  done
}

scripts() {
  cat >hello.sh <<'END'
#!/bin/bash
#SBATCH --job-name=greeting
#SBATCH -o %x-%j.txt
echo "hello from $SLURM_JOB_NAME, job $SLURM_JOB_ID, with ${SLURM_NTASKS:-1} task"
echo "a warning" >&2
[ "$PWD" = "$SLURM_SUBMIT_DIR" ] && echo "in the folder of its submit"
END
  cat >array.sh <<'END'
#!/bin/bash
#SBATCH --array=1-7:2%2 --output=part-%a.txt
echo "$SLURM_ARRAY_TASK_ID of $SLURM_ARRAY_TASK_MIN to $SLURM_ARRAY_TASK_MAX, $SLURM_ARRAY_TASK_COUNT in all"
END
  cat >fails.sh <<'END'
#!/bin/sh
#SBATCH -e fails.err -o fails.out
echo out; echo err >&2
exit 3
END
  cat >killed.sh <<'END'
#!/bin/sh
#SBATCH -o killed.out
echo before
kill -KILL $$
END
  cat >steps.sh <<'END'
#!/bin/bash
#SBATCH --nodes=1
#SBATCH --ntasks=2
#SBATCH -o steps.out
srun sh -c 'echo "step of task $SLURM_PROCID of $SLURM_NTASKS"' | sort
srun -n 1 false
echo "the last step ended with $?"
END
  cat >words.sh <<'END'
#!/bin/bash
#SBATCH -o words.out
printf '<%s>\n' "$@"
END
  cat >variables.sh <<'END'
#!/bin/bash
#SBATCH -o variables.out --export=PATH,SEED=7
echo "seed ${SEED-none}, colour ${COLOUR-none}"
END
  cat >reads.py <<'END'
#!/usr/bin/env python3
#SBATCH -o reads.out
#SBATCH -i numbers
import sys
print(sum(int(line) for line in sys.stdin))
END
  cat >appends.sh <<'END'
#!/bin/sh
#SBATCH -o log --open-mode=append
echo "and more"
END
  cat >again.sh <<'END'
#!/bin/bash
#SBATCH -o again.out --open-mode=append
echo "start ${SLURM_RESTART_COUNT:-0}"
[ -z "${SLURM_RESTART_COUNT-}" ] || exit 0
scontrol requeue "$SLURM_JOB_ID"
sleep 60
END
  cat >waits.sh <<'END'
#!/bin/sh
#SBATCH -o waits.out
cat hello.done
END
  cat >long.sh <<'END'
#!/bin/sh
#SBATCH -o long.out
echo begun
exec sleep 600
END
  seq 100 >numbers
  echo "what was there" >log
  local hello array fails killed steps words variables reads appends again waits long
  hello=$(sbatch --parsable hello.sh)
  array=$(sbatch --parsable array.sh)
  fails=$(sbatch --parsable fails.sh)
  killed=$(sbatch --parsable killed.sh)
  steps=$(sbatch --parsable steps.sh)
  words=$(sbatch --parsable words.sh 'two words' '*' '$HOME' "it's")
  variables=$(COLOUR=blue sbatch --parsable variables.sh)
  reads=$(sbatch --parsable reads.py)
  appends=$(sbatch --parsable appends.sh)
  again=$(sbatch --parsable again.sh)
  first=$(sbatch --parsable -o /dev/null --wrap 'sleep 0.5; echo done >hello.done')
  waits=$(sbatch --parsable -d "afterok:$first" waits.sh)
  long=$(sbatch --parsable long.sh)
  # sleeps because only the file tells that it runs
  until grep -qs begun long.out; do sleep 0.1; done
  scancel "$long"
  all_ended
  what hello "$hello" greeting-"$hello".txt
  what array "$array" part-1.txt part-3.txt part-5.txt part-7.txt
  what fails "$fails" fails.out fails.err
  what killed "$killed" killed.out
  what steps "$steps" steps.out
  what words "$words" words.out
  what variables "$variables" variables.out
  what reads "$reads" reads.out
  what appends "$appends" log
  what again "$again" again.out
  what waits "$waits" waits.out
  what long "$long"
}

# The files of a pipeline: twelve texts, each sorted and counted, then all of them together.
texts() {
  for i in 1 2 3 4 5 6 7 8 9 10 11 12; do
    awk -v n="$i" 'BEGIN {srand(n); for (i = 0; i < 20000; i++) print int(rand() * 1000)}' >text."$i"
  done
}

by_make() {
  texts
  cat >Makefile <<'END'
PARTS = 1 2 3 4 5 6 7 8 9 10 11 12
RUN = srun -Q -n 1 sh -c
report: $(PARTS:%=count.%)
	$(RUN) 'cat $^ | sort -n | sha256sum >$@'
sorted.%: text.%
	$(RUN) 'sort -n $< >$@'
count.%: sorted.%
	$(RUN) 'uniq -c $< >$@'
broken: report
	$(RUN) 'exit 7'
END
  make -s -j4 report
  echo "make: $?"
  cat report
  make -s broken 2>&1 | grep -o 'Error .*'
}

by_snakemake() {
  texts
  cat >Snakefile <<'END'
rule all:
    input: "report"
rule order:
    input: "text.{i}"
    output: "sorted.{i}"
    shell: "sort -n {input} >{output}"
rule count:
    input: "sorted.{i}"
    output: "count.{i}"
    shell: "uniq -c {input} >{output}"
rule report:
    input: expand("count.{i}", i=range(1, 13))
    output: "report"
    shell: "cat {input} | sort -n | sha256sum >{output}"
rule broken:
    input: "report"
    output: "never"
    shell: "exit 7"
END
  cat >status <<'END'
#!/bin/sh
case $(squeue -h -t all -o %T -j "$1" 2>/dev/null) in
  COMPLETED) echo success ;;
  PENDING | RUNNING | COMPLETING | CONFIGURING) echo running ;;
  *) echo failed ;;
esac
END
  chmod +x status
  # CI: between two looks at its jobs Snakemake then rests for one second and not for ten.
  run() {
    CI=true PYTHONDONTWRITEBYTECODE=1 snakemake --nocolor --quiet --jobs 4 --latency-wait 10 --max-status-checks-per-second 20 \
      --cluster 'sbatch --parsable -o /dev/null -J {rule} -c {threads}' --cluster-status ./status "$@" 2>snakemake.err
    echo "snakemake: $?"
  }
  run all
  cat report
  run broken
  grep -o 'Error in rule [a-z]*' snakemake.err | sort -u
}

case ${1-} in
  scripts) scripts ;;
  make) by_make ;;
  wide) for _ in 1 2 3 4 5; do srun -Q -N2 printenv SLURM_PROCID | sort; done ;;
  wide-batch) mkfifo started && sbatch -Q -N2 --wrap 'srun printenv SLURM_PROCID >started' && sort started ;;
  snakemake) by_snakemake ;;
  *) echo "usage: slurm.sh scripts|make|wide|wide-batch|snakemake" >&2; exit 2 ;;
esac
