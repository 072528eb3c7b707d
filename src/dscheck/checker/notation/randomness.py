"""Detects the use of random numbers and clocks in a model's method.

With ``if random.random() < 0.5:`` in an action, the search would see only one of the two outcomes, and could
report "holds" wrongly. So this raises `HiddenState`, which recommends `choose`.

Detection has two stages, because the second slows a run down:

1. `names_source` finds out whether the model's code names a *source*, a clock or
   generator: as an object (`is_source`), or as an attribute of a module or class, such as `os.urandom`
   (`may_use_source`).
2. If it does, `setup` and every method run are in `forbid_nondeterminism`, whose profile hook sees all
   calls of built-in functions.

The hook also records where a process calls `time.sleep`, which is a mistake.
"""

import gc
import random
import sys
import time
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from datetime import date
from traceback import walk_stack
from types import BuiltinFunctionType, FrameType, ModuleType
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.code_index.libraries import find_module
from dscheck.checker.notation.code_names import used_names
from dscheck.common.errors import HiddenState
from dscheck.common.lazy import LazyModule
from dscheck.common.profile_hooks import observe_calls
from dscheck.common.user_frames import is_user_code

if TYPE_CHECKING:
    from dscheck.checker.notation import logged_values
    from dscheck.checker.notation.code_index.model_code import ModelCode, Visits
else:
    logged_values = LazyModule("dscheck.checker.notation.logged_values")

_RANDOM_MODULES = ("random", "secrets", "uuid")
_ENTROPY = frozenset(("urandom", "getrandom"))
_TIME_FUNCTIONS = ("time", "monotonic", "perf_counter", "process_time", "thread_time", "clock_gettime")
_CLOCKS = frozenset((*_TIME_FUNCTIONS, *(f"{name}_ns" for name in _TIME_FUNCTIONS), "now", "utcnow", "today"))
_MAY_READ_CLOCKS = ("logging", "loguru", "structlog", "dscheck", "threading")
"""The packages whose use of a clock does not affect the model."""
_SHARED_GENERATOR: Any = random.random.__self__  # type: ignore[attr-defined]
_PROCESS_STEPS = "dscheck.checker.notation.processes.instances"

SourceLine = tuple[str, int]

CHOOSE_ADVICE = "write choose(...) over the outcomes, such as choose((True, False)), so that all are tried"
_CLOCK_ADVICE = (
    "keep the time in a variable, var(0), that an action advances, or write choose(...) for a timeout; "
    "for a timestamp in debug output, use logging"
)


def names_source(code: ModelCode, visits: Visits) -> bool:
    """Return whether some of the model's code may use a clock or a source of randomness."""
    functions = code.list_functions(visits)
    names = {name for function in functions for name in used_names(function.__code__)}
    modules = {module for function in functions for module in code.references.imported.get(function, ())}
    named = (value for function in functions for value in code.list_named(function))
    modules.update(find_module(value) for value in named if issubclass(type(value), ModuleType))
    return (
        bool(code.gaps)
        or any(is_source(visit.value) or may_use_source(visit.value, names) for visit in visits.values())
        or any(_names_source_in_module(module, names) for module in modules)
    )


def is_source(value: Any) -> bool:
    """Return whether an object is a clock or a source of randomness that only the hook can watch.

    A model's own `Random` object is not one. Drawing from it changes its state, which another check notices
    by comparing the model's objects with earlier copies.
    """
    cls = type(value)
    if cls is BuiltinFunctionType:
        return _is_clock(value) or value.__name__ in _ENTROPY or value is time.sleep
    if cls is ModuleType:
        return value.__name__ in (*_RANDOM_MODULES, "time")
    if value is _SHARED_GENERATOR or issubclass(cls, random.SystemRandom):
        return True
    module = str(getattr(value, "__module__", "")) if callable(value) else ""
    # A function or class of these modules is a source, such as `uuid4`. A bound method, such as `rng.choice`,
    # is not, because its generator may be the model's own.
    is_method = hasattr(cls, "__self__")
    return not is_method and (module in _RANDOM_MODULES or module.startswith("numpy.random"))


def may_use_source(value: Any, names: Collection[str]) -> bool:
    if isinstance(value, ModuleType):
        return _names_source_in_module(value.__name__, names)
    return (
        issubclass(type(value), type)
        and issubclass(value, date)
        and _names_source_in_module("datetime", names)
    )


def _names_source_in_module(module: str, names: Collection[str]) -> bool:
    if module in ("time", "datetime", "os"):
        return not (_ENTROPY if module == "os" else _CLOCKS).isdisjoint(names)
    return module in (*_RANDOM_MODULES, "numpy.random") or (module == "numpy" and "random" in names)


def shared_state() -> object:
    """Return the state of the generator behind the functions of `random`.

    If it has changed after the model's code ran, that code may have drawn a number that stage 1 missed.
    """
    return _SHARED_GENERATOR.getstate()


def _is_clock(function: Any) -> bool:
    owner = function.__self__
    is_date = isinstance(owner, type) and issubclass(owner, date)
    return function.__name__ in _CLOCKS and (is_date or getattr(owner, "__name__", "") == "time")


def _package(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def _is_in_process(frame: FrameType) -> bool:
    return any(caller.f_globals.get("__name__") == _PROCESS_STEPS for caller, _ in walk_stack(frame))


class _ProfileHook:
    """Records a run's first use of randomness or a clock.

    A generator is allowed once the run has given it an explicit seed, because its numbers are then the same
    in each run. Python calls the hook with the event "c_call" before each call of a built-in `function`;
    `frame` is the caller's.
    """

    def __init__(self, sleeps: set[SourceLine]) -> None:
        self._sleeps = sleeps
        self.violation: str | None = None
        self._seeded: list[object] = []

    def __call__(self, frame: FrameType, event: str, function: Any) -> None:
        if event != "c_call" or self.violation:
            return
        name, owner = function.__name__, getattr(function, "__self__", None)
        if isinstance(owner, random.Random):
            # The built-in `seed` is called by `Random.seed(a)`, which uses system entropy if `a` is None.
            # All ways of drawing a number end in the built-in `random` or `getrandbits`.
            if name == "seed" and frame.f_locals.get("a") is not None:
                self._seeded.append(owner)
            elif name in ("random", "getrandbits") and owner not in self._seeded:
                self._record(frame, "draws a random number", CHOOSE_ADVICE)
        elif name in _ENTROPY or (name.startswith("generate_time") and _package(frame) == "uuid"):
            self._record(
                frame, "draws a random number", f"{CHOOSE_ADVICE}, or count ids in a variable, var(0)"
            )
        elif name in _CLOCKS and _is_clock(function) and _package(frame) not in _MAY_READ_CLOCKS:
            if not logged_values.is_only_logged(frame):
                self._record(frame, "reads the clock", _CLOCK_ADVICE)
        elif function is time.sleep and is_user_code(frame.f_code.co_filename) and _is_in_process(frame):
            self._sleeps.add((frame.f_code.co_filename, frame.f_lineno))

    def _record(self, frame: FrameType, action: str, advice: str) -> None:
        """Record the violation with the user's line, unless the model's code has not caused the call."""
        stack = [frame]  # innermost first, up to dscheck's call of the model
        while (caller := stack[-1].f_back) and _package(caller) != "dscheck":
            stack.append(caller)
        if any(_package(entry) in ("importlib", "_frozen_importlib") for entry in stack):
            return  # a module that is imported in the run initialises itself
        callbacks = [getattr(callback, "__code__", None) for callback in gc.callbacks]
        if any(entry.f_code in callbacks for entry in stack):
            return  # the caller is a callback of the garbage collector; that of Hypothesis reads the clock
        user_frame = next(
            (entry for entry in stack if _package(entry) not in (*_RANDOM_MODULES, "numpy")), frame
        )
        location = f"{user_frame.f_code.co_filename}, line {user_frame.f_lineno}"
        self.violation = f"{action} ({location}), so the search would see one outcome only; {advice}"


@contextmanager
def forbid_nondeterminism(label: str, sleeps: set[SourceLine]) -> Iterator[None]:
    """Raise `HiddenState` if the block draws a random number or reads a clock.

    `label` names the method in the error. `sleeps` gets the lines at which a process sleeps.
    """
    hook = _ProfileHook(sleeps)
    try:
        with observe_calls(hook):
            yield
    finally:
        if hook.violation:
            raise HiddenState(f"{label} depends on something that is not in the state: it {hook.violation}")


@contextmanager
def forbid_nondeterministic_setup(label: str, code: ModelCode) -> Iterator[None]:
    """Enclose the runs of `setup` after its draft, whose code is known."""
    if not names_source(code, code.with_setup):
        yield
        return
    before = _read_numpy_state()
    with forbid_nondeterminism(label, set()):
        yield
    if _read_numpy_state() != before:  # with a seed, these runs would end in the same state as the draft
        raise HiddenState(
            f"{label} draws a random number from numpy.random, so the search would see one outcome only; "
            f"{CHOOSE_ADVICE}"
        )


def _read_numpy_state() -> object:
    """The hook does not see the calls of NumPy's shared generator."""
    if (module := sys.modules.get("numpy.random")) is None:
        return None
    _, keys, *rest = module.get_state()
    return keys.tobytes(), rest
