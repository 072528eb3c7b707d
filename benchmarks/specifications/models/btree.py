"""Inserts, updates and lookups in a B-tree, whose pages are mutable dataclasses in a list.

A port of `btree` by Lorin Hochstein, in specifications/btree of https://github.com/tlaplus/Examples.
As there, no step splits an inner page other than the root.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum, auto
from itertools import combinations

from dscheck import Model, action, always, choose, param, require, var


class Phase(Enum):
    READY = auto()
    GET_VALUE = auto()
    UPDATE_LEAF = auto()
    FIND_LEAF = auto()
    PLAN_SPLITS = auto()
    SPLIT_LEAF = auto()
    SPLIT_INNER = auto()
    SPLIT_ROOT_LEAF = auto()
    SPLIT_ROOT_INNER = auto()
    ADD_TO_LEAF = auto()


@dataclass
class Page:
    is_leaf: bool = True
    keys: list[int] = field(default_factory=list)
    """In ascending order."""
    values: dict[int, str] = field(default_factory=dict)
    children: dict[int, int] = field(default_factory=dict)
    """For each key, the page with the keys below it."""
    last: int | None = None
    """The page with the remaining keys."""

    def is_free(self) -> bool:
        return self.is_leaf and not self.keys

    def find_child(self, key: int) -> int:
        for separator in self.keys:
            if key < separator:
                return self.children[separator]
        return self.last


@dataclass
class Call:
    operation: str
    key: int
    value: str | None = None
    result: str | None = None


class BTree(Model):
    max_key: int = param(4)
    value_count: int = param(3)
    page_count: int = param(8)
    max_occupancy: int = param(2)

    pages: list[Page] = var([])
    root: int = var(0)
    phase: Phase = var(Phase.READY)
    call: Call | None = var(None)
    focus: int | None = var(None)
    to_split: list[int] = var([])

    def setup(self) -> None:
        self.keys = range(1, self.max_key + 1)
        self.values = tuple(f"v{i}" for i in range(self.value_count))
        self.pages = [Page() for _ in range(self.page_count)]

    def find_leaf(self, key: int) -> int:
        number = self.root
        while not self.pages[number].is_leaf:
            number = self.pages[number].find_child(key)
        return number

    def find_parent(self, number: int) -> int:
        return next(i for i, page in enumerate(self.pages) if number in (page.last, *page.children.values()))

    def list_free_pages(self) -> list[int]:
        return [i for i, page in enumerate(self.pages) if page.is_free()]

    def is_full(self, number: int) -> bool:
        return len(self.pages[number].keys) == self.max_occupancy

    def divide_leaf(self, left: int, right: int) -> int:
        """Move the upper half of a leaf to a free page, and return the least key that moved."""
        old, new = self.pages[left], self.pages[right]
        middle = len(old.keys) // 2
        old.keys, new.keys = old.keys[:middle], old.keys[middle:]
        for key in new.keys:
            new.values[key] = old.values.pop(key)
        pivot = new.keys[0]
        self.focus = left if self.call.key < pivot else right
        return pivot

    def finish(self, result: str) -> None:
        self.call.result = result
        self.phase = Phase.READY

    @action
    def get(self) -> None:
        require(self.phase is Phase.READY)
        self.call = Call("get", choose(self.keys))
        self.phase = Phase.GET_VALUE

    @action
    def get_value(self) -> None:
        require(self.phase is Phase.GET_VALUE)
        leaf = self.pages[self.find_leaf(self.call.key)]
        self.finish(leaf.values.get(self.call.key, "missing"))

    @action
    def update(self) -> None:
        require(self.phase is Phase.READY)
        self.call = Call("update", choose(self.keys), choose(self.values))
        self.focus = self.find_leaf(self.call.key)
        self.phase = Phase.UPDATE_LEAF

    @action
    def update_leaf(self) -> None:
        require(self.phase is Phase.UPDATE_LEAF)
        leaf = self.pages[self.focus]
        self.focus = None
        if self.call.key in leaf.keys:
            leaf.values[self.call.key] = self.call.value
            self.finish("ok")
        else:
            self.finish("error")

    @action
    def insert(self) -> None:
        require(self.phase is Phase.READY)
        self.call = Call("insert", choose(self.keys), choose(self.values))
        self.phase = Phase.FIND_LEAF

    @action
    def find_leaf_to_add(self) -> None:
        require(self.phase is Phase.FIND_LEAF)
        self.focus = self.find_leaf(self.call.key)
        if self.is_full(self.focus):
            self.to_split = [self.focus]
            self.phase = Phase.PLAN_SPLITS
        else:
            self.to_split = []
            self.phase = Phase.ADD_TO_LEAF

    @action
    def plan_splits(self) -> None:
        require(self.phase is Phase.PLAN_SPLITS)
        number = self.to_split[0]
        is_leaf = self.pages[number].is_leaf
        if number == self.root:
            self.phase = Phase.SPLIT_ROOT_LEAF if is_leaf else Phase.SPLIT_ROOT_INNER
        elif self.is_full(parent := self.find_parent(number)):
            self.to_split.insert(0, parent)
        else:
            self.phase = Phase.SPLIT_LEAF if is_leaf else Phase.SPLIT_INNER

    @action
    def split_leaf(self) -> None:
        require(self.phase is Phase.SPLIT_LEAF)
        left, right = self.to_split[0], self.list_free_pages()[0]
        parent = self.pages[self.find_parent(left)]
        pivot = self.divide_leaf(left, right)
        if parent.last == left:
            parent.last = right
        else:
            separator = next(key for key in parent.keys if parent.children[key] == left)
            parent.children[separator] = right
        parent.children[pivot] = left
        parent.keys = sorted({*parent.keys, pivot})
        self.phase = Phase.ADD_TO_LEAF

    @action
    def split_root_leaf(self) -> None:
        require(self.phase is Phase.SPLIT_ROOT_LEAF)
        left = self.root
        right, self.root = self.list_free_pages()[:2]
        pivot = self.divide_leaf(left, right)
        self.pages[self.root] = Page(is_leaf=False, keys=[pivot], children={pivot: left}, last=right)
        self.phase = Phase.ADD_TO_LEAF

    @action
    def split_root_inner(self) -> None:
        require(self.phase is Phase.SPLIT_ROOT_INNER)
        left = self.root
        right, self.root = self.list_free_pages()[:2]
        old = self.pages[left]
        middle = len(old.keys) // 2
        pivot, upper = old.keys[middle], old.keys[middle + 1 :]
        moved = {key: old.children.pop(key) for key in upper}
        self.pages[right] = Page(is_leaf=False, keys=upper, children=moved, last=old.last)
        self.pages[self.root] = Page(is_leaf=False, keys=[pivot], children={pivot: left}, last=right)
        del old.keys[middle:]
        old.last = old.children[pivot]  # the specification keeps this entry, too
        self.to_split.clear()
        self.phase = Phase.ADD_TO_LEAF

    @action
    def add_to_leaf(self) -> None:
        require(self.phase is Phase.ADD_TO_LEAF)
        leaf = self.pages[self.focus]
        if self.call.key in leaf.keys:
            self.finish("error")
        else:
            leaf.keys.append(self.call.key)
            leaf.keys.sort()
            leaf.values[self.call.key] = self.call.value
            self.finish("ok")

    @always
    def type_ok(self) -> bool:
        links = [self.root, self.focus, *self.to_split]
        for page in self.pages:
            links += [page.last, *page.children.values()]
            if any(key not in self.keys for key in page.keys):
                return False
            if any(value not in self.values for value in page.values.values()):
                return False
        if self.call and self.call.result not in (*self.values, "ok", "error", "missing", None):
            return False
        return all(link is None or 0 <= link < self.page_count for link in links)

    @always
    def inners_must_have_last(self) -> bool:
        return all(page.last is not None for page in self.pages if not page.is_leaf)

    @always
    def leaves_cant_have_last(self) -> bool:
        return all(page.last is None for page in self.pages if page.is_leaf)

    @always
    def key_order_preserved(self) -> bool:
        return all(
            key < separator
            for page in self.pages
            if not page.is_leaf
            for separator in page.keys
            for key in self.pages[page.children[separator]].keys
        )

    @always
    def keys_in_leaves_are_unique(self) -> bool:
        leaves = [page for page in self.pages if page.is_leaf]
        return all(set(a.keys).isdisjoint(b.keys) for a, b in combinations(leaves, 2))

    @always
    def free_pages_remain(self) -> bool:
        return any(page.is_free() for page in self.pages)
