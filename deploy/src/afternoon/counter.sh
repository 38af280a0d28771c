# shellcheck shell=bash
# A job for deploy/afternoon that reveals restarts and gaps, independently of Mosey's own records.

# Maps each job's name to the random token that it printed when it started.
declare -gA tokens=()
# Maps each job's name to its ID. Selecting a job by name fails just after another node is lost.
declare -gA ids=()

# Submits a job that prints a token and then counts seconds until it gets SIGUSR1, and waits for its
# start: submit_counter USER@MACHINE NAME OPTION... The job also writes to the file $COPY, if set.
submit_counter() {
  local user=$1 name=$2
  shift 2
  as "$user" 'cat >counter.pl' <<'PROGRAM'
$SIG{USR1} = sub { $done = 1 };
open COPY, '>>', $ENV{COPY} // '/dev/null' or die $!;
sub emit { syswrite $_, "@_\n" or die $! for *STDOUT, *COPY }
emit 'token', rand;
until ($done) { emit ++$count; select undef, undef, undef, 1 }
PROGRAM
  ids[$name]=$(types "$user" "mosq submit -J $name $* -- perl counter.pl $name")
  await as "$user" "mosq logs $name | grep -x 2"
  tokens[$name]=$(as "$user" "mosq logs $name" | sed -n 1p)
}

# Checks that a job succeeded in one run with complete output: check_counter USER@MACHINE NAME.
check_counter() {
  local user=$1 name=$2 output
  types "$user" "mosq wait --timeout 2m ${ids[$name]}"
  output=$(as "$user" "mosq logs $name")
  [[ $output == "${tokens[$name]}"$'\n'"$(seq "${output##*$'\n'}")" ]] || fail "$name restarted, or its output has a gap"
  if as "$user" "mosq show $name" | grep -E '^restarts +[1-9]'; then fail "$name ran once, but reports a restart"; fi
  echo "$name ran once and counted to ${output##*$'\n'}"
}

# Waits until a job makes progress, then stops and checks it: finish_counter USER@MACHINE NAME.
finish_counter() {
  local user=$1 name=$2 count
  count=$(as "$user" "mosq logs $name" | tail -n 1)
  await as "$user" "mosq logs $name | grep -x $((count + 3))"
  types "$user" "mosq signal USR1 ${ids[$name]}"
  check_counter "$user" "$name"
}
