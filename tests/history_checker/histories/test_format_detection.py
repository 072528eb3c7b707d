"""Format detection does not depend on line lengths, whitespace or compression."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest

from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.raw_input import CHUNK_BYTES
from dscheck.histories.reading import FORMATS_BY_NAME, read

LONG = "a" * 70_000
"""Longer than the chunk that is read for format detection."""
WRITE = '{"type":"invoke","process":0,"f":"write","argument":1}\n{"type":"ok","process":0}\n'
NEUTRAL = '{"process":0,"value":"%s","type":"invoke","f":"write"}\n{"process":0,"type":"ok","f":"write"}\n'
JEPSEN = '{"process":0,"value":"%s","type":"invoke","f":"write","index":0}\n'


def detect_format(tmp_path: Path, text: str | bytes) -> str:
    file = tmp_path / "run"
    file.write_bytes(text if isinstance(text, bytes) else text.encode())
    return read(file).format


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        WRITE.replace("1}", f'"{LONG}"}}'),
        WRITE.replace("1}", '"\\"}{[\\\\"}'),
        f'{{"dscheck":1,"x-comment":"{LONG}"}}\n{WRITE}',
        f'{{"x-comment":"{LONG}","dscheck":1}}\n{WRITE}',
        "\ufeff" + WRITE,
        " " * 70_000 + "\n\n" + WRITE,
        "\r\n" + WRITE.replace("\n", "\r\n"),
        '{"type":"info","process":"nemesis","f":"start","value":null,"index":0}\n' + WRITE,
        '{"type":"note","event":"jepsen.util - "}\n' + WRITE,
        f'{{"process":0,"argument":{json.dumps([{"index": [LONG]}])},"type":"invoke","f":"write"}}\n',
        NEUTRAL % "b",
        NEUTRAL % LONG,
    ],
)
def test_native_format_is_detected(text: str, tmp_path: Path) -> None:
    assert detect_format(tmp_path, text) == "jsonl"
    assert detect_format(tmp_path, gzip.compress(text.encode())) == "jsonl"


@pytest.mark.slow
@pytest.mark.parametrize("value", ["b", LONG, "\\\\", '\\"argument\\":'])
def test_jepsen_json_is_detected(value: str, tmp_path: Path) -> None:
    assert detect_format(tmp_path, JEPSEN % value) == "jepsen-json"
    assert detect_format(tmp_path, f"[{JEPSEN % value}]") == "jepsen-json"
    assert detect_format(tmp_path, (JEPSEN % value).replace(",", ",\n")) == "jepsen-json"


@pytest.mark.slow
@pytest.mark.parametrize("value", ["b", LONG])
def test_json_table_is_detected(value: str, tmp_path: Path) -> None:
    line = f'{{"client":1,"op":"write","value":"{value}"}}\n'
    assert (
        detect_format(tmp_path, line)
        == detect_format(tmp_path, line.replace(",", ",\n"))
        == detect_format(tmp_path, f"[{line}]")
        == "json"
    )
    assert detect_format(tmp_path, '{"type":"invoke","process":0,"op":"write","value":1}') == "json"


@pytest.mark.slow
@pytest.mark.parametrize(
    "size", [(1 << 16) - 20, (1 << 16) - 1, 1 << 16, (1 << 16) + 1, CHUNK_BYTES - 30, CHUNK_BYTES]
)
def test_field_name_is_found_across_a_chunk_boundary(size: int, tmp_path: Path) -> None:
    for text in ("a" * size, "\\\\" * (size // 2), "a" + "\\\\" * (size // 2)):
        assert detect_format(tmp_path, JEPSEN % text) == "jepsen-json"
        assert (
            detect_format(tmp_path, (JEPSEN % text).replace("index", "argument").replace("value", "x-y"))
            == "jsonl"
        )


def test_truncated_first_line_is_reported_as_line_1(tmp_path: Path) -> None:
    file = tmp_path / "run"
    file.write_text('{"type": "invoke", "process": 1, "f": "read", "time": 1\n')
    with pytest.raises(HistoryError, match="line 1: the line ends in the middle of an operation") as error:
        read(file)
    assert "truncated=True" in str(error.value)
    with pytest.raises(HistoryError, match="no operation"):
        read(file, truncated=True)


def test_ambiguous_format_error_names_both(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(FORMATS_BY_NAME, "limo", FORMATS_BY_NAME["limo"]._replace(score=lambda *_: 90))
    with pytest.raises(HistoryError, match="the format is ambiguous: jsonl or limo; choose one with format"):
        detect_format(tmp_path, WRITE)


HEADER = {
    "datatype": '"queue"',
    "initial": "7",
    "order": '"time"',
    "exact": "true",
    "ordered_in_time": "false",
    "hints": "{}",
}


@pytest.mark.sampled(7)
@pytest.mark.parametrize("name", HEADER)
@pytest.mark.parametrize("line", [1, 2, 3])
def test_header_fields_are_rejected_in_operations(name: str, line: int, tmp_path: Path) -> None:
    lines = [f'{{"process":0,"f":"read","call":{index}0,"return":{index}5}}' for index in (1, 2, 3)]
    lines[line - 1] = lines[line - 1].replace("}", f',"{name}":{HEADER[name]}}}')
    with pytest.raises(HistoryError, match=f"line {line}: {name}: this field is only allowed in the header"):
        detect_format(tmp_path, "\n".join(lines))


@pytest.mark.parametrize(
    ("line", "message"),
    [
        (
            '{"process":0,"f":"write","vlaue":1,"call":1,"return":2}',
            "unknown field: vlaue; did you mean value",
        ),
        ('{"process":0,"f":"read","call":1,"retrun":2}', "unknown field: retrun; did you mean return"),
        (
            '{"type":"ok","process":0,"f":"read","vlaue":1,"index":0}',
            "found the field vlaue, but no value; rename it",
        ),
        ("{:type :ok :process 0 :f :read :valeu 1}", "found the field valeu, but no value; rename it"),
        ("{:type :ok :proces 0 :f :read :value 1}", "found the field proces, but no process; rename it"),
    ],
)
def test_misspelt_field_is_rejected(line: str, message: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match=message):
        detect_format(tmp_path, line)


def test_extra_fields_are_allowed_in_jepsen_files(tmp_path: Path) -> None:
    assert (
        detect_format(tmp_path, "{:type :invoke :process 0 :f :read :value nil :values 3 :link 2}")
        == "jepsen-edn"
    )
