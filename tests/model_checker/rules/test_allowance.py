"""Samples and second searches keep to one allowance, unless a model observes an order."""

import pytest

from dscheck import Model, Node, Verdict, action, always, choose, explore, param, process, require, var, view
from dscheck.checker.rules.audits import allowance
from dscheck.checker.rules.audits.allowance import Allowance
from dscheck.checker.search import view_audit
from dscheck.checker.search.view_audit import ViewAudit
from dscheck.services import Postgres

pytestmark = pytest.mark.slow

SECOND_SEARCH = "the search with ordered keys"


@pytest.fixture
def small_allowance(monkeypatch):
    """Let a search of a few hundred states behave as a large one does."""
    monkeypatch.setattr(allowance, "MIN_WORK", 0.001)
    monkeypatch.setattr(allowance, "SHARE", 0.02)
    monkeypatch.setattr(allowance, "MIN_PART", 0.0001)


def count_calls(monkeypatch, owner, name):
    calls, original = [], getattr(owner, name)
    monkeypatch.setattr(owner, name, lambda *args, **options: calls.append(1) or original(*args, **options))
    return calls


def test_searches_share_the_minimum():
    shared = Allowance()
    shared.earn(0.5)
    shared.take(1).charge(0.15)
    shared.earn(0.5)
    assert (shared.total, shared.left) == pytest.approx((0.2, 0.05))
    shared.earn(9)
    assert (shared.total, shared.left) == pytest.approx((2, 1.85))


def test_the_others_do_not_pay_for_a_lifted_part():
    shared = Allowance()
    part = shared.take(0.5)
    part.lift()
    part.charge(100)
    assert (part.is_used_up, shared.left) == (False, allowance.MIN_WORK)


class App(Node): ...


class SignUps(Model):
    promised: set = var(set())

    def setup(self):
        [self.db] = self.make(Postgres, 1, "db")
        self.db.create_table("users", unique=["name"])
        self.make(App, 2, "app")

    @process
    async def sign_up(self, app: App):
        async with self.db.transaction() as tx:
            await tx.insert("users", name=app.name)
            rows = await tx.select("users")
        self.promised.update(row.name for row in rows)

    @always
    def promised_users_exist(self):
        return self.promised <= {row.name for row in self.db.rows("users")}


@pytest.mark.exhaustive
def test_the_audits_of_a_service_keep_to_the_allowance():
    result = explore(SignUps())
    granted = result.graph.system.allowance
    assert result.verdict is Verdict.HOLDS
    assert granted.total == allowance.MIN_WORK
    assert -allowance.MIN_WORK / 2 < granted.left < granted.total
    strict = explore(SignUps(), strict=True)
    assert strict.verdict is Verdict.HOLDS
    assert strict.account.left_out == ()


class Router(Model):
    served: int = var(0)
    hosts: set[str] = var({"a", "b"})
    host: str = var("a")

    @action
    def serve(self):
        require(self.served < 300)
        self.served += 1
        listed = list(self.hosts)
        self.host = min(listed[self.served // 1_000 :])

    @always
    def stays(self):
        return self.host == "a"


@pytest.mark.usefixtures("small_allowance")
def test_a_use_of_the_order_of_a_set_is_tested_whatever_the_allowance():
    result = explore(Router(), direct="off")
    assert (result.verdict, result.account.left_out) == (Verdict.HOLDS, ())


class Line(Model):
    """The order of `waiting` is observed only at the time `rare`."""

    rare: int = param(150)
    time: int = var(0)
    waiting: dict = var({})
    is_unfair: bool = var(False)

    @action
    def join(self, client: range(2)):
        self.waiting[client] = 1

    @action
    def tick(self):
        require(self.time < 200)
        self.time += 1
        if self.time == self.rare:
            self.is_unfair = list(self.waiting) == [1, 0]

    @always
    def is_fair(self):
        return not self.is_unfair


class LineOfProcess(Line):
    """The analysis of the source cannot follow a process that has a container in a local."""

    @process
    def tick(self):
        seen = []
        while self.time < 200:
            yield
            self.time += 1
            if self.time == self.rare:
                seen[:] = self.waiting
                self.is_unfair = seen == [1, 0]


@pytest.mark.usefixtures("small_allowance")
@pytest.mark.parametrize("direct", ["off", "on"])
@pytest.mark.parametrize("model", [Line, LineOfProcess])
def test_a_rare_use_of_an_order_is_found_whatever_the_allowance(model, direct):
    assert explore(model(), direct=direct).verdict is Verdict.VIOLATED


class Lookups(Model):
    """The process has a dict in a local, but never lists it."""

    time: int = var(0)

    @process
    def tick(self):
        seen = {}
        while self.time < 100:
            yield
            self.time += 1
            seen[choose(("a", "b"))] = True

    @always
    def is_early(self):
        return self.time <= 100


@pytest.mark.usefixtures("small_allowance")
def test_no_second_search_follows_without_evidence_of_a_use_of_an_order():
    result = explore(Lookups())
    assert result.verdict is Verdict.HOLDS
    assert [one.name for one in result.account.left_out] == ["key-order:Lookups.tick"]
    assert SECOND_SEARCH not in result.audit_seconds
    strict = explore(Lookups(), strict=True)
    assert (strict.verdict, strict.account.left_out) == (Verdict.HOLDS, ())


def test_the_audit_of_a_view_ends_with_the_allowance(monkeypatch):
    class Clock(Model):
        time: int = var(0)

        @action
        def tick(self):
            self.time = abs(self.time) + 1

        @view
        def parity(self):
            return self.time % 2

        @always
        def is_positive(self):
            return self.time >= 0

    compared = count_calls(monkeypatch, ViewAudit, "_compare")
    explore(Clock())
    usual = len(compared)
    monkeypatch.setattr(allowance, "MIN_WORK", allowance.MIN_WORK / 5)
    result = explore(Clock())
    assert 0 < 2 * (len(compared) - usual) < usual
    assert "behave alike" in result.account.assumptions[0]


def test_every_merged_state_is_compared_or_the_verdict_is_undecided(monkeypatch):
    class Wide(Model):
        key: int = var(0)
        is_done: bool = var(False)

        def setup(self):
            self.key = choose(range(300))

        @action
        def finish(self):
            self.is_done = self.key != 177

        @view
        def progress(self):
            return self.is_done

        @always
        def is_typed(self):
            return self.is_done in (True, False)

    monkeypatch.setattr(allowance, "MIN_WORK", 0.001)
    assert [doubt.name for doubt in explore(Wide()).account.doubts] == ["wrong-view"]
    monkeypatch.setattr(view_audit, "MAX_WORK", 0.0)
    monkeypatch.setattr(view_audit, "_MIN_COMPARED_STATES", 0)
    assert [doubt.name for doubt in explore(Wide()).account.doubts] == ["sampled-view"]
