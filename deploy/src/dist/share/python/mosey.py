"""Runs Python functions on the machines of a Mosey cluster, as concurrent.futures does on one.

    import mosey

    with mosey.Executor() as pool:
        print(sum(pool.map(pow, range(1000), range(1000))))

One file without dependencies, for Python 3.9 and later. docs/python.md has the details.
"""

from __future__ import annotations

import importlib
import importlib.util
import io
import marshal
import os
import pickle
import sys
import time
import types

TYPE_CHECKING = False  # to load typing would take a tenth of the time that a start takes
if TYPE_CHECKING:
    from typing import Any, Callable, Iterable, Iterator

__all__ = ["Broken", "Ended", "Error", "Executor"]

# What stands in front of each part of a file of results.
_GOOD, _BAD, _END = 1, 2, 3
_MAINS = ("__main__", "__mp_main__")

# Where a function runs: what reads the script that it comes from, until that was needed.
_unread: list[Callable[[], None]] = []
_scripts: dict[str, str] = {}


class Error(Exception):
    """What went wrong between this program and its function: one line, and what helps."""


class Ended(Error):
    """The interpreter ended while the function ran: it was killed, crashed or called os._exit."""


def _main() -> types.ModuleType:
    return sys.modules["__main__"]


class _Pickler(pickle.Pickler):
    """Sends functions that can't be imported elsewhere by their code and what they use."""

    def reducer_override(self, thing: Any) -> Any:
        if isinstance(thing, types.FunctionType):
            return NotImplemented if _is_importable(thing) else _parts(thing)
        if isinstance(thing, types.CellType):
            try:
                return _cell, (), thing.cell_contents, None, None, _fill
            except ValueError:
                return _cell, ()
        if isinstance(thing, types.ModuleType):
            return importlib.import_module, (thing.__name__,)
        if isinstance(thing, type) and thing.__module__ == "__main__" and not _script():
            raise pickle.PicklingError(
                f"cannot pickle class {thing.__qualname__}, which was defined interactively: "
                "define it in a file"
            )
        return NotImplemented


class _Unpickler(pickle.Unpickler):
    """Finds what belongs to the script, whatever it is called where it runs now."""

    def find_class(self, module: str, name: str) -> Any:
        if module not in _MAINS:
            return super().find_class(module, name)
        if name.split(".")[0] not in vars(_main()) and _unread:
            _unread[0]()
        found: Any = _main()
        for part in name.split("."):
            found = getattr(found, part)
        return found


def _dumps(thing: Any) -> bytes:
    buffer = io.BytesIO()
    try:
        _Pickler(buffer, pickle.DEFAULT_PROTOCOL).dump(thing)
    except (TypeError, AttributeError, pickle.PicklingError) as error:
        raise pickle.PicklingError(
            f"cannot send this object to another process: {error}. "
            "Open files, locks, connections and generators cannot be pickled"
        ) from error
    return buffer.getvalue()


def _loads(data: bytes) -> Any:
    return _Unpickler(io.BytesIO(data)).load()


def _script() -> str | None:
    """The file that this program was started from, if it is one."""
    name = getattr(_main(), "__file__", None)
    return name if name and os.path.isfile(name) else None


def _is_importable(function: types.FunctionType) -> bool:
    if function.__module__ in _MAINS:
        return False
    found: Any = sys.modules.get(function.__module__)
    for part in function.__qualname__.split("."):
        found = getattr(found, part, None)
    return found is function


def _parts(function: types.FunctionType) -> Any:
    home = function.__globals__.get("__name__")
    used = {}
    if home in _MAINS:
        names = _global_names(function.__code__)
        used = {name: function.__globals__[name] for name in names if name in function.__globals__}
    made_of = (
        importlib.util.MAGIC_NUMBER,
        marshal.dumps(function.__code__),
        None if home in _MAINS else home,
        function.__name__,
        function.__closure__,
    )
    rest = (
        used,
        {
            "__defaults__": function.__defaults__,
            "__kwdefaults__": function.__kwdefaults__,
            "__module__": function.__module__,
            "__qualname__": function.__qualname__,
        },
        function.__dict__,
    )
    return _function, made_of, rest, None, None, _complete


def _global_names(code: types.CodeType) -> set[str]:
    import dis

    names = {
        each.argval
        for each in dis.get_instructions(code)
        if "GLOBAL" in each.opname or each.opname == "LOAD_NAME"
    }
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            names |= _global_names(constant)
    return names


def _function(
    magic: bytes, code: bytes, home: str | None, name: str, cells: tuple[types.CellType, ...] | None
) -> types.FunctionType:
    if magic != importlib.util.MAGIC_NUMBER:
        raise Error(
            f"{name} was compiled by a different Python version; "
            f"{os.environ.get('MOSEY_HOST', 'this machine')} has {sys.version.split()[0]}. Move "
            "the function to a module, or use the same Python everywhere: Executor(python=...)"
        )
    known = vars(importlib.import_module(home) if home else _main())
    known.setdefault("__builtins__", __builtins__)  # Python 3.9 adds them only for exec
    return types.FunctionType(marshal.loads(code), known, name, None, cells)


def _complete(function: types.FunctionType, rest: tuple[Any, Any, Any]) -> None:
    used, attributes, own = rest
    function.__globals__.update(used)
    for name, value in attributes.items():
        setattr(function, name, value)
    function.__dict__.update(own)


def _cell() -> types.CellType:
    return types.CellType()


def _fill(cell: types.CellType, content: Any) -> None:
    cell.cell_contents = content


def _work() -> None:
    """Makes the calls that standard input has, on the machine that Mosey has chosen."""
    results_name, folder, seconds, functions, calls = pickle.load(sys.stdin.buffer)
    results = open(results_name, "wb")

    def say(kind: int, data: bytes) -> None:
        results.write(bytes([kind]) + len(data).to_bytes(8, "little"))
        results.write(data)
        results.flush()

    archive = sys.path[0]
    loader = _main().__loader__
    script, files = pickle.loads(loader.get_data(os.path.join(archive, "context")))  # type: ignore
    _lay(files, lambda name: loader.get_data(os.path.join(archive, name)))  # type: ignore
    _become(script)
    if folder:
        os.chdir(folder)
    there = set(os.listdir())
    begun = time.perf_counter()
    loaded: dict[int, Any] = {}
    for which, arguments in calls:
        if time.perf_counter() - begun > seconds:
            break  # the rest goes to whoever has time
        try:
            if which not in loaded:
                loaded[which] = _loads(functions[which])
            args, named = _loads(arguments)
            kind, data = _GOOD, _dumps(loaded[which](*args, **named))
        except BaseException as error:
            kind, data = _BAD, _failure(error)
        say(kind, data)
    took = time.perf_counter() - begun
    left = [] if folder else sorted(set(os.listdir()) - there)
    say(_END, pickle.dumps((took, left)))
    results.close()
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(0)  # as multiprocessing does: no thread that is left holds it up


def _lay(files: dict[str, int], read: Callable[[str], bytes]) -> None:
    for name, mode in files.items():
        if os.path.dirname(name):
            os.makedirs(os.path.dirname(name), exist_ok=True)
        with open(name, "wb") as file:
            file.write(read("files/" + name))
        os.chmod(name, mode)


def _become(script: tuple[str, str] | None) -> None:
    """From now on __main__ is what it is for who has submitted this; read only when needed."""
    main = types.ModuleType("__mp_main__")
    sys.modules["__main__"] = sys.modules["__mp_main__"] = main
    globals()["__getattr__"] = _not_here
    if script is None:
        return
    path, text = script
    main.__file__ = path
    _scripts[path] = text

    def read_script() -> None:
        _unread.clear()
        try:
            exec(compile(text, path, "exec"), vars(main))
        except BaseException:
            _unread.append(read_script)
            raise

    _unread.append(read_script)


def _not_here(name: str) -> Any:
    if name.startswith("__"):
        raise AttributeError(name)

    def refuse(*_: Any, **__: Any) -> None:
        raise RuntimeError(
            f"cannot use mosey.{name} inside a remote function. If your script was imported on the "
            "remote node to load one of its classes, put its top-level code under "
            "if __name__ == '__main__':"
        )

    return refuse


def _each(function: Callable[..., Any], chunk: list[tuple[Any, ...]]) -> list[Any]:
    return [function(*args) for args in chunk]


def _failure(error: BaseException) -> bytes:
    import linecache
    import traceback

    for path, text in _scripts.items():
        linecache.cache[path] = (len(text), None, text.splitlines(True), path)
    inner = error.__traceback__.tb_next if error.__traceback__ else None
    trace = "".join(traceback.format_exception(type(error), error, inner))
    try:
        data = _dumps((error, trace))
        _loads(data)
        return data
    except BaseException:
        return _dumps((Error(f"{type(error).__name__}: {error}"), trace))


# ---- Only this much goes along with a function.

import base64  # noqa: E402
import concurrent.futures  # noqa: E402
import getpass  # noqa: E402
import hashlib  # noqa: E402
import http.client  # noqa: E402
import json  # noqa: E402
import shutil  # noqa: E402
import socket  # noqa: E402
import ssl  # noqa: E402
import sysconfig  # noqa: E402
import tempfile  # noqa: E402
import threading  # noqa: E402
import urllib.parse  # noqa: E402
import uuid  # noqa: E402
import warnings  # noqa: E402
import weakref  # noqa: E402
import zipfile  # noqa: E402
from collections import deque  # noqa: E402
from functools import partial  # noqa: E402
from itertools import chain, islice  # noqa: E402
from typing import NamedTuple  # noqa: E402

_USUAL = "http://127.0.0.1:7626"
_LOGIN = "/run/mosey/login"
_LOGIN_SECONDS = 24 * 3600
_PAUSE = 0.3
_MOMENT = 0.003
_WAIT = 2
_QUIET = 3
_ENDS = ("done", "failed", "cancelled", "lost")

# Small calls go together until they take about so long, or are so large.
_SECONDS_TOGETHER = 2.0
_SECONDS_LEAST = 0.5
_BYTES_TOGETHER = 32 << 20


class Broken(Ended, concurrent.futures.BrokenExecutor):
    """No function can run: Python did not start on the other machine."""


class _Trace(Exception):
    def __str__(self) -> str:
        return f'\n"""\n{self.args[0]}"""'


class _Call(NamedTuple):
    future: concurrent.futures.Future[Any]
    function: Callable[..., Any]
    args: tuple[Any, ...]
    named: dict[str, Any]


def _exports_directory(directory: str = ".") -> bool:
    """Whether other nodes will mount this directory if they do not share it."""
    if os.environ.get("MOSEY_NODE") or os.environ.get("MOSEY_FILES") in ("local", "shared"):
        return False
    home = os.path.realpath(os.path.expanduser("~"))
    return home not in ("/", "/tmp") and (os.path.realpath(directory) + "/").startswith(home + "/")


class Executor(concurrent.futures.Executor):
    """Runs calls on the cluster; a drop-in for concurrent.futures.ProcessPoolExecutor.

    max_workers: how many interpreters run at a time; as many as the cluster has room for
    cores, memory: what each of them needs; memory in MB, or like "2G"
    files: files and folders to send along; a function then runs in a folder of its own that has them
    cwd: where functions run; without files, the current directory if that is in your home directory
    python: the interpreter there; the one that runs here
    node: whom to ask, like http://127.0.0.1:7626; found as the tools find it
    submit: any other field of a submit, as share/schema/submit.json has it
    """

    def __init__(
        self,
        max_workers: int | None = None,
        *,
        cores: float = 1,
        memory: int | str | None = None,
        files: Iterable[str] = (),
        cwd: str | None = None,
        python: str = sys.executable,
        node: str | None = None,
        **submit: Any,
    ) -> None:
        if max_workers is not None and max_workers <= 0:
            raise ValueError("max_workers must be greater than 0")
        needs = {"cores": cores, **submit.pop("resources", {})}
        if memory is not None:
            needs["memory_mb"] = _megabytes(memory)
        environment = {name: value for name, value in os.environ.items() if _is_text(name + value)}
        self._fields = {"env": environment, "resources": needs, **submit}
        files = list(files)
        if cwd is None and not files and node is None and _exports_directory():
            cwd = "."
        self._cwd = cwd and os.path.abspath(cwd)
        if cwd:
            self._fields["uses_directory"] = self._cwd
            if not os.path.isabs(cwd) and self._cwd not in ("/", "/tmp", "/var/tmp"):
                self._fields["files"] = "export" if _exports_directory(self._cwd) else "shared"
        self._archive = _Archive(python, files)
        self._stop = threading.Event()
        self._node = _Node(node, self._stop)
        slots = sum(each.get("slots", 0) for each in self._node.json("GET", "nodes?limit=500")["items"])
        self._node.close()
        self._most = max_workers or max(1, int(slots / max(cores, 0.01)))
        self._folder = tempfile.mkdtemp(prefix="mosey-")
        weakref.finalize(self, shutil.rmtree, self._folder, ignore_errors=True)
        self._lock = threading.Condition()
        self._waiting: deque[_Call] = deque()
        self._running: set[str] = set()
        self._threads = 0
        self._seconds: float | None = None  # that a call takes
        self._closed = False
        self._broken: Broken | None = None

    def submit(
        self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any
    ) -> concurrent.futures.Future[Any]:
        with self._lock:
            if self._broken:
                raise self._broken
            if self._closed:
                raise RuntimeError("cannot schedule new futures after shutdown")
            call = _Call(concurrent.futures.Future(), fn, args, kwargs)
            self._waiting.append(call)
            if self._threads < self._most:
                threading.Thread(target=self._serve, name="mosey").start()
                self._threads += 1
        return call.future

    def map(
        self,
        fn: Callable[..., Any],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        **more: Any,
    ) -> Iterator[Any]:
        """As always. Small calls go together by themselves; chunksize says how many must."""
        if chunksize < 1:
            raise ValueError("chunksize must be >= 1.")
        if chunksize == 1:
            return super().map(fn, *iterables, timeout=timeout, **more)
        chunks = _chunks(zip(*iterables), chunksize)
        return chain.from_iterable(super().map(partial(_each, fn), chunks, timeout=timeout, **more))

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        with self._lock:
            self._closed = True
            if cancel_futures:
                while self._waiting:
                    future = self._waiting.pop().future
                    if future.cancel():
                        future.set_running_or_notify_cancel()
            if wait:
                self._lock.wait_for(lambda: self._threads == 0)

    def terminate_workers(self) -> None:
        """Cancels all, also what runs."""
        self._stop.set()
        self.shutdown(wait=False, cancel_futures=True)
        with self._lock:
            running = list(self._running)
        for job in running:
            self._cancel(job)

    def _cancel(self, job: str) -> None:
        try:
            self._node.json("POST", f"jobs/{job}/cancel")
        except Error as error:
            warnings.warn(f"cannot cancel {job}, which may still be running: {error}", stacklevel=2)
        finally:
            self._node.close()

    def __exit__(self, kind: type[BaseException] | None, *_: Any) -> None:
        try:
            if kind is not None and not issubclass(kind, Exception):
                self.terminate_workers()
            self.shutdown()
        except KeyboardInterrupt:
            self.terminate_workers()
            raise

    # What the threads do: each runs one interpreter after the other.

    def _serve(self) -> None:
        self._stop.wait(_MOMENT)  # what is submitted in a row goes together
        while True:
            with self._lock:
                calls = self._take()
                if not calls:
                    self._threads -= 1
                    self._node.close()
                    self._lock.notify_all()
                    return
            key = uuid.uuid4().hex
            calls, packed = self._pack(key, calls)
            try:
                if calls:
                    self._run(key, calls, packed)
            except BaseException as error:
                for call in calls:
                    _fail(call, error)

    def _take(self) -> list[_Call]:
        """A share of what waits, which takes neither long nor less than a start is worth."""
        size = -(-len(self._waiting) // (2 * self._most))
        if self._seconds is not None:
            size = max(size, int(_SECONDS_LEAST / self._seconds))
            size = max(1, min(size, int(_SECONDS_TOGETHER / self._seconds)))
        calls: list[_Call] = []
        while self._waiting and len(calls) < size:
            call = self._waiting.popleft()
            if call.future.running() or call.future.set_running_or_notify_cancel():
                calls.append(call)
        return calls

    def _give_back(self, calls: list[_Call]) -> None:
        if self._stop.is_set():
            for call in calls:
                _fail(call, Ended("the call was cancelled"))
            return
        with self._lock:
            self._waiting.extendleft(reversed(calls))

    def _run(self, key: str, calls: list[_Call], packed: bytes) -> None:
        name = getattr(calls[0].function, "__name__", type(calls[0].function).__name__)
        fields = {
            "name": name[:200],
            **self._fields,
            "command": ["python"],
            "script": self._node.keep(self._archive.content()),
            "stdin": self._node.keep(packed),
            "out": [key],
            "cwd": self._folder,
        }
        if self._node.named:  # it may be on another machine, where our folder is not
            fields["collect"] = True
        job = self._node.submit(fields, key)
        with self._lock:
            self._running.add(job)
        if self._stop.is_set():
            self._cancel(job)
        try:
            view = self._await(job)
            self._deliver(calls, view, self._results(key, view))
        finally:
            with self._lock:
                self._running.discard(job)

    def _pack(self, key: str, calls: list[_Call]) -> tuple[list[_Call], bytes]:
        functions: dict[int, int] = {}
        packed: list[bytes] = []
        sent: list[_Call] = []
        arguments: list[tuple[int, bytes]] = []
        size = 0
        for at, call in enumerate(calls):
            if size > _BYTES_TOGETHER:
                self._give_back(calls[at:])
                break
            try:
                which = functions.get(id(call.function))
                if which is None:
                    packed.append(_dumps(call.function))
                    which = functions[id(call.function)] = len(packed) - 1
                arguments.append((which, _dumps((call.args, call.named))))
            except Exception as error:
                call.future.set_exception(error)
                continue
            sent.append(call)
            size += len(arguments[-1][1])
        return sent, pickle.dumps((key, self._cwd, _SECONDS_TOGETHER, packed, arguments))

    def _await(self, job: str) -> dict[str, Any]:
        while True:
            view: dict[str, Any] = self._node.json("GET", f"jobs/{job}/wait?timeout={_WAIT}")
            if view["state"] in _ENDS:
                return view
            interrupted = getattr(sys, "last_type", None) is KeyboardInterrupt
            if interrupted and not threading.main_thread().is_alive() and not self._stop.is_set():
                self.terminate_workers()

    def _results(self, key: str, view: dict[str, Any]) -> bytes | None:
        """They are in our folder, or wait at the job's home if that is on another machine."""
        name = os.path.join(self._folder, key)
        if os.path.exists(name):
            with open(name, "rb") as file:
                data = file.read()
            os.remove(name)
            return data
        image = view.get("files")
        if not image:
            return None
        data = self._node.ask(
            "GET", f"blobs/{image['sha256']}?home={view['home']}&bytes={image['bytes']}"
        )
        head = len(b"mosey-directory/1\nF") + 4 + len(key) + 2
        size = int.from_bytes(data[head : head + 8], "big")
        return data[head + 8 : head + 8 + size]

    def _deliver(self, calls: list[_Call], view: dict[str, Any], data: bytes | None) -> None:
        place = f"{view['id']} on {view.get('host', view['home'])}"
        self._show(view["id"], sys.stdout, "stdout")
        last = self._show(view["id"], sys.stderr, "stderr")
        parts = list(_split(data or b""))
        answers = [part for part in parts if part[0] != _END]
        for call, (kind, content) in zip(calls, answers):
            _answer(call, kind, content, place, self._cwd is None)
        if len(parts) > len(answers):
            took, left = pickle.loads(parts[-1][1])
            self._seconds = took / len(answers) + 1e-7
            if left:
                warnings.warn(
                    f"{place} left {', '.join(left[:5])} in a temporary directory, now deleted: "
                    "return the data, or use a shared directory with Executor(cwd=...)",
                    stacklevel=2,
                )
            self._give_back(calls[len(answers) :])
            return
        rest = calls[len(answers) :]
        why = view.get("reason", "")
        # A home that has not been upgraded sends only the text.
        if not why or view.get("cause") == "output_missing" or why.startswith("it left no "):
            why = _ending(view.get("exit", {}))
        if view["state"] in ("cancelled", "lost"):
            for call in rest:
                _fail(call, Ended(f"{view['id']} was {view['state']}"))
        elif data is None:
            self._break(rest, f"Python failed to start in {place}: {why}{last}")
        elif rest:
            _fail(rest[0], Ended(f"the Python interpreter exited in {place}: {why}{last}"))
            self._give_back(rest[1:])

    def _break(self, calls: list[_Call], why: str) -> None:
        with self._lock:
            self._broken = Broken(why)
            calls += self._waiting
            self._waiting.clear()
        for call in calls:
            _fail(call, self._broken)

    def _show(self, job: str, to: Any, stream: str) -> str:
        """Prints what a function has printed; gives the last line."""
        data = b""
        while True:
            more = self._node.ask("GET", f"jobs/{job}/output?stream={stream}&offset={len(data)}")
            data += more
            if not more:
                break
        text = data.decode(errors="replace")
        if text and to is not None:
            to.write(text)
            to.flush()
        return f" ({text.strip().splitlines()[-1]})" if text.strip() else ""


def _chunks(items: Iterator[Any], size: int) -> Iterator[list[Any]]:
    while chunk := list(islice(items, size)):
        yield chunk


def _split(data: bytes) -> Iterator[tuple[int, memoryview]]:
    """The parts that are whole."""
    view = memoryview(data)
    at = 0
    while at + 9 <= len(view):
        end = at + 9 + int.from_bytes(view[at + 1 : at + 9], "little")
        if end > len(view):
            return
        yield view[at], view[at + 9 : end]
        at = end


def _fail(call: _Call, error: BaseException) -> None:
    if not call.future.done():
        call.future.set_exception(error)


def _answer(call: _Call, kind: int, content: memoryview, place: str, alone: bool) -> None:
    try:
        result = _Unpickler(io.BytesIO(content)).load()
    except Exception as error:
        call.future.set_exception(error)
        return
    if kind == _GOOD:
        call.future.set_result(result)
        return
    raised, trace = result
    if alone and isinstance(raised, FileNotFoundError):
        trace += "The call ran in a temporary directory: list its inputs in Executor(files=[...]).\n"
    raised.__cause__ = _Trace(f"{place}:\n{trace}")
    call.future.set_exception(raised)


def _ending(ended: dict[str, Any]) -> str:
    if "signal" in ended:
        return f"signal {ended['signal']}"
    return f"exit status {ended.get('code')}"


def _megabytes(memory: int | str) -> float:
    text = str(memory).upper().rstrip("B")
    factor = {"K": 1 / 1024, "M": 1, "G": 1024, "T": 1 << 20}.get(text[-1:], None)
    try:
        return float(text) if factor is None else float(text[:-1]) * factor
    except ValueError:
        raise ValueError(f"invalid memory {memory!r}: expected e.g. 200 (MB) or '2G'") from None


def _is_text(value: str) -> bool:
    return value.isascii() or not any("\ud800" <= sign <= "\udfff" for sign in value)


class _Archive:
    """What goes to each machine once: this module, your own modules, your script and files."""

    def __init__(self, python: str, files: Iterable[str]) -> None:
        self._python = python
        self._files = dict(_named(files))
        self._lock = threading.Lock()
        self._seen = 0
        self._content = b""

    def content(self) -> bytes:
        with self._lock:
            if self._seen != len(sys.modules):
                self._seen = len(sys.modules)
                self._content = self._make()
            return self._content

    def _make(self) -> bytes:
        script = _script()
        context = None
        if script:
            with open(script, encoding="utf-8") as file:
                context = script, file.read()
        buffer = io.BytesIO(f"#!{self._python}\n".encode())
        buffer.seek(0, io.SEEK_END)
        with zipfile.ZipFile(buffer, "w") as archive:
            with open(__file__, encoding="utf-8") as file:
                _add(archive, "mosey.py", __file__, file.read().split("\n# ---- Only")[0])
            start = (
                "import sys\n"
                "if sys.version_info < (3, 9): sys.exit('Python 3.9 or later is required, found '"
                " + sys.version.split()[0])\n"
                "import mosey\nmosey._work()\n"
            )
            archive.writestr("__main__.py", start)
            for name, path in sorted(_own_modules().items()):
                with open(path, "rb") as source:
                    _add(archive, name, path, source.read())
            modes = {}
            for name, path in self._files.items():
                archive.write(path, "files/" + name)
                modes[name] = os.stat(path).st_mode & 0o777
            archive.writestr("context", pickle.dumps((context, modes)))
        return buffer.getvalue()


def _add(archive: zipfile.ZipFile, name: str, path: str, source: str | bytes) -> None:
    """A module, also compiled: another version of Python takes the source."""
    archive.writestr(_entry(name), source)
    if name.endswith(".py"):
        try:
            code = marshal.dumps(compile(source, path, "exec", dont_inherit=True))
        except (SyntaxError, ValueError):
            return
        never_checked = (1).to_bytes(4, "little") + bytes(8)
        archive.writestr(_entry(name + "c"), importlib.util.MAGIC_NUMBER + never_checked + code)


def _entry(name: str) -> zipfile.ZipInfo:
    return zipfile.ZipInfo(name)  # without the time: the same content is the same archive


def _own_modules() -> dict[str, str]:
    """Those that were imported here and are not installed, each with its whole package."""
    installed = tuple(
        os.path.join(os.path.realpath(sysconfig.get_path(kind)), "")
        for kind in ("stdlib", "platstdlib", "purelib", "platlib")
    )
    own = {}
    for name, module in list(sys.modules.items()):
        path = getattr(module, "__file__", None)
        if "." in name or name in (*_MAINS, "mosey") or not path or not path.endswith(".py"):
            continue
        real = os.path.realpath(path)
        if real.startswith(installed) or "-packages" + os.sep in real or not os.path.isfile(real):
            continue
        if os.path.basename(path) != "__init__.py":
            own[name + ".py"] = real
            continue
        top = os.path.dirname(real)
        for folder, _, files in os.walk(top):
            inner = os.path.join(name, os.path.relpath(folder, top))
            for file in files:
                if file.endswith(".py"):
                    own[os.path.normpath(os.path.join(inner, file))] = os.path.join(folder, file)
    return own


def _named(files: Iterable[str]) -> Iterator[tuple[str, str]]:
    """By their names there: a relative name stays, of an absolute one the last part."""
    for given in [files] if isinstance(files, str) else files:
        path = os.path.normpath(given)
        name = os.path.basename(path) if os.path.isabs(path) else path
        if name.startswith(".."):
            raise ValueError(f"{given!r} is outside the current directory: use an absolute path")
        if not os.path.exists(path):
            raise FileNotFoundError(f"no such file: {given!r}")
        if not os.path.isdir(path):
            yield name, path
        for folder, _, inner in os.walk(path):
            for file in inner:
                whole = os.path.join(folder, file)
                yield os.path.normpath(os.path.join(name, os.path.relpath(whole, path))), whole


class _Node:
    """The HTTP interface of the node that the tools would ask, and that keeps the jobs."""

    def __init__(self, node: str | None, stop: threading.Event) -> None:
        self._stop = stop
        self._keys = os.environ.get("MOSEY_KEY_DIR") or os.path.join(_configuration(), "mosey")
        urls = node or os.environ.get("MOSEY_NODE")
        self._pass: dict[str, Any] | None = None
        found = urls.split(",") if urls else self._running_here() or self._known_here()
        self._guessed = not found
        self.named = bool(urls)
        self._urls = [_address(url.strip()) for url in found or [_USUAL] if url.strip()]
        if not self._urls:
            raise Error(f"no node address in {urls!r}: expected a URL such as {_USUAL}")
        self._mine = threading.local()
        self._kept: set[str] = set()
        self._said = False
        self._timeout = float(os.environ.get("MOSEY_TIMEOUT") or 30)
        self._home = self.json("GET", "status", patient=False)["node"]

    def _running_here(self) -> list[str]:
        """Nodes leave a note in the folder of their key."""
        urls = []
        folder = os.path.join(self._keys, "run")
        names = os.listdir(folder) if os.path.isdir(folder) else []
        for name in sorted(names):
            try:
                with open(os.path.join(folder, name), encoding="utf-8") as file:
                    note = json.load(file)
                with open("/proc/sys/kernel/random/boot_id", encoding="ascii") as file:
                    boot = file.read().strip()
                if note["boot_id"] == boot and os.path.exists(f"/proc/{note['pid']}"):
                    urls.append(note.get("here") or note["url"])
            except (OSError, ValueError, KeyError):
                continue  # it has just ended
        return urls

    def _known_here(self) -> list[str]:
        """The machine's node, where several people share that and the user has no key."""
        known = None if self._own_token() else self._log_in()
        return [known["url"]] if known else []

    def _log_in(self) -> dict[str, Any] | None:
        """A token for whom the kernel says that we are; it is kept until shortly before its end."""
        if self._pass is None or self._pass["until"] < time.time() + 300:
            path = os.environ.get("MOSEY_LOGIN") or _LOGIN
            try:
                with socket.socket(socket.AF_UNIX) as login:
                    login.connect(path)
                    peer = login.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
                    if int.from_bytes(peer[4:8], sys.byteorder) != 0:
                        raise Error(f"cannot log in through {path}: its listener is not root")
                    login.sendall(f"{_LOGIN_SECONDS}\n".encode())
                    with login.makefile("rb") as answer:
                        self._pass = json.loads(answer.read())
            except (OSError, ValueError):
                self._pass = None
        return self._pass

    def _own_token(self) -> str | None:
        token = os.environ.get("MOSEY_TOKEN")
        if token is None:
            try:
                with open(os.path.join(self._keys, "token"), encoding="ascii") as file:
                    token = file.read()
            except FileNotFoundError:
                return None
        return token.strip()

    def _token(self) -> str:
        token = self._own_token()
        known = None if token else self._log_in()
        if not token and not known:
            raise Error(
                f"no cluster key in {self._keys}: run 'mosixd start' to create one, "
                "or 'moskey join' to copy one from another machine"
            )
        return token or str(known["token"])

    def _connect(self, address: urllib.parse.SplitResult) -> http.client.HTTPConnection:
        host, port = address.hostname or "", address.port or 7626
        if (self._guessed or self._pass) and _is_somebody_elses(port):
            raise Error(
                f"you have no running node, and {address.geturl()} belongs to another user. "
                "Run 'mosixd start' to start one"
            )
        if address.scheme == "http":
            return http.client.HTTPConnection(host, port, timeout=self._timeout + _WAIT)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname = False  # the certificate is the cluster's, not a machine's
        named = _certificate(self._token())
        if named:
            tls.verify_mode = ssl.CERT_NONE  # it is compared before anything is sent
            connection = http.client.HTTPSConnection(
                host, port, timeout=self._timeout + _WAIT, context=tls
            )
            connection.auto_open = 0  # another one would have to be compared as well
            connection.connect()
            shown = connection.sock.getpeercert(binary_form=True)
            if hashlib.sha256(shown).hexdigest() != named:
                connection.close()
                raise Error(f"{address.geturl()} is not in the cluster that issued the token")
            return connection
        changing = os.path.join(self._keys, "changing")
        others = os.listdir(changing) if os.path.isdir(changing) else []
        for folder in [self._keys, *(os.path.join(changing, other) for other in others)]:
            tls.load_verify_locations(os.path.join(folder, "cluster.pem"))
        return http.client.HTTPSConnection(host, port, timeout=self._timeout + _WAIT, context=tls)

    def _exchange(
        self, address: urllib.parse.SplitResult, method: str, path: str, body: Any, key: str | None
    ) -> tuple[int, bytes]:
        mine = self._mine
        if getattr(mine, "address", None) != address:
            mine.connection, mine.address = self._connect(address), address
        headers = {"Authorization": "Bearer " + self._token(), "Mosey-User": getpass.getuser()}
        if key:
            headers["Idempotency-Key"] = key
        if body is not None:
            kind = "octet-stream" if isinstance(body, bytes) else "json"
            headers["Content-Type"] = "application/" + kind
            body = body if isinstance(body, bytes) else json.dumps(body).encode()
        try:
            mine.connection.request(method, "/mosey/v1/" + path, body, headers)
            answer = mine.connection.getresponse()
            return answer.status, answer.read()
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """The connection of this thread; the next request makes another."""
        if getattr(self._mine, "address", None):
            self._mine.connection.close()
            self._mine.address = None

    def ask(
        self, method: str, path: str, body: Any = None, key: str | None = None, patient: bool = True
    ) -> bytes:
        """Asks until somebody answers: each request may come twice."""
        begun = time.monotonic()
        while True:
            failures = []
            for address in self._urls:
                try:
                    status, data = self._exchange(address, method, path, body, key)
                except (OSError, http.client.HTTPException) as error:
                    failures.append(f"{address.geturl()}: {error}")
                    continue
                if status < 400:
                    self._said = False
                    return data
                problem = _problem(data)
                if status not in (429, 503):
                    raise Error(problem)
                failures.append(problem)
            if not patient or self._stop.is_set():
                why = "; ".join(failures)
                raise Error(
                    f"no node is reachable ({why}). Run 'mosixd status' to list your nodes; "
                    "use https for a node that accepts remote connections"
                )
            if time.monotonic() - begun > _QUIET and not self._said:
                self._said = True
                print(f"mosey: waiting for {self._home}: {failures[-1]}", file=sys.stderr)
            self._stop.wait(_PAUSE)

    def json(self, method: str, path: str, body: Any = None, patient: bool = True) -> Any:
        return json.loads(self.ask(method, path, body, patient=patient))

    def keep(self, content: bytes) -> dict[str, Any]:
        """Brings this to the node, unless it is there; what names it in a submit."""
        name = hashlib.sha256(content).hexdigest()
        if name not in self._kept:
            self.ask("PUT", "blobs", content)
            self._kept.add(name)
        return {"sha256": name, "bytes": len(content)}

    def submit(self, fields: dict[str, Any], key: str) -> str:
        """Always to the same home, which takes a key once: so no call is made twice."""
        while True:
            answer = json.loads(self.ask("POST", f"jobs?home={self._home}", fields, key))
            if "id" in answer:
                return str(answer["id"])
            self._home = answer["home"]  # that node keeps no jobs


def _configuration() -> str:
    set_one = os.environ.get("XDG_CONFIG_HOME", "")
    return set_one if set_one.startswith("/") else os.path.expanduser("~/.config")


def _certificate(token: str) -> str | None:
    """The digest of the cluster's certificate that stands in a token of one's own."""
    parts = token.split(".")
    if len(parts) != 3:
        return None
    content = base64.urlsafe_b64decode(parts[1] + "=" * (-len(parts[1]) % 4))
    return str(json.loads(content)["certificate"])


def _address(url: str) -> urllib.parse.SplitResult:
    address = urllib.parse.urlsplit(url if "://" in url else "http://" + url)
    if address.scheme not in ("http", "https") or not address.hostname:
        raise Error(f"invalid node address {url!r}: expected a URL such as {_USUAL}")
    return address


def _problem(data: bytes) -> str:
    try:
        problem = json.loads(data)
        return str(problem["title"]) + (f" ({problem['hint']})" if problem.get("hint") else "")
    except (ValueError, KeyError, TypeError):
        return data.decode(errors="replace")


def _is_somebody_elses(port: int) -> bool:
    """Whether another person listens there, who must not be given the token."""
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        try:
            with open(table, encoding="ascii") as file:
                rows = [line.split() for line in file][1:]
        except OSError:
            continue
        for row in rows:
            if row[3] == "0A" and row[1].endswith(f":{port:04X}"):
                user = int(row[7])
                return user != os.getuid() and user >= 1000 and user != 65534
    return False
