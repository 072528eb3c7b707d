"""Writes models whose actions choose from a collection of notes, and whose invariants loop over it.

A word in capitals is replaced by one of its forms in the grammar. `m` and `k` are notes, and `p` is a peer.
"""

from __future__ import annotations

import re
from random import Random
from textwrap import indent
from typing import NamedTuple

_MODEL = """\
from collections import Counter
from dataclasses import dataclass
from typing import NamedTuple

from dscheck import Message, Model, Node, action, always, before, budget, choose, every_step
from dscheck import leads_to, receive, require, sometimes, var, volatile


class Peer(Node):
    level: int = volatile(0)
    {peer_variable}


{record}
    kind: str
    n: int
    {destination}


def make_note(q, n):
    return Note(kind="ask" if n < 2 else "ack", n=n{addressed})


class Generated(Model):
    lost: set = var(set())
    flag: bool = var(False)
    crashes: int = budget("crash", {crashes})
    {model_variable}

    def setup(self):
        self.peers = self.make(Peer, {peers}, "p")
        for p in self.peers:
            for n in {initial}:
                self.put(p, p, n)

    def put(self, p, q, n):
        m = make_note(q, n)
{put}

    def drop(self, p, m):
{drop}

    def has_room(self, p):
        return {size} < {capacity}

    def everything(self, p):
        return POOL

    def pending(self, p):
        return [m for m in MEMBERS if TEST]

    def pick(self, p, kind):
        return choose([m for m in MEMBERS if m.kind == kind])

    @action
    def post(self, p: Peer, n: range(3)):
        require(self.has_room(p))
        self.put(p, p, n)
"""
_HANDLER = """
    @receive
    def on_note(self, p: Peer, m: Note):
        require(m.n != p.level)
"""
_HELPERS = """
    def iter_pending(self, p):
        for m in MEMBERS:
            if TEST:
                yield m

    def iter_others(self, p):
        for m in MEMBERS:
            if TEST:
                continue
            sender = m.dst
            if sender.level <= m.n:
                yield m

    def iter_of_kind(self, p, kind):
        yield from (m for m in MEMBERS if m.kind == kind)

    def collect(self, p):
        least = p.level
        found = []
        for m in MEMBERS:
            if m.n >= least and TEST:
                found.append(m)
        return found

    def collect_older(self, p):
        found: list = []
        for k in MEMBERS:
            for m in MEMBERS:
                if m.n < k.n:
                    found.append(m)
        return found
"""
_LIVENESS = """
    @leads_to
    def settles(self, p: Peer):
        return p.level == 1, GOAL
"""
_RECORDS = ("class Note(NamedTuple):", "@dataclass(frozen=True, order=True)\nclass Note:")


class Holder(NamedTuple):
    """A kind of collection."""

    declaration: str
    put: str
    drop: str
    size: str
    members: list[str]
    claims: list[str]


_DICT_MEMBERS = [
    *("POOL", "POOL", "POOL.keys()", "[m for m, c in POOL.items() if c == 1]"),
    *("{m for m, c in POOL.items() if c > m.n}", "[m for m in POOL if POOL[m] > p.level]"),
]
_DICT_CLAIMS = [
    "return all(c < 2 or FACT for m, c in POOL.items())",
    "return all(c <= 2 + p.level for c in POOL.values())",
    "for m, c in POOL.items():\n    if TEST and c > 2:\n        return False\nreturn True",
]
_SET = Holder(
    "pool: set = var(set())",
    "POOL.add(m)",
    "POOL.discard(m)",
    "len(POOL)",
    ["POOL", "POOL", "POOL - self.lost", "POOL - {make_note(p, 0)}", "POOL | self.lost"],
    ["return all(FACT for m in [*POOL, *self.lost])"],
)
_BAG = Holder(
    "pool: dict = var({})",
    "POOL[m] = POOL.get(m, 0) + 1",
    "if POOL.get(m, 0) > 1:\n    POOL[m] -= 1\nelse:\n    POOL.pop(m, None)",
    "sum(POOL.values())",
    _DICT_MEMBERS,
    _DICT_CLAIMS,
)
_COUNTER = _BAG._replace(
    declaration="pool: Counter = var(Counter())",
    put="POOL[m] += 1",
    drop="POOL[m] -= 1\nif POOL[m] <= 0:\n    del POOL[m]",
    members=[*_DICT_MEMBERS, "POOL.elements()", "POOL.elements()"],
)
_DICT = _BAG._replace(put="POOL[m] = 1 + p.level", drop="POOL.pop(m, None)", size="len(POOL)")
_NETWORK = Holder(
    "network = NETWORK",
    "p.send(q, m)",
    "pass",
    "len(POOL)",
    ["POOL", "POOL", "self.in_flight(Note, dst=p)", "self.in_flight(Note, kind='ask')"],
    [],
)

_GRAMMAR = {
    "TEST": [
        *("m.dst is p", "m.dst is not p", "m.kind == 'ask'", "m.n > p.level", "m.n != 1", "m.n == p.level"),
        *("m.dst is p and m.n < 2", "m.dst.level == 0", "self.flag or m.n", "m not in self.lost"),
        *("m.kind == 'ack' or m.dst is p", "not any(k.n > m.n for k in MEMBERS)", "RISK"),
    ],
    "OPTIONS": [
        *("MEMBERS", "MEMBERS", "[m for m in MEMBERS if TEST]", "[m for m in MEMBERS if TEST]"),
        *("(m for m in MEMBERS if TEST)", "{m for m in MEMBERS if TEST}", "self.pending(p)"),
        *("self.everything(p)", "list(OPTIONS)", "tuple(OPTIONS)", "set(MEMBERS)"),
        *("sorted(OPTIONS, key=lambda m: -m.n)", "SORTED"),
        "[m for m in MEMBERS for k in MEMBERS if k.n < m.n]",
        "[k for m in MEMBERS if TEST for k in MEMBERS if k.dst is m.dst]",
    ],
    "CHOICE": [
        *("m = choose(OPTIONS)", "m = choose(OPTIONS)", "m = choose(OPTIONS)\nrequire(TEST)"),
        "found = [m for m in OPTIONS if TEST]\nrequire(found)\nm = choose(found)",
        "found = OPTIONS\nm = choose(found)",
        "m = self.pick(p, choose(('ask', 'ack')))",
        "m = choose(OPTIONS)\nk = choose(OPTIONS)\nrequire(k != m)\nself.drop(p, k)",
        "k = choose(OPTIONS)\nm = choose([m for m in MEMBERS if m.n > k.n])",
        "k = choose(OPTIONS)\nself.drop(p, k)\nm = choose(OPTIONS)",
        "if self.has_room(p):\n    self.put(p, p, 2)\nm = choose(OPTIONS)",
        "p.level = 1 - p.level\nm = choose(OPTIONS)",
        "m, n = choose([(m, n) for m in MEMBERS for n in range(m.n)])\np.level = n",
        "n = choose([m.n for m in MEMBERS if TEST])\nm = make_note(p, n)",
        "n = choose({m.n for m in MEMBERS})\nm = make_note(p, n)",
        "for _ in range(2):\n    m = choose(OPTIONS)\n    require(TEST)",
    ],
    "EFFECT": [
        *("self.drop(p, m)", "self.drop(p, m)\np.level = m.n % 2", "p.level = m.n % 2"),
        "self.drop(p, m)\nif self.has_room(p):\n    self.put(p, m.dst, (m.n + 1) % 3)",
        "self.drop(p, m)\nself.flag = any(k.dst is m.dst for k in MEMBERS)",
        "m.dst.level = sum(1 for k in MEMBERS if k.kind == m.kind) % 2",
        "require(m.n == 2 and not self.lost)\nself.lost.add(m)",
        "for k in [k for k in MEMBERS if k.n <= m.n]:\n    self.drop(p, k)",
        "for k in MEMBERS:\n    if k.kind == 'ack':\n        k.dst.level = 1\nself.drop(p, m)",
        "p.level = 1 if RISK else 0\nself.drop(p, m)",
    ],
    "FACT": [
        *("m.n + p.level < LIMIT", "m.n + m.dst.level < LIMIT", "(m.kind == 'ask' or p.level + 2 < LIMIT)"),
        "(m.n + p.level < LIMIT or any(k.n < m.n for k in MEMBERS))",
        "all(k.n + m.n + p.level < LIMIT + 2 for k in MEMBERS if k.dst is m.dst)",
        *("(RISK or m.n < LIMIT)", "m.n + self.flag + len(self.lost) <= LIMIT"),
    ],
    "CLAIM": [
        *("return all(FACT for m in OPTIONS)", "return all(FACT for m in MEMBERS if TEST)"),
        "return not any(TEST and not FACT for m in MEMBERS)",
        "return all(FACT for p in self.peers for m in MEMBERS)",
        "return all(m.n - k.n + p.level < LIMIT for m in MEMBERS for k in MEMBERS if TEST)",
        "return p.level < 2 and (self.flag or all([FACT for m in MEMBERS]))",
        "for m in OPTIONS:\n    if not FACT:\n        return False\nreturn True",
        "for m in MEMBERS:\n    if TEST:\n        continue\n    assert FACT\nreturn True",
        "for m in MEMBERS:\n for k in MEMBERS:\n  if k != m and not FACT:\n   return False\nreturn True",
        "def is_fine(m):\n    return FACT\nreturn all(is_fine(m) for m in MEMBERS)",
    ],
    "CHANGE": [
        "p.level - before(lambda: p.level) + self.flag < LIMIT - 1",
        "all(m.n + p.level < LIMIT for m in MEMBERS if m not in before(lambda: set(POOL)))",
    ],
    "GOAL": ["p.level == 0", "self.has_room(p)", "all(m.kind == 'ask' for m in MEMBERS)"],
    "FAIRNESS": ["True", "True", "False", "'strong'"],
    "NETWORK": ["'set'", "'set'", "'persistent'", "'bag'", "'fifo'"],
}
_IDIOMS = {
    "TEST": [
        *("isinstance(m, Note | int) and m.n", "isinstance(m, str | int) or m.n == 1"),
        *("getattr(m, 'term', 1) > m.n", "hasattr(m, 'n') and m.n < 2", "type(m) is Note and m.n > 0"),
    ],
    "OPTIONS": [
        *("list(self.iter_pending(p))", "self.iter_pending(p)", "self.iter_others(p)"),
        *("self.iter_of_kind(p, 'ask')", "self.collect(p)", "self.collect(p)", "self.collect_older(p)"),
        *("filter(lambda m: TEST, OPTIONS)", "list(filter(None, MEMBERS))", "map(lambda m: m, OPTIONS)"),
        *("list(filter(lambda m: TEST, MEMBERS))", "[m for m in self.iter_pending(p) if TEST]"),
    ],
    "CHOICE": [
        "n = choose(list(map(lambda m: m.n, OPTIONS)))\nm = make_note(p, n)",
        "later = self.iter_pending(p)\np.level = 1 - p.level\nm = choose(list(later))",
        "later = self.iter_pending(p)\nif self.has_room(p):\n    self.put(p, p, 2)\nm = choose(later)",
        "k = choose(OPTIONS)\nm = max([m for m in MEMBERS if m.dst is k.dst], key=lambda m: m.n)",
    ],
    "CLAIM": [
        "return all(map(lambda m: FACT, OPTIONS))",
        "return not any(filter(lambda m: not FACT, MEMBERS))",
        "for m in self.iter_pending(p):\n    assert FACT\nreturn True",
    ],
}
_COUNTED_MEMBERS = [
    "[m for m, c in POOL.items() if c > 0 and m.kind == 'ask']",
    "[m for m, c in POOL.items() if c and m.dst is p]",
    "[m for m, c in POOL.items() if not (c < 2 or m.n == 1)]",
    "[m for m, c in POOL.items() if c > 1 or m.n == p.level]",
]
FIRST_WITH_IDIOMS = 1000
"""From this seed on, models also have helpers with loops, `filter`, `map`, and tests of counts."""
_RISKS = ("6 // (3 - m.n - m.dst.level) > 2", "(1, 0, 1)[m.n + p.level]")
"""Tests that raise for some members. A model has at most one, so all its exceptions are of one class."""


class Program(NamedTuple):
    source: str
    live_source: str
    """The same with a liveness property."""


def generate(seed: int) -> Program:
    rng = Random(seed)
    holder = rng.choice([_SET, _SET, _BAG, _COUNTER, _DICT, _NETWORK])
    is_network = holder is _NETWORK
    is_per_peer = not is_network and rng.random() < 0.25
    grammar = _GRAMMAR | {
        "POOL": ["self.in_flight(Note)" if is_network else "p.pool" if is_per_peer else "self.pool"],
        "MEMBERS": holder.members,
        "SORTED": ["sorted(OPTIONS, key=lambda m: m.kind)" if is_network else "sorted(OPTIONS)"],
        "CLAIM": _GRAMMAR["CLAIM"] + holder.claims,
        "RISK": [rng.choice(_RISKS) if rng.random() < 0.3 else "m.n + p.level > 1"],
        "LIMIT": ["3" if rng.random() < 0.25 else "4"],
    }
    has_idioms = seed >= FIRST_WITH_IDIOMS
    if has_idioms:
        grammar |= {word: grammar[word] + forms for word, forms in _IDIOMS.items()}
        if holder in (_BAG, _COUNTER, _DICT):
            grammar["MEMBERS"] = holder.members + _COUNTED_MEMBERS
        if holder is _COUNTER:
            holder = holder._replace(put="POOL.update([m])")
    if is_network:  # a variable cannot hold a message in flight
        grammar["EFFECT"] = [effect for effect in grammar["EFFECT"] if "lost" not in effect]
        grammar["CHOICE"] = [choice for choice in grammar["CHOICE"] if "make_note" not in choice]

    def expand(text: str) -> str:
        return re.sub(r"\b[A-Z]{4,}\b", lambda word: expand(rng.choice(grammar[word[0]])), text)

    def write_method(decorator: str, name: str, body: str) -> str:
        return f"\n    @{decorator}\n    def {name}(self, p: Peer):\n{indent(expand(body), ' ' * 8)}\n"

    source = _MODEL.format(
        peer_variable=holder.declaration if is_per_peer else "",
        model_variable="" if is_per_peer else holder.declaration,
        record="class Note(Message):" if is_network else rng.choice(_RECORDS),
        destination="" if is_network else "dst: Peer",
        addressed="" if is_network else ", dst=q",
        crashes=int(rng.random() < 0.15),
        peers=2 if is_per_peer else rng.choice([2, 2, 3]),
        initial=() if is_network else rng.choice([(), (0,), (0,), (1,), (0, 2)]),
        put=indent(holder.put, " " * 8),
        drop=indent(holder.drop, " " * 8),
        size=holder.size,
        capacity=2 if is_per_peer else rng.choice([2, 3, 3]),
    )
    source += _HANDLER if is_network else ""
    source += _HELPERS if has_idioms else ""
    for number in range(rng.randint(1, 2)):
        source += write_method("action(fair=FAIRNESS)", f"handle_{number}", "CHOICE\nEFFECT")
    for number in range(rng.randint(1, 2)):
        source += write_method("always", f"claim_{number}", "CLAIM")
    if rng.random() < 0.2:
        source += write_method("every_step", "changes_little", "return CHANGE")
    if rng.random() < 0.2:
        source += write_method("sometimes", "gets_there", "return p.level == 1 and GOAL")
    source = expand(source)
    return Program(source, source + expand(_LIVENESS))
