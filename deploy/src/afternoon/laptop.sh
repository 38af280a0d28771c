# shellcheck shell=bash
# The laptop's part of deploy/afternoon: Dee submits jobs on pc2 and takes it away.

# Seconds of absence, which exceed the longest default lease of 10 minutes.
declare -gi absence=630
declare -gi left_at

laptop_leaves() {
  local name
  chapter "Dee submits five jobs and leaves with her laptop"
  for name in steady brief unwanted; do submit_counter dee@pc2 "$name" --on pc1; done
  submit_counter dee@pc2 writer --on pc1 --env COPY=copy.txt
  submit_counter dee@pc2 movable --on pc1 --move transparent
  disconnect pc2
  left_at=$SECONDS
  # This job finishes while its home is unreachable.
  as dee@pc1 "pkill -USR1 -fx 'perl counter.pl brief'"
  await as dee@pc0 'mosctl status pc2 | grep -Ew "away|unreachable"'
}

use_jobs_of_absent_laptop() {
  chapter "Dee checks her jobs from pc0 after $absence s"
  # sleeps because the default lease must pass
  sleep $((left_at + absence > SECONDS ? left_at + absence - SECONDS : 0))
  shows dee@pc0 'mosq listall' 'pc2\.1 .*steady'
  await as dee@pc0 "mosq logs pc2.1 | grep -x $((SECONDS - left_at + 30))"
  if as bob@pc0 'mosq logs pc2.1 || mosq cancel pc2.1'; then fail "Bob has access to Dee's job"; fi
  types dee@pc0 'mosq cancel pc2.3'
  await as root@pc1 "! pgrep -fx 'perl counter.pl unwanted'"
}

laptop_returns() {
  local name returned_at=$SECONDS
  chapter "the laptop returns with another address and host name"
  as root@pc2 'hostname dhcp-52'
  connect pc2 52
  await as dee@pc0 'mosctl status pc2 | grep -w up'
  echo "pc2 rejoined after $((SECONDS - returned_at)) s"
  check_counter dee@pc2 brief
  for name in steady writer movable; do finish_counter dee@pc2 "$name"; done
  types dee@pc2 'mosq logs writer | cmp - copy.txt'
  shows dee@pc2 'mosq show unwanted' '^state +cancelled'
}
