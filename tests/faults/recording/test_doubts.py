"""A recording passes only if it was checked and has no doubt, or the user accepts that by name."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck import DscheckError, verify
from dscheck.recording import Run, load_workload_class, resolve_system
from dscheck.recording.attempts import Attempts
from faults.recording.test_assertions import load, write
from support.command import dscheck

BRIEFLY = ("--for", "0.01s", "--rate", 500, "--clients", 1, "--into", "run")
CHECKED = "assert client.run('charge') == 5"
UNREACHED = f"{CHECKED}\nif client is None: assert client.run('refund')"
NAME = "never-reached:client.run_refund"


@pytest.fixture(autouse=True)
def in_new_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def record(body: str, *options: str, members: str = ""):
    return dscheck("record", write(Path.cwd(), body, members), *BRIEFLY, *options)


def build_run(body: str) -> Run:
    file = write(Path.cwd(), body)
    return Run(database=resolve_system(file)[0], workload=load_workload_class(file)(2), seconds=0, clients=1)


@pytest.mark.slow
def test_an_assertion_that_is_never_reached_is_a_doubt() -> None:
    result = record(UNREACHED)
    assert (result.exit_code, f"--accept {NAME}" in result.output) == (3, True), result.output
    assert [dscheck("verify", "run", *options).exit_code for options in ((), ("--accept", NAME))] == [3, 0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "members"),
    [
        (("--accept", NAME), ""),
        ((), f"accepted_doubts = ({NAME!r},)"),
        ((), f"Service.accepted_doubts = ({NAME!r},)"),
    ],
)
def test_an_accepted_doubt_stays_accepted_in_the_history(options: tuple[str, ...], members: str) -> None:
    for result in (record(UNREACHED, *options, members=members), dscheck("verify", "run/history.jsonl")):
        assert (result.exit_code, "never reached" in result.output) == (0, True), result.output


@pytest.mark.slow
def test_a_recording_without_a_check_is_undecided() -> None:
    assert [record(CHECKED, "--no-verify").exit_code, dscheck("verify", "run").exit_code] == [3, 0]


def test_no_verify_excludes_the_options_of_a_check() -> None:
    result = record(CHECKED, "--no-verify", "--strict")
    assert (result.exit_code, "cannot be combined with --no-verify" in result.output) == (2, True)


@pytest.mark.slow
def test_a_recording_in_python_does_not_pass_for_a_check() -> None:
    history = build_run(CHECKED).record(Path("run"))
    with pytest.raises(DscheckError, match="not a verdict"):
        bool(history)
    assert history.parent
    verify(history).check()


@pytest.mark.slow
def test_a_recording_in_python_raises_a_violation_that_it_has_seen() -> None:
    with pytest.raises(AssertionError, match="failed in act"):
        build_run("assert client.run('charge') == 6").record(Path("run"))
    assert dscheck("verify", "run").exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("call", "members", "status", "text"),
    [
        ("client.run('charge', -1)", "", 4, "an assertion of the system failed: not positive"),
        ("try: client.run('charge', -1)\nexcept Exception: pass", "", 3, "its error was caught"),
        (
            "client.run('charge', -1)",
            "Link.run = lambda _, name, *values: __import__('unittest').TestCase().assertFalse(values) or 5",
            3,
            "--accept library-assertion",
        ),
    ],
)
def test_errors_hides_no_assertion(call: str, members: str, status: int, text: str) -> None:
    result = record(f"{CHECKED}\nif client.next() % 2: return\n{call}", "--for", "0.1s", members=members)
    assert (result.exit_code, text in result.output) == (status, True), result.output


def test_a_condition_is_refused_as_the_message_of_an_assertion(tmp_path: Path) -> None:
    with pytest.raises(DscheckError, match=r"own.py, line \d+: `client < 2` is the message"):
        load(tmp_path, "assert client > 0, client < 2")


@pytest.mark.parametrize(
    ("successes", "starts", "counts"),
    [
        (6, [0, 10, 20], {"read": 3}),
        (6, [0, 1, 2, 3], {}),  # one stall of the machine
        (600, [0, 10, 20], {}),
        (0, [0, 10, 20], {}),  # another doubt says that none succeeded
    ],
)
def test_only_frequent_timeouts_count(successes: int, starts: list[int], counts: dict[str, int]) -> None:
    attempts = Attempts()
    attempts.record_success(["read"] * successes)
    for start in starts:
        attempts.record_failure(["read"], "timed out")
        attempts.record_timeout("read", start, start + 10, TimeoutError())
    assert attempts.count_frequent_timeouts(min_stalls=3) == counts


@pytest.mark.slow
def test_a_run_without_faults_goes_on_until_enough_writes_have_succeeded() -> None:
    body = f"""{CHECKED}
with client.call('write', number := client.next()):
    if number % 4 != 1: raise NoEffect('conflict')"""
    result = record(body)
    assert "few-writes" not in result.output
    assert result.exit_code == 0, result.output
