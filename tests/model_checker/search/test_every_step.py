"""@every_step properties: what `before` returns, and how violations are reported by each engine."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    before,
    bound,
    budget,
    counter,
    each,
    every_step,
    explore,
    param,
    replay,
    require,
    var,
    volatile,
)
from dscheck.checker.notation.counters import Counter


class Server(Node):
    term: int = volatile(0)


class Terms(Model):
    """A server may adopt another's term, even a lower one."""

    servers: int = param(3)
    most: int = param(3)

    def setup(self) -> None:
        self.make(Server, self.servers, "s")

    @action
    def stand(self, s: Server) -> None:
        require(s.term < self.most)
        s.term += 1

    @action
    def follow(self, s: Server, other: Server) -> None:
        require(other.term)
        s.term = other.term

    @every_step
    def terms_never_go_down(self, s: Server) -> bool:
        return before(lambda: s.term) <= s.term


class Careful(Terms):
    def follow(self, s: Server, other: Server) -> None:
        require(s.term < other.term)
        s.term = other.term


class Forgetful(Careful):
    crashes: int = budget("crash", 1)


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"workers": 1}, {"engine": "symbolic"}, {"walks": 50}])
def test_the_violating_step_ends_the_trace(options: dict[str, object]) -> None:
    result = explore(Terms(), **options)  # type: ignore[arg-type]
    assert result.verdict is Verdict.VIOLATED
    assert result.finding is not None
    assert result.trace is not None
    assert (result.finding.kind, result.finding.name) == ("every_step", "terms_never_go_down")
    if "walks" not in options:
        assert len(result.trace.steps) == 4
        assert result.sentence().startswith("Terms violates terms_never_go_down for s = s")
        assert result.sentence().endswith(", in step 4")
    [reason] = result.finding.reasons
    was, now = (int(value) for _, value in reason.values)
    assert [name for name, _ in reason.values] == ["before(lambda: s.term)", "s.term"]
    assert was > now
    [change] = result.trace.steps[-1].changes
    assert (change.before, change.after) == (str(was), str(now))


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["explicit", "symbolic"])
def test_a_correct_model_holds(engine: str) -> None:
    result = explore(Careful(), engine=engine)  # type: ignore[arg-type]
    assert (result.verdict, result.states) == (Verdict.HOLDS, 4**3)


@pytest.mark.slow
def test_a_crash_is_a_step() -> None:
    result = explore(Forgetful())
    assert result.trace is not None
    assert [step.name for step in result.trace.steps] == ["stand", "crash"]


@pytest.mark.slow
def test_python_calls_grow_with_values_and_not_with_states() -> None:
    few, many = explore(Careful(servers=2)), explore(Careful(servers=5))
    assert many.states == 4**5
    assert many.python_calls / 5**2 < few.python_calls


@pytest.mark.slow
def test_a_saved_violation_is_replayed() -> None:
    saved = explore(Terms()).to_json()
    assert replay(saved, Terms()).verdict is Verdict.VIOLATED
    assert replay(saved, Careful()).verdict is Verdict.UNDECIDED


class Store(Node):
    seen: set[str] = var(set())
    log: list[str] = var([])
    row: dict[bool, int] = var(each(0))
    size: Counter = var(counter(0))


class Stores(Model):
    """One step changes a variable of each kind."""

    def setup(self) -> None:
        [self.store] = self.make(Store, 1, "s")

    @action
    def put(self) -> None:
        require(self.store.size == 0)
        self.store.seen.add("x")
        self.store.log.append("x")
        self.store.row[True] = 1
        self.store.size += 1

    @every_step
    def is_seen(self) -> bool:
        """The result of `before` keeps its old value, even if it is read later."""
        s = self.store
        seen, log, row, sizes = before(lambda: (s.seen, s.log, s.row, [s.size]))
        was, now = (len(seen), log, row[True], sizes), (len(s.seen), list(s.log), s.row[True], [int(s.size)])
        return (was, now) == ((0, [], 0, [0]), (1, ["x"], 1, [1]))


def test_before_returns_old_values_of_all_kinds() -> None:
    assert explore(Stores()).verdict is Verdict.HOLDS


class Divided(Terms):
    terms_never_go_down = None

    @every_step
    def divides(self, s: Server) -> bool:
        return 6 // (s.term - before(lambda: s.term) - 4) < 9


class Jumping(Divided):
    def follow(self, s: Server, other: Server) -> None:
        s.term = 4


@pytest.mark.sampled(2)
@pytest.mark.parametrize("engine", ["explicit", "symbolic"])
def test_an_exception_makes_the_model_invalid(engine: str) -> None:
    assert explore(Divided(), engine=engine).verdict is Verdict.HOLDS  # type: ignore[arg-type]
    result = explore(Jumping(), engine=engine)  # type: ignore[arg-type]
    assert result.verdict is Verdict.INVALID
    assert result.finding is not None
    assert result.finding.failure is not None
    assert result.finding.failure.kind == "ZeroDivisionError"
    assert replay(result.to_json(), Jumping()).verdict is Verdict.INVALID


class Late(Terms):
    @every_step
    def terms_never_go_down(self, s: Server) -> bool:
        return before(s.term) <= s.term  # type: ignore[arg-type, type-var]


class Lazy(Terms):
    @every_step
    def terms_never_go_down(self, s: Server) -> bool:
        return all(term <= s.term for term in before(lambda: (s.term for _ in range(1))))


class Whole(Terms):
    @every_step
    def terms_never_go_down(self, s: Server) -> bool:
        return before(lambda: self).all(Server)[0].term <= self.all(Server)[0].term


class OfAState(Terms):
    @always
    def never(self, s: Server) -> bool:
        return before(lambda: s.term) <= s.term


class Changing(Terms):
    @every_step
    def terms_never_go_down(self, s: Server) -> bool:
        s.term = 2
        return True


@pytest.mark.parametrize(
    ("model", "advice"),
    [
        (Late, "write before(lambda: ...) around it"),
        (Lazy, "before(...) returned a generator, which would read the state after the step"),
        (Whole, "before(...) returned a Whole, which would read the state after the step"),
        (OfAState, "use it only in a method marked @every_step"),
        (Changing, "a property must only read the state"),
    ],
)
def test_misuse_is_refused(model: Callable[[], Model], advice: str) -> None:
    with pytest.raises(ModelError) as refused:
        explore(model())
    assert advice in str(refused.value)


class Bounded(Terms):
    @bound
    def low(self, s: Server) -> bool:
        return s.term < 2


@pytest.mark.slow
def test_steps_from_outside_a_bound_are_not_checked() -> None:
    assert explore(Bounded()).verdict is Verdict.HOLDS
