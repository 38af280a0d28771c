#!/usr/bin/env bash
# Prepares, lists and runs another project's test suite for UpstreamSuitesIT.
#
# usage: suite.sh SUITE version                 print the installed version of the tested package
#        suite.sh SUITE prepare                 download and build the suite into ./tree
#        suite.sh SUITE list default|all        print the test files
#        suite.sh SUITE run LOG-DIR FILE...     print "FILE TAB CASE TAB pass|fail|skip" for each test
#
# list and run start in a copy of the tree. SUITE.sh defines the functions that these steps call.
set -euo pipefail
scripts=$(cd "$(dirname -- "$0")" && pwd)

# Runs apt-get with private package lists, which need no root and leave the system's unchanged.
private_apt() {
  local apt=$PWD/apt file
  local command=(apt-get -qq -o APT::Sandbox::User="$(id -un)" -o Dir::Cache="$apt/cache"
    -o Dir::Etc::sourcelist="$apt/sources.list" -o Dir::Etc::sourceparts="$apt/parts"
    -o Dir::State::lists="$apt/lists")
  if [[ ! -d $apt ]]; then
    mkdir -p "$apt/parts" "$apt/lists/partial" "$apt/cache/archives/partial"
    : >"$apt/sources.list"
    if [[ -e /etc/apt/sources.list ]]; then
      sed -n '/^deb /{p;s//deb-src /p;}' /etc/apt/sources.list >"$apt/sources.list"
    fi
    for file in /etc/apt/sources.list.d/debian*.sources; do
      [[ ! -e $file ]] || sed 's/^Types:.*/Types: deb deb-src/' "$file" >"$apt/parts/${file##*/}"
    done
    "${command[@]}" update
  fi
  "${command[@]}" "$@"
}

installed_version() {
  dpkg-query --show --showformat '${source:Version}\n' "$1"
}

# Debian removes superseded versions from its archive, so this falls back to the current one.
unpack_source() {
  private_apt --download-only source "$1=$(installed_version "$1")" ||
    private_apt --download-only source "$1"
  dpkg-source --no-check --extract ./*.dsc tree
}

# A test file that hangs counts as failed.
with_timeout() {
  timeout --kill-after=10 "${FILE_TIMEOUT_SECONDS:-600}" "$@"
}

# shellcheck source=/dev/null
source "$scripts/$1.sh"
case $2 in
  version) installed_version "$(tested_package)" ;;
  prepare) prepare ;;
  list) if [[ $3 == all ]]; then list_files; else list_files | grep -Ex -f <(default_selection); fi ;;
  run)
    logs=$3
    shift 3
    for file; do
      # run_file prints "CASE TAB OUTCOME" lines, and its diagnostics on stderr.
      status=0
      cases=$(run_file "$file" </dev/null 2>"$logs/${file//\//-}.log") || status=$?
      case $status in
        0) outcome=pass ;;
        77) outcome=skip ;;
        *) outcome=fail ;;
      esac
      while IFS= read -r line; do
        [[ -z $line ]] || printf '%s\t%s\n' "$file" "$line"
      done <<<"$cases"
      printf '%s\t\t%s\n' "$file" "$outcome"
    done
    ;;
esac
