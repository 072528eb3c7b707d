"""The benchmark state spaces, with each checker's input for them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Final

from benchmarks.explore import promela
from benchmarks.explore.child import Job


@dataclass(frozen=True)
class Promela:
    """A model for SPIN."""

    text: str
    longest: int
    """An upper bound on the length of a cycle-free path."""
    stored_with_reduction: int | None = None
    """If SPIN is to use partial-order reduction: about the number of states that it then stores."""


@dataclass(frozen=True)
class Tla:
    """A module for TLC."""

    module: str
    constants: Mapping[str, int]


@dataclass(frozen=True)
class Space:
    """A protocol at one size."""

    name: str
    job: str
    states: int
    """The expected count: a closed form, or the number on which all checkers agreed."""
    dscheck_job: Job
    stateright: tuple[str, ...]
    """The arguments of the Stateright program."""
    promela: Promela | str
    """The model, or the reason why SPIN is skipped."""
    tla: Tla | str
    """The module, or the reason why TLC is skipped."""
    depth_first: bool = True
    """Whether SPIN and Stateright are faster with depth-first search."""
    uncounted: int = 0
    """Initial states that only dscheck's model has, each with one transition."""
    unequal: str = ""
    """The reason why dscheck finds a different number of states, if it does."""
    dscheck_states: int | None = None
    """That different number."""


_MODELS: Final = "benchmarks.explore.models"


def two_phase_commit(nodes: int) -> Space:
    params = {"nodes": nodes}
    return Space(
        name=f"two_phase_commit-{nodes}",
        job=f"{nodes} resource managers: every state, and the invariant `consistent`",
        states=two_phase_commit_states(nodes),
        dscheck_job=Job(
            model="two_phase_commit:TwoPhaseCommit", params=params, options={"properties": ["consistent"]}
        ),
        stateright=("two_phase_commit", str(nodes)),
        promela=Promela(promela.text("two_phase_commit", nodes), 3 * nodes + 1),
        tla=Tla("two_phase_commit", params),
    )


def two_phase_commit_states(nodes: int) -> int:
    """Return the number of states, in closed form."""
    states: int = 6**nodes + 4**nodes + 2**nodes
    return states


def ring_election(nodes: int) -> Space:
    params = {"nodes": nodes}
    bids = nodes * (nodes + 1) // 2
    return Space(
        name=f"ring_election-{nodes}",
        job=f"{nodes} stations, FIFO links: every state, and the invariant `one_leader`",
        states={4: 116, 8: 50_152, 10: 1_243_826}[nodes],
        dscheck_job=Job(
            model=f"{_MODELS}.ring_election:RingElection",
            params=params,
            options={"properties": ["one_leader"]},
        ),
        stateright=("ring_election", str(nodes)),
        promela=Promela(promela.text("ring_election", nodes), nodes + bids + nodes),
        tla=Tla("ring_election", params),
    )


def ring_of_processes(nodes: int) -> Space:
    """Return the ring election in the form that suits SPIN's partial-order reduction."""
    ring = ring_election(nodes)
    return replace(
        ring,
        name=f"ring_of_processes-{nodes}",
        job=f"{nodes} stations, FIFO links: the invariant `one_leader`, without visiting every state",
        promela=Promela(promela.text("ring_of_processes", nodes), 4 * nodes * nodes, 2**nodes * 2 * nodes),
        unequal="SPIN uses partial-order reduction, with one process for each station",
        dscheck_states=ring.states,
    )


def philosophers(nodes: int) -> Space:
    """Return the dining philosophers' state space. The deadlock does not stop the search."""
    params = {"nodes": nodes}
    states = philosophers_states(nodes)
    return Space(
        name=f"philosophers-{nodes}",
        job=f"{nodes} philosophers: every state, the deadlock among them, and the invariant `nobody_shares`",
        states=states,
        dscheck_job=Job(
            model=f"{_MODELS}.philosophers:Philosophers",
            params=params,
            options={"properties": ["nobody_shares"]},
        ),
        stateright=("philosophers", str(nodes)),
        promela=Promela(promela.text("philosophers", nodes), states),
        tla=Tla("philosophers", params),
        depth_first=False,  # every step can be undone, so a DFS path may be as long as the number of states
    )


def philosophers_states(nodes: int) -> int:
    """Return the number of states: the trace of the nth power of the transfer matrix."""
    now, after = 2, 2
    for _ in range(nodes):
        now, after = after, 2 * after + now
    return now


def small_raft(terms: int, candidates: int) -> Space:
    params = {"terms": terms, "candidates": candidates}
    safe = ["election_safety", "state_machine_safety"]
    return Space(
        name=f"small_raft-{terms}-{candidates}",
        job=f"3 servers, one entry, {terms} terms, {candidates} of the servers stand for election, "
        f"a set of messages: every state, and {' and '.join(f'`{name}`' for name in safe)}",
        states={(2, 1): 47_821, (2, 2): 2_826_327}[terms, candidates],
        dscheck_job=Job(model=f"{_MODELS}.small_raft:SmallRaft", params=params, options={"properties": safe}),
        stateright=("small_raft", str(terms), str(candidates)),
        promela=Promela(promela.text("small_raft", terms, candidates), 1000),
        tla=Tla("small_raft", {"nodes": 3, **params}),
    )


_REGISTER: Final = f"{_MODELS}.single_copy_register"


def single_copy_register(clients: int) -> Space:
    """Return the register's state space without the history of operations."""
    params = {"clients": clients}
    return Space(
        name=f"single_copy_register-{clients}",
        job=f"{clients} clients write and read at one server: every state, without any history",
        states={2: 49, 5: 103_121, 6: 1_723_225}[clients],
        dscheck_job=Job(model=f"{_REGISTER}:AllAtOnce", params=params, options={"properties": ["all_done"]}),
        stateright=("single_copy_register", str(clients)),
        promela=Promela(promela.text("single_copy_register", clients), 4 * clients),
        tla=Tla("single_copy_register", params),
        uncounted=1,
    )


_NO_HISTORY: Final = "the language cannot record operations"


def kept_history(clients: int) -> Space:
    """Return the register's state space with the unchecked history in the state, as in Stateright."""
    return Space(
        name=f"single_copy_register-{clients}-kept",
        job=f"{clients} clients: every state, the whole history of operations in it, unchecked",
        states={2: 93, 3: 4_243, 4: 400_233}[clients],
        dscheck_job=Job(
            model=f"{_REGISTER}:KeepsHistory",
            params={"clients": clients},
            options={"properties": ["all_done"]},
        ),
        stateright=("single_copy_register-kept", str(clients)),
        promela=_NO_HISTORY,
        tla=_NO_HISTORY,
        uncounted=1,
    )


def checked_history(clients: int) -> Space:
    """Return the register's state space with a linearizability check in each state."""
    return Space(
        name=f"single_copy_register-{clients}-checked",
        job=f"{clients} clients: every state, and linearizability in each",
        states={2: 93, 3: 4_243, 4: 400_233}[clients],
        dscheck_job=Job(
            model=f"{_REGISTER}:AllAtOnce",
            params={"clients": clients},
            options={"properties": ["atomic", "all_done"]},
        ),
        stateright=("single_copy_register-checked", str(clients)),
        promela=_NO_HISTORY,
        tla=_NO_HISTORY,
        uncounted=1,
        unequal="Stateright keeps the whole history in the state; dscheck keeps only what the check needs",
        dscheck_states={2: 67, 3: 1_522, 4: 56_881}[clients],
    )
