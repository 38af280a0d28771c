# Shows Python the number of cores that 'mosrun --spread -P' has set. Native thread pools ask the
# kernel instead, and keep their size. Any version of Python may load this file, so it has type
# comments instead of annotations.
import os
import sys


def set_core_count(count):
    # type: (int) -> None
    setattr(os, "cpu_count", lambda: count)
    if not hasattr(os, "sched_getaffinity"):
        return
    get_real, set_real = os.sched_getaffinity, os.sched_setaffinity
    cores = sorted(get_real(0))
    # The cores that the program last chose, by the real ones that stand for them.
    chosen = {frozenset(cores): set(range(count))}

    def get_affinity(pid):
        # type: (int) -> set[int]
        real = get_real(pid)
        return set(chosen.get(frozenset(real), real))

    def set_affinity(pid, mask):
        # type: (int, set[int]) -> None
        valid = set(core for core in mask if 0 <= core < count)
        real = frozenset(cores[core % len(cores)] for core in valid)
        set_real(pid, real)
        chosen[real] = valid

    setattr(os, "sched_getaffinity", get_affinity)
    setattr(os, "sched_setaffinity", set_affinity)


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
