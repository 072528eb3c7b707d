"""A helper whose loop only selects or maps elements is treated as a comprehension, and no other is."""

import ast
from textwrap import indent

import pytest

from dscheck import Model, action, always, choose, explore, var
from dscheck.checker.rules import system
from dscheck.checker.rules.loop_helpers import as_comprehension

REWRITTEN = {
    "yield from xs": "return (_ITEM_ for _ITEM_ in xs)",
    "for m in xs:\n yield m + 1": "return (m + 1 for m in xs)",
    "'A docstring.'\nyield from (m for m in xs)": "return (m for m in xs)",
    "for m in xs:\n if m:\n  for k in m:\n   yield k": "return (k for m in xs if m for k in m)",
    "for m in xs:\n a, b = m\n yield a": "return (a for m in xs for a, b in (m,))",
    "n = 1\nout: list = []\nfor m in xs:\n if m < n: continue\n out.append(m)\nreturn out": (
        "n = 1\nreturn [m for m in xs if not m < n]"
    ),
}
KEPT = [
    "yield from (n := xs)",
    "n = 1\nfor m in xs:\n yield m + n",
    "for m in xs:\n yield m\n yield m",
    "for m in xs:\n yield m\nelse:\n yield 0",
    "for m in xs:\n if m:\n  break\n yield m",
    "for m in xs:\n if m:\n  yield m\n else:\n  yield 0",
    "for m in xs:\n if m:\n  continue\n else:\n  print(m)\n yield m",
    "for m in xs:\n yield",
    "for m in xs:\n k = yield m\n yield k",
    "for m in xs:\n if (k := m):\n  yield k",
    "for xs in xs:\n yield xs",
    "for m in xs:\n m = m + 1\n yield m",
    "for m in xs:\n if m or last:\n  last = m\n  yield m",
    "for m in xs:\n m.seen = True\n yield m",
    "for m in xs:\n yield locals()",
    "out = []\nfor m in xs:\n if m not in out:\n  out.append(m)\nreturn out",
    "out = [0]\nfor m in xs:\n out.append(m)\nreturn out",
    "out = []\nfor m in xs:\n out.append(m)\nreturn xs",
    "out = []\nfor m in xs:\n out.append(*m)\nreturn out",
    "m = 0\nout = []\nfor m in xs:\n out.append(m)\nreturn out",
]


def parse_function(body):
    return ast.parse(f"def helper(xs):\n{indent(body, ' ')}").body[0]


@pytest.mark.parametrize(("body", "expected"), REWRITTEN.items())
def test_a_simple_loop_becomes_a_comprehension(body, expected):
    assert ast.unparse(as_comprehension(parse_function(body))) == ast.unparse(parse_function(expected))


def test_other_helpers_are_kept():
    functions = list(map(parse_function, KEPT))
    assert [ast.unparse(one) for one in functions if as_comprehension(one) is not one] == []


class Jobs(Model):
    queued: set = var(set())

    def setup(self):
        self.queued = set(range(4))

    def iter_odd(self):
        for job in self.queued:
            if job % 2:
                yield job

    def list_odd(self):
        found = []
        for job in self.queued:
            if job % 2:
                found.append(job)
        return found


class Yielding(Jobs):
    @action
    def finish(self):
        self.queued.remove(choose(list(self.iter_odd())))

    @always
    def are_small(self):
        return all(job < 4 for job in self.iter_odd())


class Appending(Jobs):
    @action
    def finish(self):
        self.queued.remove(choose(self.list_odd()))


class Filtering(Jobs):
    @action
    def finish(self):
        self.queued.remove(choose(list(map(abs, filter(lambda job: job % 2, self.queued)))))


class Skipping(Jobs):
    @action
    def finish(self):
        rest = self.iter_odd()
        next(rest, None)
        self.queued.remove(choose(list(rest)))


class Remembering(Jobs):
    @action
    def finish(self):
        seen = set()
        self.queued.remove(choose([job for job, _ in self.iter_first(seen)]))

    def iter_first(self, seen):
        for job in self.queued:
            if not seen:
                yield job, seen.add(job)


class CallingAnArgument(Jobs):
    @action
    def finish(self):
        pop = [False, False, False, True].pop
        self.queued.remove(choose(list(filter(lambda _: pop(), self.queued))))


@pytest.mark.parametrize(
    ("cls", "counts", "narrowed"),
    [
        (Yielding, (4, 4), {"finish", "are_small"}),
        (Appending, (4, 4), {"finish"}),
        (Filtering, (4, 4), {"finish"}),
        (Skipping, (2, 1), set()),
        (Remembering, (5, 4), set()),
        (CallingAnArgument, (5, 4), set()),
    ],
)
def test_only_a_pure_helper_is_narrowed(cls, counts, narrowed, monkeypatch):
    monkeypatch.setattr(system, "MIN_NARROWING_COST", 0)
    monkeypatch.setattr(system, "MIN_SPLIT_COST", 0)
    result = explore(cls(), direct="off", audit="none", workers=1, auto_walks=False)
    assert (result.states, result.transitions) == counts
    assert result.graph.system.member_methods == narrowed
