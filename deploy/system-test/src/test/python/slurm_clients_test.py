"""submitit and dask-jobqueue, as they are, with Mosey's Slurm commands on the PATH."""

import operator
import os
import pathlib
import time
import unittest
from collections.abc import Callable

import submitit
from dask.distributed import Client
from dask_jobqueue import SLURMCluster


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError("waited in vain")
        # sleeps because neither library tells
        time.sleep(0.2)


def state(job: submitit.Job) -> str:
    return job.get_info("force").get("State", "")


class Resumed(submitit.helpers.Checkpointable):
    """Waits to be interrupted the first time, and ends the second."""

    def __init__(self) -> None:
        self.calls = 0

    def __call__(self, begun: pathlib.Path) -> int:
        self.calls += 1
        begun.touch()
        until(lambda: self.calls > 1)
        return self.calls


class Submitit(unittest.TestCase):
    def setUp(self) -> None:
        self.executor = submitit.AutoExecutor(folder="submitit/%j")
        self.executor.update_parameters(timeout_min=10, mem_gb=0.3)
        self.assertEqual(self.executor.cluster, "slurm")

    def test_an_array_brings_its_results(self) -> None:
        self.executor.update_parameters(slurm_array_parallelism=2)
        jobs = self.executor.map_array(operator.mul, [1, 2, 3], [4, 5, 6])
        self.assertEqual([job.result() for job in jobs], [4, 10, 18])
        until(lambda: state(jobs[2]) == "COMPLETED")

    def test_each_task_of_a_job_has_its_rank_and_its_output(self) -> None:
        def rank() -> int:
            print("said by", submitit.JobEnvironment().global_rank)
            return submitit.JobEnvironment().global_rank

        self.executor.update_parameters(tasks_per_node=2)
        job = self.executor.submit(rank)
        self.assertEqual(job.results(), [0, 1])
        until(lambda: state(job) == "COMPLETED")
        for task in range(2):
            self.assertIn(f"said by {task}", job.task(task).stdout())

    def test_an_error_comes_back(self) -> None:
        job = self.executor.submit(operator.truediv, 1, 0)
        self.assertIn("ZeroDivisionError", str(job.exception()))
        until(lambda: state(job) == "FAILED")
        self.assertIn("ZeroDivisionError", job.stderr())

    def test_a_job_is_cancelled(self) -> None:
        job = self.executor.submit(time.sleep, 600)
        until(lambda: state(job) == "RUNNING")
        job.cancel()
        until(lambda: state(job).startswith("CANCELLED"))

    def test_a_job_that_is_warned_saves_itself_and_goes_on(self) -> None:
        begun = pathlib.Path(f"begun.{os.getpid()}").absolute()
        job = self.executor.submit(Resumed(), begun)
        until(begun.exists)
        job._interrupt(timeout=True)
        self.assertEqual(job.result(), 2)


class Dask(unittest.TestCase):
    def test_workers_come_compute_and_go(self) -> None:
        local = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0"}
        with SLURMCluster(cores=1, memory="500MB", scheduler_options=local) as cluster, Client(cluster) as client:
            cluster.scale(jobs=2)
            client.wait_for_workers(2, timeout=120)
            self.assertEqual(sum(client.gather(client.map(operator.neg, range(100)))), -4950)
            cluster.scale(0)
            until(lambda: not client.nthreads())


if __name__ == "__main__":
    unittest.main()
