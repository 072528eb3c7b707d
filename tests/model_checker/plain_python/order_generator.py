"""Generates models in which the order of a dict's keys can matter only in a rare state.

Two replicas get the same entries, each in any order. Once they have all, both run the same random code, and
their answers must agree.
"""

from __future__ import annotations

import re
from random import Random
from textwrap import indent

from model_checker.plain_python.generator import Program

_MODEL = """\
import json
from collections import Counter, OrderedDict, defaultdict
from copy import deepcopy
from dataclasses import dataclass

from dscheck import Message, Model, Node, action, always, choose, receive, require, var


@dataclass
class Box:
    content: object

    @property
    def listed(self):
        return list(self.content)


class Rank:
    def __init__(self, number):
        self.number = number

    def __lt__(self, other):
        return self.number // 10 < other.number // 10


class Sync(Message):
    entries: dict


def first(items):
    for item in items:
        return item


def claim(taken, item):
    taken.add(item)
    return True


class Replica(Node):
    held: dict = var({{}})
    nested: object = var(None)
    table: dict = var({{"a": 0, "b": 0, "c": 0}})
    copied: dict = var({{}})
    phase: int = var(0)
    answer: object = var(None)


class Replicas(Model):
    def setup(self):
        self.left, self.right = self.make(Replica, 2, "r")

    @action
    def learn(self, r: Replica):
        require(r is self.left or self.left.phase == 3)
        missing = [key for key in "abc" if key not in r.held]
        key = choose(missing[:1] if r is self.left else missing)
        r.held[key] = {values}[key]

    @action
    def pass_on(self, r: Replica):
        require(len(r.held) == 3 and r.phase == 0)
        r.phase = 2
        {passing}

    @receive
    def on_sync(self, r: Replica, m: Sync):
        r.copied, r.phase = dict(m.entries), 2

    @action
    def reply(self, r: Replica):
        require(r.phase == 2)
        r.answer, r.phase = self.compute({holder}), 3

    def compute(self, d):
        n, xs, s, e = 0, [], set(), {{}}
{body}
"""
_PROPERTY = """
    @always
    def answers_agree(self):
        return self.right.phase < 3 or self.left.answer == self.right.answer
"""
ROUTES = (
    ("pass", "r.held"),
    ("r.copied.update(r.held)", "r.copied"),
    ("r.nested = [Box(dict(r.held))]", "r.nested[0].content"),
    ("r.table = {k: v for k, v in r.held.items()}", "r.table"),
    ("r.phase = 1; r.send(r, Sync(entries={**r.held}))", "r.copied"),
)
"""How the dict gets to another holder, and the expression for it there."""

_GRAMMAR = {
    "DICT": [
        *(
            "d",
            "d",
            "d",
            "dict(DICT)",
            "DICT.copy()",
            "{**DICT}",
            "(e | DICT)",
            "Box(DICT).content",
            "[DICT][0]",
        ),
        *("{k: NUMBER for k, v in DICT.items()}", "dict.fromkeys(KEYS, 1)", "dict(sorted(DICT.items()))"),
    ],
    "KEYS": [
        *(
            "DICT",
            "DICT.keys()",
            "list(KEYS)",
            "sorted(KEYS)",
            "[*KEYS]",
            "Box(DICT).listed",
            "list(KEYS)[:2]",
        ),
        *("[k for k, v in DICT.items() if TEST]", "(k for k, v in DICT.items() if TEST)", "reversed(DICT)"),
    ],
    "PAIRS": [
        "DICT.items()",
        "list(DICT.items())",
        "[(k, d[k]) for k in KEYS]",
        "((k, d[k] + n) for k in KEYS)",
    ],
    "NUMBER": [
        "v",
        "v",
        "1",
        "n",
        "d[k]",
        "len(s)",
        "len(xs)",
        "e.get(k, 0)",
        "e.get('a', 0)",
        "(NUMBER + NUMBER)",
    ],
    "TEST": [
        "v > 1",
        "k != 'a'",
        "NUMBER == 1",
        "v in s",
        "k in e",
        "not xs",
        "claim(s, k)",
        "(TEST or TEST)",
    ],
    "EFFECT": [
        *(
            "n += NUMBER",
            "n = NUMBER",
            "xs.append(NUMBER)",
            "xs += [k]",
            "s.add(NUMBER)",
            "s.discard(NUMBER)",
        ),
        *("e[k] = NUMBER", "e['a'] = NUMBER", "e.setdefault('a', v)", "e.pop('a', 0)", "t = NUMBER; n += t"),
        *("if TEST: break", "if TEST: continue", "if TEST: return 7", "if TEST: return k", "if TEST: n = 5"),
        *("if TEST: s.clear()", "t = xs; t.append(v)", "n -= sum(e.values())"),
    ],
    "RESULT": [
        *(
            "n",
            "n",
            "s",
            "e",
            "xs",
            "len(xs)",
            "set(xs)",
            "list(e)",
            "dict(DICT)",
            "sorted(KEYS)",
            "first(KEYS)",
        ),
        *("sum(NUMBER for k, v in PAIRS)", "any(TEST for k, v in PAIRS)", "all(TEST for k, v in PAIRS)"),
        *("max(DICT.values(), default=0)", "min(KEYS, key=d.get, default=0)", "{v: k for k, v in PAIRS}"),
        *("min(KEYS, key=lambda k: (d[k], k), default=0)", "(RESULT, RESULT)", "(RESULT, n, s, e)"),
    ],
}


def write_model(
    body: str, route: tuple[str, str] = ROUTES[0], values: tuple[float, ...] = (1, 2, 2)
) -> Program:
    """`body` is that of a function of the dict `d`."""
    passing, holder = route
    entries = dict(zip("abc", values, strict=True))
    source = _MODEL.format(body=indent(body, " " * 8), passing=passing, holder=holder, values=entries)
    return Program(source + _PROPERTY, source, frozenset(), depends_only_on_contents=False)


def _expand(text: str, rng: Random) -> str:
    return re.sub("|".join(_GRAMMAR), lambda found: _expand(rng.choice(_GRAMMAR[found[0]]), rng), text)


def generate_ordered(seed: int) -> Program:
    rng = Random(seed)
    loops = [
        "for k, v in PAIRS:\n" + "    EFFECT\n" * rng.randint(1, 3) for _ in range(rng.choice((0, 1, 1, 2)))
    ]
    body = _expand("".join(loops) + "return RESULT", rng)
    return write_model(body, rng.choice(ROUTES), tuple(rng.choices((1, 2, 3), k=3)))
