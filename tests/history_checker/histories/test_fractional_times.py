"""Times with fractions, as from `time.time()`, and a start that is called `call`."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from dscheck import Builder, Verdict, read, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.engine_columns import create_reader

LINE = '{"process": "%s", "f": "write", "argument": 1, "call": %s, "return": %s}\n'
EVENTS = "{:type :invoke, :process :%s, :f :write, :value 1, :time %s}\n{:type :ok, :process :a, :time %s}\n"
STALE_READ = '{"process": "b", "f": "read", "call": %s, "return": %s}\n'


def save(path: Path, text: str) -> Path:
    path.write_text(text)
    return path


@pytest.mark.parametrize("form", [LINE, EVENTS], ids=["jsonl", "edn"])
@pytest.mark.parametrize(
    ("start", "end", "expected"),
    [
        ("1700000000.000000001", "1700000000.000000002", [1700000000000000001, 1700000000000000002]),
        ("1700000000", "1700000000.25", [1700000000000000000, 1700000000250000000]),
        ("1.7000000005E9", "1700000001", [1700000000500000000, 1700000001000000000]),
        ("1700000000000", "1700000000000.5", [1700000000000000000, 1700000000000500000]),
        ("0", "0.30000000000000004", [0, 300000000]),
        ("-0.5", "1e-05", [-500000000, 10000]),
        ("1700000000", "1700000001", [1700000000, 1700000001]),
    ],
)
def test_times_are_exact(tmp_path: Path, form: str, start: str, end: str, expected: list[int]) -> None:
    history = read(save(tmp_path / "run", form % ("a", start, end)))
    assert [*history.invoke_time, *history.return_time] == expected


@pytest.mark.parametrize("end", ["1700000001000000000", "99999999999", '"soon"'])
def test_a_time_in_another_unit_is_refused(tmp_path: Path, end: str) -> None:
    with pytest.raises(HistoryError, match=r"line 1: return .* or all in seconds"):
        read(save(tmp_path / "run", LINE % ("a", "1700000000.5", end)))


def test_a_chunk_may_end_within_a_time() -> None:
    text = (EVENTS % ("a", "1700000000000.5M", "1.700000000001E12")).encode()
    for cut in range(len(text)):
        reader = create_reader("edn", jepsen=True, fractional_times=True)
        reader.feed(text[:cut])
        reader.feed(text[cut:])
        assert np.frombuffer(reader.finish()["invoke_time"], np.int64) == 1700000000000500000


def test_files_share_their_unit(tmp_path: Path) -> None:
    paths = [save(tmp_path / "b", STALE_READ % (3, 4)), save(tmp_path / "a", LINE % ("a", 1.5, 2.5))]
    assert verify(paths).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_out_of_core(tmp_path: Path) -> None:
    path = save(tmp_path / "run", STALE_READ % (3, 4) + LINE % ("a", 1.5, 2.5))
    assert verify(path, disk=tmp_path).verdict is Verdict.VIOLATED
    save(path, "".join(LINE % ("a", 2 * n, 2 * n + 1) for n in range(80_000)) + STALE_READ % (0.5, 4))
    with pytest.raises(HistoryError, match="write the first time with a point"):
        verify(path, disk=tmp_path)


@pytest.mark.parametrize("start", [0, 1700000000])
def test_floats_in_python(start: int) -> None:
    operations = [
        ("a", "write", 1, None, start, start + 0.1),
        ("b", "read", None, None, start + 0.2, start + 1),
    ]
    builder = Builder()
    for process, function, argument, result, call, end in operations:
        builder.respond(builder.invoke(process, function, argument, at=call), result, at=end)
    for source in (operations, builder.build()):
        result = verify(source)
        assert result.verdict is Verdict.VIOLATED
        assert result.history.return_time[0] == start * 10**9 + 10**8


@pytest.mark.parametrize(
    "header",
    [
        "op,call,return_time",
        "op,Call,ReturnTime",
        "type,call,end",
        "op,call_ms,returned_at_ms",
        "call,start,return_time",
    ],
)
def test_call_is_the_start_if_that_is_missing(tmp_path: Path, header: str) -> None:
    text = f"client,key,value,{header}\n1,x,1,put,10,11\n1,x,2,put,12,13\n2,x,1,get,14,15\n"
    assert verify(save(tmp_path / "run.csv", text)).verdict is Verdict.VIOLATED
