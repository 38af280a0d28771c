# What "moskey add" runs on each machine, in sh, whatever shell its user has. It tells what is there, is told what to do, and does it.
# It speaks in lines of a name and a value. The first is "mosey-add 1": some accounts greet whoever logs in.
# In front of this text stands "launcher", the launcher of the installation that may be copied; behind it the call of main.
set -uf
LC_ALL=C PATH=$PATH:/usr/local/bin:/usr/bin:/bin
export LC_ALL PATH
place=${XDG_DATA_HOME:-$HOME/.local/share}/mosey
link=$HOME/.local/lib/mosey
commands=$HOME/.local/bin
disk=$HOME disk_name="the home directory"
package=
new=

say() { printf '%s %s\n' "$1" "$(printf %s "$2" | tr '\n' '\t')"; }

# Whatever ends this, half a copy does not stay.
finish() { [ -z "$new" ] || rm -rf "$new"; }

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

tell() {
  say mosey-add 1
  say system "$(uname -s) $(uname -m)"
  say libc "$(getconf GNU_LIBC_VERSION 2>/dev/null)"
  say cores "$(getconf _NPROCESSORS_ONLN)"
  say memory_kb "$(sed -n 's/^MemTotal: *\([0-9]*\).*/\1/p' /proc/meminfo)"
  say free_kb "$(df -Pk "$disk" 2>/dev/null | sed -n '$s/.* \([0-9][0-9]*\)  *[0-9]*% .*/\1/p')"
  say disk "$disk_name"
  say user "$(id -u)"
  [ ! -d /run/systemd/system ] || say systemd yes
  say reached "$(reached)"
  say java "$(sh -c "$launcher" find-jdk 2>&1 </dev/null)"
  find_mosey
  say package "$package"
  if [ -n "$bin" ]; then
    say version "$("$bin/moskey" --version 2>&1 </dev/null)"
    say key "$("$bin/moskey" show -o quiet 2>/dev/null </dev/null)"
    say nodes "$("$bin/mosixd" status -o json 2>/dev/null </dev/null)"
  fi
  say end .
}

# Takes an installation from standard input as $place/$1, and has links lead to it.
take() {
  to=$place/$1
  mkdir -p "$place" "${link%/*}" "$commands" || fail "cannot write to $disk_name"
  new=$place/.new-$$
  rm -rf "$new"
  said=$(mkdir "$new" 2>&1 && tar -xzof - --no-same-permissions -C "$new" 2>&1) || fail "cannot copy Mosey: $(printf %s "$said" | sed -n '/^tar: Exiting\|^tar: Child\|^$/!p' | tail -n 1)"
  # Another machine with the same home directory may have been quicker.
  if ! works "$to/bin"; then
    rm -rf "$to"
    mv -T "$new" "$to" 2>/dev/null || works "$to/bin" || fail "cannot write to $to"
  fi
  bin=$to/bin
  said=$("$bin/moskey" --version 2>&1 </dev/null) || fail "Mosey was copied but does not run on that machine: $(printf %s "$said" | head -n 1)"
  if [ -L "$link" ] || [ ! -e "$link" ]; then
    ln -sfn "$to" "$link"
    bin=$link/bin
  fi
  set +f
  for program in "$link"/bin/mos*; do
    name=${program##*/}
    # A command that is there already is the user's own.
    case $name:$(readlink "$commands/$name") in
      mosey-front:*) ;;
      *:"$program") ;;
      *:) [ -e "$commands/$name" ] || ln -s "$program" "$commands/$name" ;;
    esac
  done
  set -f
}

join() {
  "$bin/moskey" join "$@" 2>&1 <<LINE
$invitation
LINE
}

main() {
  tell
  read -r action || exit 1
  [ "$action" != stop ] || exit 0
  read -r folder
  read -r words
  IFS= read -r invitation
  [ "$folder" = - ] || take "$folder"
  # The daemon is started by the link, which leads to the next version after an upgrade.
  PATH=${bin:?}:$PATH
  case $action in
    start) answer=$("$bin/mosixd" start -o json $words 2>&1 </dev/null) ;;
    join) answer=$(join -o json $words) ;;
    serve) serve $words ;;
  esac
  say answer "$answer"
  # Caches belong to the Java that is there.
  if [ "$folder" != - ] && [ ! -d "$bin/../lib/cache" ]; then
    setsid nice "$bin/../libexec/make-caches" >/dev/null 2>&1 </dev/null &
  fi
}
