"""Runs small programs with ProcessPoolExecutor and with mosey.Executor, and compares the output.

The programs are written to the current directory. Arguments: with or without (cloudpickle), then
the options of unittest. HOST names the node that must run the calls.
"""

import os
import pathlib
import subprocess
import sys
import tempfile
import textwrap
import unittest

HAS_CLOUDPICKLE = sys.argv.pop(1) == "with"

MODULES = {
    "settings.py": """
        import contextlib, functools, socket, threading
        SCALE = 1
        TABLE = {"a": 1}
        DEFAULT, OTHER = [1], [2]
        CURRENT = DEFAULT
        MISSING = object()
        LOCK = threading.Lock()
        REGISTRY = {"square": lambda x: x * x}
        def counted(function):
            calls = 0
            @functools.wraps(function)
            def wrapper(x):
                nonlocal calls
                calls += 1
                return calls, function(x)
            return wrapper
        @counted
        def scaled(x):
            with LOCK:
                return x * SCALE
        @contextlib.contextmanager
        def managed(x=MISSING):
            yield x is MISSING
        def is_default(timeout=socket._GLOBAL_DEFAULT_TIMEOUT):
            return timeout is socket._GLOBAL_DEFAULT_TIMEOUT
        class Model:
            rate = 1
            def run(self):
                return "original"
            @classmethod
            def make(cls, x=MISSING, table=TABLE):
                return cls.rate, x is MISSING, table
        """,
    "plain/tool.py": "def increment(x): return x + 1",
    "package/__init__.py": """
        import importlib.resources, pathlib
        def table():
            from . import inner
            return (pathlib.Path(__file__).with_name("table.txt").read_text(), inner.X,
                    importlib.resources.files(__name__).joinpath("table.txt").read_text())
        """,
    "package/inner.py": "X = 1",
    "package/table.txt": "abc",
    "late.py": "from later import X",
    "later.py": "X = 5",
    "elsewhere/added.py": "X = 6",
}

PRELUDE = f"""
import concurrent.futures, multiprocessing, os, sys
if {not HAS_CLOUDPICKLE}: sys.modules["cloudpickle"] = None
def Pool(method="fork", **options):
    context = multiprocessing.get_context(method)
    if os.environ["POOL"] == "local":
        return concurrent.futures.ProcessPoolExecutor(1, context, **options)
    import mosey
    hosts = [] if "cwd" in options else [os.environ["HOST"]]
    return mosey.Executor(1, context, on=hosts, **options)
def show(function, *args, **options):
    with Pool(**options) as pool:
        print(repr(pool.submit(function, *args).result()), flush=True)
"""


class SameResults(unittest.TestCase):
    def run_program(self, pool, source, command=("main.py",)):
        with tempfile.TemporaryDirectory(dir=".") as directory:
            program = PRELUDE + textwrap.dedent(source)
            for name, text in {**MODULES, "main.py": program, "package/run.py": program}.items():
                path = pathlib.Path(directory, name)
                path.parent.mkdir(exist_ok=True)
                path.write_text(textwrap.dedent(text))
            result = subprocess.run(
                [sys.executable, *command, "first", "second one"],
                cwd=directory, env={**os.environ, "POOL": pool}, input=program,
                capture_output=True, text=True, timeout=120,
            )
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertTrue(result.stdout)
        return result

    def compare(self, source, **options):
        expected = self.run_program("local", source, **options)
        actual = self.run_program("mosey", source, **options)
        self.assertEqual(actual.stdout, expected.stdout)
        self.assertNotIn("Warning", actual.stderr)

    def test_classes_of_the_script_see_the_submitted_globals(self):
        self.compare("""
            import abc, collections, dataclasses, enum, typing
            RATE = OFFSET = SIZE = 1
            T = typing.TypeVar("T")
            Pair = collections.namedtuple("Pair", "a b")
            class Colour(enum.Enum):
                RED = 1
                def __init__(self, value): self.half = value / 2
            class Base(abc.ABC, typing.Generic[T]):
                unit = "m"
                @property
                def offset(self): return OFFSET
            @dataclasses.dataclass(frozen=True)
            class Item(Base):
                size: int
                parts: list = dataclasses.field(default_factory=lambda: [SIZE])
                def cost(self): return self.size * RATE + super().offset
            class Slotted:
                __slots__ = ["x"]
                def __init__(self): self.x = RATE
                def __repr__(self): return str(self.x)
            def describe(item):
                return (item.cost(), item.unit, Item(3), dataclasses.asdict(item), Pair(1, 2),
                        Colour(1).half, str(type(item)), Item.__annotations__, __name__)
            if __name__ == "__main__":
                RATE, OFFSET, SIZE, Base.unit = 10, 5, 7, "km"
                show(describe, Item(2))
                show(Item(2).cost)
                show(Slotted)
            """)

    def test_modules_keep_their_state(self):
        self.compare("""
            import settings
            from settings import TABLE
            def patched(self): return "patched"
            def read():
                with settings.managed() as managed:
                    return (settings.scaled(2), TABLE is settings.TABLE, settings.Model.make(),
                            settings.CURRENT, settings.DEFAULT, settings.Model().run(), managed,
                            settings.is_default(), [f(3) for f in settings.REGISTRY.values()])
            def lookup(name): return getattr(settings, name), globals()[name]
            settings.SCALE, settings.CURRENT, TABLE["b"] = 10, settings.OTHER, 2
            settings.Model.rate, settings.Model.run = 3, patched
            settings.REGISTRY["text"] = str
            settings.scaled(0)
            show(read)
            show(lookup, "TABLE")
            """)

    def test_variables_that_are_reached_by_computed_names(self):
        self.compare("""
            import importlib, operator, settings, later
            def total(name): return sum(operator.attrgetter(name)(settings))
            def lookup(module, name): return vars(importlib.import_module(module))[name]
            def hasattr_of_settings(name): return hasattr(settings, name)
            settings.DEFAULT, later.X = [20, 30], {"changed": True}
            settings.OTHER.append(5)
            show(total, "DEFAULT")
            show(total, "OTHER")
            show(lookup, "later", "X")
            del settings.SCALE
            show(hasattr_of_settings, "SCALE")
            """)

    def test_state_that_cannot_follow_a_call_is_named(self):
        result = self.run_program("mosey", """
            import operator, settings
            from multiprocessing.shared_memory import SharedMemory
            settings.OTHER = bytes(2 << 20)
            with Pool() as pool, multiprocessing.Manager() as manager:
                print(pool.submit(lambda name: operator.attrgetter(name)(settings), "OTHER")
                      .exception())
                print(pool.submit(len, manager.list()).exception())
                print(pool.submit(SharedMemory, "elsewhere").exception())
            """)
        self.assertRegex(
            result.stdout, "settings.OTHER was not sent.*\n.*Manager's proxy.*\n.*its own machine")

    def test_imports(self):
        self.compare("""
            import xml.dom.minidom, plain.tool, package.inner
            sys.path.append("elsewhere")
            def read():
                import late, added
                return (xml.dom.minidom.parseString("<a/>").documentElement.tagName, late.X,
                        added.X, plain.tool.increment(1), package.table(), sys.argv[1:])
            package.inner.X = 2
            show(read)
            """)

    def test_script_that_runs_as_a_module(self):
        self.compare("""
            def read():
                from .inner import X
                return X
            show(read)
            """, command=["-m", "package.run"])

    def test_decorators_settings_and_nested_pools(self):
        self.compare("""
            import decimal, functools
            BASE = STEP = 0
            @functools.lru_cache(None)
            def count(n): return count(n - 1) + 1 if n else BASE
            @functools.singledispatch
            def step(x): return None
            @step.register(int)
            def _(x): return x + STEP
            def read():
                with concurrent.futures.ProcessPoolExecutor(1) as pool:
                    return (pool.submit(count, 3).result(), decimal.Decimal(1) / 3, step(1),
                            step("a"), sys.getrecursionlimit())
            if __name__ == "__main__":
                BASE, STEP, decimal.getcontext().prec = 10, 20, 5
                step.register(str, lambda x: x * BASE)
                sys.setrecursionlimit(2345)
                show(read)
            """)

    def test_later_changes_do_not_affect_a_submitted_call(self):
        self.compare("""
            import plain.tool
            RATE, DATA = 1, bytearray(2 << 20)
            def read(): return RATE, len(DATA), os.environ["WORD"], plain.tool.increment(1), read
            with Pool() as pool:
                os.environ["WORD"] = "early"
                future = pool.submit(read)
                RATE, os.environ["WORD"] = 2, "late"
                DATA.clear()
                open("plain/tool.py", "w").close()
                print(future.result()[:-1], future.result()[-1] is read, RATE)
            """)

    def test_each_call_gets_its_own_copy_of_a_callable(self):
        self.compare("""
            with Pool() as pool:
                print(list(pool.map(list(range(9)).pop, [0] * 6)))
            """)

    def test_constructor_options(self):
        self.compare("""
            VALUE = None
            def start(value):
                global VALUE
                VALUE = 1 / value
            def read(): return VALUE
            def count(_, calls=[]):
                calls.append(1)
                return len(calls)
            if __name__ == "__main__":
                VALUE = 7
                show(read, initializer=start, initargs=(4,))
                show(read, method="spawn")
                try:
                    show(read, initializer=start, initargs=(0,))
                except concurrent.futures.process.BrokenProcessPool:
                    print("broken")
                if sys.version_info >= (3, 11):
                    with Pool("spawn", max_tasks_per_child=1) as pool:
                        print(list(pool.map(count, range(3))))
            """)

    def test_interactive_classes_need_cloudpickle(self):
        source = """
            class Item:
                def copy(self): return Item(), RATE
            RATE = 3
            with Pool() as pool:
                future = pool.submit(Item().copy)
                print(future.exception() or (type(future.result()[0]) is Item, future.result()[1]))
            """
        if HAS_CLOUDPICKLE:
            self.compare(source, command=["-"])
        else:
            self.assertIn("install cloudpickle", self.run_program("mosey", source, ["-"]).stdout)

    def test_workers_do_not_overwrite_the_output_of_the_script(self):
        result = self.run_program("mosey", """
            class Point:
                __slots__ = ["x"]
            log = open("run.log", "w")
            if __name__ == "__main__":
                print("header", file=log, flush=True)
                with Pool(cwd=".") as pool:
                    print(pool.submit(Point).exception(), open("run.log").read())
            """)
        expected = "None" if HAS_CLOUDPICKLE else "would overwrite run.log.*"
        self.assertRegex(result.stdout, expected + " header")

    def test_writing_to_a_shared_array_is_an_error(self):
        result = self.run_program("mosey", """
            import numpy
            ARRAYS = [numpy.zeros(3), numpy.memmap("out", mode="w+", shape=3)[1:],
                      numpy.frombuffer(multiprocessing.RawArray("d", 3))]
            def write(index): ARRAYS[index][0] = 7
            with Pool() as pool:
                print([f.exception() for f in [pool.submit(write, index) for index in range(3)]])
            """)
        self.assertRegex(result.stdout, "None, ValueError.*read-only.*ValueError.*read-only")

    def test_each_call_sees_the_values_at_its_own_submission(self):
        result = self.run_program("mosey", """
            def closure(value): return lambda: (RATE, TABLE, value)
            RATE, TABLE = 1, []
            with Pool() as pool:
                futures = [pool.submit(closure(None))]
                RATE = 2
                futures.append(pool.submit(closure(0)))
                TABLE.append(3)
                futures.append(pool.submit(closure(1)))
                print(*(future.result() for future in futures))
            """)
        self.assertEqual(result.stdout, "(1, [], None) (2, [], 0) (2, [3], 1)\n")

    def test_variables_that_cannot_be_reproduced_are_reported(self):
        result = self.run_program("mosey", """
            import random, settings
            from random import random as draw
            NUMBERS = settings.SCALE = (x for x in "ab")
            GENERATOR = random.Random(1)
            with Pool() as pool:
                print(pool.submit(lambda: (settings.SCALE, GENERATOR, NUMBERS)).exception())
                print(pool.submit(lambda: draw()).result() == draw())
            """)
        self.assertRegex(result.stdout, "global variable NUMBERS.*initializer.*\nFalse")
        self.assertIn("cannot send settings.SCALE", result.stderr)
        self.assertIn("random generator __main__.GENERATOR", result.stderr)


if __name__ == "__main__":
    unittest.main()
