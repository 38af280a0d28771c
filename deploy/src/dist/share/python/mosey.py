"""Runs Python functions on the machines of a Mosey cluster, as concurrent.futures does on one.

    import mosey

    with mosey.Executor() as pool:
        print(sum(pool.map(pow, range(1000), range(1000))))

One file without dependencies, for Python 3.9 and later. docs/users/python.md has the details.
"""

from __future__ import annotations

import importlib
import importlib.machinery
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
_GOOD, _BAD, _END, _READY, _BROKEN, _NOT_RESTORED = range(1, 7)
_MAINS = ("__main__", "__mp_main__")

# The directory, within a job's own, with copies of the modules that the job cannot see.
_COPIES = ".mosey-modules"
# An interpreter may work for this multiple of the time that its imports and initializer took.
_STARTUP_FACTOR = 5
_cloud_picklers: dict[Any, Any] = {}

# Where a function runs: what reads the script that it comes from, until that was needed.
_unread: list[Callable[..., None]] = []
_scripts: dict[str, str] = {}
# By module: all its names, and the checksums and pickles of the variables that no call names.
_unreached: dict[str, tuple[list[str], dict[str, tuple[bytes | None, bytes | None]]]] = {}
# Such a variable is sent up to the first size, and compared with the worker's up to the second.
_SENT_BYTES_MAX = 1 << 20
_COMPARED_BYTES_MAX = 64 << 20


class Error(Exception):
    """What went wrong between this program and its function: one line, and what helps."""


def _main() -> types.ModuleType:
    return sys.modules["__main__"]


class _Pickler(pickle.Pickler):
    """Extends pickle to lambdas, closures and modules. Global variables are sent separately."""

    def __init__(self, file: Any) -> None:
        super().__init__(file, 5)

    def is_named(self, thing: Any) -> bool:
        """Whether the receiver can look this function or class up by its name."""
        return _is_importable(thing)

    def reducer_override(self, thing: Any) -> Any:
        if isinstance(thing, types.FunctionType):
            return NotImplemented if self.is_named(thing) else _parts(thing)
        if isinstance(thing, types.CellType):
            try:
                return _cell, (), (thing.cell_contents,), None, None, _fill
            except ValueError:
                return _cell, ()
        if isinstance(thing, types.ModuleType):
            name = "__main__" if thing is _main() else thing.__name__
            return importlib.import_module, (name,)
        if isinstance(thing, type) and self.is_named(thing):
            return NotImplemented
        proxy_type = getattr(sys.modules.get("multiprocessing.managers"), "BaseProxy", ())
        if isinstance(thing, proxy_type) and isinstance(thing._token.address, (str, bytes)):
            raise Error(
                "a Manager's proxy works only in child processes of this program: pass a copy of "
                "its value, and return the changes"
            )
        cloudpickle_reducer = getattr(super(), "reducer_override", None)
        reduced = cloudpickle_reducer(thing) if cloudpickle_reducer else NotImplemented
        if isinstance(thing, type) and "__slots__" in vars(thing) and reduced is not NotImplemented:
            # cloudpickle sets __slots__ after creating the class, when it has no effect.
            if reduced[0].__name__ == "_make_skeleton_class":
                reduced[1][3]["__slots__"] = thing.__slots__
        return reduced


def _with_cloudpickle(pickler: Any) -> Any:
    """Returns a subclass that can also send classes by value, or None without cloudpickle."""
    if pickler not in _cloud_picklers:
        try:
            base = importlib.import_module("cloudpickle").CloudPickler
            _cloud_picklers[pickler] = type(pickler.__name__, (pickler, base), {})
        except ImportError:
            _cloud_picklers[pickler] = None
    return _cloud_picklers[pickler]


class _Unpickler(pickle.Unpickler):
    """Finds what belongs to the script, whatever it is called where it runs now."""

    def find_class(self, module: str, name: str) -> Any:
        if module not in _MAINS:
            return super().find_class(module, name)
        if name.split(".")[0] not in vars(_main()) and _unread:
            _unread[0]()
        if name.split(".")[0] not in vars(_main()):
            raise Error(
                f"cannot find {name} in the script: define it at the top level of a file, outside "
                "if __name__ == '__main__', or install cloudpickle"
            )
        found: Any = _main()
        for part in name.split("."):
            found = getattr(found, part)
        return found


def _dump(thing: Any, pickler: Any, new_file: Callable[[], Any]) -> tuple[Any, Any]:
    """Returns the pickler and its file. Tries cloudpickle last, because it is slow to import."""
    while True:
        file = new_file()
        try:
            instance = pickler(file)
            instance.dump(thing)
            return instance, file
        except (TypeError, AttributeError, pickle.PicklingError) as error:
            if pickler in _cloud_picklers.values() or not (pickler := _with_cloudpickle(pickler)):
                raise pickle.PicklingError(
                    f"cannot send this object to another process: {error}. "
                    "Open files, locks, connections and generators cannot be pickled"
                    + ("" if pickler else ", and local classes need cloudpickle")
                ) from error


def _dumps(thing: Any, pickler: Any = _Pickler) -> bytes:
    return _dump(thing, pickler, io.BytesIO)[1].getvalue()


def _loads(data: bytes) -> Any:
    return _Unpickler(io.BytesIO(data)).load()


def _is_importable(thing: Any) -> bool:
    found: Any = sys.modules.get(getattr(thing, "__module__", None))
    for part in getattr(thing, "__qualname__", "").split("."):
        found = getattr(found, part, None)
    return found is thing


def _parts(function: types.FunctionType) -> Any:
    code, namespace = function.__code__, function.__globals__
    home = namespace.get("__name__")
    used = {}
    if home in _MAINS:
        home = None
    elif getattr(sys.modules.get(home), "__dict__", None) is not namespace:
        home = ""  # Generated code, such as a named tuple's, has globals of its own.
        names = [name for each in _nested_code(code) for name in each.co_names]
        used = {name: namespace[name] for name in names if name in namespace}
    made_of = (
        importlib.util.MAGIC_NUMBER,
        marshal.dumps(code, 2),  # Later formats vary with reference counts.
        home,
        function.__name__,
        function.__closure__,
        _position(code),
    )
    attributes = ("__defaults__", "__kwdefaults__", "__module__", "__qualname__", "__doc__")
    rest = used, {name: getattr(function, name) for name in attributes}, function.__dict__
    return _function, made_of, rest, None, None, _complete


def _nested_code(code: types.CodeType) -> Iterator[types.CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from _nested_code(constant)


def _position(code: types.CodeType) -> tuple[Any, ...]:
    return code.co_filename, code.co_firstlineno, code.co_name, code.co_freevars


def _function(
    magic: bytes,
    code: bytes,
    home: str | None,
    name: str,
    cells: tuple[types.CellType, ...] | None,
    position: tuple[Any, ...] = ("",),
) -> types.FunctionType:
    if magic == importlib.util.MAGIC_NUMBER:
        matches = [marshal.loads(code)]
    else:
        module = compile(_scripts.get(position[0], ""), position[0], "exec", dont_inherit=True)
        matches = [each for each in _nested_code(module) if _position(each) == position]
    if len(matches) != 1:
        raise Error(
            f"{name} was compiled by a different Python version; "
            f"{os.environ.get('MOSEY_HOST', 'this machine')} has {sys.version.split()[0]}. Move "
            "the function to a module, or use the same Python everywhere: Executor(python=...)"
        )
    known = {} if home == "" else vars(importlib.import_module(home) if home else _main())
    known.setdefault("__builtins__", __builtins__)  # Python 3.9 adds them only for exec
    return types.FunctionType(matches[0], known, name, None, cells)


def _complete(function: types.FunctionType, rest: tuple[Any, Any, Any]) -> None:
    used, attributes, own = rest
    function.__globals__.update(used)
    for name, value in attributes.items():
        setattr(function, name, value)
    function.__dict__.update(own)


def _cell() -> types.CellType:
    return types.CellType()


def _fill(cell: types.CellType, content: tuple[Any]) -> None:
    cell.cell_contents = content[0]


def _member(owner: type, name: str) -> Any:
    return vars(owner)[name]


def _closure_cell(function: types.FunctionType, name: str) -> types.CellType:
    return dict(zip(function.__code__.co_freevars, function.__closure__ or ()))[name]


def _cached(function: Callable[..., Any], parameters: dict[str, Any]) -> Any:
    import functools

    return functools.lru_cache(**parameters)(function)


def _register(dispatcher: Any, registry: dict[type, Any]) -> None:
    for kind, function in registry.items():
        dispatcher.register(kind, function)


def _read_only(array: Any) -> Any:
    array.flags.writeable = False
    return array


def _refuse_overwrite(event: str, arguments: tuple[Any, ...]) -> None:
    """An audit hook that keeps a second run of the script from erasing the first run's output."""
    if event == "open" and _main().__name__ == "__mp_main__" and arguments[2] & os.O_TRUNC:
        path = arguments[0]
        if not isinstance(path, int) and os.path.isfile(path):
            raise Error(
                f"the script must run again on the worker, which would overwrite {path}: "
                "open that file under if __name__ == '__main__', or install cloudpickle"
            )


class _ModuleLoader(importlib.machinery.SourceFileLoader):
    """Runs the code that the submitter imported, even if the file has been edited since."""

    def __init__(self, name: str, path: str, original: str, code: bytes | None) -> None:
        super().__init__(name, path)
        self._original, self._code = original, code

    def get_code(self, fullname: str) -> types.CodeType:
        if self._code:
            return marshal.loads(self._code)
        return compile(_scripts[self._original], self._original, "exec", dont_inherit=True)

    def exec_module(self, module: types.ModuleType) -> None:
        super().exec_module(module)
        _update_unreached(module.__name__)


class _Checksum:
    """A file that hashes a pickle, and keeps it if it is small."""

    def __init__(self) -> None:
        import hashlib

        self.hash, self.size, self.parts = hashlib.sha256(), 0, []

    def write(self, data: Any) -> None:
        view = pickle.PickleBuffer(data).raw()
        self.size += len(view)
        if self.size > _COMPARED_BYTES_MAX:
            raise OverflowError
        self.hash.update(view)
        if self.size <= _SENT_BYTES_MAX:
            self.parts.append(bytes(view))


def _summarize(value: Any) -> tuple[bytes | None, bytes | None] | None:
    """Returns the checksum and the pickle, as far as the size permits. None: it has no pickle."""
    file = _Checksum()
    try:
        _Pickler(file).dump(value)
    except OverflowError:
        return None, None
    except Exception:
        return None
    return file.hash.digest(), b"".join(file.parts) if file.size <= _SENT_BYTES_MAX else None


def _update_unreached(name: str) -> None:
    """Replaces the values of a module's import that differ from the submitter's."""
    if name not in _unreached:
        return
    namespace = vars(sys.modules[name])
    names, summaries = _unreached.pop(name)
    for deleted in namespace.keys() - set(names) if name != "__main__" else ():
        if not deleted.startswith("__") and not isinstance(namespace[deleted], types.ModuleType):
            del namespace[deleted]
    withheld = set()
    for variable, (checksum, data) in summaries.items():
        own = _summarize(namespace[variable]) if checksum and variable in namespace else None
        if own and own[0] == checksum:
            continue
        try:
            # Loading an object of the script's classes could run the script.
            namespace[variable] = _loads(data if data and b"__main__" not in data else b"")
        except Exception:
            namespace.pop(variable, None)
            withheld.add(variable)
    if withheld:
        namespace["__getattr__"] = _refusing_getter(name, withheld, namespace.get("__getattr__"))


def _refusing_getter(module: str, withheld: set[str], other: Any) -> Callable[[str], Any]:
    def get(name: str) -> Any:
        if name in withheld:
            raise Error(
                f"{module}.{name} was not sent, because the call's code does not name it: "
                "use the variable by its name, or pass it as an argument"
            )
        if other:
            return other(name)
        raise AttributeError(f"module {module!r} has no attribute {name!r}")

    return get


class _ModuleFinder:
    """Imports the submitter's modules from their own paths if visible, otherwise from copies."""

    def __init__(self, modules: dict[str, Any], is_same_python: bool) -> None:
        self._modules, self._is_same_python = modules, is_same_python
        self._directory = os.getcwd()
        _scripts.update((original, text) for _, original, text, _ in modules.values())

    def find_spec(self, name: str, *_: Any) -> importlib.machinery.ModuleSpec | None:
        if name not in self._modules:
            return None
        path, original, _, code = self._modules[name]
        path = os.path.join(self._directory, path)
        loader = _ModuleLoader(name, path, original, code if self._is_same_python else None)
        package = [os.path.dirname(path)] if path.endswith("/__init__.py") else None
        return importlib.util.spec_from_file_location(
            name, path, loader=loader, submodule_search_locations=package
        )


def _restore(state: bytes) -> None:
    """Rebuilds the submitter's program from a _Snapshot, and runs the initializer."""
    definitions, needs_script, variables, unreached, initializer = pickle.loads(state)
    try:
        vars(_main()).update(_loads(definitions[0]))
    except Exception:
        if len(definitions) == 1 or not _unread:
            raise
        vars(_main()).update(_loads(definitions[1]))
    if needs_script and _unread:
        _unread[0](is_spawn=True)
    try:
        for owner, name, value in _loads(variables)[0]:
            setattr(owner, name, value)
        _unreached.update(unreached)
        for name in unreached.keys() & sys.modules.keys():
            _update_unreached(name)
    except Exception as error:
        raise Error(
            f"cannot restore the program's global variables: {error!r}. To start from freshly "
            "imported modules, pass mp_context=multiprocessing.get_context('spawn')"
        ) from error
    function, arguments = _loads(initializer)
    if function:
        try:
            function(*arguments)
        except BaseException as error:
            raise _InitializerFailed(f"the initializer failed: {error!r}") from error


class _InitializerFailed(Error):
    pass


def _work() -> None:
    """Makes the calls that standard input has, on the machine that Mosey has chosen."""
    started = time.perf_counter()
    results_name, folder, seconds, state, pickles, calls = pickle.load(sys.stdin.buffer)
    results = open(results_name, "wb")

    def say(kind: int, data: bytes) -> None:
        results.write(bytes([kind]) + len(data).to_bytes(8, "little"))
        results.write(data)
        results.flush()

    archive = sys.path[0]
    loader = _main().__loader__

    def read(name: str) -> bytes:
        return loader.get_data(os.path.join(archive, name))  # type: ignore

    context = pickle.loads(read("context"))
    _lay(context["files"], read)
    sys.argv[:] = context["argv"]
    sys.path[1:1] = [os.path.abspath(_COPIES), *context["path_before"]]
    sys.path += context["path_after"]
    is_same_python = context["magic"] == importlib.util.MAGIC_NUMBER
    sys.meta_path.insert(0, _ModuleFinder(context["modules"], is_same_python))
    _become(context["script"])
    _main().__package__ = context["package"]
    if folder:
        os.chdir(folder)
    there = set() if folder else set(os.listdir())
    try:
        _restore(state or read("state"))
    except BaseException as error:
        say(_BROKEN if isinstance(error, _InitializerFailed) else _NOT_RESTORED, _failure(error))
        calls = []
    else:
        say(_READY, b"")
    begun = time.perf_counter()
    seconds = max(seconds, _STARTUP_FACTOR * (begun - started))
    for at, (function, arguments) in enumerate(calls):
        if at and time.perf_counter() - begun > seconds:
            break  # the rest goes to whoever has time
        try:
            args, named = _loads(pickles[arguments])
            kind, data = _GOOD, _dumps(_loads(pickles[function])(*args, **named))
        except BaseException as error:
            kind, data = _BAD, _failure(error)
        say(kind, data)
    took = time.perf_counter() - begun
    left = [] if folder else sorted(set(os.listdir()) - there)
    say(_END, pickle.dumps((took, seconds, left)))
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
    main = types.ModuleType("__main__")
    sys.modules["__main__"] = sys.modules["__mp_main__"] = main
    globals()["__getattr__"] = _not_here
    if script is None:
        return
    path, text = script
    main.__file__ = path
    _scripts[path] = text

    def read_script(is_spawn: bool = False) -> None:
        if not is_spawn:
            sys.addaudithook(_refuse_overwrite)
        _unread.clear()
        restored = dict(vars(main))
        main.__name__ = "__mp_main__"
        try:
            exec(compile(text, path, "exec", dont_inherit=True), vars(main))
        except BaseException:
            _unread.append(read_script)
            raise
        finally:
            vars(main).update(restored)
        for value in vars(main).values():
            if isinstance(value, type) and value.__module__ == "__mp_main__":
                value.__module__ = "__main__"

    _unread.append(read_script)


def _not_here(name: str) -> Any:
    if name.startswith("__"):
        raise AttributeError(name)

    def refuse(*_: Any, **__: Any) -> None:
        raise RuntimeError(
            f"cannot use mosey.{name} inside a remote function. If your script was imported on the "
            "remote node to load one of its classes, put its top-level code under "
            "if __name__ == '__main__', or install cloudpickle"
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

import abc  # noqa: E402
import base64  # noqa: E402
import concurrent.futures  # noqa: E402
import contextlib  # noqa: E402
import dis  # noqa: E402
import enum  # noqa: E402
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
from concurrent.futures.process import BrokenProcessPool  # noqa: E402
from functools import cached_property, lru_cache, partial, partialmethod  # noqa: E402
from functools import singledispatch  # noqa: E402
from itertools import chain, islice  # noqa: E402
from typing import NamedTuple  # noqa: E402

_USUAL = "http://127.0.0.1:7626"
_LOGIN = "/run/mosey/login"
_LOGIN_SECONDS = 24 * 3600
_PAUSE = 0.3
_MOMENT = 0.003
_WAIT = 2
_QUIET = 3
_BLOB_SECONDS = 50  # The node deletes unused blobs, so older ones are uploaded again.
_ENDS = ("done", "failed", "cancelled", "lost")

# Small calls go together until they take about so long, or are so large.
_SECONDS_TOGETHER = 2.0
_SECONDS_LEAST = 0.5
_BYTES_TOGETHER = 32 << 20

# Values up to this size are cheap enough to copy at every submit.
_SMALL_BYTES = 16 << 10
# Variables above this size are sent once per host, instead of with every batch.
_LARGE_BYTES = 1 << 20
_PACKAGE_DATA_MAX = 16 << 20

_STDLIB = os.path.dirname(os.__file__)
_INSTALLED = tuple(
    os.path.join(os.path.realpath(sysconfig.get_path(kind)), "")
    for kind in ("stdlib", "platstdlib", "purelib", "platlib")
)
_sources: dict[str, tuple[Any, tuple[str, str, bytes]]] = {}


class Ended(Error, BrokenProcessPool):
    """The interpreter ended while the function ran: it was killed, crashed or called os._exit."""


class Broken(Ended):
    """No function can run: Python did not start on the other machine, or the initializer failed."""


class _Trace(Exception):
    def __str__(self) -> str:
        return f'\n"""\n{self.args[0]}"""'


_CACHED_FUNCTION = type(lru_cache(len))
_DISPATCHER_CODE = singledispatch(len).__code__
_DEFINITIONS = (types.FunctionType, type, _CACHED_FUNCTION)
_SCALARS = (type(None), bool, int, float, complex, str)
_PLAIN_DATA = (*_SCALARS, list, dict, set, tuple)
_ABSENT = object()
_INITIALIZER_HINT = "Create it in Executor(initializer=...)"

# The attributes through which standard decorators hold their functions.
_WRAPPED = {
    staticmethod: ["__func__"],
    classmethod: ["__func__"],
    property: ["fget", "fset", "fdel"],
    cached_property: ["func"],
    partialmethod: ["func"],
    _CACHED_FUNCTION: ["__wrapped__"],
}

# Each process has its own instance of these objects.
_PER_PROCESS = [
    ("sys", "stdout"),
    ("sys", "stderr"),
    ("os", "environ"),
    ("random", "_inst"),
    ("numpy.random.mtrand", "_rand"),
]
_SYNCHRONIZERS = {
    type(threading.Lock()): threading.Lock,
    type(threading.RLock()): threading.RLock,
}


class _Remote:
    """Stands for the result of a call that the worker makes while unpickling."""

    def __init__(self, function: Callable[..., Any], *args: Any) -> None:
        self._reduced = function, args

    def __reduce__(self) -> Any:
        return self._reduced


class _SmallFile:
    """Keeps a pickle only if it is small."""

    def __init__(self) -> None:
        self.data: bytes | None = b""

    def write(self, data: Any) -> None:
        if self.data is not None:
            is_small = len(self.data) + memoryview(data).nbytes <= _SMALL_BYTES
            self.data = self.data + pickle.PickleBuffer(data).raw() if is_small else None


class _Scanner(_Pickler):
    """Also collects the functions, classes and modules that a value refers to: its roots."""

    def __init__(self, file: Any) -> None:
        super().__init__(file)
        self.roots: dict[Any, Any] = {}

    def reducer_override(self, thing: Any) -> Any:
        if isinstance(thing, types.FunctionType) and not _is_importable(thing):
            self.roots[thing.__code__, id(thing.__globals__)] = thing
        elif isinstance(thing, (_DEFINITIONS, types.ModuleType)):
            self.roots[id(thing)] = thing
        return super().reducer_override(thing)


class _VariablePickler(_Scanner):
    """Pickles global variables, which may hold objects that must not be copied."""

    def reducer_override(self, thing: Any) -> Any:
        if type(thing) in _SYNCHRONIZERS:
            return _SYNCHRONIZERS[type(thing)], ()
        if not isinstance(thing, (_DEFINITIONS, types.ModuleType, _Remote)):
            for module, name in _PER_PROCESS:
                if getattr(sys.modules.get(module), name, None) is thing:
                    return getattr, (sys.modules[module], name)
            if _is_shared_array(thing):
                return _read_only, (thing.copy("K"),)  # Writes to a copy would be lost.
            if _is_sentinel(thing) and (location := _installed_sentinel(thing)):
                return getattr, location
        return super().reducer_override(thing)


class _DefinitionPickler(_VariablePickler):
    """Sends the script's functions by value, and with cloudpickle also its classes."""

    def is_named(self, thing: Any) -> bool:
        return thing.__module__ not in _MAINS and _is_importable(thing)

    def reducer_override(self, thing: Any) -> Any:
        if _is_dispatcher(thing) and not self.is_named(thing):
            return singledispatch, (thing.__wrapped__,), dict(thing.registry), None, None, _register
        if isinstance(thing, _CACHED_FUNCTION) and not self.is_named(thing):
            return _cached, (thing.__wrapped__, thing.cache_parameters())
        return super().reducer_override(thing)


def _is_dispatcher(thing: Any) -> bool:
    return isinstance(thing, types.FunctionType) and thing.__code__ is _DISPATCHER_CODE


def _is_shared_array(thing: Any) -> bool:
    """Whether this is a NumPy array in a mapped file or in shared memory."""
    array_type = getattr(sys.modules.get("numpy"), "ndarray", ())
    base = thing
    while isinstance(base, (array_type, memoryview)) and getattr(base, "mode", None) != "c":
        base = base.obj if isinstance(base, memoryview) else base.base
    return isinstance(thing, array_type) and (
        type(base).__name__ == "mmap" or hasattr(base, "_wrapper")
    )


def _is_sentinel(thing: Any) -> bool:
    kind = type(thing)
    if kind is object or kind.__module__ == "dataclasses":
        return True
    return kind.__hash__ is object.__hash__ and getattr(thing, "__dict__", None) == {}


def _installed_sentinel(thing: Any) -> tuple[Any, str] | None:
    """Finds the library variable that holds a marker such as dataclasses.MISSING."""
    if type(thing) is object:
        return _installed_object(thing)
    return _installed_variable(thing, [type(thing).__module__])


@lru_cache(1024)
def _installed_object(thing: object) -> tuple[Any, str] | None:
    return _installed_variable(thing, list(sys.modules))


def _installed_variable(thing: Any, modules: list[str]) -> tuple[Any, str] | None:
    for module in modules:
        if not _is_own_module(module):
            for name, value in list(_namespace(sys.modules.get(module)).items()):
                if value is thing:
                    return sys.modules[module], name
    return None


class _Payload:
    """A call's function or arguments. To save memory, a large one is pickled again when sent."""

    __slots__ = "thing", "data", "roots"

    def __init__(self, thing: Any) -> None:
        scanner, file = _dump(thing, _Scanner, _SmallFile)
        self.thing, self.data, self.roots = thing, file.data, scanner.roots


class _Names(NamedTuple):
    variables: frozenset[str]
    imports: frozenset[str]
    words: frozenset[str]  # Anything that may be the name of a module's attribute.


@lru_cache(1 << 14)
def _names_in(outer: types.CodeType) -> _Names:
    variables, imports, words = set(), set(), set()
    for code in _nested_code(outer):
        strings = [each for each in code.co_consts if isinstance(each, str) and len(each) < 100]
        words.update(code.co_names, strings)
        if {"import_module", "__import__", "modules"}.intersection(code.co_names):
            imports.update(strings)
        for each in dis.get_instructions(code):
            if "GLOBAL" in each.opname or each.opname == "LOAD_NAME":
                variables.add(each.argval)
            elif each.opname == "IMPORT_NAME":
                imports.add(each.argval)
    return _Names(frozenset(variables), frozenset(imports), frozenset(words))


def _is_special(name: str) -> bool:
    return name.startswith("__") and name.endswith("__")


class _Reachable:
    """Finds the parts of the user's program that some functions, classes and modules can reach.

    Only those are sent, because a script's other variables may be large or impossible to pickle.
    """

    def __init__(self, roots: dict[Any, Any]) -> None:
        self.definitions: dict[str, Any] = {}  # The script's functions and classes.
        self.variables: list[tuple[Any, str, Any]] = []  # Owner, attribute and value.
        self.small_values: list[Any] = []  # Mutable values that are cheap to check for changes.
        self.registrations: list[_Remote] = []
        self.submodules: list[types.ModuleType] = []
        self.imports: set[str] = set()
        self.unsent: dict[str, Exception] = {}  # The script's variables that cannot be pickled.
        self.bindings: list[tuple[Callable[[], Any], Any]] = []  # A getter and its current result.
        self._pending = dict(roots)
        self._seen: dict[Any, Any] = {}
        self._words: set[str] = set()
        self._modules: list[types.ModuleType] = []
        while self._pending:
            while self._pending:
                key, thing = self._pending.popitem()
                if self._is_new(key, thing):
                    self._visit(thing)
            for module in self._modules:
                self._visit_attributes(module)

    def unreached(self) -> Iterator[tuple[str, dict[str, Any], list[str]]]:
        """Lists the other data in the user's modules, which a call may reach by a computed name.

        The script's variables count only if a call has its module, because its loops change them.
        """
        for module in [name for name in list(sys.modules) if name != "__mp_main__"]:
            if _is_own_module(module) and (module != "__main__" or _main() in self._modules):
                namespace = _namespace(sys.modules[module])
                yield module, namespace, [
                    name for name, value in list(namespace.items())
                    if not isinstance(value, (_DEFINITIONS, types.ModuleType))
                    and not _is_special(name) and (id(namespace), name) not in self._seen
                ]

    def _is_new(self, key: Any, thing: Any) -> bool:
        is_new = key not in self._seen
        self._seen[key] = thing  # The reference keeps an id in the key from being reused.
        return is_new

    def _reach(self, *things: Any) -> None:
        self._pending.update((id(thing), thing) for thing in things if thing is not None)

    def _scan(self, thing: Any) -> Exception | None:
        """Follows the references of a value. Returns the error if it cannot be pickled."""
        try:
            pickler, file = _dump(thing, _VariablePickler, _SmallFile)
        except Exception as error:
            return error
        self._pending.update(pickler.roots)
        if file.data and not isinstance(thing, (_DEFINITIONS, types.ModuleType)):
            self.small_values.append(thing)
        return None

    def _visit(self, thing: Any) -> None:
        if isinstance(thing, types.ModuleType):
            self._modules.append(thing)
            return
        module = getattr(thing, "__module__", None)
        is_named = _is_importable(thing)
        if is_named and module in _MAINS:
            name = thing.__qualname__.split(".")[0]
            self.definitions[name] = getattr(_main(), name)
            self._reach(self.definitions[name])
        if is_named and not _is_own_module(module):
            return
        if isinstance(thing, type):
            self._reach(type(thing), *thing.__bases__)
            if is_named:
                self._visit_class(thing)
        else:
            self._visit_callable(thing, thing if is_named else None)

    def _visit_class(self, owner: type) -> None:
        if owner.__module__ in _MAINS:
            # Some versions of cloudpickle lose these attributes.
            self.variables.append((owner, "__module__", "__main__"))
            self.variables.append((owner, "__qualname__", owner.__qualname__))
            for member in owner if isinstance(owner, enum.EnumMeta) else ():
                for name in vars(member):
                    if not name.endswith("_"):
                        self._add(member, name, partial(vars(member).get, name), owner.__name__)
        # A metaclass, as of an enum or a database model, manages its own attributes.
        is_plain = type(owner) in (type, abc.ABCMeta)
        for name, value in list(vars(owner).items()):
            is_replaced_method = isinstance(value, types.FunctionType) and (
                value.__qualname__ != f"{owner.__qualname__}.{name}"
                and _is_own_module(value.__globals__.get("__name__"))
                and value.__code__.co_filename != "<string>"
            )
            if hasattr(type(value), "__get__") and not is_replaced_method:
                self._visit_callable(value, _Remote(_member, owner, name))
            elif is_replaced_method or (
                not _is_special(name)
                and not name.startswith("_abc_")
                and (is_plain or (name[0] != "_" and type(value) in _PLAIN_DATA))
            ):
                self._add(owner, name, partial(vars(owner).get, name), owner.__qualname__)
            elif name == "__annotations__":
                self._scan(value)

    def _visit_callable(self, thing: Any, remote: Any) -> None:
        """remote: how the worker finds its own copy, or None if the callable is sent by value."""
        if not self._is_new((id(thing), remote is None), thing):
            return
        if type(thing) in _WRAPPED:
            for name in _WRAPPED[type(thing)]:
                self._visit_callable(getattr(thing, name), remote and _Remote(getattr, remote, name))
        elif _is_dispatcher(thing):
            if self._scan(dict(thing.registry)) is None and remote:
                self.registrations.append(_Remote(_register, remote, dict(thing.registry)))
        elif isinstance(thing, types.FunctionType):
            self._visit_function(thing, remote)
        else:
            self._reach(type(thing))
            for value in list(getattr(thing, "__dict__", {}).values()):
                self._scan(value)

    def _visit_function(self, function: types.FunctionType, remote: Any) -> None:
        code, label = function.__code__, function.__qualname__
        is_own = _is_own_module(function.__globals__.get("__name__"))
        if is_own:
            self._visit_code(code, function.__globals__)
        is_generated = code.co_filename == "<string>"
        for name, cell in zip(code.co_freevars, function.__closure__ or ()):
            getter = partial(_cell_value, cell)
            if remote and is_own and not is_generated:
                self._add(_Remote(_closure_cell, remote, name), "cell_contents", getter, label)
            elif remote:
                self._scan(getter())
        for name in ("__defaults__", "__kwdefaults__", *vars(function)):
            value = getattr(function, name)
            if remote and is_own and (value is not None or name in vars(function)):
                self._add(remote, name, partial(getattr, function, name, None), label)
            elif name == "__wrapped__":
                self._visit_callable(value, remote and _Remote(getattr, remote, name))

    def _visit_code(self, code: types.CodeType, namespace: dict[str, Any]) -> None:
        names = _names_in(code)
        self._words |= names.words
        self.imports |= names.imports
        package = (namespace.get("__package__") or "").split(".")
        for imported in names.imports:
            # The import may be relative to any enclosing package.
            for depth in range(len(package) + 1):
                name = ".".join(filter(None, [*package[:depth], imported]))
                for candidate in (name, name.split(".")[0]):
                    if _is_own_module(candidate):
                        self._reach(sys.modules.get(candidate))
        is_dynamic = names.variables & {"globals", "eval", "exec"}
        for name in list(namespace) if is_dynamic else sorted(names.variables):
            self._add_global(namespace, name)

    def _visit_attributes(self, module: types.ModuleType) -> None:
        namespace = _namespace(module)
        is_own = _is_own_module(namespace.get("__name__"))
        is_dynamic = self._words & {"getattr", "vars", "__dict__"}
        for name, value in list(namespace.items()):
            is_used = name in self._words
            if is_own and (is_used or is_dynamic or type(value) in _SCALARS):
                self._add_global(namespace, name)
            elif is_used and value is sys.modules.get(f"{module.__name__}.{name}", _ABSENT):
                if isinstance(value, types.ModuleType) and id(value) not in self._seen:
                    self.submodules.append(value)
                    self._reach(value)

    def _add_global(self, namespace: dict[str, Any], name: str) -> None:
        is_python_own = name in (
            "__builtins__", "__cached__", "__file__", "__loader__", "__name__", "__package__",
            "__path__", "__spec__", "__annotations__", "__warningregistry__",
        )
        if not is_python_own and self._is_new((id(namespace), name), namespace):
            module = "__main__" if namespace["__name__"] in _MAINS else namespace["__name__"]
            self._add(sys.modules[module], name, partial(namespace.get, name, _ABSENT), module)

    def _add(self, owner: Any, name: str, getter: Callable[[], Any], label: str) -> None:
        value = getter()
        self.bindings.append((getter, value))
        if value is _ABSENT:
            return
        error = None if type(value) in _SCALARS else self._scan(value)
        if error is None:
            self.variables.append((owner, name, value))
            if _is_random_generator(value):
                warnings.warn(
                    f"every batch of calls gets a copy of the random generator {label}.{name}, so "
                    "its numbers repeat: pass a seed to each call"
                )
        elif owner is _main():
            self.unsent[name] = error
        else:
            warnings.warn(
                f"cannot send {label}.{name} ({error.__cause__ or error}), so calls see its value "
                f"after import. {_INITIALIZER_HINT}"
            )


def _cell_value(cell: types.CellType) -> Any:
    try:
        return cell.cell_contents
    except ValueError:
        return _ABSENT


def _is_random_generator(value: Any) -> bool:
    kind = type(value)
    return kind.__name__ in ("Random", "RandomState", "Generator") and "random" in kind.__module__


def _settings() -> list[_Remote]:
    """Returns calls that restore the interpreter-wide settings that affect calculations."""
    settings = [_Remote(sys.setrecursionlimit, sys.getrecursionlimit())]
    if decimal := sys.modules.get("decimal"):
        context = decimal.getcontext().copy()
        context.clear_flags()
        settings.append(_Remote(decimal.setcontext, context))
    if seterr := getattr(sys.modules.get("numpy"), "seterr", None):
        modes = sys.modules["numpy"].geterr()
        if "raise" in modes.values():
            settings.append(_Remote(partial(seterr, **modes)))
    return settings


class _Snapshot:
    """The state that a forked worker would inherit, which _restore rebuilds on another machine."""

    def __init__(self, roots: dict[Any, Any], initializer: _Payload, is_fork: bool) -> None:
        self.roots = roots
        self.argv = list(sys.argv)
        self.path = [os.path.abspath(entry) for entry in sys.path]
        self.environment = {k: v for k, v in os.environ.items() if _is_text(k + v)}
        self._context = self._current_context()
        reached = _Reachable(roots)
        self.imports, self.unsent = reached.imports, reached.unsent
        self._bindings = reached.bindings
        values = reached.variables, reached.submodules, reached.registrations, _settings()
        variables = _dumps(values if is_fork else ([],), _VariablePickler)
        self._mutable = reached.small_values
        unreached = self._summarize_unreached(reached) if is_fork else {}
        self._fingerprint = self._pickle_mutable()
        definitions = self._definitions(reached.definitions if is_fork else {})
        start = initializer.data or _dumps(initializer.thing)
        self.data = pickle.dumps((definitions, not is_fork, variables, unreached, start))
        self.is_in_archive = len(self.data) > _LARGE_BYTES
        _with_cloudpickle(_Pickler)  # Hosts may lack cloudpickle, so it is loaded and sent along.
        self.sources = {
            name: source
            for name in list(sys.modules)
            if name.split(".")[0] == "cloudpickle" or _is_own_module(name)
            if name != "__mp_main__" and (source := _read_source(name))
        }

    def _summarize_unreached(self, reached: _Reachable) -> dict[str, Any]:
        modules = {}
        for module, namespace, names in reached.unreached():
            summaries = {}
            for name in names:
                value = namespace.get(name)
                self._bindings.append((partial(namespace.get, name), value))
                if summary := _summarize(value):
                    summaries[name] = summary
                    if type(value) not in _SCALARS and 0 < len(summary[1] or b"") <= _SMALL_BYTES:
                        self._mutable.append(value)
            modules[module] = list(namespace), summaries
        return modules

    def _definitions(self, definitions: dict[str, Any]) -> list[bytes]:
        """Returns the pickles to try in turn. A worker runs the script for whatever one lacks."""
        functions = {}
        for name, thing in definitions.items():
            if not isinstance(thing, type):
                with contextlib.suppress(Exception):
                    _DefinitionPickler(_SmallFile()).dump(thing)
                    functions[name] = thing
        candidates = [_dumps(functions, _DefinitionPickler)]
        if len(functions) == len(definitions):
            return candidates
        script = _read_source("__main__")
        has_main_guard = script and "__main__" in script[1]
        if self.unsent and has_main_guard:
            warnings.warn(
                f"cannot send the global variables {', '.join(self.unsent)}: workers run the "
                "script's top-level code, and calls see only the values that it gives them"
            )
        elif by_value := _with_cloudpickle(_DefinitionPickler):
            try:
                candidates.insert(0, _dumps(definitions, by_value))
            except Exception:
                if not script:
                    raise
        elif not script:
            raise pickle.PicklingError(
                f"cannot pickle {min(definitions.keys() - functions.keys())}, which was defined "
                "interactively: define it in a file, or install cloudpickle"
            )
        return candidates

    @staticmethod
    def _current_context() -> Any:
        return list(sys.argv), list(sys.path), dict(getattr(os.environ, "_data", os.environ))

    def is_current(self) -> bool:
        """Whether no variable has been assigned and no small value has been modified."""
        if self._context != self._current_context():
            return False
        if any(getter() is not value for getter, value in self._bindings):
            return False
        try:
            return self._fingerprint == self._pickle_mutable()
        except Exception:
            return False

    def _pickle_mutable(self) -> bytes | None:
        return _dumps(self._mutable, _VariablePickler) if self._mutable else None


class _Call(NamedTuple):
    future: concurrent.futures.Future[Any]
    function: _Payload
    arguments: _Payload
    snapshot: _Snapshot


def _files_home(*directories: str | None) -> str | None:
    """Inside a job, returns its home if one of the directories is mounted from there."""
    if "MOSEY_HOME" not in os.environ:
        return None
    with open("/proc/self/mountinfo", "rb") as table:
        numbers = [line.split()[2].split(b":") for line in table if b" - fuse.mosey " in line]
    devices = {os.makedev(int(major), int(minor)) for major, minor in numbers}
    is_mounted = any(d and os.path.isdir(d) and os.stat(d).st_dev in devices for d in directories)
    return os.environ["MOSEY_HOME"] if is_mounted else None


def _exports_directory(directory: str = ".") -> bool:
    """Whether other nodes will mount this directory if they do not share it."""
    if os.environ.get("MOSEY_NODE") or os.environ.get("MOSEY_FILES") in ("local", "shared"):
        return False
    home = os.path.realpath(os.path.expanduser("~"))
    return home not in ("/", "/tmp") and (os.path.realpath(directory) + "/").startswith(home + "/")


def _stable_trees(stable: Iterable[str]) -> str:
    """Returns the job option for these directories, or else for those of $MOSEY_STABLE."""
    values = [stable] if isinstance(stable, (str, os.PathLike)) else list(stable)
    trees = []
    for value in values or filter(None, os.environ.get("MOSEY_STABLE", "").split(":")):
        if value in ("packages", "none"):
            trees.append(value)
            continue
        if not os.path.isdir(value):
            problem = f"{value!r} is not a directory"
        elif ":" in os.path.abspath(value):
            problem = f"the path {os.path.abspath(value)!r} contains ':'"
        else:
            trees.append(os.path.abspath(value))
            continue
        if values:
            raise ValueError(f"stable: {problem}")
        warnings.warn(f"MOSEY_STABLE: {problem}; ignoring it", stacklevel=3)
    return ":".join(trees)


class Executor(concurrent.futures.Executor):
    """Runs calls on the cluster; a drop-in for concurrent.futures.ProcessPoolExecutor.

    max_workers: how many interpreters run at a time; as many as the cluster has room for
    mp_context, initializer, initargs, max_tasks_per_child: as for ProcessPoolExecutor
    cores, memory: what each of them needs; memory in MB, or like "2G"
    files: files and folders to send along; a function then runs in a folder of its own that has them
    cwd: where functions run; without files, the current directory if that is in your home directory
    python: the interpreter there; the one that runs here
    node: whom to ask, like http://127.0.0.1:7626; found as the tools find it
    system: "home" to use this machine's installed software on every node, or "host"
    submit: any other field of a submit, as share/schema/submit.json has it
    """

    def __init__(
        self,
        max_workers: int | None = None,
        mp_context: Any = None,
        initializer: Callable[..., Any] | None = None,
        initargs: Iterable[Any] = (),
        *,
        max_tasks_per_child: int | None = None,
        cores: float | None = None,
        memory: int | str | None = None,
        files: Iterable[str] = (),
        cwd: str | None = None,
        python: str = sys.executable,
        node: str | None = None,
        system: str | None = None,
        stable: Iterable[str] = (),
        **submit: Any,
    ) -> None:
        if max_workers is not None and max_workers <= 0:
            raise ValueError("max_workers must be greater than 0")
        if initializer is not None and not callable(initializer):
            raise TypeError("initializer must be a callable")
        if max_tasks_per_child is not None and not isinstance(max_tasks_per_child, int):
            raise TypeError("max_tasks_per_child must be an integer")
        if max_tasks_per_child is not None and max_tasks_per_child <= 0:
            raise ValueError("max_tasks_per_child must be >= 1")
        self._batch_max = max_tasks_per_child or sys.maxsize
        self._is_fork = mp_context is None or mp_context.get_start_method() == "fork"
        self._initializer = _Payload((initializer, tuple(initargs)))
        needs = dict(submit.pop("resources", {}))
        if cores is not None:
            needs.setdefault("cores", cores)
        if memory is not None:
            needs["memory_mb"] = _megabytes(memory)
        self._fields = {"resources": needs, **submit}
        system = system or os.environ.get("MOSEY_SYSTEM")
        if system:
            if system not in ("home", "host"):
                raise ValueError(f"system must be 'home' or 'host', not {system!r}")
            self._fields["options"] = {"system": system, **submit.get("options", {})}
        trees = _stable_trees(stable)
        if trees:
            self._fields["options"] = {"stable": trees, **self._fields.get("options", {})}
        files = [files] if isinstance(files, (str, os.PathLike)) else list(files)
        if cwd is None and not files and node is None and _exports_directory():
            cwd = "."
        self._cwd = cwd and os.path.abspath(cwd)
        # Files in a $TMPDIR that the user has chosen would keep a live job from migrating.
        temporary = os.environ.get("MOSEY_TMPDIR", "")
        if not os.path.isdir(temporary):
            temporary = tempfile.gettempdir()
        self._files_home = _files_home(self._cwd, temporary)
        if cwd:
            self._fields["uses_directory"] = self._cwd
            if not os.path.isabs(cwd) and self._cwd not in ("/", "/tmp", "/var/tmp"):
                self._fields["files"] = "export" if _exports_directory(self._cwd) else "shared"
        visible = self._cwd if "files" in self._fields else None
        if self._fields.get("files") == "export":
            visible = os.path.expanduser("~")
        self._archive = _Archive(python, files, visible)
        self._stop = threading.Event()
        self._node = _Node(node, self._stop)
        slots = sum(each.get("slots", 0) for each in self._node.json("GET", "nodes")["items"])
        self._node.close()
        self._most = max_workers or max(1, int(slots / max(1 if cores is None else cores, 0.01)))
        self._folder = tempfile.mkdtemp(prefix="mosey-", dir=temporary)
        weakref.finalize(self, shutil.rmtree, self._folder, ignore_errors=True)
        self._lock = threading.Condition()
        self._waiting: deque[_Call] = deque()
        self._running: set[str] = set()
        self._reported: set[str] = set()
        self._threads = 0
        self._seconds: float | None = None  # that a call takes
        self._batch_seconds = _SECONDS_TOGETHER
        self._submit_lock = threading.RLock()
        self._previous: _Call | None = None
        self._closed = False
        self._broken: Broken | None = None

    def submit(
        self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any
    ) -> concurrent.futures.Future[Any]:
        future: concurrent.futures.Future[Any] = concurrent.futures.Future()
        with self._submit_lock:
            self._check_open()
            try:
                call = self._capture(future, fn, (args, kwargs))
            except Exception as error:
                future.set_exception(error)
                return future
        with self._lock:
            self._check_open()
            self._waiting.append(call)
            if self._threads < self._most:
                threading.Thread(target=self._serve, name="mosey").start()
                self._threads += 1
        return future

    def _check_open(self) -> None:
        if self._broken:
            raise self._broken
        if self._closed:
            raise RuntimeError("cannot schedule new futures after shutdown")

    def _capture(
        self, future: concurrent.futures.Future[Any], fn: Callable[..., Any], arguments: Any
    ) -> _Call:
        """Records a call with the variables that it uses, sharing the last snapshot if possible."""
        previous = self._previous
        is_busy = previous is not None and not previous.future.done()
        if is_busy and previous.function.thing is fn and previous.function.data is None:
            function = previous.function
        else:
            function = _Payload(fn)
        payload = _Payload(arguments)
        roots = {**self._initializer.roots, **function.roots, **payload.roots}
        snapshot = previous.snapshot if is_busy and previous.snapshot.is_current() else None
        if snapshot is None or not roots.keys() <= snapshot.roots.keys():
            # Including the earlier roots lets alternating functions share one batch.
            roots.update(snapshot.roots if snapshot else {})
            snapshot = _Snapshot(roots, self._initializer, self._is_fork)
        self._previous = _Call(future, function, payload, snapshot)
        return self._previous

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
            self._previous = None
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
            size = max(1, min(size, int(self._batch_seconds / self._seconds)))
        calls: list[_Call] = []
        while self._waiting and len(calls) < min(size, self._batch_max):
            if calls and self._waiting[0].snapshot is not calls[0].snapshot:
                break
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
        function, snapshot = calls[0].function.thing, calls[0].snapshot
        name = getattr(function, "__name__", type(function).__name__)
        fields = {
            "name": name[:200],
            "env": snapshot.environment,
            **({"move": os.environ["MOSEY_MOVE"]} if os.environ.get("MOSEY_MOVE") else {}),
            **self._fields,
            "command": ["python"],
            "script": self._node.keep(self._archive.content(snapshot)),
            "stdin": self._node.keep(packed),
            "out": [key],
            "cwd": self._folder,
        }
        if self._files_home:
            fields["files_home"] = self._files_home
            if "MOSEY_COPY" in os.environ:
                fields["options"] = {**fields.get("options", {}), "copy_of": os.environ["MOSEY_COPY"]}
        if self._node.named or self._files_home:  # the home may not have our folder
            fields["collect"] = True
        answer = self._node.submit(fields, key)
        job = str(answer["id"])
        try:
            self._report(answer)
        except Warning:  # A filter has made it an error, so the calls fail.
            self._cancel(job)
            raise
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

    def _report(self, answer: dict[str, Any]) -> None:
        """Issues each of the node's warnings and notes once, although every batch repeats them."""
        with self._lock:
            for text in (answer.get("warning"), answer.get("note")):
                if text and text not in self._reported:
                    warnings.warn(text, stacklevel=2)
                    self._reported.add(text)

    def _pack(self, key: str, calls: list[_Call]) -> tuple[list[_Call], bytes]:
        indexes: dict[bytes, int] = {}  # Equal pickles are sent once.
        sent: list[_Call] = []
        pairs: list[tuple[int, int]] = []
        size = 0

        @lru_cache(None)
        def index(payload: _Payload) -> int:
            nonlocal size
            data = payload.data or _dumps(payload.thing)
            size += 0 if data in indexes else len(data)
            return indexes.setdefault(data, len(indexes))

        for at, call in enumerate(calls):
            if size > _BYTES_TOGETHER:
                self._give_back(calls[at:])
                break
            try:
                pairs.append((index(call.function), index(call.arguments)))
            except Exception as error:
                call.future.set_exception(error)
                continue
            sent.append(call)
        snapshot = calls[0].snapshot
        state = None if snapshot.is_in_archive else snapshot.data
        return sent, pickle.dumps((key, self._cwd, _SECONDS_TOGETHER, state, list(indexes), pairs))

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
        startup, failure = parts.pop(0) if parts else (None, None)
        if startup == _BROKEN:
            error, trace = _loads(failure)
            self._break(calls, f"{error} ({place})", _Trace(trace))
            return
        if startup == _NOT_RESTORED:
            for call in calls:
                _answer(call, _BAD, failure, place, self._cwd is None)
            return
        answers = [part for part in parts if part[0] != _END]
        for call, (kind, content) in zip(calls, answers):
            _answer(call, kind, content, place, self._cwd is None)
        if len(parts) > len(answers):
            took, self._batch_seconds, left = pickle.loads(parts[-1][1])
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
        elif startup is None and self._initializer.thing[0]:
            self._break(rest, f"Python exited during initialization in {place}: {why}{last}")
        elif rest:
            _fail(rest[0], Ended(f"the Python interpreter exited in {place}: {why}{last}"))
            self._give_back(rest[1:])

    def _break(self, calls: list[_Call], why: str, trace: _Trace | None = None) -> None:
        with self._lock:
            self._broken = Broken(why)
            self._broken.__cause__ = trace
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
    if isinstance(raised, FileNotFoundError) and "multiprocessing/shared_memory.py" in trace:
        raised.strerror = "SharedMemory exists only on its own machine; pass the data instead"
    elif alone and isinstance(raised, FileNotFoundError):
        trace += "The call ran in a temporary directory: list its inputs in Executor(files=[...]).\n"
    for name, problem in call.snapshot.unsent.items():
        if isinstance(raised, NameError) and f"'{name}'" in str(raised):
            raised = pickle.PicklingError(f"global variable {name}: {problem}. {_INITIALIZER_HINT}")
    raised.__cause__ = _Trace(f"{place}:\n{trace}")
    call.future.set_exception(raised)


def _ending(ended: dict[str, Any]) -> str:
    if "signal" in ended:
        return f"signal {ended['signal']}"
    return f"exit status {ended.get('code')}"


def _megabytes(memory: int | str) -> float:
    text = str(memory).upper().removesuffix("IB").rstrip("B")
    factor = {"K": 1 / 1024, "M": 1, "G": 1024, "T": 1 << 20}.get(text[-1:], None)
    try:
        return float(text) if factor is None else float(text[:-1]) * factor
    except ValueError:
        raise ValueError(f"invalid memory {memory!r}: expected e.g. 200 (MB) or '2G'") from None


def _is_text(value: str) -> bool:
    return value.isascii() or not any("\ud800" <= sign <= "\udfff" for sign in value)


class _Archive:
    """What goes to each machine once: this module, your own modules, your script and files."""

    def __init__(self, python: str, files: Iterable[str], visible: str | None) -> None:
        """visible: the directory below which jobs see this machine's files, if there is one."""
        self._python = python
        self._files = dict(_named(files))
        self._visible = visible and os.path.join(os.path.realpath(visible), "")
        self._lock = threading.Lock()
        self._key: Any = None
        self._content = b""

    def content(self, snapshot: _Snapshot) -> bytes:
        with self._lock:
            state = snapshot.data if snapshot.is_in_archive else b""
            key = snapshot.sources, snapshot.imports, snapshot.argv, snapshot.path, state
            if self._key != key:
                self._content, self._key = self._make(snapshot, state), key
            return self._content

    def _is_visible(self, path: str) -> bool:
        return bool(self._visible) and all(
            os.path.join(each, "").startswith(self._visible)
            for each in (os.path.abspath(path), os.path.realpath(path))
        )

    def _search_path(self, entries: list[str]) -> list[str]:
        return [
            entry
            for entry in entries
            if self._is_visible(entry) and (self._python == sys.executable or _is_own_path(entry))
        ]

    def _copies(self, snapshot: _Snapshot) -> dict[str, str]:
        """Finds the files of the user's modules that jobs cannot see, by their names in the job."""
        copies: dict[str, str] = {}
        pending, seen = [*snapshot.sources, *snapshot.imports], {"", "mosey", *_MAINS}
        while pending:
            top = pending.pop().split(".")[0]
            if top in seen:
                continue
            seen.add(top)
            try:
                spec = importlib.util.find_spec(top)
            except (ImportError, ValueError):
                continue
            if spec is None or not (spec.has_location or spec.submodule_search_locations):
                continue
            for location in spec.submodule_search_locations or [spec.origin]:
                if not _is_own_path(location) or self._is_visible(location):
                    continue
                for name, path in _module_files(top, location):
                    copies.setdefault(f"{_COPIES}/{name}", path)
                    if path.endswith(".py"):
                        pending += _imports_of_file(path)
        return copies

    def _make(self, snapshot: _Snapshot, state: bytes) -> bytes:
        copies = self._copies(snapshot)
        copy_of = {path: name for name, path in copies.items()}
        modules = {
            name: (copy_of.get(source[0], source[0]), *source)
            for name, source in snapshot.sources.items()
        }
        script = modules.pop("__main__", None)
        path = snapshot.path
        stdlib = next((at for at, entry in enumerate(path) if entry == _STDLIB), len(path))
        context = {
            "script": script and script[1:3],
            "package": getattr(_main(), "__package__", None),
            "argv": snapshot.argv,
            "path_before": self._search_path(path[:stdlib]),
            "path_after": self._search_path(path[stdlib:]),
            "magic": importlib.util.MAGIC_NUMBER,
            "modules": modules,
            "files": {},
        }
        buffer = io.BytesIO(f"#!{self._python}\n".encode())
        buffer.seek(0, io.SEEK_END)
        with zipfile.ZipFile(buffer, "w", strict_timestamps=False) as archive:
            with open(__file__, encoding="utf-8") as file:
                _add(archive, "mosey.py", __file__, file.read().split("\n# ---- Only")[0])
            start = (
                "import sys\n"
                "if sys.version_info < (3, 9): sys.exit('Python 3.9 or later is required, found '"
                " + sys.version.split()[0])\n"
                "import mosey\nmosey._work()\n"
            )
            archive.writestr(_entry("__main__.py"), start)
            for name, file_path in {**copies, **self._files}.items():
                archive.write(file_path, "files/" + name)
                context["files"][name] = os.stat(file_path).st_mode & 0o777
            archive.writestr(_entry("context"), pickle.dumps(context))
            archive.writestr(_entry("state"), state)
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


@lru_cache(None)
def _is_own_path(path: str) -> bool:
    """Whether the path is outside the standard library and the installed packages."""
    real = os.path.join(os.path.realpath(path), "")
    return not real.startswith(_INSTALLED) and "-packages/" not in real and os.path.exists(path)


def _is_own_module(name: Any) -> bool:
    """Whether this loaded module is the user's script or another of the user's source files."""
    if name in _MAINS or name == "mosey":
        return name != "mosey"
    namespace = _namespace(sys.modules.get(name))
    path = namespace.get("__file__")
    if isinstance(path, str):
        return path.endswith(".py") and _is_own_path(path)
    return any(_is_own_path(each) for each in namespace.get("__path__") or ())


def _namespace(module: Any) -> dict[str, Any]:
    """Returns a module's variables without triggering a lazy import."""
    if not issubclass(type(module), types.ModuleType):
        return {}
    return types.ModuleType.__getattribute__(module, "__dict__")


def _read_source(name: str) -> tuple[str, str, bytes] | None:
    """Returns a loaded module's path, text and bytecode, which are read again only on reload."""
    namespace = _namespace(sys.modules.get(name))
    path, spec = namespace.get("__file__"), namespace.get("__spec__")
    if path and (path not in _sources or _sources[path][0] is not spec):
        try:
            with open(path, "rb") as file:
                text = importlib.util.decode_source(file.read())
            code = marshal.dumps(compile(text, path, "exec", dont_inherit=True))
        except (OSError, SyntaxError, ValueError):
            return None  # A worker that needs the module fails to import it.
        _sources[path] = spec, (path, text, code)
    return _sources[path][1] if path else None


def _imports_of_file(path: str) -> frozenset[str]:
    try:
        with open(path, "rb") as file:
            return _names_in(compile(file.read(), path, "exec", dont_inherit=True)).imports
    except (SyntaxError, ValueError):
        return frozenset()


def _module_files(name: str, location: str) -> Iterator[tuple[str, str]]:
    """Lists a module, or a package with its data, as pairs of relative name and path."""
    if os.path.isfile(location):
        yield os.path.basename(location), location
    data = []
    for folder, subfolders, files in os.walk(location):
        subfolders[:] = sorted(s for s in subfolders if s[0] != "." and s != "__pycache__")
        for path in (os.path.join(folder, file) for file in sorted(files)):
            if os.path.isfile(path) and os.access(path, os.R_OK):
                pair = os.path.join(name, os.path.relpath(path, location)), path
                if path.endswith((".py", ".so")):
                    yield pair
                else:
                    data.append(pair)
    if sum(os.path.getsize(path) for _, path in data) <= _PACKAGE_DATA_MAX:
        yield from data
    else:
        warnings.warn(
            f"not copying the data files in {location}, which exceed {_PACKAGE_DATA_MAX >> 20} MiB:"
            " work in your home directory, where jobs see your files"
        )


def _named(files: Iterable[str]) -> Iterator[tuple[str, str]]:
    """By their names there: a relative name stays, of an absolute one the last part."""
    for given in files:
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


def _may_be_running(pid: int, url: str) -> bool:
    """In another PID namespace, such as a live job's, the daemon is invisible."""
    port = urllib.parse.urlsplit(url).port or 0
    if os.path.exists(f"/proc/{pid}") or _listener(port) == os.getuid():
        return True
    with open("/proc/1/comm", "rb") as file:
        return file.read() == b"mosd-live\n"


def _host_key_directories() -> list[str]:
    """Candidates for a host's key directory. Only mosd-live's arguments follow a migration."""
    first = os.environ.get("MOSEY_HOST_KEY_DIR")
    if not first:
        return []
    words = [""]
    with contextlib.suppress(OSError), open("/proc/1/cmdline", "rb") as file:
        words = os.fsdecode(file.read()).split("\0")
    current = [word for word in words if word.startswith("/")]
    return [*reversed(current), first] if words[0].endswith("/mosd-live") else [first]


class _Node:
    """The HTTP interface of the node that the tools would ask, and that keeps the jobs."""

    def __init__(self, node: str | None, stop: threading.Event) -> None:
        self._stop = stop
        urls = node or os.environ.get("MOSEY_NODE")
        self._keys = self._find_keys(has_address=bool(urls))
        self._pass: dict[str, Any] | None = None
        found = urls.split(",") if urls else self._running_here(self._keys) or self._known_here()
        self._guessed = not found
        self.named = bool(urls)
        self._urls = [_address(url.strip()) for url in found or [_USUAL] if url.strip()]
        if not self._urls:
            raise Error(f"no node address in {urls!r}: expected a URL such as {_USUAL}")
        self._machine = socket.gethostname()
        self._mine = threading.local()
        self._kept: dict[str, float] = {}
        self._said = False
        self._timeout = float(os.environ.get("MOSEY_TIMEOUT") or 30)
        self._home = self.json("GET", "status", patient=False)["node"]

    def _follow_migration(self) -> None:
        """Switches to the node of a live job's new host, which lacks the uploaded blobs."""
        machine = socket.gethostname()
        if self.named or machine == self._machine:
            return
        self._pass = None
        self._keys = self._find_keys(has_address=False)
        found = self._running_here(self._keys) or self._known_here()
        if found:
            self._urls, self._kept = [_address(url) for url in found], {}
            self._machine = machine

    def _find_keys(self, has_address: bool) -> str:
        """In a job, the host's node may belong to an account with another key directory."""
        explicit = os.environ.get("MOSEY_KEY_DIR")
        own = explicit or os.path.join(_configuration(), "mosey")
        if os.path.isdir(own) and (explicit or has_address or self._running_here(own)):
            return own
        return next(filter(self._running_here, _host_key_directories()), own)

    def _running_here(self, keys: str) -> list[str]:
        """Nodes leave a note in the folder of their key."""
        urls = []
        folder = os.path.join(keys, "run")
        names = os.listdir(folder) if os.path.isdir(folder) else []
        for name in sorted(names):
            try:
                with open(os.path.join(folder, name), encoding="utf-8") as file:
                    note = json.load(file)
                with open("/proc/sys/kernel/random/boot_id", encoding="ascii") as file:
                    boot = file.read().strip()
                url = note.get("here") or note["url"]
                if note["boot_id"] == boot and _may_be_running(note["pid"], url):
                    urls.append(url)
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
                    # A job's user namespace hides root's ID, but only root can write to /run.
                    root = os.stat("/run").st_uid if path == _LOGIN else 0
                    if int.from_bytes(peer[4:8], sys.byteorder) not in (0, root):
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
            self._follow_migration()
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
        self._follow_migration()
        if self._kept.get(name, 0) < time.time():
            self.ask("PUT", "blobs", content)
            self._kept[name] = time.time() + _BLOB_SECONDS
        return {"sha256": name, "bytes": len(content)}

    def submit(self, fields: dict[str, Any], key: str) -> dict[str, Any]:
        """Always to the same home, which takes a key once: so no call is made twice."""
        while True:
            answer = json.loads(self.ask("POST", f"jobs?home={self._home}", fields, key))
            if "id" in answer:
                return dict(answer)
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
    user = _listener(port)
    return user is not None and user != os.getuid() and user >= 1000 and user != 65534


def _listener(port: int) -> int | None:
    """Returns the ID of the user who listens on a port."""
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        try:
            with open(table, encoding="ascii") as file:
                rows = [line.split() for line in file][1:]
        except OSError:
            continue
        for row in rows:
            if row[3] == "0A" and row[1].endswith(f":{port:04X}"):
                return int(row[7])
    return None
