"""Builds a pattern by anti-unification: it has what the base and the probe share, and holes for the rest."""

import re
from collections import defaultdict
from collections.abc import Mapping, Set
from dataclasses import replace
from itertools import takewhile
from typing import Final

from dscheck.common.lexicon.members import REFERENCE_WORDS
from dscheck.testing.handlers.comparison.holes import (
    INTEGER_TEXT,
    Expiry,
    Hole,
    PossibleId,
    Superset,
    Template,
    Time,
    Variable,
    Wildcard,
    name_key,
    normalize_token,
    read_integer,
)
from dscheck.testing.handlers.comparison.outcomes import Outcome
from dscheck.testing.handlers.comparison.tables import name_tables
from dscheck.testing.handlers.comparison.times import (
    ISO_TIME,
    STREAM_ID,
    TICK_SECONDS,
    TIME_TEXT,
    is_number,
    read_time,
)
from dscheck.testing.handlers.comparison.values import (
    ENTRY,
    UUID_TEXT,
    Bag,
    Node,
    Symbol,
    Value,
    build_bag,
    extend_field,
    is_entry,
    pair_items,
    pair_similar,
)
from dscheck.testing.handlers.databases.base import TimeToLive

_TOKEN_TEXT: Final = r"[\w+/=.$%-]+"
_WORD: Final = re.compile(rf"((?:{ISO_TIME}|[\w+/=.$%-])+)")
_PIECE: Final = re.compile(rf"({ISO_TIME}|{UUID_TEXT}|{STREAM_ID}\b|\d+\.\d+(?:e-\d+)?\b|[^\W_]+)")
_DELIMITED: Final = re.compile(rf"{TIME_TEXT}|{UUID_TEXT}|[\d.]+|[0-9a-f]{{8,}}")
"""Pieces that are whole values. Any other may be a part of a token that contains punctuation."""
_FRACTION: Final = re.compile(r"-?\d+(?:\.\d+)?(?:e-\d+)?")
_MIN_TOKEN_LENGTH: Final = 6
_MIN_SKIP: Final = 100
"""Numbers that differ by less between the base and the probe are neither ids nor tokens."""
_MAX_SKIP: Final = 10**9
_TOKENS: Final = ("tokens",)


class PatternBuilder:
    """Builds the patterns of one serial order.

    Args:
        unstable: Values of the probe that get a wildcard in place of a variable.
    """

    def __init__(self, base: Outcome, probe: Outcome, unstable: Set[Value] = frozenset()) -> None:
        self.holes: set[Hole] = set()
        self.opaque_fields: set[str] = set()
        self.has_unsure_time = False
        """Whether a number was taken for a time, although a later probe may show that it is a constant."""
        self._base = base
        self._probe = probe
        self._unstable = unstable
        self._id_fields = _find_id_fields(base)
        self._new_ids = _find_new_ids(base, self._id_fields)

    def build(self, base: Value, probe: Value, field: str, *, is_member: bool = False) -> Value:
        if is_entry(base) and is_entry(probe):
            key = self.build(base.items[0], probe.items[0], field or name_key(base.items[0]), is_member=True)
            item = self.build(base.items[1], probe.items[1], extend_field(field, name_key(key)))
            return Node(ENTRY, (key, item))
        if isinstance(base, Node) and isinstance(probe, Node):
            return self._build_node(base, probe, field)
        if isinstance(base, Bag) and isinstance(probe, Bag):
            return self._build_bag(base, probe, field)
        if isinstance(base, Symbol) and base.is_opaque:
            self.opaque_fields.add(field)
        if isinstance(base, str) and isinstance(probe, str) and not _is_one_value(base, probe):
            return self._build_text(base, probe, field)
        return self._build_leaf(base, probe, field, is_unnamed=is_member or field.endswith((")", "]")))

    def _build_node(self, base: Node, probe: Node, field: str) -> Value:
        if (pairs := pair_items(base, probe)) is None:
            return self._add(Wildcard(field, base))
        items = tuple(self.build(first, second, extend_field(field, step)) for step, first, second in pairs)
        return base._replace(items=items, names=tuple(step for step, _, _ in pairs if isinstance(step, str)))

    def _build_bag(self, base: Bag, probe: Bag, field: str) -> Value:
        firsts, seconds = base.subtract(probe), probe.subtract(base)
        pairs = [(member, member) for member in base.subtract(build_bag(firsts))]
        if len(firsts) == len(seconds):
            pairs += pair_similar(firsts, seconds)
        members = build_bag(self.build(first, second, field, is_member=True) for first, second in pairs)
        return members if len(firsts) == len(seconds) else self._add(Superset(field or "keys", base, members))

    def _build_text(self, base: str, probe: str, field: str) -> Value:
        pairs = [pair for pair in _align_text(base, probe) if any(pair)]
        parts = [self._build_leaf(first, second, field, is_unnamed=True) for first, second in pairs]
        if len(parts) == 1:
            return parts[0]
        if not any(isinstance(part, Hole) for part in parts):
            return base
        numbers = [index for index, (first, _) in enumerate(pairs) if first.isdigit()]
        for position, index in enumerate(numbers):
            if isinstance(number := parts[index], PossibleId):
                parts[index] = replace(number, position=position)
        regex = "".join(
            f"({_choose_regex(part, second)})" if isinstance(part, Hole) else re.escape(first)
            for part, (first, second) in zip(parts, pairs, strict=True)
        )
        return Template(field, base, tuple(parts), re.compile(regex, re.DOTALL))

    def _build_leaf(self, base: Value, probe: Value, field: str, *, is_unnamed: bool) -> Value:
        if hole := self._build_time(base, probe, field):
            return self._add(hole)
        if base != probe:
            return self._add(self._build_generated(base, probe, field))
        number = read_integer(base)
        tables = tuple(table for table, ids in self._new_ids.items() if number in ids)
        if table := self._id_fields.get(field):
            return self._add(Variable(field, base, table, number, True)) if table in tables else base
        if tables and not is_unnamed:
            tables = _select_referenced(field, tables)
        return self._add(PossibleId(field, base, tables, is_named=not is_unnamed)) if tables else base

    def _build_time(self, base: Value, probe: Value, field: str) -> Hole | None:
        run = self._base
        if isinstance(base, TimeToLive):
            expiry = Expiry(field, base, run.start, run.end)
            is_typed = isinstance(probe, TimeToLive)
            return expiry if expiry.matches(probe, self._probe) else Wildcard(field, base, is_typed, expiry)
        first, second = read_time(base, run.start), read_time(probe, run.start)
        if first is None or second is None:
            return None
        if base == probe and (first != round(first, 3) or self._probe.start - run.start > TICK_SECONDS):
            return None  # the clock would have advanced
        self.has_unsure_time |= base == probe and is_number(base)
        rounding = 1 if first.is_integer() and second.is_integer() else 0.01
        time = Time(field, base, first - run.end - rounding, first - run.start + rounding)
        return time if time.matches(probe, self._probe) else Wildcard(field, base, is_typed=True, time=time)

    def _build_generated(self, base: Value, probe: Value, field: str) -> Hole:
        """Name a variable by its value in the probe, where the ids of different generators differ."""
        first, second = read_integer(base), read_integer(probe)
        if first is not None and second is not None:
            skip = second - first
            if abs(skip) >= _MIN_SKIP and second not in self._unstable:
                return Variable(field, base, skip if abs(skip) < _MAX_SKIP else _TOKENS, second, True)
        elif _is_token(base) and _is_token(probe) and normalize_token(probe) not in self._unstable:
            return Variable(field, base, _TOKENS, normalize_token(probe), False)
        return Wildcard(field, base, is_typed=type(base) is type(probe))

    def _add(self, hole: Hole) -> Hole:
        self.holes.add(hole)
        return hole


def _find_id_fields(run: Outcome) -> dict[str, str]:
    """Return the table that generates the ids of each field in `Table.ids`."""
    return {
        extend_field(name, column): source + name.removeprefix(table.name)
        for name, table in name_tables(run.tables).items()
        for column, source in table.ids.items()
    }


def _find_new_ids(run: Outcome, id_fields: Mapping[str, str]) -> dict[str, set[object]]:
    final: dict[str, set[object]] = defaultdict(set)
    initial: dict[str, set[object]] = defaultdict(set)
    for ids, tables in (final, run.tables), (initial, run.initial):
        for name, table in name_tables(tables).items():
            for column in table.ids:
                source = id_fields.get(extend_field(name, column), "")
                ids[source].update(row[column] for row in table.rows if type(row[column]) is int)
    return {source: new for source in final if (new := final[source] - initial[source])}


def _select_referenced(field: str, tables: tuple[str, ...]) -> tuple[str, ...]:
    """Return the tables whose ids a field may hold, going by its name: `order_id` or `order`, not `count`."""
    word = ["", *re.findall(r"[A-Z]?[a-z]+|[A-Z]+", field)][-1].lower()
    if word in REFERENCE_WORDS:
        return tables
    if word.endswith("s"):  # `orders` is a count
        return ()
    return tuple(table for table in tables if table.lower().rpartition("_")[2] in (word, f"{word}s"))


def _is_one_value(base: str, probe: str) -> bool:
    return all(_PIECE.fullmatch(text) or _FRACTION.fullmatch(text) for text in (base, probe))


def _is_token(value: Value) -> bool:
    if isinstance(value, str) and (" " in value or ("." in value and _FRACTION.fullmatch(value))):
        return False
    return isinstance(value, str | bytes) and len(value) >= _MIN_TOKEN_LENGTH


def _align_text(base: str, probe: str) -> list[tuple[str, str]]:
    """Split two texts into corresponding pieces."""
    firsts, seconds = _WORD.split(base), _WORD.split(probe)
    if firsts[::2] != seconds[::2]:
        return _align_ends(firsts, seconds)
    return [pair for words in zip(firsts, seconds, strict=True) for pair in _align_word(*words)]


def _align_word(base: str, probe: str) -> list[tuple[str, str]]:
    firsts, seconds = _PIECE.split(base), _PIECE.split(probe)
    if len(firsts) == len(seconds):
        pairs = list(zip(firsts, seconds, strict=True))
        if all(a == b or (_DELIMITED.fullmatch(a) and _DELIMITED.fullmatch(b)) for a, b in pairs):
            return pairs
    return _align_ends(firsts, seconds)


def _align_ends(firsts: list[str], seconds: list[str]) -> list[tuple[str, str]]:
    """Pair the equal pieces at both ends, and join all that is between them."""
    head = _list_equal_pairs(firsts, seconds)
    firsts, seconds = firsts[len(head) :], seconds[len(head) :]
    tail = _list_equal_pairs(firsts[::-1], seconds[::-1])[::-1]
    middle = "".join(firsts[: len(firsts) - len(tail)]), "".join(seconds[: len(seconds) - len(tail)])
    return [*head, middle, *tail]


def _list_equal_pairs(firsts: list[str], seconds: list[str]) -> list[tuple[str, str]]:
    return list(takewhile(lambda pair: pair[0] == pair[1], zip(firsts, seconds, strict=False)))


def _choose_regex(hole: Hole, probe: str) -> str:
    if isinstance(hole, Time):
        return TIME_TEXT
    if isinstance(hole, PossibleId) or (isinstance(hole, Variable) and hole.is_integer):
        return INTEGER_TEXT
    for regex in UUID_TEXT, f"{_TOKEN_TEXT}?":
        if re.fullmatch(regex, str(hole.example)) and re.fullmatch(regex, probe):
            return regex
    return ".*?"
