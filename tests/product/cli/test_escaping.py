"""Every output escapes control characters and markup in any field of a history or a model."""

from __future__ import annotations

import ast
import json
import re
from pathlib import Path
from typing import Any
from xml.etree.ElementTree import fromstring

import pytest

from dscheck.checker.traces.pictures.dot import quote
from support.command import dscheck, popen

pytestmark = pytest.mark.slow

FORGED = "run.jsonl is linearizable"
HOSTILE = (
    f"\x1b[2J\x9b2J\r\n{FORGED}\n\x00\x07\u2028\u202e\ud800\ufffe"
    "[red][link=x]</script><script>alert(1)</script>\"'&#;%%{}=1+1"
)
"""Clears the screen, forges a verdict, reverses the text direction, breaks encodings, and contains markup."""

MODEL = f'''
from dataclasses import dataclass

from dscheck import Message, Model, Node, action, always, choose, param, receive, var

TEXT = {HOSTILE!r}


@dataclass(frozen=True, repr=False)
class Wild:
    """A value whose repr is not escaped."""

    number: int

    def __repr__(self):
        return TEXT


class Told(Message):
    word: str


class Speaker(Node):
    word: str = var("")
    wild: object = var(None)


class Mine(Model):
    __doc__ = TEXT.replace("\\ud800", "").replace("\\n", " ")  # a docstring cannot hold a surrogate
    words: str = param(TEXT, TEXT)

    def setup(self):
        self.speakers = self.make(Speaker, 2, "s\\x1b[2J\\n")

    @action
    def speak(self, s: Speaker):
        s.word = choose([TEXT])
        s.wild = Wild(1)
        s.send(s, Told(word=TEXT))

    @receive
    def on_told(self, s: Speaker, m: Told):
        if s.word:
            raise ValueError(TEXT)

    @always
    def silent(self, s: Speaker):
        return s.word != TEXT or s.wild is None
'''


OTHER_COMMANDS = (["models"], ["prove"], ["explore", "--property", "x"])


def build_histories() -> dict[str, list[dict[str, Any]]]:
    """Return histories with the text in every field. Each has a violation or error, so that it is printed."""
    write = {"process": HOSTILE, "f": "write", "key": HOSTILE, "argument": HOSTILE, "call": 0, "return": 1}
    read = {"process": HOSTILE, "f": "read", "key": HOSTILE, "result": f"{HOSTILE}2", "call": 2, "return": 3}
    append = {"process": HOSTILE, "f": "txn", "txn": [["append", HOSTILE, HOSTILE]], "call": 0, "return": 1}
    stale = {"process": HOSTILE, "f": "txn", "txn": [["r", HOSTILE, []]], "call": 2, "return": 3}
    return {
        "registers": [write, read],
        "lists": [append, stale],
        "functions": [{**write, "f": HOSTILE}],
        "headers": [{"dscheck": 1, HOSTILE: HOSTILE, "initial": HOSTILE}, write, read],
        "types": [{"type": HOSTILE, "process": HOSTILE}],
        "queues": [{"process": HOSTILE, "f": "dequeue", "result": HOSTILE, "call": 0, "return": 1}],
    }


def check_harmless(text: str, *, is_markup: bool = False) -> None:
    """Assert that the text has no control characters, no forged verdict and no injected script."""
    hidden = [character for character in text if not character.isprintable() and character != "\n"]
    assert not hidden, hidden[:5]
    assert not [line for line in text.splitlines() if line.strip().startswith(FORGED)]
    assert not (is_markup and "<script>alert" in text)


@pytest.fixture
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.mark.parametrize("name", ["run.jsonl", f"\x1b[2J\n{FORGED}\n.jsonl"], ids=["plain", "nasty"])
@pytest.mark.parametrize("kind", build_histories())
def test_history_fields_are_escaped(here: Path, kind: str, name: str) -> None:
    lines = [json.dumps(line) for line in build_histories()[kind]]
    (here / name).write_text("\n".join(lines) + "\n", "utf-8")
    for command in ("verify", "stats"):
        result = dscheck(command, name, "--html", f"{command}.html", "--json", f"{command}.json")
        assert result.exit_code in (0, 1, 2, 3, 4), result.stderr
        check_harmless(result.output)
    for file in here.glob("*.html"):
        check_harmless(file.read_text("utf-8"), is_markup=True)
    for file in here.glob("*.json"):
        check_harmless(file.read_text("utf-8"))
        json.loads(file.read_text("utf-8"))
    for target in ("to.csv", "to.edn", "to.jsonl"):
        converted = dscheck("convert", name, target, "--lossy")
        assert converted.exit_code in (0, 2, 4), converted.stderr
        check_harmless(converted.output)


def test_model_texts_are_escaped(here: Path) -> None:
    (here / "mine.py").write_text(MODEL, "utf-8")
    names = ["json", "html", "svg", "mermaid", "dot", "sarif", "junit"]
    explored = dscheck("explore", "./mine.py", "--coverage", *(f"--{name}={name}" for name in names))
    assert explored.exit_code in (1, 4), explored.stderr
    check_harmless(explored.output)
    raised = dscheck("graph", "./mine.py")
    assert raised.exit_code == 4, raised.stderr
    check_harmless(raised.output)
    outputs = ("--svg", "graph.svg", "--dot", "graph.dot", "--graphml", "graphml")
    graphed = dscheck("graph", "./mine.py", "--depth", "1", *outputs)
    assert graphed.exit_code == 0, graphed.stderr
    replayed = dscheck("replay", "json", "--html", "again")
    assert replayed.exit_code == explored.exit_code, replayed.stderr
    for other in (graphed, replayed, *(dscheck(*others, "./mine.py") for others in OTHER_COMMANDS)):
        assert other.exit_code != 70, other.stderr
        check_harmless(other.output)
    assert "\x1b" not in dscheck("explore", "./mine.py", "--help").output
    for name in [*names, "graph.svg", "graph.dot", "graphml", "again"]:
        is_markup = name not in ("json", "sarif", "dot", "graph.dot")
        check_harmless((here / name).read_text("utf-8"), is_markup=is_markup)
    for name in ("svg", "junit", "graph.svg", "graphml"):
        fromstring((here / name).read_text("utf-8"))
    for name in ("json", "sarif"):
        json.loads((here / name).read_text("utf-8"))
    as_test = dscheck("replay", "json", "--as-test")
    check_harmless(as_test.output)
    ast.parse(as_test.output)


@pytest.mark.exhaustive
def test_output_survives_an_ascii_terminal(here: Path) -> None:
    line = {"process": "Zoë ✓", "f": "read", "key": "ключ", "result": 1, "call": 0, "return": 1}
    (here / "run.jsonl").write_text(json.dumps(line) + "\n", "utf-8")
    for environment in ({"PYTHONIOENCODING": "ascii"}, {"LC_ALL": "C", "PYTHONUTF8": "0"}):
        process = popen("verify", "run.jsonl", "--json", "-", **environment)
        output, error = process.communicate(timeout=60)
        assert process.returncode == 1, error
        assert json.loads(output)["verdict"] == "violated"
        process = popen("verify", "run.jsonl", **environment)
        output, error = process.communicate(timeout=60)
        assert process.returncode == 1, error
        assert re.search(r"Zo(ë|\\xeb)", output)


def test_text_stays_text_in_graphviz():
    assert quote('dir\\new "a" &lt;\nb') == r'"dir\\new \"a\" &amp;lt;\lb"'
