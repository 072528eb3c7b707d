"""No command overwrites one of its inputs, under any name of the file."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from pathlib import Path

import pytest

from support.command import dscheck, popen

MODEL = """\
from dscheck import Model, action, always, var
from beside import LIMIT


class Mine(Model):
    x: int = var(0)

    @action
    def go(self) -> None:
        self.x = 1

    @always
    def small(self) -> bool:
        return self.x < LIMIT
"""
SPECIFICATION = """\
from dscheck.specifications.register import Register


class Mine(Register): ...
"""
RUN = '{"process": 0, "f": "write", "argument": 1, "call": 0, "return": 1}\n'


@pytest.fixture
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder with a model, what it imports, a saved result, a specification and a history."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").write_text(MODEL, "utf-8")
    (tmp_path / "beside.py").write_text("LIMIT = 1\n", "utf-8")
    (tmp_path / "spec.py").write_text(SPECIFICATION, "utf-8")
    (tmp_path / "run.jsonl").write_text(RUN, "utf-8")
    (tmp_path / "folder").mkdir()
    (tmp_path / "folder" / "run.jsonl").write_text(RUN, "utf-8")
    assert dscheck("explore", "./mine.py", "--json", "saved.json").exit_code == 1
    return tmp_path


def read_contents(folder: Path) -> dict[Path, bytes]:
    """Return the content of every file except Python's bytecode caches."""
    files = (path for path in folder.rglob("*") if path.is_file() and path.suffix != ".pyc")
    return {path: path.read_bytes() for path in files}


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    "command",
    [
        "explore ./mine.py --json mine.py",
        "explore ./mine.py --json new.json --svg beside.py",
        "explore two_phase_commit --json mine.py",
        "prove ./mine.py --json mine.py",
        "graph ./mine.py --svg mine.py",
        "replay saved.json --html mine.py",
        "replay saved.json --html saved.json",
        "verify run.jsonl --model ./spec.py --json spec.py",
        "verify run.jsonl --json ./folder/../run.jsonl",
        "verify folder --html folder/run.jsonl",
        "verify folder --html folder/page.html",
        "stats run.jsonl --html run.jsonl",
        "convert run.jsonl run.jsonl",
        "convert folder folder/run.jsonl",
        "new mine.py",
        "explore ./mine.py --json same --html same",
        "explore ./mine.py --json same --html ./folder/../same",
        "explore ./mine.py --json - --html -",
    ],
)
def test_overwriting_an_input_is_refused_before_anything_runs(here: Path, command: str) -> None:
    before = read_contents(here)
    refused = dscheck(*command.split())
    assert refused.exit_code == 2, refused.output
    assert read_contents(here) == before


@pytest.mark.slow
@pytest.mark.parametrize("link", [os.symlink, os.link])
@pytest.mark.parametrize(
    ("file", "command"),
    [
        ("mine.py", "explore ./mine.py"),
        ("run.jsonl", "stats run.jsonl"),
        ("spec.py", "verify run.jsonl --model ./spec.py:Mine"),
    ],
)
def test_link_to_an_input_is_refused(
    here: Path, link: Callable[[str, str], None], file: str, command: str
) -> None:
    link(file, "alias")
    refused = dscheck(*command.split(), "--json", "alias")
    assert refused.exit_code == 2
    assert "alias is an input" in refused.output


@pytest.mark.slow
def test_redirected_stdin_counts_as_an_input(here: Path) -> None:
    with (here / "run.jsonl").open() as run:
        process = popen("stats", "-", "--json", here / "run.jsonl", stdin=run.fileno())
        process.communicate(timeout=60)
    assert process.returncode == 2
    assert (here / "run.jsonl").read_text("utf-8") == RUN


@pytest.mark.slow
def test_report_goes_to_stderr_when_json_goes_to_dev_stdout(here: Path) -> None:
    with (here / "result.json").open("w") as result:
        process = popen("explore", "./mine.py", "--json", "/dev/stdout", stdout=result.fileno())
        _, error = process.communicate(timeout=60)
    assert error.startswith("Mine violates small")
    assert json.loads((here / "result.json").read_text("utf-8"))["exit_code"] == 1


@pytest.mark.skipif(os.geteuid() != 0, reason="only root could replace a device")
def test_a_device_is_not_replaced_by_a_history(here: Path) -> None:
    assert dscheck("convert", "run.jsonl", "/dev/null", "--to", "csv").exit_code == 0
    assert not Path("/dev/null").is_file()


@pytest.mark.slow
def test_a_converted_history_keeps_links_and_goes_to_standard_output(here: Path) -> None:
    (here / "link.jsonl").symlink_to("real.jsonl")
    assert dscheck("convert", "run.jsonl", "link.jsonl").exit_code == 0
    assert (here / "link.jsonl").is_symlink()
    result = dscheck("convert", "run.jsonl", "-", "--to", "csv")
    assert result.stdout.startswith("process,")
    assert "1 operation" in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize("name", ["nowhere/x.json", "folder", f"{'x' * 300}.json", "loop"])
def test_unwritable_output_is_refused_before_the_search(here: Path, name: str) -> None:
    os.symlink("loop", "loop")
    refused = dscheck("explore", "raft", "--json", name)
    assert refused.exit_code == 2
    assert not [path for path in here.iterdir() if path.name.startswith(".")], "a temporary file was left"
