"""A search under a @view: the options that support it, its counterexamples, and the audit of the view."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.properties import LIVENESS, TEMPORAL
from dscheck.checker.notation.views import VIEW, name_views
from dscheck.checker.rules.instances import STEPS, UNFAIR
from dscheck.checker.rules.slot import State, is_same_state, state_at
from dscheck.checker.traces.from_engine import diff_variables
from dscheck.checker.traces.liveness import is_goal_unreachable, is_violating_lasso
from dscheck.checker.traces.view_replay import ViewReplay, evaluate_properties, iter_steps
from dscheck.common.account import Doubt
from dscheck.common.errors import DscheckError

if TYPE_CHECKING:
    from dscheck._engine import Search
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.reduction.quotient import Quotient
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.request import Request
    from dscheck.common.limits import Budget

_MAX_UNROLLED_ROUNDS: Final = 4
"""If a loop reaches an earlier state within this many rounds, the counterexample shows the real cycle."""
_SAMPLE_SIZE: Final = 100
"""The number of merged states that the audit compares, and of the states on its random walk."""
_MAX_LISTED_VARIABLES: Final = 3


def resolve_engine(model: Model, request: Request, *, has_checkpoint: bool) -> Request:
    """Return the request with an engine that applies the model's view.

    Raises:
        DscheckError: an option cannot be used with a view.
    """
    if request.walks is not None:
        return request
    options = {
        "--engine symbolic": request.engine == "symbolic",
        "--symmetry on": request.symmetry == "on",
        "--checkpoint": has_checkpoint,
        "--disk": request.disk is not None,
        "--cluster": request.cluster,
    }
    if option := next((option for option, is_used in options.items() if is_used), None):
        raise DscheckError(
            f"{model} has {name_views(model)}, which {option} does not support; leave out the option, or "
            f"remove the view with `{model.declared(VIEW)[0].name} = None` in a subclass"
        )
    return replace(request, engine="explicit", layers=None)


def confirm_path(
    system: System, tree: int, path: Sequence[EngineStep], loop: int | None
) -> tuple[list[EngineStep], int | None] | None:
    """Replay a liveness counterexample of merged states on the real model; return None if it fails there."""
    replay = ViewReplay(system)
    if (steps := replay.follow(state_at(path, 0), path[1:])) is None:
        return None
    real = [path[0], *steps]
    if loop is None:
        return (real, None) if is_goal_unreachable(system, tree, state_at(real, -1)) else None
    candidates = [*_unroll(replay, real, loop), (real, loop)]
    return next((lasso for lasso in candidates if is_violating_lasso(system, tree, *lasso)), None)


def _unroll(replay: ViewReplay, path: list[EngineStep], loop: int) -> Iterator[tuple[list[EngineStep], int]]:
    """Repeat the loop of a lasso, and yield the first lasso that ends in one of its own states."""
    cycle, starts = path[loop + 1 :], [loop]
    for _ in range(_MAX_UNROLLED_ROUNDS):
        for start in starts:
            if is_same_state(state_at(path, start), state_at(path, -1)):
                yield path, start
                return
        if (steps := replay.follow(state_at(path, -1), cycle)) is None:
            return
        starts.append(len(path) - 1)
        path = [*path, *steps]


class ViewAudit:
    """Looks for a state that behaves differently from the first state with its view."""

    def __init__(self, system: System, search: Search, quotient: Quotient) -> None:
        self._system, self._search, self._quotient = system, search, quotient
        self._needs_fairness = any(system.trees(kind) for kind in LIVENESS if kind != "recoverable")
        self._has_formulas = bool(system.trees(TEMPORAL))

    def find_doubt(self, request: Request, budget: Budget) -> Doubt | None:
        """Compare merged states, all or a sample, and then the states of a random walk beyond them."""
        random, merged = Random(request.seed), self._quotient.merged
        if merged and self._quotient.is_always_none:
            return Doubt(
                f"{self._quotient.name} returns None in every state", "return what identifies a state"
            )
        if request.audit == "none" or not merged:
            return None
        if request.audit == "sample" and len(merged) > _SAMPLE_SIZE:
            merged = sorted(random.sample(merged, _SAMPLE_SIZE))
        state: State
        for number in merged:
            if budget.is_expired:
                return None
            state = self._search.state(number)
            if doubt := self._compare(state, self._list_steps(state)):
                return doubt
        steps: list[EngineStep] = []
        for _ in range(_SAMPLE_SIZE):
            if budget.is_expired:
                return None
            if steps:
                _, _, state = random.choice(steps)
            else:
                state = self._search.state(random.choice(merged))
            steps = self._list_steps(state) if self._quotient.is_within_bounds(state) else []
            if doubt := self._compare(state, steps):
                return doubt
        return None

    def _list_steps(self, state: State) -> list[EngineStep]:
        return list(iter_steps(self._system, state, self._system.trees(*STEPS)))

    def _compare(self, state: State, steps: list[EngineStep]) -> Doubt | None:
        system, quotient = self._system, self._quotient
        number = quotient.representatives.get(quotient.view_of(state))
        if number is None or not quotient.is_within_bounds(state):
            return None
        first = self._search.state(number)
        results, expected = evaluate_properties(system, state), evaluate_properties(system, first)
        if trees := [tree for tree, result in results.items() if result != expected[tree]]:
            return self._describe(first, state, f"{system.instances[trees[0]].label()} differs")
        first_steps = self._list_steps(first)
        mine, theirs = self._summarize(state, steps), self._summarize(first, first_steps)
        if trees := [(mine | theirs)[outcome] for outcome in mine.keys() ^ theirs.keys()]:
            return self._describe(first, state, f"the step {system.instances[min(trees)].label()} differs")
        if failed := set(self._iter_violated(state, steps)) ^ set(self._iter_violated(first, first_steps)):
            return self._describe(first, state, f"{system.instances[min(failed)].label()} differs")
        return None

    def _iter_violated(self, state: State, steps: list[EngineStep]) -> Iterator[int]:
        """Yield the step properties and the refinement mapping that one of these steps violates."""
        system, spec = self._system, self._system.spec
        successors = [after for _, _, after in steps]
        for tree in system.trees("every_step"):
            if not all(system.check_step(tree, state, after)[0] for after in successors):
                yield tree
        if spec is not None and successors:
            start = system.abstract_state(state)
            allowed = [start, *(after for _, _, after in iter_steps(spec, start, spec.trees(*STEPS)))]
            for abstract in map(system.abstract_state, successors):
                if not any(is_same_state(abstract, other) for other in allowed):
                    yield from system.trees("refines")[:1]

    def _summarize(self, state: State, steps: list[EngineStep]) -> dict[Hashable, int]:
        """Return the outcomes of the steps from a state, each with the tree of a step that has it.

        An outcome is the successor's view. Fairness and formulas also depend on which step is taken, and on
        whether it stutters; if they are checked, both are part of the outcome.
        """
        outcomes: dict[Hashable, int] = {}
        for tree, _, after in steps:
            is_fair = self._needs_fairness and self._system.instances[tree].fairness != UNFAIR
            step = (tree, is_same_state(state, after)) if is_fair or self._has_formulas else None
            outcomes[self._quotient.view_of(after), step] = tree
        return outcomes

    def _describe(self, first: State, second: State, difference: str) -> Doubt:
        changes = list(diff_variables(self._system, first, second))[:_MAX_LISTED_VARIABLES]
        values = ", ".join(f"{change.variable} is {change.before} or {change.after}" for change in changes)
        reason = f"{self._quotient.name} merges states in which {difference}"
        return Doubt(f"{reason} ({values})" if values else reason, "add what distinguishes them to the view")
