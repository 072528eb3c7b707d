"""In direct runs, a helper gives what it gives in Python."""

from __future__ import annotations

import pytest

from model_checker.plain_python.comparison import Comparison

pytestmark = pytest.mark.slow

SOURCE = """
from dataclasses import dataclass
from dscheck import Model, action, always, before, choose, every_step, require, var

VISITED = set()

@dataclass(frozen=True)
class Item:
    n: int

class Helped(Model):
    log: list[Item] = var([])
    rows: list[list[int]] = var([[]])
    seen: object = var(None)

    def total(self):
        return sum(item.n for item in self.log)

    def twice(self):
        return 2 * self.total()

    def select(self, n):
        return [item for item in self.log if item.n == n]

    def first(self):
        return self.log[0] if self.log else None

    def row(self):
        return self.rows[0]

    def drop(self):
        return self.log.pop().n if len(self.log) > 1 else -1

    def pick(self):
        return pick_any() if self.log else 0

    def visit(self):
        is_new = 0 not in VISITED
        VISITED.add(0)
        return is_new

    def is_seen(self):
        return any(item.n == self.seen for item in self.log)

    def describe(self, value):
        return repr(value)

    @action
    def add(self, n: range(2)):
        require(len(self.log) < 3)
        self.log.append(Item(n))

    @action
    def look(self):
        BODY

    # MORE

    @always
    def is_short(self):
        return len(self.log) < 5

def pick_any():
    return choose((1, 2))
"""

BODIES = {
    "a change": "a = self.twice(); self.log.append(Item(1)); self.seen = a, self.twice(); self.log.pop()",
    "after an assignment": "a = self.total(); self.log = self.log[1:]; self.seen = a, self.total()",
    "a variable that it reads in other states": "self.seen = 1; require(self.is_seen()); self.seen = 2",
    "a changed result": "self.select(1).append(0); self.seen = len(self.select(1))",
    "a part of the state": "require(len(self.row()) < 2); self.row().append(self.total())",
    "a change in some states": "self.seen = self.drop(), self.drop()",
    "a change that undoes the caller's": "self.log.append(Item(1)); self.seen = self.drop()",
    "a choice in some states": "self.seen = self.pick(), self.pick()",
    "a global": "VISITED.clear(); self.seen = self.visit(), self.visit(); VISITED.clear()",
    "identity": "self.seen = self.first() is (self.log[0] if self.log else None)",
    "equal arguments": "self.seen = self.describe(choose((1, True, 1.0, (1,), (True,))))",
    "a mutable argument": "self.seen = self.describe(list(self.log))",
}


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("name", BODIES)
def test_a_helper_gives_what_it_gives_in_python(name):
    source = SOURCE.replace("BODY", BODIES[name])
    assert Comparison(source, depends_only_on_contents=True).compare("direct") == []


@pytest.mark.parametrize(("limit", "verdict"), [(5, "violated"), (6, "holds")])
def test_a_step_property_is_reused_only_for_the_same_two_states(limit, verdict):
    check = f"@every_step\n    def check(self): return before(lambda: len(self.log)) + self.total() < {limit}"
    source = SOURCE.replace("BODY", "self.log = self.log[:-2]").replace("# MORE", check)
    comparison = Comparison(source, depends_only_on_contents=True)
    assert (comparison.expected.verdict, comparison.compare("direct")) == (verdict, [])
