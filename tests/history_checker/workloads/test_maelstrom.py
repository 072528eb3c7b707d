"""Runs of Maelstrom's workloads, and of Jepsen's causal-reverse, get the levels of their own checkers."""

from __future__ import annotations

import pytest

from dscheck import Verdict, verify
from dscheck.common.errors import DscheckError
from history_checker.rows import join_rows

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED


def save(folder, *operations, extra=""):
    """Write a history of (process, function, argument, result); a result of `:fail` is a failure."""
    folder.mkdir(parents=True, exist_ok=True)
    lines = []
    for process, function, argument, result in operations:
        end = ("fail", argument) if result == ":fail" else ("ok", result)
        for kind, value in (("invoke", argument), end):
            lines.append(f"{{:type :{kind}, :process {process}, :f :{function}, :value {value}{extra}}}\n")
    (folder / "history.edn").write_text("".join(lines))
    return folder


def add(value, function="add"):
    return 0, function, value, value


def read(process, result):
    return process, "read", "nil", result


def send(offset):
    return 0, "send", f'[[:send "k" {offset}]]', f'[[:send "k" [{offset} {offset}]]]'


def poll(*offsets, process=1):
    records = " ".join(f"[{offset} {offset}]" for offset in offsets)
    return process, "poll", "[[:poll]]", f'[[:poll {{"k" [{records}]}}]]'


def assign(key):
    return 1, "assign", f'["{key}"]', f'["{key}"]'


STALE_TRANSACTION = [(0, "txn", "[[:w 1 1]]", "[[:w 1 1]]"), (1, "txn", "[[:r 1 nil]]", "[[:r 1 nil]]")]


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    ("workload", "operations", "verdict"),
    [
        ("broadcast", [add(0, "broadcast"), read(1, "nil"), read(1, "[0]")], HOLDS),
        ("broadcast", [add(0, "broadcast"), read(1, "[0]"), read(2, "[]")], VIOLATED),
        ("g-set", [add(0), read(1, "[]"), read(1, "[0]")], HOLDS),
        ("g-set", [read(1, "[]"), add(0)], UNDECIDED),
        ("g-counter", [add(2), read(1, 0), read(1, 2)], HOLDS),
        ("pn-counter", [add(2), add(-3), read(1, 2), read(2, -1)], VIOLATED),
        ("unique-ids", [(0, "generate", "nil", 1), (1, "generate", "nil", 1)], VIOLATED),
        ("lin-kv", [add("[0 1]", "write"), (1, "read", "[0 nil]", "[0 1]")], HOLDS),
        ("lin-kv", [add("[0 1]", "write"), (1, "cas", "[0 [2 3]]", ":fail")], VIOLATED),
        ("kafka", [send(0), send(1), poll(0)], HOLDS),
        ("kafka", [send(0), send(1), poll(1)], VIOLATED),
        ("kafka", [send(0), assign("k"), poll(0), assign("k"), poll(0)], VIOLATED),
        ("kafka", [send(0), assign("k"), poll(0), assign("j"), assign("k"), poll(0)], HOLDS),
        ("txn-rw-register", STALE_TRANSACTION, VIOLATED),
    ],
)
def test_the_folder_names_the_workload(tmp_path, workload, operations, verdict):
    run = save(tmp_path / workload / "20240101T000000.000Z", *operations)
    (run / "results.edn").write_text("{:known {:type :ok, :process 0, :f :read}, :valid? true}")
    (tmp_path / "latest").symlink_to(run)
    result = verify(tmp_path / "latest")
    assert result.verdict is verdict
    assert f"workload=Maelstrom's {workload}" in str(result)


def test_only_a_known_run_may_have_an_incomplete_final_read(tmp_path):
    operations = add(0, "broadcast"), read(1, "[]"), read(2, "[0]")
    result = verify(save(tmp_path / "broadcast" / "20240101T000000.000Z", *operations))
    assert result.verdict is HOLDS
    assert 'consistency=["convergent"]' in join_rows(result)
    assert verify(save(tmp_path / "bare", *operations)).weakest_violated == ("convergent",)


def test_options_come_from_the_log(tmp_path):
    save(tmp_path, *STALE_TRANSACTION, (2, "txn", "[[:w 1 2]]", ":fail"))
    log = "Running test:\n{:db maelstrom.db\n :workload :txn-rw-register\n :consistency-models (:%s)\n %s}"
    (tmp_path / "jepsen.log").write_text(log % ("read-committed", ":availability nil"))
    assert verify(tmp_path).verdict is HOLDS
    assert verify(tmp_path, consistency=["strict-serializable"]).verdict is VIOLATED
    (tmp_path / "jepsen.log").write_text(log % ("read-committed", ":availability :total"))
    assert verify(tmp_path).weakest_violated == ("available:total",)
    (tmp_path / "jepsen.log").write_text(log % ("cursor-stability", ""))
    with pytest.raises(DscheckError, match="cursor-stability"):
        verify(tmp_path)


def test_options_come_from_the_stored_command_line(tmp_path):
    words = [b"test", b"-w", b"txn-rw-register", b"--bin", b"x", b"--consistency-models", b"serializable"]
    encoded = (bytes([0xDA + len(word)] if len(word) < 8 else [0xE3, len(word)]) + word for word in words)
    (save(tmp_path, *STALE_TRANSACTION) / "test.jepsen").write_bytes(b"\xdeargv\xeb" + b"".join(encoded))
    assert verify(tmp_path).requested_levels == ("serializable", "available")


def test_only_final_marks_make_a_bare_counter_convergent(tmp_path):
    operations = add(2), read(1, 0), read(1, 2)
    assert verify(save(tmp_path, *operations)).verdict is VIOLATED
    assert verify(save(tmp_path, *operations, extra=", :final? true")).verdict is HOLDS


@pytest.mark.parametrize(("seen", "verdict"), [("#{1}", HOLDS), ("#{2}", VIOLATED), ("#{}", UNDECIDED)])
def test_causal_reverse_allows_stale_reads(tmp_path, seen, verdict):
    run = save(tmp_path, add("[0 1]", "write"), add("[0 2]", "write"), (1, "read", "[0 nil]", f"[0 {seen}]"))
    assert verify(run, workload="causal-reverse").verdict is verdict
