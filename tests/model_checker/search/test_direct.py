"""Direct execution: it is chosen by counts, changes no result, and hides no error of a model."""

from __future__ import annotations

import heapq
import random
import sys
from array import array
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from itertools import count
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

import pytest

from dscheck import (
    HiddenState,
    Message,
    Model,
    ModelError,
    Node,
    Result,
    Verdict,
    action,
    always,
    before,
    budget,
    choose,
    counted,
    every_step,
    explore,
    leads_to,
    param,
    process,
    receive,
    refines,
    remote,
    require,
    var,
)
from dscheck.checker.notation import shapes
from dscheck.checker.rules import slot
from dscheck.checker.rules.direct import policy
from dscheck.checker.search.reduction import symmetry
from dscheck.common.cluster import Cluster
from model_checker.differential.agreement import compare
from model_checker.search.test_checkpoint import search_with_checkpoint, truncate_journal
from model_checker.search.test_disk import search_in_memory, search_on_disk
from model_checker.search.test_distributed import search_json


@pytest.fixture
def small_allowance(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make small searches alternate between tracked and direct runs."""
    monkeypatch.setattr(policy, "_FIRST_ALLOWANCE", 300)
    monkeypatch.setattr(policy, "_MAX_HEAD_START", 0)


def list_direct(result: Result) -> set[str]:
    return {cost.name for cost in result.profile if cost.direct_runs}


class Worker(Node):
    jobs: int = var(0)


class Pool(Model):
    """`accept` and `within_limit` read every worker, and `finish` reads one."""

    limit: int = param(6)

    def setup(self) -> None:
        self.workers = self.make(Worker, 4, "w")

    def total(self) -> int:
        return sum(w.jobs for w in self.workers)

    @action
    def accept(self, w: Worker) -> None:
        require(self.total() < self.limit)
        w.jobs += 1

    @action
    def finish(self, w: Worker) -> None:
        require(w.jobs == 2)
        w.jobs = 0

    @always
    def within_limit(self) -> bool:
        return self.total() <= self.limit


class Total(Model):
    jobs: int = var(0)

    @action
    def change(self) -> None:
        self.jobs += choose((1, -2))


class CheckedPool(Pool):
    @every_step
    def changes_little(self) -> bool:
        return abs(self.total() - before(self.total)) <= 2

    @leads_to
    def drains(self) -> tuple[bool, bool]:
        return self.total() == 1, self.total() > 1

    @refines(lambda _: Total())
    def counts_jobs(self, spec: Total) -> None:
        spec.jobs = self.total()


@pytest.mark.slow
@pytest.mark.usefixtures("small_allowance")
def test_only_methods_with_many_footprints_run_directly(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(policy, "_FEW_FOOTPRINTS", 0)  # in so small a model, every method has few
    automatic, tracked = explore(Pool()), explore(Pool(), direct="off")
    assert (list_direct(automatic), list_direct(tracked)) == ({"accept", "within_limit"}, set())
    assert (automatic.levels, automatic.actions) == (tracked.levels, tracked.actions)
    runs = [sum(cost.tracked_runs for cost in result.profile) for result in (automatic, tracked)]
    assert 5 * runs[0] < runs[1]


@pytest.mark.slow
@pytest.mark.usefixtures("small_allowance")
def test_all_backends_make_the_same_choices(tmp_path: Path) -> None:
    local = explore(CheckedPool(), workers=1)
    assert local.verdict is Verdict.HOLDS
    assert list_direct(local) == {"accept", "within_limit", "changes_little", "drains", "counts_jobs"}
    expected = search_with_checkpoint(tmp_path / "saved", CheckedPool(), workers=3)
    assert expected["cost"]["python_calls"] == local.python_calls
    for fraction in (0.9, 0.5):
        truncate_journal(tmp_path / "saved", fraction)
        assert search_with_checkpoint(tmp_path / "saved", CheckedPool()) == expected
    assert search_on_disk(20, tmp_path / "disk", CheckedPool()) == search_in_memory(CheckedPool())
    assert search_json(CheckedPool(), cluster=Cluster(3))["covered"] == expected["covered"]


def test_no_kind_of_method_falls_back_to_tracked_runs() -> None:
    profile = explore(CheckedPool(), direct="on").profile
    assert [cost.name for cost in profile if cost.tracked_runs * 10 > cost.direct_runs > 0] == []


@pytest.mark.slow
def test_a_trigger_that_holds_only_in_direct_runs_is_not_vacuous() -> None:
    result = explore(CheckedPool(), properties=["drains"], direct="on")
    assert (result.verdict, result.vacuous) == (Verdict.HOLDS, ())


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second"), [("on", "off"), ("off", "on")])
def test_a_checkpoint_resumes_in_another_mode(first: Any, second: Any, tmp_path: Path) -> None:
    assert explore(Pool(), direct=first, states=60, checkpoint=tmp_path).stop == "states"
    assert explore(Pool(), direct=second, checkpoint=tmp_path).levels == explore(Pool()).levels


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("name", ["within_limit", "changes_little", "drains", "counts_jobs"])
def test_counterexamples_do_not_depend_on_the_mode(name: str) -> None:
    class Greedy(CheckedPool):
        def accept(self, w: Worker) -> None:
            require(self.total() < 1 + 5 * (name != "drains"))
            w.jobs += 3 if self.total() == 5 else 1

    tracked, direct = (explore(Greedy(), properties=[name], direct=mode) for mode in ("off", "on"))  # type: ignore[arg-type]
    assert direct.verdict is Verdict.VIOLATED
    assert name in list_direct(direct)
    assert direct.to_json()["trace"] == tracked.to_json()["trace"]


@pytest.mark.slow
@pytest.mark.usefixtures("small_allowance")
def test_symmetry_needs_footprints(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(symmetry, "AUTO_THRESHOLD_STATES", 100)
    automatic, required = explore(Pool()), explore(Pool(), symmetry="on", direct="on")
    assert automatic.symmetry is not None
    assert automatic.symmetry.refused == ("it needs footprints, which do not pay for accept, within_limit",)
    assert dict(automatic.summary_rows())["symmetry"].startswith("not used, which affects only the speed: it")
    assert (required.states, list_direct(required)) == (automatic.states, set())


class Point(NamedTuple):
    x: object


@dataclass(frozen=True)
class Box:
    x: object


class Ping(Message):
    number: object


def list_similar_values() -> list[object]:
    """Return new objects, many of which are equal in Python."""
    atoms = [1, True, 1.0, 0.0, -0.0, float("nan"), 10**30, "1", b"1", None]
    wrappers: list[Callable[[Any], object]] = [lambda x: (x,), Point, Box, lambda x: frozenset([x, 5])]
    once = [wrap(atom) for wrap in [*wrappers, lambda x: Ping(number=x)] for atom in atoms]
    return [*atoms, *once, *(wrap(value) for wrap in wrappers for value in once[::10] + once[1::10])]


@pytest.mark.slow
def test_values_that_are_equal_in_python_stay_distinct_states() -> None:
    class Holder(Model):
        value: object = var(())

        @action
        def hold(self) -> None:
            require(self.value == ())
            self.value = choose(list_similar_values() + list_similar_values())

    direct = explore(Holder(), direct="on")
    assert direct.levels == explore(Holder(), direct="off").levels == (1, len(list_similar_values()))
    assert list_direct(direct) == {"hold"}


def test_views_are_not_applied_to_all_values_of_direct_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    class Shuffle(Model):
        cards: list[int] = var([0, 1, 2, 3, 4])

        @action
        def swap(self, i: range(4)) -> None:  # type: ignore[valid-type]
            self.cards[i], self.cards[i + 1] = self.cards[i + 1], self.cards[i]

        @counted
        def ace_on_top(self) -> bool:
            return self.cards[0] == 0

    monkeypatch.setattr(policy, "_FIRST_ALLOWANCE", 100)
    monkeypatch.setattr(policy, "_MAX_HEAD_START", 0)
    monkeypatch.setattr(slot, "_MAX_VIEW_RESULTS", 50)
    monkeypatch.setattr(shapes, "MIN_PARTS", 6)
    result = explore(Shuffle(), audit="all")
    assert (result.states, result.counts) == (120, {"ace_on_top": 24})
    assert list_direct(result) == {"swap", "ace_on_top"}  # its five results would otherwise cover all states


@pytest.mark.slow
def test_items_that_are_equal_in_python_stay_distinct_states() -> None:
    class Holder(Model):
        items: list[object] = var([])
        moved: tuple[object, ...] = var(())

        @action
        def hold(self) -> None:
            require(not self.items and not self.moved)
            self.items.append(choose(list_similar_values() + list_similar_values()))

        @action
        def move(self) -> None:
            require(self.items)
            self.moved = (self.items.pop(),)

    distinct = len(list_similar_values())
    assert explore(Holder(), direct="on").levels == (1, distinct, distinct)


def guard_on_the_first(self: Any, a: bool, b: bool) -> None:
    require(a)
    self.value = a, b


def guard_in_a_closure(self: Any, a: bool, b: bool) -> None:
    require(all(b for _ in range(1)))
    self.value = a, b


def guard_in_a_loop(self: Any, a: bool, b: bool) -> None:
    is_enabled = True
    for _ in range(2):
        require(is_enabled)
        is_enabled = b
    self.value = a, b


def guard_after_a_handler(self: Any, a: bool, b: bool) -> None:
    try:
        is_enabled = bool(int("no number"))
    except ValueError:
        is_enabled = b
    require(is_enabled)
    self.value = a, b


def guard_on_locals(self: Any, a: bool, b: bool) -> None:
    require(locals()["b"])
    self.value = a, b


list_locals = locals


def guard_on_an_alias_of_locals(self: Any, a: bool, b: bool) -> None:
    require(list_locals()["b"])
    self.value = a, b


def guard_after_a_choice(self: Any, a: bool, b: bool) -> None:
    require(choose((False, True)))
    require(b)
    self.value = a, b


def guard_after_a_write(self: Any, a: bool, b: bool) -> None:
    self.value = a, b
    require(b)


def guard_in_a_block_with_clean_up(self: Any, a: bool, b: bool) -> None:
    try:
        require(b)
    finally:
        self.value = a, b


def guard_that_is_no_bool(self: Any, a: bool, b: bool) -> None:
    require([a, 1] * b)
    self.value = a, b


@pytest.mark.slow
@pytest.mark.parametrize(
    "step",
    [
        guard_after_a_write,
        guard_in_a_block_with_clean_up,
        guard_that_is_no_bool,
        guard_on_the_first,
        guard_in_a_closure,
        guard_in_a_loop,
        guard_after_a_handler,
        guard_on_locals,
        guard_on_an_alias_of_locals,
        guard_after_a_choice,
    ],
)
def test_a_failed_guard_disables_only_instances_that_would_fail_it(step: Callable[..., None]) -> None:
    model = type("Guarded", (Model,), {"value": var(None), step.__name__: action(step)})
    assert explore(model(), direct="on").levels == (1, 2)


def test_a_library_may_read_the_arguments_of_its_caller(monkeypatch: pytest.MonkeyPatch) -> None:
    library = ModuleType("expressions")
    library.__file__ = "site-packages/expressions.py"
    exec("import sys\ndef look_up(name): return sys._getframe(1).f_locals[name]", vars(library))
    monkeypatch.setitem(sys.modules, "expressions", library)

    class Guarded(Model):
        value = var(None)

        @action
        def step(self, a: bool, b: bool) -> None:
            require(library.look_up("b"))
            self.value = a, b

    assert explore(Guarded(), direct="on").levels == (1, 2)


@pytest.mark.slow
def test_footprints_that_cover_little_are_learned_more_slowly(monkeypatch: pytest.MonkeyPatch) -> None:
    def count_tracked_runs() -> int:
        return sum(cost.tracked_runs for cost in explore(Pool(limit=12), compile="off").profile)

    monkeypatch.setattr(policy, "_FIRST_ALLOWANCE", 100)
    monkeypatch.setattr(policy, "_MAX_HEAD_START", 0)
    monkeypatch.setattr(policy, "_FEW_FOOTPRINTS", 0)
    slowed = count_tracked_runs()
    monkeypatch.setattr(policy, "_SLOWDOWN", 1)
    assert slowed < count_tracked_runs()


@pytest.mark.slow
@pytest.mark.usefixtures("small_allowance")
def test_a_method_with_few_footprints_returns_to_tracked_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    def count_direct_runs() -> int:
        return sum(cost.direct_runs for cost in explore(Pool(), compile="off").profile)

    with_return = count_direct_runs()
    monkeypatch.setattr(policy, "_FEW_FOOTPRINTS", 0)
    assert with_return < count_direct_runs()


@pytest.mark.slow
@pytest.mark.usefixtures("small_allowance")
def test_a_method_whose_variables_repeat_in_many_states_returns_to_tracked_runs() -> None:
    class Dial(Model):
        setting: int = var(0)
        ticks: int = var(0)

        def setup(self) -> None:
            self.setting = choose(range(100))

        @action
        def tick(self) -> None:
            require(self.ticks < 200)
            self.ticks += 1

        @always
        def in_range(self) -> bool:
            return self.setting < 100

    result = explore(Dial(), compile="off", auto_walks=False)
    [cost] = (cost for cost in result.profile if cost.name == "in_range")
    assert cost.tracked_runs == 100
    assert 0 < cost.direct_runs < result.states / 2


@pytest.mark.slow
@pytest.mark.usefixtures("small_allowance")
def test_a_process_with_remote_calls_runs_directly_only_on_request() -> None:
    class Counter(Node):
        count: int = var(0)

        @remote
        def add(self) -> int:
            self.count += 1
            return self.count

    class Counting(Model):
        def setup(self) -> None:
            [self.counter] = self.make(Counter, 1, "counter")

        @process
        def run(self) -> Any:
            while (yield from self.counter.add()) < 30:
                pass

    assert "run" not in list_direct(explore(Counting()))
    assert "run" in list_direct(explore(Counting(), direct="on"))


@pytest.mark.slow
@pytest.mark.usefixtures("small_allowance")
def test_a_compiled_method_records_fewer_footprints() -> None:
    def count_tracked_runs(mode: str) -> int:
        return sum(cost.tracked_runs for cost in explore(Pool(), compile=mode).profile)

    assert count_tracked_runs("on") < count_tracked_runs("off")


class Note(Message):
    hops: int


@pytest.mark.sampled(4)
@pytest.mark.parametrize("kind", ["set", "bag", "persistent", "fifo"])
def test_messages_in_flight_are_read_before_and_after_sending(kind: str) -> None:
    class Relay(Model):
        network = kind  # type: ignore[assignment]
        crashes: int = budget("crash", 1)
        restarts: int = budget("restart", 1)

        def setup(self) -> None:
            self.make(Worker, 2, "w")

        @action
        def start(self, w: Worker) -> None:
            require(sum(m.hops + 1 for m in self.in_flight(Note)) < 2)
            w.broadcast(Note(hops=0))
            w.jobs = len(self.in_flight(Note, src=w))

        @receive
        def forward(self, w: Worker, m: Note) -> None:
            if m.hops == 0 and m not in self.in_flight(Note):
                w.reply(m, Note(hops=1))

    compare(Relay(), states=80, direct=["on"])
    result = explore(Relay(), depth=3, direct="on")
    assert list_direct(result) == {"start", "forward"}
    assert not any(cost.tracked_runs for cost in result.profile if cost.direct_runs)


class Late(Model):
    """`misbehave` runs in the third step only, so no earlier tracked run can notice it."""

    steps: int = var(0)
    value: object = var(None)
    items: list[object] = var([])
    others: list[object] = var([])
    members: set[object] = var({1})
    table: dict[str, int] = var({"a": 0})
    misbehave: Callable[[Any], object]

    @action
    def step(self) -> Any:
        require(self.steps < 3)
        self.steps += 1
        return self.misbehave() if self.steps == 3 else None  # type: ignore[call-arg]


def swallow_error(model: Late) -> None:
    with suppress(BaseException):
        model.table["b"] = 1


def grow_while_iterating(model: Late) -> None:
    for _ in model.members:
        model.members.add(2)


ERRORS: dict[str, Callable[[Any], object]] = {
    "is not hashable": lambda self: setattr(self, "value", (1, array("b"))),
    "is an array": lambda self: self.items.append(array("b")),
    "can be iterated only once": lambda self: self.members.add(iter(())),
    "has another type": lambda self: setattr(self, "members", {True}),
    "is not a variable": lambda self: setattr(self, "stpes", 1),
    "has no entry for 'a'": lambda self: setattr(self, "table", {"b": 1}),
    "there is no such entry": swallow_error,
    "modified during iteration": grow_while_iterating,
    "which would be ignored": lambda _: True,
    "use it only in a method marked @every_step": lambda _: before(int),
    "draws a random number": lambda self: setattr(self, "value", random.random()),
}


@pytest.mark.parametrize("message", ERRORS)
def test_errors_of_a_step_are_reported(message: str) -> None:
    with pytest.raises(ModelError, match=message):
        explore(type("Wrong", (Late,), {"misbehave": ERRORS[message]})(), direct="on")


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    "step",
    [
        lambda self: setattr(self, "value", (1, [])),
        lambda self: self.items.append(set()),
        lambda self: setattr(self, "value", self.items),
        lambda self: setattr(self, "items", self.others),
        lambda self: heapq.heappush(self.items, 1),
    ],
)
def test_a_step_may_store_and_share_containers(step: Callable[[Any], object]) -> None:
    result = explore(type("Right", (Late,), {"misbehave": step})(), direct="on")
    assert (result.finding, result.states) == (None, 4)


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [
        lambda self: setattr(self, "value", 1),
        lambda self: self.items.append(1),
        lambda self: self.members.add(2),
        lambda _: choose((1, 2)),
    ],
)
def test_a_property_must_not_change_the_state(change: Callable[[Any], object]) -> None:
    class Wrong(Late):
        def misbehave(self) -> None: ...

        @always
        def changes(self) -> bool:
            if self.steps == 2:
                change(self)
            return True

    with pytest.raises(ModelError, match="a property must only read"):
        explore(Wrong(), direct="on")


@pytest.mark.slow
def test_an_exception_ends_in_a_trace() -> None:
    result = explore(type("Wrong", (Late,), {"misbehave": lambda self: self.items.pop()})(), direct="on")
    assert result.verdict is Verdict.INVALID
    assert result.trace is not None
    assert len(result.trace.steps) == 2


def test_a_swallowed_guard_still_disables_the_step() -> None:
    class Careless(Late):
        def misbehave(self) -> None:
            with suppress(BaseException):
                require(False)

    assert explore(Careless(), direct="on").states == 3


def test_the_audit_repeats_direct_runs() -> None:
    ids = count()
    with pytest.raises(HiddenState, match="different outcome"):
        explore(
            type("Wrong", (Late,), {"misbehave": lambda m: setattr(m, "value", next(ids))})(), direct="on"
        )


def test_a_cache_that_reads_a_variable_is_refused() -> None:
    class Wrong(Late):
        @cache  # noqa: B019
        def misbehave(self) -> None:
            require(self.value is None)

    with pytest.raises(HiddenState, match="is cached"):
        explore(Wrong(), direct="on")


def test_an_interrupted_run_leaves_the_model_usable() -> None:
    class Interrupted(Late):
        def misbehave(self) -> None:
            raise KeyboardInterrupt

    model = Interrupted()
    assert explore(model, direct="on").stop == "interrupted"
    assert explore(model, direct="off", depth=2).levels == (1, 1, 1)


@pytest.mark.slow
def test_threads_may_search_one_model_at_once() -> None:
    model = Pool(limit=12)
    with ThreadPoolExecutor(3) as threads:
        results = list(threads.map(lambda mode: explore(model, direct=mode), ("on", "off", "on")))
    assert {result.states for result in results} == {1820}


def test_an_unknown_mode_is_refused() -> None:
    with pytest.raises(ValueError, match="direct=True: write"):
        explore(Pool(), direct=True)  # type: ignore[arg-type]


class Numbered(Message):
    number: int


class Inbox(Node):
    waiting: int = var(2)


class CountsTheRest(Model):
    def setup(self) -> None:
        (inbox,) = self.make(Inbox, 1, "i")
        inbox.send(inbox, Numbered(number=1))
        inbox.send(inbox, Numbered(number=2))

    @receive
    def on_numbered(self, inbox: Inbox, m: Numbered) -> None:
        inbox.waiting = len(self.in_flight(Numbered))

    @always
    def counts_exactly(self, inbox: Inbox) -> bool:
        return inbox.waiting == len(self.in_flight(Numbered))


def test_a_handler_that_sends_nothing_does_not_see_its_message_in_flight() -> None:
    result = explore(CountsTheRest(), direct="on", deadlock=False)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 4)
