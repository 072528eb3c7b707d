"""Says how a run differs from a serial order."""

import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence, Set
from dataclasses import dataclass
from datetime import date, time
from typing import Final, NamedTuple, TypeGuard
from zlib import crc32

from dscheck.common.formatting import plural
from dscheck.testing.handlers.comparison.holes import (
    Expiry,
    Hole,
    PossibleId,
    Superset,
    Template,
    Time,
    Variable,
    name_key,
    read_integer,
)
from dscheck.testing.handlers.comparison.matching import Matcher
from dscheck.testing.handlers.comparison.outcomes import format_value
from dscheck.testing.handlers.comparison.times import read_time
from dscheck.testing.handlers.comparison.values import (
    Bag,
    Node,
    Symbol,
    Value,
    abridge,
    extend_field,
    format_leaf,
    format_tree,
    is_entry,
    iter_leaves,
    mask_text,
    pair_items,
)
from dscheck.testing.handlers.databases.base import TimeToLive

_MAX_LINES: Final = 8
_MAX_INDICES: Final = 3
_MAX_ENTRY_VALUE: Final = 60
_MAX_CANDIDATES: Final = 30
"""A row that differs is compared with so many others, to find the nearest."""


@dataclass(frozen=True)
class Difference:
    lines: list[str]
    """What this run gave, and what the nearest serial order gives."""
    entry: str
    """The line for `accept=`. It has no generated values, and no numbers of handlers."""
    is_conflict: bool = False
    """Whether the run differs only in which of its generated values are equal."""


class Part(NamedTuple):
    """A result or a table of a run, with its pattern."""

    label: str
    field: str
    pattern: Value
    value: Value


class Mismatch(NamedTuple):
    line: str
    entry: str


def summarize(mismatches: Sequence[Mismatch]) -> Difference:
    counts = Counter(mismatch.entry for mismatch in mismatches)
    entries = [entry if count == 1 else f"{entry} ({count} times)" for entry, count in counts.items()]
    return Difference(_limit([mismatch.line for mismatch in mismatches]), "; ".join(sorted(entries)))


@dataclass(frozen=True)
class Explainer:
    """Finds the places where one part does not match its pattern."""

    part: Part
    matcher: Matcher
    generated_fields: Set[str]

    def list_mismatches(self) -> list[Mismatch]:
        return list(self._compare(self.part.pattern, self.part.value, self.part.field, ""))

    def _compare(self, pattern: Value, value: Value, field: str, row: str) -> Iterator[Mismatch]:
        if self.matcher.match(pattern, value) is not None:
            return
        if is_entry(pattern) and is_entry(value):
            key, item = value.items
            name = name_key(pattern.items[0])
            row = row if name == key else f" at {format_value(key)}"
            yield from self._compare(pattern.items[1], item, extend_field(field, name), row)
        elif isinstance(pattern, Node) and isinstance(value, Node) and (pairs := pair_items(pattern, value)):
            if field == self.part.label:
                row = f" in {abridge(format_tree(value), 50)}" if len(pairs) > 1 else ""
            for step, expected, item in pairs:
                yield from self._compare(expected, item, extend_field(field, step), row)
        elif isinstance(pattern, Bag | Superset) and isinstance(value, Bag):
            members = pattern.members if isinstance(pattern, Superset) else pattern
            yield from self._compare_bags(members, value, field, row)
        else:
            yield self._describe_change(pattern, value, field, row)

    def _compare_bags(self, pattern: Bag, value: Bag, field: str, row: str) -> Iterator[Mismatch]:
        missing, extra = self.matcher.list_unmatched(pattern, value)
        for expected in missing:
            if partners := self._list_partners(expected, extra):
                changes = {
                    partner: list(self._compare(expected, partner, field, row)) for partner in partners
                }
                nearest, mismatches = min(changes.items(), key=lambda item: _rank(item[1]))
                extra.remove(nearest)
                yield from mismatches
            else:
                yield self._describe_member("lacks", expected, field, "has it")
        for member in extra:
            yield self._describe_member("has an extra", member, field, "does not")

    def _list_partners(self, pattern: Value, members: list[Value]) -> list[Node]:
        """Return the members that may correspond to the pattern. A row's first cell is often its key."""
        if not isinstance(pattern, Node) or not pattern.items:
            return []
        key = pattern.items[0]
        nodes = [member for member in members if isinstance(member, Node) and member.items]
        if isinstance(key, Hole | tuple):
            partners = [node for node in nodes if self.matcher.match(key, node.items[0]) is not None]
        else:
            partners = [node for node in nodes if node.items[0] == key]
        return (partners if partners or is_entry(pattern) else nodes)[:_MAX_CANDIDATES]

    def _describe_change(self, pattern: Value, value: Value, field: str, row: str) -> Mismatch:
        subject = f"{field.removesuffix('()')} returns" if field.endswith("()") else f"{field} is"
        place = f"{self.part.label} returns" if field.endswith("()") else f"{self._locate(field)} is"
        line = f"{place} {format_value(value)}{row}; the nearest serial order gives {format_value(pattern)}"
        if _is_list(value) and _is_list(pattern) and format_value(value).endswith("..."):
            count = plural(len(value.items), "item")
            line = f"{place} a list of {count}{row}; the nearest serial order gives {len(pattern.items)}"
        actual, expected = self._format_stable(value, field), self._format_stable(pattern, field)
        if isinstance(pattern, Time) and (seconds := read_time(value, self.matcher.run.start)):
            is_earlier = seconds <= self.matcher.run.start + pattern.min_offset
            return Mismatch(line, f"{subject} {'an earlier' if is_earlier else 'a later'} time")
        if isinstance(pattern, Expiry) and isinstance(value, TimeToLive):
            return Mismatch(line, f"{subject} {'an earlier' if value < pattern.example else 'a later'} time")
        if actual == expected:
            return Mismatch(line, f"{field} differs")
        return Mismatch(line, f"{subject} {actual} instead of {expected}")

    def _describe_member(self, verb: str, member: Value, field: str, contrast: str) -> Mismatch:
        noun = "key" if is_entry(member) else "row" if field == self.part.label else "member"
        line = (
            f"{self._locate(field)} {verb} {noun} {format_value(member)}; the nearest serial order {contrast}"
        )
        return Mismatch(
            line, f"{field or self.part.label} {verb} {noun} {self._format_stable(member, field)}"
        )

    def _locate(self, field: str) -> str:
        if self.part.field.endswith("()"):
            return f"{self.part.label}'s result{field.removeprefix(self.part.field)}"
        return field or self.part.label

    def _format_stable(self, value: Value, field: str) -> str:
        """Return text that is the same in every run. If it is long, a checksum stands for its end."""
        text = self._mask(value, field)
        if len(text) <= _MAX_ENTRY_VALUE:
            return text
        return f"{abridge(text, _MAX_ENTRY_VALUE)}#{crc32(text.encode(errors='replace')):08x}"

    def _mask(self, value: Value, field: str) -> str:
        if is_entry(value):
            name = name_key(value.items[0])
            return f"{name}: {self._mask(value.items[1], extend_field(field, name))}"
        if isinstance(value, Bag):
            return "{" + ", ".join(sorted(self._mask(member, field) for member in value.list_members())) + "}"
        if isinstance(value, Node):
            steps = pair_items(value, value) or []
            if value.kind == "list":  # it may be longer than in any serial order
                steps = [(0, item, item) for item in value.items]
            items = tuple(self._mask(item, extend_field(field, step)) for step, item, _ in steps)
            return format_tree(value._replace(items=items), str)
        if isinstance(value, Template):
            return repr(name_key(value))
        return self._mask_leaf(value.example if isinstance(value, PossibleId) else value, field)

    def _mask_leaf(self, leaf: Value, field: str) -> str:
        if isinstance(leaf, Hole | bytes | date | time | TimeToLive) or read_time(
            leaf, self.matcher.run.start
        ):
            return "*"
        # A table to which no serial order adds a row has no field that is known to be generated.
        is_generated = field in self.generated_fields or field.endswith(".id")
        if isinstance(leaf, str) and read_integer(leaf) is None:
            if is_generated and " " not in leaf and leaf not in self.matcher.constants:
                return "*"
            return repr(mask_text(leaf, keeps_small_numbers=not is_generated))
        return "*" if is_generated and not isinstance(leaf, Symbol | None) else str(leaf)


def _is_list(value: Value) -> TypeGuard[Node]:
    return isinstance(value, Node) and value.kind == "list"


def _rank(mismatches: list[Mismatch]) -> tuple[int, list[str]]:
    """Prefer few mismatches, and break ties in a way that generated values do not affect."""
    return len(mismatches), [mismatch.entry for mismatch in mismatches]


def explain_conflict(parts: Sequence[Part], fields: Sequence[str]) -> Difference:
    """Describe a run that matches, except for which of the generated values in these fields are equal."""
    numbers: dict[Hashable, int] = {}

    def show(leaf: Value) -> str:
        if isinstance(leaf, Template):
            return repr("".join(show(part) if isinstance(part, Hole) else str(part) for part in leaf.parts))
        if isinstance(leaf, Variable) and leaf.field in fields:
            return f"<value {numbers.setdefault((leaf.domain, leaf.name), len(numbers) + 1)}>"
        return format_leaf(leaf)

    names = " and ".join(merge_fields(fields))
    entry = f"the generated values in {names} are repeated or linked differently"
    lines = [entry]
    for label, field, pattern, value in parts:
        if any(isinstance(leaf, Hole) and leaf.field in fields for _, leaf in iter_leaves(pattern)):
            verb = "returns" if field.endswith("()") else "has"
            lines.append(f"{label} {verb} {abridge(format_tree(value), 100)}")
            lines.append(f"  the nearest serial order gives {abridge(format_tree(pattern, show), 100)}")
    return Difference(_limit(lines), entry, is_conflict=True)


def merge_fields(fields: Iterable[str]) -> list[str]:
    """Sort fields, and give one name to those of many items of a list."""
    groups = defaultdict(list)
    for field in fields:
        groups[re.sub(r"\[\d+]", "[*]", field)].append(field)
    merged = []
    for name, group in groups.items():
        merged += group if len(group) <= _MAX_INDICES else [name]
    return sorted(merged)


def _limit(lines: list[str]) -> list[str]:
    if len(lines) <= _MAX_LINES:
        return lines
    return [*lines[: _MAX_LINES - 1], f"and {len(lines) - _MAX_LINES + 1} more"]
