"""With `functions` and `outcomes`, a file of events gives the verdict of the one with standard names."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.reading import read

Event = tuple[str, Any, Any, Any]
"""The type, function, value and error."""


def to_edn(value: Any) -> str:
    if isinstance(value, list):
        return f"[{' '.join(map(to_edn, value))}]"
    return "nil" if value is None else f":{value}" if isinstance(value, str) else str(value)


def write_events(folder: Path, suffix: str, events: list[Event]) -> Path:
    lines = []
    for index, (kind, function, value, error) in enumerate(events):
        fields = {"process": index // 2, "type": kind, "f": function, "value": value}
        fields |= {} if error is None else {"error": error}
        if suffix == "txt":
            lines.append("\t".join(map(to_edn, fields.values())))
        elif suffix == "edn":
            lines.append(f"{{{', '.join(f':{name} {to_edn(item)}' for name, item in fields.items())}}}")
        else:
            lines.append(json.dumps(fields | {"index": index}))
    path = folder / f"history.{suffix}"
    path.write_text("\n".join(lines) + "\n")
    return path


def call(function: Any, argument: Any, result: Any, kind: Any = "ok", error: Any = None) -> list[Event]:
    return [("invoke", function, argument, None), (kind, function, result, error)]


@pytest.mark.sampled(14)
@pytest.mark.parametrize(
    ("suffix", "on_disk"), [("edn", False), ("edn", True), ("json", False), ("txt", False)]
)
@pytest.mark.parametrize(("seen", "verdict"), [(1, Verdict.HOLDS), (2, Verdict.VIOLATED)])
def test_renamed_functions_have_keyed_pairs(
    tmp_path: Path, suffix: str, on_disk: bool, seen: int, verdict: Verdict
) -> None:
    events = [
        *call("Save", [7, 1], [7, 1]),
        *call("save", [8, 2], [8, 2]),
        *call("look", [7, None], [7, seen]),
    ]
    path = write_events(tmp_path, suffix, events)
    result = verify(path, functions="save=write,look=read", disk=tmp_path if on_disk else None)
    assert result.verdict is verdict
    assert "look=read" in str(result)


@pytest.mark.parametrize("suffix", ["edn", "json", "txt"])
def test_transactions_and_their_steps_are_renamed(tmp_path: Path, suffix: str) -> None:
    events = call("batch", [["save", 1, 2], ["look", 1, None]], [["save", 1, 2], ["look", 1, 2]])
    history = read(write_events(tmp_path, suffix, events), functions="batch=txn,save=write,look=read")
    assert history.operation(0).micro == (("w", 1, 2), ("r", 1, 2))


def test_numbers_name_functions_and_types_only_if_declared(tmp_path: Path) -> None:
    path = write_events(tmp_path, "json", call(1, 5, 5, 503))
    operation = read(path, "jepsen-json", functions="1=write", outcomes="503=unknown").operation(0)
    assert (operation.function, operation.outcome) == ("write", "info")
    with pytest.raises(HistoryError, match="f must be a word, not 1"):
        read(path, "jepsen-json", outcomes="503=unknown")
    with pytest.raises(HistoryError, match="type must be a word, not 503"):
        read(path, "jepsen-json", functions="1=write")


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("suffix", ["edn", "json", "txt"])
@pytest.mark.parametrize(("kind", "error"), [("odd", None), ("fail", "Odd"), ("info", ["odd", 1])])
def test_outcomes_apply_to_types_and_errors(tmp_path: Path, suffix: str, kind: str, error: Any) -> None:
    start = [*call("write", [7, 1], [7, 1]), *call("read", [7, None], [7, 1])]
    odd_read = call("read", [7, None], [7, None], kind, error)
    odd_write = [*call("write", [7, 2], [7, 2], kind, error), *call("read", [7, None], [7, 2])]
    for events, meaning, verdict in (
        (odd_read, "absent", Verdict.VIOLATED),
        (odd_read, "unknown", Verdict.HOLDS),
        (odd_write, "fail", Verdict.VIOLATED),
        (odd_write, "unknown", Verdict.HOLDS),
        (odd_write, "ok", Verdict.HOLDS),
    ):
        result = verify(write_events(tmp_path, suffix, start + events), outcomes={"odd": meaning})
        assert (result.verdict, f"odd={meaning}" in str(result)) == (verdict, True), meaning


def test_an_absent_delete_found_nothing(tmp_path: Path) -> None:
    events = [*call("get", [7, None], [7, 1]), *call("delete", [7, None], [7, None], "fail", 404)]
    operation = read(write_events(tmp_path, "edn", events), outcomes="404=absent").operation(1)
    assert (operation.key, operation.outcome, operation.result) == (7, "ok", False)
