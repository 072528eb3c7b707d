"""Fuzz the readers of other tools' formats: the result is a well-formed history or a HistoryError."""

from __future__ import annotations

import json
import operator
import random
import tempfile
import tracemalloc
from _thread import interrupt_main
from functools import partial
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck._engine import read_foreign
from dscheck.histories.errors import HistoryError
from dscheck.histories.reading import read
from history_checker.histories.encoding import INITIAL, bincode, clock, record
from history_checker.histories.invariants import check_invariants
from support.corpus import CORPUS, needs_corpus
from support.sampling import scale_count, subsample

FOLDER = Path(tempfile.mkdtemp())
TRANSACTION = {
    "sid": 1,
    "sts": clock(1),
    "cts": clock(2),
    "ops": [{"t": "w", "k": 1, "v": 2}, {"t": "r", "k": 1, "v": 0}],
}
LISTS = {**TRANSACTION, "ops": [{"t": "a", "k": 1, "v": 2}, {"t": "r", "k": 1, "v": [2, 3]}]}
SAMPLES = {
    "dbcop": bincode([[([(1, 5, 1, 1), (0, 6, 0, 1)], 1), ([(1, 5, 2, 1)], 0)], [([(0, 5, 1, 1)], 1)]]),
    "cobra": record("S", 1)
    + record("W", 100, 7, 55)
    + record("R", INITIAL, INITIAL, 8, 3)
    + record("C", 1)
    + record("S", 2)
    + record("R", 1, 100, 7, 55)
    + record("A", 2),
    "plume": b"w(1,10,3,7)\nr(2,0,4,8)\nw(1,11,3,7)\nw(2,5,3,-1)\nr(1,11,4,9)\n",
    "awdit": b"w 4 2\nr 4 2\n-----\nr 1 1\n=====\nw 1 1\n",
    "limo": b"# @object atomic-queue\n[1] call enq(a)\n[2] call deq\n[2] return empty\n"
    b"[1] return\n[3] call deq\n[3] return a\n",
    "jepsen-cycles": b"Let:\n  T1 = {:type :ok, :process 1, :value [[:r 1 [2]]], :index 9}\n"
    b"  T2 = {:type :ok, :process 2, :value [[:append 1 2]], :index 4}\n",
    "polylin": b"# queue\nenq 2 0 1\ndeq 2 2 3\nenq 1 1 2\ndeq -1 7 9\npeek 1 8 9\n",
    "timekiller": json.dumps([TRANSACTION, {**TRANSACTION, "sid": 2}], indent=1).encode(),
    "json": b'{"client":1,"op":"put","key":"x","value":1,"start":1,"end":2,"error":null}\n'
    b'{"client":2,"op":"get","key":"x","response":{"value":1,"status":200},"start":3,"end":4}\n',
    "etcd": b'{"ClientId":1,"Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"put-operation",'
    b'"Put":{"Key":"x","Value":{"Value":"1"}}}]}},"Call":1,"Output":{"Txn":{"Results":[{}]}},"Return":2}\n'
    b'{"ClientId":2,"Input":{"Type":"range","Range":{"Start":"x"}},"Call":3,'
    b'"Output":{"Range":{"KVs":[{"Value":{"Value":"1"}}]}},"Return":4}\n',
    "otel": b'{"resourceSpans":[{"scopeSpans":[{"spans":[{"traceId":"1","spanId":"2","name":"get",'
    b'"startTimeUnixNano":"5","endTimeUnixNano":"7","attributes":[{"key":"key","value":{"stringValue":"x"}},'
    b'{"key":"value","value":{"arrayValue":{"values":[{"intValue":"7"}]}}}]}]}]}]}\n',
    "csv": b"process,function,key,argument,result,outcome,start,end\n0,write,x,3,,ok,1,2\n"
    b'1,read,x,,3,ok,1.5,3\n2,cas,y,"[1, 2]",,info,4,\n',
}
EXTRAS = {
    "timekiller": [json.dumps([LISTS]).encode()],
    "json": [
        b'[{"id":1,"type":"request","op":"put","key":"a","value":"1","time":1},\n'
        b'{"id":1,"type":"response","status":"ok","time":2}]\n',
    ],
    "csv": [
        b"type;process;f;value;time\ninvoke;0;write;3;1\nok;0;write;3;2\n",
        b"session,txn,op,key,value\n0,1,w,x,1\n0,1,r,y,\n1,2,r,x,1\n",
    ],
}
ALL = [(name, sample) for name, first in SAMPLES.items() for sample in [first, *EXTRAS.get(name, [])]]


def is_accepted(name: str | None, content: bytes) -> bool:
    """Return whether the content is read as a history. Exceptions other than HistoryError propagate."""
    path = FOLDER / f"damaged.{name}"
    path.write_bytes(content)
    try:
        history = read(path, name)
    except HistoryError as error:
        return not str(error)
    check_invariants(history)
    return True


@pytest.mark.sampled(21)
@pytest.mark.parametrize(("name", "sample"), ALL)
def test_samples_are_histories(name: str, sample: bytes) -> None:
    assert is_accepted(name, sample)
    (FOLDER / "sample").write_bytes(sample)
    assert read(FOLDER / "sample").format == name, "recognised"


def mutate(sample: bytes, rng: random.Random) -> bytes:
    """Change, delete, duplicate or move a few bytes, or insert huge numbers."""
    data = bytearray(sample)
    for _ in range(rng.randint(1, 4)):
        offset = rng.randrange(len(data) + 1)
        match rng.randrange(7):
            case 0 if data:
                data[offset % len(data)] = rng.randrange(256)
            case 1:
                del data[offset : offset + rng.randint(1, 9)]
            case 2:
                data[offset:offset] = data[offset : offset + rng.randint(1, 30)]
            case 3:
                data[offset:offset] = rng.choice(
                    [b"9" * 30, b"-1", b"NaN", b"\xff\xfe", b"\0", b"[" * 50, b'"', b"\n", b",", b"1e999"]
                )
            case 4:
                del data[offset:]
            case 5:
                data[offset : offset + 8] = rng.choice([2**60, 2**63, 2**64 - 1, 0]).to_bytes(8, "little")
            case _:
                other = rng.randrange(len(data) + 1)
                data[offset:offset] = data[other : other + 12]
    return bytes(data)


@pytest.mark.sampled(18)
@pytest.mark.parametrize(("name", "sample"), ALL)
def test_mutated_samples_never_crash(name: str, sample: bytes) -> None:
    rng = random.Random(name)
    accepted = sum(is_accepted(name, mutate(sample, rng)) for _ in range(scale_count(400)))
    assert accepted < scale_count(400), "some mutations must be rejected"


@pytest.mark.sampled(14, ci=3)
@pytest.mark.parametrize("name", SAMPLES)
@settings(max_examples=scale_count(60), deadline=None)
@given(
    content=st.binary(max_size=200)
    | st.text(max_size=100).map(lambda text: text.encode("utf-8", "surrogatepass"))
)
def test_arbitrary_bytes_never_crash(name: str, content: bytes) -> None:
    is_accepted(name, content)
    is_accepted(name, SAMPLES[name] + content)
    is_accepted(name, content + SAMPLES[name])


@pytest.mark.slow
@pytest.mark.parametrize("name", ["dbcop", "cobra"])
def test_truncated_binary_files_are_rejected(name: str) -> None:
    """The exception is a Cobra log cut at a record boundary, which has an unfinished transaction."""
    sample = SAMPLES[name]
    accepted = [end for end in range(len(sample)) if is_accepted(name, sample[:end])]
    ends = {"dbcop": [], "cobra": [9, 34, 67, 76, 85, 118]}[name]
    assert accepted == ends


@pytest.mark.slow
def test_corrupt_lengths_allocate_no_memory() -> None:
    sample = SAMPLES["dbcop"]
    tracemalloc.start()
    for offset in subsample(range(len(sample) - 8)):
        for length in (2**31, 2**60, 2**64 - 1):
            is_accepted("dbcop", sample[:offset] + length.to_bytes(8, "little") + sample[offset + 8 :])
    assert tracemalloc.get_traced_memory()[1] < 20_000_000
    tracemalloc.stop()


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("opening", [b"[", b'{"a":', b'[{"ops":['])
def test_deep_nesting_is_rejected(opening: bytes) -> None:
    for name in ("timekiller", "csv", "json", "otel", "etcd", None):
        assert not is_accepted(name, opening * 100_000)
    header = b"process,function,argument\n0,write,"
    assert is_accepted("csv", header + b"[" * 10 + b"]" * 10)
    assert not is_accepted("csv", header + b'"' + b"[" * 100_000 + b"]" * 100_000 + b'"\n')


@pytest.mark.sampled(2)
@needs_corpus
@pytest.mark.parametrize(
    ("name", "file"),
    [
        ("dbcop", "dbcop/excutions/roachdb_all_writes/3_30_20_180/hist-00083/history.bincode"),
        ("cobra", "polysi/artifact/PolySIHistories/fig8_9_10/rubis-10000/hist-00000/T31.log"),
        ("plume", "isovista/history/bugs/yugabyte_tcc.txt"),
        ("awdit", "awdit/histories/tests/causal/generated/l20e200sqrt.txt"),
        ("limo", "violin/data/histories/simple/lifo-violation-dhk-2.log"),
        ("polylin", "polylin/tests/deque_intermediate.1.log"),
    ],
)
def test_mutated_corpus_files_never_crash(name: str, file: str) -> None:
    original = (CORPUS / file).read_bytes()
    rng = random.Random(file)
    for _ in range(scale_count(40)):
        is_accepted(name, mutate(original, rng))


def test_a_long_read_polls_for_signals() -> None:
    """Ctrl-C is pending when the engine starts; if it did not poll, it would reach the broken last line."""
    content = b"w(1,2,3,4)\n" * 300_000 + b"broken\n"
    steps = [interrupt_main, partial(read_foreign, "plume", [content])]
    with pytest.raises(KeyboardInterrupt) as raised:
        list(map(operator.call, steps))  # no bytecode runs in between, so Python does not see it first
    assert raised.value.__context__ is None
