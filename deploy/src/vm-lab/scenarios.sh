# shellcheck shell=bash
# shellcheck disable=SC2016 # The machines' shells expand the scripts.
# The checks of deploy/vm-lab. Each one leaves both nodes open and idle.

declare -g here work
# shellcheck disable=SC2034 # deploy/vm-lab runs these in order.
SCENARIOS=(join_cluster mount_files balance_and_drain migrate_large_job keep_job_built_for_one_cpu keep_job_with_protection_key
  limit_memory stay_awake share_by_nfs reboot_host hand_over_before_power_cut)

# The request that a desktop sends after its idle time.
SUSPEND='busctl --allow-interactive-authorization=no call org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager Suspend b false'

ann() { on ann@deb12 "$1"; }

server() { on root@deb13 "cd /; runuser -u mosey -- env HOME=/var/lib/mosey $1"; }

# Prints a command's output, and fails unless it matches: expect REGEX COMMAND...
expect() {
  local output
  output=$("${@:2}" 2>&1) || true
  echo "$output"
  [[ $output =~ $1 ]] || fail "expected '$1' from: ${*:2}"
}

runs_on() { ann "mosq show $1 -o json" | grep '"state":"running"' | grep "\"host\":\"$2\""; }

has_printed() { (($(ann "mosq logs $1" | wc -l) >= $2)); }

await_progress() { await has_printed "$1" $(($(ann "mosq logs $1" | wc -l) + 2)); }

# Stops a counting job, and compares its output with a run on this machine: check_count JOB INTERPRETER PROGRAM.
check_count() {
  ann ": >stop; mosq wait $1"
  ann "mosq logs $1" >"$work/output"
  (cd "$work" && "$2" "$here/src/vm-lab/$3" "$(wc -l <output)" | cmp - output) || fail "the output of $1 differs from a local run"
  echo "$1: $(wc -l <"$work/output") lines equal a local run"
}

# Follows docs/administrators/install.md. Each machine has one core, so it gets more slots than the default.
join_cluster() {
  local settings="MOSEY_TIME_FACTOR=$TIME_FACTOR MOSD_HOST=auto MOSD_SLOTS=4 MOSD_SPEED=1" invitation
  on root@deb12 'loginctl enable-linger ann'
  ann "mkdir -p .config/mosey; printf '%s\n' $settings >.config/mosey/mosd.env; systemctl --user enable --now mosd"
  invitation=$(ann 'moskey invite' | grep -o 'mosey1-[^ ]*' | sed -n 1p)
  on root@deb13 "printf '%s\n' $settings MOSD_SEED=198.18.8.12:17355 >>/etc/default/mosd
    runuser -u mosey -- env HOME=/var/lib/mosey moskey join --no-start --replace $invitation
    systemctl enable --now mosd"
  await ann 'features deb13 | grep "any program moves here"'
  ann 'tune --recommended; mosctl status'
  expect 'fuse +ok.*cpus on deb12: [^:]*sse4a' ann 'mosctl doctor'
}

mount_files() {
  ann 'echo input >in'
  expect '^6\.12.*mosey \(unconfined\).*12\.[0-9]+' ann 'job=$(mosq submit --on deb13 -- sh -c "cp in out; uname -r; cat /proc/self/attr/current /etc/debian_version")
    mosq wait $job >/dev/null; mosq logs $job'
  expect '^input$' ann 'cat out'
}

# Four other programs make deb12 look busy, but leave its CPU to Mosey.
balance_and_drain() {
  local python shell job
  tar -C "$here/src/vm-lab" -c count.py count.sh | ann 'tar -x; rm -f stop; mosctl block deb13'
  python=$(ann 'mosq submit -- python3 count.py')
  shell=$(ann 'mosq submit -- sh count.sh')
  for job in "$python" "$shell"; do await has_printed "$job" 1; done
  on root@deb12 'systemd-run -q -u busy --slice=-.slice -p CPUWeight=1 sh -c "yes >/dev/null & yes >/dev/null & yes >/dev/null & yes >/dev/null"'
  ann 'mosctl noblock deb13'
  for job in "$python" "$shell"; do
    await runs_on "$job" deb13
    await_progress "$job"
  done
  ann 'mosctl drain deb13 --deadline 10m'
  on root@deb12 'systemctl stop busy'
  for job in "$python" "$shell"; do
    await runs_on "$job" deb12
    await_progress "$job"
    expect '"reason":"balance","to":"deb13".*"reason":"drain","to":"deb12".*"restarts":0' ann "mosq show $job -o json"
  done
  check_count "$python" python3 count.py
  check_count "$shell" sh count.sh
  ann 'mosctl undrain deb13'
}

# Each kernel tracks the changes in its own way, and both use huge pages by default.
migrate_large_job() {
  local job name
  gcc -O2 -pthread -o "$work/restless" "$here/../node/keeper-client/src/test/resources/vm/restless-memory.c"
  ann 'cat >restless; chmod +x restless' <"$work/restless"
  job=$(ann 'mosq submit --lock --on deb12 -A 1h -- ./restless 64')
  await ann "test -e started; mosq show $job -o json | grep -E 'rss_bytes.:[0-9]{9}'"
  for name in deb13 deb12; do
    ann "migrate $job $name"
    await runs_on "$job" "$name"
  done
  expect 'memory-copied.*tracker=soft-dirty' on root@deb12 'journalctl -t mosd | grep memory-'
  expect 'memory-copied.*tracker=pagemap-scan' on root@deb13 'journalctl -t mosd | grep memory-'
  expect '"restarts":0.*every word is correct$' ann ": >finish; mosq wait $job; mosq show $job -o json; mosq logs $job"
}

keep_job_built_for_one_cpu() {
  local job
  gcc -x c -o "$work/native" - <<'END'
#include <unistd.h>
int main(void) {
  do __asm__ volatile("extrq $1, $2, %xmm1");
  while (sleep(1), access("stop", F_OK) < 0);
}
END
  ann 'cat >native; chmod +x native; rm -f stop' <"$work/native"
  job=$(ann 'mosq submit --on deb13 -- ./native')
  await runs_on "$job" deb13
  expect "deb12's CPU lacks sse4a, which native may use" ann "migrate $job deb12"
  ann ": >stop; mosq wait $job"
}

# No file imports the functions, so only the allocated key shows that the job uses them.
keep_job_with_protection_key() {
  local job
  ann 'cat >keys.py; rm -f stop' <<'END'
import ctypes, os, time
libc = ctypes.CDLL(None)
key = libc.pkey_alloc(0, 0)
print(key, flush=True)
while not os.path.exists("stop"):
    time.sleep(1)
libc.pkey_set(key, 0)
END
  job=$(ann 'mosq submit --on deb12 -- python3 keys.py')
  await has_printed "$job" 1
  expect "deb13's CPU lacks pku" ann "migrate $job deb13"
  ann "migrate $job checkpoint"
  await runs_on "$job" deb12
  expect "deb13's CPU lacks pku" ann "migrate $job deb13"
  ann ": >stop; mosq wait $job"
}

limit_memory() {
  local name
  for name in deb12 deb13; do
    expect '"memory":"kernel"' ann "features $name -o json"
    expect 'memory limit' ann "job=\$(mosq submit --on $name --memory 40M -- python3 -c 'b\"x\" * (200 << 20)')
      mosq wait \$job || mosq why \$job"
  done
}

blocks_sleep() { on "root@$1" 'systemd-inhibit --list --no-legend' | grep -E '^mosd .* sleep .* block'; }

allows_sleep() { ! blocks_sleep "$1"; }

# Neither node has a local login, so both depend on the package's polkit rule. The machines never really sleep.
stay_awake() {
  local job name
  job=$(ann 'rm -f stop; mosq submit --system host --on deb13 -- sh -c "until [ -e stop ]; do sleep 1; done"')
  for name in deb12 deb13; do await blocks_sleep "$name"; done
  for name in deb12 deb13; do
    on "root@$name" 'install -D /dev/stdin /run/systemd/system/systemd-suspend.service.d/lab.conf
      useradd bob; systemctl daemon-reload' <<<$'[Service]\nExecStart=\nExecStart=/bin/touch /run/suspended'
    on "root@$name" 'cat >/etc/polkit-1/rules.d/10-bob.rules; systemctl restart polkit' <<'END'
polkit.addRule(function (action, subject) {
    return subject.user === "bob" && /login1.suspend(-multiple-sessions)?$/.test(action.id) ? polkit.Result.YES : null;
});
END
    # The wording differs between versions. The same request succeeds below, once the lock is gone.
    expect 'Call failed' on "root@$name" "runuser -u bob -- $SUSPEND"
    on "root@$name" '[ ! -e /run/suspended ]'
  done
  ann ": >stop; mosq wait $job"
  for name in deb12 deb13; do
    await allows_sleep "$name"
    on "root@$name" "runuser -u bob -- $SUSPEND"
    await on "root@$name" 'test -e /run/suspended'
  done
  await ann 'mosrun --no-stdin -r deb13 true'
}

# The account of the system service cannot write in Ann's directories.
share_by_nfs() {
  local job
  on root@deb12 'install -d -o ann /srv/shared /home/ann/shared; install -d -m 777 /srv/shared/open
    printf "%s deb13(rw,no_subtree_check)\n" /srv/shared /home/ann/shared >/etc/exports; chmod o+x /home/ann; systemctl start nfs-server'
  on root@deb13 'chmod o+x /home/ann; for path in /srv/shared /home/ann/shared; do mkdir -p $path; mount -t nfs deb12:$path $path; done'
  expect 'written$' ann 'cd shared; mosq submit --wait --on deb13 -- sh -c "echo written >out"; cat out'
  expect 'on deb13, the job runs under an account that cannot write' ann 'cd /srv/shared; mosq submit --wait -- true'
  job=$(ann 'cd /srv/shared/open; umask 0; mosq submit --on deb13 -- sh -c "exec >>log; stat -f -c %T .
    until [ -e stop ]; do sleep 1; done; stat -f -c %T ."')
  await ann 'grep nfs /srv/shared/open/log'
  expect 'nfs.ext2/ext3$' ann "cd /srv/shared/open; migrate $job deb12; : >stop; mosq wait $job; cat log"
  # NFS renames an open file when it is deleted. Another account cannot restore that, but the job must keep its data.
  job=$(ann 'cd /srv/shared/open; rm stop; mosq submit --on deb13 -- sh -c "echo kept >old; exec 3<old; rm old; : >deleted
    until [ -e stop ]; do sleep 1; done; cat <&3"')
  await ann 'test -e /srv/shared/open/deleted'
  expect 'kept$' ann "cd /srv/shared/open; migrate $job deb12 || true; : >stop; mosq wait $job; mosq logs $job"
}

reboot_host() {
  local job boot_id
  job=$(ann 'rm -f stop; mosq submit -- python3 count.py')
  await has_printed "$job" 1
  runs_on "$job" deb13 >/dev/null || ann "migrate $job deb13"
  boot_id=$(on root@deb13 'cat /proc/sys/kernel/random/boot_id')
  on root@deb13 'systemctl reboot' || true
  await on root@deb13 "[ \$(cat /proc/sys/kernel/random/boot_id) != $boot_id ]; systemctl is-active mosd"
  await_progress "$job"
  check_count "$job" python3 count.py
  expect '"restarts":0' ann "mosq show $job -o json"
  expect '^6\.12' ann 'mosrun --no-stdin -r deb13 uname -r'
}

# Both machines lose power once the ID is printed, and deb12 again once it has the results.
hand_over_before_power_cut() {
  local job
  ann 'python3 -m venv --without-pip env; mkdir library project; cd project; seq 1000 >input
    echo "def scale(values, factor): return [value * factor for value in values]" >~/library/model.py
    echo ~/library >"$(echo ~/env/lib/*/site-packages)/model.pth"; cat >fit.py' <<'END'
import sys, model
values = model.scale(map(int, open("input")), int(sys.argv[1]))
print(sys.version, values, file=open("result-" + sys.argv[1], "w"))
END
  ann '. env/bin/activate; cp -a project local; cd local; for task in 1 2 3; do python fit.py $task; done; sync'
  job=$(ann '. env/bin/activate; cd project; mosq submit --home deb13 --hold -a 1-3 -- python fit.py {}')
  cut_power deb13
  cut_power deb12
  boot deb13
  await server "mosq release $job"
  expect 'results +pending' server "sh -c 'mosq wait $job && mosq show $job'"
  boot deb12
  await ann "mosq wait $job"
  cut_power deb12
  boot deb12
  await ann "mosq show $job | grep -E 'results +returned'"
  ann 'diff -r local project'
}
