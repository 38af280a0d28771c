"""Runs a command many times on another scheduler, with two slots: peer.py NAME COMMAND...

Each line of input is a number of runs, and is answered with "done". The caller provides a
network namespace with nothing but loopback, and an empty working directory.
"""

import importlib
import json
import os
import shlex
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

Runner = Callable[[int], object]

NOMAD_URL = "http://127.0.0.1:4646/v1/"
NOMAD_CONFIG = """
data_dir = "%s/nomad/data"
bind_addr = "127.0.0.1"
disable_update_check = true
advertise {
  http = "127.0.0.1"
  rpc  = "127.0.0.1"
  serf = "127.0.0.1"
}
consul {
  auto_advertise   = false
  server_auto_join = false
  client_auto_join = false
}
server {
  enabled          = true
  bootstrap_expect = 1
}
client {
  enabled           = true
  network_interface = "lo"
  cpu_total_compute = 2000
  options = {
    "driver.allowlist"     = "raw_exec"
    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"
  }
}
plugin "raw_exec" {
  config { enabled = true }
}
"""


def execute(command: list[str]) -> None:
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


def start_daemon(stack: ExitStack, command: list[str], is_ready: Callable[[], object]) -> None:
    daemon = stack.enter_context(subprocess.Popen(command, stdout=sys.stderr))
    stack.callback(daemon.kill)
    deadline = time.monotonic() + 60
    while daemon.poll() is None and time.monotonic() < deadline:
        try:
            if is_ready():
                return
        except (OSError, subprocess.CalledProcessError):
            pass
        time.sleep(0.2)
    sys.exit(f"{command[0]} did not start")


def start_ray(stack: ExitStack, command: list[str]) -> Runner:
    ray: Any = importlib.import_module("ray")
    # Without this file, Ray asks the cloud providers' metadata addresses where it runs.
    Path("ray_bootstrap_config.yaml").write_text("provider: {type: local}\n")
    os.environ.update(HOME=os.getcwd(), RAY_USAGE_STATS_ENABLED="0")
    ray.init(num_cpus=2, include_dashboard=False, log_to_driver=False)
    stack.callback(ray.shutdown)
    remote = ray.remote(execute)
    return lambda count: ray.get([remote.remote(command) for _ in range(count)])


def start_dask(stack: ExitStack, command: list[str]) -> Runner:
    dask: Any = importlib.import_module("distributed")
    client = dask.Client(n_workers=2, threads_per_worker=1, dashboard_address=None)
    stack.callback(client.close)
    return lambda count: client.gather(client.map(execute, [command] * count, pure=False))


def start_pueue(stack: ExitStack, command: list[str]) -> Runner:
    for name in ("HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_RUNTIME_DIR"):
        os.environ[name] = os.getcwd()
    start_daemon(stack, ["pueued"], lambda: subprocess.check_output(["pueue", "parallel", "2"]))

    def run(count: int) -> None:
        for _ in range(count):
            execute(["pueue", "add", "--", shlex.join(command)])
        execute(["pueue", "wait", "--quiet", "--status", "success"])
        execute(["pueue", "clean"])

    return run


def ask_nomad(path: str, body: object = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    with urllib.request.urlopen(NOMAD_URL + path, data) as response:
        return json.load(response)


def start_nomad(stack: ExitStack, command: list[str]) -> Runner:
    Path("nomad").mkdir()
    Path("nomad.hcl").write_text(NOMAD_CONFIG % os.getcwd())
    start_daemon(
        stack,
        ["nomad", "agent", "-config", "nomad.hcl"],
        lambda: any(node["Status"] == "ready" for node in ask_nomad("nodes")),
    )

    def run(count: int) -> None:
        name = f"bench-{time.monotonic_ns()}"
        task = {
            "Name": "task",
            "Driver": "raw_exec",
            "Config": {"command": command[0], "args": command[1:]},
            "Resources": {"CPU": 1000, "MemoryMB": 16},
            "LogConfig": {"MaxFiles": 1, "MaxFileSizeMB": 1},
        }
        group = {"Name": "all", "Count": count, "Tasks": [task], "EphemeralDisk": {"SizeMB": 10}}
        ask_nomad("jobs", {"Job": {"ID": name, "Type": "batch", "TaskGroups": [group]}})
        while (summary := ask_nomad(f"job/{name}/summary")["Summary"]["all"])["Complete"] < count:
            if summary["Failed"]:
                sys.exit("a task failed on Nomad")
            time.sleep(0.05)

    return run


def main() -> None:
    starters = {"Ray": start_ray, "Dask": start_dask, "pueue": start_pueue, "Nomad": start_nomad}
    with ExitStack() as stack:
        run = starters[sys.argv[1]](stack, sys.argv[2:])
        for line in sys.stdin:
            run(int(line))
            print("done", flush=True)


if __name__ == "__main__":
    main()
