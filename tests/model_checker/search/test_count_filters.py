"""A loop over the items of a bag skips the keys that it rejects with any count, but hides no exception."""

from textwrap import indent

import pytest

from dscheck import explore
from dscheck.checker.rules import system
from model_checker.plain_python.comparison import Comparison, load_model

SOURCE = """
from collections import Counter
from typing import NamedTuple

from dscheck import Model, action, choose, require, var

class Ask(NamedTuple):
    kind: str
    n: int

class Ack(NamedTuple):
    kind: str
    n: int

class Ping(NamedTuple):
    kind: str
    n: int

NOTES = (Ask("ask", 0), Ack("ack", 1), Ping("ping", 2), Ping("ping", 3), Ping("ping", 4))
SPARE = NOTES[-1]

class Bag(Model):
    bag: {cls} = var({cls}())
    out: object = var(None)

    def setup(self):
        self.bag[NOTES[0]] = 1

    @action
    def post(self, n: range(5)):
        require(NOTES[n] not in self.bag)
        self.bag[NOTES[n]] = 1 + n % 2

    @action
    def change(self):
        choose([m for m in self.bag if m.n == 0])
{change}

    def select(self):
        return [m for m, count in self.bag.items() if {test}]

    @action
    def probe(self):
        choose([m for m in self.bag if m.n == 0])
        require(len(self.select()) > 9)
"""
"""Only a narrowed action filters the keys of a dict, so two actions choose a member."""

USUAL_TEST = "count > 0 and m.kind == 'ask'"
WHEN_FULL = "require(len(self.bag) == 5 and self.out is None)\n"


@pytest.fixture(autouse=True)
def narrows_at_once(monkeypatch):
    monkeypatch.setattr(system, "MIN_NARROWING_COST", 0)


def write_model(test=USUAL_TEST, change="require(False)", cls="dict"):
    return SOURCE.format(test=test, change=indent(change, " " * 8), cls=cls)


def count_runs(source, name):
    with load_model(source) as cls:
        result = explore(cls(), direct="off", audit="none", workers=1, auto_walks=False)
    return next(cost.tracked_runs for cost in result.profile if cost.name == name)


def assert_agreement(source, verdict, mode="footprints"):
    comparison = Comparison(source, depends_only_on_contents=False)
    assert comparison.expected.verdict == verdict
    assert comparison.compare(mode) == []


@pytest.mark.sampled(5, ci=1)
@pytest.mark.parametrize(
    "test",
    [
        USUAL_TEST,
        "count and m.n == 0",
        "not (count < 1 or m.kind != 'ask')",
        "count >= m.n and isinstance(m, Ask | Ack)",
        "isinstance(m, Ask | Ack | int)",
    ],
)
def test_the_keys_that_fail_with_any_count_are_not_observed(test):
    assert count_runs(write_model(test), "probe") <= 4


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    "test",
    [
        "count > 1 or m.kind == 'ask'",
        "not (count > 1 and m.kind == 'ack')",
        "not count > 1 and m.kind == 'ping'",
        "(count > 1 or m.n == 0) and m.kind != 'ack'",
        "(count > 1) == (m.kind == 'ask')",
        "(m.n == 1 if count > 1 else m.n == 2)",
        "isinstance(m, Ask | Ping) and count == 1",
        "not isinstance(m, Ask | Ack)",
        "isinstance(m, Ask | None) or m.n | 1 == 3",
    ],
)
def test_a_count_may_decide(test):
    """The assertion fails only if the selection is exactly Python's."""
    expected = f"{{m for m, count in zip(NOTES, (1, 2, 1, 2, 1)) if {test}}}"
    source = write_model(test, WHEN_FULL + f"assert set(self.select()) != {expected}")
    assert_agreement(source, "exception")


@pytest.mark.slow
@pytest.mark.parametrize(
    "test",
    [
        "m.n > 2 and count > m.kind and m.n > 9",
        "count > 1 and 6 // (m.n - 3) and m.n > 9",
        "m.n > 2 and isinstance(m, Ask | m.n) and m.n > 9",
    ],
)
def test_a_test_that_raises_is_not_skipped(test):
    assert_agreement(write_model(test), "exception")


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("mode", ["footprints", "default", "resume", "symbolic", "workers", "prove"])
def test_a_later_value_that_is_no_count_raises(mode):
    assert_agreement(write_model(change=WHEN_FULL + "self.bag[SPARE] = None"), "exception", mode)


@pytest.mark.slow
@pytest.mark.parametrize("audit", ["none", "sample"])
def test_that_exception_is_the_one_of_python(audit):
    with load_model(write_model(change=WHEN_FULL + "self.bag[SPARE] = None")) as cls:
        result = explore(cls(), direct="off", audit=audit)
    assert "TypeError" in str(result)
    assert len(result.trace.steps) == 5


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [
        "self.bag[SPARE] = None\nself.out = len(self.select())\nself.bag[SPARE] = 1",
        "self.bag[Ping('ping', 9)] = None\nself.out = len(self.select())\ndel self.bag[Ping('ping', 9)]",
        "for m, count in self.bag.items():\n if count > 0 and m.kind == 'ack':\n  self.bag[SPARE] = None\n"
        "self.bag[SPARE] = 1",
    ],
)
def test_a_value_that_no_state_has_raises(change):
    assert_agreement(write_model(change=WHEN_FULL + change), "exception")


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("argument", "verdict"),
    [
        ("[SPARE, SPARE, Ping('ping', 9)]", "holds"),
        ("NOTES", "holds"),
        ("m for m in NOTES if self.bag[SPARE] + self.bag[NOTES[0]] < 3", "holds"),
        ("m for m in self.bag", "holds"),
        ("{SPARE: 3}", "holds"),
        ("[[]]", "exception"),
        ("m._replace(n=9) for m in self.bag", "exception"),
    ],
)
def test_an_update_of_a_counter_adds_as_in_python(argument, verdict):
    update = f"self.bag.update({argument})\n"
    check = f"plain.update({argument.replace('self.bag', 'plain')})\nassert self.bag == plain\n"
    if verdict == "exception":
        check = ""
    change = (
        WHEN_FULL + "plain = Counter({m: 1 + m.n % 2 for m in NOTES})\n" + update + check + "self.out = 1"
    )
    assert_agreement(write_model(change=change, cls="Counter"), verdict)


def test_an_update_of_a_counter_reads_only_its_keys():
    change = "require(self.bag[SPARE] == 1)\nself.bag.update([SPARE])"
    assert count_runs(write_model(change=change, cls="Counter"), "change") <= 5
