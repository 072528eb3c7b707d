"""A variable shares a container with a global, a constant or a default argument, as it does in Python."""

from __future__ import annotations

from copy import copy, deepcopy
from functools import cache

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Reading,
    Verdict,
    action,
    always,
    before,
    choose,
    every_step,
    explore,
    follow,
    refines,
    require,
    var,
)

TEMPLATE = {"tags": []}
EMPTY = []
JOBS = [1, 2]

both_kinds_of_runs = pytest.mark.parametrize("direct", ["off", "on"])


def new_job(tags=[]):  # noqa: B006 - the mistake under test
    return {"tags": tags}


class Jobs(Model):
    TEMPLATE = {"tags": []}  # noqa: RUF012
    jobs: list[dict] = var([])

    def setup(self) -> None:
        self.template = {"tags": []}

    def create(self) -> dict:
        raise NotImplementedError

    @action
    def submit(self) -> None:
        require(len(self.jobs) < 2)
        self.jobs.append(self.create())

    @action
    def tag(self) -> None:
        require(self.jobs and not self.jobs[0]["tags"])
        self.jobs[0]["tags"].append(1)

    @always
    def second_has_no_tag(self) -> bool:
        return len(self.jobs) < 2 or not self.jobs[1]["tags"]


SHALLOW_COPIES = {
    "default argument": lambda _: new_job(),
    "global": lambda _: TEMPLATE.copy(),
    "class attribute": lambda self: dict(self.TEMPLATE),
    "attribute": lambda self: copy(self.template),
    "no copy": lambda self: self.template,
}


@pytest.mark.slow
@both_kinds_of_runs
@pytest.mark.parametrize("name", SHALLOW_COPIES)
def test_a_forgotten_copy_is_found(name, direct):
    model = type("Shallow", (Jobs,), {"create": SHALLOW_COPIES[name]})
    result = explore(model(), direct=direct)
    assert (result.verdict, len(result.trace.steps)) == (Verdict.VIOLATED, 3)
    assert new_job() == TEMPLATE == Jobs.TEMPLATE == {"tags": []}


@pytest.mark.sampled(6)
@pytest.mark.parametrize("name", SHALLOW_COPIES)
def test_follow_finds_a_forgotten_copy(name):
    model = type("Shallow", (Jobs,), {"create": SHALLOW_COPIES[name]})
    log = [{"action": action} for action in ("submit", "tag", "submit")]
    assert [follow(model(), log[:end]).verdict for end in (2, 3)] == [Verdict.HOLDS, Verdict.VIOLATED]


@pytest.mark.sampled(2)
@both_kinds_of_runs
def test_a_deep_copy_of_a_constant_may_be_changed(direct):
    class Deep(Jobs):
        def create(self) -> dict:
            job = deepcopy(self.template)
            job["tags"].clear()
            return job

    result = explore(Deep(), direct=direct)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 5)


def test_a_stored_global_that_is_only_read_adds_nothing_to_the_states():
    class Untagged(Jobs):
        tag = None

        def create(self) -> dict:
            return TEMPLATE

    result = explore(Untagged())
    assert (result.verdict, result.states) == (Verdict.HOLDS, 3)
    assert not result.graph.system.model.layout.precision.keeps_sharing


@pytest.mark.sampled(2)
@both_kinds_of_runs
def test_a_property_sees_a_change_that_the_assigning_step_has_made(direct):
    class Batch(Model):
        batch: list[int] = var([])

        @action
        def start(self) -> None:
            require(not self.batch)
            self.batch = EMPTY
            self.batch.append(1)

        @every_step
        def empty_stays(self) -> bool:
            return before(lambda: len(EMPTY) + len(self.batch)) == len(EMPTY)

    (step,) = explore(Batch(), direct=direct).trace.steps
    assert "batch is EMPTY, EMPTY = [1]" in str(step.changes)
    assert EMPTY == []


class Worker(Model):
    todo: list[int] = var([])

    def setup(self) -> None:
        self.todo = JOBS

    @action
    def work(self) -> None:
        require(self.todo)
        self.todo.pop()

    @always
    def is_short(self) -> bool:
        return len(self.todo) <= 2


@pytest.mark.slow
def test_a_global_that_setup_stores_matters_only_if_other_code_names_it():
    class Counting(Worker):
        @always
        def has_jobs(self) -> bool:
            return len(JOBS) == 2

    result = explore(Worker())
    assert (result.states, result.graph.system.model.layout.precision.keeps_sharing) == (3, False)
    assert explore(Counting()).finding.name == "has_jobs"
    assert JOBS == [1, 2]


def test_nodes_share_a_constant_that_setup_assigns_to_each():
    class Replica(Node):
        view: set[int] = var(set())

    class Cluster(Model):
        SEEDS = {1}  # noqa: RUF012

        def setup(self) -> None:
            self.first, self.second = self.make(Replica, 2, "r")
            self.first.view = self.second.view = self.SEEDS

        @action
        def join(self) -> None:
            self.first.view.add(2)

        @always
        def second_is_unchanged(self) -> bool:
            return self.second.view == {1}

    assert explore(Cluster()).verdict is Verdict.VIOLATED


def test_a_search_with_kept_globals_resumes(tmp_path):
    model = type("Shallow", (Jobs,), {"create": SHALLOW_COPIES["global"]})
    assert explore(model(), checkpoint=tmp_path, states=4).verdict is not Verdict.VIOLATED
    assert explore(model(), checkpoint=tmp_path).verdict is Verdict.VIOLATED


class Log(Model):
    entries: list[int] = var([])
    guess: int = var(0)

    @action
    def pick(self) -> None:
        self.guess = choose((1, 2))

    @action
    def add(self) -> None:
        require(self.entries == EMPTY)
        self.entries.append(1)


def test_a_value_from_a_log_is_copied_for_each_state():
    readings = [Reading("pick"), Reading(assign={"entries": []}), Reading("add")]
    log = [{"event": number} for number in range(3)]
    assert follow(Log(), log, mapping=lambda _, record: readings[record["event"]]).verdict is Verdict.HOLDS


@pytest.mark.slow
@both_kinds_of_runs
def test_a_refinement_mapping_assigns_a_global_by_value(direct):
    class Flag(Model):
        is_set: bool = var(False)
        ticks: int = var(0)

        @action
        def tick(self) -> None:
            require(self.ticks < 3)
            self.ticks += 1

        @action
        def raise_flag(self) -> None:
            self.is_set = True

        @refines(lambda _: Log())
        def as_log(self, log: Log) -> None:
            log.entries = [1] if self.ticks >= 0 and self.is_set else EMPTY

    assert explore(Flag(), direct=direct).verdict is Verdict.HOLDS


@cache
def create_once() -> dict:
    return {"tags": []}


@pytest.mark.slow
@both_kinds_of_runs
def test_an_object_without_a_name_is_refused(direct):
    model = type("Cached", (Jobs,), {"create": lambda _: create_once()})
    with pytest.raises(ModelError, match=r"outside the state in \w+\.jobs\[\*\].*is changed in place"):
        explore(model(), direct=direct)


def declare_seeds(seeds: list, read, is_stored_in_setup: bool = False) -> Model:
    class Seeds(Model):
        SEEDS = seeds
        values: list = var([])
        has_grown = var(False)

        def setup(self) -> None:
            if is_stored_in_setup:
                self.values = self.SEEDS

        @action
        def reset(self) -> None:
            require(not is_stored_in_setup and not self.values)
            self.values = read(self)

        @action
        def grow(self) -> None:
            require(self.values and not self.has_grown)
            self.values.append([])
            self.has_grown = True

        @always
        def seeds_are_unchanged(self) -> bool:
            return len(read(self)) == size

    size = len(seeds)
    return Seeds()


@pytest.mark.sampled(4)
@both_kinds_of_runs
@pytest.mark.parametrize("is_stored_in_setup", [False, True])
def test_a_constant_that_is_looked_up_by_a_string_is_shared(direct, is_stored_in_setup):
    model = declare_seeds([1], lambda self: getattr(self, "seeds".upper()), is_stored_in_setup)
    assert explore(model, direct=direct).verdict is Verdict.VIOLATED


@pytest.mark.sampled(6)
@both_kinds_of_runs
@pytest.mark.parametrize("is_stored_in_setup", [False, True])
def test_a_change_of_a_constant_that_is_too_large_to_share_is_refused(direct, is_stored_in_setup):
    model = declare_seeds([[] for _ in range(1001)], lambda self: self.SEEDS, is_stored_in_setup)
    with pytest.raises(ModelError, match="is changed in place"):
        explore(model, direct=direct)
