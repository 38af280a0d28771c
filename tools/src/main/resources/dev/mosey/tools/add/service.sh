# What follows there.sh in a cluster that several people share: Mosey is installed for all of them, and the node is the machine's service.
umask 022
place=/opt link=/opt/mosey commands=/usr/local/bin disk=/opt disk_name=/opt
settings=/etc/default/mosd unit=/etc/systemd/system/mosd.service
export MOSEY_KEY_DIR=/var/lib/mosey/.key

# Only one that a service runs will do.
find_mosey() {
  bin=
  [ ! -x "$link/bin/moskey" ] || bin=$link/bin
  [ ! -x /usr/lib/mosey/bin/moskey ] || bin=/usr/lib/mosey/bin package=yes
}

# Gives setting $1 the value $2; all other lines stay.
setting() { sed -i -e "/^[[:space:]]*$1=/d" -e '$a\' "$settings" && echo "$1=$2" >>"$settings"; }

# What the package would have brought.
install_service() {
  [ -e "$unit" ] || sed "s,/opt/mosey/bin,$bin," "$bin/../share/systemd/mosd.service" >"$unit" || return
  for session in /etc/pam.d/cron /etc/pam.d/crond; do
    [ -e /etc/pam.d/mosey ] || [ ! -e "$session" ] || cp "$session" /etc/pam.d/mosey
  done
  mkdir -p "$unit.d" && printf '[Service]\nUser=root\n' >"$unit.d/shared.conf"
}

# Starts the service with the seeds $1, at the address by which ssh came unless it has one.
start_service() {
  [ -n "$package" ] || install_service || return
  touch "$settings" && setting MOSD_USERS_SHARED on && setting MOSD_SEED "$1" || return
  grep -q '^[[:space:]]*MOSD_HOST=' "$settings" || setting MOSD_HOST "$(reached)" || return
  systemctl daemon-reload && systemctl stop mosd && join --no-start --replace -o quiet && systemctl --quiet enable --now mosd
}

# Sets answer to the node when it is up, within $1 seconds, by the seeds $2.
serve() {
  said=$(start_service "$2" 2>&1 </dev/null) || fail "cannot set up the mosd service: $(printf %s "$said" | tail -n 1)"
  until=$(($(date +%s) + $1))
  while [ "$(date +%s)" -lt "$until" ]; do
    answer=$("$bin/mosixd" status -o json 2>/dev/null </dev/null)
    case $answer in *'"state":"up"'*) return ;; esac
    systemctl --quiet is-active mosd || fail "the mosd service exited; run 'journalctl -u mosd' on that machine to see why"
    # sleeps because nothing tells when it is let in
    sleep 1
  done
  fail "the mosd service has not joined the cluster yet and keeps retrying; open port 17355 in both directions, and run 'journalctl -u mosd' on that machine for details"
}
