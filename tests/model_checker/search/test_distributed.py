"""A distributed search gives the same counts, levels, verdict and trace as a local one.

The workers run in this process; test_ray.py uses real ones.
"""

from __future__ import annotations

from collections.abc import Container, Sequence
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dscheck import Model, Result, Verdict, action, always, before, every_step, explore, sometimes, var
from dscheck._engine import WorkerLost, resident_bytes
from dscheck.checker.search import worker_pool
from dscheck.checker.search.checkpoint import CheckpointError
from dscheck.checker.search.worker_pool import ClusterStats
from dscheck.common.cluster import Cluster
from model_checker.differential.agreement import DIRECT_MODES, without_measurements
from model_checker.differential.machine import Program, build
from model_checker.differential.strategies import programs
from model_checker.search.test_checkpoint import SEARCHES, truncate_journal
from model_checker.search.test_disk import Hand, Wide
from support.sampling import scale_count

SLOW_CHECKS = [HealthCheck.too_slow, HealthCheck.data_too_large]


def strip_cluster_fields(result: Result) -> dict[str, Any]:
    data = without_measurements(result)
    del data["request"]["cluster"], data["cost"]["cluster"]
    return data


def search_json(model: Model | type[Model] | str, **options: Any) -> dict[str, Any]:
    """Symmetry is off by default; otherwise a small search would end before any worker starts."""
    return strip_cluster_fields(explore(model, **{"symmetry": "off", **options}))


class FailingCluster(Cluster):
    """Raises in the given calls of `gather`. Each failure also removes a core."""

    def __init__(
        self, cores: int, failing_calls: Container[int], error: type[BaseException] = WorkerLost
    ) -> None:
        super().__init__(cores)
        self._failing_calls, self._error, self._calls = failing_calls, error, count()

    def gather(self, futures: Sequence[Any]) -> list[Any]:
        if next(self._calls) in self._failing_calls:
            self._cores = max(1, self._cores - 1)
            raise self._error
        return super().gather(futures)


@pytest.mark.slow
@pytest.mark.sampled(ci=11)
@pytest.mark.parametrize(
    ("model", "options"),
    [
        *SEARCHES,
        ("ForgetsItsVote", {"symmetry": "on"}),
        ("CommitsOnMajority", {}),
        ("two_phase_commit", {"coverage": True}),
        ("two_phase_commit", {"nodes": 5, "walks": 3000}),
        ("ForgetsItsVote", {"walks": 1500, "length": 14}),
    ],
)
def test_catalogue_models_agree_with_a_local_search(model: str, options: dict[str, Any]) -> None:
    assert search_json(model, cluster=Cluster(3), **options) == search_json(model, **options)


@pytest.mark.exhaustive
@settings(suppress_health_check=SLOW_CHECKS, max_examples=scale_count(200))
@given(
    programs(),
    st.integers(1, 5),
    st.sets(st.integers(0, 15), max_size=2),
    st.booleans(),
    st.sampled_from(DIRECT_MODES),
)
def test_random_models_agree_despite_lost_workers(
    program: Program, cores: int, failing_calls: set[int], walks: bool, direct: str
) -> None:
    limits = {"walks": 800, "length": 4} if walks else {"depth": 4, "direct": direct}
    options = {"deadlock": program.deadlock, **limits}
    distributed = search_json(build(program), cluster=FailingCluster(cores, failing_calls), **options)
    local = search_json(build(program), **options)
    for result in (distributed, local):  # these may differ: see docs/design/model-checker.md#clusters
        del result["cost"]["python_calls"], result["cost"]["audited"]
        left_out = result["account"]["left_out"]
        left_out[:] = [row for row in left_out if not row["what"].startswith("other orders of the sets")]
    assert distributed == local


class Joining(Model):
    members: set[int] = var(set())

    @action
    def join(self) -> None:
        self.members.add(min(len(self.members), 4))

    @every_step
    def keeps_its_first_member(self) -> bool:
        return before(lambda: list(self.members)[:1]) in ([], list(self.members)[:1])


def test_the_order_of_sets_in_a_step_property_is_audited_as_in_a_local_search() -> None:
    distributed = search_json(Joining, cluster=Cluster(2))
    assert distributed["verdict"] != "holds"
    assert distributed == search_json(Joining)


class RaisesAtGoal(Model):
    """One walk reaches the goal in the same step in which the goal raises for another walk."""

    x: int = var(0)
    y: int = var(0)

    @action
    def right(self) -> None:
        self.x += 1

    @action
    def up(self) -> None:
        self.y += 1

    @sometimes
    def goal(self) -> bool:
        return 1 / (self.y - 3) < 0 and self.x == 3


@pytest.mark.slow
def test_a_repeated_batch_of_walks_does_not_keep_its_reached_goals() -> None:
    for seed in range(6):
        assert search_json(RaisesAtGoal, walks=700, seed=seed, cluster=Cluster(3)) == search_json(
            RaisesAtGoal, walks=700, seed=seed
        )


class Late(Wide):
    """The relevant states lie in the last windows of a BFS level."""

    def raised(self, last: int) -> int:
        return sum(h.raised for h in self.all(Hand)[-last:])

    @sometimes
    def reached(self) -> bool:
        return self.raised(3) == 8


class LateState(Late):
    @always
    def low(self) -> bool:
        return self.raised(4) < 9


class LateStep(Late):
    @every_step
    def slow(self) -> bool:
        return before(lambda: self.raised(3)) < 8


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("model", [Late, LateState, LateStep])
def test_levels_that_take_several_rounds_agree(model: type[Model], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.checker.search.worker_pool.BATCH_STATES", 10_000)
    local = search_json(model, depth=9)
    assert max(local["covered"]["levels"]) > 2 * 32_768
    assert (local["verdict"] == "holds") is (model is Late)
    assert search_json(model, depth=9, cluster=Cluster(2)) == local


@pytest.mark.exhaustive
@pytest.mark.parametrize("model", ["two_phase_commit", "CommitsOnMajority"])
def test_a_worker_may_be_lost_at_any_point(model: str) -> None:
    local = search_json(model)
    for time in count():
        result = explore(model, symmetry="off", cluster=FailingCluster(3, [time]))
        assert strip_cluster_fields(result) == local
        if result.cluster != ClusterStats(workers=2, losses=1):
            break
    assert time > 10


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("error", "message"),
    [
        (WorkerLost, "too many cluster workers were lost"),
        (MemoryError, "ran out of memory"),
        (KeyboardInterrupt, "interrupted"),
    ],
)
def test_a_stopped_search_resumes_with_other_workers(
    error: type[BaseException], message: str, tmp_path: Path
) -> None:
    options = {"depth": 7, "symmetry": "on"}
    stopped = explore(
        "raft",
        cluster=FailingCluster(4, range(14, 99), error),
        checkpoint=tmp_path,
        checkpoint_interval=0,
        **options,
    )
    assert stopped.verdict is Verdict.UNDECIDED
    assert message in stopped.to_json()["sentence"]
    local = search_json("raft", **options)
    for cores, fraction in enumerate([1, 0.9, 0.5], 1):
        truncate_journal(tmp_path, fraction)
        assert (
            search_json("raft", cluster=Cluster(cores), checkpoint=tmp_path, checkpoint_interval=0, **options)
            == local
        )
    with pytest.raises(CheckpointError, match="cluster True instead of False"):
        explore("raft", checkpoint=tmp_path, **options)


def test_a_state_limit_is_refused() -> None:
    with pytest.raises(ValueError, match="leave out"):
        explore("raft", states=10, cluster=Cluster(2))


def test_a_workers_share_of_the_free_memory_adds_to_what_its_process_already_has(monkeypatch):
    monkeypatch.setattr(worker_pool, "default_workers", lambda: 8)
    monkeypatch.setattr(worker_pool, "default_memory", lambda: 3 * resident_bytes())
    assert explore("peterson", cluster=Cluster(2), workers=2).stop == "exhausted"
