"""Lists the contents that a power loss can leave in the folder at one point.

The supervisor's disk model says what is not durable (`engine/supervisor/src/disk/unsynced.rs`): a journal of
changes to names, modes and lengths, and the variants of some files' data. An outcome is a prefix of the
journal, with one variant of each file. They are tried with the simplest first:

    the journal    the data
    all            all
    all            all, except that one file has lost its data, or has another variant
    all            none; or only that of one file
    each prefix    none; or all that fits the prefix
    each prefix    all other combinations if they are few; else each file's second variant, third, ...
"""

import stat
from collections.abc import Collection, Iterator, Mapping, Sequence
from enum import Enum, auto
from functools import cached_property
from itertools import product
from math import prod
from typing import Any, Final, NamedTuple

from dscheck.simulation.crash.contents import Content, is_within
from dscheck.simulation.crash.selection import spread
from dscheck.simulation.machines.server import Entry


class _Limits(NamedTuple):
    files: int
    """So many of the files that were changed last get outcomes of their own."""
    prefixes: int
    combinations: int


_LIMITS: Final = _Limits(files=4, prefixes=8, combinations=32)
_FINAL_LIMITS: Final = _Limits(files=4, prefixes=100, combinations=128)
"""Once the command has ended, no later point makes up for outcomes that are left out."""


class Damage(Enum):
    LOST = "lost its unsynced changes"
    OUTDATED = "lost the latest of its unsynced changes"
    OVERWRITTEN = "kept what was overwritten, but lost its new blocks"
    TORN = "kept only the first part of its unsynced changes"
    ZEROED = "kept its new length, but has zeros for the unsynced data"
    REORDERED = "kept its unsynced changes, except those of one block"
    CLEARED = "kept its old length, but has zeros where it was truncated"
    UNCLEARED = "has old data where it was truncated and then extended"


class Kind(Enum):
    CREATION = auto()
    DELETION = auto()
    RENAME = auto()
    EXCHANGE = auto()
    MODE = auto()
    RESIZE = auto()


class _Node(NamedTuple):
    """What a name stands for."""

    mode: int
    content: bytes
    file: int | None = None
    """The index of an unsynced file, whose variant replaces `content`."""


class JournalEntry(NamedTuple):
    kind: Kind
    paths: Sequence[str]
    """Two for a rename or an exchange, and all names of the file for a change of mode."""
    former: _Node | None
    """What was deleted or overwritten. Of a change of mode, it has only the old mode."""


class _Variant(NamedTuple):
    content: bytes
    damage: Damage | None
    prefixes: range
    """The numbers of surviving entries of the journal with which it is possible."""


class _File(NamedTuple):
    names: Sequence[str]
    """A file has several names if it has hard links, and none if it was removed."""
    variants: Sequence[_Variant]
    is_sampled: bool

    def list_variants(self, kept: int) -> list[_Variant]:
        """Return those that fit a prefix. The first keeps most, and the last is durable."""
        *others, durable = (one for one in self.variants if kept in one.prefixes)
        distinct: dict[bytes, _Variant] = {}
        for variant in others:
            distinct.setdefault(variant.content, durable if variant.content == durable.content else variant)
        found = list(distinct.values())
        return found if found[-1:] == [durable] else [*found, durable]


class PowerLoss(NamedTuple):
    """One outcome."""

    entries: Content
    damaged: Mapping[str, Damage]
    """By one of the names that each file has after the power loss."""
    undone: Sequence[JournalEntry] = ()
    """The earliest comes first."""


class _Prefix(NamedTuple):
    """The names that a prefix of the journal leaves, and the variants that their files can have."""

    length: int
    nodes: Mapping[str, _Node | None]
    variants: Mapping[int, Sequence[_Variant]]

    def choose_most(self) -> dict[int, _Variant]:
        return {file: variants[0] for file, variants in self.variants.items()}

    def choose_rank(self, rank: int) -> dict[int, _Variant]:
        """A file that has fewer variants gets its last."""
        return {file: variants[min(rank, len(variants) - 1)] for file, variants in self.variants.items()}

    def choose_least(self) -> dict[int, _Variant]:
        return {file: variants[-1] for file, variants in self.variants.items()}


class Unsynced:
    """What a power loss can take at one point."""

    def __init__(
        self,
        present: Content,
        journal: Sequence[JournalEntry],
        files: Sequence[_File],
        changed: Sequence[str],
        limits: _Limits,
    ) -> None:
        self._present, self._journal, self._files, self._limits = present, journal, files, limits
        self._order = {name: index for index, name in enumerate(changed)}

    @classmethod
    def parse(cls, description: Any, present: Content, changed: Sequence[str], *, is_final: bool) -> Unsynced:
        """`changed` has the path of each change so far, and `is_final` says whether the command has ended."""
        journal = [
            JournalEntry(Kind[kind], paths, former and _Node(*former))
            for kind, paths, former in description[0]
        ]
        files = [_parse_file(*file) for file in description[1]]
        return cls(present, journal, files, changed, _FINAL_LIMITS if is_final else _LIMITS)

    @property
    def is_sampled(self) -> bool:
        """Whether `list_outcomes` leaves out some prefixes, variants or combinations."""
        if len(self._prefixes) <= len(self._journal) or not self._has_few_combinations():
            return True
        return any(file.is_sampled for file in self._files)

    def list_outcomes(self) -> Iterator[PowerLoss]:
        """Some may be equal."""
        whole, *shorter = self._prefixes
        most, least = whole.choose_most(), whole.choose_least()
        recent = sorted(whole.variants, key=self._find_last_change, reverse=True)[: self._limits.files]
        yield self._build(whole, most)
        for file in recent:
            yield self._build(whole, most | {file: least[file]})
        for file in recent:
            for variant in whole.variants[file][1:-1]:
                yield self._build(whole, most | {file: variant})
        yield self._build(whole, least)
        for file in recent:
            yield self._build(whole, least | {file: most[file]})
        for prefix in shorter:
            yield self._build(prefix, prefix.choose_least())
            yield self._build(prefix, prefix.choose_most())
        if self._has_few_combinations():
            for prefix in self._prefixes:
                for variants in product(*prefix.variants.values()):
                    yield self._build(prefix, dict(zip(prefix.variants, variants, strict=True)))
        else:
            for prefix in shorter:
                for rank in range(1, max(map(len, prefix.variants.values()), default=0) - 1):
                    yield self._build(prefix, prefix.choose_rank(rank))

    def lose_all(self, undone: int) -> PowerLoss:
        """Return the outcome without any unsynced data, and without so many entries of the journal."""
        [prefix] = self._build_prefixes([len(self._journal) - undone])
        return self._build(prefix, prefix.choose_least())

    def _find_last_change(self, file: int) -> int:
        return max(self._order.get(name, -1) for name in self._files[file].names)

    def _has_few_combinations(self) -> bool:
        """One for each prefix is tried anyway."""
        count = sum(prod(map(len, prefix.variants.values())) - 1 for prefix in self._prefixes)
        return count <= self._limits.combinations

    @cached_property
    def _prefixes(self) -> list[_Prefix]:
        """The whole journal comes first, and the empty prefix last."""
        return self._build_prefixes(self._choose_lengths())

    def _build_prefixes(self, lengths: Collection[int]) -> list[_Prefix]:
        names = _Names(self._present, self._files)
        prefixes = []
        for length in reversed(range(min(lengths), len(self._journal) + 1)):
            if length in lengths:
                files = (node.file for node in names.nodes.values() if node and node.file is not None)
                variants = {file: self._files[file].list_variants(length) for file in files}
                prefixes.append(_Prefix(length, dict(names.nodes), variants))
            if length:
                names.undo(self._journal[length - 1])
        return prefixes

    def _choose_lengths(self) -> set[int]:
        """Of a long journal, half of the prefixes are the longest ones, and the others are spread over it."""
        lengths, half = range(len(self._journal) + 1), self._limits.prefixes // 2
        return {*lengths[-half - 1 :], *list(spread(lengths[: -half - 1]))[:half]}

    def _build(self, prefix: _Prefix, variants: Mapping[int, _Variant]) -> PowerLoss:
        changes: dict[str, Entry | None] = {}
        damaged: dict[int, tuple[str, Damage]] = {}
        for name, node in prefix.nodes.items():
            if node is None or node.file is None:
                changes[name] = node and Entry(node.mode, node.content)
                continue
            content, damage, _ = variants[node.file]
            changes[name] = Entry(node.mode, content)
            if damage:
                damaged.setdefault(node.file, (name, damage))
        return PowerLoss(
            self._present.update(changes), dict(damaged.values()), self._journal[prefix.length :]
        )


def _parse_file(
    names: Sequence[str],
    variants: Sequence[tuple[str | None, int, int, int]],
    contents: Sequence[bytes],
    is_sampled: bool,
) -> _File:
    parsed = [
        _Variant(contents[index], Damage[damage] if damage else None, range(start, end))
        for damage, start, end, index in variants
    ]
    return _File(names, parsed, is_sampled)


class _Names:
    """The folder, while the entries of the journal are undone."""

    def __init__(self, present: Content, files: Sequence[_File]) -> None:
        self._present = present
        self.nodes: dict[str, _Node | None] = {
            name: _Node(present[name].mode, b"", index)
            for index, file in enumerate(files)
            for name in file.names
            if name in present
        }
        """The names that differ from the present ones, or stand for unsynced files. None means removed."""

    def undo(self, entry: JournalEntry) -> None:
        first, last = entry.paths[0], entry.paths[-1]
        match entry.kind:
            case Kind.CREATION:
                self._take(first)
            case Kind.DELETION:
                self.nodes[first] = entry.former
            case Kind.RENAME:
                self._put(first, self._take(last))
                self.nodes[last] = entry.former
            case Kind.EXCHANGE:
                one, other = self._take(first), self._take(last)
                self._put(first, other)
                self._put(last, one)
            case Kind.MODE:
                for name in entry.paths:
                    if (node := self._find(name)) and entry.former:
                        self.nodes[name] = node._replace(mode=entry.former.mode)

    def _find(self, name: str) -> _Node | None:
        if name in self.nodes or name not in self._present:
            return self.nodes.get(name)
        return _Node(*self._present[name])

    def _take(self, name: str) -> dict[str, _Node]:
        """Remove a name and all below it. Return the nodes by what followed that name in their paths."""
        names, top = [name], self._find(name)
        if top and stat.S_ISDIR(top.mode):
            names = [*self._present.list_within(name), *(one for one in self.nodes if is_within(one, name))]
        taken = {one.removeprefix(name): node for one in names if (node := self._find(one))}
        self.nodes.update(dict.fromkeys(names))
        return taken

    def _put(self, name: str, nodes: Mapping[str, _Node]) -> None:
        self.nodes.update({name + rest: node for rest, node in nodes.items()})
