"""late-reader.py PROGRAMS: has a checkpoint taken, and is slow to read that it was."""

import os
import select
import subprocess
import sys
import tempfile
import time

programs = sys.argv[1]
criu = programs + "/criu/criu" if os.path.isdir(programs + "/criu") else "criu"


def await_more_than(size: int) -> None:
    while os.path.getsize("out") <= size:
        time.sleep(0.01)  # sleeps because nothing tells of a byte in a file


with tempfile.TemporaryDirectory() as here:
    os.chdir(here)
    os.mkdir("images")
    os.mkfifo("answers")
    answers = os.open("answers", os.O_RDWR)
    live = subprocess.Popen(
        ["sh", "-c", 'exec "$@" 3<&0 4>answers </dev/null >>out 2>&1', "sh"]
        + [programs + "/mosd-live", "-c", criu, "-g", programs + "/mosd-guard"]
        + ["-x", here, here + "/images"]
        + ["perl", "-e", "$| = 1; while (1) { print 1; select undef, undef, undef, 0.005 }"],
        stdin=subprocess.PIPE,
        bufsize=0,
    )
    try:
        print(os.read(answers, 999).decode(), end="")
        await_more_than(0)
        live.stdin.write(b"keep\n")
        select.select([answers], [], [])
        written = os.path.getsize("out")
        time.sleep(0.3)  # sleeps because that nothing happens takes a while to be seen
        print("written meanwhile:", os.path.getsize("out") - written)
        print(os.read(answers, 999).decode(), end="")
        await_more_than(written)
    finally:
        live.terminate()
        live.wait()
