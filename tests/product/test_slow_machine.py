"""With a clock that runs a thousand times too fast, the commands give the same verdicts and accounts."""

import json
import shutil
from pathlib import Path

import pytest

from history_checker.consistency.test_work_limits import generate_calls, generate_transactions
from support.command import dscheck
from support.fast_clock import speed_up_clock
from support.source_tree import ROOT

pytestmark = pytest.mark.slow

COMMANDS = [
    "explore two_phase_commit --strict",
    "explore two_phase_commit --symmetry auto",
    "explore two_phase_commit --engine symbolic",
    "explore two_phase_commit --walks 50 --workers 1",
    "explore peterson",
    "explore ./lamp.py:Overheats",
    "prove ./lamp.py:Lamp",
    "prove lease_lock --search 1",
    "mutate ./lamp.py:Lamp --workers 1",
    "follow ./lamp.py:Lamp lamp.jsonl",
    "verify register.jsonl",
    "verify calls.jsonl",
    "verify transactions.jsonl",
    "verify mixed.jsonl --consistency serializable",
]
COMPARED_FIELDS = {"verdict", "status", "account", "notices", "stop", "transitions", "cti"}


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(ROOT / "tests/compatibility/inputs", tmp_path / "inputs"))
    append = {"process": 0, "txn": [["append", "list", 1]], "call": 100, "return": 101}
    histories = {
        "calls": generate_calls(100),
        "transactions": generate_transactions(16),
        "mixed": [*generate_transactions(12), append],
    }
    for name, rows in histories.items():
        Path(f"{name}.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))


def collect_fields(command):
    """Run a command, and return the compared fields at all depths of its JSON."""
    fields = []

    def collect(entry):
        fields.extend((name, value) for name, value in entry.items() if name in COMPARED_FIELDS)
        return entry

    result = dscheck(*command.split(), "--json", "-")
    assert result.exit_code in (0, 1, 3), result.output
    json.loads(result.stdout, object_hook=collect)
    assert "verdict" in dict(fields)
    return fields


@pytest.mark.parametrize("command", COMMANDS)
def test_the_result_does_not_depend_on_the_clock(command):
    expected = collect_fields(command)
    with speed_up_clock():
        assert collect_fields(command) == expected
