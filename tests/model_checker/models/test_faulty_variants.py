"""Bugs that only one property of a service or messaging model detects."""

from __future__ import annotations

import pytest

from dscheck import Model, Verdict, explore, require
from dscheck.models.messaging.change_feed import ChangeFeed, Transaction
from dscheck.models.services import service_registry, write_through
from dscheck.models.services.saga import Saga, Trip
from dscheck.models.services.service_registry import ServiceRegistry
from dscheck.models.services.write_through import WriteThrough


class AbortsAfterCommit(Saga):
    def give_up(self, t: Trip) -> None:
        t.state = "giving up"


class DeliversUncommittedRows(ChangeFeed):
    def read(self, t: Transaction) -> None:
        require(t.state != "new" and self.place < t.number)
        require(all(self.may_skip(gap) for gap in self.rows[self.place : t.number - 1]))
        self.passed_on.add(t)
        self.place = t.number


class DeliversOldRowsAgain(ChangeFeed):
    def read(self, t: Transaction) -> None:
        require(t.state == "committed")
        require(all(self.may_skip(gap) for gap in self.rows[self.place : t.number - 1]))
        self.passed_on.add(t)
        self.place = t.number


class EvictsHealthyInstances(ServiceRegistry):
    def evict(self) -> None:
        super().evict()
        self.listed = {min(self.listed)}


class NeverTimesOut(ServiceRegistry):
    give_up = None


class NeverRefreshesItsList(ServiceRegistry):
    def refresh_list(self, c: service_registry.Client) -> None:
        c.knows &= set(self.listed)


class WritesAroundTheCache(WriteThrough):
    def write(self, c: write_through.Client) -> None:
        super().write(c)
        c.version = 0


class NeverLoads(WriteThrough):
    load = None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "violated"),
    [
        (AbortsAfterCommit(services=1), "outcome_is_final"),
        (DeliversUncommittedRows(), "only_committed"),
        (EvictsHealthyInstances(crashes=0), "healthy_stay_listed"),
        (NeverTimesOut(instances=2), "can_be_called"),
        (NeverRefreshesItsList(instances=2), "can_be_called"),
        (WritesAroundTheCache(), "writes_through"),
    ],
    ids=lambda value: value if isinstance(value, str) else type(value).__name__,
)
def test_bug_is_detected(model: Model, violated: str) -> None:
    result = explore(model)
    assert result.verdict is Verdict.VIOLATED
    assert result.finding is not None
    assert result.finding.name == violated


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("model", "name"), [(NeverLoads, "loads_after_a_miss"), (DeliversOldRowsAgain, "in_order")]
)
def test_an_added_property_detects_the_change(model: type[Model], name: str) -> None:
    assert explore(model).finding.name == name
