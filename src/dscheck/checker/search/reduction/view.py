"""A search under a @view: the options that support it, and its counterexamples.

If a view hides a counter that grows forever, the graph is finite. But a cycle of that graph need not be a
behaviour of the model: it may jump from a state to another with the same view. So `confirm_path` takes the
steps of a liveness counterexample again, on real states.

If the counter grows in each pass through the cycle, no real state ever repeats. Such a counterexample is
sound only under the assumption that a view must meet: states with the same view agree in all properties, and
their steps lead to the same views. The cycle can then be taken again from where it ends, forever. dscheck
tests that assumption, but cannot prove it, so the result says that the violation is "under its view".
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.views import VIEW, name_views
from dscheck.checker.rules.slot import is_same_state, state_at
from dscheck.checker.traces.liveness import complete_prefix, is_violation
from dscheck.checker.traces.view_replay import ViewReplay
from dscheck.common.errors import DscheckError

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.request import Request

_MAX_UNROLLED_ROUNDS: Final = 4
"""The most rounds of a lasso's cycle that are examined for a real cycle."""


def resolve_engine(model: Model, request: Request, *, has_checkpoint: bool) -> Request:
    """Return the request with the explicit engine, which applies the view. Random walks ignore the view."""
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
    """Replay a counterexample to the property `tree`. Return its path of real states, and its loop.

    Return None if one of the steps is not possible in the real state, or if the real run satisfies the
    property. The returned lasso may end in a state that has only the same view as the start of its cycle.
    """
    replay = ViewReplay(system)
    if (steps := replay.follow(state_at(path, 0), path[1:])) is None:
        return None
    real = [path[0], *steps]
    if loop is None:
        candidates = [complete_prefix(system, tree, real)]
    else:
        # Prefer a lasso that returns to the same real state. If a hidden counter keeps growing, there is
        # none.
        candidates = [*_unroll(replay, real, loop), (real, loop)]
    return next((candidate for candidate in candidates if is_violation(system, tree, *candidate)), None)


def _unroll(replay: ViewReplay, path: list[EngineStep], loop: int) -> Iterator[tuple[list[EngineStep], int]]:
    """Repeat the cycle of a lasso until it ends in a state at which a round began, and yield that lasso.

    Suppose that each round flips a hidden bit. The first round then ends in another real state than it began
    in, but the second returns there, so the real cycle has two rounds. `starts` has the index in `path` at
    which each round began. Nothing is yielded if no state repeats, or if a round cannot be taken again.
    """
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
