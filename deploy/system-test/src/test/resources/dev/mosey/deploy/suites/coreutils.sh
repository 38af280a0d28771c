# shellcheck shell=bash
# The tests of GNU coreutils, run against the installed programs. See suite.sh.

tested_package() { echo coreutils; }

# Prints make's expansion of a text.
expand_in_makefile() {
  make -s --eval "expand: ; @echo $1" expand
}

prepare() {
  local program programs=()
  unpack_source coreutils
  cd tree || return
  FORCE_UNSAFE_CONFIGURE=1 ./configure -q CFLAGS=-O0 --disable-nls --disable-dependency-tracking
  # shellcheck disable=SC2016,SC2046
  make -s $(expand_in_makefile '$(BUILT_SOURCES)')
  make -s -j "$(nproc)" src/getlimits
  find . -name '*.[oa]' -delete
  for program in $(dpkg-query --listfiles coreutils | grep -E '/s?bin/[^/.]+$'); do
    programs+=("${program##*/}")
    ln -sf "$program" src/
  done
  # The tests call install by its name in the build directory.
  ln -s /usr/bin/install src/ginstall
  # shellcheck disable=SC2016
  {
    echo "export built_programs='${programs[*]} ginstall'"
    expand_in_makefile 'export VERSION=$(VERSION) PACKAGE_VERSION=$(VERSION) host_os=$(host_os)'
    expand_in_makefile 'export host_triplet=$(host_triplet)'
  } >environment
  # shellcheck disable=SC2016
  expand_in_makefile '$(all_tests)' | tr ' ' '\n' | sed 's,^tests/,,' | sort -u >test-files
}

# The test that runs rm -r on the root directory is too risky on a developer's machine.
list_files() {
  grep -vx 'rm/r-root.sh' test-files
}

default_selection() {
  echo '(chgrp|chmod|chown|cp|dd|du|install|ln|ls|mkdir|mv|readlink|rm|rmdir|split|touch)/.*'
  echo '[^/]*/(cat|close-stdout|env-signal|kill|mknod|mktemp|nohup|pwd|realpath|shred|sleep).*'
  echo '[^/]*/(sort-compress\.|stat-|sync|tac|tee|test-N|timeout|truncate|wc-parallel|xattr).*'
  echo 'tail[^/]*/(F-|assert|descriptor|flush|follow|pid|pipe|retry|symlink|truncate|wait).*'
}

# Reproduces TESTS_ENVIRONMENT of tests/local.mk. Make itself would rebuild the programs.
run_file() {
  # shellcheck source=/dev/null
  source ./environment
  export LC_ALL=C LOCALE_FR=none LOCALE_FR_UTF8=none TMPDIR=${TMPDIR:-/tmp} PATH=$PWD/src:$PATH
  export srcdir=. top_srcdir=. abs_srcdir=$PWD abs_top_srcdir=$PWD abs_top_builddir=$PWD
  export CONFIG_HEADER=$PWD/lib/config.h CC=gcc AWK=awk EGREP='grep -E' EXEEXT='' MAKE=make
  export PERL=perl SHELL=/bin/sh VERBOSE=yes fail=0
  if [[ $1 == *.sh ]]; then
    with_timeout sh "./tests/$1" >&2 9>&2
  else
    local options=(-w -Itests -MCuSkip -MCoreutils "-MCuTmpdir qw(tests/$1)")
    [[ $1 != *.xpl ]] || options+=(-T)
    with_timeout perl "${options[@]}" "./tests/$1" >&2 9>&2
  fi
}
