"""`prove` without inference, on small models, one feature at a time."""

from __future__ import annotations

import json
import re
from array import array
from collections.abc import Mapping
from functools import partial
from typing import Any

import pytest

import dscheck
from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Proof,
    Verdict,
    action,
    always,
    bound,
    budget,
    choose,
    lemma,
    receive,
    refines,
    require,
    sometimes,
    var,
    volatile,
)
from dscheck.checker.proof.one_size import domains

prove = partial(dscheck.prove, infer=False)


class Pair(Model):
    """`a` and `b` increase together, so `c` never changes."""

    accepted_doubts = ("never-enabled:spoil",)
    a: int = var(0)
    b: int = var(0)
    c: int = var(0)

    @action
    def up(self) -> None:
        require(self.a < 2)
        self.a += 1
        self.b += 1

    @action
    def spoil(self) -> None:
        require(self.a != self.b)
        self.c = 1

    @always
    def unspoiled(self) -> bool:
        return self.c == 0

    @sometimes
    def two(self) -> bool:
        return self.a == 2


class Helped(Pair):
    @lemma
    def equal(self) -> bool:
        return self.a == self.b


def expect_cti(proof: Proof) -> Any:
    assert (proof.verdict, proof.stop, proof.exit_code) == (Verdict.UNDECIDED, "gap", 3)
    assert proof.cti is not None
    return proof.cti


@pytest.mark.slow
def test_a_missing_lemma_gives_a_cti() -> None:
    proof = prove(Pair())
    cti = expect_cti(proof)
    assert cti.finding.name == "unspoiled"
    assert [step.label for step in cti.trace.steps] == ["spoil()"]
    assert set(cti.trace.free) == {"a", "b"}, "the CTI is minimal"
    assert proof.base_case is not None
    assert proof.base_case.is_complete
    assert "reachable no: the trace's first state is not among the model's 3 states" in str(proof)


@pytest.mark.slow
def test_a_cti_shows_unchanged_variables_or_says_that_it_omits_them(monkeypatch: pytest.MonkeyPatch) -> None:
    proof = prove(Pair())
    assert "\n       c = 0\n  1  spoil()" in str(proof)
    monkeypatch.setattr("dscheck.checker.proof.proof._SMALL_STATE", 2)
    assert "c = 0" not in str(proof)
    assert "omitted: 1 variable as in the initial state\n  1  spoil()" in str(proof)


@pytest.mark.slow
def test_a_complete_search_is_reported_beside_a_cti() -> None:
    proof = prove(Pair())
    expect_cti(proof)
    assert "not proved by induction, although unspoiled holds in all its 3 states" in proof.sentence()
    assert proof.to_json()["holds_by_search"]


@pytest.mark.slow
def test_a_partial_search_proves_nothing() -> None:
    class Bounded(Pair):
        @bound
        def near(self) -> bool:
            return self.a < 1

    class Stuck(Model):
        x: int = var(0)

        @action
        def grow(self) -> None:
            require(self.x == 1)
            self.x = 2

        @always
        def small(self) -> bool:
            return self.x < 2

    assert not prove(Stuck()).holds_by_search
    assert not prove(Pair(), search=2).holds_by_search
    assert not prove(Bounded()).holds_by_search


@pytest.mark.slow
def test_a_complete_search_replaces_an_expensive_induction_unless_that_was_asked_for(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for limit in ("_MIN_QUERIES", "_QUERIES_PER_STATE"):
        monkeypatch.setattr(f"dscheck.checker.proof.prove.{limit}", 0)
    proof = prove(Pair())
    assert (proof.verdict, proof.stop) == (Verdict.HOLDS, "exhausted")
    assert proof.sentence() == "Pair is proved by search: unspoiled holds in all its 3 states"
    assert prove(Helped()).stop == "proved"
    assert {prove(Pair(), **options).stop for options in ({"time": 3600}, {"search": 2})} == {"gap"}
    assert prove(Pair(), k=2).stop != "exhausted"


@pytest.mark.slow
def test_a_lemma_makes_the_invariant_inductive() -> None:
    proof = prove(Helped())
    assert (proof.verdict, proof.exit_code, proof.lemmas) == (Verdict.HOLDS, 0, ("equal",))
    assert proof.sentence() == "Helped is proved by induction: unspoiled holds in every state"
    assert proof.audited > 0


def test_k_induction_proves_more_than_induction() -> None:
    """From an unreachable state without predecessors, three steps lead to `at == 3`."""

    class Far(Model):
        at: int = var(0)
        flag: bool = var(False)
        other: bool = var(False)

        @action
        def toggle(self) -> None:
            require(self.at == 0)
            self.flag = self.other = not self.flag

        @action
        def go(self) -> None:
            require(self.flag == self.other and self.at in (1, 2))
            self.at += 1

        @action
        def jump(self) -> None:
            require(self.flag != self.other)
            self.at, self.flag, self.other = 1, False, False

        @always
        def not_three(self) -> bool:
            return self.at != 3

    for k in (1, 2, 3):
        cti = expect_cti(prove(Far(), k=k))
        assert len(cti.trace.steps) == k
        assert cti.trace.steps[-1].label == "go()"
    assert prove(Far(), k=4, accept=["never-enabled:go", "never-enabled:jump"]).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_lemma_that_fails_in_a_reachable_state_is_a_violation() -> None:
    class Wrong(Helped):
        @action
        def b_alone(self) -> None:
            require(self.a == 2)
            self.b = 0

    proof = prove(Wrong())
    assert (proof.verdict, proof.exit_code) == (Verdict.VIOLATED, 1)
    assert proof.sentence().endswith("Wrong violates lemma equal, after 3 steps")
    assert proof.trace is not None
    assert [step.label for step in proof.trace.steps] == ["up()", "up()", "b_alone()"]


def test_a_cti_that_starts_in_a_visited_state_is_a_violation() -> None:
    class Late(Model):
        a: int = var(0)

        @action
        def up(self) -> None:
            require(self.a < 5)
            self.a += 1

        @always
        def small(self) -> bool:
            return self.a < 3

    proof = prove(Late(), search=3)
    assert proof.verdict is Verdict.VIOLATED
    assert proof.trace is not None
    assert len(proof.trace.steps) == 3


def test_houdini_reports_the_dropped_lemmas() -> None:
    class Guesses(Helped):
        @lemma
        def always_zero(self) -> bool:
            return self.a == 0

        @lemma
        def never_five(self) -> bool:
            return self.a != 5

        @lemma
        def unfounded(self) -> bool:
            return self.c < 2 or self.a == 1

    assert prove(Guesses()).verdict is Verdict.VIOLATED
    proof = prove(Guesses(), houdini=True)
    assert proof.verdict is Verdict.HOLDS
    assert proof.dropped == ("always_zero",)
    assert "dropped   always_zero: not inductive" in str(proof)


@pytest.mark.slow
def test_an_exception_in_an_unreachable_state_is_a_cti() -> None:
    class Raises(Pair):
        @action
        def trip(self) -> None:
            require(self.a < self.b)
            raise ValueError("here")

    cti = expect_cti(prove(Raises()))
    assert (cti.finding.kind, cti.label) == ("fault", "trip()")
    assert cti.finding.failure is not None
    assert cti.finding.failure.error == "ValueError: here"
    with_lemma: Any = type("With", (Raises,), {"equal": Helped.equal})
    assert prove(with_lemma(), accept="never-enabled:trip").verdict is Verdict.HOLDS


def test_an_exception_in_a_reachable_state_makes_the_model_invalid() -> None:
    class Raises(Pair):
        @action
        def trip(self) -> None:
            require(self.a == 1)
            raise ValueError("here")

    proof = prove(Raises())
    assert (proof.verdict, proof.exit_code) == (Verdict.INVALID, 4)
    assert "the model raised ValueError in trip(), after 1 step" in proof.sentence()


def test_misuse_of_the_notation_in_an_unreachable_state_is_a_cti() -> None:
    class Misuses(Pair):
        @action
        def store(self) -> None:
            require(self.a < self.b)
            self.c = array("b")  # type: ignore[assignment]

    cti = expect_cti(prove(Misuses()))
    assert cti.finding.failure is not None
    assert cti.finding.failure.kind == "ModelError"


@pytest.mark.slow
def test_a_bound_limits_the_proof_and_is_reported() -> None:
    class Bounded(Model):
        a: int = var(0)

        @action
        def up(self) -> None:
            self.a += 1

        @bound
        def near(self) -> bool:
            return self.a < 4

        @always
        def small(self) -> bool:
            return self.a <= 4

    proof = prove(Bounded())
    assert proof.sentence().endswith("is proved by induction: small holds in every state within its bound")

    class TooFar(Bounded):
        def small(self) -> bool:
            return self.a < 4

    assert prove(TooFar()).verdict is Verdict.VIOLATED


@pytest.mark.exhaustive
def test_unbounded_domains_leave_the_proof_undecided() -> None:
    class Endless(Model):
        a: int = var(0)
        b: bool = var(False)

        @action
        def up(self) -> None:
            self.a += 1

        @always
        def never(self) -> bool:
            return not self.b

    proof = prove(Endless(), search=50)
    assert (proof.verdict, proof.stop, proof.is_closed) == (Verdict.UNDECIDED, "domains", False)
    assert proof.sentence().endswith(
        "is undecided: some variables are unbounded; "
        "from the values seen in 50 states, no step violates never"
    )
    assert "only the values seen in the base case" in str(proof)


@pytest.mark.slow
def test_domains_grow_beyond_the_base_case() -> None:
    proof = prove(Helped(), search=1)
    assert proof.verdict is Verdict.HOLDS
    assert proof.is_closed


class Ball(Message):
    hops: int


class Player(Node):
    score: int = volatile(0)
    has: bool = var(False)


class Game(Model):
    """A model with faults, choices and messages."""

    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 1)

    def setup(self) -> None:
        self.players = self.make(Player, 2, "p")
        self.players[0].has = True

    @action
    def throw(self, p: Player) -> None:
        require(p.has)
        p.has = False
        p.send(choose(p.peers), Ball(hops=1))

    @receive
    def on_ball(self, p: Player, m: Ball) -> None:
        p.has = True
        p.score = 1

    @always
    def one_ball(self, p: Player, q: Player) -> bool:
        return p is q or not (p.has and q.has)

    @lemma
    def held_or_flying(self, p: Player, q: Player, r: Player) -> bool:
        in_flight = p is not q and Ball(hops=1, src=p, dst=q) in self.in_flight(Ball)
        return not (in_flight and r.has)

    @lemma
    def one_flies(self, p: Player, q: Player) -> bool:
        balls = [Ball(hops=1, src=a, dst=b) for a, b in ((p, q), (q, p)) if a is not b]
        return sum(ball in self.in_flight(Ball) for ball in balls) <= 1


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("network", ["set", "bag", "fifo"])
@pytest.mark.parametrize("extra", [None, "lose", "partition"])
def test_supports_all_networks_and_faults(network: str, extra: str | None) -> None:
    body: dict[str, Any] = {"network": network}
    if extra:
        body[f"{extra}s"] = budget(extra, 1)
    model: Any = type("Variant", (Game,), body)
    proof = prove(model())
    if network in ("bag", "fifo"):  # the lemmas do not exclude two copies of a ball in flight
        assert proof.stop in ("gap", "proved")
    else:
        assert proof.verdict is Verdict.HOLDS, proof


@pytest.mark.slow
def test_duplication_prevents_the_proof() -> None:
    model: Any = type("Twice", (Game,), {"duplicates": budget("duplicate", 1)})
    assert prove(model(), search=1).verdict is not Verdict.HOLDS


@pytest.mark.slow
def test_unchecked_properties_are_listed() -> None:
    class Spec(Model):
        @action
        def go(self) -> None: ...

    class More(Helped):
        @refines(lambda self: Spec())
        def spec(self, abstract: Spec) -> None: ...

    proof = prove(More(), properties=["unspoiled"])
    assert ("spec", "@refines") in proof.unchecked_properties
    assert "spec (@refines) (not selected)" in str(proof)
    with pytest.raises(ModelError, match=r"More.spec is marked @refines, but only @always properties"):
        prove(More(), properties=["spec"])


def test_invalid_arguments_are_refused() -> None:
    with pytest.raises(TypeError, match="a model is an object of a subclass of Model"):
        prove(3)  # type: ignore[arg-type]
    with pytest.raises(ModelError, match="has no property 'nothing'"):
        prove(Pair(), properties=["nothing"])
    with pytest.raises(ModelError, match="marked @lemma, but only"):
        prove(Helped(), properties=["equal"])
    with pytest.raises(ValueError, match="k=0"):
        prove(Pair(), k=0)

    class Silent(Model):
        @action
        def go(self) -> None: ...

    with pytest.raises(ModelError, match="no property marked @always"):
        prove(Silent())


def test_hidden_state_is_detected() -> None:
    runs: list[int] = []

    class Hidden(Helped):
        @action
        def odd(self) -> None:
            runs.append(1)
            require(self.a == 1 if len(runs) % 2 else self.b == 1)

    with pytest.raises(dscheck.HiddenState):
        prove(Hidden())


def test_stops_at_the_time_limit() -> None:
    from dscheck.models.consensus.paxos import Paxos

    proof = prove(Paxos(), time=0.05)
    assert (proof.verdict, proof.stop, proof.exit_code) == (Verdict.UNDECIDED, "time", 3)
    assert proof.sentence() == "Paxos is undecided: the time limit of 50 ms was reached"


def test_an_interrupt_before_the_model_is_compiled_is_undecided(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*_args: object, **_options: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("dscheck.checker.proof.prove.System", interrupt)
    proof = prove("two_phase_commit")
    assert (proof.verdict, proof.stop) == (Verdict.UNDECIDED, "interrupted")
    assert "it was interrupted" in str(proof)


def test_stops_at_the_memory_limit() -> None:
    from dscheck.models.consensus.paxos import Paxos

    proof = prove(Paxos(), memory=1_000_000)
    assert (proof.verdict, proof.stop) == (Verdict.UNDECIDED, "memory")


@pytest.mark.slow
def test_an_interrupt_returns_the_partial_statistics() -> None:
    def stop(numbers: Mapping[str, float]) -> None:
        if numbers["questions"] > 5:
            raise KeyboardInterrupt

    from dscheck.models.consensus.paxos import Paxos

    proof = prove(Paxos(), progress=stop)
    assert (proof.verdict, proof.stop) == (Verdict.UNDECIDED, "interrupted")
    assert proof.covered.footprints > 0


def test_exports_json_and_html() -> None:
    for proof in (prove(Pair()), prove(Helped())):
        data = json.loads(json.dumps(proof.to_json()))
        assert data["schema"] == "dscheck.proof/1"
        assert data["exit_code"] == proof.exit_code
        page = proof.to_html()
        assert proof.sentence() in page
        assert not re.search(r"""(src|href)=["']http""", page)
        assert proof._repr_html_().startswith("<iframe")


@pytest.mark.slow
def test_proofs_are_deterministic() -> None:
    first, second = prove(Game()).to_json(), prove(Game()).to_json()
    assert first.pop("cost")["questions"] == second.pop("cost")["questions"]
    first["request"].pop("memory"), second["request"].pop("memory")
    assert first == second


def test_domains_revert_after_too_many_rounds() -> None:
    grown = domains.Domains([[0]])
    for number in range(domains.MAX_ROUNDS + 1):
        grown.add([(0, number)])
    assert not grown.is_closed
    assert dict(grown) == {0: (0,)}
