"""Real-world Jepsen output: logs, completion-only histories, and operations with missing fields."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.verify import verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History
from dscheck.histories.reading import read
from history_checker.rows import join_rows, list_left_out


def read_text(folder: Path, text: str) -> History:
    (folder / "history").write_text(text, "utf-8")
    return read(folder / "history")


TEXT = """0\t:invoke\t:write\t7
0\t:info\t:write\t7\t:timeout
1\t:invoke\t:cas\t[7 8]
:nemesis\t:info\t:start\tnil
1\t:fail\t:cas\t[7 8]\t[:precondition "7"]
"""


@pytest.mark.parametrize("prefix", ["", "INFO [2018-06-07 18:28:29,139] jepsen worker 0 - jepsen.util "])
def test_reads_history_txt_and_older_logs(prefix: str, tmp_path: Path) -> None:
    history = read_text(tmp_path, "".join(f"{prefix}{line}\n" for line in TEXT.splitlines()))
    assert history.format == "jepsen-log"
    assert [history.operation(row)[1:7] for row in range(2)] == [
        (0, "write", "info", None, 7, None),
        (1, "cas", "fail", None, (7, 8), None),
    ]


def test_reads_current_log_format(tmp_path: Path) -> None:
    """Messages of other loggers may span several lines."""
    history = read_text(
        tmp_path,
        "2026-02-03 08:15:07,707{GMT}\tINFO\t[jepsen test runner] jepsen.core: Running test:\n"
        " {:name counter,\n  :nodes [n1 n2]}\n"
        "2026-02-03 08:15:07,707{GMT}\tINFO\t[jepsen worker 1] jepsen.util: 1\t:invoke\t:add\t1\n"
        "2026-02-03 08:15:07,708{GMT}\tINFO\t[jepsen worker 1] jepsen.util: Waiting for n1\n"
        "2026-02-03 08:15:07,764{GMT}\tWARN\t[jepsen worker 1] jepsen.core: Process 1 crashed\n"
        "java.net.SocketTimeoutException: Read timed out\n\tat java.base/java.net.Socket.read\n"
        "2026-02-03 08:15:07,765{GMT}\tINFO\t[jepsen worker 1] jepsen.util: 1\t:info\t:add\t1\t:timeout\n",
    )
    assert history.operation(0)[1:7] == (1, "add", "info", None, 1, None)
    assert history.line.tolist() == [4]
    with pytest.raises(HistoryError, match="line 2: not a log line: rubbish"):
        read_text(tmp_path, "1\t:invoke\t:read\tnil\nrubbish\n")


def surround_error(error: str, prefix: str = "") -> str:
    events = ["0\t:invoke\t:write\t1", f"0\t:info\t:write\t1\t{error}", "1\t:invoke\t:read\tnil"]
    return "".join(f"{prefix}{event}\n" for event in [*events, "1\t:ok\t:read\t1"])


@pytest.mark.sampled(2)
@pytest.mark.parametrize("prefix", ["", "INFO [2018-06-07 18:28:29,139] jepsen worker 0 - jepsen.util "])
@pytest.mark.parametrize(
    "error",
    [
        'a wrong reply to:\n\n{:value 1,\n :type "write"}\n\n404 not found',
        "java.io.IOException\n\tat java.net.Socket.read(Socket.java:1)\n\t... 3 more",
        "\nERROR could not commit\n  Hint: retry",
    ],
)
def test_an_error_may_span_several_lines(prefix: str, error: str, tmp_path: Path) -> None:
    history = read_text(tmp_path, surround_error(error, prefix))
    assert [history.operation(row).outcome for row in range(len(history))] == ["info", "ok"]
    assert history.line.tolist() == [1, 3 + error.count("\n")]
    assert not history.account.doubts


@pytest.mark.sampled(20)
@pytest.mark.parametrize("before", ["timed out", "timed out\nERROR no reply"])
@pytest.mark.parametrize(
    "line",
    [
        *("2\t:okk\t:read\t7", "x2 :ok :read 7", "\t:ok\t:read\t7", "ead\t7", "2\t:inv", "2", "2 ok :read 7"),
        "{:process 1, :type :ok, :f :read, :value 9}",
        '{"type": "ok", "process": 1, "f": "read", "value": 9}',
    ],
)
def test_a_damaged_operation_does_not_continue_an_error(before: str, line: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match=r"not a log line: .*it looks like a damaged operation"):
        read_text(tmp_path, surround_error(f"{before}\n{line}"))


def test_completion_only_transactions_have_no_real_time_order(tmp_path: Path) -> None:
    """The example from Elle's README."""
    text = """[{:process 0, :type :ok, :f :txn, :value [[:append :x 1] [:r :y [1]]]}
     {:process 1, :type :ok, :f :txn, :value [[:append :x 2] [:append :y 1]]}
     {:process 2, :type :ok, :f :txn, :value [[:r :x [1 2]]]}]"""
    history = read_text(tmp_path, text)
    assert not history.ordered_in_time
    assert "no invocation was recorded" in join_rows(history)
    assert verify(history, consistency=["read-committed"]).verdict is Verdict.VIOLATED
    mixed = text[1:-1] + "\n{:type :invoke, :process 0, :f :txn, :value [[:append :x 3]]}"
    assert read_text(tmp_path, mixed).metadata.is_excerpt
    with pytest.raises(HistoryError, match="line 2: a return without invoke"):
        read_text(tmp_path, mixed.replace(":process 1", ":process 0"))


def test_transactions_without_a_process_are_paired_by_their_steps(tmp_path: Path) -> None:
    history = read_text(
        tmp_path,
        """{:index 0 :type :invoke :value [[:append 7 1]]}
        {:index 1 :type :invoke :value [[:r 7 nil] [:append 8 1]]}
        {:index 2 :type :ok     :value [[:r 7 [1]] [:append 8 1]]}
        {:index 3 :type :ok     :value [[:append 7 1]]}""",
    )
    assert [history.operation(row).micro for row in range(2)] == [
        (("append", 7, 1),),
        (("r", 7, (1,)), ("append", 8, 1)),
    ]
    assert history.returned.tolist() == [3, 2]
    line = "{:type :invoke :value [[:r 7 nil]]}\n"
    with pytest.raises(HistoryError, match="line 3: the process is missing"):
        read_text(tmp_path, line * 2 + "{:type :ok :value [[:r 7 [1]]]}")


LINE = "{{:type :{}, :f :read, :process {}, :value nil, :index {}}}\n"


def test_indices_may_be_per_process(tmp_path: Path) -> None:
    lines = [("invoke", 1, 1), ("ok", 1, 2), ("invoke", 2, 1), ("invoke", 1, 3), ("ok", 2, 2), ("ok", 1, 4)]
    history = read_text(tmp_path, "".join(LINE.format(*line) for line in lines))
    assert history.account.assumptions == (
        "each process numbers its own events: the order of the lines counts",
    )
    assert history.invoked.tolist() == [0, 2, 3]
    for wrong in ([("invoke", 1, 1), ("invoke", 2, 3), ("ok", 1, 2)], [*lines[:4], ("ok", 2, 1)]):
        with pytest.raises(
            HistoryError, match=r"(indices run backwards|duplicate index).* or leave the indices"
        ):
            read_text(tmp_path, "".join(LINE.format(*line) for line in wrong))


def test_reads_predicates_and_inserts(tmp_path: Path) -> None:
    text = "{:type :invoke, :process 4, :f :txn, :value [[:rp :true nil] [:insert 21 8]]}"
    assert read_text(tmp_path, text).operation(0).micro == (("scan", "*", None), ("w", 21, 8))
    with pytest.raises(HistoryError, match="upsert is not a micro-operation"):
        read_text(tmp_path, text.replace("insert", "upsert"))


def test_unrelated_files_in_a_folder_are_skipped(tmp_path: Path) -> None:
    """A file with the history's suffix is never skipped."""
    (tmp_path / "run.jsonl").write_text('{"process":0,"f":"read","call":1,"return":2}\n')
    (tmp_path / "run.debug").write_text("[DEBUG] client 0 started\n")
    (tmp_path / "run.error").write_text("")
    assert "2 files (in the folder: run.debug, run.error)" in list_left_out(read(tmp_path))
    (tmp_path / "also.jsonl").write_text("damaged")
    with pytest.raises(HistoryError, match=r"also\.jsonl"):
        read(tmp_path)


def test_a_data_type_of_transactions_can_be_named(tmp_path: Path) -> None:
    history = read_text(tmp_path, '{"process":0,"txn":[["append","x",1],["r","x",[1]]],"call":1,"return":2}')
    result = verify(history, model="list-append", consistency=["serializable"])
    assert (result.datatype, result.verdict) == ("list-append", Verdict.HOLDS)
    with pytest.raises(DscheckError, match="transactions with append, which rw-register does not have"):
        verify(history, model="rw-register")


def test_reads_transactions_in_history_txt(tmp_path: Path) -> None:
    history = read_text(
        tmp_path, "0\t:invoke\t:txn\t[[:r 1 nil] [:w 2 3]]\n0\t:ok\t:txn\t[[:r 1 5] [:w 2 3]]\n"
    )
    assert history.operation(0).micro == (("r", 1, 5), ("w", 2, 3))


@pytest.mark.parametrize(
    "text",
    [
        '{"type":"invoke","value":[["append",1,1]]}\n{"type":"ok","value":[["append",1,1]]}',
        '{"type":"ok","process":0,"value":[["append",1,1]]}',
        '[{"type":"ok","value":[["append",1,1]]}]',
    ],
)
def test_reads_transactions_with_missing_fields_in_json(text: str, tmp_path: Path) -> None:
    history = read_text(tmp_path, text)
    assert (history.format, history.operation(0).micro) == ("jepsen-json", (("append", 1, 1),))


def test_jepsen_store_folder_uses_history_edn(tmp_path: Path) -> None:
    (tmp_path / "history.edn").write_text("{:type :invoke, :f :read, :process 0, :value nil}")
    (tmp_path / "history.txt").write_text("0\t:invoke\t:read\tnil\n")
    (tmp_path / "results.edn").write_text("{:valid? true}")
    history = read(tmp_path)
    assert (history.format, len(history)) == ("jepsen-edn", 1)
    assert list_left_out(history) == ["2 files (in the folder: history.txt, results.edn)"]
