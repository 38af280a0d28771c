"""Runs each workflow engine's Slurm backend with more jobs than fit on three separate machines.

SLOTS is the number of slots per node. Each job requests all of them, and reads a file that exists
only on this machine.
"""

import os
import pathlib
import socket
import subprocess
import tempfile
import time
import unittest

SLOTS = int(os.environ["SLOTS"])
INPUTS = list(range(1, 7))

BATCHTOOLS = f"""
library(batchtools)
registry = makeRegistry("registry", seed = 1)
registry$cluster.functions = makeClusterFunctionsSlurm("slurm-simple", fs.latency = 5)
batchMap(function(x) {{
  set.seed(as.integer(Sys.getenv("SLURM_JOB_ID")))
  Sys.sleep(8)
  paste(x * scan("factor"), Sys.info()[["nodename"]])
}}, 1:6)
submitJobs(data.frame(job.id = 1:6, chunk = 1L),
           list(walltime = 1200, memory = 500, ncpus = {SLOTS}, chunks.as.arrayjobs = TRUE))
stopifnot(nrow(findQueued()) > 0, nrow(findExpired()) == 0, waitForJobs(sleep = 1))
writeLines(unlist(reduceResultsList()), "results")
"""

SNAKEFILE = """
rule all:
    input: expand("part.{x}", x=range(1, 7))
    output: "results"
    shell: "cat {input} >{output}"
rule multiply:
    input: "factor"
    output: "part.{x}"
    threads: int(os.environ["SLOTS"])
    shell: "sleep 5; echo $(({wildcards.x} * $(cat {input}))) $(hostname) >{output}"
"""


def multiply(x):
    time.sleep(3)  # Occupies the slot, so that other jobs queue.
    return x * int(pathlib.Path("factor").read_text()), socket.gethostname()


class Engines(unittest.TestCase):
    def setUp(self):
        os.chdir(tempfile.mkdtemp(dir=pathlib.Path.home()))
        pathlib.Path("factor").write_text("7\n")

    def check(self, results):
        self.assertEqual([int(value) for value, _ in results], [7 * x for x in INPUTS])
        self.assertGreater(len({host for _, host in results}), 1)
        self.wait_until(lambda: not self.queue())

    def check_file(self):
        self.check([line.split() for line in pathlib.Path("results").read_text().splitlines()])

    def queue(self):
        return sorted(subprocess.check_output(["squeue", "-rho", "%t"], text=True).split())

    def wait_until(self, condition):
        deadline = time.monotonic() + 120
        while not condition():
            self.assertLess(time.monotonic(), deadline, self.queue())
            time.sleep(0.5)

    def test_batchtools(self):
        pathlib.Path("workflow.R").write_text(BATCHTOOLS)
        subprocess.check_call(["Rscript", "workflow.R"])
        self.check_file()

    def test_snakemake(self):
        pathlib.Path("Snakefile").write_text(SNAKEFILE)
        subprocess.check_call(
            ["snakemake", "--slurm", "--jobs", "20", "--default-resources",
             "slurm_account=lab", "slurm_partition=mosey", "mem_mb=500", "runtime=10"],
            env={**os.environ, "MOSEY_ACCOUNTS": "lab"},
        )
        self.check_file()

    def test_submitit(self):
        import submitit

        executor = submitit.AutoExecutor("logs/%j", cluster="slurm")
        executor.update_parameters(timeout_min=10, cpus_per_task=SLOTS, slurm_account="lab")
        self.check([job.result() for job in executor.map_array(multiply, INPUTS)])

    def test_dask(self):
        from dask.distributed import Client
        from dask_jobqueue import SLURMCluster

        scheduler = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0"}
        with SLURMCluster(
            cores=1, job_cpu=SLOTS, memory="1GB", scheduler_options=scheduler
        ) as cluster, Client(cluster) as client:
            cluster.scale(jobs=4)
            client.wait_for_workers(3, timeout=120)
            results = client.gather(client.map(multiply, INPUTS))
            self.assertEqual(self.queue(), ["PD", "R", "R", "R"])
        self.check(results)

    def test_parsl(self):
        import parsl
        from parsl.launchers import SrunLauncher
        from parsl.providers import SlurmProvider

        @parsl.python_app
        def app(x):
            import pathlib
            import socket
            import time

            time.sleep(3)
            return x * int(pathlib.Path("factor").read_text()), socket.gethostname()

        # Parsl submits with --exclusive by default.
        provider = SlurmProvider(init_blocks=4, max_blocks=4, launcher=SrunLauncher())
        executor = parsl.HighThroughputExecutor(
            address="127.0.0.1", max_workers_per_node=1, provider=provider
        )
        with parsl.load(parsl.Config([executor], strategy="none")):
            self.wait_until(lambda: len(executor.connected_managers()) >= 3)
            results = [future.result(120) for future in [app(x) for x in INPUTS]]
            self.assertEqual(self.queue(), ["PD", "R", "R", "R"])
        self.check(results)


if __name__ == "__main__":
    unittest.main()
