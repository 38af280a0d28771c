#!/bin/bash
# Plays the daemon's part for mosd-live. Images stay on the disk across boots.
#
#   live probe                   prints the result of mosd-live's test migration
#   live save NAME COUNT SCRIPT  checkpoints a shell script once it has added COUNT bytes to the file "ready"
#   live pass NAME NEXT          resumes a copy of a checkpoint, and saves it again under the next name
#   live restore NAME            resumes a copy, creates the file "go", and prints the output and exit status
#   live save-plain              starts a shell as a plain job on alpha, and checkpoints it
#   live resume NODE             resumes that job, and prints its output, the reply and the note
set -u
cd /tmp || exit
live=(/share/mosd-live -g /share/mosd-guard)
# /tmp stands for a directory that all machines share, except for the plain job.
[[ $1 == save-plain || $1 == resume ]] || live+=(-x /tmp)
rm -rf go images replies

# save NAME CONDITION SCRIPT: prints the last reply.
save() {
  {
    until $2 || [ -e ended ]; do sleep 0.2; done
    echo save
    until grep -qs '^unable' replies || [ -e ended ]; do sleep 0.2; done
    touch go
  } | {
    "${live[@]}" /tmp/images sh -c "$3" 3<&0 4>replies 2>&1 </dev/null | cat
    touch ended
  }
  rm ended
  tail -n 1 replies
  [ ! -e images/commit ] || mv -T images/commit "image-$1"
}

has_bytes() { [ "$(stat -c %s ready)" -ge "$1" ]; }

case $1 in
  probe) "${live[@]}" -p ;;
  save)
    mkdir images
    : >ready
    save "$2" "has_bytes $3" "$4"
    ;;
  pass)
    cp -a "image-$2" images
    save "$3" 'test -s replies' true
    ;;
  restore)
    cp -a "image-$2" images
    touch go
    "${live[@]}" /tmp/images true 3</dev/null 4>replies 2>&1 </dev/null | cat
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
