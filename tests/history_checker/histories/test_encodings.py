"""A text gives the same history in each encoding that users save, or an error that names the cause."""

from pathlib import Path

import pytest

from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.report import Report
from dscheck.histories.normalize.text import is_binary, normalise_text

TEXT = "client,op,key\nZoë,put,café\nbob,get,€\n"


def normalise(*chunks: bytes) -> str:
    report = Report(Path("run.csv"))
    content = b"".join(normalise_text(iter(chunks), report))
    report.check()
    return content.decode()


@pytest.mark.parametrize("mark", ["", "\ufeff"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"])
def test_unicode_is_read_with_and_without_a_byte_order_mark(encoding: str, mark: str) -> None:
    content = (mark + TEXT).encode(encoding)
    for cut in range(4, len(content)):
        assert normalise(content[:cut], content[cut:]) == TEXT


def test_what_excel_saves_is_read() -> None:
    assert normalise(TEXT.encode("cp1252")) == TEXT


@pytest.mark.parametrize("encodings", [("utf-8", "cp1252"), ("cp1252", "utf-8")])
def test_a_change_of_the_encoding_far_into_a_file_is_refused(encodings: tuple[str, str]) -> None:
    first, last = map(TEXT.encode, encodings)
    with pytest.raises(HistoryError, match="mixes UTF-8"):
        normalise(first, b"ann,get,x\n", last)


def test_damaged_utf_16_is_refused_with_its_line() -> None:
    with pytest.raises(HistoryError, match="line 2: bytes that are not UTF-16"):
        normalise(TEXT.replace("ë", "\ud800").encode("utf-16", "surrogatepass"))


@pytest.mark.parametrize(
    "head", [b"S\0\0\0\x12\x34\x56\x78", (3).to_bytes(8, "little"), (3).to_bytes(8), b"PAR1\x15\x04"]
)
def test_binary_data_are_not_taken_for_wide_text(head: bytes) -> None:
    assert is_binary(head)
