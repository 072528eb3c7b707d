"""Nested values, stores in objects and tables in `setup` cost only what a method uses of them."""

import reprlib
from dataclasses import dataclass
from typing import Literal, NewType

import pytest

from dscheck import (
    Model,
    ModelError,
    Verdict,
    action,
    always,
    choose,
    each,
    explore,
    process,
    require,
    var,
)


@dataclass
class Record:
    count: int = 0


class Tally:
    def __init__(self):
        self.count = 0

    def add(self):
        require(self.count < 3)
        self.count += 1


class Shards(Model):
    shards: list[dict] = var([{"count": 0, "marks": [0, 0]} for _ in range(3)])

    @action
    def add(self, i: range(3)):
        require(self.shards[i]["count"] < 3)
        self.shards[i]["count"] += 1

    @always
    def has_three(self):
        return len(self.shards) == 3


def test_a_step_reads_only_its_part():
    result = explore(Shards(), strict=True)
    assert (result.verdict, result.states, result.python_calls) == (Verdict.HOLDS, 64, 3 * 4 + 1)


@pytest.mark.slow
def test_records_and_objects_have_parts():
    class Pair:
        def __init__(self):
            self.tallies, self.records = [Tally(), Tally()], {"a": Record(), "b": Record()}

    class Counting(Model):
        pair: Pair = var(Pair())

        @action
        def add(self, i: range(2)):
            self.pair.tallies[i].add()

        @action
        def flip(self, name: Literal["a", "b"]):
            self.pair.records[name].count ^= 1

    result = explore(Counting(), deadlock=True)
    assert (result.states, result.python_calls) == (64, 2 * 4 + 2 * 2)


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_shape_that_changes_late_is_stored_whole(direct, tmp_path):
    class Growing(Shards):
        @action
        def mark(self):
            require(self.shards[0]["count"] == 3 and len(self.shards[0]["marks"]) == 2)
            self.shards[0]["marks"].append(1)

    for limit in (3, 50):
        assert explore(Growing(), direct=direct, checkpoint=tmp_path, states=limit).stop == "states"
    assert explore(Growing(), direct=direct, checkpoint=tmp_path).states == 64 + 16


def test_a_part_that_its_annotation_excludes_is_reported():
    class Lights(Shards):
        lights: list[Literal["on", "off"]] = var(["off"] * 4)

        @action
        def switch(self):
            self.lights[2] = "onn"

    assert "lights[2] = 'onn' after switch()" in str(explore(Lights()))


@pytest.mark.slow
def test_a_value_that_unknown_code_may_get_has_no_proxies():
    class Printed(Shards):
        @always
        def is_unprinted(self):
            return self.shards[0]["count"] < 3 or not reprlib.repr(self.shards[1]).startswith(
                "{'count': 2, 'marks': [0, 0]"
            )

    assert explore(Shards()).graph.system.encoding.slots.splits
    result = explore(Printed())
    assert (result.verdict, result.graph.system.encoding.slots.splits) == (Verdict.VIOLATED, {})


Field = NewType("Field", str)


@pytest.mark.slow
def test_symmetry_permutes_the_keys_of_a_split_value_but_not_its_attributes():
    class Counting(Model):
        records: object = var(None)

        def setup(self):
            self.domain(Field, ("count", "size"))
            self.records = {name: [Record(), Record()] for name in ("count", "size")}
            for records in self.records.values():
                records[0].other = 0

        @action
        def flip(self, name: Field):
            self.records[name][0].count ^= 1

    result = explore(Counting(), symmetry="on", deadlock=True)
    assert (result.states, result.symmetry.visited) == (4, 3)


class Store:
    def __init__(self):
        self.total = 0

    def add(self):
        yield
        self.total += 1


class Adding(Model):
    store: Store = var(Store())
    is_replaced: bool = var(False)
    has_begun: bool = var(False)

    @process
    def run(self):
        self.has_begun = True
        yield from self.store.add()

    @always
    def new_store_is_empty(self):
        return not (self.is_replaced and self.store.total)


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_process_refers_to_a_store_by_name_until_that_is_replaced(direct):
    class Replacing(Adding):
        @action
        def replace(self):
            require(self.has_begun)
            self.store, self.is_replaced = Store(), True

    result = explore(Adding(), direct=direct)
    assert (result.states, result.graph.system.model.layout.links) == (3, None)
    assert explore(Replacing(), direct=direct).verdict is Verdict.HOLDS


@pytest.mark.parametrize("last", [None, "list", "assignment", "key"])
def test_a_late_run_of_setup_may_do_anything_with_a_table(last):
    class Switches(Shards):
        is_on: dict[range(5), object] = var(each(False))

        def setup(self):
            for index in self.is_on:
                self.is_on[index] = choose((False, True))
            match all(self.is_on.values()) and last:
                case "list":
                    self.is_on[0] = []
                case "assignment":
                    self.is_on = each(False)
                case "key":
                    self.is_on[5] = True

    if last == "key":
        with pytest.raises(ModelError, match="there is no such entry"):
            Switches()
    else:
        assert len(Switches().layout.starts) == (31 if last == "assignment" else 32)
