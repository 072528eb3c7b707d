"""Generates random snippets, which mix loops, aliases, generators and changes. Many of them are refused."""

from __future__ import annotations

import re
from random import Random
from textwrap import indent

GRAMMAR = {
    "NODE": ["a", "b", "n", "n", "n", "k", "(n.boss or a)", "nodes[0]", "min(SET, default=a)"],
    "INT": ["1", "m.i", "NODE.x", "NODE.x", "len(SET)", "v", "m.d.get(NODE, 0)", "m.table[NODE]", "len(row)"],
    "SET": ["m.s", "m.s", "m.t", "NODE.votes", "alias", "own", "(m.maybe or own)", "local.get(NODE, own)"],
    "ITEMS": [
        "nodes",
        "nodes",
        "SET",
        "SET",
        "(a, b)",
        "{a, b}",
        "m.d",
        "row",
        "view",
        "set(SET)",
        "sorted(SET)",
        "SET | SET",
        "(k for k in ITEMS if TEST)",
        "[NODE for k in ITEMS]",
        "filter(lambda k: TEST, ITEMS)",
        "[k for k, _ in {(NODE, 1) for k in ITEMS}]",
    ],
    "TEST": [
        "m.p",
        "NODE.flag",
        "NODE in ITEMS",
        "NODE is not NODE",
        "INT < INT",
        "SET",
        "m.maybe is None",
        "w is None",
        "w == NODE",
        "(INT, NODE) < (INT, NODE)",
        "all(TEST for n in ITEMS)",
        "has(ITEMS, lambda k: TEST)",
        "any(TEST for k in ITEMS)",
    ],
    "SIMPLE": [
        "SET.add(NODE)",
        "SET.add(NODE)",
        "SET.discard(NODE)",
        "SET.update(ITEMS)",
        "SET.difference_update(ITEMS)",
        "SET.clear()",
        "alias = SET",
        "own = set(ITEMS)",
        "m.s = set(ITEMS)",
        "NODE.votes = own",
        "m.maybe = {NODE} if TEST else None",
        "local[NODE] = SET",
        "local[NODE] = {NODE}",
        "row.append(NODE)",
        "row.extend(ITEMS)",
        "view = ITEMS",
        "v = INT",
        "v = max((INT for k in ITEMS), default=0)",
        "v = sum(INT for k in ITEMS)",
        "w = NODE if TEST else None",
        "w = find(ITEMS, lambda k: TEST)",
        "local.setdefault(NODE, set()).add(NODE)",
        "local = {k: set(ITEMS) for k in ITEMS}",
        "m.d = {k: INT for k in ITEMS}",
        "NODE.flag = choose((False, True))",
        "m.i = INT",
        "m.p = bool(TEST)",
        "NODE.x = INT",
        "NODE.flag = bool(TEST)",
        "NODE.boss = next(iter(ITEMS), None)",
        "m.d[NODE] = INT",
        "m.d.pop(NODE, None)",
        "m.table[NODE] = INT",
        "require(bool(TEST))",
    ],
}
_HEADERS = {
    "if": ["if TEST:"],
    "for": ["for n in ITEMS:", "for n in ITEMS:", "for k in ITEMS:"],
    "while": ["{turn} = 0\nwhile {turn} < 2:\n    {turn} += 1"],
}
_SYMBOL = re.compile("|".join(GRAMMAR))
_MAX_DEPTH = 3
"""Below this depth, a symbol gets only the rules that have no symbols."""

_START = "n, k, v, w, alias, own, local, row, view = a, b, 0, a.boss, m.t, {b}, {}, [], m.d.keys()"
_END = "m.out = w, frozenset(own), len(row), frozenset(local.get(a, ()))"


def _expand(random: Random, text: str, depth: int = 0) -> str:
    def replace(match: re.Match[str]) -> str:
        rules = [one for one in GRAMMAR[match[0]] if depth < _MAX_DEPTH or not _SYMBOL.search(one)]
        return _expand(random, random.choice(rules), depth + 1)

    return _SYMBOL.sub(replace, text)


def _write_block(random: Random, depth: int, *, is_in_loop: bool) -> str:
    lines = []
    for _ in range(random.randint(1, 2) if depth else random.randint(2, 3)):
        kind = (
            random.choice(["simple", "simple", "simple", "for", "for", "if", "if", "while"])
            if depth < 2
            else "simple"
        )
        if kind == "simple":
            lines.append(_expand(random, "SIMPLE"))
            continue
        lines.append(_expand(random, random.choice(_HEADERS[kind]).format(turn=f"turn{depth}")))
        body = _write_block(random, depth + 1, is_in_loop=is_in_loop or kind != "if")
        if kind == "if" and random.random() < 0.3:
            body += "\n" + random.choice(["continue", "break", "return"] if is_in_loop else ["return"])
        lines.append(indent(body, "    "))
    return "\n".join(lines)


def write_program(seed: int) -> str:
    return "\n".join([_START, _write_block(Random(seed), 0, is_in_loop=False), _END])
