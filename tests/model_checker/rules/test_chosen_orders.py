"""A step that depends on the order of a set is searched with every order."""

import pytest

from dscheck import Model, Verdict, action, always, eventually, explore, process, prove, replay, require, var
from dscheck.checker.rules.audits import chosen_orders
from dscheck.checker.traces.replay import retrace
from support.doubts import name_doubts


class Pick(Model):
    candidates: set[str] = var({"healthy", "suspect"})
    primary: str = var("")

    @action
    def promote(self):
        require(not self.primary)
        self.primary = self.candidates.pop()

    @always
    def is_healthy(self):
        return self.primary != "suspect"


class AnyPick(Pick):
    @always
    def is_healthy(self):
        return self.primary not in self.candidates


def test_another_order_gives_a_violation_that_replays():
    result = explore(Pick())
    assert result.verdict is Verdict.VIOLATED
    assert result.trace.steps[0].chosen == ("'suspect' as member 1 of a set",)
    assert replay(result.to_json(), Pick()).verdict is Verdict.VIOLATED
    assert retrace(Pick(), ("promote()", 1), breaks="is_healthy").finding is not None


@pytest.mark.slow
def test_the_trace_no_longer_applies_once_the_order_is_fixed():
    class Fixed(Pick):
        @action
        def promote(self):
            self.primary = min(self.candidates)

    assert "can no longer choose" in replay(explore(Pick()).to_json(), Fixed()).obstacle


def test_a_model_for_which_every_order_is_fine_holds():
    result = explore(AnyPick(), strict=True)
    assert (result.verdict, result.states, result.account.left_out) == (Verdict.HOLDS, 3, ())


@pytest.mark.slow
@pytest.mark.parametrize("options", [{"engine": "symbolic"}, {"walks": 20}, {"direct": "on"}], ids=str)
def test_every_kind_of_search_finds_the_violation(options):
    assert explore(Pick(), **options).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_a_proof_and_a_checkpoint_find_the_violation(tmp_path):
    assert prove(Pick()).verdict is Verdict.VIOLATED
    assert explore(Pick(), checkpoint=tmp_path / "saved").verdict is Verdict.VIOLATED


class Queue(Model):
    jobs: set[int] = var({1, 2, 3, 4})
    done: tuple = var(())

    @process
    def work(self):
        for job in self.jobs:
            self.done += (job,)
            yield

    @always
    def is_in_time(self):
        return self.done != (2, 4, 1, 3)


@pytest.mark.slow
def test_a_loop_that_pauses_gets_all_orders():
    assert explore(Queue(), deadlock=False).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_an_order_that_is_no_rotation_is_found():
    class Batch(Queue):
        @action
        def work(self):
            self.done = (2, 4, 1, 3) if list(self.jobs) == [2, 4, 1, 3] else ()

    assert explore(Batch()).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_too_many_orders_are_a_doubt(monkeypatch):
    monkeypatch.setattr(chosen_orders, "_MAX_ORDERS", 4)
    assert "set-order:work" in name_doubts(explore(Queue(), deadlock=False))


@pytest.mark.slow
def test_a_set_keeps_its_order_within_a_step():
    class Twice(AnyPick):
        @action
        def promote(self):
            require(not self.primary)
            self.primary = next(iter(self.candidates))
            assert self.primary == self.candidates.pop()

    assert explore(Twice()).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_progress_that_needs_one_order_is_a_doubt():
    class Guarded(Pick):
        @action
        def promote(self):
            require(next(iter(self.candidates)) == "healthy")
            self.primary = "healthy"

        @eventually
        def has_primary(self):
            return bool(self.primary)

    assert name_doubts(explore(Guarded())) == ("set-order:promote",)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pick", "doubts"), [(lambda names: names.pop(), ("set-order:setup",)), (lambda names: min([*names]), ())]
)
def test_a_setup_that_depends_on_an_order_is_a_doubt(pick, doubts):
    class Started(Model):
        primary: str = var("")

        def setup(self):
            self.primary = pick({"a", "b"})

        @action
        def fail_over(self):
            self.primary = "c"

        @always
        def has_primary(self):
            return bool(self.primary)

    assert name_doubts(explore(Started())) == doubts
