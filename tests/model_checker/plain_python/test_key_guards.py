"""A test of a key's fields can make the order of a dict harmless, but only for the keys that pass it."""

from textwrap import indent

import pytest

from dscheck import Verdict, explore
from dscheck.checker.rules.audits import dict_order
from model_checker.plain_python.comparison import Comparison, load_model

pytestmark = pytest.mark.slow

SOURCE = """
from typing import NamedTuple

from dscheck import Model, action, always, choose, require, var

class Entry(NamedTuple):
    term: int

class Note(NamedTuple):
    kind: str
    entry: object

class Other(NamedTuple):
    kind: str

NOTES = (Note("accept", Entry(2)), Note("probe", None), Note("reject", Entry(0)))
ACCEPT, PROBE = "accept", "probe"

def has_term(bag, kind):
    return any(m.kind in ("accept", kind) and m.entry.term > 1 for m in bag)

def has_term_in(bag, *kinds):
    return any(m.kind in kinds and m.entry.term > 1 for m in bag)

def has_term_after_assignment(bag, kind):
    kind = "probe"
    return any(m.kind in ("accept", kind) and m.entry.term > 1 for m in bag)

class Notes(Model):
    bag: dict = var({{}})
    wanted: str = var("probe")
    answer: object = var(None)

    @action
    def post(self):
        self.bag[choose([m for m in NOTES if m not in self.bag])] = 1

    @action
    def reply(self):
        require(len(self.bag) == 3 and self.answer is None)
        self.answer = self.compute(self.bag)

    def compute(self, bag):
{body}

    @always
    def has_accepted(self):
        return self.answer is not False
"""
HARMLESS = [
    "return any(m.kind == 'accept' and m.entry.term > 1 for m in bag)",
    "return any(m.entry.term > 1 for m in bag if m.kind != PROBE)",
    "return not all(m.kind == 'probe' or m.entry.term < 2 for m in bag)",
    "return any(not (m.entry is None or m.entry.term < 2) for m in bag)",
    "for m in bag:\n if m.kind == ACCEPT:\n  if m.entry.term > 1:\n   return True\nreturn False",
    "return has_term(bag, 'reject')",
    "return has_term_in(bag, 'accept', 'reject')",
]
NEAR_MISSES = [
    "return any(m.kind != 'reject' and m.entry.term > 1 for m in bag)",
    "return any(m.entry.term > 1 and m.kind == 'accept' for m in bag)",
    "return any(m.kind == 'accept' or m.entry.term > 1 for m in bag)",
    "return any((m.kind == 'accept' or m.kind == 'probe') and m.entry.term > 1 for m in bag)",
    "return any(not (m.kind == 'probe' and m.entry) and m.entry.term > 1 for m in bag)",
    "return any((m.kind == 'reject' and m.entry.term > 1, m.entry.term > 1)[1] for m in bag)",
    "return any(m.kind in ('accept', self.wanted) and m.entry.term > 1 for m in bag)",
    "return any(isinstance(m, Note) and m.entry.term > 1 for m in bag)",
    "return any(not isinstance(m, Other) and m.entry.term > 1 for m in bag)",
    "return any(k.kind == 'accept' and m.entry.term > 1 for m in bag for k in bag)",
    "return any(m.kind == 'accept' and any(m.entry.term > 1 for m in bag) for m in bag)",
    "ACCEPT = 'probe'\nreturn any(m.kind in ('accept', ACCEPT) and m.entry.term > 1 for m in bag)",
    "for m in bag:\n if m.kind == 'reject':\n  pass\n elif m.entry.term > 1:\n  return True",
    "for m in bag:\n if m.kind == 'reject':\n  m.entry.term\n if m.entry.term > 1:\n  return True",
    "for m in bag:\n if m.kind != 'probe':\n  return m.entry.term > 1",
    "del bag[NOTES[2]]\nbag[Note('probe', 0)] = 1\nreturn has_term(bag, 'probe')",
    "return has_term(bag, 'reject') and has_term(bag, 'probe')",
    "return all(has_term(bag, kind) for kind in ('reject', 'probe'))",
    "return has_term(bag, kind='probe')",
    "return has_term_in(bag, 'accept', self.wanted)",
    "return has_term_after_assignment(bag, 'reject')",
]
"""With the keys in sorted order, each of these returns True. With another, it raises or returns False."""


@pytest.fixture(autouse=True)
def has_no_sample(monkeypatch):
    monkeypatch.setattr(dict_order, "_FOR_SMALL_SEARCH", dict_order.Effort(0, 0))


def write_model(body):
    return SOURCE.format(body=indent(body, " " * 8))


@pytest.mark.parametrize("body", HARMLESS)
def test_a_guard_makes_the_order_harmless(body):
    with load_model(write_model(body)) as cls:
        result = explore(cls())
    assert (result.verdict, result.states, result.account.left_out) == (Verdict.HOLDS, 9, ())
    assert "the search with ordered keys" not in result.audit_seconds


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("body", NEAR_MISSES)
def test_an_order_that_a_guard_leaves_open_is_found(body):
    comparison = Comparison(write_model(body), depends_only_on_contents=False)
    assert comparison.expected.verdict != "holds"
    assert comparison.compare("default") == []
