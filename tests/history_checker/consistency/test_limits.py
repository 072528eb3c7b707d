"""Limits are enforced everywhere: in user code, and while reading, waiting and explaining."""

from __future__ import annotations

import gzip
import subprocess
import sys
from pathlib import Path
from threading import Event, Thread
from typing import Any

import pytest

from dscheck.common.limits import LimitReached, enforce_limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.isolation.registers import unordered
from dscheck.consistency.isolation.registers.explanations import LinkExplainer
from dscheck.consistency.verify import verify
from dscheck.histories.building import Builder
from dscheck.histories.history import History
from dscheck.specifications.register import Register
from history_checker.isolation.textbook import overlapping
from support.command import popen


def build_history() -> History:
    """Build a history with a repeated value, so that the search must call the specification."""
    builder = Builder()
    for value in (1, 1, None):
        builder.respond(builder.invoke("a", "write" if value else "read", value), None if value else 1)
    return builder.build()


class Endless(Register):
    """A specification whose `step` never returns."""

    def step(self, state: Any, call: Any) -> Any:
        while call:
            pass


@pytest.mark.slow
def test_interrupts_a_specification_that_never_returns() -> None:
    result = verify(build_history(), model=Endless(), consistency=["linearizable", "coherent"], time=0.1)
    assert {entry.verdict for entry in result.level_results} == {Verdict.UNDECIDED}
    assert "time limit was reached" in result.level_result("linearizable").covered


def loop_forever() -> None:
    while True:
        pass


@pytest.mark.exhaustive
def test_a_limit_interrupts_any_code_and_cleans_up() -> None:
    for _ in range(3):
        with pytest.raises(LimitReached, match="the time limit was reached"), enforce_limits(0.0):
            loop_forever()
    with pytest.raises(LimitReached, match="the memory limit was reached"), enforce_limits(memory=1):
        Event().wait()
    with pytest.raises(LimitReached, match="the memory limit was reached"), enforce_limits(3600.0):
        raise MemoryError
    with enforce_limits(3600.0, 1 << 50) as budget:
        assert budget.exhausted_reason == ""


@pytest.mark.parametrize("error", [LimitReached("time"), KeyboardInterrupt(), MemoryError()])
@pytest.mark.parametrize("level", ["causal", "serializable"])
def test_a_violation_survives_an_abort_during_its_explanation(
    error: BaseException, level: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def explain(*_: object) -> str:
        raise error

    monkeypatch.setattr(LinkExplainer, "explain", explain)
    [result] = unordered.check_levels(overlapping(["x1 y1"], ["x=1 y="]), [level])
    assert result.verdict is Verdict.VIOLATED
    assert result.anomalies[0].witness.operations == (0, 1)
    assert result.interrupted is (type(error) is KeyboardInterrupt)


def test_searches_enforce_limits_outside_the_main_thread() -> None:
    verdicts: list[Verdict] = []
    thread = Thread(target=lambda: verdicts.append(verify(build_history(), time=0.0).verdict))
    thread.start()
    thread.join()
    assert verdicts == [Verdict.UNDECIDED]


PEAK_MEMORY_SCRIPT = """
import sys
from dscheck.cli import main
try:
    main(["verify", *sys.argv[1:]])
finally:
    with open("/proc/self/status") as status:
        print(int(next(line for line in status if line.startswith("VmHWM")).split()[1]) // 1024)
"""
"""Runs the command, then prints its peak memory in megabytes."""


def measure_peak(file: Path, memory: str) -> tuple[str, int]:
    """Verify a file that is undecided under this memory limit; return the headline and the peak megabytes."""
    arguments = [sys.executable, "-c", PEAK_MEMORY_SCRIPT, str(file), "--memory", memory]
    process = subprocess.run(arguments, capture_output=True, text=True, timeout=120, check=False)
    assert process.returncode == 3, process
    first, *_, peak = process.stdout.splitlines()
    return first, int(peak)


@pytest.mark.exhaustive
@pytest.mark.skipif(sys.platform != "linux", reason="the memory of a process is measured on Linux")
def test_enforces_the_memory_limit_during_decompression(tmp_path: Path) -> None:
    with gzip.open(tmp_path / "run.jsonl.gz", "wb", compresslevel=1) as file:
        file.write(b'{"process":0,"f":"write","argument":"')
        for _ in range(20):
            file.write(b"a" * (1 << 24))
        file.write(b'","call":1,"return":2}\n')
    first, peak = measure_peak(tmp_path / "run.jsonl.gz", "120M")
    assert "run.jsonl.gz is undecided: the memory limit was reached when" in first
    assert peak < 200


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="the memory of a process is measured on Linux")
def test_enforces_the_memory_limit_before_large_allocations(tmp_path: Path) -> None:
    """A key's result takes more memory than its line."""
    line = '{"process":0,"f":"write","key":%d,"argument":1,"call":%d,"return":%d}\n'
    with (tmp_path / "run.jsonl").open("w") as file:
        file.writelines(line % (key, 2 * key, 2 * key + 1) for key in range(300_000))
    first, peak = measure_peak(tmp_path / "run.jsonl", "120M")
    assert "run.jsonl is undecided" in first
    assert peak < 135


@pytest.mark.slow
def test_the_time_limit_ends_a_wait_for_input() -> None:
    with popen("verify", "-", "--time", "0.1", stdin=subprocess.PIPE) as waiting:
        assert waiting.wait(timeout=120) == 3
        assert waiting.stdout is not None
        assert "is undecided: the time limit was reached" in waiting.stdout.read()
