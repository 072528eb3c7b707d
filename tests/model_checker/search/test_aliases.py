"""Former names of `explore`'s options, and of the fields of results and traces, keep working."""

from __future__ import annotations

from dataclasses import replace
from unittest.mock import patch

import pytest

from dscheck import explore, param, prove
from dscheck.checker.search import checkpoint
from dscheck.checker.traces.trace import OperationEvent
from model_checker.ladder_models import Greets, Ladder


@pytest.mark.slow
@pytest.mark.parametrize("model", [Ladder, Ladder()], ids=["class", "instance"])
def test_every_sets_the_checkpoint_interval(model, tmp_path):
    with patch.object(checkpoint, "Checkpoint", wraps=checkpoint.Checkpoint) as created:
        explore(model, checkpoint=tmp_path, every=7)
    assert created.call_args.args[1] == 7


@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", ["every", "checkpoint_interval"])
def test_a_model_parameter_takes_precedence_over_either_name(name):
    model = type("Mine", (Ladder,), {name: param(1), "__annotations__": {name: int}})
    assert explore(model, **{name: 7}).params[name] == 7


@pytest.mark.sampled(14)
@pytest.mark.parametrize(
    ("check", "former", "current"),
    [
        (explore, "ended", "terminal_states"),
        (explore, "unjudged", "unchecked_liveness"),
        (explore, "is_rough", "trace_unminimized"),
        (explore, "unkept", "checkpoint_error"),
        (prove, "gap", "cti"),
        (prove, "reach", "base_case"),
        (prove, "unseen", "unchecked_properties"),
        (prove, "questions", "solver_queries"),
    ],
)
def test_former_fields_can_be_read_and_replaced(check, former, current):
    marker = object()
    outcome = replace(check(Ladder()), **{former: marker})
    assert getattr(outcome, former) is getattr(outcome, current) is marker


@pytest.mark.slow
def test_former_names_of_traces_and_findings():
    result = explore(Greets(climbers=2))
    step = result.trace.steps[-1]
    assert result.shown == (result.finding, result.trace)
    assert list(result.numbers()) == list(result.summary_rows())
    assert list(result.facts()) == list(result.summary_lines())
    assert result.finding.whom == result.finding.arguments_text != ""
    assert step.gone == step.removed != ()
    assert replace(step, beside=("x",)).is_beside(what="x")
    assert OperationEvent("respond", "c1", told="1").told == "1"
