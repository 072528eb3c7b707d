"""`dscheck follow`: files, outputs and exit codes."""

from __future__ import annotations

import gzip
import json
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import itf_py
import pytest

from model_checker.trace_validation.locks import cycle
from support.command import dscheck

pytestmark = pytest.mark.slow

MODEL = f"{Path(__file__).with_name('locks.py')}:Lock"
RECORDS = [*cycle("c1", 1), {"action": "release", "node": "c2"}, *cycle("c2", 2)]
LINES = [json.dumps(record) for record in RECORDS]
TEXT = "\n".join(LINES) + "\n"


@pytest.fixture(autouse=True)
def _in_temporary_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(content, name="run.log"):
    Path(name).write_bytes(content.encode() if isinstance(content, str) else content)
    return name


@pytest.mark.parametrize(
    ("content", "line"),
    [
        (TEXT, 6),
        (gzip.compress(TEXT.encode()), 6),
        (TEXT.replace("\n", "\r\n").encode("utf-16"), 6),
        ("starting up\n\n" + "".join(f"12:00:01 INFO {line}\n" for line in LINES), 8),
        ("".join(json.dumps({"log": f"{line}\n", "stream": "stdout"}) + "\n" for line in LINES), 6),
        (json.dumps(RECORDS, indent=1), 6),
    ],
    ids=["plain", "gzip", "utf-16", "prefixed", "docker", "array"],
)
def test_ways_to_save_a_log(content, line):
    result = dscheck("follow", MODEL, save(content))
    assert result.exit_code == 1
    assert f"run.log does not fit Lock at line {line} of {line + 5}" in result.output


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("run.csv", "action;node;tokens\nask;c1;\non_acquire;s1;2\n"),
        ("run.log", "\naction=ask node=c1\nlevel=info action=on_acquire node=s1 tokens=2\n"),
    ],
)
def test_tables_and_logfmt(name, content):
    result = dscheck("follow", MODEL, save(content, name))
    assert "at line 3 of 3" in result.output
    assert "s1.tokens is 1, but the log has '2'" in result.output


def test_text_lines_go_to_the_mapping():
    save(
        "from dscheck import Reading\ndef read(record):\n    return Reading(record['text'].split()[-1])\n",
        "m.py",
    )
    assert (
        dscheck("follow", MODEL, save("now ask(c1)\nthen on_acquire\n"), "--mapping", "m.py").exit_code == 0
    )
    assert dscheck("follow", MODEL, "run.log", "--mapping", "m.py:red").exit_code == 4


def test_archive_with_a_file_for_each_node():
    with zipfile.ZipFile("logs.zip", "w") as archive:
        for node in ("c1", "c2", "s1"):
            archive.writestr(f"{node}.log", "\n".join(json.dumps(r) for r in RECORDS if r["node"] == node))
    assert "at logs.zip/c2.log, line 1 of 4" in dscheck("follow", MODEL, "logs.zip").output


@pytest.mark.parametrize("damaged", [LINES[1][:-3], LINES[1][9:], '"node": "s1"}', "action=ask node=c2"])
def test_broken_line_is_an_error_with_its_place(damaged):
    result = dscheck("follow", MODEL, save(f"{LINES[0]}\n{damaged}\n{LINES[1]}\n"))
    assert result.exit_code == 4
    assert "run.log, line 2: " in result.output
    assert "--ignore-lines" in result.output


def test_incomplete_last_line():
    save(f"{LINES[0]}\n{LINES[1][:-3]}")
    assert "--truncated" in dscheck("follow", MODEL, "run.log").output
    assert "1 line (incomplete, at the end)" in dscheck("follow", MODEL, "run.log", "--truncated").output


@pytest.mark.parametrize(
    ("arguments", "code"),
    [([], 2), (["run.log", "--story", "ask"], 2), (["missing.log"], 4), (["run.log", "--hidden", "asks"], 4)],
)
def test_misuse(arguments, code):
    save(TEXT)
    assert dscheck("follow", MODEL, *arguments).exit_code == code


def test_until_shows_the_states():
    result = dscheck("follow", MODEL, save(TEXT), "--until", 2)
    assert result.exit_code == 0
    assert "fits Lock up to line 2" in result.output
    assert "in_flight = {Grant(token=1) s1->c1}" in result.output


def test_outputs():
    save(TEXT.replace('"c2"}', '"c2", "note": "<script>"}', 1))
    flags = ["--json", "r.json", "--html", "r.html", "--junit", "r.xml", "--itf", "r.itf.json"]
    assert [dscheck("follow", MODEL, "run.log", *flags).exit_code for _ in range(2)] == [1, 1]
    saved = json.loads(Path("r.json").read_text())
    assert (saved["schema"], saved["verdict"], saved["line"]) == ("dscheck.validation/1", "violated", 6)
    page = Path("r.html").read_text()
    assert "line 5</text>" in page
    assert "&lt;script&gt;" in page
    assert ElementTree.parse("r.xml").find("testcase[@line='6']/failure") is not None
    last = itf_py.trace_from_json(json.loads(Path("r.itf.json").read_text())).states[-1]
    assert last.meta["place"] == "line 5"
    assert (dict(last.values["token"]), set(last.values["served"]["s1"])) == ({"c1": 1, "c2": 0}, {"c1"})
