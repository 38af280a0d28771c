# What follows there.sh in a cluster that several people share: Mosey is installed for all of them, and the node is the machine's service.
umask 022
place=/opt link=/opt/mosey commands=/usr/local/bin disk=/opt disk_name=/opt
settings=/etc/default/mosd keys=/var/lib/mosey/.key
export MOSEY_KEY_DIR=$keys
PATH=$PATH:/usr/sbin:/sbin
cd /

# Only one that a service runs will do.
find_mosey() {
  bin=
  [ ! -x "$link/bin/moskey" ] || bin=$link/bin
  [ ! -x /usr/lib/mosey/bin/moskey ] || bin=/usr/lib/mosey/bin package=yes
}

# Gives setting $1 the value $2; all other lines stay.
setting() { sed -i -e "/^[[:space:]]*$1=/d" -e '$a\' "$settings" && echo "$1=$2" >>"$settings"; }

check_launchers() { :; }

# A transient unit reads the variables exactly as the service will.
check_settings() {
  systemd-run --quiet --wait --pipe --collect -p "EnvironmentFile=-$settings" -E "MOSEY_KEY_DIR=$keys" "$1/mos_checkconf"
}

upgrade_package() {
  must "cannot build the package" "$new/libexec/make-deb" "$new.deb" -Znone
  rm -rf "$new"
  must "cannot upgrade the package" dpkg --force-confold -i "$new.deb"
}

# Lists the installations that this script has copied.
copies() { find "$place" -maxdepth 1 -regextype posix-extended -regex '.*/mosey-(.*-[0-9a-f]{12}|0\.1\.0-SNAPSHOT)'; }

activate() {
  previous=$(readlink -f "$link")
  must "cannot install Mosey" "$to/libexec/setup" upgrade
  bin=$link/bin
  # The keeper and running tasks outlive an upgrade, and still use their version's files.
  for copy in $(copies); do
    [ "$copy" = "$to" ] || [ "$copy" = "$previous" ] || (set +f && grep -qsF "$copy/" /proc/[0-9]*/maps) || rm -rf "$copy"
  done
}

uninstall() {
  [ -n "$package" ] || [ -x "$link/libexec/setup" ] || fail "this version of Mosey cannot uninstall itself; run 'sudo moskey upgrade' first"
  must "cannot stop the service" systemctl stop mosd
  delete_snapshots /var/lib/mosey
  if [ -n "$package" ]; then
    must "cannot remove the package" dpkg -r mosey
  else
    must "cannot uninstall Mosey" "$link/libexec/setup" remove
  fi
  rm -rf $(copies) /run/mosey
  delete_key
  answer="settings, job history and output remain in $settings and the node's data directory"
}

# Succeeds unless the configured address is loopback, or one that the machine no longer has.
has_usable_address() {
  host=$("$bin/mosconf" -o table 2>/dev/null </dev/null | sed -n 's/^mosd\.host  *\([^ ]*\).*/\1/p')
  case $host in
    '' | 127.* | localhost | ::1) return 1 ;;
    */*) return 0 ;;
    *:*) ;;
    *[!0-9.]*) return 0 ;;
  esac
  grep -qs '^[^#]*\(BIND_HOST\|bind-host\)' "$settings" "$keys/mosd.conf" || hostname -I | grep -qwF "$host"
}

# Sets answer to the node when it is up, within $1 seconds, by the seeds $2. $3 is the key's fingerprint.
serve() {
  [ "$folder" != - ] || must "cannot install Mosey" "$bin/../libexec/setup" install
  if [ "$key" != "$3" ]; then
    must "cannot stop the service" systemctl stop mosd
    # Root takes the directory over first, so that the account mosey never has the key.
    must "cannot save the key" chown -Rh root: "${keys%/*}/"
    must "cannot save the key" join --no-start --replace -o quiet
  fi
  {
    setting MOSD_USERS_SHARED on && setting MOSD_SEED "$2" &&
      { has_usable_address || setting MOSD_HOST auto; } &&
      { [ -z "$data" ] || setting MOSD_DATA "$data"; }
  } || fail "cannot write $settings"
  must "cannot enable the service" systemctl --quiet enable mosd
  answer=$("$bin/mosixd" restart -o json --patience "$1s" 2>&1 </dev/null)
  case $answer in *'"state":"starting"'*) answer=$("$bin/mosixd" start -o json --patience "$1s" 2>&1 </dev/null) ;; esac
}
