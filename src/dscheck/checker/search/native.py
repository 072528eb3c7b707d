"""A breadth-first search with machine code, which takes over from one that footprints do not speed up.

The search with footprints pauses, and this one starts from the initial states. If it has a miss (see
rules/native/), it is discarded, and the paused search continues. So CPython still reports every error.
"""

from collections.abc import Callable, Sequence
from itertools import pairwise
from time import monotonic
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import NotCompiled, Report, has_room
from dscheck.checker.notation.source import format_line
from dscheck.checker.rules import phases
from dscheck.checker.rules.native.states import NativeStates
from dscheck.checker.rules.native.support import PROPERTY_KINDS
from dscheck.checker.rules.system import System
from dscheck.common.phases import Phase

if TYPE_CHECKING:
    from dscheck._engine import NativeEvent, Step

_SLICE_SECONDS: Final = 0.2
"""The time between two tests of the limits, and two reports of progress."""
_MAX_COMPARED_RUNS: Final = 100
"""Tracked runs repeat the steps in states from the middle of the search, until they are this many."""
_MAX_COMPARED_STATES: Final = 8
_USUAL_STATE_BYTES: Final = 35
"""A search with footprints seldom needs more for a state, since it stores each member of a set by itself."""


class NativeSearch(NativeStates):
    """Its constructor and `breadth_first` raise NotCompiled if the paused search must continue."""

    def __init__(self, system: System, workers: int, known_levels: Sequence[int], *, deadlock: bool) -> None:
        """`known_levels` has the number of states at each depth that the paused search has completed."""
        with Phase(phases.MACHINE_CODE, is_whole=True):
            super().__init__(system, workers, deadlock=deadlock)
        self._known_levels = known_levels
        self._counts: dict[str, Any] = self.core.describe()
        """Those of the last validation."""
        # Their footprints show whether the properties read any variable.
        system.learn(
            [
                (tree, list(state), [])
                for tree in system.trees(*PROPERTY_KINDS)
                for state in system.initial[:1]
            ]
        )

    def breadth_first(
        self,
        depth: int | None,
        pause_states: int | None,
        seconds: float | None,
        memory: int | None,
        progress: Callable[[dict[str, int]], None] | None,
    ) -> Report:
        """As `Search.breadth_first`. Any later call continues."""
        started = monotonic()
        try:
            while not (stop := self._find_stop(pause_states, memory)):
                left = _SLICE_SECONDS if seconds is None else started + seconds - monotonic()
                if left <= 0:
                    return self._build_report("time")
                self.core.advance(depth, pause_states, min(left, _SLICE_SECONDS))
                self._accept(self.core.describe())
                if progress is not None:
                    progress(self._list_counters())
            if stop in ("exhausted", "depth", "violation"):
                self._compare_sample()
        except KeyboardInterrupt:
            stop = "interrupted"
        except MemoryError:
            stop = "memory"
        if stop == "memory" and self._counts["bytes"] > _USUAL_STATE_BYTES * self._counts["stored"]:
            raise NotCompiled("its states take too much memory")
        return self._build_report(stop)

    def _find_stop(self, pause_states: int | None, memory: int | None) -> str:
        counts = self._counts
        if counts["event"] is not None:
            return "violation"
        if counts["checked"] == counts["stored"]:
            return "depth" if counts["at_depth_limit"] else "exhausted"
        if pause_states is not None and counts["stored"] >= pause_states:
            return "states"
        return "" if memory is None or has_room(memory) else "memory"

    def _accept(self, counts: dict[str, Any]) -> None:
        if counts["event"] is not None and (event := counts["event"][1])[0] == "miss":
            raise NotCompiled(self._describe_miss(event))
        self.validate()
        complete = _list_sizes([end for end, _ in counts["levels"]])
        if any(a != b for a, b in zip(complete, self._known_levels, strict=False)):
            raise NotCompiled("it has found other states than the search with footprints")
        self._counts = counts

    def _describe_miss(self, event: NativeEvent) -> str:
        instance, (file, line, reason) = event[1], self.program.describe_miss(*event[2:])
        name = "a step" if instance is None else self.program.instances[instance].method.name
        return f"in {name}{f' at {format_line(file, line)}' if file else ''}, {reason}"

    def _compare_sample(self) -> None:
        """Let Python confirm the paths to the goals, and the steps of a few states."""
        for index in filter(None, self._counts["reached"]):
            self.path(index)
        checked, runs = self._counts["checked"], 0
        for position in range(min(checked, _MAX_COMPARED_STATES)):
            if runs < _MAX_COMPARED_RUNS:
                runs += len(self.program.instances)
                with Phase(phases.MACHINE_CODE, is_whole=True):
                    self.check_state(checked // (position + 2))

    # -- reports

    def _list_counters(self) -> dict[str, int]:
        counts = self._counts
        return {
            "states": counts["stored"],
            "transitions": self._count_transitions(),
            "depth": max(len(counts["levels"]) - 1, 0),
            "frontier": counts["stored"] - counts["checked"],
            "bytes": counts["bytes"],
        }

    def _count_transitions(self) -> int:
        return sum(self._counts["taken"])

    def _build_report(self, stop: str) -> Report:
        counts, instances = self._counts, self.program.instances
        ends = [*(end for end, _ in counts["levels"]), counts["stored"]]
        pruned_before = [*(pruned for _, pruned in counts["levels"]), counts["pruned"], counts["pruned"]]
        stored = [size for size in _list_sizes(ends) if size]
        levels = [size - (b - a) for size, (a, b) in zip(stored, pairwise(pruned_before), strict=False)]
        if levels and not levels[-1]:  # all its states exceed a bound
            levels.pop()
        finding, trace = self._confirm(*counts["event"]) if stop == "violation" else (None, [])
        is_complete = stop in ("exhausted", "depth")
        checked_levels = sum(end <= counts["checked"] for end, _ in counts["levels"])
        self._add_runs_to_profile()
        return Report(
            stop=stop,
            finding=finding,
            trace=trace,
            states=sum(levels),
            transitions=self._count_transitions(),
            depth=min(checked_levels, len(levels)) - 1,
            frontier=counts["at_depth_limit"] + (0 if is_complete else counts["stored"] - counts["checked"]),
            pruned=counts["pruned"],
            ended=counts["terminal"],
            taken=self._sum_by_tree(counts["taken"]),
            reached=[
                (tree, state)
                for instance, state in zip(instances, counts["reached"], strict=True)
                if state is not None and (tree := instance.tree) is not None
            ],
            bytes=counts["bytes"],
            levels=levels,
            stored=stored,
            is_paused=stop == "states",
        )

    def _confirm(self, index: int, event: NativeEvent) -> tuple[tuple[str, int, list[int]], list[Step]]:
        """Return the finding and its path. Raises NotCompiled unless Python has the same violation."""
        trace, (kind, number, *_) = self.path(index), event
        self.check_state(index)
        tree = None if number is None else self.program.instances[number].tree
        return (kind, -1 if tree is None else tree, []), trace

    def _sum_by_tree(self, counts: Sequence[int]) -> list[int]:
        """The count of a delivery goes to the first tree of its method."""
        sums = [0] * len(self.system.instances)
        for instance, count in zip(self.program.instances, counts, strict=True):
            for tree in self.list_trees(instance)[:1] if count else ():
                sums[tree] += count
        return sums

    def _add_runs_to_profile(self) -> None:
        system, totals = self.system, dict[str, int]()
        for instance, count in zip(system.instances, self._sum_by_tree(self._counts["runs"]), strict=True):
            totals[instance.name] = totals.get(instance.name, 0) + count
            tally = system.profiler.tally_of(instance)
            tally.direct_runs = tally.compiled_runs = totals[instance.name]


def _list_sizes(ends: Sequence[int]) -> list[int]:
    return [end - start for start, end in pairwise([0, *ends])]
