"""What mosey.Executor promises, on a cluster that runs. PythonIT starts it."""

import concurrent.futures
import dataclasses
import importlib.util
import io
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import warnings
from contextlib import redirect_stderr, redirect_stdout

import helper_of_test
import mosey

FACTOR = 7


@dataclasses.dataclass
class Point:
    x: int
    y: int = 0


class Awkward(Exception):
    """Can't be made again from what pickle keeps of it."""

    def __init__(self, one, two):
        super().__init__(f"{one} and {two}")


def times(x):
    return x * FACTOR


def factorial(n):
    return 1 if n == 0 else n * factorial(n - 1)


def mirrored(point):
    return Point(point.y, point.x)


def fail(x):
    raise ValueError(f"not {x}")


def fail_awkwardly():
    raise Awkward(1, 2)


def end_at(x, bad, how):
    if x == bad:
        how()
    return x


def kill_itself():
    os.kill(os.getpid(), signal.SIGKILL)


def leave():
    os._exit(4)


def await_file(name):
    while not os.path.exists(name):
        time.sleep(0.01)
    return name


def begin_and_await(begun, name):
    pathlib.Path(begun).touch()
    return await_file(name)


class NodeWarnings(unittest.TestCase):
    def test_a_warning_is_reported_once_for_many_jobs(self):
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            with mosey.Executor(stable="/etc", max_tasks_per_child=1) as pool:
                self.assertEqual(list(pool.map(abs, range(3))), [0, 1, 2])
        self.assertEqual(sum("--stable" in str(each.message) for each in caught), 1)

    def test_a_note_that_is_an_error_fails_the_call_and_cancels_its_job(self):
        with warnings.catch_warnings():
            warnings.simplefilter("error", UserWarning)
            with mosey.Executor(where=["missing"], name="warned") as pool:
                try:
                    for _ in range(2):
                        self.assertIsInstance(pool.submit(abs, 1).exception(30), UserWarning)
                    self.assertNotIn(b"warned", subprocess.check_output(["mosq", "ls"]))
                finally:
                    pool.terminate_workers()

    def test_an_ordinary_call_has_no_warning(self):
        with warnings.catch_warnings():
            warnings.simplefilter("error", UserWarning)
            with mosey.Executor() as pool:
                self.assertEqual(pool.submit(abs, -1).result(60), 1)

    def test_an_invalid_stable_tree_has_one_cause(self):
        with tempfile.TemporaryDirectory(suffix="a:b") as folder:
            with self.assertRaisesRegex(ValueError, "^stable: the path .* contains ':'$"):
                mosey.Executor(stable=folder)
        with self.assertRaisesRegex(ValueError, "is not a directory$"):
            mosey.Executor(stable="/missing")


class Calls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pool = mosey.Executor()
        cls.folder = tempfile.mkdtemp(dir=os.environ.get("TEST_FOLDER"))

    @classmethod
    def tearDownClass(cls):
        cls.pool.shutdown()

    def call(self, function, *args):
        return self.pool.submit(function, *args).result(60)

    def test_functions_of_the_script_of_prompts_and_of_modules_travel(self):
        total = 0

        def count(n):
            nonlocal total
            total += n
            return total if n == 0 else count(n - 1)

        self.assertEqual(self.call(times, 6), 42)
        self.assertEqual(self.call(factorial, 5), 120)
        self.assertEqual(self.call(count, 4), 10)
        self.assertEqual(self.call(lambda x, *, y=FACTOR: x + y, 1), 8)
        self.assertEqual(self.call(helper_of_test.double, 4), 8)
        self.assertEqual(self.call(helper_of_test.adder(3), 4), 7)
        self.assertEqual(self.call(mirrored, Point(1, 2)), Point(2, 1))
        self.assertEqual(self.call(lambda: times)(2), 14)

    def test_ten_thousand_small_calls_come_back_in_order_from_few_interpreters(self):
        results = list(self.pool.map(lambda x: (x, os.getpid()), range(10_000)))
        self.assertEqual([x for x, _ in results], list(range(10_000)))
        self.assertLess(len({pid for _, pid in results}), 100)
        add = lambda x, y: (x + y, os.getpid())  # noqa: E731
        chunked = list(self.pool.map(add, range(7), range(7), chunksize=4))
        self.assertEqual([x for x, _ in chunked], [0, 2, 4, 6, 8, 10, 12])
        self.assertEqual(len({pid for _, pid in chunked[:4]}), 1)

    def test_an_error_comes_back_with_its_trace(self):
        with self.assertRaisesRegex(ValueError, "not 3") as caught:
            self.call(fail, 3)
        self.assertIn('raise ValueError(f"not {x}")', str(caught.exception.__cause__))
        with self.assertRaisesRegex(mosey.Error, "Awkward: 1 and 2"):
            self.call(fail_awkwardly)
        with self.assertRaises(FileNotFoundError) as caught:
            self.call(open, "nowhere")
        self.assertIn("files=", str(caught.exception.__cause__))

    def test_what_cannot_be_sent_is_said_and_harms_no_other_call(self):
        good = self.pool.submit(times, 1)
        with self.assertRaisesRegex(Exception, "cannot send.*cannot be pickled"):
            self.call(times, threading.Lock())
        with self.assertRaisesRegex(Exception, "cannot send"):
            self.call(lambda: (x for x in "ab"))
        self.assertEqual(good.result(60), 7)
        code = compile("0", "", "eval")
        with self.assertRaisesRegex(mosey.Error, "different Python.*python="):
            mosey._function(b"old" + importlib.util.MAGIC_NUMBER[3:], code, None, "f", None)

    def test_only_the_call_that_ends_its_interpreter_fails(self):
        for how, why in ((kill_itself, "signal 9"), (leave, "exit status 4")):
            futures = [self.pool.submit(end_at, x, 13, how) for x in range(40)]
            with self.assertRaisesRegex(mosey.Ended, why):
                futures.pop(13).result(60)
            self.assertEqual(sum(each.result(60) for each in futures), sum(range(40)) - 13)

    def test_large_arguments_and_results_travel(self):
        block = os.urandom(12 << 20)
        self.assertEqual(self.call(lambda data: data[::-1], block), block[::-1])
        with mosey.Executor() as pool:
            pool._folder = "/nowhere"  # as for a node on another machine
            self.assertEqual(pool.submit(lambda data: data[::-1], block).result(60), block[::-1])

    def test_what_a_function_prints_is_printed(self):
        out, err = io.StringIO(), io.StringIO()
        with redirect_stdout(out), redirect_stderr(err):
            self.call(lambda: (print("hello"), print("oh", file=sys.stderr)))
        self.assertEqual((out.getvalue(), err.getvalue()), ("hello\n", "oh\n"))

    def test_files_go_along_and_what_is_left_is_named(self):
        folder = pathlib.Path(self.folder, "data")
        folder.mkdir()
        (folder / "a").write_text("one")
        with mosey.Executor(files=[str(folder)]) as pool:
            self.assertEqual(pool.submit(lambda: open("data/a").read()).result(60), "one")
            with warnings.catch_warnings(record=True) as said:
                warnings.simplefilter("always")
                pool.submit(lambda: open("b", "w").close()).result(60)
                pool.shutdown()
            self.assertIn(" left b in a temporary directory", str(said[0].message))
        with mosey.Executor(cwd=self.folder) as pool:
            self.assertEqual(pool.submit(os.getcwd).result(60), self.folder)

    def test_futures_are_cancelled_and_complete_as_always(self):
        go = os.path.join(self.folder, "go")
        with mosey.Executor(max_workers=1) as pool:
            first = pool.submit(begin_and_await, go + ".begun", go)
            await_file(go + ".begun")
            second, third, fourth = (pool.submit(times, x) for x in range(3))
            self.assertTrue(second.cancel())
            self.assertFalse(first.cancel())
            pathlib.Path(go).touch()
            done = list(concurrent.futures.as_completed([third, first, fourth], 60))
            self.assertIs(done[0], first)
            again = pool.submit(begin_and_await, go + ".again", go + "2")
            await_file(go + ".again")
            waits = pool.submit(times, 1)
            pool.shutdown(wait=False, cancel_futures=True)
            self.assertTrue(waits.cancelled())
            pathlib.Path(go + "2").touch()
            self.assertEqual(again.result(60), go + "2")
            with self.assertRaisesRegex(RuntimeError, "after shutdown"):
                pool.submit(times, 1)

    def test_a_python_that_is_nowhere_breaks_the_pool(self):
        with mosey.Executor(python="/usr/bin/python2.77") as pool:
            futures = [pool.submit(times, x) for x in range(20)]
            for each in futures:
                with self.assertRaisesRegex(mosey.Broken, "python: not found on alpha or beta or gamma"):
                    each.result(60)

    def test_a_connection_that_breaks_loses_no_work(self):
        with Breaking(self.pool._node._urls[0]) as address:
            with redirect_stderr(io.StringIO()), mosey.Executor(node=address) as pool:
                self.assertEqual(list(pool.map(times, range(50))), [7 * x for x in range(50)])

    def test_ctrl_c_cancels_what_runs(self):
        begun = os.path.join(self.folder, "begun")
        for form in (
            "with mosey.Executor() as pool: pool.submit(run).result()",
            "pool = mosey.Executor(); pool.submit(run).result()",
        ):
            script = f"""
import mosey, pathlib, time
def run():
    pathlib.Path({begun!r}).touch()
    time.sleep(600)
{form}
"""
            child = subprocess.Popen(
                [sys.executable, "-c", script], stderr=subprocess.PIPE, text=True
            )
            await_file(begun)
            os.remove(begun)
            child.send_signal(signal.SIGINT)
            self.assertIn("KeyboardInterrupt", child.communicate(timeout=60)[1])
        jobs = self.pool._node.json("GET", "jobs?state=running,starting,waiting")["items"]
        self.assertNotIn("run", [each.get("name") for each in jobs])


class Breaking:
    """Passes on to a node, and breaks each connection after its fifth piece."""

    def __init__(self, to):
        self.to = to

    def __enter__(self):
        self.server = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self.serve, daemon=True).start()
        return f"http://127.0.0.1:{self.server.getsockname()[1]}"

    def __exit__(self, *_):
        self.server.close()

    def serve(self):
        while True:
            try:
                client = self.server.accept()[0]
            except OSError:
                return
            node = socket.create_connection((self.to.hostname, self.to.port))
            left = [5]
            for one, other in ((client, node), (node, client)):
                threading.Thread(target=self.pump, args=(one, other, left), daemon=True).start()

    @staticmethod
    def pump(one, other, left):
        try:
            while data := one.recv(1 << 16):
                left[0] -= 1
                if left[0] < 0:
                    break
                other.sendall(data)
        except OSError:
            pass
        for each in (one, other):
            try:
                each.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass


if __name__ == "__main__":
    unittest.main()
