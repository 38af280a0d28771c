# Shows Python the number of cores that 'mosrun --spread -P' has set. Native thread pools ask the
# kernel instead, and keep their size. Any version of Python may load this file, so it has type
# comments instead of annotations.
import os
import sys


def set_core_count(count):
    # type: (int) -> None
    real_affinity = getattr(os, "sched_getaffinity", None)
    setattr(os, "cpu_count", lambda: count)
    if real_affinity is not None:
        initial = real_affinity(0)
        # A program that binds itself to cores must see the result.
        setattr(os, "sched_getaffinity", lambda pid: (
            set(range(count)) if real_affinity(pid) == initial else real_affinity(pid)))


def load_hidden_module():
    # type: () -> None
    """Loads the user's or the system's module of the same name, if there is one."""
    directory = os.path.dirname(os.path.abspath(__file__))
    sys.path[:] = [path for path in sys.path if os.path.abspath(path) != directory]
    this_module = sys.modules.pop(__name__)
    try:
        __import__(__name__)
    except ImportError as error:
        sys.modules[__name__] = this_module
        if getattr(error, "name", __name__) != __name__:
            raise


if os.environ.get("MOSEY_SPREAD_WORKERS"):
    set_core_count(int(os.environ["MOSEY_SPREAD_WORKERS"]))
load_hidden_module()
