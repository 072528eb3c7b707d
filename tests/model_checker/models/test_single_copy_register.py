"""A single-copy register is atomic and a replicated one is not; state counts compared with Stateright."""

from __future__ import annotations

import pytest

from dscheck import Verdict, action, explore, replay, require
from dscheck.models.registers.single_copy_register import SingleCopyRegister
from model_checker.oracle import search

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("clients", "states", "unmonitored_states"),
    [(1, 6, 6), (2, 104, 60), (3, 3_758, 716), (4, 251_408, 9_584)],
)
def test_one_server_is_atomic(clients: int, states: int, unmonitored_states: int) -> None:
    result = explore(SingleCopyRegister(clients=clients), symmetry="off")
    assert (result.verdict, result.states, result.never_enabled) == (Verdict.HOLDS, states, ())
    unmonitored = explore(SingleCopyRegister(clients=clients), properties=["all_done"])
    assert (unmonitored.verdict, unmonitored.states) == (Verdict.HOLDS, unmonitored_states)
    assert result.python_calls <= unmonitored.python_calls + 1, "monitors add no footprints"


@pytest.mark.parametrize("servers", [2, 3])
def test_several_servers_are_not_atomic(servers: int) -> None:
    result = explore(SingleCopyRegister(servers=servers))
    assert result.verdict is Verdict.VIOLATED
    assert result.sentence() == "SingleCopyRegister violates atomic: not linearizable, after 5 steps"
    assert result.finding is not None
    operations, possible = result.finding.reasons
    assert operations.condition.endswith("explains c1 read() = None:")
    assert operations.values == (
        ("c1 write('A')", "None, from step 1 to 3"),
        ("c1 read()", "None, from step 3 to 5"),
    )
    assert possible.condition == "possible states before step 5: 'A'"
    replayed = replay(result.to_json(), SingleCopyRegister(servers=servers))
    assert (replayed.finding, replayed.differences, replayed.obstacle) == (result.finding, (), None)


class AllAtOnce(SingleCopyRegister):
    """As in Stateright, where the clients' first messages are in flight at the start."""

    put = None

    @action
    def start(self) -> None:
        require(all(c.doing == "nothing" for c in self.users))
        for c in self.users:
            self.begin(c)


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(("clients", "stateright", "states"), [(2, 93, 68), (3, 4_243, 1_523)])
def test_state_counts_match_stateright(clients: int, stateright: int, states: int) -> None:
    """Stateright, like the oracle, stores the whole history in the state. Our monitor stores less."""
    before_the_start = 1
    oracle_result = search(AllAtOnce(clients=clients))
    assert (oracle_result.states, oracle_result.findings) == (stateright + before_the_start, [])
    assert explore(AllAtOnce(clients=clients)).states == states
