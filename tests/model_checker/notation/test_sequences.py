"""List and deque variables behave like the built-in types, with minimal observations."""

from __future__ import annotations

import copy
from array import array
from collections import deque
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dscheck import Model, ModelError, Node, action, var, volatile
from model_checker.notation.plain_run import run, run_steps


class Server(Node):
    log: list[int] = volatile([3, 1])
    queue: deque[tuple[str, int]] = var(deque([("a", 1), ("b", 2)]))
    other: deque[Any] = var(deque())


class Protocol(Model):
    def setup(self) -> None:
        self.servers = self.make(Server, 3, "s")

    @action
    def nothing(self) -> None: ...


MODEL = Protocol()
S1, S2, S3 = MODEL.servers

ITEMS = st.lists(st.integers(0, 3), max_size=4)
READS: list[Callable[[Any, Any], Any]] = [
    *(lambda a, b: a == b, lambda a, b: a != b, lambda a, b: a < b),
    *(lambda a, b: a <= b, lambda a, b: a > b, lambda a, b: a >= b),
    lambda a, b: a.copy(),
    lambda a, b: (len(a), bool(a), sorted(a), tuple(a), 1 in a, "1" in a, a.count(1)),
    lambda a, b: list(reversed(a)),
    *(lambda a, b: a + b, lambda a, b: a * 2, lambda a, b: 2 * a),
    *(lambda a, b: a[0], lambda a, b: a[-2], lambda a, b: a.index(1), lambda a, b: a.index(1, 1)),
    *(lambda a, b: a == tuple(a), lambda a, b: a == set(a), lambda a, b: a + tuple(b)),
]
CHANGES: list[Callable[[Any, Any], Any]] = [
    *(lambda a, b: a.append(2), lambda a, b: a.extend(b), lambda a, b: a.extend(a), lambda a, b: a.clear()),
    *(lambda a, b: a.insert(1, 7), lambda a, b: a.insert(-1, 7), lambda a, b: a.reverse()),
    *(lambda a, b: a.pop(), lambda a, b: a.remove(1), lambda a, b: a.append(7, 8), lambda a, b: a.clear(7)),
    *(lambda a, b: a.__delitem__(1), lambda a, b: a.__setitem__(-1, 7), lambda a, b: a.__setitem__(9, 7)),
    *(lambda a, b: a.__iadd__(b), lambda a, b: a.__iadd__((7, 8)), lambda a, b: a.__imul__(2)),
]
LIST_OPERATIONS: list[Callable[[Any, Any], Any]] = [
    *(lambda a, b: a[1:], lambda a, b: a[::-1], lambda a, b: a[:0], lambda a, b: a == deque(a)),
    *(lambda a, b: a.pop(0), lambda a, b: a.sort(), lambda a, b: a.sort(key=lambda x: -x, reverse=True)),
    *(lambda a, b: a.__delitem__(slice(1, None)), lambda a, b: a.__setitem__(slice(0, 1), b)),
]
DEQUE_OPERATIONS: list[Callable[[Any, Any], Any]] = [
    *(lambda a, b: a.popleft(), lambda a, b: a.appendleft(7), lambda a, b: a.extendleft(b)),
    *(lambda a, b: a.rotate(), lambda a, b: a.rotate(-2), lambda a, b: a[1:]),
    lambda a, b: a.sort(),
]


def attempt(operation: Callable[[Any, Any], Any], items: Any, other: Any) -> object:
    """Return the operation's result, or the class of its exception."""
    try:
        result = operation(items, other)
    except (IndexError, ValueError, TypeError, AttributeError) as error:
        return type(error)
    return None if result is items else result


@given(ITEMS, ITEMS, st.sampled_from([*READS, *CHANGES, *LIST_OPERATIONS]))
def test_list_variable_matches_builtin_list(
    items: list[int], other: list[int], operation: Callable[[Any, Any], Any]
) -> None:
    with run(MODEL) as before:
        S1.log, S2.log, S3.log = list(items), list(items), list(other)
    expected = attempt(operation, items, other)
    with run(MODEL, after=before):
        assert attempt(operation, S1.log, other) == attempt(operation, S2.log, S3.log) == expected
        assert S1.log == S2.log == items


@given(ITEMS, ITEMS, st.sampled_from([*READS, *CHANGES, *DEQUE_OPERATIONS]))
def test_deque_variable_matches_builtin_deque(
    items: list[int], other: list[int], operation: Callable[[Any, Any], Any]
) -> None:
    plain, others = deque(items), deque(other)
    with run(MODEL) as before:
        S1.other, S2.other, S3.other = plain.copy(), plain.copy(), others.copy()
    expected = attempt(operation, plain, others)
    with run(MODEL, after=before):
        assert attempt(operation, S1.other, others) == attempt(operation, S2.other, S3.other) == expected
        assert S1.other == S2.other == plain


def remove_all(items: Any) -> None:
    for item in items:
        items.remove(item)


def test_rejects_changing_a_deque_during_iteration() -> None:
    with run(MODEL):
        with pytest.raises(ModelError, match="loop over a copy"):
            remove_all(S1.queue)
        remove_all(S1.log)
        assert S1.log == [1], "a list iterator skips the next item"


def test_two_variables_can_share_one_list() -> None:
    def share(model: Protocol) -> None:
        model.servers[1].log = model.servers[0].log

    def append(model: Protocol) -> None:
        model.servers[0].log.append(7)

    assert run_steps(Protocol(), share, append, lambda model: list(model.servers[1].log)) == [3, 1, 7]


def test_items_can_be_containers() -> None:
    def store(model: Any) -> None:
        model.servers[0].log = [{"done": False}, [1]]

    def change(model: Any) -> None:
        model.servers[0].log[0]["done"] = True
        model.servers[0].log[1].append({2})

    log = run_steps(Protocol(), store, change, lambda model: list(model.servers[0].log))
    assert log == [{"done": True}, [1, {2}]]


def test_each_pop_from_a_long_list_of_containers_reaches_the_state() -> None:
    def store(model: Any) -> None:
        model.servers[0].log = [{"index": index} for index in range(140)]

    def pop_twice(model: Any) -> None:
        model.servers[0].log.pop()
        model.servers[0].log.pop()

    log = run_steps(Protocol(), store, pop_twice, lambda model: list(model.servers[0].log))
    assert log == [{"index": index} for index in range(138)]


def test_assigned_list_is_aliased_until_the_run_ends() -> None:
    items = [1]
    with run(MODEL) as before:
        S1.log = items
        items.append(2)
        S1.log.append(3)
        assert items == [1, 2, 3]
    assert items == [1]
    with run(MODEL, after=before):
        assert S1.log == [1, 2, 3]


def test_only_augmented_assignment_mutates_the_left_operand() -> None:
    with run(MODEL):
        items = alias = [0]
        combined = items + S1.log
        assert (combined, items) == ([0, 3, 1], [0])
        items += S1.log
        assert alias == [0, 3, 1]
        items += S1.queue
        assert alias == [0, 3, 1, ("a", 1), ("b", 2)], "what is added in place may be of another kind"


def test_copies_are_independent() -> None:
    with run(MODEL):
        copies = copy.copy(S1.log), copy.deepcopy(S1.log), list(S1.log)
        S1.log.append(3)
        assert copies == ([3, 1], [3, 1], [3, 1])


def test_printing_outside_of_a_run_observes_nothing() -> None:
    assert repr(S1.log) == "<list s1.log>"
    with run(MODEL):
        assert repr(S1.log) == "[3, 1]"


@pytest.mark.parametrize(
    ("misuse", "message"),
    [
        (lambda: S1.log.append(array("b")), r"s1\.log: .* is an array, which is not hashable"),  # type: ignore[arg-type]
        (lambda: setattr(S1, "log", (1,)), r"s1\.log: \(1,\) is not a list; write list\(...\)"),
        (lambda: setattr(S1, "log", deque()), "is not a list; write"),
        (lambda: setattr(S1, "queue", [1]), "is not a deque; write"),
        (lambda: setattr(S1, "log", [array("b")]), r"s1\.log: .* is an array, which is not hashable"),
        (lambda: setattr(S1, "queue", deque([1], 2)), "maxlen"),
        (lambda: var([array("b")]), "is an array, which is not hashable"),
    ],
)
def test_rejects_invalid_items_and_assignments(misuse: Callable[[], object], message: str) -> None:
    with pytest.raises(ModelError, match=message), run(MODEL):
        misuse()


@pytest.mark.parametrize(
    ("operation", "observations"),
    [
        (lambda: S1.queue.append(("c", 3)), 0),
        (lambda: S1.queue.extend([("c", 3)]), 0),
        (lambda: S1.log.reverse(), 0),
        (lambda: setattr(S1, "log", [1]), 0),
        (lambda: S1.log[0], 1),
        (lambda: bool(S1.log), 1),
        (lambda: 5 in S1.log, 1),
        (lambda: S1.log == [1], 1),
        (lambda: S1.queue.popleft(), 1),
        (lambda: next(iter(S1.log)), 1),
        (lambda: S1.log * 2, 1),
    ],
)
def test_operations_make_minimal_observations(operation: Callable[[], object], observations: int) -> None:
    with run(MODEL) as r:
        operation()
    assert len(r.log) == observations
