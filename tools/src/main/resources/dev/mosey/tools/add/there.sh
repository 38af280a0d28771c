# What "moskey add" runs on each machine, in sh, whatever shell its user has. It tells what is there, is told what to do, and does it.
# It speaks in lines of a name and a value. The first is "mosey-add 1": some accounts greet whoever logs in.
# In front of this text stands "launcher", the launcher of the installation that may be copied; behind it the call of main.
set -uf
LC_ALL=C PATH=$PATH:/usr/local/bin:/usr/bin:/bin
export LC_ALL PATH
keys=${MOSEY_KEY_DIR:-${XDG_CONFIG_HOME:-$HOME/.config}/mosey}
state=${XDG_STATE_HOME:-$HOME/.local/state}/mosey
share=${XDG_DATA_HOME:-$HOME/.local/share}
place=$share/mosey
link=$HOME/.local/lib/mosey
commands=$HOME/.local/bin
disk=$HOME disk_name="the home directory"
# Upgrades and removals find the directory of --install-dir through the link.
case ${install_dir:+given}:$(readlink "$link") in
  given:*) place=$install_dir/mosey ;;
  :/*/mosey/mosey-*-????????????) place=$(dirname "$(readlink "$link")") ;;
esac
if [ "$place" != "$share/mosey" ]; then
  disk=$place disk_name=$place
  until [ -d "$disk" ]; do disk=$(dirname "$disk"); done
fi
package=
new= key= nodes=

say() { printf '%s %s\n' "$1" "$(printf %s "$2" | tr '\n' '\t')"; }

# Whatever ends this, half a copy does not stay.
finish() { [ -z "$new" ] || rm -rf "$new" "$new.deb"; }

fail() {
  finish
  say failed "$1"
  exit 1
}
trap finish EXIT
trap 'exit 1' HUP INT TERM PIPE

reached() { printf %s "${SSH_CONNECTION-}" | cut -d ' ' -f 3; }

works() { [ -x "$1/moskey" ] && "$1/moskey" --version >/dev/null 2>&1 </dev/null; }

# Sets bin to the folder of the commands of the Mosey that is here; empty where there is none.
find_mosey() {
  called=$(command -v moskey) || called=
  for bin in "$link/bin" "${called%/*}" /opt/mosey/bin /usr/lib/mosey/bin; do
    [ ! -x "$bin/moskey" ] || return 0
  done
  bin=
}

# Runs the command after $1, and fails with $1 and the command's error.
must() {
  what=$1
  shift
  said=$("$@" 2>&1 </dev/null) || fail "$what: $(printf %s "$said" | tail -n 2 | sed -e 's/^hint:/;/' -e 's/^[a-z_]*: //' | tr -d '\n')"
}

# Must agree with Installation.build().
build() (
  set +f
  cd "$(installation)" && cat lib/mosey-*.jar lib/node/mosey-*.jar lib/node/native/mosd-* 2>/dev/null | sha256sum | cut -c 1-12
)

installation() { readlink -f "$bin/moskey" | sed 's,/bin/[^/]*$,,'; }

daemon_pids() { printf %s "$nodes" | grep -o '"pid":[0-9]*' | cut -d : -f 2; }

# Prints the system property $2 of the daemon with PID $1.
property() { tr '\0' '\n' <"/proc/$1/cmdline" | sed -n "s/^-D$2=//p"; }

# Succeeds if a daemon runs other files than the installed ones.
is_stale() {
  for pid in $(daemon_pids); do
    [ "$(property "$pid" mosey.home)" = "$(installation)" ] || return 0
    ! grep -q '/lib/node/native/.* (deleted)$' "/proc/$pid/maps" || return 0
  done
  return 1
}

tell() {
  say mosey-add 1
  say system "$(uname -s) $(uname -m)"
  say libc "$(getconf GNU_LIBC_VERSION 2>/dev/null)"
  cxx=$(/sbin/ldconfig -p 2>/dev/null | sed -n '/libstdc++\.so\.6 (.*64.*)/{s/.* //p;q;}')
  [ -z "$cxx" ] || grep -qF GLIBCXX_3.4.22 "$cxx" || say old_libstdcxx yes
  say cores "$(getconf _NPROCESSORS_ONLN)"
  say memory_kb "$(sed -n 's/^MemTotal: *\([0-9]*\).*/\1/p' /proc/meminfo)"
  say free_kb "$(df -Pk "$disk" 2>/dev/null | sed -n '$s/.* \([0-9][0-9]*\)  *[0-9]*% .*/\1/p')"
  say disk "$disk_name"
  [ -z "$install_dir" ] || [ -w "$disk" ] || say unwritable "$disk"
  say user "$(id -u)"
  say host "$(uname -n)"
  [ ! -d /run/systemd/system ] || say systemd yes
  say reached "$(reached)"
  say java "$(sh -c "$launcher" find-jdk 2>&1 </dev/null)"
  find_mosey
  say package "$package"
  if [ -n "$bin" ]; then
    say version "$("$bin/moskey" --version 2>&1 </dev/null)"
    key=$("$bin/moskey" show --key-dir "$keys" -o quiet 2>/dev/null </dev/null)
    nodes=$("$bin/mosixd" status --key-dir "$keys" -o json 2>/dev/null </dev/null)
    say key "$key"
    say nodes "$nodes"
    say build "$(build)"
    ! is_stale || say stale yes
  fi
  say end .
}

# Takes an installation from standard input as $place/$1, and has links lead to it.
take() {
  to=$place/$1
  mkdir -p "$place" "${link%/*}" "$commands" || fail "cannot write to $disk_name"
  case ,$(findmnt -n -o OPTIONS -T "$place" 2>/dev/null | tail -n 1), in
    *,noexec,*) fail "$place is on a file system that is mounted noexec; choose another directory with --install-dir, and one for --data" ;;
  esac
  new=$place/.new-$$
  rm -rf "$new"
  said=$(mkdir "$new" 2>&1 && tar -xzof - --no-same-permissions -C "$new" 2>&1) || fail "cannot copy Mosey: $(printf %s "$said" | sed -n '/^tar: Exiting\|^tar: Child\|^$/!p' | tail -n 1)"
  said=$("$new/bin/moskey" --version 2>&1 </dev/null) || fail "Mosey was copied but does not run on that machine: $(printf %s "$said" | head -n 1)"
  [ "$action" != upgrade ] || must "the new version rejects the node's settings" check_settings "$new/bin"
  if [ -n "$package" ]; then
    upgrade_package
    return
  fi
  # Another machine with the same home directory may have been quicker.
  if ! works "$to/bin"; then
    rm -rf "$to"
    mv -T "$new" "$to" 2>/dev/null || works "$to/bin" || fail "cannot write to $to"
  fi
  bin=$to/bin
  activate
}

check_settings() { MOSEY_KEY_DIR=$keys "$1/mos_checkconf"; }

# Makes $to the installation in use.
activate() {
  if [ -L "$link" ] || [ ! -e "$link" ]; then
    ln -sfn "$to" "$link"
    bin=$link/bin
  fi
  set +f
  for program in "$link"/bin/*; do
    name=${program##*/}
    case $name in mos*) ;; *) ! command -v "$name" >/dev/null || continue ;; esac
    # A command that is there already is the user's own.
    case $name:$(readlink "$commands/$name") in
      mosey-front:* | launch:*) ;;
      *:"$program") ;;
      *:) [ -e "$commands/$name" ] || ln -s "$program" "$commands/$name" ;;
    esac
  done
  mkdir -p "$share/man/man1" "$share/bash-completion/completions"
  ln -s "$link"/share/man/man1/* "$share/man/man1" 2>/dev/null
  ln -s "$link"/share/completions/bash/mos* "$share/bash-completion/completions" 2>/dev/null
  set -f
}

# A daemon restarts through the path that started it, so only a link can lead to a new version.
check_launchers() {
  for pid in $(daemon_pids); do
    case $(property "$pid" mosey.launcher) in
      "$link"/* | "$commands"/*) [ ! -L "$link" ] || continue ;;
    esac
    fail "the node runs from $(property "$pid" mosey.home), which 'moskey add' did not install; upgrade that installation, then run 'mosixd restart' there"
  done
}

upgrade() {
  if is_stale; then must "cannot restart the node" "$bin/mosixd" restart "$@"; fi
  ! is_stale || fail "the node still runs another installation than $(installation); drain it, then stop and start it"
  answer=done
}

delete_key() { rm -rf "$keys/cluster.pem" "$keys/token" "$keys/changing"; }

# Deletes the snapshot stores that the nodes have recorded, and those of older versions below $1.
delete_snapshots() {
  for name in $(printf %s "$nodes" | grep -o '"name":"[^"]*' | cut -d '"' -f 4); do
    for store in "$(cat "$keys/run/$name.snapshots" 2>/dev/null)" "$1/$name/guests.d/snapshots-1" "$1.guests/$name/snapshots-1"; do
      case $store in /*snapshots-1) [ ! -d "$store/content" ] || must "cannot delete the snapshots" rm -rf "$store" ;; esac
    done
    rm -f "$keys/run/$name.snapshots"
  done
}

uninstall() {
  must "cannot stop the node" "$bin/mosixd" stop
  disable_autostart </dev/null
  delete_snapshots "$state"
  if [ "$(find "$state" -maxdepth 1 -name 'nodes*.json' 2>/dev/null | wc -l)" -gt 1 ]; then
    answer="Mosey and the key remain, because other machines share the home directory"
    return
  fi
  delete_key
  answer="job history and output remain in the node's data directory"
  case $(readlink "$link") in
    "$place"/*)
      find "$commands" "$share/man/man1" "$share/bash-completion/completions" -maxdepth 1 -lname "$link/*" -delete 2>/dev/null
      must "cannot delete Mosey" find "$place" -maxdepth 1 -name 'mosey-*' -exec rm -rf "$link" {} +
      ;;
    *) answer="$answer; $(installation) remains, because 'moskey add' did not install it" ;;
  esac
}

join() {
  "$bin/moskey" join "$@" 2>&1 <<LINE
$invitation
LINE
}

main() {
  tell
  read -r action autostart || exit 1
  [ "$action" != stop ] || exit 0
  read -r folder
  read -r words
  IFS= read -r invitation
  IFS= read -r data
  [ "$action" != upgrade ] || [ "$folder" = - ] || check_launchers
  [ "$folder" = - ] || take "$folder"
  # The daemon is started by the link, which leads to the next version after an upgrade.
  PATH=${bin:?}:$PATH
  # Without this, root's personal commands would act on the machine's service.
  export MOSEY_KEY_DIR="$keys"
  case $action in
    start) answer=$("$bin/mosixd" start -o json $words 2>&1 </dev/null) ;;
    join) answer=$(join -o json $words ${data:+--data "$data"}) ;;
    keep) answer=$nodes ;;
    serve) serve $words ;;
    upgrade) upgrade $words ;;
    remove) uninstall ;;
  esac
  # A node that 'moskey remove' took out is still drained.
  case $key:$answer in :*'"state":"up"'*) MOSEY_NO_SERVER=1 "$bin/mosctl" undrain >/dev/null 2>&1 </dev/null ;; esac
  case $autostart:$answer in autostart:*'"state":"up"'*) say boot_problem "$(enable_autostart "$bin" "$keys" "$state" </dev/null)" ;; esac
  finish
  say answer "$answer"
  # Caches belong to the Java that is there.
  if [ "$folder" != - ] && [ ! -d "$bin/../lib/cache" ] && [ ! -d "$bin/../lib/java" ]; then
    setsid nice "$bin/../libexec/make-caches" >/dev/null 2>&1 </dev/null &
  fi
}
