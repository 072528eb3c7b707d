"""Arguments come from the log; only open ones are enumerated."""

from __future__ import annotations

from typing import Any, NewType

import pytest

from dscheck import (
    DscheckError,
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    explore,
    follow,
    receive,
    require,
    var,
)

Token = NewType("Token", str)


class Clerk(Node): ...


class Bank(Model):
    balance: int = var(0)
    last: Any = var(None)

    def setup(self) -> None:
        self.make(Clerk, 2, "c")

    @action
    def deposit(self, c: Clerk, amount: int) -> None:
        require(amount > 0)
        self.balance += amount
        self.last = c

    @action
    def note(self, token: Token, rate: float, limit: int | None, ids: tuple[int, ...]) -> None:
        self.last = repr((token, rate, limit, ids))

    @action
    def sign(self, signers: frozenset[tuple[Clerk, str]]) -> None:
        self.last = signers

    @action
    def pay(self, payer: range(1000), payee: range(1000), amount: range(2**64)) -> None:
        self.last = (payer, payee, amount)

    @action
    def spread(self, x: range(200), y: range(200), z: range(200)) -> None:
        self.last = (x, y, z)


@pytest.mark.slow
@pytest.mark.parametrize(
    "record",
    [
        {"action": "deposit", "c": "c2", "amount": 1999},
        {"action": "deposit", "node": "c2", "amount": "1999"},
        {"action": "deposit", "args": ["c2", 1999.0]},
        {"action": "deposit(c2, 1999)"},
    ],
)
def test_an_int_comes_from_the_log(record):
    assert follow(Bank, [{**record, "balance": 1999, "last": "c2"}]).verdict is Verdict.HOLDS
    assert follow(Bank, [{**record, "balance": 1998}]).verdict is Verdict.VIOLATED


def test_a_guard_sees_the_logged_value():
    assert "deposit(c1, -5) requires amount > 0" in str(follow(Bank, [{"action": "deposit(c1, -5)"}]))


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("step", "last"),
    [
        ({"action": "note", "args": ["7", 1, None, [1, 2]]}, "('7', 1.0, None, (1, 2))"),
        ({"action": "note", "args": ["a", "0.5", "3", "[]"]}, "('a', 0.5, 3, ())"),
        ({"action": "note('a b', 0.5, None, (4,))"}, "('a b', 0.5, None, (4,))"),
        ({"action": "sign", "signers": [["c1", "x"]]}, "{(c1, 'x')}"),
        ({"action": "sign({(c1, 'x')})"}, "{(c1, 'x')}"),
        ({"action": "pay", "args": [999, "5", 2**63]}, [999, 5, 2**63]),
        ({"action": "pay(999, 5, 7)"}, [999, 5, 7]),
    ],
)
def test_values_get_the_declared_type(step, last):
    assert follow(Bank, [{**step, "last": last}]).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_only_open_arguments_are_tried():
    assert follow(Bank, [{"action": "spread", "x": 3, "z": 5, "last": [3, 199, 5]}]).events == 1
    assert follow(Bank, [{"action": "spread", "x": 3, "z": 5, "last": [4, 199, 5]}]).events == 0
    assert "no step pay(1000, 0, 0)" in str(follow(Bank, [{"action": "pay", "args": [1000, 0, 0]}]))


def test_the_step_limit_applies_to_many_open_arguments():
    result = follow(Bank, [{"action": "spread", "x": 3, "last": [3, 199, 199]}], max_steps=200)
    assert result.verdict is Verdict.UNDECIDED


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("record", "message"),
    [
        ({"action": "deposit", "c": "c1"}, "does not give the argument amount of deposit"),
        ({"action": "pay", "args": [1, 2]}, "does not give the argument amount of pay"),
        ({"action": "spread"}, "does not give x, y, z of spread, and 8,000,000 possibilities"),
        ({"action": "deposit", "args": ["c1", True]}, "amount of deposit is True, which is no int"),
        ({"action": "deposit", "args": ["c1", 1.5]}, "amount of deposit is 1.5, which is no int"),
        ({"action": "deposit", "args": ["c1", 1e30]}, "which is no int"),
        ({"action": "note", "args": [7, 1, 1, []]}, "token of note is 7, which is no str"),
        ({"action": "deposit", "args": ["c1", 10], "amount": 3}, 'is 10 in "args", but 3 in "amount"'),
        ({"action": "deposit", "args": ["c3", 1]}, "has no node 'c3'"),
    ],
)
def test_an_open_or_mistyped_argument_is_an_error(record, message):
    with pytest.raises(DscheckError, match=f"line 1: .*{message}"):
        follow(Bank, [record])


def test_a_hidden_step_needs_finite_types():
    with pytest.raises(DscheckError, match=r"hidden step deposit\(c, amount\).* needs a finite type"):
        follow(Bank, [{"balance": 5}], hidden=["deposit"])


@pytest.mark.parametrize("record", [{"action": "pay", "args": [1, 1000, 0]}, {"action": "pay(1, 1000, 0)"}])
def test_an_argument_outside_its_domain_is_named(record):
    result = follow(Bank, [record])
    assert result.verdict is Verdict.VIOLATED
    assert "1000 is outside the domain of the parameter payee, which is 0, 1, 2, ..., 999" in str(result)


def test_searches_refuse_an_infinite_type():
    message = "Bank.deposit, parameter `amount`: `int` is not a finite type"
    with pytest.raises(ModelError, match=message):
        explore(Bank)
    with pytest.raises(ModelError, match=message):
        follow(Bank, story="deposit")


class Grant(Message):
    token: int


class Lease(Model):
    token: int = var(0)

    def setup(self) -> None:
        [self.clerk] = self.make(Clerk, 1, "c")

    @action
    def raise_by(self, token: int) -> None:
        self.token += token
        self.clerk.send(self.clerk, Grant(token=token))

    @receive
    def on_grant(self, c: Clerk, m: Grant) -> None: ...


@pytest.mark.parametrize(("token", "verdict"), [(5, Verdict.HOLDS), (4, Verdict.VIOLATED)])
def test_a_field_beside_the_arguments_or_the_message_is_the_variable(token, verdict):
    log = [{"action": "raise_by", "token": 2}, {"action": "raise_by", "args": [3]}]
    assert follow(Lease, [log[0], {**log[1], "token": token}]).verdict is verdict
    assert (
        follow(Lease, [*log, {"action": "on_grant", "msg": {"token": 3}, "token": token}]).verdict is verdict
    )
