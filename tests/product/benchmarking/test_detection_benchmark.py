"""The twins of the detection benchmark are what their labels say, and dscheck is right on a sample."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest

from dscheck import Verdict, read, verify
from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.detection.command_line import CommandLine, Reply
    from benchmarks.detection.outcomes import Outcome, Trial, classify
    from benchmarks.detection.verify import section
    from benchmarks.detection.verify.shapes import SHAPES
    from benchmarks.detection.verify.simulation import MILLISECOND, Call, Twins, generate_twins
    from benchmarks.detection.verify.workloads import WORKLOADS

BUGS = [(name, bug) for name, store in WORKLOADS.items() if store.is_mapped for bug in store.bugs]


def verify_natively(calls: list[Call], path: Path, model: str | None) -> Verdict:
    """Check the calls in dscheck's own format, with the coarsest times that a shape writes."""
    lines = []
    for call in calls:
        end = call.end // MILLISECOND
        line = {"process": call.client, "f": call.function, "type": call.outcome.replace("unknown", "info")}
        line |= {"call": end - (call.end - call.start) // MILLISECOND, "return": end}
        if call.function == "txn":
            line["txn"] = call.result or call.argument
        else:
            fields = {"key": call.key, "argument": call.argument, "result": call.result}
            line |= {name: value for name, value in fields.items() if value is not None}
        lines.append(json.dumps(line) + "\n")
    path.write_text("".join(lines))
    return verify(read(path), model=model).verdict


def generate(workload: str, bug: str, size: int) -> Twins:
    return generate_twins(WORKLOADS[workload], bug, size, Random(f"{workload} {bug} {size}"))


@pytest.mark.slow
@pytest.mark.sampled(ci=28)
@pytest.mark.parametrize(("workload", "bug"), BUGS)
def test_twins_have_their_verdicts_in_the_own_format(workload: str, bug: str, tmp_path: Path) -> None:
    model = WORKLOADS[workload].model
    for size in section.SIZES:
        twins = generate(workload, bug, size)
        assert verify_natively(twins.correct, tmp_path / "correct.jsonl", model) is Verdict.HOLDS, size
        assert verify_natively(twins.buggy, tmp_path / "buggy.jsonl", model) is Verdict.VIOLATED, size


@pytest.mark.parametrize("bug", WORKLOADS["versions"].bugs)
def test_only_the_buggy_twin_has_a_later_write_without_a_higher_version(bug: str) -> None:
    def is_wrong(calls: list[Call]) -> bool:
        writes = [call for call in calls if call.function == "put" and call.outcome == "ok"]
        return any(a.end < b.start and a.version >= b.version for a in writes for b in writes)

    assert list(map(is_wrong, generate("versions", bug, 120))) == [False, True]


def test_only_the_buggy_twin_reads_an_expired_value() -> None:
    def is_wrong(calls: list[Call]) -> bool:
        deadlines = {call.argument: call.end + call.ttl * MILLISECOND for call in calls if call.ttl}
        return any(call.start > deadlines[call.result] for call in calls if call.result is not None)

    assert list(map(is_wrong, generate("expiry", "read_after_expiry", 120))) == [False, True]


def test_each_shape_has_a_mapping_of_at_most_15_lines() -> None:
    assert len(SHAPES) >= 40
    assert {workload for shape in SHAPES.values() for workload in shape.workloads} == set(WORKLOADS)
    mappings = {shape.mapping for shape in SHAPES.values()}
    assert mappings == set((ROOT / "benchmarks/detection/verify/mappings").glob("*.py"))
    for path in mappings:
        assert sum(bool(line.strip()) for line in path.read_text().splitlines()) <= 15, path


@pytest.mark.slow
@pytest.mark.sampled(ci=15)
@pytest.mark.parametrize("name", SHAPES)
def test_an_export_is_repeatable_and_shows_the_bug(name: str, tmp_path: Path) -> None:
    def export() -> list[bytes]:
        return [
            case.path.read_bytes() for case in section.write_cases(SHAPES[name], tmp_path, 0, quick=False)
        ]

    files = export()
    assert len(set(files)) == len(files)
    assert files == export()


@pytest.mark.parametrize(
    ("code", "correct", "buggy"),
    [
        (0, Outcome.HOLDS, Outcome.MISSED),
        (1, Outcome.FALSE_ALARM, Outcome.FOUND),
        (3, Outcome.NO_VERDICT, Outcome.NO_VERDICT),
        (4, Outcome.NO_VERDICT, Outcome.NO_VERDICT),
        (70, Outcome.CRASH, Outcome.CRASH),
    ],
)
def test_exit_codes_are_classified(code: int, correct: Outcome, buggy: Outcome) -> None:
    assert (classify(code, buggy=False), classify(code, buggy=True)) == (correct, buggy)


@pytest.mark.parametrize(
    ("no_option", "draft", "is_right"), [(1, 3, True), (4, 1, True), (0, 1, False), (3, 3, False)]
)
def test_a_draft_counts_only_where_there_was_no_verdict(no_option: int, draft: int, is_right: bool) -> None:
    codes = {section.NO_OPTION: no_option, section.DRAFT: draft}
    trials = {way: Trial(True, Reply((), code, "")) for way, code in codes.items()}
    assert section.is_right_unaided(trials) is is_right


@pytest.fixture(scope="module")
def command_line() -> Iterator[CommandLine]:
    with CommandLine() as dscheck:
        yield dscheck


@pytest.mark.slow
@pytest.mark.sampled(ci=23)
@pytest.mark.parametrize("name", SHAPES)
def test_no_verdict_is_wrong_and_the_mapping_is_right(
    name: str, command_line: CommandLine, tmp_path: Path
) -> None:
    for case in section.write_cases(SHAPES[name], tmp_path, 0, quick=True):
        trials = section.run_case(case, command_line, mappings=True)
        for trial in trials.values():
            assert not trial.outcome.is_wrong, trial.describe()
        if case.is_mapped:
            assert trials[section.MAPPING].outcome.is_right, trials[section.MAPPING].describe()


def run_benchmark(*arguments: str | Path) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "benchmarks.detection", *arguments]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.mark.slow
def test_the_command_prints_its_tables_and_keeps_the_files(tmp_path: Path) -> None:
    run = run_benchmark("verify", "--only", "dock*", "--quick", "--keep", tmp_path)
    assert run.returncode == 0, run.stderr
    assert "| run | twins | found | missed | holds | false alarm | no verdict | crash |" in run.stdout
    assert "| mapping | 2 |" in run.stdout
    assert len(list(tmp_path.glob("verify/docker-*.log"))) == 2


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--only", "dokcer"], "nothing matches 'dokcer'"),
        (["--list", "all"], "add --keep DIR"),
        (["--python", "./no-python"], "cannot start ./no-python"),
    ],
)
def test_a_wrong_option_gets_a_message(arguments: list[str], message: str) -> None:
    run = run_benchmark(*arguments)
    assert run.returncode != 0
    assert message in run.stderr
    assert "Traceback" not in run.stderr
