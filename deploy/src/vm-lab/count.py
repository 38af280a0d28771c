"""Prints a chain of numbers until the file "stop" exists, or as many as the argument says."""

import itertools
import os
import sys

value = 1
for step in range(int(sys.argv[1])) if len(sys.argv) > 1 else itertools.count():
    for index in range(100_000):
        value = (value * 31 + index) % 1_000_003
    print(step, value, (value**0.5).hex(), flush=True)
    if os.path.exists("stop"):
        break
