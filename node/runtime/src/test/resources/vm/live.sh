#!/bin/bash
# Plays the daemon's part for mosd-live and the program in registers.c. Images stay on the disk across boots.
#
#   live probe          prints the result of mosd-live's test migration
#   live save NAME      starts the program and checkpoints it
#   live restore NAME   resumes a copy of that checkpoint, and prints the output and exit status
#   live save-plain     starts a shell as a plain job on alpha, and checkpoints it
#   live resume NODE    resumes that job, and prints its output, the reply and the note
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
  save-plain)
    mkdir images
    echo input >/dev/shm/staged
    # shellcheck disable=SC2016 # The job expands the variable.
    script='cd /; echo own >$TMPDIR/f; : >/dev/shm/ready; until grep -q mosd-live /proc/1/comm; do sleep 0.2; done; cat $TMPDIR/f /dev/shm/staged'
    { timeout 300 sh -c 'until rm /dev/shm/ready 2>&-; do sleep 0.2; done'; echo save; } |
      "${live[@]}" -n alpha -l /tmp/list /tmp/images sh -c "$script" 3<&0 4>&1 2>&1 </dev/null | cat
    mv -T images/commit image-plain
    ;;
  resume)
    cp -a image-plain images
    "${live[@]}" -n "$2" -l /tmp/list /tmp/images sh 3</dev/null 4>replies 2>&1 </dev/null | cat
    cat replies
    "${live[@]}" -l /tmp/list -k
    ;;
esac
