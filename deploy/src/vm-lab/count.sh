#!/bin/sh
# Prints a chain of numbers through a pipeline until the file "stop" exists, or as many as the argument says.
step=0 value=1
while [ "$step" != "${1-}" ] && [ ! -e stop ]; do
  value=$(seq 30000 | awk -v value="$value" '{ value = (value * 31 + $1) % 1000003 } END { print value }')
  echo "$step $value"
  step=$((step + 1))
done | sed -u 's/^/step /'
