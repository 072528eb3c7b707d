"""`dscheck explore --engine`: options, output, exit codes."""

from __future__ import annotations

import json
import signal
from pathlib import Path

import pytest

from model_checker import ladder_models
from support.command import dscheck, popen

FILE = Path(ladder_models.__file__)
SYMBOLIC = ("--engine", "symbolic")


@pytest.mark.slow
@pytest.mark.sampled(ci=5)
@pytest.mark.parametrize(
    ("code", "args"),
    [
        (0, ["two_phase_commit", *SYMBOLIC]),
        (0, ["two_phase_commit", *SYMBOLIC, "--layers", "--coverage"]),
        (0, ["two_phase_commit", *SYMBOLIC, "--no-layers"]),
        (0, ["two_phase_commit", "--engine", "auto"]),
        (0, [f"{FILE}:Ladder", *SYMBOLIC, "--depth", "2"]),
        (1, [f"{FILE}:Overshoots", *SYMBOLIC]),
        (1, [f"{FILE}:Unreached", *SYMBOLIC]),
        (1, ["two_phase_commit", "--mutant", "CommitsOnMajority", *SYMBOLIC, "--no-layers"]),
        (1, [f"{FILE}:Stuck", "--engine", "auto"]),
        (0, [f"{FILE}:Stuck", *SYMBOLIC, "--no-deadlock"]),
        (1, [f"{FILE}:NotOneByOne", *SYMBOLIC]),
        (2, ["raft", "--engine", "magic"]),
        (2, ["raft", "--layers"]),
        (2, ["raft", "--no-layers", "--engine", "explicit"]),
        (2, ["raft", *SYMBOLIC, "--walks", "3"]),
        (2, ["raft", "--engine", "auto", "--walks", "3"]),
        (2, ["raft", *SYMBOLIC, "--no-layers", "--depth", "3"]),
        (3, ["raft", *SYMBOLIC, "--states", "100"]),
        (3, ["raft", "--nodes", "5", *SYMBOLIC, "--time", "1"]),
        (4, [f"{FILE}:Raises", *SYMBOLIC]),
    ],
)
def test_exit_codes(code: int, args: list[object]) -> None:
    result = dscheck("explore", *args)
    assert result.exit_code == code, result.output


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("args", "advice"),
    [
        (["--layers"], "--layers needs --engine symbolic; an explicit search is always breadth-first"),
        (
            [*SYMBOLIC, "--walks", "3"],
            "--walks needs the explicit engine; leave out --engine symbolic or --walks",
        ),
        (
            [*SYMBOLIC, "--no-layers", "--depth", "3"],
            "--depth needs a breadth-first search; leave out --no-layers or --depth",
        ),
    ],
)
def test_usage_errors_give_advice(args: list[str], advice: str) -> None:
    assert advice in dscheck("explore", "raft", *args).output


@pytest.mark.slow
def test_a_layered_search_prints_the_same_as_an_explicit_one() -> None:
    explicit, symbolic = (
        dscheck("explore", "two_phase_commit", "--property", "consistent", *more).output.splitlines()
        for more in (["--verbose"], [*SYMBOLIC, "--layers", "--verbose"])
    )
    assert [line for line in symbolic if "  cost  " not in line] == [
        line for line in explicit if "  cost  " not in line
    ]
    [cost] = [line for line in symbolic if "  cost  " in line]
    assert "a diagram of " in cost


@pytest.mark.slow
def test_without_layers_there_is_no_depth() -> None:
    output = dscheck("explore", "two_phase_commit", *SYMBOLIC, "--no-layers").output
    [covered] = [line for line in output.splitlines() if line.startswith("  covered")]
    assert " states" in covered
    assert "deep" not in covered


@pytest.mark.slow
def test_json_names_the_engine(tmp_path: Path) -> None:
    file = tmp_path / "result.json"
    assert dscheck("explore", "two_phase_commit", *SYMBOLIC, "--json", file).exit_code == 0
    data = json.loads(file.read_text("utf-8"))
    assert (data["engine"], data["request"]["engine"], data["race"]) == ("symbolic", "symbolic", "")
    assert data["covered"]["depth"] is None
    assert data["cost"]["nodes"] > 2


@pytest.mark.slow
def test_a_symbolic_counterexample_replays(tmp_path: Path) -> None:
    file = tmp_path / "result.json"
    assert dscheck("explore", f"{FILE}:Overshoots", *SYMBOLIC, "--json", file).exit_code == 1
    replayed = dscheck("replay", file)
    assert "never_above still fails at its end" in replayed.output


@pytest.mark.slow
def test_auto_reports_the_winning_engine() -> None:
    output = dscheck("explore", "two_phase_commit", "--engine", "auto").output
    [engines] = [line for line in output.splitlines() if line.startswith("  engines")]
    assert " was first; " in engines


@pytest.mark.slow
def test_progress_goes_to_standard_error() -> None:
    with popen("explore", "raft", "--nodes", 5, *SYMBOLIC, "--progress") as process:
        line = process.stderr.readline()
        process.kill()
    assert " nodes" in line


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    "options", [[*SYMBOLIC, "--layers"], [*SYMBOLIC, "--no-layers"], ["--engine", "auto"]], ids=" ".join
)
def test_ctrl_c_gives_an_undecided_result(options: list[str]) -> None:
    process = popen("explore", "raft", "--nodes", 5, *options, "--progress")
    assert process.stderr is not None
    process.stderr.readline()
    process.send_signal(signal.SIGINT)
    output, _ = process.communicate(timeout=100)
    assert process.returncode == 3
    assert "Raft is undecided: no violation" in output
    assert "then it was interrupted" in output
