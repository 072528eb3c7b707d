"""Warnings about probable mistakes in a model, and correct code that resembles them."""

from __future__ import annotations

from pathlib import Path
from textwrap import indent
from typing import Any

import pytest

from dscheck import Result, Verdict, explore, prove
from dscheck.checker import catalogue
from support.command import dscheck
from support.doubts import list_mistakes

MODEL = """\
from enum import Enum, StrEnum
from typing import *
from dscheck import Message, Model, Node, action, always, choose, each, receive, require, var

class Colour(Enum):
    RED = "red"
    BLUE = "blue"

class Word(StrEnum):
    YES = "yes"

class Entry(NamedTuple):
    colour: Colour
    note: str = ""

class Vote(Message):
    answer: Literal["yes", "no"]

class Server(Node):
    role: Literal["follower", "leader", "broken"] = var("follower")
    phase: str = var("idle")
    colour: Colour = var(Colour.RED)
    word: Word = var(Word.YES)
    ready: bool = var(False)
    friend: "Server | None" = var(None)
    log: list[Entry] = var([])
    marks: set[tuple[int, Colour]] = var(set())
    colours: dict[bool, list[Colour]] = var(each([]))
    size: int | Literal["none"] = var(0)

    def leads(self):
        return self.role == "leader"

class Cluster(Model):
    network = "{network}"
    first: Server = var(None)

    def setup(self):
        self.servers = self.make(Server, 2, "s")
        self.first = self.servers[0]

    @action
    def start(self, s: Server):
        require(s.phase == "idle")
        s.phase = "running"

    @action
    def step(self, s: Server):
        require(s.phase == "running")
        s.phase = "done"
        s.send(s, Vote(answer="yes"))
{step}

    @receive
    def on_vote(self, s: Server, m: Vote): ...

    @always
    def known(self, s: Server):
        return s.phase != ""

    @always
    def safe(self, s: Server):
        return bool({condition}) or True
{members}
"""


def write(
    folder: Path, step: str = "", condition: str = "1", members: str = "", network: str = "set"
) -> Path:
    parts = {"step": indent(step, " " * 8), "members": indent(members, " " * 4)}
    (path := folder / "cluster.py").write_text(MODEL.format(condition=condition, network=network, **parts))
    return path


def check(path: Path, **options: Any) -> Result:
    return explore(catalogue.load_class(path, ""), **options)


def get_doubt(result: Result) -> str:
    [doubt] = list_mistakes(result)
    assert doubt in map(str, result.account.doubts)
    return doubt


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("step", "value", "annotation"),
    [
        ("s.role = 'Leader'", "s1.role = 'Leader'", "Literal['follower', 'leader', 'broken']"),
        ("s.colour = 'red'", "s1.colour = 'red'", "Colour"),
        ("s.ready = s.friend and True", "s1.ready = None", "bool"),
        ("s.friend = s.name", "s1.friend = 's1'", "Server | None"),
        ("s.log.append(Entry('red'))", "s1.log = [Entry(colour='red', note='')]", "list[Entry]"),
        ("s.marks.add((1, 'red'))", "s1.marks has (1, 'red')", "set[tuple[int, Colour]]"),
        ("s.colours[True].append(1)", "s1.colours[True] = [1]", "dict[bool, list[Colour]]"),
        ("s.size = 'None'", "s1.size = 'None'", "int | Literal['none']"),
    ],
)
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_value_outside_its_annotation(
    step: str, value: str, annotation: str, direct: str, tmp_path: Path
) -> None:
    result = check(write(tmp_path, step), direct=direct)
    assert result.verdict is Verdict.UNDECIDED
    assert get_doubt(result).startswith(f"{value} after step(s1), but `")
    assert get_doubt(result).endswith(f"` is annotated {annotation}")


@pytest.mark.slow
@pytest.mark.parametrize("network", ["set", "bag", "persistent", "fifo"])
def test_a_field_of_a_message_outside_its_annotation(network: str, tmp_path: Path) -> None:
    result = check(write(tmp_path, "s.send(s, Vote(answer='Yes'))", network=network))
    assert get_doubt(result).startswith("Vote(answer='Yes') s1->s1 is in flight after ")
    assert get_doubt(result).endswith("but `answer` is annotated Literal['yes', 'no']")


@pytest.mark.slow
@pytest.mark.parametrize("options", [{"engine": "symbolic"}, {"walks": 5}, {"depth": 2}, {"workers": 2}])
def test_every_kind_of_search_names_the_step(options: dict[str, Any], tmp_path: Path) -> None:
    assert "s1.ready = 1 after step(s1)" in get_doubt(check(write(tmp_path, "s.ready = 1"), **options))
    assert list_mistakes(check(write(tmp_path), **options)) == ()


def test_symmetry_names_the_node_of_the_step(tmp_path: Path) -> None:
    path = write(tmp_path, "s.ready = 1", members="first = None\ndef setup(self): self.make(Server, 3, 's')")
    doubt = get_doubt(check(path, symmetry="on"))
    assert f".ready = 1 after step({doubt[:2]})" in doubt


@pytest.mark.slow
def test_an_initial_value_counts_only_if_setup_keeps_it(tmp_path: Path) -> None:
    result = check(write(tmp_path, members="second: Server = var(None)"))
    assert get_doubt(result) == "second = None at the start, but `second` is annotated Server"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("condition", "doubt"),
    [
        ("s.role == 'Leader'", "`s.role` is compared with `'Leader'`, which Literal["),
        ("s.role in ('leader', 'candidate')", "`'candidate'`"),
        ("'red' != s.colour", "which Colour excludes"),
        ("s.colour is None", "which Colour excludes"),
        ("s.friend == s.name", "which Server | None excludes"),
        ("any(p.role == 'lead' for p in s.peers)", "`p.role` is compared"),
        ("any(e.colour == 'red' for p in self.servers for e in p.log)", "`e.colour` is compared"),
        ("any(m.answer == 'Yes' for m in self.in_flight(Vote))", "`m.answer` is compared"),
        ("self.in_flight(Vote, answer='Yes')", "`answer='Yes'` asks for a value that Literal["),
        ("'red' in s.colours[True]", "which Colour excludes"),
        ("s.marks == {}", "`s.marks` is compared with `{}`"),
        ("s.phase == 'runing'", "which no step of the model assigns; did you mean 'running'?"),
        ("s.role in ('leader' 'follower')", "is looked for in the string `'leaderfollower'`"),
        ("s.phase == s.phase", "`s.phase` is compared with itself"),
        ("not s.leads", "`s.leads` is always true: it is not called"),
        ("all(p.leads for p in sorted(self.servers))", "`p.leads` is always true"),
        ("s.leads == False", "`s.leads` is compared, but not called"),
        ("all([p.ready == q.ready for p in s.peers] for q in s.peers)", "is always true: unless it is empty"),
        ("any((p.ready for p in s.peers) for q in s.peers)", "it is a generator"),
        ("map(Server.leads, s.peers)", "it is an iterator"),
        ("s.role == 'leader' or 'follower'", "`'follower'` is always true"),
        ("s.colour == Colour.RED or Colour.BLUE", "`Colour.BLUE` is always true"),
    ],
)
def test_a_mistake_in_a_condition(condition: str, doubt: str, tmp_path: Path) -> None:
    text = get_doubt(check(write(tmp_path, condition=condition)))
    assert text.startswith("safe (cluster.py, line 63): ")
    assert doubt in text


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("step", "members", "doubt"),
    [
        ("s.ready == True", "", "`s.ready == True` has no effect"),
        ("ready = True", "", "`ready = ...` sets a local name that is never read"),
        ("s.leads", "", "add () to call it"),
        ("s.log + [1]", "", "assign the result to `s.log`"),
        (
            "",
            "@always\ndef few(self):\n  for s in self.servers:\n    s.leads()\n    return True",
            "first item",
        ),
        ("s.log.clear", "", "add () to call it"),
        ("Vote(answer='no')", "", "pass it to send(...)"),
        ("s.marks.union(s.marks)", "", "assign the result to `s.marks`"),
        ("match s.role:\n    case 'leader' | 'Follower': pass", "", "`'Follower'`"),
        ("", "def few(self):\n    return not self.first.ready", "is @always or another decorator missing?"),
        ("", "def stop(self, s: Server):\n    s.phase = 'idle'", "is @action or @receive missing?"),
        ("", "def set_up(self): ...", "should it override `setup`?"),
        (
            "",
            "@always\ndef few(self):\n  for s in self.servers:\n    return not s.ready",
            "at its first item",
        ),
    ],
)
def test_code_without_an_effect(step: str, members: str, doubt: str, tmp_path: Path) -> None:
    assert doubt in get_doubt(check(write(tmp_path, step, members=members)))


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("step", "condition"),
    [
        ("", "s.role[:4] == 'lead' or s.phase[:3] == 'run'"),
        ("", "s.role != 'broken'"),
        ("if s.ready: s.phase = 'bad'", "not (s.phase == 'bad')"),
        ("s.phase = 'do' + s.name", "s.phase != 'dos1'"),
        ("if s.ready: s.phase = choose('bad worse'.split())", "s.phase != 'worse'"),
        ("", "s.word == 'yes' and s.ready == 0 and s.friend is None and s.name == 's9'"),
        ("s.size = 3", "s.size in ('none', 3)"),
        ("s.log.append(Entry(Colour.RED, 'x'))", "'x' in s.phase or any(e.note == 'x' for e in s.log)"),
        ("", "[p for p in s.peers if p.ready] and sorted(s.peers, key=Server.leads)"),
        ("name = s.friend or 'nobody'\ns.phase = str(name)", "[e for p in s.peers for e in p.log]"),
        ("if s.leads: s.leads()", "any(s == 'x' for s in ['x'])"),
        ("if s.ready: s.role = 'error'", "s.role != 'error'"),
        ("ready = True\ns.ready = ready", "s.marks == set()"),
    ],
)
def test_correct_code_gets_no_warning(step: str, condition: str, tmp_path: Path) -> None:
    assert list_mistakes(check(write(tmp_path, step, condition))) == ()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("condition", "helper"),
    [
        ("any(getattr(self, 'check_' + name)() for name in 'a')", "def check_a(self): return 1 < 2"),
        ("1", "def is_at(self, phase): return self.first.phase == phase"),
        ("1", "def _is_done(self): return self.first.phase == 'done'"),
    ],
)
def test_a_helper_that_is_no_forgotten_property_gets_no_warning(
    condition: str, helper: str, tmp_path: Path
) -> None:
    assert list_mistakes(check(write(tmp_path, condition=condition, members=helper))) == ()


def test_annotations_that_cannot_be_tested_are_ignored(tmp_path: Path) -> None:
    members = """\
class Ranked(Protocol):
    rank: int
other: Ranked | bool = var(3)
def ranks(self, one: Ranked, two: "Missing"):
    return one.rank == two.rank
"""
    assert list_mistakes(check(write(tmp_path, "s.ready = self.ranks is None", members=members))) == ()


@pytest.mark.slow
def test_a_property_that_is_not_checked_gets_no_warning(tmp_path: Path) -> None:
    path = write(tmp_path, condition="not s.leads")
    assert list_mistakes(check(path, properties=["known"])) == ()
    path.write_text(path.read_text() + "class Fixed(Cluster):\n    def safe(self, s): return not s.ready\n")
    assert list_mistakes(explore(catalogue.load_class(path, "Fixed"))) == ()


@pytest.mark.slow
def test_a_function_that_a_method_uses_is_checked(tmp_path: Path) -> None:
    path = write(tmp_path, condition="leads(s)")
    path.write_text(path.read_text() + "def leads(s: Server): return s.role == 'Leader'\n")
    assert get_doubt(check(path)).startswith("leads (cluster.py, line 65): `s.role` is compared")


@pytest.mark.slow
def test_a_proof_has_these_doubts_too(tmp_path: Path) -> None:
    proof = prove(catalogue.load_class(write(tmp_path, condition="s.role == 'Leader'"), ""))
    assert proof.verdict is Verdict.UNDECIDED
    assert "`s.role` is compared with `'Leader'`" in proof.sentence()


@pytest.mark.slow
def test_a_mistake_needs_its_acceptance(tmp_path: Path) -> None:
    path = write(tmp_path, "s.role = 'Leader'", "s.ready")
    refused = dscheck("explore", path)
    assert refused.exit_code == 3
    assert "s1.role = 'Leader' after step(s1)" in refused.output
    assert dscheck("explore", path, *refused.output.split(" anyway, use ")[1].split()).exit_code == 0


@pytest.mark.slow
def test_a_message_takes_positional_arguments(tmp_path: Path) -> None:
    assert list_mistakes(check(write(tmp_path, "s.send(s, Vote('no'))"))) == ()


@pytest.mark.slow
@pytest.mark.sampled(ci=21)
@pytest.mark.parametrize("name", catalogue.names())
def test_a_copy_of_a_catalogue_model_has_no_mistake(name: str, tmp_path: Path) -> None:
    (path := tmp_path / f"{name}.py").write_text(catalogue.text_of(name))
    assert list_mistakes(check(path, states=500, audit="none")) == ()
