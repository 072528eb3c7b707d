"""Stored files have a format version that is checked, and a damaged one is named in the error."""

from __future__ import annotations

import json
from contextlib import contextmanager
from copy import deepcopy
from pathlib import Path
from unittest.mock import patch

import pytest

from dscheck import DscheckError, explore, replay
from dscheck.checker.search.checkpoint import CheckpointError
from dscheck.cli.loading import load, mutant_of
from dscheck.common import stored as stored_formats
from dscheck.common.version import version
from dscheck.sweep.runner import LocalRunner
from support.command import dscheck
from support.source_tree import ROOT

DAMAGE = {
    "empty": lambda data: b"",
    "cut": lambda data: data[: len(data) // 2],
    "not-utf-8": lambda data: data.replace(b'": "', b'": "\xff'),
    "list": lambda data: b"[]",
    "null": lambda data: b"null",
    "no-fields": lambda data: b"{}",
    "too-deep-to-parse": lambda data: b"[" * 200_000,
    "too-deep-to-print": lambda data: b'{"x": ' + b"[" * 500 + b"]" * 500 + b"," + data[1:],
}
WRONG = mutant_of(load("two_phase_commit"), "CommitsOnMajority")


@pytest.fixture(scope="module")
def result():
    return json.dumps(explore(WRONG()).to_json())


def as_searched(result):
    return {**json.loads(result), "inputs": {"files": {}, "environment": {}}}


@pytest.fixture(params=["search.json", "command.json", "replay", "sweep"])
def stored(request, result, tmp_path):
    """A stored JSON file, and the command that reads it."""
    if request.param == "replay":
        (tmp_path / "result.json").write_text(result)
        return tmp_path / "result.json", ("replay", tmp_path / "result.json")
    if request.param == "sweep":
        command = ("sweep", "two_phase_commit", "--into", tmp_path)
        with patch.object(LocalRunner, "run", return_value=as_searched(result)):
            dscheck(*command)
        return next(tmp_path.glob("*.json")), command
    dscheck("explore", "two_phase_commit", "--states", 5, "--checkpoint", tmp_path)
    return tmp_path / request.param, ("resume", tmp_path)


def update(file: Path, **fields) -> None:
    """Set fields of a JSON file; None removes one."""
    data = json.loads(file.read_bytes()) | fields
    file.write_text(json.dumps({name: value for name, value in data.items() if fields.get(name, 1)}))


@pytest.mark.slow
def test_a_damaged_file_is_named_and_left_alone(stored):
    file, command = stored
    intact = file.read_bytes()
    for name, damage in DAMAGE.items():
        file.write_bytes(damage(intact))
        done = dscheck(*command)
        assert (done.exit_code, f"{file} is damaged" in done.output) == (4, True), (name, done.output)
        assert file.read_bytes() == damage(intact)


@pytest.mark.slow
def test_a_newer_version_is_refused(stored):
    file, command = stored
    name, number = json.loads(file.read_bytes())["schema"].split("/")
    file.write_text(json.dumps({"schema": f"{name}/7"}))
    done = dscheck(*command)
    assert done.exit_code == 4
    assert f"{file} has version 7 of" in done.output
    assert f"up to version {number}: upgrade dscheck" in done.output


@pytest.mark.slow
def test_a_file_without_a_version_has_the_first(stored):
    file, command = stored
    expected = dscheck(*command).exit_code
    update(file, schema=None, journal=None)
    assert dscheck(*command).exit_code == expected != 4


@pytest.mark.slow
def test_a_newer_journal_is_not_opened(tmp_path):
    explore("two_phase_commit", states=5, checkpoint=tmp_path)
    update(tmp_path / "search.json", journal="dscheck.journal/2")
    (tmp_path / "journal").write_bytes(b"another layout")
    with pytest.raises(CheckpointError, match=r"journal has version 2 .* up to version 1: upgrade"):
        explore("two_phase_commit", checkpoint=tmp_path)
    assert (tmp_path / "journal").read_bytes() == b"another layout"


def test_a_newer_history_is_refused(tmp_path):
    (tmp_path / "new.jsonl").write_text('{"dscheck": 2, "datatype": "register"}\n')
    done = dscheck("verify", tmp_path / "new.jsonl")
    assert done.exit_code == 4
    assert "new.jsonl, line 1: version 2 of the history format" in done.output
    assert "up to version 1: upgrade dscheck" in done.output


def test_replay_in_python_checks_the_version(result):
    with pytest.raises(DscheckError, match="version 3 of the result format"):
        replay(json.loads(result) | {"schema": "dscheck.result/3"}, WRONG())


@pytest.mark.parametrize("schema", ["dscheck.result/1", "dscheck.proof/1", "dscheck.result/2x", 2, []])
def test_other_schemas_are_refused(schema):
    with pytest.raises(DscheckError, match="x.json is not a saved result"):  # noqa: RUF043
        stored_formats.RESULT.check(schema, "x.json")


@contextmanager
def installed_as(number):
    with patch("dscheck.common.version._VERSION", number):
        assert version() == number
        yield


@pytest.mark.slow
def test_a_checkpoint_outlives_the_package_version(tmp_path):
    with installed_as("0.0.1"):
        explore("two_phase_commit", states=5, checkpoint=tmp_path)
    assert explore("two_phase_commit", checkpoint=tmp_path).states == explore("two_phase_commit").states


def test_a_sweep_searches_again_in_another_version(result, tmp_path):
    """That version may pass by other rules."""
    with patch.object(LocalRunner, "run", return_value=as_searched(result)) as run:
        for number in ("0.0.1", "9.0.0"):
            with installed_as(number):
                assert dscheck("sweep", "two_phase_commit", "--into", tmp_path).exit_code == 1
    assert run.call_count == 2


def paths(data, path=()):
    """The path to every value; of a list, only to its first item."""
    yield path
    if isinstance(data, dict | list):
        for key in data if isinstance(data, dict) else range(len(data[:1])):
            yield from paths(data[key], (*path, key))


@pytest.mark.exhaustive
def test_no_wrong_field_crashes_a_replay(result, tmp_path):
    intact, file = json.loads(result), tmp_path / "result.json"
    used = [path for path in paths(intact) if path and path[0] in ("model", "finding", "trace", "request")]
    assert len(used) > 50
    for path in used:
        for value in (None, -1, 10**30, "x", [], [-1], [10**30], [["x"]], {"x": 1}):
            inner = data = deepcopy(intact)
            for key in path[:-1]:
                inner = inner[key]
            inner[path[-1]] = value
            file.write_text(json.dumps(data))
            done = dscheck("replay", file)
            assert done.exit_code in (1, 2, 3, 4), (path, value, done.output)


def test_the_documentation_lists_every_format():
    page = (ROOT / "docs" / "reference" / "compatibility.md").read_text("utf-8")
    formats = [one for one in vars(stored_formats).values() if isinstance(one, stored_formats.Format)]
    assert {one.name for one in formats if f"`{one.schema}`" not in page} == {"history"}


def test_a_newer_result_is_not_overwritten(tmp_path):
    (file := tmp_path / "result.json").write_text('{"schema": "dscheck.result/3"}')
    assert dscheck("explore", "peterson", "--json", file).exit_code == 2
    assert file.read_text() == '{"schema": "dscheck.result/3"}'


def test_a_search_that_could_not_be_resumed_is_not_begun(tmp_path):
    (tmp_path / "command.json").write_text('{"name": "mine"}')
    assert dscheck("explore", "peterson", "--checkpoint", tmp_path).exit_code == 4
    assert [file.name for file in tmp_path.iterdir()] == ["command.json"]
