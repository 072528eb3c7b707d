"""Drawing, storing and validating plans and settings."""

from __future__ import annotations

import json
from typing import Any

import pytest

from dscheck.common.stored import StoredFileError
from dscheck.harness.plan import CallStep, FaultStep, Plan
from dscheck.simulation.settings import FAULT_KINDS, Settings


def test_plans_and_settings_survive_json() -> None:
    settings = Settings(faults=FAULT_KINDS, rate=1, key_lifetime=0.25, drawn=("keys",), late_replies=True)
    assert Settings.from_json(json.loads(json.dumps(settings.to_json()))) == settings
    plan = Plan(
        12, (CallStep(0, "n0", 0), FaultStep(1, "drop", 2, ("n0",), amount=60, only="vote")), origin=3
    )
    assert Plan.from_json(json.loads(json.dumps(plan.to_json()))) == plan


def test_a_stored_fault_needs_no_trigger_count() -> None:
    step = FaultStep(0, "kill", 0, ("n0",), "reply")
    stored = step.to_json()
    del stored["trigger_count"]
    assert FaultStep.from_json(stored) == step


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"nodes": 0}, "nodes=0"),
        ({"rate": float("nan")}, "rate=nan"),
        ({"settle": "1s"}, "settings.settle is not an integer"),
        ({"faults": ["kil"]}, "Did you mean"),
        ({"faults": ["drop"], "nodes": 1}, "at least 2 nodes"),
    ],
)
def test_invalid_settings_are_refused(change: dict[str, Any], problem: str) -> None:
    with pytest.raises(StoredFileError, match=problem):
        Settings.from_json(Settings().to_json() | change)


@pytest.mark.parametrize(
    ("step", "problem"),
    [
        ({}, "no field 'time'"),
        ({"time": -1, "node": "n0", "number": 1}, "time is -1"),
        ({"time": 0, "node": "n9", "number": 1}, "no node 'n9'"),
        ({"time": 0, "node": "n0", "number": 0}, "another call"),
        (FaultStep(0, "flood", 0, ("n0",)).to_json(), "no fault 'flood'"),
        (FaultStep(0, "kill", 0, ("n0",)).to_json() | {"nodes": []}, "at least one node"),
        (FaultStep(0, "kill", 0, ("n0",)).to_json() | {"trigger_count": 0}, "trigger_count=0"),
    ],
)
def test_invalid_steps_are_refused(step: dict[str, Any], problem: str) -> None:
    stored = {"seed": 0, "steps": [CallStep(0, "n0", 0).to_json(), step]}
    with pytest.raises(StoredFileError, match=rf"steps\[1\]: .*{problem}"):
        Plan.from_json(stored).validate(Settings())
