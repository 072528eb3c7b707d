"""The selection of benchmarks."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from benchmarks.explore import spaces
from benchmarks.explore.child import Job
from benchmarks.explore.comparison import Checker, Comparison, SearchStats
from benchmarks.explore.peers import spin, stateright, tlc
from benchmarks.explore.peers.peer import Peer
from benchmarks.process import BenchmarkError

DEFAULTS: Final = "dscheck, 1 worker, default options"
"""It uses symmetry reduction where it can. The other explicit searches visit every state."""
ONE_WORKER: Final = "dscheck, 1 worker, no symmetry"
TWO_WORKERS: Final = "  with 2 workers"
TWO_PROCESSES: Final = "  in 2 processes at once"
WITH_REFINEMENT: Final = "  with the refinement"
SYMBOLIC: Final = "dscheck, symbolic engine"
COMMAND: Final = "dscheck explore"

FULL: Final = (
    *(spaces.two_phase_commit(nodes) for nodes in (7, 8, 9)),
    spaces.ring_election(10),
    spaces.philosophers(16),
    spaces.small_raft(2, 2),
    spaces.single_copy_register(6),
    spaces.kept_history(4),
    spaces.checked_history(4),
)
QUICK: Final = (
    *(spaces.two_phase_commit(nodes) for nodes in (7, 8)),
    spaces.ring_election(8),
    spaces.philosophers(12),
    spaces.small_raft(2, 1),
    spaces.single_copy_register(5),
    spaces.kept_history(3),
    spaces.checked_history(3),
)


def suite(quick: bool, only: Sequence[str], peers: Sequence[Peer]) -> Iterator[Comparison]:
    """Yield the comparisons whose names start with one of `only`. Their checkers are built lazily."""
    depth, of_five = (12, 9) if quick else (16, 15)
    ring = spaces.ring_of_processes(8 if quick else 10)
    factories: dict[str, Callable[[], Comparison]] = {
        **{space.name: partial(compare_on, space, peers) for space in (QUICK if quick else FULL)},
        ring.name: partial(compare_reductions, ring, peers),
        f"raft-{depth}": partial(raft, f"raft-{depth}", depth, nodes=3, terms=2),
        f"raft_of_five-{of_five}": partial(raft, f"raft_of_five-{of_five}", of_five, nodes=5, terms=1),
        "tiny": tiny,
    }
    for prefix in only:
        if not any(name.startswith(prefix) for name in factories):
            raise BenchmarkError(f"no benchmark starts with {prefix}; available: {', '.join(factories)}")
    return (make() for name, make in factories.items() if not only or name.startswith(tuple(only)))


def keep_one_thread(comparison: Comparison) -> Comparison:
    on_two_cores = (TWO_WORKERS, TWO_PROCESSES, stateright.TWO_THREADS, tlc.TWO_WORKERS)
    return replace(comparison, checkers=[one for one in comparison.checkers if one.name not in on_two_cores])


def make_checker(name: str, job: Job, uncounted: int = 0, states: int | None = None) -> Checker:
    """Return the checker that runs a job.

    `uncounted` initial states exist only in dscheck's model. They and their one transition each are
    subtracted.
    """

    def read(printed: str) -> SearchStats:
        facts = SearchStats(**json.loads(printed))
        transitions = None if facts.transitions is None else facts.transitions - uncounted
        visited = None if facts.visited is None else facts.visited - uncounted
        return replace(facts, states=facts.states - uncounted, transitions=transitions, visited=visited)

    command = [sys.executable, "-m", "benchmarks.explore.child", json.dumps(job)]
    return Checker(name, command, read, states, reduces=job["options"].get("symmetry") != "off")


def compare_on(space: spaces.Space, peers: Sequence[Peer]) -> Comparison:
    """Return a comparison of all available checkers on a state space."""
    absent = {peer.name: peer.missing() or peer.skip_reason(space) for peer in peers}
    peer_checkers = [
        checker for peer in peers if not absent[peer.name] for checker in peer.build_checkers(space)
    ]
    return Comparison(
        space.name,
        space.job,
        [*peer_checkers, *_iter_dscheck_checkers(space)],
        None if space.unequal else space.states,
        [f"{name} skipped: {reason}" for name, reason in absent.items() if reason],
        space.unequal,
    )


def compare_reductions(space: spaces.Space, peers: Sequence[Peer]) -> Comparison:
    """Return a comparison of SPIN's partial-order reduction with the symbolic engine."""
    comparison = compare_on(space, [peer for peer in peers if peer.name == spin.NAME])
    checkers = [checker for checker in comparison.checkers if checker.name in (spin.NAME, DEFAULTS)]
    return replace(comparison, checkers=[*checkers, _search(space, SYMBOLIC, engine="symbolic")])


def _search(space: spaces.Space, name: str, **options: object) -> Checker:
    job: Job = {**space.dscheck_job, "options": {**space.dscheck_job["options"], "workers": 1, **options}}
    return make_checker(name, job, space.uncounted, space.dscheck_states)


def _iter_dscheck_checkers(space: spaces.Space) -> Iterator[Checker]:
    yield _search(space, DEFAULTS)
    yield _search(space, ONE_WORKER, symmetry="off")
    yield _search(space, TWO_WORKERS, symmetry="off", workers=2)
    if space.name.startswith("two_phase_commit"):
        yield _search(space, WITH_REFINEMENT, symmetry="off", properties=["consistent", "transaction_commit"])


def raft(name: str, depth: int, *, nodes: int, terms: int) -> Comparison:
    """Return a depth-bounded search of Raft with all its properties."""
    params = {"nodes": nodes, "terms": terms, "requests": 1, "crashes": 0, "losses": 0}
    options = {DEFAULTS: (1, "auto"), ONE_WORKER: (1, "off"), TWO_WORKERS: (2, "off")}
    checkers = [
        make_checker(
            label,
            Job(
                model="raft:Raft",
                params=params,
                options={"workers": workers, "depth": depth, "symmetry": symmetry},
            ),
        )
        for label, (workers, symmetry) in options.items()
    ]
    checkers.append(run_twice_at_once(checkers[1]))
    params_text = ", ".join(f"{name} {value}" for name, value in params.items())
    return Comparison(name, f"{params_text}: all properties, {depth} steps deep", checkers)


def run_twice_at_once(checker: Checker) -> Checker:
    """Return two independent copies of a search, which show how much a second core gains on this machine."""
    script = '"$@" > /dev/null & "$@"; status=$?; wait $! && exit $status'
    return replace(checker, name=TWO_PROCESSES, command=["sh", "-c", script, "sh", *checker.command])


def tiny() -> Comparison:
    """Return the benchmark of the command's latency on a small model."""
    start = "from dscheck.cli import main; main()"  # what the installed script does
    command = [sys.executable, "-c", start, "explore", "two_phase_commit", "--nodes", "3"]

    def read(printed: str) -> SearchStats:
        match = re.search(r"in all its ([\d,]+) states", printed)
        return SearchStats(int(match[1].replace(",", "")) if match else 0)

    job = "dscheck explore two_phase_commit --nodes 3, as a fresh process"
    states = spaces.two_phase_commit_states(3)
    return Comparison("tiny", job, [Checker(COMMAND, command, read)], states)
