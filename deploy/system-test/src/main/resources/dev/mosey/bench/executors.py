"""Times mosey.Executor and ProcessPoolExecutor in turn, and prints a JSON line per sample."""

import json
import multiprocessing
import sys
import time
from collections.abc import Callable
from concurrent.futures import Executor, ProcessPoolExecutor
from importlib import import_module

INTERPRETERS = 6


def square(x: int) -> int:
    return x * x


def sleep_and_square(x: int) -> int:
    time.sleep(0.1)
    return x * x


def create_executor(kind: str) -> Executor:
    if kind == "mosey":
        executor: Executor = import_module("mosey").Executor(max_workers=INTERPRETERS)
        return executor
    return ProcessPoolExecutor(INTERPRETERS, mp_context=multiprocessing.get_context(kind))


def measure(kind: str, function: Callable[[int], int], count: int) -> float:
    start = time.perf_counter()
    with create_executor(kind) as executor:
        results = list(executor.map(function, range(count)))
    if results != [x * x for x in range(count)]:
        sys.exit(f"{kind} returned wrong results")
    return time.perf_counter() - start


def main(rounds: int) -> None:
    for work, function, count in (
        ("10,000 trivial calls", square, 10_000),
        ("200 calls of 0.1 s", sleep_and_square, 200),
    ):
        for _ in range(rounds):
            for kind in ("mosey", "fork", "spawn"):
                seconds = measure(kind, function, count)
                print(json.dumps({"name": f"{work}, {kind}", "seconds": seconds}))


if __name__ == "__main__":
    main(int(sys.argv[1]))
