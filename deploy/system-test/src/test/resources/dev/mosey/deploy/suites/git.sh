# shellcheck shell=bash
# Git's tests, run against the installed git. See suite.sh.

tested_package() { echo git; }

prepare() {
  unpack_source git
  make -s -C tree -j "$(nproc)" CFLAGS=-O0 NO_CURL=1 NO_EXPAT=1 NO_GETTEXT=1 NO_OPENSSL=1 \
    NO_TCLTK=1 GIT-BUILD-OPTIONS t/helper/test-tool
  make -s -C tree/templates
  find tree -name '*.[oa]' -not -path 'tree/t/t[0-9]*' -delete
}

list_files() {
  (cd t && printf '%s\n' t[0-9][0-9][0-9][0-9]-*.sh)
}

default_selection() {
  # Permissions, signals, file times, filters, Unix sockets and child processes.
  echo 't00(01|03|04|05|10|20|21|50|52|55|61|66|70)-.*|t030[12]-.*'
  # Large files, shared repositories, locks, the index and hooks.
  echo 't1(050|060|301|304|404|410|416|450|600|700|701|800)-.*'
  # Checkouts, also in parallel, and a deleted current directory.
  echo 't2(00[0-9]|08[01]|10[0-8]|40[13]|501)-.*|t3(300|600|700)-.*'
  # Packs, local clones, garbage collection, renames and hooks.
  echo 't5(300|304|605)-.*|t650[01]-.*|t7(001|300|503)-.*'
}

run_file() {
  local status=0
  cd t || return
  GIT_TEST_INSTALLED=/usr/bin with_timeout sh "./$1" --verbose-log |
    sed -En 's/^ok ([0-9]+) # skip.*/\1\tskip/p; s/^ok ([0-9]+) .*/\1\tpass/p
      s/^not ok ([0-9]+) .*/\1\tfail/p' || status=$?
  cat "test-results/${1%.sh}.out" >&2
  return "$status"
}
