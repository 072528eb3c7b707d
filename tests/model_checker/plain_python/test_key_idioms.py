"""The usual ways to use a bag of messages need no search with ordered keys, unless the order does matter."""

from textwrap import indent

import pytest

from dscheck import Verdict, explore
from dscheck.checker.rules.audits import dict_order
from model_checker.plain_python.comparison import Comparison, load_model

pytestmark = pytest.mark.slow

SOURCE = """
from collections import Counter
from dataclasses import dataclass
from typing import NamedTuple

from dscheck import Model, action, always, choose, require, var

class Ask(NamedTuple):
    term: int
    entry: int

class Ack(NamedTuple):
    term: int
    voter: str

class Ping(NamedTuple):
    sender: str

@dataclass
class Box:
    content: object

    @property
    def head(self):
        return next(iter(self.content))

NOTES = (Ack(2, "a"), Ask(1, 5), Ping("p"))

def has_term(bag, cls):
    return any(isinstance(m, cls) and m.term > 1 for m in bag)

def iter_of(bag, cls):
    for m in bag:
        if isinstance(m, cls):
            yield m

def iter_terms(bag):
    for m in bag:
        yield m.term

def iter_content(box):
    for m in box.content:
        yield m

def iter_claimed(bag, taken):
    for m in bag:
        if claim(taken, m):
            yield m

def claim(taken, m):
    taken.add(m)
    return len(taken) == 1

def add(first, second=0):
    return first + second

def head(first=None, *rest):
    return first

def second(*items):
    return items[1]

def list_keys(mapping=(), other=None):
    return list(mapping)

class Notes(Model):
    bag: Counter = var(Counter())
    answers: list = var([])

    @action
    def post(self):
        require(len(self.answers) < 2)
        missing = [m for m in NOTES if m not in self.bag]
        self.bag[choose(missing if self.answers else missing[:1])] = 1

    @action
    def reply(self):
        require(len(self.bag) == 3)
        self.answers.append(self.compute(self.bag))
        self.bag.clear()

    def compute(self, bag):
{body}

    @always
    def answers_agree(self):
        return len(self.answers) < 2 or self.answers[0] == self.answers[1]
"""
"""The bag is filled twice: first in one order, and then in any."""

HARMLESS = [
    "return sum(1 for m in bag if type(m) is Ask)",
    "return any(isinstance(m, Ask | Ack) and m.term > 1 for m in bag)",
    "return any(isinstance(m, (Ask, Ack)) and m.term > 1 for m in bag)",
    "return all(has_term(bag, cls) for cls in (Ask, Ack))",
    "return any(isinstance(m, cls) and m.term > 1 for cls in (Ask, Ack) for m in bag)",
    "return sum(map(len, bag)), set(filter(lambda m: len(m) > 1, bag)), sum(filter(None, bag.values()))",
    "return any(getattr(m, 'term', 0) > 1 for m in bag), sum(hasattr(m, 'voter') for m in bag)",
    "pair = (len(bag), 1)\nreturn add(*pair) + sum(bag.values())",
    "n = 0\nfor m in bag:\n first, *rest = m\n n += len(rest)\nreturn n",
    "return sum((bag + Counter(NOTES[:1])).values()), len(bag - Counter(NOTES[:1]))",
    "c = Counter(NOTES)\nc += bag\nc -= Counter(NOTES[:1])\nreturn sorted(c.values())",
    "c = Counter()\nc.update(bag)\nc.subtract(NOTES[:1])\nreturn set(c.elements())",
    "return max(m.term for m in iter_of(bag, Ask)), set(iter_of(bag, Ping))",
]
NEAR_MISSES = [
    "return [type(m) is Ask for m in bag]",
    "return any(type(m) is not Ask and m.term > 1 for m in bag)",
    "return len({type(m) is Ping: m for m in bag}[False][0] * 'x')",
    "return any(isinstance(m, Ack | Ping) and m.term > 1 for m in bag)",
    "return any(isinstance(m, Ack | tuple) and m.term > 1 for m in bag)",
    "return any(isinstance(m, (Ack, Ask | Ping)) and m.term > 1 for m in bag)",
    "return any(not isinstance(m, Ask | Box) and m.term > 1 for m in bag)",
    "return has_term(bag, Ask) or has_term(bag, Ack | Ping)",
    "return has_term(bag, Ask) or has_term(bag, (Ack, Ping))",
    "return has_term(bag, Ask) or has_term(bag, object)",
    "cls = Ack\nfor _ in range(2):\n found = has_term(bag, cls)\n cls = tuple\nreturn found",
    "Ask = tuple\nreturn any(isinstance(m, Ask) and m.term > 1 for m in bag)",
    "return any(isinstance(m, type(k)) and m.term > 1 for m in bag for k in NOTES)",
    "return list(map(len, bag))",
    "return next(filter(lambda m: len(m) > 1, bag))",
    "return tuple(filter(None, bag))",
    "return any(map(lambda m: m.term > 1, bag))",
    "return any(filter(lambda m: m.term > 1, bag))",
    "taken = set()\nreturn set(filter(lambda m: claim(taken, m), bag))",
    "taken = set()\nany(map(lambda m: claim(taken, m), bag))\nreturn taken",
    "seen = []\nset(map(seen.append, bag))\nreturn seen",
    "rest = map(len, bag)\nany(rest)\nreturn sum(rest)",
    "return set(map(tuple, [bag]))",
    "s = set()\nfor m in filter(lambda m: not s, bag):\n s.add(m)\nreturn s",
    "return any(getattr(m, 'term') > 1 for m in bag)",
    "return any(getattr(m, 'term', None) > 1 for m in bag)",
    "return [hasattr(m, 'voter') for m in bag]",
    "return list(getattr(NOTES[0], 'missing', bag))",
    "return list(getattr(Box(bag), 'content', ()))",
    "return getattr(Box(bag), 'head', None)",
    "box = Box(0)\nbox.extra = bag\nreturn list(getattr(box, 'extra', ()))",
    "return head(*bag)",
    "return second(0, *bag)",
    "return list_keys(*[bag])",
    "return list(second(*(0, bag)))",
    "return any(add(*m[:1], *()) > 1 for m in bag)",
    "return any(second(*m) for m in bag)",
    "first, *rest = bag\nreturn first",
    "_, *rest = bag\nreturn set(rest)",
    "_, *rest = 0, bag\nreturn list(rest[0])",
    "for m in bag:\n first, other, *rest = m\n if other:\n  return True",
    "return list(bag + Counter())",
    "return list(Counter() + bag)",
    "return list(bag - Counter(NOTES[:1]))",
    "c = Counter()\nc += bag\nreturn list(c)",
    "c = Counter()\nc.subtract(bag)\nreturn list(c)",
    "c = Counter()\nc.update(m for m in bag if not c)\nreturn set(c)",
    "c = Counter()\nc.update(map(lambda m: (m, len(c)), bag))\nreturn set(c)",
    "c = Counter()\nfor m in bag:\n c += Counter({0: 2 * len(m) - 3})\nreturn c[0]",
    "c = Counter()\nfor m in bag:\n c = c + Counter({0: 2 * len(m) - 3})\nreturn c[0]",
    "c = Counter()\nfor m in bag:\n c.update([len(m)])\nreturn list(c)",
    "return next(bag.elements())",
    "return list(iter_of(bag, tuple))",
    "return next(iter_of(bag, Ask | Ack))",
    "return any(term > 1 for term in iter_terms(bag))",
    "return set(iter_claimed(bag, set()))",
    "box = Box(())\nlater = iter_content(box)\nbox.content = bag\nreturn list(later)",
    "rest = iter_of(bag, tuple)\nany(rest)\nreturn set(rest)",
]


@pytest.fixture(autouse=True)
def has_no_sample(monkeypatch):
    monkeypatch.setattr(dict_order, "_FOR_SMALL_SEARCH", dict_order.Effort(0, 0))


def write_model(body):
    return SOURCE.format(body=indent(body, " " * 8))


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("body", HARMLESS)
def test_a_harmless_use_needs_no_second_search(body):
    with load_model(write_model(body)) as cls:
        result = explore(cls())
    assert (result.verdict, result.account.left_out) == (Verdict.HOLDS, ())
    assert "the search with ordered keys" not in result.audit_seconds


@pytest.mark.sampled(ci=8)
@pytest.mark.parametrize("body", NEAR_MISSES)
def test_a_use_that_depends_on_the_order_is_found(body):
    comparison = Comparison(write_model(body), depends_only_on_contents=False)
    assert comparison.expected.verdict != "holds"
    assert comparison.compare("default") == []


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    "body",
    [
        "s = set()\ns.update(m for m in bag if not s)\nreturn s",
        "s = set()\ns.update(filter(lambda m: not s, bag))\nreturn s",
        "s = set()\ns.update(map(lambda m: (m, len(s)), bag))\nreturn s",
        "xs = []\nxs.extend(m for m in bag if not xs)\nreturn set(xs)",
        "xs = []\nxs += (m for m in bag if not xs)\nreturn set(xs)",
        "s = set(NOTES)\ns.difference_update(m for m in bag if len(s) == 3)\nreturn s",
        "d = {}\nd.update((m, len(d)) for m in bag)\nreturn set(d.items())",
        "d = {}\nd |= ((m, len(d)) for m in bag)\nreturn set(d.items())",
        "c = Counter()\nc.update(m for m in bag if not c)\nreturn set(c)",
        "c = Counter()\nc.subtract(m for m in bag if not c)\nreturn set(c)",
        "s = set()\nmin((m for m in bag if not s), key=lambda m: (s.add(m), m), default=0)\nreturn s",
    ],
)
def test_an_iterator_may_read_the_container_that_it_updates(body):
    comparison = Comparison(write_model(body), depends_only_on_contents=False)
    assert comparison.expected.verdict == "violated"
    assert comparison.compare("default") == []
