"""Migrates a program directly between two instances of mosd-live, in the current directory.

usage: direct.py PROGRAMS COUNT COMMAND...

Plays both daemons. After COUNT migrations, it abandons one more, and resumes the job from the image
that the source completes. Prints the tracking methods and the program's output.
"""

import contextlib
import os
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

PROGRAMS = Path(sys.argv[1])
CRIU = PROGRAMS / "criu/criu"
OUTPUT, OUTPUT_END = os.pipe()


class Host:
    def __init__(self, name, *options):
        self.images = Path(name).absolute()
        self.images.mkdir(exist_ok=True)
        command = [PROGRAMS / "mosd-live", "-g", PROGRAMS / "mosd-guard", "-x", Path.cwd()]
        command += options
        command += ["-c", CRIU if CRIU.exists() else "criu", self.images, *sys.argv[3:]]
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", *command],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=OUTPUT_END,
            text=True,
        )

    def request(self, command, expected):
        print(command, file=self.process.stdin, flush=True)
        while (reply := self.process.stdout.readline().strip()).startswith("copying "):
            methods.add(reply.split()[-1])
        if reply != expected:
            sys.exit(f"expected {expected!r}, but got {reply!r}")

    def kill(self):
        self.process.kill()
        self.process.wait()


def in_background(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


def forward(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 20):
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


def relay(listener):
    first, second = listener.accept()[0], listener.accept()[0]
    in_background(forward, first, second)
    forward(second, first)


def copy_output():
    while data := os.read(OUTPUT, 4096):
        os.write(1, data)


def anonymous_kib(pid):
    with contextlib.suppress(OSError, IndexError):
        own = Path(f"/proc/{pid}/status").read_text().split("RssAnon:")[1].split()[0]
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        return int(own) + sum(map(anonymous_kib, children))
    return 0


def stage(source, number):
    path = Path(f"socket-{number}").absolute()
    in_background(relay, socket.create_server(str(path), family=socket.AF_UNIX))
    target = Host(f"images-{number}", "-r", path)
    source.request(f"copy {number} {path}", f"copied {number}")
    if anonymous_kib(target.process.pid) > 2 * anonymous_kib(source.process.pid):
        sys.exit("the target uses far more memory than the job")
    time.sleep(0.3)  # The last pass must have changes to find.
    source.request("hold\nsave", "held")
    if not (source.images / "commit/placement").exists():
        sys.exit("the image is not partial")
    return target


methods = set()
output = in_background(copy_output)
host = Host("images-first")
host.request("", "up")
while not Path("started").exists():
    time.sleep(0.1)
count = int(sys.argv[2])
for migration in range(count):
    next_host = stage(host, migration)
    (host.images / "commit").rename(next_host.images)
    next_host.request("restore", "up")
    host.kill()
    host = next_host
stage(host, count).kill()
host.request(f"complete {1 << 40}", "completed")
host.kill()
host = Host(host.images)
host.request("", "up")
print(*sorted(methods), flush=True)
Path("finish").touch()
status = host.process.wait()
os.close(OUTPUT_END)
output.join()
sys.exit(status)
