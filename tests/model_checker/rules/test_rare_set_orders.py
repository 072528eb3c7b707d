"""A dependence on a set's order in one state is found, or the verdict is undecided."""

from dataclasses import dataclass
from reprlib import recursive_repr

import pytest

from dscheck import Model, Verdict, action, always, explore, prove, require, var
from dscheck.checker.rules.audits import sampled_runs, set_order
from dscheck.checker.rules.audits.repetition import Effort
from dscheck.checker.rules.audits.set_uses import SetUses
from support.doubts import name_doubts


@pytest.fixture
def small_sample(monkeypatch):
    monkeypatch.setattr(set_order, "_FOR_SMALL_SEARCH", (Effort(1, 1), 1))


def build(pick, count=12):
    class Router(Model):
        served: int = var(0)
        hosts: set[str] = var({"a", "b"})
        host: str = var("a")

        @action
        def serve(self):
            require(self.served < count)
            self.served += 1
            self.host = pick(self.served, self.hosts)

        @always
        def stays(self):
            return self.host == "a"

    return Router()


def rarely_iterate(served, hosts):
    return next(iter(hosts)) if served == 3 else min(hosts)


def rarely_depend(served, hosts):
    listed = list(hosts)
    return listed[0] if served == 3 else min(listed)


def rebind(served, hosts):
    listed = sorted(hosts)
    if served == 3:
        listed = hosts
    return next(iter(listed))


def unpack(served, hosts):
    return min(first for first, _ in [hosts if served == 3 else "ab"])


def never_depend(_, hosts):
    listed = list(hosts)
    return listed[0] and min(listed)


def sort_first(_, hosts):
    listed = sorted(hosts)
    return next(host for _, host in enumerate(listed))


@dataclass(frozen=True)
class Request:
    number: int


def use_dataclass(served, hosts):
    return min(hosts) if Request(served).number >= 0 else "b"


class Listing:
    def __init__(self, hosts):
        self.hosts = hosts

    @recursive_repr()
    def __repr__(self):
        return next(iter(self.hosts))


def rarely_print(served, hosts):
    return f"{Listing(hosts)}" if served == 3 else min(hosts)


@pytest.mark.slow
def test_a_small_search_finds_a_rare_loop():
    assert explore(build(rarely_iterate, 1_000), direct="on").verdict is Verdict.VIOLATED


@pytest.mark.parametrize(("pick", "expected"), [(use_dataclass, False), (rarely_print, True)])
def test_only_a_written_repr_may_show_an_order(pick, expected):
    model = build(pick)
    uses = SetUses(model, [("hosts", {"a", "b"})])
    assert uses.may_show_order([type(model).serve], [], is_step=True) is expected


@pytest.mark.sampled(12, ci=5)
@pytest.mark.usefixtures("small_sample")
@pytest.mark.parametrize("pick", [rarely_iterate, rarely_depend, rebind, unpack, rarely_print])
@pytest.mark.parametrize("options", [{"direct": "off"}, {"direct": "on"}, {"engine": "symbolic"}], ids=str)
def test_a_dependence_outside_the_sample_is_found(pick, options):
    assert explore(build(pick), **options).verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.usefixtures("small_sample")
@pytest.mark.parametrize("kept_runs", [2, 100])
@pytest.mark.parametrize("check", [explore, prove])
def test_a_suspect_is_decided_from_the_runs_or_the_states(check, kept_runs, monkeypatch):
    monkeypatch.setattr(sampled_runs, "_MAX_KEPT", kept_runs)
    result = check(build(never_depend), strict=True)
    assert (result.verdict, result.account.left_out) == (Verdict.HOLDS, ())
    assert check(build(rarely_depend)).verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.usefixtures("small_sample")
def test_each_remedy_decides_what_the_limit_leaves_open(monkeypatch):
    monkeypatch.setattr(set_order, "_FOR_SUSPECT", (Effort(2, 2), 100))
    assert name_doubts(explore(build(never_depend))) == ("set-order:serve",)
    assert explore(build(never_depend), audit="all").verdict is Verdict.HOLDS
    assert explore(build(never_depend), time=3600).verdict is Verdict.HOLDS
    assert explore(build(never_depend), accept="set-order:serve").verdict is Verdict.HOLDS
    assert explore(build(sort_first)).verdict is Verdict.HOLDS
