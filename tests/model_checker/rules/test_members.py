"""An action that chooses from a collection, or an invariant over one, runs once for each member."""

import itertools
from contextlib import suppress
from functools import partial

import pytest

from dscheck import Model, Node, Verdict, action, always, choose, explore, param, replay, require, var
from dscheck.checker.rules import system

TRACKED = {"direct": "off", "audit": "none", "workers": 1, "auto_walks": False}


@pytest.fixture(autouse=True)
def narrows_at_once(monkeypatch):
    monkeypatch.setattr(system, "MIN_NARROWING_COST", 0)
    monkeypatch.setattr(system, "MIN_SPLIT_COST", 0)


def list_member_methods(result):
    return result.graph.system.member_methods


def count_runs(result, name):
    return next(cost.tracked_runs for cost in result.profile if cost.name == name)


class Jobs(Model):
    size: int = param(3)
    queued: set = var(set())

    def setup(self):
        self.queued = set(range(self.size))


class Draining(Jobs):
    @action
    def finish(self):
        self.queued.remove(choose(self.queued))

    @always
    def are_known(self):
        return all(self.is_known(job) for job in self.queued)

    def is_known(self, job):
        return job < self.size


@pytest.mark.parametrize("size", [4, 8])
def test_runs_grow_with_the_members_and_not_their_subsets(size):
    result = explore(Draining(size=size), **TRACKED)
    assert (result.states, result.transitions) == (2**size, size * 2 ** (size - 1))
    # One run for each member and one for none, after those in the initial state as the method was written.
    assert count_runs(result, "finish") == size + 1 + size
    assert count_runs(result, "are_known") == size + 1 + 1


class InTry(Jobs):
    @action
    def finish(self):
        try:
            self.queued.remove(choose(self.queued))
        except ZeroDivisionError:
            self.queued.clear()


class ThroughLibraries(Jobs):
    @action
    def finish(self):
        known = list(itertools.filterfalse(lambda job: job < 0, itertools.chain(self.queued)))
        job = choose(known)
        self.queued.remove(job)


class ThroughPartial(Jobs):
    @action
    def finish(self):
        self.queued.remove(choose(partial(self.list_above, -1)()))

    def list_above(self, limit):
        found = [job for job in self.queued if job > limit]
        return found  # noqa: RET504


@pytest.mark.parametrize("cls", [InTry, ThroughLibraries, ThroughPartial])
def test_other_forms_of_a_choice_are_narrowed(cls):
    result = explore(cls(size=6), **TRACKED)
    assert (result.states, result.transitions, count_runs(result, "finish")) == (64, 6 * 32, 6 + 1 + 6)


class Shadowing(Jobs):
    @action
    def finish(self):
        self.queued.remove(choose(self.queued))
        self.queued.discard(choose(self.list_options(0)))

    def list_options(self, limit):
        return [job for job in filter(lambda job: job == 0 or job > limit, range(3)) for limit in (9,)]


def test_a_later_clause_does_not_capture_a_name_of_a_selection():
    expected = explore(Shadowing(), direct="on", compile="off")
    assert explore(Shadowing(), **TRACKED).transitions == expected.transitions


def test_an_action_of_a_node_is_narrowed_whatever_the_special_methods_of_the_model_do():
    class Scheduler(Node):
        queued: set = var(set())

        def __call__(self, job):
            self.queued.remove(job)

        @action
        def finish(self):
            self(choose(self.queued))

    class Scheduling(Model):
        def setup(self):
            [scheduler] = self.make(Scheduler, 1, "s")
            scheduler.queued = set(range(6))

    result = explore(Scheduling(), **TRACKED)
    assert (result.states, result.transitions, count_runs(result, "finish")) == (64, 6 * 32, 6 + 1 + 6)


def test_a_loop_over_a_bag_skips_the_keys_that_fail_its_test():
    class Bag(Model):
        counts: dict = var({})

        def setup(self):
            self.counts = {(kind, n): 1 for kind in ("ask", "ack") for n in range(3)}

        @action
        def receive(self):
            del self.counts[choose([m for m, count in self.counts.items() if m[0] == "ask" and count])]

    result = explore(Bag(), **TRACKED)
    assert (result.states, count_runs(result, "receive")) == (8, 3 + 1 + 3)


def test_a_counterexample_has_the_choices_of_the_action_as_it_was_written():
    class Picky(Jobs):
        @action
        def finish(self):
            self.queued.remove(choose(sorted(self.queued, reverse=True)))

        @always
        def keeps_a_small_job(self):
            return self.queued != {2}

    result = explore(Picky(), **TRACKED)
    assert (len(result.trace.steps), list_member_methods(result)) == (2, {"finish"})
    replayed = replay(result.to_json(), Picky())
    assert (replayed.finding, replayed.differences) == (result.finding, ())


class Server(Node): ...


@pytest.mark.slow
def test_symmetry_is_kept():
    class Suspecting(Model):
        alive: set = var(set())

        def setup(self):
            self.alive = set(self.make(Server, 4, "s"))

        @action
        def suspect(self, s: Server):
            self.alive.remove(choose([other for other in self.alive if other is not s]))

        @always
        def are_servers(self):
            return all(other in self.all(Server) for other in self.alive)

    result = explore(Suspecting(), symmetry="on", **TRACKED)
    assert (result.states, result.transitions, result.symmetry.visited) == (16, 3 * 32, 5)
    assert count_runs(result, "are_servers") == 4 + 1 + 1


# -- where a method cannot be narrowed


def test_an_iterator_in_a_local_is_shared_by_the_members():
    class Numbering(Jobs):
        @action
        def finish(self):
            allowed = iter([2, 1, 0])  # the test for job 0 consumes all of it
            self.queued.remove(choose([job for job in self.queued if job in allowed]))

    result = explore(Numbering(), **TRACKED)
    assert (result.states, result.transitions, list_member_methods(result)) == (4, 3, set())


def test_an_iterator_in_a_container_is_shared_by_the_members():
    class Numbering(Jobs):
        @action
        def finish(self):
            cursors = [iter([2, 1, 0])]
            self.queued.remove(choose([job for job in self.queued if job in cursors[0]]))

    result = explore(Numbering(), **TRACKED)
    assert (result.states, result.transitions) == (4, 3)


def test_a_sort_key_with_an_effect_sees_all_members():
    class Ranking(Jobs):
        @action
        def finish(self):
            ranked = set()

            def rank(job):
                ranked.add(job)
                return -job

            job = choose(sorted(self.queued, key=rank))
            require(ranked == self.queued)
            self.queued.remove(job)

    result = explore(Ranking(), **TRACKED)
    assert (result.states, result.transitions) == (8, 12)


def test_members_that_cannot_be_sorted_together_raise():
    class Mixed(Jobs):
        @action
        def finish(self):
            self.queued.remove(choose(sorted(self.queued)))

        @action
        def add_name(self):
            require(len(self.queued) == 1)
            self.queued.add("backup")

    result = explore(Mixed(), **TRACKED)
    assert (result.verdict, result.finding.name, len(result.trace.steps)) == (Verdict.INVALID, "finish()", 3)
    assert "TypeError" in result.sentence()


def test_a_test_that_raises_for_one_member_is_reported():
    class Dividing(Jobs):
        @action
        def finish(self):
            self.queued.remove(choose([job for job in self.queued if 6 // (7 - job) >= 0]))

        @action
        def add_late_job(self):
            require(self.queued == {1})
            self.queued.add(7)

    result = explore(Dividing(), **TRACKED)
    assert (result.verdict, result.finding.name, len(result.trace.steps)) == (Verdict.INVALID, "finish()", 3)
    assert "ZeroDivisionError" in result.sentence()


def test_an_invariant_does_not_raise_for_a_member_after_the_one_that_violates_it():
    class Late(Draining):
        @action
        def add_late_jobs(self):
            require(not self.queued)
            self.queued |= {5, 7}

        def is_known(self, job):
            return 6 // (7 - job) < 3

    result = explore(Late(), **TRACKED)
    assert (result.verdict, result.finding.name, len(result.trace.steps)) == (
        Verdict.VIOLATED,
        "are_known",
        4,
    )
    assert "are_known" in list_member_methods(result)


class Catching(Jobs):
    @action
    def finish(self):
        try:
            job = choose([job for job in self.queued if 6 // job])
        except ZeroDivisionError:
            job = 0
        self.queued.remove(job)


class Suppressing(Jobs):
    @action
    def finish(self):
        job = 0
        with suppress(ZeroDivisionError):
            job = self.pick()
        self.queued.remove(job)

    def pick(self):
        return choose([job for job in self.queued if 6 // job])


class CatchingInHelper(Jobs):
    @action
    def finish(self):
        self.queued.remove(choose(self.list_options()))

    def list_options(self):
        try:
            return [job for job in self.queued if 6 // job]
        except ZeroDivisionError:
            return [0]


@pytest.mark.parametrize("cls", [Catching, Suppressing, CatchingInHelper])
def test_an_exception_that_is_caught_hides_the_other_members(cls):
    result = explore(cls(), **TRACKED)
    assert (result.states, result.transitions, list_member_methods(result)) == (5, 5, set())


@pytest.mark.slow
def test_a_dict_that_grows_in_a_filtered_loop_raises():
    class Growing(Model):
        counts: dict = var({})

        def setup(self):
            self.counts = dict.fromkeys(range(3), 1)

        @action
        def finish(self):
            del self.counts[choose(self.counts)]
            is_last = len(self.counts) == 1
            for job in self.counts:
                if is_last and job == 2:
                    self.counts[9] = 1

    result = explore(Growing(), **TRACKED)
    assert result.verdict is Verdict.INVALID
    assert "RuntimeError" in result.sentence()


# -- checkpoints


@pytest.mark.slow
def test_a_checkpoint_resumes_with_member_choices(tmp_path):
    assert explore(Draining(size=6), checkpoint=tmp_path, states=20, **TRACKED).stop == "states"
    result = explore(Draining(size=6), checkpoint=tmp_path, **TRACKED)
    assert (result.states, result.transitions) == (64, 192)
    assert list_member_methods(result) == {"finish", "are_known"}


# -- compiled comprehensions, which skip the members that are known not to matter


class Selecting(Model):
    queued: set = var(set())
    counts: dict = var({})
    limit: int = var(0)

    @action
    def toggle(self, job: range(3)):
        self.queued ^= {job}

    @action
    def count(self, job: range(2)):
        self.counts[job] = (self.counts.get(job, 0) + 1) % 3


class ByArgument(Selecting):
    @action
    def select(self, limit: range(3)):
        self.limit = choose([job for job in self.queued if job < limit])


class ByVariable(Selecting):
    @action
    def select(self):
        self.limit = choose([job for job in self.queued if job != self.limit])


class ByLocal(Selecting):
    @action
    def select(self):
        limit = self.limit
        self.limit = choose([job for job in self.queued if job != limit])


class ByMutableLocal(Selecting):
    @action
    def select(self):
        skipped = [self.limit]
        self.limit = choose([job for job in self.queued if job not in skipped])


class ByValue(Selecting):
    @action
    def select(self):
        self.limit = choose([job for job, count in self.counts.items() if count == 2])


class AfterChange(Selecting):
    @action
    def select(self):
        self.queued.discard(self.limit)
        self.limit = choose([job for job in self.queued if job != 1])


@pytest.mark.slow
@pytest.mark.parametrize("cls", [ByArgument, ByVariable, ByLocal, ByMutableLocal, ByValue, AfterChange])
def test_a_selection_depends_on_all_that_its_test_reads(cls):
    options = TRACKED | {"direct": "on"}
    compiled, interpreted = explore(cls(), **options), explore(cls(), compile="off", **options)
    assert (compiled.levels, compiled.actions) == (interpreted.levels, interpreted.actions)
    (cost,) = (cost for cost in compiled.profile if cost.name == "select")
    assert cost.compiled_runs == cost.direct_runs > 0
