"""Step properties: methods that read two states, compiled to decision trees that each read one.

    @every_step
    def grows(self) -> bool:
        return self.term >= before(lambda: self.term)

A decision tree reads only one state. So the engine evaluates trees alternately on the state before a step and
the state after it. For a step from term 1 to term 2:

    tree   reads the state   knows                        the run
    A      before            nothing                      needs the later term, and ends with "go to B"
    B      after             nothing                      reads 2, needs the earlier term: "go to C"
    C      before            the later term is 2          reads 1, and returns True

Each of these is a `HalfRun` of the whole method. It has access to one state, and to the earlier observations
of both. When it needs a new observation of the other state, it raises `OtherStateNeeded`, and its leaf names
the tree that continues there.

A plain `StepRun` has both states. It is used outside the engine, as to explain a counterexample.
"""

import gc
from collections.abc import Callable, Iterator, Sequence
from copy import deepcopy
from enum import Enum
from inspect import isroutine
from types import CodeType, FunctionType, GeneratorType, MethodType, ModuleType
from typing import TYPE_CHECKING, Any, Final, NamedTuple, NoReturn

from dscheck.checker.notation.classes import is_object
from dscheck.checker.notation.codec import copy_value
from dscheck.checker.notation.conditions import describe_value
from dscheck.checker.notation.introspection import ComparedByIdentity
from dscheck.checker.notation.key_order import current_variation
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.run import running
from dscheck.checker.notation.singletons import find_singleton
from dscheck.checker.notation.values import NotAValue
from dscheck.checker.rules.runs.read_only_runs import ReadOnlyRun
from dscheck.common.errors import ControlFlow, ModelError

if TYPE_CHECKING:
    from dscheck.checker.rules.encoding import Encoding
    from dscheck.checker.rules.runs.tracked_run import TrackedRun
    from dscheck.checker.rules.slot import Observation, Observe

FIRST_TREE: Final = 2
"""Leaves 0 and 1 are the results False and True. Any other continues with the tree `leaf - FIRST_TREE`."""

_PLAIN = frozenset((type(None), bool, int, float, str, bytes))
_NOT_TRAVERSED = (NotAValue, ComparedByIdentity, Message, Enum, type, ModuleType)
"""`detach` does not look inside these: they are immutable, or their `deepcopy` reads the state."""
_DICT_VIEWS: dict[type, Callable[[Any], Any]] = {
    type(view({})): view for view in (dict.keys, dict.values, dict.items)
}

ObservationResults = tuple[tuple[int, int], ...]
"""(observation, result) pairs, by their numbers."""


class OtherStateNeeded(ControlFlow):
    """The run needs a new observation of the state that it has no access to."""


class StepObservations(NamedTuple):
    """The observations of the states before and after a step so far, and which state is read next."""

    before: ObservationResults = ()
    after: ObservationResults = ()
    is_after: bool = False

    def extend(self, path: Sequence[tuple[int, int]]) -> StepObservations:
        """Add observations of the current state, and switch to the other state."""
        if self.is_after:
            return self._replace(after=(*self.after, *path), is_after=False)
        return self._replace(before=(*self.before, *path), is_after=True)


class _EarlierRun(ReadOnlyRun):
    """The run over the state before a step; it counts observations, also repeated ones."""

    is_earlier, observation_count = True, 0

    def _observe(self, observation: Observation) -> int:
        self.observation_count += 1
        return super()._observe(observation)


class StepRun(ReadOnlyRun):
    def __init__(self, encoding: Encoding, before: Observe, after: Observe, name: str) -> None:
        super().__init__(encoding, after, name)
        self.earlier = _EarlierRun(encoding, before, name)
        self.before_reads: dict[CodeType, bool] = {}
        """For each function passed to `before`: whether it has read a variable.

        A search replaces this dict by one that all its runs share. It later rejects a `before` that can never
        read a variable, since that returns the same as after the step.
        """

    def evaluate_before(self, function: Callable[[], Any]) -> Any:
        """The result may be a variable such as a set, which reads the state whenever it is used. So it is
        copied."""
        # Both runs execute one method, so they share `cached` and `has_copies`.
        if self.cached:
            self.earlier.cached = self.cached
        self.earlier.has_part_proxies = self.has_part_proxies
        count = self.earlier.observation_count
        try:
            with running(self.earlier):
                result = detach(function())
        finally:
            self.has_met_order |= self.earlier.has_met_order
        self.has_copies |= self.earlier.has_copies
        if (code := getattr(function, "__code__", None)) and not self.before_reads.get(code):
            self.before_reads[code] = self.earlier.observation_count > count
        return result


def detach(result: Any) -> Any:
    """Deep-copy a result of `before`, so that it keeps the values of the earlier state.

    A generator, a local function, a method or the model in it would read the later state, and is rejected.
    """
    if type(result) in _PLAIN:
        return result
    if type(result) in (list, tuple) and all(map(_PLAIN.__contains__, map(type, result))):
        return result[:]
    if isroutine(result) or isinstance(result, Iterator):
        _reject_lazy(result)
    views: list[Any] = []
    copies: dict[int, Any] = {}
    seen, todo, variation = set(), [result], current_variation.get()
    while todo:
        part = todo.pop()
        if type(part) in _PLAIN or id(part) in seen or isinstance(part, _NOT_TRAVERSED):
            continue
        seen.add(id(part))
        if variation is not None and variation.may_be_singleton(part):
            copies[id(part)] = part
            continue
        if find_singleton(id(part)) or (is_object(part) and not isroutine(part)):
            copies[id(part)] = copy_value(part)  # it may have a lock or a closure
            continue
        is_local = isinstance(part, FunctionType) and "<locals>" in part.__qualname__
        if is_local or isinstance(part, GeneratorType | MethodType | Model):
            _reject_lazy(part)
        if type(part) in _DICT_VIEWS:
            views.append(part)
        if not isinstance(part, FunctionType):
            todo += gc.get_referents(part)
    # deepcopy cannot copy a dict view such as `d.keys()`. So copy its dict, make the same view of the copy,
    # and put that in deepcopy's memo. The reverse order handles a view inside another view's dict first.
    for view in reversed(views):
        copies[id(view)] = _DICT_VIEWS[type(view)](deepcopy(dict(view.mapping), copies))
    return deepcopy(result, copies)


def _reject_lazy(result: object) -> NoReturn:
    raise ModelError(
        f"before(...) returned {describe_value(result)}, which would read the state after the step; write "
        "tuple(...) around a generator, and return a variable instead of the model"
    )


class HalfRun(StepRun):
    """A step run that has access to only one of the two states.

    `observe` reads the state that `observations.is_after` selects. The results in `observations` come from
    earlier trees. They are preloaded, so that the run gets past those reads without recording them again.
    """

    def __init__(
        self, encoding: Encoding, observations: StepObservations, observe: Observe, name: str
    ) -> None:
        before, after = (
            (_raise_other_state_needed, observe)
            if observations.is_after
            else (observe, _raise_other_state_needed)
        )
        super().__init__(encoding, before, after, name)
        self.earlier.preload(observations.before)
        self.preload(observations.after)
        self._is_after = observations.is_after

    @property
    def observer(self) -> TrackedRun:
        """The run over the accessible state. Its recorded reads become the path in this tree."""
        return self if self._is_after else self.earlier


def _raise_other_state_needed(observation: Observation) -> int:
    raise OtherStateNeeded
