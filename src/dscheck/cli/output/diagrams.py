"""The writers of `--svg`, `--mermaid`, `--itf` and `--dot`, which render a counterexample or a run to a goal.

Each takes the result of `explore` or `replay`, and returns None if that has no trace.
"""

from typing import TYPE_CHECKING

from dscheck.checker.traces import itf
from dscheck.checker.traces.pictures import dot as graphviz
from dscheck.checker.traces.pictures import mermaid as sequences
from dscheck.checker.traces.pictures.sequence import draw

if TYPE_CHECKING:
    from dscheck.checker.search.result import Result
    from dscheck.checker.traces.replay import Replay
    from dscheck.checker.traces.trace import Trace


def _select_trace(outcome: Result | Replay) -> Trace | None:
    goal_run = getattr(outcome, "goal_run", None)  # a replay has none
    return goal_run.trace if goal_run else outcome.trace


def render_svg(outcome: Result | Replay) -> str | None:
    trace = _select_trace(outcome)
    return None if trace is None else draw(trace, outcome.finding, alone=True)


def render_mermaid(outcome: Result | Replay) -> str | None:
    trace = _select_trace(outcome)
    return None if trace is None else sequences.render_mermaid(trace, outcome.finding)


def render_itf(outcome: Result | Replay) -> str | None:
    params = getattr(outcome, "params", None)  # a replay has none
    if goal_run := getattr(outcome, "goal_run", None):
        return itf.render_itf(goal_run.trace, f"a run to {goal_run.name}", params=params)
    return None if outcome.trace is None else itf.render_itf(outcome.trace, outcome.sentence(), params=params)


def render_dot(outcome: Result | Replay) -> str | None:
    trace = _select_trace(outcome)
    return None if trace is None else graphviz.render_dot(trace, outcome.finding)
