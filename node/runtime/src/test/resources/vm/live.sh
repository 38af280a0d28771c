#!/bin/bash
# Plays the daemon's part for mosd-live and the program in registers.c. Images stay on the disk across boots.
#
#   live probe          prints the result of mosd-live's test migration
#   live save NAME      starts the program and checkpoints it
#   live restore NAME   resumes a copy of that checkpoint, and prints the output and exit status
set -u
cd /tmp || exit
live=(/share/mosd-live -g /share/mosd-guard)
[ ! -e /share/criu ] || live+=(-c /share/criu/criu)
rm -rf go images

case $1 in
  probe) "${live[@]}" -p ;;
  save)
    mkdir images
    rm -f ready
    { timeout 300 sh -c 'until [ -e ready ]; do sleep 0.2; done'; echo save; } |
      "${live[@]}" /tmp/images /share/registers 3<&0 4>&1 2>&1 </dev/null | cat
    mv -T images/commit "image-$2"
    ;;
  restore)
    cp -a "image-$2" images
    touch go
    "${live[@]}" /tmp/images /share/registers 3</dev/null 4>replies 2>&1 </dev/null | cat
    echo "status ${PIPESTATUS[0]}, $(<replies)"
    ;;
esac
