# shellcheck shell=bash
# CPython's regression tests, run against Debian's interpreter. They work in $TMPDIR, whereas the
# other suites work in the mounted directory. See suite.sh.

tested_package() { basename "$(readlink -f /usr/bin/python3)"; }

prepare() {
  local python package
  python=$(tested_package)
  # The standard library's package has the test runner.
  private_apt download "lib$python-testsuite" "lib$python-stdlib"
  for package in ./*.deb; do dpkg-deb --extract "$package" unpacked; done
  mkdir tree
  mv "unpacked/usr/lib/$python/test" tree
}

list_files() {
  (cd test && printf '%s\n' test_*) | sed 's/\.py$//'
}

default_selection() {
  echo 'test_(fcntl|file|fileio|glob|mmap|os|pathlib|posix|shutil|stat|tempfile)'
  echo 'test_(dbm_dumb|filecmp|mailbox|zipimport)'
  echo 'test_(fork1|popen|pty|resource|signal|subprocess|wait3|wait4)'
  echo 'test_(epoll|poll|queue|select|thread|threadsignals|time)'
}

# These cases release their semaphores while spawned workers still use them, and then wait forever
# if a worker is late: https://github.com/python/cpython/pull/130933
deadlocking_cases='test.test_multiprocessing_spawn.*WithManagerTestCondition.test_notify*'

run_file() {
  local report=$PWD/$1.xml status=0
  rm -f "$report"
  PYTHONPATH=$PWD with_timeout /usr/bin/python3 -m test -v --junit-xml "$report" \
    --ignore "$deadlocking_cases" "$1" >&2 || status=$?
  /usr/bin/python3 - "$report" <<'END' || return
import sys
from xml.etree import ElementTree

# A case with a failed subtest has no name, so it counts as missing.
for case in ElementTree.parse(sys.argv[1]).iterfind(".//testcase[@name]"):
    tags = {child.tag for child in case}
    outcome = "fail" if tags & {"error", "failure"} else "skip" if "skipped" in tags else "pass"
    print(case.get("name").split(".", 2)[-1], outcome, sep="\t")
END
  return "$status"
}
