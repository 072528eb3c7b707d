"""Limits on the line length and the decompressed size of history files."""

import gzip
import io
import sys
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import verify
from dscheck.cli import main
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.formats.json_names import FieldScanner, scan_fields
from dscheck.histories.normalize import size_limits
from dscheck.histories.normalize.size_limits import SizeLimits, SizeMeter
from dscheck.histories.reading import read
from dscheck.histories.sources import files
from support.command import CliRunner, dscheck

LINE = b'{"process": 0, "function": "write", "argument": 1, "call": 1, "return": 2}\n'
TEXTS = {
    "jsonl": LINE,
    "edn": b"{:type :invoke, :f :write, :process 0, :value 1}\n",
    "json": b'[{"type": "invoke", "f": "write", "process": 0, "value": 1}]\n',
    "csv": b"process,function,argument\n0,write,1\n",
    "log": b"0 :invoke :write 1\n0 :ok :write 1\n",
    "plume": b"w(1,1,0,0)\nr(1,1,0,1)\n",
}


@pytest.fixture
def small_defaults(monkeypatch):
    """The default limits at 4 MiB instead of 1 GiB."""
    monkeypatch.setattr(size_limits, "MAX_LINE", 1 << 22)
    monkeypatch.setattr(size_limits, "ALWAYS_ALLOWED_BYTES", 1 << 22)


def write_file(tmp_path, content):
    (tmp_path / "history").write_bytes(content)
    return tmp_path / "history"


@pytest.mark.slow
@settings(max_examples=100, derandomize=True)
@given(st.lists(st.text("a\n", min_size=1, max_size=9), min_size=1, max_size=5), st.integers(1, 8))
def test_line_limit_is_exact_however_the_file_is_split(chunks, limit):
    meter = SizeMeter(Path("file"), SizeLimits(max_line=limit))
    lines = "".join(chunks).split("\n")
    first = next((number for number, line in enumerate(lines) if len(line) > limit), None)
    offset = None
    try:
        for chunk in chunks:
            meter.add(chunk.encode(), 1)
    except HistoryError as error:
        offset = error.byte
    assert offset == (None if first is None else sum(len(line) + 1 for line in lines[:first]))


@pytest.mark.sampled(12)
@pytest.mark.parametrize("pack", [bytes, gzip.compress])
@pytest.mark.parametrize("text", TEXTS.values(), ids=TEXTS)
def test_every_format_enforces_the_limits(tmp_path, text, pack):
    file = write_file(tmp_path, pack(text))
    longest = max(map(len, text.splitlines()))
    assert len(read(file, max_line=longest, max_size=len(text)))
    with pytest.raises(HistoryError, match=r"history, byte 0: the line .* raise the limit with max_line$"):
        read(file, max_line=5)
    with pytest.raises(HistoryError, match=r"history: the content .* raise the limit with max_size$"):
        read(file, max_size=len(text) - 1)


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--max-line", "--max-size"])
@pytest.mark.parametrize("piped", [False, True])
@pytest.mark.parametrize("command", ["verify", "verify --disk buckets", "stats", "convert"])
def test_every_command_names_its_option(tmp_path, monkeypatch, command, piped, option):
    monkeypatch.chdir(tmp_path)
    source = "-" if piped else write_file(tmp_path, LINE).name
    args = [*command.split(), source, *["out.jsonl"] * (command == "convert"), option]
    refused = CliRunner().invoke(main, [*args, "20"], input=LINE)
    assert refused.exit_code == 4
    assert refused.output.startswith("standard input" if piped else "history")
    assert option in refused.output
    accepted = ["--allow-vacuous"] if command.startswith("verify") else []
    assert CliRunner().invoke(main, [*args, "1K", *accepted], input=LINE).exit_code == 0


@pytest.mark.parametrize("out_of_core", [False, True])
@pytest.mark.parametrize("keyword", ["max_line", "max_size"])
def test_verify_takes_the_keywords(tmp_path, keyword, out_of_core):
    with pytest.raises(HistoryError, match=keyword):
        verify(write_file(tmp_path, LINE), disk=tmp_path if out_of_core else None, **{keyword: 20})


@pytest.mark.parametrize("wrong", [0, -1, "1G"])
def test_a_limit_is_a_positive_number(tmp_path, wrong):
    with pytest.raises(WrongOption, match="give max_line a positive number"):
        read(write_file(tmp_path, LINE), max_line=wrong)


@pytest.mark.slow
@pytest.mark.sampled(ci=5)
@pytest.mark.usefixtures("small_defaults")
@pytest.mark.parametrize("piped", [False, True])
@pytest.mark.parametrize("unit", [b"a", b"\n", LINE])
def test_a_bomb_is_refused_before_much_of_it_is_parsed(tmp_path, monkeypatch, unit, piped):
    bomb = gzip.compress(unit * ((1 << 20) // len(unit))) * 8000
    monkeypatch.setattr(size_limits, "ALWAYS_ALLOWED_BYTES", 1 << 26)
    monkeypatch.setattr(size_limits, "MAX_LINE", 1 << 26)
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(bomb)))
    sizes = []
    with pytest.raises(HistoryError, match="exceeds the limit of 64 MiB"):
        sizes.extend(map(len, files.read_chunks(Path("-") if piped else write_file(tmp_path, bomb))))
    assert sum(sizes) < 1 << 24


@pytest.mark.slow
@pytest.mark.usefixtures("small_defaults")
def test_the_size_limit_grows_with_the_stored_size(tmp_path):
    text = b"".join(b"%d\n" % number for number in range(100_000)) * 9
    assert len(text) > size_limits.ALWAYS_ALLOWED_BYTES
    assert files.read_all(write_file(tmp_path, gzip.compress(text, 1))) == text


@pytest.mark.slow
@pytest.mark.usefixtures("small_defaults")
def test_a_raised_limit_admits_the_file(tmp_path):
    file = write_file(tmp_path, gzip.compress(LINE + b"\n" * (1 << 20)) * 20)
    assert dscheck("stats", file, "--format", "jsonl").exit_code == 4
    with size_limits.size_limits(None, 1 << 25):
        assert len(files.read_all(file)) > 20 << 20


def test_convert_does_not_limit_its_own_output(tmp_path):
    source = write_file(tmp_path, TEXTS["plume"])
    assert dscheck("convert", source, tmp_path / "out.jsonl", "--max-line", "20").exit_code == 0


def test_parquet_is_refused_by_its_metadata(tmp_path):
    pyarrow, parquet = pytest.importorskip("pyarrow"), pytest.importorskip("pyarrow.parquet")
    parquet.write_table(pyarrow.table({"process": [0] * 100_000}), tmp_path / "rows.parquet")
    with pytest.raises(HistoryError, match="max_size"):
        read(tmp_path / "rows.parquet", max_size=90_000)


@pytest.mark.slow
def test_recognition_stops_after_the_first_operation(tmp_path, monkeypatch):
    fed = []
    feed = FieldScanner.feed
    monkeypatch.setattr(FieldScanner, "feed", lambda self, chunk: fed.append(chunk) or feed(self, chunk))
    assert len(list(scan_fields(write_file(tmp_path, b'{"a": 1}' + b"x" * (1 << 22))))) == 1
    assert sum(map(len, fed)) < 1 << 21


@pytest.mark.slow
def test_a_time_of_a_million_digits_is_refused(tmp_path):
    table = b"process,function,start,end\n0,read,1," + b"1" * 1_000_001 + b"\n"
    with pytest.raises(HistoryError, match="too large"):
        read(write_file(tmp_path, table))
