# debian-systems.sh PACKAGE FOLDER SUITE...: a package's life in real systems of Debian, made by debootstrap in FOLDER and kept there. Needs root and systemd-nspawn.
# First in a chroot, where no service may start; then with systemd: installed, used, upgraded while a job runs, removed, purged.
set -eu
package=$(readlink -f "$1") folder=$2
shift 2
mkdir -p "$folder"
cd "$folder"
server=$(cat /etc/apt/sources.list /etc/apt/sources.list.d/* 2>/dev/null | grep -v '^ *#' | grep -oE 'https?://[^ ]+/debian/?( |$)' | head -n 1 | tr -d ' ')
booted=

finish() {
  if [ -n "$booted" ]; then kill -9 $(pgrep -P "$booted") "$booted" 2>/dev/null || true; fi
  rm -f newer.deb
}
trap finish EXIT
trap 'exit 1' HUP INT TERM

fail() {
  echo "$suite: $*" >&2
  [ -z "$booted" ] || inside journalctl -u mosd -n 50 --no-pager >&2
  exit 1
}

# A later version: other names of jars, so that nothing of the old one can be found any more.
make_newer() {
  rm -rf newer
  dpkg-deb -R "$package" newer
  for jar in newer/usr/lib/mosey/lib/mosey-*.jar newer/usr/lib/mosey/lib/node/mosey-*.jar newer/usr/lib/mosey/lib/node/pekko-*.jar; do mv "$jar" "${jar%.jar}-newer.jar"; done
  rm -r newer/usr/lib/mosey/lib/cache
  sed -i 's/^Version: .*/Version: 99/' newer/DEBIAN/control
  rm newer/DEBIAN/md5sums
  dpkg-deb --root-owner-group -Znone --build newer newer.deb >/dev/null
  rm -r newer
}

files() { (cd "$suite" && find etc usr var/lib lib/systemd -xdev ! -path 'var/lib/dpkg/*' ! -path 'var/lib/apt/*' ! -path 'etc/*-' ! -path 'var/lib/systemd/*' ! -name '.pwd.lock' ! -name 'ld.so.cache' | sort); }

in_chroot() {
  unshare -m sh -c 'mount -t proc proc "$1/proc" && exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive chroot "$@"' sh "$suite" "$@"
}

inside() {
  nsenter -t "$(pgrep -P "$booted" | head -n 1)" -a env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive "$@"
}

# Runs the rest until it succeeds, for two minutes at most.
await() {
  for _ in $(seq 600); do
    ! "$@" >/dev/null 2>&1 || return 0
    sleep 0.2
  done
  fail "waited in vain for: $*"
}

as_mosey() { inside runuser -u mosey -- env HOME=/var/lib/mosey sh -c "cd; $*"; }

is_clean() {
  files >"$suite.after"
  diff "$suite.before" "$suite.after" >&2 || fail "purged, and not as before"
  ! grep -rqs mosd "$suite/etc/systemd" || fail "the unit is still known"
}

in_a_chroot() {
  cp "$package" "$suite/srv/mosey.deb"
  printf '#!/bin/sh\nexit 101\n' >"$suite/usr/sbin/policy-rc.d"
  chmod 755 "$suite/usr/sbin/policy-rc.d"
  files >"$suite.before"
  in_chroot dpkg --force-unsafe-io -i /srv/mosey.deb || fail "can't be installed in a chroot"
  in_chroot dpkg --force-unsafe-io -i /srv/mosey.deb || fail "can't be installed twice"
  in_chroot sh -c '! command -v java && mosq --version && migrate --version' || fail "commands don't run"
  in_chroot dpkg --verify mosey || fail "files have changed"
  in_chroot dpkg -r mosey || fail "can't be removed in a chroot"
  [ -f "$suite/etc/default/mosd" ] || fail "removed with its settings"
  in_chroot dpkg -P mosey || fail "can't be purged in a chroot"
  is_clean
  rm "$suite/usr/sbin/policy-rc.d"
}

boot() {
  # The container's seccomp filter and read-only /proc/sys would prevent live migration, unlike a real machine.
  SYSTEMD_SECCOMP=0 SYSTEMD_NSPAWN_API_VFS_WRITABLE=yes systemd-nspawn -q -b -D "$PWD/$suite" --private-network --register=no --keep-unit -M "mosey-$suite" >"$suite.console" 2>&1 </dev/null &
  booted=$!
  await inside systemctl is-active multi-user.target
}

power_off() {
  inside systemctl poweroff --no-block
  wait "$booted" || true
  booted=
}

as_ann() { inside runuser -l ann -c "$*"; }

# Checks the README's way to start a node. Nobody logs in after the boot, so only lingering can start it.
check_autostart() {
  as_ann 'mosixd start --autostart && mosq submit --hold -- echo after the boot' || fail "cannot start a node with --autostart"
  power_off
  boot
  await inside pgrep -u ann -f MosdMain
  await as_ann 'mosq release last'
  [ "$(as_ann 'mosq wait last >&2 && mosq logs last')" = 'after the boot' ] || fail "the node that started at boot did not run its job"
  as_ann 'mosixd stop --no-autostart' || fail "cannot stop a node with --no-autostart"
  power_off
  boot
  await as_ann 'systemctl --user is-active default.target'
  ! inside pgrep -u ann -f MosdMain || fail "the node started at boot despite --no-autostart"
  inside loginctl disable-linger ann
  await inside mosctl status
}

with_systemd() {
  boot
  files >"$suite.before"
  inside dpkg --force-unsafe-io -i /srv/mosey.deb || fail "can't be installed"
  inside mosctl status || fail "the service is not ready after the installation"
  [ "$(as_mosey 'mosq submit --wait -- sh -c "id -un" >/dev/null && mosq logs last')" = mosey ] || fail "a job is not the service's user"
  as_mosey 'mosq submit --move transparent -- sh -c "echo started; until [ -e resumed ]; do sleep 0.1; done; rm resumed"'
  await as_mosey 'mosq logs last | grep -q started'
  as_mosey 'migrate last freeze && migrate last continue && touch resumed && mosq wait last' || fail "live migration does not work"
  # Another account's own nodes beside the service.
  inside useradd -m ann
  [ "$(inside runuser -l ann -c 'mosixd start >&2 && mosq submit --wait -- id -un >/dev/null && mosq logs last && mosixd stop >&2')" = ann ] || fail "no nodes of one's own beside the service"
  check_autostart
  echo 'MOSD_USERS_SHARED=on' >>"$suite/etc/default/mosd"
  inside systemctl daemon-reload
  [ "$(inside systemctl show -P User mosd)" = root ] || fail "one line does not make a shared node of it"
  sed -i '$d' "$suite/etc/default/mosd"
  inside systemctl daemon-reload
  [ "$(inside systemctl show -P User mosd)" = mosey ] || fail "a shared node stays one"
  echo 'MOSD_SLOTS=7' >>"$suite/etc/default/mosd"
  job=$(as_mosey 'mosq submit -- sh -c "echo \$\$; until [ -e go ]; do sleep 0.1; done; echo \$\$ \$MOSEY_INCARNATION"')
  await as_mosey "mosq logs $job | grep -q ."
  inside mosconf --label fast
  inside systemctl reload mosd
  inside mosctl status -o wide | grep '/7 .*fast' || fail "a reload did not apply the settings"
  echo 'MOSD_SLOTS=many' >>"$suite/etc/default/mosd"
  ! inside mos_checkconf && ! inside mosixd restart || fail "an invalid variable was accepted"
  sed -i '$d' "$suite/etc/default/mosd"
  cp newer.deb "$suite/srv/newer.deb"
  inside dpkg --force-unsafe-io -i /srv/newer.deb || fail "can't be upgraded"
  grep -q 'MOSD_SLOTS=7' "$suite/etc/default/mosd" || fail "settings were lost by the upgrade"
  as_mosey "touch go; mosq wait $job" || fail "the job was lost by the upgrade"
  [ "$(as_mosey "mosq logs $job" | cut -d ' ' -f 1 | sort -u | wc -l)" = 1 ] || fail "the job began again at the upgrade"
  inside dpkg -r mosey || fail "can't be removed"
  ! inside pgrep -u mosey -f MosdMain || fail "the daemon is left"
  inside dpkg -P mosey || fail "can't be purged"
  [ "$(cd "$suite/var/lib/mosey" && find . -type f)" = ./go ] || fail "a job's file was purged, or more than that is left"
  rm -r "$suite/var/lib/mosey"
  inside userdel -rf ann 2>/dev/null || true
  power_off
  is_clean
}

make_newer
for suite; do
  if [ ! -e "$suite.made" ]; then
    rm -rf "$suite"
    debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,libpam-systemd,polkitd,adduser,procps "$suite" "$suite" "$server" >"$suite.log" || fail "debootstrap failed: $(tail -n 3 "$suite.log")"
    touch "$suite.made"
  fi
  in_a_chroot
  with_systemd
  echo "$suite: installed, upgraded, removed and purged"
done
