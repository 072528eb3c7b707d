"""Decides for each method of a model whether its next runs are tracked or direct.

A tracked run costs as much as many direct runs, and so pays only if its footprint is reused that
often. That is not known in advance.

So each method has a budget for tracked runs, its *allowance*, in units of one recorded read. For example, a
run that reads 12 variables costs 8 + 12 = 20 units, so the first allowance of 6,000 pays for 300 of them.
While the allowance is used up, the method runs directly in the states that its footprints do not cover. The
allowance grows with the work that the search does anyway, so a method can return to tracked runs.

All inputs are counts, so the decision is the same in every process. An *evaluation* is one instance in one
state, whether a footprint or a run answers it. The constants are tuning values: they affect speed, not
results.
"""

from collections import defaultdict, deque
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, field
from itertools import chain
from math import inf
from typing import TYPE_CHECKING, Final, Literal

from dscheck._engine import FIRST_MEMBER_LABEL
from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.rules.instances import CONTINUATION, DERIVED, STEPS
from dscheck.checker.rules.slot import Group, Slot
from dscheck.common.user_frames import SERVICES

if TYPE_CHECKING:
    from dscheck._engine import Path
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.runs.footprint import Footprint
    from dscheck.checker.rules.slot_table import Slots

Direct = Literal["on", "off", "auto"]
"""Whether eligible methods run directly: without any allowance ("on"), never, or by their allowance."""

_RUN_COST: Final = 8
"""The cost of a tracked run besides its reads (observations), which cost 1 each."""
_VIEW_COST: Final = 150
"""The cost of calling a method of a list variable with new arguments, as in `log.count(x)`. The call is
evaluated for every value that the list has had.
"""
_CODEC_COST: Final = 8
"""The cost of thawing or freezing a value with containers."""
_LOOP_COST: Final = 16
"""The cost of listing the members of a collection. It counts only against the head start."""
_FIRST_ALLOWANCE: Final = 6_000
_FIRST_WALK_ALLOWANCE: Final = 300
"""Random walks go deep at once, where few footprints recur. They get no head start either."""
_MAX_EARNED_IN_WALKS: Final = 2_000
"""For a compiled method. A late tracked run copies a state with thousands of slots."""
_HEAD_START_PER_STATE: Final = 4
_MAX_HEAD_START: Final = 24_000
"""Until its first direct run, a method's allowance is higher by 4 for each state, up to this limit.

A method whose footprints are rarely reused needs a tracked run in most states, which costs over 8. That
exceeds the 4 that it gains, so it soon runs directly anyway. A method that costs less usually has all its
footprints before it reaches the limit, and never needs a direct run. That saves little once the search runs
any method compiled, so the head start then ends for all. Only one that chooses members keeps it throughout.
"""
_MANY_VALUES: Final = 256
_STATES_PER_VALUE: Final = 16
"""There is no head start for a method that reads a variable such as a history: one with more than
`_MANY_VALUES`, and a new one in at least every this many states.
"""
_STATES_PER_UNIT: Final = 32
"""The allowance grows by 1 with this many states, for each of the first `_MAX_INSTANCES` instances."""
_MAX_INSTANCES: Final = 8
_DIRECT_RUNS_PER_UNIT: Final = 32
"""The allowance also grows by 1 with this many direct runs. So a few of the uncovered states get a tracked
run, and those are most likely to have the footprints that are needed most often.
"""
_REUSES_PER_UNIT: Final = 2
"""A direct run that is not compiled costs at least one unit, so it earns one if the method has shown reuse.
It must have this many reuses for each such unit; see `Method.count_reuses`.
"""
_SLOWDOWN: Final = 8
"""The allowance grows this much slower while more than half of the method's evaluations are direct."""
_COMPILED_SPEEDUP: Final = 16
"""A compiled run is about this much faster than one in CPython, so a footprint saves that much less."""
_MOSTLY_COMPARED_RUNS: Final = 256
"""CPython repeats many of the first compiled runs, so these do not show whether a method is compiled."""
_FEW_FOOTPRINTS: Final = 10_000
_DIRECT_RUNS_PER_FOOTPRINT: Final = 4
"""A method with at most `_FEW_FOOTPRINTS` may record them all, after this many direct runs for each."""
_SAMPLED_PATHS: Final = 32
_FEW_RESULTS: Final = 16
"""Their number is estimated from `_SAMPLED_PATHS`, if no observation has had more results than this."""
_COSTLY_SHARE: Final = 4
"""A method is *costly* if it needs more than one direct run per this many states. An analysis that needs all
footprints would then be slow.
"""


@dataclass(eq=False)
class Method:
    name: str
    is_eligible: bool
    is_step: bool
    needs_observation: bool
    """Whether it is no step, and its tracked runs have read nothing so far.

    A property whose footprints read nothing is reported as vacuous, so it stays tracked until one does.
    """
    has_trigger: bool = False
    """For @leads_to: whether its first condition has held in a direct run."""
    chooses_members: bool = False
    """Whether its footprints have member choices. Each then serves many states, and a direct run repeats the
    work for all members."""
    trees: list[int] = field(default_factory=list)
    tracked_runs: int = 0
    tracked_cost: int = 0
    loop_cost: int = 0
    """The cost of the loops over collections in those runs, which observe nothing when they are repeated."""
    direct_runs: int = 0
    compiled_runs: int = 0
    """How many of the direct runs CPython has not made."""
    python_calls: int = 0
    """How often the other direct runs have called the method, instead of using the engine's memo."""
    results: defaultdict[int, set[int]] = field(default_factory=lambda: defaultdict(set))
    last_paths: deque[Path] = field(default_factory=lambda: deque(maxlen=_SAMPLED_PATHS))
    _estimate: tuple[int, float] = (0, inf)

    @property
    def is_compiled(self) -> bool:
        return 2 * self.compiled_runs > self.direct_runs

    def count_reuses(self, states: int) -> int:
        """Return how many evaluations have reused an earlier run.

        The engine's memo answers a direct run if an earlier state had the same values in all variables that
        the method read, and so the same footprint. The footprints of a step do not count, since that of a
        failed guard says nothing about the others.
        """
        from_memo = max(self.direct_runs - self.compiled_runs - self.python_calls, 0)
        from_footprints = max(states * len(self.trees) - self.direct_runs - self.tracked_runs, 0)
        return from_memo if self.is_step else from_memo + from_footprints

    def forget_footprints(self) -> None:
        """Give it a new allowance, since its trees begin again."""
        self.tracked_runs = self.tracked_cost = self.loop_cost = 0
        self.results.clear()
        self.last_paths.clear()
        self._estimate = 0, inf

    def count_values(self, slots: Slots) -> int:
        """Return the most values that one of the slots in its `results` has had."""
        subjects = map(slots.find_subject, (code for code in self.results if code >= 0))
        return max((len(subject.values) for subject in subjects if isinstance(subject, Slot)), default=0)

    def estimate_footprints(self, slots: Slots) -> float:
        """Return about how many footprints it has in all; infinity if it reads something with many values.

        Each of the last paths gives an estimate, the product of the alternatives along it (Knuth's estimate
        of the size of a tree). The paths are a sample of the leaves, so the result is their harmonic mean.
        """
        if self.last_paths and self._estimate[0] != self.tracked_runs:
            count = inf
            if all(len(results) <= _FEW_RESULTS for results in self.results.values()):
                share = sum(1 / self._count_alternatives(path, slots) for path in self.last_paths)
                count = len(self.trees) * len(self.last_paths) / share if share else inf
            self._estimate = self.tracked_runs, count
        return self._estimate[1]

    def _count_alternatives(self, path: Path, slots: Slots) -> float:
        count, groups = 1.0, set()
        for code, _ in path:
            if code <= FIRST_MEMBER_LABEL:
                count *= len(self.results[code])
            elif code < 0:
                count *= -code
            elif isinstance(subject := slots.find_subject(code), Group):
                groups.add(subject)  # its size and its members determine each other, so they count once
            else:
                count *= len(self.results[code])
        return count * 2.0 ** min(sum(len(group.slots) for group in groups), 64)


class Policy:
    def __init__(self, instances: Sequence[Instance], slots: Slots, mode: Direct) -> None:
        self.mode = mode
        self.is_for_walks = False
        """Set it before the first run."""
        self.methods: dict[Hashable, Method] = {}
        self._instances, self._slots = instances, slots
        self._method_of: list[Method] = []
        self._direct: dict[Method, int] | None = None
        """The methods that run directly as of the last plan, and their numbers of trees."""

    @property
    def cost(self) -> int:
        """An estimate of the cost of all runs so far, in observations."""
        return sum(method.tracked_cost + _RUN_COST * method.direct_runs for method in self.methods.values())

    @property
    def _first_allowance(self) -> int:
        return _FIRST_WALK_ALLOWANCE if self.is_for_walks else _FIRST_ALLOWANCE

    def method_of(self, tree: int) -> Method:
        if tree >= len(self._method_of):
            self._add_new_trees()
        return self._method_of[tree]

    def _add_new_trees(self) -> None:
        for tree in range(len(self._method_of), len(self._instances)):
            instance = self._instances[tree]
            name = instance.method
            if name not in self.methods:
                is_eligible = _is_eligible(instance, self.mode == "on" or self.is_for_walks)
                is_step = instance.kind in STEPS
                self.methods[name] = Method(
                    instance.name, is_eligible, is_step, needs_observation=not is_step
                )
            method = self.methods[name]
            self._method_of.append(method)
            # One direct run evaluates a whole step property, so its continuations never run directly.
            if instance.kind != CONTINUATION:
                method.trees.append(tree)

    def count_tracked_run(self, tree: int, footprint: Footprint) -> None:
        method = self.method_of(tree)
        method.tracked_runs += 1
        method.tracked_cost += _RUN_COST + len(footprint.path) + _VIEW_COST * footprint.run.new_list_views
        method.tracked_cost += _CODEC_COST * footprint.run.codec_calls
        method.loop_cost += _LOOP_COST * footprint.run.listings
        method.chooses_members |= footprint.run.has_chosen_member
        method.needs_observation &= not footprint.path
        if method.tracked_cost > self._first_allowance // 2:  # a cheap method needs no estimate
            method.last_paths.append(footprint.path)
            for observation, result in footprint.path:
                method.results[observation].add(result)

    def plan(
        self, states: int, missed: Iterable[int], is_possible: bool
    ) -> tuple[list[bool], list[int]] | None:
        """Plan one round of runs, after `states` states. `missed` has the tree of each run that is needed.

        Return whether each of these runs is tracked, and the trees that run directly from here on. Return
        None if all are tracked and the direct trees are the same as before. `is_possible` says whether the
        search supports direct runs at all.

        Suppose that a method has 50 units left, its runs cost 20 on average, and it needs five runs. The
        first three are tracked, and leave 30, 10 and -10 units. The other two are not, and all trees of the
        method run directly from here on.
        """
        self._add_new_trees()
        is_possible &= self.mode != "off"
        has_compiled = any(method.is_compiled for method in self.methods.values())
        credits = {  # the unused allowance of each method that may run directly
            method: self._allowance(method, states, has_compiled) - method.tracked_cost
            for method in self.methods.values()
            if is_possible and method.is_eligible and not method.needs_observation
        }
        is_tracked = []
        for method in map(self._method_of.__getitem__, missed):
            is_tracked.append(method not in credits or credits[method] > 0)
            if method in credits:  # subtract the average cost of its runs
                credits[method] -= (method.tracked_cost + _RUN_COST) // (method.tracked_runs + 1)
        direct = {method: len(method.trees) for method, credit in credits.items() if credit <= 0}
        if direct == self._direct and all(is_tracked):
            return None
        self._direct = direct
        return is_tracked, list(chain.from_iterable(method.trees for method in direct))

    def list_costly(self, states: int) -> list[str]:
        costly = (method for method in self.methods.values() if method.direct_runs * _COSTLY_SHARE > states)
        return list(dict.fromkeys(method.name for method in costly))

    def _allowance(self, method: Method, states: int, has_compiled: bool) -> int:
        """Return a method's total allowance, including what it has spent.

        The counts are rounded down, so that the allowance grows in a few large jumps. Each return to tracked
        runs takes extra rounds, so it should not happen for every few units.
        """
        if self.mode == "on":
            return 0
        evaluations = _round_down(states) * min(len(method.trees), _MAX_INSTANCES)
        earned = evaluations // _STATES_PER_UNIT + _round_down(method.direct_runs) // _DIRECT_RUNS_PER_UNIT
        if 2 * method.direct_runs > states * len(method.trees):  # most evaluations were direct
            earned //= _SLOWDOWN
        may_be_compiled = self.is_for_walks and method.direct_runs < _MOSTLY_COMPARED_RUNS
        speedup = _COMPILED_SPEEDUP if method.is_compiled or may_be_compiled else 1
        if method.chooses_members:
            speedup = 1
        earned //= speedup**2 if self.is_for_walks else speedup
        if not (self.is_for_walks or method.is_compiled):
            uncompiled = method.direct_runs - method.compiled_runs
            earned += _round_down(min(uncompiled, method.count_reuses(states) // _REUSES_PER_UNIT))
        if self.is_for_walks and speedup > 1:
            earned = min(earned, _MAX_EARNED_IN_WALKS)
        if self.is_for_walks and not method.direct_runs:
            return _FIRST_WALK_ALLOWANCE
        if not method.direct_runs or method.chooses_members:
            many_values = max(_MANY_VALUES, states // _STATES_PER_VALUE)
            may_start_ahead = method.chooses_members or not has_compiled
            if may_start_ahead and method.count_values(self._slots) <= many_values:
                earned += max(min(_HEAD_START_PER_STATE * states, _MAX_HEAD_START) - method.loop_cost, 0)
        elif (count := method.estimate_footprints(self._slots)) <= min(
            method.direct_runs / (speedup * _DIRECT_RUNS_PER_FOOTPRINT), _FEW_FOOTPRINTS
        ):
            # The estimate may be far too low, so it is made again whenever the cost has doubled.
            earned += 2 * min(int(count) * (method.tracked_cost // method.tracked_runs), method.tracked_cost)
        return self._first_allowance + earned


def _is_eligible(instance: Instance, allows_all: bool) -> bool:
    """Return whether an instance may run directly.

    Among faults, only duplication may do so, since it runs a handler. A handler of batches needs
    `allows_all`: each state that its footprints lack repeats the runs of all its batches. So does a process
    that makes remote calls: it is never compiled, and its direct run costs nearly as much as a tracked one.
    A service's own step is seldom compiled either, and its direct runs would rule out symmetry reduction.

    The engine's own checks of symmetry may not run directly, nor may MONITORED properties, such as
    @linearizable.
    """
    if instance.chooses_orders:
        return False
    processes = instance.processes
    is_of_service = str(getattr(instance.source, "__module__", "")).startswith(SERVICES)
    if instance.takes_batch or is_of_service or any(process.makes_calls for process in processes):
        return allows_all
    if instance.kind == "fault":
        return instance.name == "duplicate"
    return instance.kind not in (*DERIVED, *MONITORED)


def _round_down(count: int) -> int:
    """Keep the two highest bits of a number: 100 becomes 96."""
    dropped = max(count.bit_length() - 2, 0)
    return count >> dropped << dropped
