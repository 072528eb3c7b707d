"""A search that merges local steps has the verdicts of one that does not, and its traces have all steps."""

import asyncio
from contextlib import suppress

import pytest

from dscheck import (
    DscheckError,
    Model,
    Node,
    Verdict,
    action,
    always,
    always_eventually,
    at,
    budget,
    choose,
    eventually,
    every_step,
    explore,
    leads_to,
    param,
    process,
    remote,
    replay,
    require,
    taken,
    temporal,
    var,
    view,
)
from dscheck.checker.search.reduction import merging
from dscheck.checker.search.reduction.symmetry import NotSymmetric
from dscheck.services import ConnectionLost, Postgres, Queue
from services.designs import compare, load_design
from support.command import dscheck

pytestmark = pytest.mark.slow


class Register(Node):
    value: int = var(0)

    @remote
    def get(self):
        return self.value

    @remote
    def put(self, value):
        self.value = value


class Worker(Node): ...


class Base(Model):
    size: int = param(1)
    flag: bool = var(False)

    def setup(self):
        [self.register] = self.make(Register, 1, "r")
        self.make(Worker, self.size, "w")


class Increments(Base):
    @process
    async def add(self, w: Worker):
        await self.register.put(await self.register.get() + 1)

    @always
    def is_bounded(self):
        return self.register.value <= self.size


class LosesUpdate(Increments):
    @always
    def counts_all(self):
        is_done = all(at("done", self.add, w) for w in self.all(Worker))
        return not is_done or self.register.value == self.size


def decide(model, **options):
    """Return the verdict, which must not depend on the merging."""
    full, merged = (explore(model, merge_steps=mode, **options) for mode in ("off", "on"))
    assert merged.has_merged_steps
    assert merged.verdict is full.verdict
    if merged.trace is not None:
        assert replay(merged.to_json(), model).verdict is merged.verdict
    return merged.verdict


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", [1, 5, 6, 9, 10, 11, 13, 14, 15, 16, 24, 25, 74, 93])
def test_generated_designs_keep_their_behaviour(seed, tmp_path):
    """These seeds give designs that have local steps, and at most `MAX_STATES` states."""
    counts = compare(load_design(seed, tmp_path), seed)
    assert counts is not None
    full, merged = counts
    assert merged < full


def test_the_step_between_two_calls_is_merged():
    full, merged = (explore(Increments(), merge_steps=mode) for mode in ("off", "on"))
    assert (full.states, merged.states) == (6, 5)
    assert (full.has_merged_steps, merged.to_json()["has_merged_steps"]) == (False, True)
    assert "local steps are merged" in merged.to_networkx().graph["incomplete"]


@pytest.mark.parametrize("symmetry", ["off", "on"])
def test_a_trace_has_the_merged_steps(symmetry):
    model = LosesUpdate(size=3)
    assert decide(model, symmetry=symmetry) is Verdict.VIOLATED
    result = explore(model, merge_steps="on", symmetry=symmetry)
    assert len(result.trace.steps) == 15
    assert "a shorter trace may exist" in str(result)


def test_symmetry_keeps_the_count_of_a_merged_search():
    plain, reduced = (explore(Increments(size=3), merge_steps="on", symmetry=one) for one in ("off", "on"))
    assert reduced.symmetry.visited < reduced.states == plain.states


def test_a_step_that_is_local_for_only_one_node_is_not_symmetric():
    class Lopsided(Base):
        @process
        async def run(self, w: Worker):
            await self.register.get()
            await self.register.put(2 if w.name == "w2" and self.flag else 1)

    with pytest.raises(NotSymmetric):
        explore(Lopsided(size=2), merge_steps="on", symmetry="on")


def test_a_large_search_starts_again_with_merged_steps(monkeypatch):
    model = Increments(size=3)
    full, merged = (explore(model, merge_steps=mode) for mode in ("off", "on"))
    assert explore(model).states == full.states > merged.states
    monkeypatch.setattr(merging, "AUTO_THRESHOLD_STATES", 20)
    for workers in (1, 3):
        result = explore(model, workers=workers)
        assert (result.states, result.levels) == (merged.states, merged.levels)
    assert explore(model, depth=100).states == explore(model, merge_steps="off").states == full.states


def test_a_search_with_symmetry_reduction_starts_again_too(monkeypatch):
    monkeypatch.setattr(merging, "AUTO_THRESHOLD_STATES", 20)
    merged, result = (explore(Increments(size=4), symmetry="on", merge_steps=one) for one in ("on", "auto"))
    assert result.has_merged_steps
    assert (result.states, result.symmetry.visited) == (merged.states, merged.symmetry.visited)


def test_a_search_without_local_steps_does_not_start_again(monkeypatch):
    class Shares(Base):
        @process
        async def add(self, w: Worker):
            self.flag = False
            for _ in range(3):
                self.flag = bool(await self.register.get())

    monkeypatch.setattr(merging, "AUTO_THRESHOLD_STATES", 20)
    result = explore(Shares(size=3))
    assert result.states > 100
    assert not result.has_merged_steps


def test_a_search_with_a_checkpoint_keeps_all_states(monkeypatch, tmp_path):
    monkeypatch.setattr(merging, "AUTO_THRESHOLD_STATES", 20)
    assert not explore(Increments(size=3), checkpoint=tmp_path / "saved").has_merged_steps


def test_a_merged_search_resumes_from_its_checkpoint(tmp_path):
    options = {"merge_steps": "on", "checkpoint": tmp_path / "saved"}
    first, resumed = (explore(Increments(size=3), **options) for _ in range(2))
    assert resumed.has_merged_steps
    assert resumed.levels == first.levels == explore(Increments(size=3), merge_steps="on").levels
    with pytest.raises(DscheckError, match="belongs to another search"):
        explore(Increments(size=3), checkpoint=tmp_path / "saved")


def test_only_a_model_with_remote_calls_is_merged_automatically(monkeypatch):
    class Counts(Model):
        @process
        def count(self):
            for _ in range(40):
                yield

    monkeypatch.setattr(merging, "AUTO_THRESHOLD_STATES", 5)
    assert explore(Counts()).states == 42 > explore(Counts(), merge_steps="on").states


def test_the_report_names_the_reduction(tmp_path):
    file = tmp_path / "steps.py"
    file.write_text("from services.test_merged_steps import Increments\nclass Mine(Increments): ...\n")
    output = dscheck("explore", f"{file}:Mine", "--merge-steps", "on").output
    assert "Mine holds in all its states, of which 5 remain with merged steps" in output
    assert "(see --merge-steps)" in output
    refusal = dscheck("explore", f"{file}:Mine", "--merge-steps", "on", "--depth", "3")
    assert refusal.exit_code == 2
    assert "--merge-steps on does not work with --depth" in refusal.output


class WithStepProperty(Increments):
    @every_step
    def is_true(self):
        return self.register.value >= 0


class WithStepTest(Increments):
    @temporal
    def steps(self, w: Worker):
        return eventually(taken(self.add, w))


class WithView(Increments):
    @view
    def content(self):
        return self.register.value


class WithRenewedBudget(Increments):
    crashes: int = budget("crash", 1)

    @action
    def renew(self):
        self.crashes = 1


@pytest.mark.parametrize(
    ("model", "options", "reason"),
    [
        (Increments, {"states": 100}, "states"),
        (Increments, {"coverage": True}, "coverage"),
        (Increments, {"walks": 5}, "walks"),
        (Increments, {"engine": "symbolic"}, "symbolic"),
        (WithStepProperty, {}, "@every_step is_true"),
        (WithStepTest, {}, "the test of a step in steps"),
        (WithView, {}, "a @view"),
        (WithRenewedBudget, {}, "an assignment to `crashes`"),
    ],
)
def test_what_counts_or_observes_steps_rules_it_out(model, options, reason):
    with pytest.raises(ValueError, match=f"does not work with .*{reason}"):
        explore(model(), merge_steps="on", **options)


# -- steps that are not local


def test_a_step_that_reads_a_shared_variable_stays():
    class Reads(Base):
        @process
        async def read(self, w: Worker):
            seen = await self.register.get()
            await self.register.put(5 if self.flag and seen == 0 else 0)

        @action
        def change(self):
            self.flag, self.register.value = True, 1

        @always
        def is_small(self):
            return self.register.value < 5

    assert decide(Reads()) is Verdict.VIOLATED


def test_a_step_that_ends_the_process_stays():
    class Ends(Base):
        @process
        async def write(self, w: Worker):
            await self.register.put(1)

        @always
        def is_done_after_its_write(self, w: Worker):
            return self.register.value == 0 or at("done", self.write, w)

    assert decide(Ends()) is Verdict.VIOLATED


def test_a_step_with_a_choice_keeps_all_options():
    class Chooses(Increments):
        @process
        async def add(self, w: Worker):
            await self.register.get()
            await self.register.put(choose((0, 5)))

    assert decide(Chooses()) is Verdict.VIOLATED


def test_a_step_that_raises_is_reported():
    class Raises(Increments):
        @process
        async def add(self, w: Worker):
            await self.register.put(1 // await self.register.get())

    assert explore(Raises(), merge_steps="on").verdict is Verdict.INVALID


class OnDatabase(Model):
    crashes: int = budget("crash", 0)
    losses: int = budget("lose", 0)
    has_failed: bool = var(False)

    def setup(self):
        [self.db] = self.make(Postgres, 1, "db")
        self.db.create_table("t")
        self.make(Worker, 1, "w")


def test_the_server_can_crash_between_a_commit_and_its_reply():
    class Commits(OnDatabase):
        @process
        async def run(self):
            try:
                await self.db.insert("t", id=1)
            except ConnectionLost:
                self.has_failed = True
            await asyncio.sleep(0)

        @always
        def fails_only_without_effect(self):
            return not (self.has_failed and self.db.rows("t"))

    assert decide(Commits(crashes=1)) is Verdict.VIOLATED


def test_an_idle_transaction_can_expire_before_the_client_has_its_reply():
    class Expires(OnDatabase):
        def setup(self):
            super().setup()
            self.db.idle_transactions_expire = True

        @process
        async def run(self, w: Worker):
            tx = self.db.transaction()
            try:
                await tx.insert("t", id=1)
            except ConnectionLost:
                self.has_failed = True
            await asyncio.sleep(0)

        @always
        def first_statement_succeeds(self):
            return not self.has_failed

    assert decide(Expires()) is Verdict.VIOLATED


def test_a_model_that_reads_a_private_variable_sees_all_its_values():
    class Inspects(OnDatabase):
        @process
        async def run(self, w: Worker):
            await self.db.insert("t", id=1)
            await asyncio.sleep(0)

        @always
        def closes_at_once(self):
            return not (self.db.rows("t") and self.db._connections)

    assert decide(Inspects()) is Verdict.VIOLATED


def test_a_node_can_restart_before_a_process_looks_at_it():
    class Looks(Base):
        crashes: int = budget("crash", 1)
        restarts: int = budget("restart", 1)

        @process
        async def run(self):
            [worker] = self.all(Worker)
            require(not worker.up)
            await asyncio.sleep(0)
            is_back = worker.up
            await asyncio.sleep(0)
            self.flag = is_back

        @always
        def stays_down(self):
            return not self.flag

    assert decide(Looks()) is Verdict.VIOLATED


# -- liveness


def test_a_process_that_polls_forever_is_fair():
    class Polls(Base):
        @process
        async def poll(self, w: Worker):
            while await self.register.get() == 0:
                pass
            self.flag = True

        @eventually
        def ends(self):
            return self.flag

    assert decide(Polls()) is Verdict.VIOLATED


def test_a_call_that_may_fail_forever_is_fair():
    class Flaky(Register):
        @remote
        def try_once(self):
            return choose((False, True))

    class Retries(Model):
        is_done: bool = var(False)

        def setup(self):
            [self.server] = self.make(Flaky, 1, "s")

        @process
        async def retry(self):
            while not await self.server.try_once():
                pass
            self.is_done = True

        @eventually
        def ends(self):
            return self.is_done

    assert decide(Retries()) is Verdict.VIOLATED


def test_an_endless_loop_of_local_steps_starves_no_other_process():
    class Spins(Increments):
        @process
        async def spin(self):
            turn = 0
            while True:
                turn = (turn + 1) % 3
                await asyncio.sleep(0)

        @always_eventually
        def is_written(self):
            return self.register.value == 1

    assert decide(Spins()) is Verdict.HOLDS


def test_a_consumer_can_stop_before_it_gives_up_a_message():
    class GivesUp(Model):
        losses: int = budget("lose", 1)

        def setup(self):
            [self.queue] = self.make(Queue, 1, "queue")
            self.queue.timeouts = 0
            self.queue.publish("job")
            self.make(Worker, 1, "w")

        @process(fair=False)
        async def work(self, w: Worker):
            with suppress(TimeoutError):
                await self.queue.receive()
            await asyncio.sleep(0)

        @leads_to
        def is_ready_after_a_loss(self):
            return self.losses == 0, bool(self.queue.ready)

    assert decide(GivesUp()) is Verdict.VIOLATED


def test_a_deadlock_after_local_steps_is_found():
    class Waits(Base):
        @process
        async def wait(self, w: Worker):
            await self.register.get()
            await asyncio.sleep(0)
            require(self.flag)

    assert decide(Waits(), deadlock=True) is Verdict.VIOLATED
