"""`dscheck verify`: options, output, exit codes."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from dscheck import verify
from dscheck.cli.output import console
from dscheck.consistency.levels import resolve
from support.command import dscheck

STALE = """\
{"type": "invoke", "process": "ann", "f": "write", "key": "cart", "argument": 1, "time": 1000}
{"type": "ok", "process": "ann", "time": 5000}
{"type": "invoke", "process": "bob", "f": "write", "key": "cart", "argument": 2, "time": 6000}
{"type": "invoke", "process": "ann", "f": "read", "key": "cart", "time": 7000}
{"type": "ok", "process": "ann", "result": 2, "time": 9000}
{"type": "invoke", "process": "eve", "f": "read", "key": "cart", "time": 10000}
{"type": "ok", "process": "eve", "result": 1, "time": 12000}
{"type": "ok", "process": "bob", "time": 15000}
"""

SKEW = """\
{"process": "a", "f": "txn", "txn": [["r", "x", []], ["append", "y", 1]], "call": 10, "return": 50}
{"process": "b", "f": "txn", "txn": [["r", "y", []], ["append", "x", 2]], "call": 20, "return": 60}
{"process": "c", "f": "txn", "txn": [["r", "x", [2]], ["r", "y", [1]]], "call": 70, "return": 90}
"""


@pytest.fixture
def stale(tmp_path: Path) -> Path:
    file = tmp_path / "stale.jsonl"
    file.write_text(STALE, "utf-8")
    return file


@pytest.fixture
def skew(tmp_path: Path) -> Path:
    file = tmp_path / "skew.jsonl"
    file.write_text(SKEW, "utf-8")
    return file


@pytest.mark.slow
def test_violation_is_reported_with_its_operations(stale: Path) -> None:
    result = dscheck("verify", stale)
    assert result.exit_code == 1
    assert result.output.startswith("stale.jsonl is not linearizable\n")
    assert "line 6       eve          read on key cart returned 1" in result.output


def test_satisfied_level_exits_with_0(stale: Path) -> None:
    result = dscheck("verify", stale, "--consistency", "read-your-writes")
    assert result.exit_code == 0
    assert "stale.jsonl is read-your-writes" in result.output


@pytest.mark.slow
def test_checks_all_levels_unless_some_are_requested(skew: Path) -> None:
    all_levels = dscheck("verify", skew)
    assert all_levels.exit_code == 1
    assert "G2-item (write skew)" in all_levels.output
    assert all_levels.output.endswith("or --verbose to see which levels hold\n")
    assert "real time (strong-snapshot-isolation)\n" in dscheck("verify", skew, "--verbose").output
    assert dscheck("verify", skew, "--consistency", "si").exit_code == 0
    assert dscheck("verify", skew, "--consistency", "serializable").exit_code == 1
    assert dscheck("verify", skew, "--consistency", "si", "--consistency", "ser").exit_code == 1


def test_page_and_json_are_written(skew: Path, tmp_path: Path) -> None:
    page, data = tmp_path / "page.html", tmp_path / "data.json"
    assert dscheck("verify", skew, "--html", page, "--json", data).exit_code == 1
    assert page.read_text("utf-8").startswith("<!doctype html>")
    written = json.loads(data.read_text("utf-8"))
    assert written["verdict"] == "violated"
    edges = [
        edge
        for level in written["judgements"]
        for anomaly in level["anomalies"]
        for edge in anomaly["witness"]["edges"]
    ]
    assert {edge["kind"] for edge in edges} >= {"rw"}
    assert all(edge["sentence"] for edge in edges)


def test_accepts_a_user_specification(tmp_path: Path, stale: Path) -> None:
    """In this specification, a read may return any value that was ever written."""
    (tmp_path / "sloppy.py").write_text(
        "from dscheck.specifications.specification import REFUSED, UNKNOWN, Specification\n"
        "class Sloppy(Specification):\n"
        "    name = 'sloppy'\n"
        "    functions = ('read', 'write')\n"
        "    def initial(self):\n"
        "        return frozenset({None})\n"
        "    def step(self, state, call):\n"
        "        if call.function == 'write':\n"
        "            return state | {call.argument}\n"
        "        return state if call.result is UNKNOWN or call.result in state else REFUSED\n",
        "utf-8",
    )
    result = dscheck("verify", stale, "--model", f"{tmp_path / 'sloppy.py'}:Sloppy")
    assert result.exit_code == 0, result.output
    assert "sloppy" in result.output


@pytest.mark.parametrize(
    ("arguments", "message", "code"),
    [
        (["--consistency", "serialisable"], "Did you mean serializable?", 2),
        (["--consistency", "serializable"], "applies only to transactions", 4),
        (["--model", "cas-registre"], "cas-register", 2),
        (["--model", "list-append"], "no transactions, but list-append is transactional", 4),
        (["--format", "dbcop"], "stale.jsonl", 4),
        (["--columns", "process=a"], "there is no column 'a'; the columns are type, process", 2),
        (["--columns", "process=a,process=b"], "one column for each role", 2),
    ],
)
def test_invalid_options_are_rejected(stale: Path, arguments: list[str], message: str, code: int) -> None:
    result = dscheck("verify", stale, *arguments)
    assert result.exit_code == code
    assert message in result.output


def test_bad_input_names_file_and_line(tmp_path: Path) -> None:
    file = tmp_path / "broken.jsonl"
    file.write_text(STALE + '{"type": "ok", "process": "zoe"}\n', "utf-8")
    result = dscheck("verify", file)
    assert result.exit_code == 4
    assert "broken.jsonl, line 9" in result.output
    assert dscheck("verify", tmp_path / "nowhere.jsonl").exit_code in (2, 4)
    empty = tmp_path / "empty.jsonl"
    empty.write_text("", "utf-8")
    assert dscheck("verify", empty).exit_code == 4


@pytest.mark.slow
def test_order_and_truncated_options_accept_damaged_input(tmp_path: Path) -> None:
    file = tmp_path / "merged.jsonl"
    file.write_text(
        '{"type": "invoke", "process": 0, "f": "write", "argument": 1, "time": 10}\n'
        '{"type": "ok", "process": 0, "time": 20}\n'
        '{"type": "invoke", "process": 1, "f": "read", "time": 5}\n'
        '{"type": "ok", "process": 1, "result": 1, "time": 30}\n',
        "utf-8",
    )
    refused = dscheck("verify", file)
    assert refused.exit_code == 4
    assert "if the times are right, read with --order time" in refused.output
    assert dscheck("verify", file, "--order", "time").exit_code == 0
    file.write_text(STALE[:-30], "utf-8")
    refused = dscheck("verify", file)
    assert refused.exit_code == 4
    assert "remove that line, or read the file with --truncated" in refused.output
    assert dscheck("verify", file, "--truncated").exit_code == 1


@pytest.mark.slow
def test_time_limit_never_gives_holds(tmp_path: Path) -> None:
    """Many concurrent clients and few distinct values make this queue history hard to check."""
    lines = [
        json.dumps({"process": p, "f": "enqueue", "argument": p % 2, "call": p, "return": 10_000 + p})
        for p in range(60)
    ]
    lines += [
        json.dumps(
            {"process": 100 + p, "f": "dequeue", "result": p % 2, "call": 50 + p, "return": 20_000 + p}
        )
        for p in range(60)
    ]
    lines.append(json.dumps({"process": 500, "f": "dequeue", "result": 7, "call": 30_000, "return": 30_001}))
    file = tmp_path / "hard.jsonl"
    file.write_text("\n".join(lines) + "\n", "utf-8")
    result = dscheck("verify", file, "--time", "1s")
    assert result.exit_code in (1, 3), "never holds: 7 was not enqueued"


def test_lines_end_between_words_in_a_narrow_terminal(
    skew: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    lines = list(verify(skew).lines(verbose=True))
    console.show(lines)
    unwrapped = capsys.readouterr().out
    monkeypatch.setattr(console, "_get_width", lambda stream: 60)
    console.show(lines)
    narrow = capsys.readouterr().out
    assert max(map(len, unwrapped.split("\n"))) > 100
    assert max(map(len, narrow.split("\n"))) <= 60
    assert narrow.split() == unwrapped.split()


def save_run(folder: Path, description: str) -> Path:
    (folder / "history.jsonl").write_text(SKEW, "utf-8")
    (folder / "run.json").write_text(description, "utf-8")
    return folder


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("run", "name"),
    [
        ({"system": "PostgreSQL 15.18", "level": "repeatable-read"}, "postgres:repeatable-read"),
        ({"system": "MariaDB 10.11", "level": "repeatable-read"}, "mysql:repeatable-read"),
        ({"system": "mine", "level": "read-committed", "consistency": None}, "read-committed"),
        (
            {"system": "mine", "level": "serializable", "consistency": "snapshot-isolation"},
            "snapshot-isolation",
        ),
    ],
)
def test_the_check_of_a_folder_is_at_the_level_of_its_run(
    run: dict[str, str], name: str, tmp_path: Path
) -> None:
    folder = save_run(tmp_path, json.dumps({"schema": "dscheck.run/1", **run}))
    recorded = dscheck("verify", folder)
    assert recorded.exit_code == 0
    assert f"is {resolve(name)[0]}" in recorded.output.splitlines()[0]
    assert dscheck("verify", folder, "--consistency", "strict-serializable").exit_code == 1


def test_the_levels_that_a_run_requested_replace_that_of_its_system(tmp_path: Path) -> None:
    run = {"system": "mine", "level": "read-committed", "requested_levels": ["serializable"]}
    assert (
        dscheck("verify", save_run(tmp_path, json.dumps({"schema": "dscheck.run/1", **run}))).exit_code == 1
    )


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    "description",
    [
        "{",
        '{"level": 3}',
        '{"schema": "dscheck.run/1", "system": "Redis 7.0", "level": "primary"}',
        '{"schema": "dscheck.run/1", "system": "mine", "level": "strict-serializable"}',
    ],
)
def test_the_strongest_level_is_checked_if_that_of_the_run_is_unknown(
    description: str, tmp_path: Path
) -> None:
    result = dscheck("verify", save_run(tmp_path, description))
    assert result.exit_code == 1
