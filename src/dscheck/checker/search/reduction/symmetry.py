"""Symmetry reduction: guesses which nodes are interchangeable, and corrects the guess if it is wrong.

If rm1, rm2 and rm3 are interchangeable, the search visits one state of each orbit: 80 of the 288 states of
two-phase commit. The user declares no symmetry, so it is found in these stages:

1. With `symmetry="auto"`, the search starts unreduced, and pauses after `AUTO_THRESHOLD_STATES` states. With
   "on", it is reduced from the start.
2. Two atoms are guessed to be interchangeable if swapping them maps the initial states to themselves. After a
   pause, the guess must also fit a sample of the states found so far.
3. The reduced search verifies the guess as it goes: the engine compares each step and property with its
   counterpart under a renaming.
4. If they differ, as when a method compares the names of nodes, the search restarts with smaller classes. If
   none are left, the paused search continues, or "on" raises NotSymmetric.

Each attempt of the search uses the current `classes`, and runs inside `fall_back_on_error`. Its report goes
to `accept_or_refine`.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Report
from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.notation.properties import COUNTED, LEMMAS, MONITORED
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.reduction.transposition import Atom, NotPermutable
from dscheck.checker.rules.slot import state_at
from dscheck.checker.search.checkpoint import CheckpointError
from dscheck.checker.search.forecast import forecast_states
from dscheck.checker.search.reduction.symmetry_classes import (
    Classes,
    count_permutations,
    find_initial_classes,
    limit_classes,
    list_candidates,
    split_classes,
)
from dscheck.common.cluster import ClusterError
from dscheck.common.errors import DscheckError, HiddenState
from dscheck.common.formatting import plural

if TYPE_CHECKING:
    from dscheck._engine import Search
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.reduction.sampled_states import SampledStates
    from dscheck.checker.search.request import Request


_SUPPORTED_KINDS: Final = (
    "action",
    "receive",
    "always",
    "sometimes",
    COUNTED,
    "bound",
    "ends",
    "refines",
    *LEMMAS,
    *MONITORED,
)
MIN_PERMUTATIONS: Final = 6
"""With fewer permutations, as of two nodes, the reduction saves little."""
_MAX_COMPARISONS: Final = 400_000
"""The engine verifies symmetry by comparing steps with their permutations. This many take half a second."""
AUTO_THRESHOLD_STATES: Final = 200_000
"""With `symmetry="auto"`, the search restarts with reduction after this many states. Most end earlier."""
_NEAR_END_FACTOR: Final = 3
"""A search that is forecast to grow by less than this gains little, so it allows fewer direct runs."""
MIN_RESUMED_STATES: Final = 1_000
"""A smaller search is not worth keeping while the reduction is tried."""


@dataclass(frozen=True, slots=True)
class SymmetryStats:
    """The effect of symmetry reduction on a search."""

    classes: tuple[tuple[str, ...], ...]
    """The classes of interchangeable nodes."""
    visited: int
    """The number of states visited: one per orbit."""
    refused: tuple[str, ...]
    """The reasons why other nodes are not interchangeable, or why the reduction was given up."""


class NotSymmetric(DscheckError):  # noqa: N818 - an asymmetric model is not wrong
    """Symmetry reduction was requested, but cannot be used."""


class SymmetryReduction:
    """The symmetry classes of one search, refined whenever the search finds an asymmetry."""

    def __init__(self, system: System, request: Request, *, can_pause: bool) -> None:
        self.classes: Classes = []
        self._is_deferred = False
        """Whether the classes are guessed once the search exceeds `state_threshold`."""
        self._is_required = request.symmetry == "on"
        layout = system.model.layout
        self._may_give_up = bool(layout.processes) and layout.precision.keeps_all_orders
        """Whether a loop has ruled the reduction out. The search then goes on, even if it was required."""
        self._refused: list[str] = []
        self.asymmetric: Instance | None = None
        """The latest step or property that has shown an asymmetry."""
        self.can_pause = can_pause
        """Whether the search pauses at `state_threshold`. With a checkpoint or a cluster, it ends there."""
        self.paused: Search | None = None
        """The unreduced search, which continues if the guess is wrong."""
        self.has_failed = False
        """Whether an error may have left the system unusable. The caller then compiles a new one."""
        self._obstacle = obstacle = _find_obstacle(system.model, request)
        """The option or method that rules out any reduction; empty if there is none."""
        if self._is_required:
            self.classes = [] if obstacle else limit_classes(find_initial_classes(system))
            if not self.classes:
                self._refuse(obstacle or "no two nodes are symmetric in the initial states")
        elif request.symmetry == "auto" and not obstacle:
            # Most searches end before the threshold, so the guess can wait. But a search that cannot pause
            # starts again there, so it gets a threshold only if there is a guess.
            self._is_deferred = can_pause or bool(_guess_classes(system, list_candidates(system.model)))

    @property
    def state_threshold(self) -> int | None:
        """The number of states after which the search restarts with reduction; None if it does not."""
        return AUTO_THRESHOLD_STATES if self._is_deferred else None

    def bound_future_factor(self, model: Model) -> int:
        """Return the most by which a reduction that has not been tried yet can divide the states."""
        return count_permutations(limit_classes(list_candidates(model))) if self._is_deferred else 1

    @property
    def max_comparisons(self) -> int | None:
        """The number of comparisons after which the engine may give up; None if symmetry is required.

        It gives up only if it has also made more than two comparisons for each state covered.
        """
        return None if self._is_required else _MAX_COMPARISONS

    def _refuse(self, reason: str) -> None:
        """Note why some atoms are not interchangeable. Raise if a reduction is required, and none is left."""
        self._refused.append(reason)
        if self._is_required and not (self.classes or self._may_give_up):
            raise NotSymmetric(f"symmetry reduction is not possible: {'; '.join(self._refused)}")

    @contextmanager
    def fall_back_on_error(self) -> Iterator[None]:
        """Disable the reduction if the search fails with it. A real error recurs in the next attempt."""
        try:
            yield
        except NotSymmetric, HiddenState, NeedsPrecision, CheckpointError, ClusterError:
            raise
        except Exception as error:
            if not self.classes:
                raise
            self.classes = []
            # These two errors leave the system intact. The engine raises RuntimeError if its comparisons
            # cost too much, and never while a method runs.
            self.has_failed = type(error) not in (NotPermutable, RuntimeError)
            self._refuse(str(error))

    def accept_or_refine[R](self, system: System, search: Search | None, report: R) -> R | None:
        """Return the report, or None if the search must restart because the classes have changed."""
        # Other searches, such as the symbolic one, have other types of report, and are never reduced.
        if not isinstance(report, Report):
            return report
        # The limit on states is the threshold, since a limit of the user's is an obstacle to any reduction.
        if self._is_deferred and report.stop == "states":
            assert search is not None
            self._is_deferred = False
            self.paused = search if report.is_paused and sum(report.stored) >= MIN_RESUMED_STATES else None
            self.classes = self._choose_classes(system, search, report)
            return None
        match report.finding:
            case "unlike", check, _:  # an asymmetry; `check` is the engine's own tree that compares `tree`
                assert search is not None
                (tree,) = system.instances[check].args
                self.asymmetric = system.instances[tree]
                self._refine(system, search, report, tree)
                return None
        return report

    def _choose_classes(self, system: System, search: Search, report: Report) -> Classes:
        """Return the classes that are worth an attempt, given the unreduced search so far."""
        if count_permutations(classes := list_candidates(system.model)) < MIN_PERMUTATIONS:
            return []
        from dscheck.checker.search.reduction.sampled_states import SampledStates

        sample = SampledStates(system.encoding, search, report)
        classes = [part for members in classes for part in self._split_by_sample(system, sample, members)]
        # Symmetry is verified on footprints, which would be slow for a method that mostly has direct runs.
        is_near_end = forecast_states(report.stored[:-1]) < _NEAR_END_FACTOR * report.states
        states = report.states // _NEAR_END_FACTOR if is_near_end else report.states
        if count_permutations(classes) >= MIN_PERMUTATIONS and (
            costly := system.direct.policy.list_costly(states)
        ):
            self._refuse(f"it needs footprints, which do not pay for {', '.join(costly)}")
            return []
        return _guess_classes(system, classes)  # it comes last, since it permutes every initial state

    def _split_by_sample(self, system: System, sample: SampledStates, members: list[Atom]) -> Classes:
        """Split a class into the parts that the sample does not refute, and note one reason."""
        refuted: list[tuple[int, Atom, Atom]] = []

        def can_swap(first: Atom, second: Atom) -> bool:
            number = sample.find_without_image(first, second)
            if number:  # 0 is the initial state, and nodes that differ there need no explanation
                refuted.append((number, first, second))
            return number is None

        parts = split_classes([members], can_swap)
        if refuted:
            number, first, second = refuted[0]
            # If `before` is empty, the first state without an image is initial, so there is no step to name.
            *before, (tree, _, _) = sample.trace_to_asymmetry(number, first, second)
            if before:
                step, after = system.instances[tree].label(), _describe_depth(len(before) - 1)
                swap = _describe_permutation([(first, second), (second, first)])
                self.asymmetric = system.instances[tree]
                self._refused.append(f"{step} has no counterpart {swap}, {after}")
        return parts

    def _refine(self, system: System, search: Search, report: Report, tree: int) -> None:
        """Split the classes, because `tree` is not symmetric in the last state of the report's trace.

        The engine numbers the atoms class by class. It returns a permutation that shows the asymmetry
        (`moved`, as pairs of an atom and its image), the instance that should have behaved like `tree` under
        it, and the pairs of atoms that are still interchangeable. If few permutations remain, a paused search
        continues instead of a new one.
        """
        state = state_at(report.trace, -1)
        counterpart, moved, symmetric_pairs = search.explain_asymmetry(tree, state)
        nodes = [node for members in self.classes for node in members]
        remaining = split_classes(
            self.classes, lambda a, b: (nodes.index(a), nodes.index(b)) in symmetric_pairs
        )
        if remaining == self.classes:  # no single swap shows it: drop all nodes that the permutation moves
            moved_nodes = {nodes[index] for index, _ in moved}
            remaining = [[node for node in members if node not in moved_nodes] for members in remaining]
            remaining = [members for members in remaining if len(members) > 1]
        is_worth_restart = self.paused is None or count_permutations(remaining) >= MIN_PERMUTATIONS
        self.classes = remaining if is_worth_restart else []
        label, other_label = system.instances[tree].label(), system.instances[counterpart].label()
        after = _describe_depth(len(report.trace) - 1)
        permutation = _describe_permutation([(nodes[index], nodes[to]) for index, to in moved])
        self._refuse(f"{label} differs from {other_label} {permutation}, {after}")

    @property
    def saved_form(self) -> dict[str, Any]:
        """The data from which `restore` recreates the classes in another process."""
        return {
            "classes": [[str(atom) for atom in members] for members in self.classes],
            "refused": self._refused,
        }

    def restore(self, system: System, saved: dict[str, Any]) -> None:
        """Restore the classes of a checkpoint, without nodes that the model no longer has."""
        if saved["classes"] and self._obstacle:
            raise CheckpointError(
                f"the checkpoint uses symmetry reduction, but {self._obstacle}: "
                "start a new search in another folder"
            )
        atoms = {str(atom): atom for members in find_initial_classes(system) for atom in members}
        classes = [[atoms[name] for name in members if name in atoms] for members in saved["classes"]]
        self.classes = [members for members in classes if len(members) > 1]
        self._refused, self._is_deferred = saved["refused"], False

    def summarize(self, report: Any) -> SymmetryStats | None:
        """Return the statistics; None if reduction was neither used nor refused."""
        if not self.classes and not self._refused:
            return None
        classes = tuple(tuple(str(node) for node in members) for members in self.classes)
        visited = sum(report.stored) if isinstance(report, Report) else 0
        return SymmetryStats(classes, visited, tuple(self._refused))


def _describe_depth(steps: int) -> str:
    return f"after {plural(steps, 'step')}" if steps else "at the start"


def _describe_permutation(moved: Sequence[tuple[Atom, Atom]]) -> str:
    if len(moved) == 2:
        (first, _), (second, _) = moved
        return f"when {first} and {second} are swapped"
    return f"under the permutation {', '.join(f'{source} -> {target}' for source, target in moved)}"


def _find_obstacle(model: Model, request: Request) -> str:
    """Return the reason why a search cannot use symmetry reduction; empty if it can."""
    if request.engine != "explicit":
        return "only the explicit engine supports it"
    if request.walks is not None:
        return "random walks do not support it"
    if model.declared(VIEW):
        return "it does not support a @view"
    if request.coverage:
        return "coverage needs every state"
    if request.states is not None:
        return "it does not support a state limit"
    if any(start.sent for start in model.layout.starts):
        return "it does not support initial messages in flight"
    for declared in list_unsupported(model):
        if request.properties is None or declared.name in request.properties:
            return f"it does not support @{declared.kind} {declared.name}"
    return ""


def list_unsupported(model: Model) -> Iterator[Declared]:
    for declared in model.layout.declared:
        # The goal of a @recoverable without parameters names no atom, so it is reachable from all states of
        # an orbit, or from none.
        is_common_goal = declared.kind == "recoverable" and not any(model.instances_of(declared))
        if declared.kind not in _SUPPORTED_KINDS and not is_common_goal:
            yield declared


def _guess_classes(system: System, candidates: Classes) -> Classes:
    """Return the classes that the initial states leave, if they have enough permutations."""
    if count_permutations(candidates) < MIN_PERMUTATIONS:
        return []
    classes = limit_classes(find_initial_classes(system, candidates))
    return classes if count_permutations(classes) >= MIN_PERMUTATIONS else []
