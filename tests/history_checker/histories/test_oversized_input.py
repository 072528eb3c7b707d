"""Small files that would take long to read are refused at once, and errors shorten the input they quote."""

from __future__ import annotations

import io
import json
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZipFile

import pytest

from dscheck import read, verify
from dscheck.common.errors import DscheckError
from dscheck.histories.errors import HistoryError

SHEET = "xl/worksheets/sheet1.xml"


def save_workbook(path: Path, member: str, before: str, inserted: str) -> Path:
    """Save a valid history, with XML inserted into one member."""
    workbook, file = pytest.importorskip("openpyxl").Workbook(), io.BytesIO()
    workbook.active.append(["process", "function", "value", "start", "end"])
    workbook.active.append([0, "write", 1, 1, 2])
    workbook.save(file)
    with ZipFile(file) as source, ZipFile(path, "w", ZIP_DEFLATED) as target:
        for name in source.namelist():
            text = source.read(name).decode()
            target.writestr(name, text.replace(before, inserted + before) if name == member else text)
    return path


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    ("member", "inserted", "message"),
    [
        (SHEET, '<row r="4000000000"/>', "row 4000000000, but a sheet ends at row 1,048,576"),
        (SHEET, '<row r="4e9"/>', "row 4e9, but"),
        (SHEET, '<row r="3"><c r="ZZZ3"><v>1</v></c></row>', "cell ZZZ3, but a sheet ends at column XFD"),
        (SHEET, '<row><c r="XFD3"><v>1</v></c></row>' * 2000, "far to the right"),
        (SHEET, "<a>" * 500 + "</a>" * 500, "nested"),
        ("xl/styles.xml", "<a>" * 500 + "</a>" * 500, "styles.xml.*nested"),
    ],
    ids=["row", "row with an exponent", "column", "sparse", "nested sheet", "nested styles"],
)
def test_an_impossible_workbook_is_refused(member: str, inserted: str, message: str, tmp_path: Path) -> None:
    before = "</sheetData>" if member == SHEET else "</styleSheet>"
    with pytest.raises(HistoryError, match=message):
        read(save_workbook(tmp_path / "run.xlsx", member, before, inserted))


def test_an_empty_cell_in_the_last_column_is_harmless(tmp_path: Path) -> None:
    path = save_workbook(tmp_path / "run.xlsx", SHEET, "</sheetData>", '<row r="900"><c r="XFD900"/></row>')
    assert len(read(path)) == 1


CALL = {"process": 0, "f": "write", "argument": 1, "call": 1, "return": 2}
TABLE = "process,function,value,start,end,status\n0,write,1,1,2,ok\n"


@pytest.mark.sampled(14)
@pytest.mark.parametrize("long", ["x" * 20_000, "x y " * 5_000], ids=["word", "words"])
@pytest.mark.parametrize(
    ("suffix", "text"),
    [
        ("jsonl", json.dumps({"dscheck": 1, "LONG": 1})),
        ("jsonl", json.dumps({"dscheck": "LONG"})),
        ("jsonl", json.dumps({"dscheck": 1, "order": "LONG"})),
        ("jsonl", json.dumps(CALL | {"LONG": 1})),
        ("jsonl", json.dumps(CALL | {"f": "LONG"})),
        ("jsonl", json.dumps({"dscheck": 1, "datatype": "queue"}) + "\n" + json.dumps(CALL | {"f": "LONG"})),
        ("jsonl", json.dumps(CALL | {"f": "cas", "argument": "LONG"})),
        ("csv", TABLE + "0,write,1,LONG,4,ok"),
        ("csv", TABLE + "0,write,1,3,4,LONG"),
        ("edn", '{:type :ok, :f :read, :process "LONG"}'),
    ],
    ids=range(10),
)
def test_long_input_is_shortened_in_errors(suffix: str, text: str, long: str, tmp_path: Path) -> None:
    (path := tmp_path / f"run.{suffix}").write_text(text.replace("LONG", long) + "\n")
    with pytest.raises(DscheckError) as caught:
        verify(path)
    assert len(str(caught.value)) < 1500
