# shellcheck shell=bash
# Boots and controls the Debian containers of deploy/afternoon, which sets $work to their directory.

declare -g work
# Maps each running machine to the PID of its systemd-nspawn.
declare -gA booted=()

# Creates a root file system unless it exists: make_system RELEASE DIRECTORY.
make_system() {
  local release=$1 system=$2 server
  local packages=systemd,systemd-sysv,dbus,libpam-systemd,adduser,procps,iproute2,nftables,openssh-server,sudo,man-db,fuse3
  [[ ! -e $system.made ]] || return 0
  # shellcheck disable=SC2016 # apt expands this.
  server=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p)
  [[ -n $server ]] || fail "apt has no Debian mirror; run apt-get update"
  echo "afternoon: creating a Debian $release system; this takes a few minutes, once" >&2
  rm -rf --one-file-system "$system"
  mkdir -p "$system"
  debootstrap --variant=minbase --include="$packages" "$release" "$system" "$server" >"$system.log" ||
    fail "debootstrap failed: $(tail -n 3 "$system.log")"
  # The machines are offline, and each generates its own ID.
  rm -rf "$system"/var/lib/apt/lists/* "$system/var/lib/dbus/machine-id"
  truncate -s 0 "$system"/etc/{machine-id,resolv.conf,apt/sources.list}
  systemctl --root="$system" -q mask apt-daily.timer apt-daily-upgrade.timer man-db.timer
  touch "$system.made"
}

# Runs a command in a login shell, without a logind session: as USER@MACHINE LINE.
as() {
  nsenter -t "$(pgrep -P "${booted[${1#*@}]}")" -a env -i /usr/sbin/runuser -u "${1%@*}" -- bash -lc "cd; $2"
}

# Prints this script's cgroup in each hierarchy that systemd manages.
own_groups() {
  local mount
  for mount in $(findmnt -nt cgroup2 -o TARGET); do sed -n "s,^0::,$mount,p" /proc/self/cgroup; done
  sed -n 's,^[0-9]*:name=systemd:,/sys/fs/cgroup/systemd,p' /proc/self/cgroup
}

create_network() { ip link add lab up type bridge; }

# Gives a machine the address 198.18.7.NUMBER: connect MACHINE NUMBER.
connect() { as "root@$1" "ip address add 198.18.7.$2/24 dev host0 && ip link set host0 up"; }

disconnect() { as "root@$1" 'ip link set host0 down && ip address flush dev host0'; }

# Starts a machine with the given users and an administrator: boot MACHINE SYSTEM USER...
boot() {
  local name=$1 system=$2 root=$work/$1 group number
  shift 2
  mkdir "$root" "$root.changed" "$root.work"
  mount -t overlay -o "lowerdir=$system,upperdir=$root.changed,workdir=$root.work" overlay "$root"
  echo "$name" >"$root/etc/hostname"
  # Debian's installer maps a machine's own name to a loopback address.
  for number in 0 1 2 3 4; do
    if [[ pc$number == "$name" ]]; then echo "127.0.1.1 $name"; else echo "198.18.7.1$number pc$number"; fi
  done >>"$root/etc/hosts"
  (
    # Each systemd needs a cgroup of its own.
    for group in $(own_groups); do
      mkdir -p "$group/mosey-lab-$$/$name"
      echo "$BASHPID" >"$group/mosey-lab-$$/$name/cgroup.procs"
    done
    # Debian 13 requires cgroup v2, and CRIU cannot run under a seccomp filter.
    SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_SECCOMP=0 exec systemd-nspawn -q -b -D "$root" -M "$name" \
      --network-bridge=lab --register=no --keep-unit --resolv-conf=off --link-journal=no
  ) >"$root.console" 2>&1 </dev/null &
  booted[$name]=$!
  await as "root@$name" 'systemctl is-active ssh'
  connect "$name" "1${name#pc}"
  as "root@$name" "set -e
    [ -e /dev/fuse ] || mknod -m 666 /dev/fuse c 10 229
    nft 'table inet lab { chain input { type filter hook input priority 0; policy drop; iif lo accept; ct state established accept; tcp dport { 22, 17355 } accept; }; }'
    for person in admin $*; do useradd -m -s /bin/bash \$person; done
    echo 'admin ALL=NOPASSWD: ALL' >/etc/sudoers.d/admin"
}

# Lets a user log in from pc0 to every machine.
authorize_ssh() {
  local user=$1 name
  as "$user@pc0" "ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 && ssh-keyscan ${!booted[*]} >~/.ssh/known_hosts 2>/dev/null"
  for name in "${!booted[@]}"; do
    as "$user@$name" 'mkdir -p .ssh && cat >.ssh/authorized_keys' <"$work/pc0/home/$user/.ssh/id_ed25519.pub"
  done
}

unplug() {
  pkill -KILL -P "${booted[$1]}" || true
  wait "${booted[$1]}" || true
  unset "booted[$1]"
}

# Removes all machines. After a failure, it first prints the end of each daemon's log.
finish() {
  local status=$? name group
  for name in "${!booted[@]}"; do
    ((status == 0)) || as "root@$name" 'journalctl -u mosd -n 15 --no-pager' >&2 || true
    unplug "$name"
  done
  for group in $(own_groups); do find "$group/mosey-lab-$$" -depth -type d -delete || true; done
  umount "$work"/pc? || true
  rm -rf --one-file-system "$work"
}
