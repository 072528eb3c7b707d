"""Gives the user's code the simulated clock, although it imports `time`.

A client that measured a lease in real time could hold it for too long, and one that slept would stop the run.
So within `substitute_clocks`, the user's code finds other functions in `time`, or where it has imported them:

    sleep                            suspends the client for that much simulated time
    time, monotonic, perf_counter    read the simulated clock

That code is the user's own files, and those of the system's and the workload's classes, which may be
installed. A library keeps the real clock, unless that code passes it one of these functions.
"""

import sys
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import partial
from types import ModuleType
from typing import Any, Final

from dscheck.common.user_frames import is_user_code
from dscheck.harness.plan import SECOND
from dscheck.recording.runtime import get_runtime, sleep
from dscheck.simulation.machines.launcher import START_SECONDS


def _read(name: str) -> float:
    """Return what the function of `time` with this name would, but in simulated time."""
    runtime = get_runtime()
    if not runtime.is_simulated:  # another thread of the user's program, or the run has ended
        real: float = vars(time)[name]()
        return real
    # The monotonic clocks count from the start of the run. `time` and `time_ns` count from 1970, so they add
    # the simulated date of that start. SECOND is in nanoseconds.
    now = runtime.monotonic_ns() + (START_SECONDS * SECOND if name.startswith("time") else 0)
    return now if name.endswith("_ns") else now / SECOND


_CLOCKS: Final = ("time", "time_ns", "monotonic", "monotonic_ns", "perf_counter", "perf_counter_ns")
_FUNCTIONS: Final[dict[str, Callable[..., Any]]] = {"sleep": sleep} | {
    name: partial(_read, name) for name in _CLOCKS
}
_SUBSTITUTES: Final = {id(getattr(time, name)): function for name, function in _FUNCTIONS.items()}
"""The same functions, by the `id` of the original."""


@contextmanager
def substitute_clocks(classes: Iterable[type]) -> Iterator[None]:
    """Replace the functions during the block, also in the modules of these classes and their bases."""
    libraries = ("dscheck", *sys.stdlib_module_names)
    names = {base.__module__ for cls in classes for base in cls.__mro__}
    names = {name for name in names if name.partition(".")[0] not in libraries}

    def is_users(variables: Mapping[str, Any]) -> bool:
        file = variables.get("__file__")
        return variables.get("__name__") in names or (isinstance(file, str) and is_user_code(file))

    class SimulatedTime(ModuleType):
        """A class for the module `time`, which also serves the modules that are imported during the run."""

        def __getattribute__(self, name: str) -> Any:
            value = super().__getattribute__(name)
            is_replaced = id(value) in _SUBSTITUTES and is_users(sys._getframe(1).f_globals)
            return _SUBSTITUTES[id(value)] if is_replaced else value

    modules = (one for one in list(sys.modules.values()) if issubclass(type(one), ModuleType))
    with ExitStack() as stack:
        # `vars` would make a lazy module load itself.
        for variables in filter(is_users, (object.__getattribute__(one, "__dict__") for one in modules)):
            originals = {name: value for name, value in variables.items() if id(value) in _SUBSTITUTES}
            variables.update({name: _SUBSTITUTES[id(value)] for name, value in originals.items()})
            stack.callback(variables.update, originals)
        stack.callback(setattr, time, "__class__", type(time))
        time.__class__ = SimulatedTime
        yield
