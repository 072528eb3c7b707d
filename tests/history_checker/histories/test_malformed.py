"""Malformed input raises an error with its location and cause. It never crashes and never passes."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.histories.errors import HistoryError
from dscheck.histories.reading import read
from dscheck.histories.validation import validate
from support.corpus import CORPUS, entries, needs_corpus
from support.sampling import scale_count

INVOKE = '{"type":"invoke","process":0,"f":"write","argument":1,"time":5}\n'
OK = '{"type":"ok","process":0,"time":6}\n'
OPERATION = '{"process":0,"f":"write","argument":1,"call":1,"return":4}\n'

JSONL = [
    ("", "empty"),
    (" \n \n", "empty"),
    ('{"dscheck":1}\n', "no operations"),
    ('{"dscheck":2}\n' + INVOKE, "version 2"),
    (INVOKE + '{"dscheck":1}\n', "line 2: a header after the first line"),
    ('{"dscheck":1}\n' * 2 + INVOKE, "line 2: a header after the first line"),
    ('{"dscheck":1,"datatpye":"queue"}\n' + INVOKE, "line 1: unknown header field 'datatpye'"),
    ('{"dscheck":1,"exact":"yes"}\n' + INVOKE, 'line 1: the header field exact cannot be "yes"'),
    ('{"dscheck":1,"order":"random"}\n' + INVOKE, "unknown order 'random'"),
    (OK, "line 1: a return without invoke"),
    (INVOKE + INVOKE, "line 2: two operations at once in process 0: its write of line 1"),
    (INVOKE + OK + OK, "line 3: a return without invoke"),
    (INVOKE + OK.replace("6", "4"), "line 2: time runs backwards"),
    (INVOKE + OK.replace("0", "1", 1), "line 2: a return without invoke: process 1"),
    (
        INVOKE + OK.replace('"ok",', '"ok","f":"read",'),
        "line 2: a return of read, but the invocation in line 1 is write",
    ),
    (INVOKE + OK.replace('"ok",', '"ok","argument":2,'), "line 2: a return with argument 2"),
    (INVOKE + OK.replace(',"time":6', ""), "line 2: the event has no time"),
    (INVOKE.replace('"time"', '"index":3,"time"') * 2, "line 2: duplicate index 3"),
    (INVOKE.replace("5", '"5"'), "time must be a 64-bit integer"),
    (INVOKE.replace("5", "9" * 30), "time must be a 64-bit integer"),
    (INVOKE.replace("5", "1e400"), "time must be a 64-bit integer|64-bit float"),
    (INVOKE.replace('"argument":1', '"argument":NaN'), "not a JSON value"),
    (INVOKE.replace('"argument":1', '"argument":01'), "not a JSON number"),
    (INVOKE.replace('"argument":1', '"argument":1e999'), "64-bit float"),
    (INVOKE.replace('"argument":1', '"argument":' + "9" * 5000), "an integer of 5000 digits"),
    (INVOKE.replace('"argument":1', '"argument":' + "[" * 5000), "nested more than"),
    (INVOKE.replace('"argument":1', '"argument":{"$set":[1,1]}'), "duplicate element in a set"),
    (INVOKE.replace('"argument":1', '"argument":{"$what":1}'), "not a valid tagged value"),
    (INVOKE.replace('"argument":1', '"argument":{"a":1,"a":2}'), "duplicate key in a map"),
    (INVOKE.replace('"argument":1', '"argument":"\\ud800"'), "surrogate"),
    (INVOKE.replace('"argument":1', '"argument":[1,]'), "trailing comma"),
    (INVOKE.replace('"argument":1', '"argument":[1}'), "bracket of the wrong kind"),
    (INVOKE.replace('"argument":1', '"argument":"a\tb"'), "control character"),
    (INVOKE.replace('"argument"', '"arguments"'), "unknown field: arguments"),
    (INVOKE.replace('"argument":1', '"value":1,"argument":1'), "value is combined with an argument"),
    (INVOKE.replace('"argument"', '"result"'), "an invocation has no result"),
    (INVOKE.replace('"process":0,', ""), "the process is missing"),
    (INVOKE.replace('"f":"write",', ""), "the event has no f"),
    (INVOKE.replace('"invoke"', '"call"'), "the type is call"),
    (INVOKE.replace('"f":"write"', '"f":7'), "f must be a word"),
    (INVOKE.replace('"f":"write"', '"f":"write","f":"write"'), "duplicate field f"),
    (INVOKE.replace('"argument":1', '"txn":[["fly","x",1]]'), "not a micro-operation"),
    (INVOKE.replace('"argument":1', '"txn":[["r"]]'), "no key"),
    (INVOKE.replace('"argument":1', '"txn":[["r",1,2,3]]'), "has more"),
    (INVOKE.replace('"argument":1', '"txn":5'), "list of micro-operations"),
    (
        INVOKE.replace('"f":"write","argument":1', '"txn":[["r",1]]') + OK,
        "the values that it read are missing",
    ),
    (INVOKE[:-10] + "\n" + OK, "line 1: the line ends in the middle"),
    (INVOKE + OK[:-10], "line 2: the file ends in the middle"),
    (INVOKE + OK.strip() + " " + OK, "line 2: unexpected text after the object"),
    (INVOKE + "[1]\n", "line 2: not a JSON object"),
    (INVOKE + "0 ok write 1\n", "line 2: the line looks like a damaged or differently written operation"),
    (OPERATION + INVOKE, "line 2: events .* and whole operations"),
    (OPERATION + OPERATION.replace('"call":1', '"call":3'), "line 2: two operations at once"),
    (OPERATION.replace('"return":4', '"return":0'), "line 1: time runs backwards"),
    (OPERATION.replace('"argument":1', '"value":1'), "argument or result"),
    (OPERATION.replace('"return":4', '"type":"ok"'), "no return time"),
    (
        OPERATION.replace("{", '{"index":1,') + OPERATION.replace("{", '{"index":1,').replace("0", "1", 1),
        "duplicate index",
    ),
    (INVOKE + '{"type":"end","event":"partition"}\n', "partition ends here but never began"),
]

EDN = [
    ("{:type :ok, :f :read, :value 1, :process 0}", "line 1: a return without invoke"),
    ("[{:type :invoke, :f :read, :process 0}", "without the closing ]"),
    ("{:type :invoke, :f :read, :process 0", "in the middle"),
    ("{:type :invoke, :f :read, :process 0}}", "not an operation"),
    ("[{:type :invoke, :f :read, :process 0}] {:type :ok}", "unexpected text after the end"),
    ("{:type :invoke, :f :read, :process 0, :value 1x}", "not an EDN number"),
    ("{:type :invoke, :f :read, :process 0, :value [1 2)}", "bracket of the wrong kind"),
    ("{:type :invoke, :f :read, :process 0, :value {1}}", "a key without a value"),
    ("{:type :invoke, :f :read, :process 0, :value #{1 1}}", "duplicate element in a set"),
    ('{:type :invoke, :f :read, :process 0, :value "\\q"}', "unknown escape"),
    ("{:type :invoke, :f :read, :process 0, :value " + "[" * 5000, "nested more than"),
    ("{:type :invoke, :f :read, :process 0, :value " + "#a " * 5000, "nested more than"),
    ("{:type :invoke, :f :read, :process 0, :value #_" + "#_" * 5000, "in the middle|no value"),
    ("{:type :invoke, :f :txn, :process 0, :value [[:fly 1 2]]}", "not a micro-operation"),
    ("{:type :invoke, :f :txn, :process 0, :value 5}", "list of micro-operations"),
    (
        "\n\n{:type :invoke, :f :read, :process 0}\n{:type :invoke, :f :read, :process 0}",
        "line 4: two operations",
    ),
    ("{:type :invoke, :f :read, :process 0, :value " + "#_[" * 5000, "in the middle"),
    ("{:type :ok 5}", "} is not an EDN value"),
]

JSON = [
    ('[{"type":"invoke","f":"read","process":0},]', "not an operation"),
    ('[{"type":"invoke","f":"read","process":0} {"type":"ok","process":0}]', "a comma is missing"),
    ('[{"type":"invoke","f":"read","process":0}', "without the closing ]"),
    ('[{"type":"invoke","f":"read","process":0]', "bracket of the wrong kind"),
    ('[{"type":"invoke","f":"read","process":0,"value":{"$float":"nan"]}]', "must be alone"),
    ("[5]", "not an operation: 5"),
    ("[]", "no operations"),
]

LOGS = [
    ("INFO  jepsen.util - 0\t:ok\t:read\tnil\n", "line 1: a return without invoke"),
    ("INFO  jepsen.util - 0\t:invoke\t:read\tnil\nrubbish\n", "line 2: not a log line"),
    ("INFO  jepsen.util - 0\t:invoke\n", "the line ends"),
    ("INFO  jepsen.util - 0\t:jump\t:read\tnil\n", "not an event type"),
    ("INFO  jepsen.util - 0\t:invoke\t:read\t[1\n", "the line ends"),
]


def assert_rejected(path: Path, text: str | bytes, message: str, format: str | None = None) -> None:
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    with pytest.raises(HistoryError, match=message) as error:
        read(path, format)
    assert str(path) in str(error.value)


@pytest.mark.sampled(21)
@pytest.mark.parametrize(("text", "message"), JSONL)
def test_malformed_jsonl_is_rejected(tmp_path: Path, text: str, message: str) -> None:
    assert_rejected(tmp_path / "history.jsonl", text, message, "jsonl" if text.strip() else None)


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("text", "message"), EDN)
def test_malformed_edn_is_rejected(tmp_path: Path, text: str, message: str) -> None:
    assert_rejected(tmp_path / "history.edn", text, message, "jepsen-edn")


@pytest.mark.sampled(5)
@pytest.mark.parametrize(("text", "message"), JSON)
def test_malformed_json_is_rejected(tmp_path: Path, text: str, message: str) -> None:
    assert_rejected(tmp_path / "history.json", text, message, "jepsen-json")


@pytest.mark.sampled(5)
@pytest.mark.parametrize(("text", "message"), LOGS)
def test_malformed_logs_are_rejected(tmp_path: Path, text: str, message: str) -> None:
    assert_rejected(tmp_path / "etcd.log", text, message)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (b"\x00\x01\x02\x03" * 50, "the format is not recognised"),
        (
            INVOKE.encode() + b'{"type":"ok","process":"\xff\x81"}\n',
            "bytes that are neither UTF-8 nor cp1252",
        ),
        (gzip.compress((INVOKE + OK).encode() * 1, mtime=0)[:-9], "compressed data are damaged"),
        (gzip.compress((INVOKE + OK).encode(), mtime=0)[:20] + b"x" * 20, "compressed data are damaged"),
        (b"", "empty"),
        (gzip.compress(b"", mtime=0), "empty"),
    ],
)
def test_malformed_bytes_are_rejected(tmp_path: Path, text: bytes, message: str) -> None:
    assert_rejected(tmp_path / "history", text, message)


def test_missing_file_and_empty_folder_are_rejected(tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match="No such file"):
        read(tmp_path / "nothing")
    with pytest.raises(HistoryError, match="no files"):
        read(tmp_path)


def test_invalid_options_and_file_lists_are_rejected(tmp_path: Path) -> None:
    path = tmp_path / "history.jsonl"
    path.write_text(INVOKE)
    with pytest.raises(
        HistoryError, match=r"jsonl reader has no such option; omit colour \(its options: order, truncated\)"
    ):
        read(path, colour="red")
    with pytest.raises(HistoryError, match="no format 'xml'; the formats are jsonl"):
        read(path, "xml")
    with pytest.raises(HistoryError, match="the file is listed twice"):
        read([path, path])
    with pytest.raises(HistoryError, match="a single file, but got 2"):
        read([path, tmp_path / "other.log"], "jepsen-log")


SAMPLES = {
    "jsonl": [INVOKE + OK + OPERATION.replace("write", "x"), OPERATION * 1, (INVOKE + OK) * 3],
    "jepsen-edn": [
        '[{:type :invoke, :f :txn, :value [[:r "x" nil] [:append 1 #{2.5}]], :process 0, :time 3}]'
    ],
    "jepsen-json": ['[{"type":"invoke","f":"txn","value":[["r","x",null]],"process":0,"index":1}]'],
    "jepsen-log": [
        "INFO  jepsen.util - 0\t:invoke\t:cas\t[1 2]\nINFO  jepsen.util - 0\t:fail\t:cas\t[1 2]\n"
    ],
}
TOKENS = [
    b'"',
    b"{",
    b"}",
    b"[",
    b"]",
    b":",
    b",",
    b"\n",
    b"\\",
    b"#",
    b"#_",
    b"nil",
    b"null",
    b"-",
    b"9" * 20,
    b"\xff",
]
TOKENS += [
    b"1e9",
    b".",
    b"\\u",
    b"(",
    b")",
    b";",
    b"##NaN",
    b"#{",
    b":process 0",
    b'"process":0,',
    b"\x00",
    b"\xe2\x82",
]


@st.composite
def mutations(draw: st.DrawFn, text: bytes) -> bytes:
    """Generate a copy of the text with a few random edits."""
    for _ in range(draw(st.integers(1, 4))):
        start = draw(st.integers(0, len(text)))
        end = min(len(text), start + draw(st.integers(0, 12)))
        edit = draw(st.integers(0, 4))
        if edit == 0:
            text = text[:start] + text[end:]
        elif edit == 1:
            text = text[:start] + draw(st.sampled_from(TOKENS)) + text[start:]
        elif edit == 2:
            text = text[:start] + draw(st.binary(max_size=3)) + text[end:]
        elif edit == 3:
            text = text[:end] + text[start:]
        else:
            text = text[:start]
    return text


def assert_valid_or_rejected(path: Path, text: bytes, format: str | None) -> None:
    """Assert that reading gives a well-formed history, or an error that names the file."""
    path.write_bytes(text)
    try:
        history = read(path, format)
    except HistoryError as error:
        message = str(error)
    else:
        message = str(path)
        validate(history)
        assert len([history.operation(row) for row in range(len(history))]) > 0
    assert str(path) in message


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("damaged") / "history"


@pytest.mark.slow
@settings(max_examples=scale_count(400))
@given(data=st.data())
def test_mutated_samples_never_crash(file: Path, data: st.DataObject) -> None:
    format = data.draw(st.sampled_from(sorted(SAMPLES)))
    text = data.draw(st.sampled_from(SAMPLES[format])).encode()
    assert_valid_or_rejected(file, data.draw(mutations(text)), data.draw(st.sampled_from([format, None])))


@settings(max_examples=scale_count(300))
@given(
    text=st.one_of(st.binary(max_size=200), st.lists(st.sampled_from(TOKENS)).map(b"".join)), data=st.data()
)
def test_arbitrary_bytes_never_crash(file: Path, text: bytes, data: st.DataObject) -> None:
    assert_valid_or_rejected(file, text, data.draw(st.sampled_from([*sorted(SAMPLES), None])))


@pytest.mark.slow
@needs_corpus
@settings(max_examples=scale_count(150))
@given(data=st.data())
def test_mutated_corpus_histories_never_crash(file: Path, data: st.DataObject) -> None:
    small = {
        entry["file"]: CORPUS / entry["file"]
        for entry in entries()
        if int(entry["bytes"]) < 60_000
        and entry["file"].endswith((".edn", ".json", ".log"))
        and entry["source_repo"].startswith(("jepsen", "ligurio", "anishathalye"))
    }
    path = small[data.draw(st.sampled_from(sorted(small)))]
    assert_valid_or_rejected(file, data.draw(mutations(path.read_bytes())), None)


@pytest.mark.parametrize("prefix", ["", "INFO client: "])
def test_a_log_of_python_dicts_is_named(prefix, tmp_path):
    records = [{"process": 0, "type": kind, "f": "read", "value": None} for kind in ("invoke", "ok")]
    (file := tmp_path / "run.log").write_text("".join(f"{prefix}{record}\n" for record in records))
    with pytest.raises(HistoryError, match=r"Python dicts, not JSON.*json\.dumps"):
        read(file)
    file.write_text("config {'nodes': 3}\n" * 2 + "".join(f"{prefix}{json.dumps(one)}\n" for one in records))
    assert len(read(file)) == 1
