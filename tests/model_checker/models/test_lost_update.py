"""Three strategies against lost updates: state counts by formula, and behaviour under crashes."""

from __future__ import annotations

import pytest

from dscheck import ModelError, Verdict, explore
from dscheck.models.transactions.lost_update import ChecksThenWrites, LostUpdate, NoValidation


@pytest.mark.slow
@pytest.mark.parametrize("strategy", ["version", "value"])
@pytest.mark.parametrize(("updates", "states"), [(1, 11), (2, 41), (3, 103), (4, 209)])
def test_state_count_of_two_optimistic_clients_matches_the_formula(
    strategy: str, updates: int, states: int
) -> None:
    """Each client has made some number of updates. An unfinished one has read nothing, the current or a stale
    value.

    At most one client can hold a stale value, because the other one wrote last.
    """
    now = (2 * updates + 1) ** 2
    old = sum(b * (2 if b < updates else 1) for _ in range(updates) for b in range(updates + 1))
    assert states == now + 2 * old
    result = explore(LostUpdate(strategy=strategy, updates=updates))
    assert (result.verdict, result.states) == (Verdict.HOLDS, states)


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("clients", "updates"), [(1, 1), (2, 2), (3, 2), (4, 3)])
def test_state_count_with_a_lock_matches_the_formula(clients: int, updates: int) -> None:
    """The lock is either free or held by an unfinished client."""
    free = (updates + 1) ** clients
    held = clients * updates * (updates + 1) ** (clients - 1)
    result = explore(LostUpdate(strategy="lock", clients=clients, updates=updates))
    assert (result.verdict, result.states, result.never_enabled) == (Verdict.HOLDS, free + held, ())


@pytest.mark.slow
@pytest.mark.parametrize("strategy", ["version", "value"])
def test_optimistic_strategies_tolerate_crashes(strategy: str) -> None:
    result = explore(LostUpdate(strategy=strategy, clients=3, crashes=2))
    assert (result.verdict, result.actions["crash"] > 0) == (Verdict.HOLDS, True)


@pytest.mark.slow
def test_crash_of_the_lock_holder_deadlocks() -> None:
    result = explore(LostUpdate(strategy="lock", crashes=1))
    assert result.trace is not None
    assert [step.label for step in result.trace.steps] == ["read(c1)", "crash(c1)"]
    assert result.finding is not None
    assert result.finding.name == "deadlock"


@pytest.mark.parametrize("mutant", [NoValidation, ChecksThenWrites])
def test_single_client_loses_no_update(mutant: type[LostUpdate]) -> None:
    assert explore(mutant(clients=1)).verdict is Verdict.HOLDS


def test_rejects_an_unknown_strategy() -> None:
    with pytest.raises(ModelError, match="strategy='hope'; write version, value or lock"):
        explore(LostUpdate(strategy="hope"))
