"""After every event, a monitor's verdict equals that of a brute-force search over all orders."""

from __future__ import annotations

from itertools import product
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck.checker.notation.operations import Abandoned, Event, Failed, Invoked, Responded
from dscheck.specifications.register import Register
from dscheck.specifications.specification import Specification
from model_checker.monitor.clients import CLIENTS, MONITORS, OPERATIONS, feed, histories, make_monitor
from model_checker.oracle.operations import has_order, operations
from support.sampling import scale_count


def holds_by_brute_force(kind: str, spec: Specification, events: tuple[Event, ...]) -> bool:
    return has_order(operations(events, None, may_crash=True), spec, kind == "linearizable")


@pytest.mark.slow
@pytest.mark.parametrize("kind", MONITORS)
@pytest.mark.parametrize("spec", OPERATIONS, ids=lambda spec: spec.name)
def test_verdict_matches_brute_force_after_every_event(kind: str, spec: type[Specification]) -> None:
    monitor = make_monitor(kind, spec())  # one for all examples, as in a search

    @settings(max_examples=scale_count(300))
    @given(histories(spec))
    def check(events: tuple[Event, ...]) -> None:
        value, holds = monitor.start, True
        for index, event in enumerate(events, 1):
            value = monitor.after(value, event)
            holds = holds and holds_by_brute_force(kind, spec(), events[:index])
            assert value.verdict is holds
            if not holds:
                break

    check()


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("kind", MONITORS)
def test_every_short_history_of_two_clients_and_a_register(kind: str) -> None:
    """One operation each, or two of the first client: all results, all interleavings, all crashes."""
    spec = Register()
    monitor = make_monitor(kind, spec)
    first_client, other = CLIENTS[:2]
    steps: list[list[Event]] = [
        [Invoked(client, None, "write", 1), Invoked(client, None, "read", None)]
        for client in (first_client, other)
    ]
    for client in (first_client, other):
        steps.append([Responded(client, None, result) for result in (None, 1)])
        steps.append([Abandoned(client, None), Failed(client, None)])
    alphabet = [event for events in steps for event in events]
    checked = 0
    for events in product(alphabet, repeat=4):
        value = feed(monitor, events)
        if isinstance(value.verdict, str):
            continue  # a completion without an invocation
        holds = all(holds_by_brute_force(kind, spec, events[:index]) for index in range(1, 5))
        assert value.verdict is holds, events
        checked += 1
    assert checked > 1_000


@given(histories(Register), histories(Register))
def test_equal_values_have_equal_futures(first: tuple[Event, ...], second: tuple[Event, ...]) -> None:
    """Two histories that lead to the same monitor state must have the same verdicts afterwards."""
    monitor = make_monitor("linearizable", Register())
    values: dict[Any, tuple[Event, ...]] = {}
    for index in range(len(first) + 1):
        value = feed(monitor, first[:index])
        other = values.setdefault(value, first[:index])
        if value.verdict is not True:
            break
        verdicts = [feed(monitor, (*prefix, *second)).verdict for prefix in (first[:index], other)]
        assert verdicts[0] == verdicts[1]
        if verdicts[0] is True:
            assert holds_by_brute_force("linearizable", Register(), (*other, *second))


def test_completed_operations_are_dropped() -> None:
    monitor = make_monitor("linearizable", Register())
    client, other = CLIENTS[:2]
    write = [Invoked(client, None, "write", 1), Responded(client, None, None)]
    read = [Invoked(other, None, "read", None), Responded(other, None, 1)]
    assert feed(monitor, write) is feed(monitor, write + read) is feed(monitor, write + read + write)


def test_abandoned_reads_are_dropped() -> None:
    for kind in MONITORS:
        monitor = make_monitor(kind, Register())
        read: list[Event] = [Invoked(CLIENTS[0], None, "read", None), Abandoned(CLIENTS[0], None)]
        assert feed(monitor, read) is monitor.start


def test_repeated_read_is_stored_once() -> None:
    monitor = make_monitor("sequentially_consistent", Register())
    read: list[Event] = [Invoked(CLIENTS[0], None, "read", None), Responded(CLIENTS[0], None, None)]
    assert feed(monitor, read) is feed(monitor, 5 * read)


def test_sequential_consistency_reports_its_operation_limit() -> None:
    monitor = make_monitor("sequentially_consistent", Register())
    write: list[Event] = [Invoked(CLIENTS[0], None, "write", 1), Responded(CLIENTS[0], None, None)]
    assert feed(monitor, 32 * write).verdict is True
    assert "more than 32 operations" in str(feed(monitor, 33 * write).verdict)


@pytest.mark.parametrize("kind", MONITORS)
def test_reports_unpaired_events(kind: str) -> None:
    client = CLIENTS[0]
    read: Event = Invoked(client, None, "read", None)
    for event in (Responded(client, None, 1), Abandoned(client, None)):
        assert "has no pending operation" in str(feed(make_monitor(kind, Register()), [event]).verdict)
    steady = make_monitor(kind, Register(), may_crash=False)
    assert "its previous operation is still pending" in str(feed(steady, [read, read]).verdict)
    assert feed(make_monitor(kind, Register()), [read, read]).verdict is True


@given(st.lists(st.sampled_from(range(6)), max_size=12))
def test_descriptions_do_not_depend_on_earlier_events(order: list[int]) -> None:
    """The same events give the same text, whatever the monitor saw in other states."""
    client, other = CLIENTS[:2]
    events: list[Event] = [
        Invoked(client, None, "write", 2),
        Invoked(other, None, "write", 1),
        Responded(client, None, None),
    ]
    warm = make_monitor("linearizable", Register())
    for index in order:
        feed(
            warm,
            [Invoked(CLIENTS[index % 3], None, "write", index), Responded(CLIENTS[index % 3], None, None)],
        )
    texts = [repr(feed(m, events)) for m in (warm, make_monitor("linearizable", Register()))]
    assert texts[0] == texts[1]


def test_abandoned_write_may_take_effect_after_later_operations() -> None:
    """A client times out and reads while its write is still in flight. Both properties allow that."""
    [client, *_] = CLIENTS
    events = (
        Invoked(client, None, "write", 1),
        Abandoned(client, None),
        Invoked(client, None, "read", None),
        Responded(client, None, None),
        Invoked(client, None, "read", None),
        Responded(client, None, 1),
    )
    for kind in MONITORS:
        assert feed(make_monitor(kind, Register()), events).verdict is True
        back = (*events, Invoked(client, None, "read", None), Responded(client, None, None))
        assert feed(make_monitor(kind, Register()), back).verdict is False, "it takes effect once"
