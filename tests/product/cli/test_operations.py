"""`dscheck explore` and properties about operations."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from support.command import dscheck

pytestmark = pytest.mark.slow


def test_linearizability_violation_is_reported_and_replayed(tmp_path: Path) -> None:
    file = tmp_path / "result.json"
    result = dscheck("explore", "single_copy_register", "--servers", 2, "--json", file)
    assert result.exit_code == 1
    lines = result.output.splitlines()
    assert lines[0] == "SingleCopyRegister violates atomic: not linearizable, after 5 steps"
    assert "       c1 invokes write('A')" in lines
    first = lines.index("") + 1
    assert lines[first : first + 4] == [
        "     no order of the operations that respects real time explains c1 read() = None:",
        "       c1 write('A') = None, from step 1 to 3",
        "       c1 read() = None, from step 3 to 5",
        "     possible states before step 5: 'A'",
    ]
    assert json.loads(file.read_text())["finding"]["name"] == "atomic"
    again = dscheck("replay", file)
    assert again.exit_code == 1
    assert "\n".join(lines[first : first + 4]) in again.output


def test_consistency_properties_can_be_selected() -> None:
    assert dscheck("explore", "single_copy_register", "--property", "atomic").exit_code == 0
    assert dscheck("explore", "quorum_register", "--mutant", "NoReaderCache").exit_code == 1
    other_property = dscheck("explore", "single_copy_register", "--servers", 2, "--property", "all_done")
    assert other_property.exit_code == 0
    assert "sequential_consistency()" in dscheck("models", "quorum_register").output
