#!/bin/bash
# Usage: broker.sh SLOT_COMMAND...
# Stands in for the queue: keeps as many slots running on this machine as mosd-spread asks for.
address=${HOME_ADDRESS:-127.0.0.1}
echo "address $address"
read -r _ port key
export MOSEY_HOST=local MOSEY_SPREAD_ADDRESS=$address MOSEY_SPREAD_PORT=$port MOSEY_SPREAD_KEY=$key
wanted=0 memory=0 slots=()
while true; do
  if read -r -t 0.05 -n 1 first; then
    read -r rest
    [[ $first != s ]] || read -r _ wanted memory <<<"$rest"
  elif (($? <= 128)); then
    exit
  fi
  for i in "${!slots[@]}"; do kill -0 "${slots[i]}" 2>/dev/null || unset 'slots[i]'; done
  while ((${#slots[@]} < wanted)); do
    MOSEY_SPREAD_MEMORY_MB=$memory "$@" >/dev/null 2>>"${SLOT_ERRORS:-/dev/null}" &
    slots+=($!)
  done
done
