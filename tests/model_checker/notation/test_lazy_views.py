"""Iterators and views of variables behave as Python's own, and none escapes from `before`."""

from __future__ import annotations

import heapq
from collections import deque
from copy import deepcopy
from itertools import product

import pytest

from dscheck import (
    Counter,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    before,
    counter,
    each,
    eventually,
    every_step,
    explore,
    require,
    var,
)


class Box(Node):
    term: int = var(0)
    acks: Counter = var(counter(0))
    log: list[int] = var([1, 2, 3])
    queue: deque[int] = var(deque([1, 2, 3]))
    seen: set[int] = var({1, 2, 3})
    clock: dict[bool, Counter] = var(each(counter(0)))
    rows: dict[bool, list[int]] = var(each([]))
    sets: dict[bool, set[int]] = var(each(set()))


class Boxes(Model):
    def setup(self):
        (self.box,) = self.make(Box, 1, "b")

    @action
    def change(self, b: Box):
        require(not b.term)
        b.term, b.acks = 1, b.acks + 1
        b.clock[True] += 1
        for sequence in (b.log, b.queue, b.rows[True]):
            sequence.append(4)
        b.seen.add(4)
        b.sets[True].add(4)


def in_setup(function):
    """Return the result of calling `function` on the box during setup."""
    results = []

    class Trial(Boxes):
        def setup(self):
            super().setup()
            results.append(function(self.box))

    Trial()
    return results[0]


def iterate(container, start, taken, change):
    iterator = start(container)
    items = [next(iterator) for _ in range(taken)]
    change(container)
    try:
        return items + list(iterator)
    except RuntimeError, ModelError:
        return "refused"


CHANGES = [lambda c: c.append(9), lambda c: c.pop(), lambda c: c.clear(), lambda c: c.__setitem__(1, 9)]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "kind"), [("log", list), ("queue", deque)])
def test_iterators_of_sequences_match_python(name, kind):
    for case in product((iter, reversed), range(4), CHANGES):
        tracked = in_setup(lambda b, case=case: iterate(getattr(b, name), *case))
        assert tracked == iterate(kind([1, 2, 3]), *case)


def test_iterator_of_a_set_notices_a_change_before_its_first_item():
    assert in_setup(lambda b: iterate(b.seen, iter, 0, lambda c: c.add(9))) == "refused"


def test_views_of_a_table_are_live_and_reversible():
    def views(table):
        all_views = table.keys(), table.values(), table.items()
        table[True] = 5
        return [deepcopy(list(reversed(view))) for view in all_views]

    assert in_setup(lambda b: views(b.clock)) == views({False: 0, True: 0})


def check_step_property(holds):
    class Stepping(Boxes):
        @every_step
        def kept(self, b: Box):
            return holds(self, b)

    return explore(Stepping(), deadlock=False)


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("look", "old"),
    [
        (lambda b: b.clock, {False: 0, True: 0}),
        (lambda b: [{"a": (b.clock, b.acks)}], [{"a": ({False: 0, True: 0}, 0)}]),
        (lambda b: b.clock.items(), {(False, 0), (True, 0)}),
        (lambda b: dict(b.clock).items(), {(False, 0), (True, 0)}),
        (lambda b: (b.rows, b.sets), ({False: [], True: []}, {False: set(), True: set()})),
        (lambda b: (b.log, b.queue, b.seen), ([1, 2, 3], deque([1, 2, 3]), {1, 2, 3})),
    ],
)
def test_before_gives_the_old_values(look, old):
    assert check_step_property(lambda m, b: before(lambda: look(b)) == old).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(
    ("look", "use"),
    [
        (lambda b: [reversed(b.log)], lambda old: list(old[0]) == [3, 2, 1]),
        (lambda b: (b.seen.__eq__,), lambda old: old[0]({1, 2, 3})),
    ],
)
def test_an_iterator_or_method_of_a_container_keeps_the_old_values(look, use):
    assert check_step_property(lambda m, b: use(before(lambda: look(b)))).verdict is Verdict.HOLDS


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    "look",
    [
        lambda m, b: (b.term, lambda: b.term),
        lambda m, b: [(item for item in b.log)],
        lambda m, b: (b.term, m),
    ],
)
def test_nothing_lazy_escapes_from_before(look):
    with pytest.raises(ModelError, match="would read the state after"):
        check_step_property(lambda m, b: bool(before(lambda: look(m, b))))


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    "holds",
    [
        lambda m, b: before(lambda: b).term == b.term,
        lambda m, b: before(lambda: m.all(Box))[0].term == b.term,
        lambda m, b: all(before(lambda: term) == term for term in [b.term]),  # noqa: B023
    ],
)
def test_before_that_never_reads_is_refused(holds):
    with pytest.raises(ModelError, match=r"line \d+\) never reads a variable"):
        check_step_property(holds)


@pytest.mark.slow
def test_before_keeps_the_variables_of_a_copied_node():
    result = check_step_property(lambda m, b: before(lambda: deepcopy(b)).term == b.term)
    assert result.verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_before_that_reads_conditionally_is_allowed():
    result = check_step_property(lambda m, b: before(lambda: all(p.term for p in b.peers)))
    assert (result.finding, result.vacuous) == (None, (("kept", "it reads no variable"),))


@pytest.mark.slow
def test_parameters_range_over_ranges_and_subsets():
    class Picking(Model):
        picked: tuple = var(())
        grid: dict[tuple[range(2), range(2)], int] = var(each(0))
        rows: dict[range(2), list[int]] = var(each([0, 0]))

        def setup(self):
            self.make(Box, 3, "b")

        @action
        def pick(self, v: range(3), q: frozenset[Box]):
            require(not self.picked and len(self.grid) == 4)
            self.picked = v, q

    assert explore(Picking(), deadlock=False).states == 1 + 3 * 8


def test_errors_suggest_a_fix():
    with pytest.raises(ModelError, match="write @always_eventually alone"):
        always(eventually(lambda self: True))
    with pytest.raises(ModelError, match="write @eventually_always alone"):
        eventually(always(lambda self: True))


def test_setup_can_use_a_list_variable_as_a_heap():
    def use_as_heap(box):
        box.log.clear()
        for item in (3, 1, 2):
            heapq.heappush(box.log, item)
        return heapq.heappop(box.log), list(box.log)

    assert in_setup(use_as_heap) == (1, [2, 3])
