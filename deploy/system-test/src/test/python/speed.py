"""Times mosey.Executor beside ProcessPoolExecutor, in turns, with as many interpreters."""

import concurrent.futures
import multiprocessing
import statistics
import time

import mosey

ROUNDS = 5


def square(x):
    return x * x


def rest(x):
    time.sleep(0.1)
    return x * x


def seconds(make, function, count):
    begun = time.perf_counter()
    with make() as pool:
        results = list(pool.map(function, range(count)))
    assert results == [x * x for x in range(count)]
    return time.perf_counter() - begun


def main():
    with mosey.Executor() as pool:
        most = pool._most
    kinds = {"mosey.Executor": mosey.Executor}
    for start in ("fork", "spawn"):
        context = multiprocessing.get_context(start)
        kinds[f"ProcessPoolExecutor, {start}"] = lambda context=context: (
            concurrent.futures.ProcessPoolExecutor(most, mp_context=context)
        )
    print(f"{most} interpreters, median of {ROUNDS}")
    for function, count in ((square, 10_000), (rest, 200)):
        times = {name: [] for name in kinds}
        for _ in range(ROUNDS):
            for name, make in kinds.items():
                times[name].append(seconds(make, function, count))
        for name, all_of_it in times.items():
            print(f"{count:6} x {function.__name__:7} {name:28} {statistics.median(all_of_it):.2f} s")


if __name__ == "__main__":
    main()
