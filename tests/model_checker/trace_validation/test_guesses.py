"""A fit counts what its run assumes, and no limit or merged message refutes a log."""

from __future__ import annotations

from typing import Literal

import pytest

from dscheck import (
    Message,
    Model,
    Node,
    Reading,
    Verdict,
    action,
    budget,
    each,
    follow,
    receive,
    require,
    var,
)
from dscheck.cli.loading import load
from dscheck.common.limits import LimitReached
from dscheck.trace_validation.semantics.execution import Context
from model_checker.trace_validation.locks import Dice, Lock, cycle

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED
Key = Literal["a", "b"]


class Store(Model):
    data: dict[Key, int | None] = var(each(None))

    @action
    def put(self, k: Key, v: range(4)):
        self.data[k] = v

    @action
    def get(self, k: Key, v: range(4)):
        require(self.data[k] == v)


class Item(Message):
    number: int


class Member(Node): ...


class Channel(Model):
    def setup(self):
        self.left, self.right, self.third = self.make(Member, 3, "m")

    @action
    def push(self, number: range(9)):
        self.left.send(self.right, Item(number=number))

    @action
    def announce(self):
        self.left.broadcast(Item(number=0))

    @action
    def is_busy(self):
        require(self.in_flight(Item))

    @action
    def is_idle(self):
        require(not self.in_flight(Item))

    @receive
    def on_item(self, member: Member, m: Item): ...


class Faulty(Channel):
    network = "fifo"
    duplicates: int = budget("duplicate", 0)
    losses: int = budget("lose", 0)


def push(number):
    return {"action": "push", "number": number}


def receive_item(number):
    return {"action": "on_item", "number": number}


def list_guesses(result):
    return {kind: count for kind, count in result.liberties.items() if count}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "log", "options", "guesses", "text"),
    [
        (Store, [{"action": "put", "k": "a"}] * 2, {}, {"guessed_arguments": 2}, "guessed (v of put)"),
        (Dice, [{"action": "roll", "choices": [1]}], {}, {"guessed_choices": 1}, "guessed choices (roll)"),
        (Channel, [push(1), push(2), {"action": "on_item"}], {}, {"guessed_messages": 1}, "guessed (Item)"),
        (
            Dice,
            [{"action": "roll", "choices": [1, 1]}, {"total": 8}],
            {"hidden": ["double"]},
            {"hidden_steps": 2},
            "2 hidden steps inserted (double)",
        ),
        (
            Faulty,
            [push(1), push(2), *[receive_item(2)] * 3],
            {},
            {"duplicated_messages": 2, "skipped_messages": 1},
            "2 messages duplicated (Item), 1 message skipped as lost",
        ),
        (Channel, [push(1), push(1), *[receive_item(1)] * 2], {}, {"unmerged_messages": 1}, '"bag"'),
        (
            Store,
            [{"action": "put", "args": ["a", 1], "data": {"a": 1}}],
            {},
            {"unshown_entries": 1},
            "(data)",
        ),
        (
            Dice,
            [0],
            {"mapping": lambda _: [Reading("double"), Reading("reset")]},
            {"chosen_readings": 1},
            "alternative readings",
        ),
    ],
)
def test_a_fit_counts_its_guesses(model, log, options, guesses, text):
    result = follow(model, log, **options)
    assert (result.verdict, list_guesses(result)) == (HOLDS, guesses)
    assert text in str(result)
    assert result.to_json()["liberties"] == result.liberties


@pytest.mark.slow
def test_a_log_that_shows_everything_needs_no_guess():
    result = follow(Lock, cycle("c1", 1))
    assert (result.verdict, list_guesses(result)) == (HOLDS, {})
    assert "guesses:" not in str(result)


@pytest.mark.slow
def test_counts_cover_the_whole_run_and_not_only_the_kept_steps():
    log = [{"action": "put", "k": "a", "data": {"a": 1, "b": None}}] * 200
    assert list_guesses(follow(Store, log)) == {"guessed_arguments": 200}


def test_a_table_without_a_changed_entry_is_listed():
    log = [{"action": "put", "args": ["a", 1], "data": {"a": 1}}]
    assert follow(Store, log, strict=True)
    log.append({"action": "put", "args": ["b", 2], "data": {}})
    assert "an entry of data (changed in the model, but not logged at line 2)" in str(follow(Store, log))
    assert follow(Store, log, strict=True).verdict is UNDECIDED


# -- ignored fields


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "log", "reason"),
    [
        (
            Store,
            [{"action": "put", "key": "a", "value": 1}, {"action": "get", "key": "a", "value": 3}],
            "field key (its values fit the argument k of put",
        ),
        (
            Store,
            [{"action": "put", "k": "a", "op": {"amount": 2}}],
            "op.amount (its values fit the argument v",
        ),
        (Lock, [{"action": "ask", "who": "client-2"}], "who (its values fit the argument c of ask"),
        (
            Dice,
            [{"action": "roll", "choices": [1, 2], "score": score} for score in (3, 6, 9, 12, 99)],
            "score (its values follow the variable total",
        ),
        (
            Channel,
            [*map(push, range(6)), *({"action": "on_item", "id": number} for number in (3, 1, 4, 0, 0))],
            "id (its values follow the field number of a message",
        ),
    ],
)
def test_an_ignored_field_with_values_of_the_model_is_a_doubt(model, log, reason):
    result = follow(model, log)
    assert result.verdict is UNDECIDED
    assert reason in result.sentence()
    assert follow(model, log, allow_vacuous=True)


@pytest.mark.slow
@pytest.mark.parametrize(
    "extra",
    [
        lambda line: {"lock": "db", "block": 7},
        lambda line: {"level": "warn" if line % 3 else "info", "pid": 1},
        lambda line: {"ts": line // 2, "seq": line},
        lambda line: {"took": 0.5 * (line % 3) + 0.1, "context": {"tags": [line, {}], "x": None}},
    ],
)
def test_other_ignored_fields_are_harmless_even_beside_a_guess(extra):
    assert follow(Store, [{"action": "put", "k": "a", **extra(line)} for line in range(6)])


class Tank(Model):
    level: int = var(0)
    mode: str = var("filling")

    @action
    def fill(self):
        self.level += 1
        self.mode = "full" if self.level > 2 else "filling"


def test_the_level_of_a_log_line_is_no_variable():
    assert follow(Tank, [{"action": "fill", "level": "INFO", "state": {"level": 1}}])
    assert follow(Tank, [{"action": "fill", "level": 2}]).verdict is VIOLATED


def test_words_that_follow_a_variable_need_to_change_only_once():
    log = [{"action": "fill", "x": word} for word in ("filling", "filling", "full", "full", "filling")]
    assert "its values follow the variable mode" in follow(Tank, log).sentence()


def test_a_constant_word_is_a_doubt_once_its_variable_differs():
    log = [{"action": "fill", "x": "full"}] * 12
    assert "its values follow the variable mode" in follow(Tank, log).sentence()


# -- equal messages


def test_equal_messages_are_counted():
    log = [push(1), push(1), *[receive_item(1)] * 3]
    result = follow(Channel, log)
    assert (result.verdict, result.line) == (VIOLATED, 5)


@pytest.mark.parametrize("guard", ["is_busy", "is_idle"])
def test_a_guard_may_see_equal_messages_as_one_or_as_two(guard):
    assert follow(Channel, [push(1), push(1), receive_item(1), {"action": guard}])


@pytest.mark.slow
def test_messages_in_flight_are_tried_before_duplicates():
    class Repeating(Channel):
        duplicates: int = budget("duplicate", 0)

    log = [record for number in range(9) for record in (push(number), {"action": "on_item"})]
    assert follow(Repeating, log, max_steps=20).liberties["duplicated_messages"] == 0
    assert follow(Repeating, [*log, {"action": "is_busy"}]), "one receipt was a duplicate after all"


# -- limits


@pytest.mark.slow
def test_the_limit_on_hidden_steps_refutes_only_if_it_was_not_reached():
    log = [*map(push, range(4)), {"action": "is_idle"}]
    assert follow(Channel, log, hidden=["receive"], max_hidden=0).verdict is UNDECIDED
    assert follow(Channel, log, hidden=["receive"], max_hidden=1)
    assert follow(Channel, [push(1), receive_item(2)], hidden=["receive"], max_hidden=1).verdict is VIOLATED


@pytest.mark.slow
def test_more_unlogged_receipts_than_the_limit_are_no_mismatch():
    raft = load("raft")(nodes=5)
    log = [{"action": "timeout", "node": "s1"}, {"action": "become_leader", "node": "s1"}]
    assert "the log shows no receipts" in follow(raft, log).reasons[0]
    assert follow(raft, log, hidden=["receive"]).verdict is UNDECIDED
    assert follow(raft, log, hidden=["receive"], max_hidden=4).liberties["hidden_steps"] == 4


def test_a_log_may_list_some_entries_of_a_computed_dict():
    class Summed(Store):
        @property
        def totals(self):
            return {"written": sum(value is not None for value in self.data.values()), "keys": len(self.data)}

    result = follow(Summed, [{"action": "put", "args": ["a", 1], "after": {"totals": {"written": 1}}}])
    assert (result.verdict, list_guesses(result)) == (HOLDS, {"unshown_entries": 1})


def test_a_limit_in_the_set_up_is_undecided(monkeypatch):
    def create(*_, **__):
        raise LimitReached("time")

    monkeypatch.setattr(Context, "create", create)
    for options in ({}, {"separate": True}):
        result = follow(Store, [{"action": "put"}], **options)
        assert (result.verdict, result.reasons[-1]) == (UNDECIDED, "the time limit was reached")


# -- sends


def announce(*receivers, **fields):
    return {"action": "announce", "sends": [{"type": "Item", "dst": name, **fields} for name in receivers]}


@pytest.mark.slow
@pytest.mark.parametrize("fields", [{}, {"src": "m1"}])
@pytest.mark.parametrize("complete", [False, True])
def test_sends_of_an_action_without_a_node(fields, complete):
    whole, part = announce("m2", "m3", **fields), announce("m2", **fields)
    assert follow(Channel, [whole, whole], complete_sends=complete)
    assert bool(follow(Channel, [part, whole], complete_sends=complete)) is not complete
    assert follow(Channel, [announce("m2", "m2", **fields)], complete_sends=complete).line == 1


def test_complete_sends_are_checked_for_a_last_step():
    result = follow(Channel, [announce("m2"), receive_item(0)], complete_sends=True)
    assert (result.verdict, result.line) == (VIOLATED, 1)
    assert "announce() sends Item(number=0) m1->m3 in the model" in result.reasons[0]


def test_an_empty_list_of_sends_is_complete_too():
    assert follow(Channel, [announce()], complete_sends=True).verdict is VIOLATED


def test_a_log_with_sends_of_their_own_is_undecided_if_it_ends_before_them():
    log = [{"action": "announce"}, {"sends": {"type": "Item", "dst": "m2"}}]
    result = follow(Channel, log, complete_sends=True)
    assert result.verdict is UNDECIDED
    assert "the log ends before it shows 1 message" in str(result)
    assert follow(Channel, log, complete_sends=True, accept="unshown-messages")


# -- reasons


class Gate(Model):
    votes: set[Literal[1, 2]] = var({1})
    other: int = var(7)

    def has_all(self):
        return len(self.votes) == 2

    @action
    def by_method(self):
        require(self.other == 7)
        require(self.has_all())

    @action
    def by_local(self):
        is_ready = len(self.votes) == 2
        require(is_ready)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["by_method", "by_local"])
def test_a_failed_guard_shows_the_variables_that_it_read(name):
    reasons = follow(Gate, [{"action": name}]).reasons
    assert [one for one in reasons if one.startswith(f"{name} read ") and one.endswith("votes = {1}")]
