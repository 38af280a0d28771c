# shellcheck shell=bash
# Boots and controls the virtual machines of deploy/vm-lab, which sets $work to their directory.

declare -g systems work sockets
declare -gA NUMBER=([deb12]=12 [deb13]=13) RELEASE=([deb12]=bookworm [deb13]=trixie)
# Only the Intel model has protection keys and CLWB, and only the AMD model has SSE4a.
declare -gA CPU=([deb12]=Skylake-Server [deb13]=EPYC)
declare -gA EMULATOR_PID
# Emulated code runs ten to thirty times slower, but most timers have room to spare.
export TIME_FACTOR=4
TIMEOUT_SECONDS=900

fail() {
  echo "vm-lab: $*" >&2
  exit 1
}

step() { printf '\n== %d:%02d %s\n' $((SECONDS / 60)) $((SECONDS % 60)) "$*"; }

# Repeats a command until it succeeds.
await() {
  local deadline=$((SECONDS + TIMEOUT_SECONDS))
  until "$@" >"$work/await.log" 2>&1; do
    ((SECONDS < deadline)) || fail "timed out waiting for: $*; last output: $(cat "$work/await.log")"
    sleep 3
  done
}

# Runs a script in a login session: on USER@MACHINE SCRIPT.
on() {
  timeout "$TIMEOUT_SECONDS" ssh -F none -i "$work/key" -o IdentityAgent=none -o BatchMode=yes -o LogLevel=error \
    -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o ConnectTimeout=30 -o ServerAliveInterval=30 \
    -o ControlMaster=auto -o ControlPersist=yes -o ControlPath="$sockets/$1" \
    "${1%@*}@198.18.8.${NUMBER[${1#*@}]}" "set -e; $2"
}

boot() {
  local system=$systems/${RELEASE[$1]}
  qemu-system-x86_64 -accel tcg,tb-size=1024 -cpu "${CPU[$1]},check=off" -smp 1 -m 2560 -nodefaults -display none \
    -kernel "$system.kernel" -initrd "$system.initrd" -serial "file:$work/$1.console" -device virtio-rng-pci \
    -append 'console=ttyS0 quiet net.ifnames=0 mitigations=off no_timer_check tsc=reliable cryptomgr.notests' \
    -drive "file=$work/$1.disk,format=raw,if=virtio,cache=unsafe" -netdev "tap,id=lab,ifname=$1,script=no,downscript=no" \
    -device "virtio-net-pci,netdev=lab,romfile=,mac=52:54:00:00:00:${NUMBER[$1]}" </dev/null >"$work/$1.log" 2>&1 &
  EMULATOR_PID[$1]=$!
}

# The machine loses all data that its kernel has not written to the disk.
cut_power() {
  local socket status=0
  kill -KILL "${EMULATOR_PID[$1]}"
  wait "${EMULATOR_PID[$1]}" 2>/dev/null || status=$?
  ((status == 128 + 9)) || fail "$1 had already stopped, with status $status"
  for socket in "$sockets"/*@"$1"; do ssh -F none -q -O exit -S "$socket" lab || true; done
}

# Installs a package on both machines, and returns once they accept logins.
create_machines() {
  local name
  step "installing the package and booting"
  ssh-keygen -q -t ed25519 -N '' -f "$work/key"
  # The path of a socket must be short.
  sockets=$(mktemp -d)
  ip link add lab up address 52:54:00:00:00:01 type bridge
  ip address add 198.18.8.1/24 dev lab
  for name in deb12 deb13; do
    make_disk "$name" "${NUMBER[$name]}" "${RELEASE[$name]}" "$1" >&2
    ip tuntap add "$name" mode tap
    ip link set "$name" master lab up
    boot "$name"
  done
  for name in deb12 deb13; do await on "root@$name" true; done
}

# Removes the machines. After a failure, it first prints the end of each daemon's log.
finish() {
  local status=$? name
  for name in deb12 deb13; do
    ((status == 0)) || TIMEOUT_SECONDS=60 on "root@$name" 'journalctl -t mosd -n 30 --no-pager' >&2 || true
  done
  pkill -KILL -P $$ || true
  for name in "$sockets"/*@*; do ssh -F none -q -O exit -S "$name" lab || true; done
  wait 2>/dev/null
  rm -rf --one-file-system "$work" "$sockets"
}
