"""Slicing is sound: without the irrelevant steps, a trace gives the same violation."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Model, explore, retrace
from dscheck._engine import Search
from dscheck.checker.rules.system import System
from dscheck.checker.search.counterexample import build_counterexample
from dscheck.checker.traces.terminal import format_trace
from dscheck.models.consensus.raft import ForgetsItsVote, VotesTwice
from dscheck.models.registers.abd_register import WriteQuorumOfOne
from dscheck.models.services.lease_lock import IgnoresTokens
from dscheck.models.services.transactional_outbox import NoDeduplication
from model_checker.ladder_models import Stuck
from support.sampling import subsample

pytestmark = pytest.mark.slow

SEEDS = range(12)


WALKS: list[tuple[Model, dict[str, Any]]] = [
    (VotesTwice(), {"walks": 5_000, "length": 40}),
    (ForgetsItsVote(), {"walks": 5_000, "length": 60}),
    (IgnoresTokens(), {"walks": 5_000, "length": 60}),
    (NoDeduplication(), {"walks": 5_000, "length": 40}),
    (WriteQuorumOfOne(), {"walks": 5_000, "length": 60}),
]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("model", "request_"),
    [*subsample(WALKS)],
    ids=lambda value: str(value) if isinstance(value, Model) else "",
)
def test_removing_irrelevant_steps_keeps_the_violation(model: Model, request_: dict[str, Any]) -> None:
    shorter = 0
    for seed in SEEDS:
        system = System(model)  # `explore` would remove the irrelevant steps itself
        report = Search(system.rules, system, system.initial).walks(seed=seed, **request_)
        if report.finding is None:
            continue
        result = build_counterexample(system, report, seconds=None, minimize=False)
        needed = [step for step in result.trace.steps if step.is_needed]
        shorter += len(needed) < len(result.trace.steps)
        replayed = retrace(model, *((s.label, *s.picks) for s in needed), breaks=result.finding.name)
        assert replayed.obstacle is None
        assert replayed.finding is not None
        assert (replayed.finding.name, replayed.finding.arguments) == (
            result.finding.name,
            result.finding.arguments,
        )
    assert shorter >= 1, "some random walk has irrelevant steps"


def test_a_shortest_trace_needs_all_steps_but_not_all_effects() -> None:
    result = explore(ForgetsItsVote())
    assert result.trace is not None
    assert all(step.is_needed for step in result.trace.steps)
    first = result.trace.steps[0]
    assert first.is_irrelevant("s1.voted_for"), "no node requests a vote from s1"
    assert not first.is_irrelevant("s1.term")
    sent = [first.is_irrelevant(str(message)) for message in first.sent]
    assert sent == [False, True], "s2 receives it, s3 does not"
    roles = {line.text.strip(): line.role for line in format_trace(result.trace)}
    assert roles["s1.voted_for: None => s1"] == "note"
    assert roles["s1.role: 'follower' => 'candidate'"] == "change"


def test_a_deadlock_depends_on_everything() -> None:
    result = explore(Stuck())
    assert result.trace is not None
    assert [step.irrelevant for step in result.trace.steps] == [(), ()]
