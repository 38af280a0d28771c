#!/bin/bash
# Connects mosd-spread on one machine to slots on the other end of its link.
#
#   spread serve NUMBER          gives this machine an address, and starts slots for the other one
#   spread run NUMBER COMMAND... runs the command, whose processes leave as often as they can, and writes /tmp/visits
set -eu
case $1 in
  serve)
    busybox ip address add "198.18.0.$2/24" dev eth0
    busybox ip link set eth0 up
    setpriv --reuid 1000 --regid 1000 --clear-groups busybox nc -ll -p 7000 -e "$0" slot >/dev/null 2>&1 &
    ;;
  slot)
    read -ra variables
    exec env "${variables[@]}" mosd-spread slot
    ;;
  run)
    export HOME_ADDRESS=198.18.0.$2 MOSEY_SPREAD_FORCE=1 MOSEY_SPREAD_LOG=/tmp/visits
    rm -f /tmp/visits
    cd "$(mktemp -d)"
    exec mosd-spread run 4 /share/broker.sh "$0" request "198.18.0.$((3 - $2))" "${@:3}"
    ;;
  request) env | grep -E '^MOSEY_(HOST|SPREAD_(ADDRESS|PORT|KEY|MEMORY_MB))=' | paste -s | busybox nc "$2" 7000 ;;
esac
