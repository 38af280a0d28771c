# shellcheck shell=bash
# The administrator's part of deploy/afternoon: installation, configuration and removal.

# Runs the manual's first code block unchanged: install_and_add PACKAGE MANUAL.
install_and_add() {
  local package=$1 manual=$2 commands line name
  chapter "install, as in the manual"
  as admin@pc0 'cat >mosey_lab.deb' <"$package"
  mapfile -t commands < <(awk '/^```/ { if (inside++) exit; next } inside' "$manual")
  for line in "${commands[@]}"; do types admin@pc0 "$line"; done
  for name in pc0 pc1 pc2 pc3 pc4; do
    await as "bob@$name" "mosctl status | grep -cw up | grep -x 5"
    as "bob@$name" 'hash migrate mon features && man -w mosq && getent group mosey-admin && ls /etc/pam.d/mosey' >/dev/null ||
      fail "the installation on $name is incomplete"
    await as "bob@$name" "features $name -o json | grep 'any program moves here'"
  done
  shows bob@pc0 'moskey add pc2' 'only root can read the key'
  shows admin@pc0 'sudo moskey add pc2' 'already a node'
  shows admin@pc0 'sudo moskey upgrade' 'pc4 +up to date'
  types cy@pc3 'mosctl status -o wide'
  types admin@pc0 'sudo mosctl doctor'
}

configure_owner() {
  chapter "pc3 gets an owner while it runs a job"
  submit_counter bob@pc0 bystander --on pc3
  types admin@pc3 'sudo mosconf --set mosd.users.machine-owner=cy --set mosd.guests.when-idle=10s'
  types admin@pc3 'sudo mos_checkconf && sudo mosixd restart'
  finish_counter bob@pc0 bystander
}

remove_nodes() {
  chapter "pc1 shuts down with a guest, and pc3 is removed"
  types admin@pc0 'sudo mosctl block pc0 && sudo mosctl block pc2'
  submit_counter bob@pc0 evacuee --move transparent --not pc3
  types admin@pc0 'sudo mosctl noblock pc0 && sudo mosctl noblock pc2'
  types admin@pc1 'sudo systemctl poweroff'
  await as bob@pc0 "mosq show evacuee -o json | grep '\"host\":\"pc[02]\"'"
  unplug pc1
  finish_counter bob@pc0 evacuee
  shows admin@pc0 'sudo moskey remove pc3' 'pc3 +removed'
  as root@pc3 '! command -v mosq && ! systemctl -q is-active mosd' || fail "Mosey is still installed on pc3"
}
