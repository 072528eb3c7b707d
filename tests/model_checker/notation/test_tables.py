"""Table variables: one place for each key."""

from __future__ import annotations

from collections.abc import Callable
from copy import copy, deepcopy
from enum import Enum
from typing import Any, Literal, NewType

import pytest

from dscheck import Counter, Model, ModelError, Node, action, counter, each, var, volatile
from model_checker.notation.plain_run import run, run_steps

Slot = NewType("Slot", int)


class Colour(Enum):
    RED = "red"
    BLUE = "blue"


class Server(Node):
    next: dict[Server, int] = volatile(each(1))
    chosen: dict[Slot, str | None] = var(each(None))
    shade: dict[Colour, Literal["light", "dark"]] = var(each("dark"))


class Protocol(Model):
    slots: dict[tuple[Slot, bool], int] = var(each(0))

    def setup(self) -> None:
        self.servers = self.make(Server, 3, "s")
        self.domain(Slot, range(2))
        self.servers[0].next[self.servers[1]] = 5

    @action
    def nothing(self) -> None: ...


MODEL = Protocol()
S1, S2, S3 = NODES = MODEL.servers
FIRST = Slot(0)
ANYTHING: Any = S1


def test_each_key_has_a_place() -> None:
    assert [str(place) for place in MODEL.layout.places[:11]] == [
        *("slots[(0, False)]", "slots[(0, True)]", "slots[(1, False)]", "slots[(1, True)]"),
        *("s1.next[s1]", "s1.next[s2]", "s1.next[s3]"),
        *("s1.chosen[0]", "s1.chosen[1]"),
        *("s1.shade[Colour.RED]", "s1.shade[Colour.BLUE]"),
    ]
    assert [(str(place), value) for place, value in MODEL.layout.starts[0].values.items()] == [
        ("s1.next[s2]", 5)
    ]


def test_entries_are_read_and_written_separately() -> None:
    with run(MODEL) as r:
        assert S1.next[S2] == 5
        S1.next[S2] += 1
        S1.chosen[FIRST] = "x"
        MODEL.slots[FIRST, True] = 3
        assert (S1.next[S2], S2.next[S2], S1.chosen[FIRST], MODEL.slots[FIRST, True]) == (6, 1, "x", 3)
        assert r.log[:2] == ["s1.next[s2]", "s1.next[s2]"]


def test_behaves_like_a_dict_with_all_keys() -> None:
    with run(MODEL) as r:
        assert list(S1.next) == list(S1.next.keys()) == NODES
        assert len(S1.next) == 3
        assert S2 in S1.next
        assert "s2" not in S1.next
        assert "not a key" not in S1.chosen
        assert r.log == [], "the keys are not observed"
        assert dict(S1.next) == {S1: 1, S2: 5, S3: 1} == S1.next
        assert S1.next != {S1: 1, S2: 5}
        assert ANYTHING.next != 5
        assert list(S1.next.values()) == [1, 5, 1]
        assert next(iter(S1.next.items())) == (S1, 1)
        assert max(S1.next, key=lambda s: S1.next[s]) is S2
        assert S1.next.get(S2) == 5
        assert ANYTHING.next.get("nobody", 7) == 7
        assert S1.next.copy() == {S1: 1, S2: 5, S3: 1}
        assert S1.next | {S1: 9} == {S1: 9, S2: 5, S3: 1}
        assert {S1: 9} | S1.next == {S1: 1, S2: 5, S3: 1}
        assert repr(S1.next) == "{s1: 1, s2: 5, s3: 1}"
    assert repr(S1.next) == "<table s1.next>"


def test_comparing_stops_at_the_first_difference() -> None:
    with run(MODEL) as r:
        assert S1.next != {S1: 0, S2: 0, S3: 0}
        assert r.log == ["s1.next[s1]"]


def test_bulk_updates_observe_nothing() -> None:
    with run(MODEL) as r:
        S1.next.update({S1: 4})
        S1.next |= {S3: 6}
        S2.next = each(8)
        S3.next = {S1: 1, S2: 2, S3: 3}
        assert r.log == []
        assert S1.next == {S1: 4, S2: 5, S3: 6}
        assert S2.next == dict.fromkeys(NODES, 8)
        assert S3.next == {S1: 1, S2: 2, S3: 3}


def test_setup_can_iterate_over_the_keys() -> None:
    class Early(Model):
        def setup(self) -> None:
            self.servers = self.make(Server, 2, "s")
            self.domain(Slot, (1,))
            for server in self.servers:
                server.next.update(dict.fromkeys(server.next, 3))
                server.chosen = dict.fromkeys(server.chosen, "x")

        @action
        def nothing(self) -> None: ...

    model = Early()
    with run(model):
        assert [dict(server.next) for server in model.servers] == [dict.fromkeys(model.servers, 3)] * 2
        assert dict(model.servers[0].chosen) == {1: "x"}


@pytest.mark.parametrize(
    "nested",
    [lambda: each(each(0)), lambda: var({1: each(0)})],
)
def test_rejects_nested_tables(nested: Callable[[], object]) -> None:
    with pytest.raises(ModelError, match=r"cannot hold tables; write `x: dict\[tuple\[K, L\], V\]"):
        nested()


class Shelf(Node):
    sold: dict[Colour, Counter] = volatile(each(counter(1)))
    notes: dict[Colour, list[int]] = var(each([7]))
    fits: dict[Colour, set[bool]] = var(each({True}))
    tags: dict[Colour, set[str]] = volatile(each({"new"}))


class Store(Model):
    def setup(self) -> None:
        [self.shelf] = self.make(Shelf, 1, "shelf")
        self.shelf.sold[Colour.BLUE] += 1
        self.shelf.tags[Colour.BLUE].add("blue")

    @action
    def nothing(self) -> None: ...


STORE = Store()
SHELF = STORE.shelf
RED, BLUE = Colour


def test_entries_can_be_counters() -> None:
    with run(STORE) as before:
        SHELF.sold[RED] += 2
        SHELF.sold[RED].add(1)
        SHELF.sold[BLUE].reset(9)
        read = SHELF.sold[RED]
        SHELF.sold[RED] -= 1
        assert read == 4
        assert before.log == ["shelf1.sold[Colour.RED] == 1"]
    with run(STORE, after=before):
        assert dict(SHELF.sold) == {RED: 3, BLUE: 9}
        SHELF.sold[RED], SHELF.sold[BLUE] = SHELF.sold[BLUE], SHELF.sold[RED]
        SHELF.sold |= {RED: SHELF.sold[RED] + 1}
        assert [count.value for count in SHELF.sold.values()] == [10, 3]


def test_entries_can_be_lists() -> None:
    with run(STORE) as before:
        SHELF.notes[RED].append(8)
        old = SHELF.notes[BLUE]
        SHELF.notes[BLUE] = [1]
        old.append(9)
        SHELF.notes[BLUE] += [2]
        assert before.log == []
        assert old == [7, 9]
    with run(STORE, after=before):
        assert SHELF.notes == {RED: [7, 8], BLUE: [1, 2]}


def test_two_entries_can_share_one_list() -> None:
    def share(store: Store) -> None:
        store.shelf.notes[RED] = store.shelf.notes[BLUE]

    def append(store: Store) -> None:
        store.shelf.notes[BLUE].append(7)

    assert run_steps(Store(), share, append, lambda store: store.shelf.notes[RED][-1]) == 7


def test_entries_can_be_sets() -> None:
    with run(STORE) as before:
        assert True in SHELF.fits[RED]
        SHELF.fits[RED].discard(True)
        SHELF.fits[BLUE] |= {False}
        assert before.log == ["shelf1.fits[Colour.RED] has True"]
        SHELF.tags[RED].add("old")
        SHELF.tags[BLUE], local = {"sold"}, SHELF.tags[BLUE]
        local.add("not any more")
        assert local == {"blue", "new", "not any more"}
    with run(STORE, after=before):
        assert SHELF.fits == {RED: set(), BLUE: {False, True}}
        assert SHELF.tags == {RED: {"new", "old"}, BLUE: {"sold"}}
        assert repr(SHELF.tags[RED]) == "{'new', 'old'}"
    assert repr(SHELF.tags[RED]) == "<set shelf1.tags[Colour.RED]>"


def test_set_entries_enforce_their_annotation() -> None:
    message = r"shelf1\.fits\[Colour.RED\] cannot hold 7: its annotation allows only False, True"
    with pytest.raises(ModelError, match=message), run(STORE):
        SHELF.fits[RED].add(7)  # type: ignore[arg-type]


class Literals(Model):
    """Tables that are declared with dict literals."""

    holds: dict[str, set[str]] = var({"b": {"x"}, "a": set()})
    sizes: dict[bool, int] = var({True: 1, False: 0})
    counts = var({"a": counter(3)})

    @action
    def nothing(self) -> None: ...


def test_dict_literal_gives_the_keys() -> None:
    model = Literals()
    with run(model) as before:
        assert model.holds == {"a": set(), "b": {"x"}}
        assert list(model.holds) == ["b", "a"]
        assert list(model.sizes.items()) == [(True, 1), (False, 0)]
        model.holds["a"].add("y")
        model.counts["a"] += 1
        assert model.counts["a"] == 4
    with run(model, after=before):
        assert model.holds == {"a": {"y"}, "b": {"x"}}
    with (
        pytest.raises(ModelError, match=r"holds\['c'\]: there is no such entry; the keys are 'b', 'a'"),
        run(model),
    ):
        model.holds["c"].add("z")


def test_dict_literal_must_cover_the_annotated_keys() -> None:
    class Incomplete(Literals):
        sizes: dict[bool, int] = var({True: 1})

    with pytest.raises(
        ModelError, match=r"sizes: the annotation gives the keys False, True; write an initial"
    ):
        Incomplete()


def test_table_of_containers_can_be_assigned() -> None:
    with run(STORE) as before:
        old, local = SHELF.tags, {RED: {"a"}, BLUE: {"b"}}
        SHELF.tags, SHELF.sold, SHELF.notes = local, each(counter(5)), each([0])
        SHELF.sold[RED].add(1)
        SHELF.notes[BLUE].append(1)
        local[RED].add("c")
        local[BLUE] = set()
        old[RED].add("gone")
        assert before.log == []
        assert old[RED] == {"new", "gone"}
    with run(STORE, after=before):
        assert SHELF.tags == {RED: {"a", "c"}, BLUE: set()}
        assert dict(SHELF.sold) == {RED: 6, BLUE: 5}
        assert SHELF.notes == {RED: [0], BLUE: [0, 1]}


def test_assigned_dict_is_restored_after_the_run() -> None:
    """It may be a global, which is not part of the state."""
    local, later = {RED: {"a"}, BLUE: {"b"}}, {"later"}
    with run(STORE):
        SHELF.tags = local
        SHELF.tags[RED].add("c")
        SHELF.tags[BLUE] = later
        SHELF.tags[BLUE].add("d")
    assert (local, later) == ({RED: {"a"}, BLUE: {"b"}}, {"later"})


def test_shallow_and_deep_copies_match_dict() -> None:
    with run(STORE):
        copy(SHELF.tags)[RED].add("shared")
        deepcopy(SHELF.tags)[RED].add("own")
        assert SHELF.tags[RED] == {"new", "shared"}
    with run(MODEL):
        assert deepcopy(S1.next)[S2] == 5


def test_errors_on_set_entries_suggest_a_fix() -> None:
    with pytest.raises(ModelError, match=r"as in tags\[<Colour.RED: 'red'>\]\.clear\(\)"), run(STORE):
        del SHELF.tags[RED]


def test_the_methods_of_set_accept_set_entries() -> None:
    assert run_steps(Store(), lambda store: set.union(*store.shelf.tags.values())) == {"new", "blue"}


def test_the_entries_of_an_assigned_dict_can_share_one_set() -> None:
    def share(store: Store) -> None:
        store.shelf.tags = dict.fromkeys(Colour, {"one"})  # noqa: RUF024

    def add(store: Store) -> None:
        store.shelf.tags[RED].add("two")

    assert run_steps(Store(), share, add, lambda store: set(store.shelf.tags[BLUE])) == {"one", "two"}


def test_assigned_entries_are_validated() -> None:
    with pytest.raises(ModelError, match=r"shelf1\.tags\[Colour.RED\]: 1 is not a set"), run(STORE):
        SHELF.tags = each(1)  # type: ignore[arg-type]


def test_a_crash_returns_to_the_declared_value() -> None:
    layout = MODEL.layout
    place = layout.place(S1, "next", S2)
    assert layout.default(place) == 1
    assert not layout.is_durable(place)
    assert layout.is_durable(layout.place(S1, "chosen", FIRST))
