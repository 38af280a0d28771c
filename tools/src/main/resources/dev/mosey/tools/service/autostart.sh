# Starts a personal node when its machine boots. mosixd and the there.sh of 'moskey add' call these functions.
# shellcheck shell=sh

units=${XDG_CONFIG_HOME:-$HOME/.config}/systemd/user
cron_tag='# added by moskey add'

# Machines that share a home directory each get their own unit.
machine_id=$(cat /etc/machine-id 2>/dev/null)
unit=mosixd-$(printf %.8s "$machine_id").service

# Prints the unit that runs mosixd from the directory $1 with the variables $2.
print_unit() {
  cat <<UNIT
# Installed by Mosey. Control the node with mosixd.
[Unit]
Description=Start the Mosey node at boot
ConditionHost=$machine_id
ConditionPathExists=!$units/default.target.wants/mosd.service

[Service]
Type=oneshot
RemainAfterExit=yes
Environment=$2
# A node that has not found its cluster in time keeps trying.
ExecStart=-"$1/mosixd" start
ExecStop="$1/mosixd" stop
TimeoutStopSec=100
OOMPolicy=continue
LimitNOFILE=65536

[Install]
WantedBy=default.target
UNIT
}

# Without lingering, the unit would start the node at login and stop it at logout.
enable_unit() {
  [ "$(loginctl show-user --value -p Linger "$(id -u)")" = yes ] ||
    loginctl --no-ask-password enable-linger "$(id -u)" || return 1
  systemctl --user --quiet is-enabled mosd.service && return
  mkdir -p "$units" && print_unit "$1" "$2" >"$units/$unit" && systemctl --user enable "$unit"
}

# Prints the user's own crontab entries. Fails if an existing crontab cannot be read.
other_cron_entries() {
  if entries=$(crontab -l 2>/dev/null); then
    printf '%s\n' "$entries" | sed "/$cron_tag\$/d"
  else
    crontab -l 2>&1 | grep -q 'no crontab'
  fi
}

enable_cron() {
  pidof cron crond && others=$(other_cron_entries) || return 1
  printf '%s\n' ${others:+"$others"} "@reboot env $2 \"$1/mosixd\" start >/dev/null 2>&1 $cron_tag" | crontab -
}

disable_cron() {
  crontab -l | grep -q "$cron_tag\$" && others=$(other_cron_entries) || return 0
  printf '%s\n' "$others" | crontab -
}

# Takes the directories of the commands, the key and the state. Prints the obstacle, if any.
enable_autostart() {
  case $1$2$3${JAVA_HOME-} in
    *[\"\\%\$\`]*)
      echo "a path contains a character that systemd and cron would interpret"
      return
      ;;
  esac
  variables="MOSEY_NO_SERVER=1 \"MOSEY_KEY_DIR=$2\" \"XDG_STATE_HOME=${3%/*}\" \"PATH=$1:/usr/local/bin:/usr/bin:/bin\""
  [ -z "${JAVA_HOME-}" ] || variables="$variables \"JAVA_HOME=$JAVA_HOME\""

  if [ "$(stat -f -c %T "$HOME")" = ecryptfs ]; then
    echo "the home directory is encrypted until you log in; run 'mosixd start' on that machine after each boot"
  elif enable_unit "$1" "$variables" >/dev/null 2>&1; then
    disable_cron >/dev/null 2>&1
  elif enable_cron "$1" "$variables" >/dev/null 2>&1; then
    return
  elif systemctl --user show-environment >/dev/null 2>&1; then
    echo "your account may not run services; run 'sudo loginctl enable-linger $(id -un)' on that machine, and repeat this command"
  else
    echo "neither systemd's user services nor cron is available to your account; install cron on that machine, and repeat this command"
  fi
}

disable_autostart() {
  [ ! -e "$units/$unit" ] || systemctl --user disable --now "$unit"
  rm -f "$units/$unit" "$units/default.target.wants/$unit"
  disable_cron
} >/dev/null 2>&1
