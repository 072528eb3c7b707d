"""Generated loops over sets, tables and messages give the oracle's results although they skip elements.

The models are written to files, because a filter needs the source text. A step stores the loop's result,
and the @counted methods compare the results by their digests.
"""

from __future__ import annotations

import sys
from pathlib import Path
from random import Random
from string import Formatter
from types import ModuleType

import pytest

from dscheck import Model, Verdict, explore
from dscheck.checker.search import auditing
from model_checker.differential import test_symmetry
from model_checker.differential.agreement import compare
from support.doubts import decide_without_coverage

pytestmark = pytest.mark.slow

MODEL = """
from __future__ import annotations
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple
from zlib import crc32
from dscheck.checker.notation import *
from dscheck.checker.notation.values import format_value

class Kind(Enum):
    A = 1
    B = 2

class Pair(NamedTuple):
    kind: object
    n: object
    who: object

@dataclass(frozen=True)
class Wildcard:
    def __eq__(self, other): return True
    def __hash__(self): return 7

class Note(Message):
    n: int

class Peer(Node):
    level: int = var(0)
    marks: dict[Peer, int] = var(each(0))

KINDS = ("a", Kind.B)

class Generated(Model):
    network = {network!r}
    sent: set[tuple] = var(set())
    links: set[tuple[range(2), range(2), Peer]] = var(set())
    table: dict[tuple[range(2), range(2), Peer], tuple] = var(each(("a", 0, None)))
    level: int = var(0)
    result: object = var(None)

    def setup(self):
        self.members = self.make(Peer, 2, "p")
        self.allowed = [1, "b"]
        for p in self.members:
            self.sent.add(("b", 1, p))
            self.links.add((1, 0, p))
            self.table[0, 1, p] = ("b", 1, p)

    @action
    def add(self, p: Peer, n: range(2)):
        require(self.result is None)
        {add}

    @action
    def rise(self, p: Peer):
        require(self.result is None)
        self.level = p.level = p.marks[p] = 1

    @receive
    def on_note(self, p: Peer, m: Note):
        require(self.result is None)

    @action
    def read(self, p: Peer, k: range(2)):
        require(self.result is None)
        seen, group = [], {{p}}
        def bump():
            nonlocal k
            k = 1 - k
            self.level = 1 - self.level
            group.symmetric_difference_update(self.members)
            return True
        {change}
        try:
            {statement}
        except (LookupError, TypeError, ValueError, AttributeError, ArithmeticError, NameError) as error:
            r = type(error).__name__
        self.result = (r, tuple(seen))

    def digest(self):
        return crc32(format_value(self.result).encode())

    @counted
    def first_bit(self): return self.digest() & 1 == 0

    @counted
    def second_bit(self): return self.digest() & 2 == 0

    @counted
    def third_bit(self): return self.digest() & 4 == 0

    @every_step
    def step(self, p: Peer, k: range(2)):
        def evaluate():
            seen, group, bump = [], {{p}}, lambda: True
            try:
                return any({condition} for {target} in {source})
            except (LookupError, TypeError, ValueError, AttributeError, ArithmeticError, NameError):
                return None
        return (before(evaluate), evaluate()) != {forbidden}
"""

ELEMENTS = (
    *('("a", n, p)', '("b", n, p)', "Pair(Kind.B, n, p)", '("c", 2 * n, None)'),
    *("(Wildcard(), n, p)", '("short",)', '"xyz"'),
)
TUPLE_TARGETS = [("m", "m[0]", "m[1]", "m[2]"), ("m", "m[0]", "m.n", "m[-1]"), ("a, b, c", "a", "b", "c")]
COLLECTIONS = {
    "set": ("self.sent", "self.sent.add({element})", TUPLE_TARGETS),
    "finite": ("self.links", "self.links.add((n, choose((0, 1)), p))", TUPLE_TARGETS),
    "values": ("self.table.values()", "self.table[n, n, p] = {element}", TUPLE_TARGETS),
    "items": (
        "self.table.items()",
        "self.table[n, n, p] = {element}",
        [
            ("a, b", "b[0]", "a[1]", "a[2]"),
            ("(a, b, c), m", "m[0]", "a", "c"),
            ("m", "m[1][0]", "m[0][0]", "m[0][2]"),
        ],
    ),
    "messages": (
        "self.in_flight(Note)",
        "q = choose(self.members); require(len(self.in_flight(Note)) < 3); p.send(q, Note(n=n))",
        [("m", "m.src", "m.n", "m.dst")],
    ),
}
CHANGES = {
    "set": ('self.sent.add(("a", 1, p))', 'self.sent.discard(("a", 0, p))', "self.sent = set(self.sent)"),
    "finite": ("self.links.add((0, 1, p))", "self.links.discard((0, 0, p))"),
    "values": ('self.table[1, 1, p] = ("b", 1, p)', "self.table = dict(self.table)"),
    "items": ('self.table[1, 1, p] = ("b", 1, p)', "self.table = dict(self.table)"),
    "messages": ("p.send(p, Note(n=1))",),
}
DURING_LOOP = {
    "values": 'self.table.update({{(1, 1, p): ("b", 1, p)}})',
    "items": 'self.table.update({{(1, 1, p): ("b", 1, p)}})',
    "messages": "p.send(p, Note(n=1))",
}
"""Changes that the body of a loop may make to its collection."""
GRAMMAR = {
    "number": ("k", "k", "1", "self.level", "p.level", "p.marks[p]", "1 - k", "len(seen)", "self.allowed[0]"),
    "test": (
        *('{kind} == "a"', "{kind} in KINDS", "{kind} is not Kind.B", "{kind} not in self.allowed", "{kind}"),
        *("{n} == {number}", "{n} == {number}", "{n} >= {number}", "0 < {n} <= {number}", "1 // {n}", "{n}"),
        *("{who} is p", "{who} != p", "{who} in group", "{who} < p", "{who}.level == 0", "{n} in [k, 2]"),
        *("isinstance({who}, Peer)", "({n}, {who}) == (k, p)", "{n} == undefined", "bump()"),
        "seen.append({n}) is None",
    ),
    "cond": ("{test}", "{test}", "{test} and {cond}", "({test} or {cond})", "not ({cond})"),
    "loop": ("for {target} in {source}",),
    "value": ("{n}", "({n}, {who})", "(bump(), {n})", "({change}, {n})"),
    "statement": (
        *("r = tuple([{value} {loop} if {cond}])", "r = frozenset({{{value} {loop} if {cond} if {test}}})"),
        *("r = any({cond} {loop})", "r = all({cond} {loop})", "r = all({cond} {loop} if {cond})"),
        *("r = sum({cond} {loop})", "r = sum(1 if {cond} else 0 {loop})", "r = sum({n} {loop} if {cond})"),
        *("r = all([{cond} {loop}])", "r = tuple({cond} {loop})", "any = tuple; r = any({cond} {loop})"),
        *(
            "r = next(({value} {loop} if {cond}), None)",
            "r = tuple([{value} for k in (0, 1) {loop} if {cond}])",
        ),
        *(
            "r = tuple(f() for f in [lambda: {n} {loop} if {cond}])",
            "r = any(bump() {loop} for _ in seen if {cond})",
        ),
        "r = tuple([i for i, ({target}) in enumerate({source}) if {cond}])",
        "r = tuple(x for g in [({n} for _ in (0,)) {loop} if {cond}] for x in g)",
        "r = tuple([(x, bump()) for x in ({value} {loop} if {cond})])",
        "r = 0\n{loop}:\n    if {cond}:\n        seen.append({value})",
        "r = 0\n{loop}:\n    if {cond}: continue\n    seen.append({value})\nelse:\n    r = 1",
        "{loop}:\n    if {cond}:\n        seen.append({value})\nr = {n}",
    ),
}


def generate(seed: int) -> str:
    """Return the text of a model."""
    random = Random(seed)
    name = list(COLLECTIONS)[seed % len(COLLECTIONS)]
    source, add, targets = COLLECTIONS[name]
    target, kind, n, who = random.choice(targets)
    rules = GRAMMAR | {"target": (target,), "source": (source,), "kind": (kind,), "n": (n,), "who": (who,)}
    rules |= {"change": (DURING_LOOP.get(name, "0"),)}
    elements = random.sample(ELEMENTS[: random.choice((3, 4, len(ELEMENTS)))], 2)
    rules |= {"element": (f"choose(({', '.join(elements)}))",)}

    def expand(form: str) -> str:
        parts = Formatter().parse(form)
        return "".join(
            text + (expand(random.choice(rules[rule])) if rule else "") for text, rule, *_ in parts
        )

    statement = expand("{statement}").replace("\n", "\n" + 12 * " ")
    return MODEL.format(
        network=random.choice(("set", "bag", "fifo")),
        add=expand(add),
        change=random.choice(("", "", *CHANGES[name])),
        statement=statement,
        condition=expand("{cond}"),
        target=target,
        source=source,
        forbidden=random.choice(("()", "()", "()", "(True, False)")),
    )


def load(text: str, folder: Path, monkeypatch: pytest.MonkeyPatch) -> type[Model]:
    file = folder / "generated.py"
    file.write_text(text)
    module = ModuleType("generated")
    monkeypatch.setitem(sys.modules, "generated", module)
    exec(compile(text, file, "exec"), vars(module))
    return vars(module)["Generated"]  # type: ignore[no-any-return]


@pytest.mark.sampled(ci=44)
@pytest.mark.parametrize("seed", range(1, 41))
def test_generated_loops_agree_with_the_oracle(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Some loops depend on the order of a set. The oracle tries one order, so the search must too.
    monkeypatch.setattr(auditing, "audit_set_order", lambda *_: None)
    model = load(generate(seed), tmp_path, monkeypatch)
    expected = compare(model(), states=60, direct=("off",))
    if expected.findings:
        return
    depth = len(expected.levels) - 1
    if seed % 3 == 0:
        symbolic = explore(model(), engine="symbolic", depth=depth)
        assert (decide_without_coverage(symbolic), list(symbolic.levels)) == (Verdict.HOLDS, expected.levels)
    elif seed % 3 == 1:
        without_digests = type("Symmetric", (model,), dict.fromkeys(("first_bit", "second_bit", "third_bit")))
        test_symmetry.compare(without_digests(), states=60)
