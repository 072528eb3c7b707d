"""When the client program collects its garbage, and so runs the finalisers of a library."""

import json
from dataclasses import replace

import pytest

from dscheck import simulate_system
from dscheck.common.limits import Budget, Limits
from dscheck.harness.plan import MILLISECOND, CallStep, Plan
from dscheck.simulation.search.trial import open_runner

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("needs_supervisor")]
SOURCE = """
import contextvars, gc, itertools
from dscheck.recording import Application, Role, Workload

# The number of objects in a context depends on the addresses of its variables.
variables = [contextvars.ContextVar(str(number)) for number in range(1000)]
contexts, finalised = [], itertools.count()

class Cycle:
    def __init__(self):
        self.itself = self

    def __del__(self):
        next(finalised)

class Mine(Application):
    roles, election_seconds, settle_seconds = {{"box": Role(serves_clients=True)}}, 0.1, 0.01

    def call(self, node):
        {prelude}
        contexts.append(context := contextvars.Context())
        for variable in variables:
            context.run(variable.set, 1)
        for _ in range({cycles}):
            Cycle()
        return next(finalised) - len(contexts) + 1

class Users(Workload):
    def act(self, client):
        assert client.run("call") >= 0
"""


@pytest.fixture
def count_finalised(tmp_path):
    """Return a function that makes calls which leave cycles, and lists how many were finalised by each."""

    def run(*, calls, cycles, prelude="pass"):
        (file := tmp_path / "mine.py").write_text(SOURCE.format(cycles=cycles, prelude=prelude))
        setup = simulate_system(str(file), time=1e-9)._setup
        plan = Plan(0, tuple(CallStep(10 * number * MILLISECOND, "box", number) for number in range(calls)))
        with open_runner(setup) as runner:
            runner = runner.with_settings(replace(setup.settings, concurrency=1))
            history = runner.attempt(plan, Budget(Limits())).run.history
        counts = [line["result"] for line in map(json.loads, history.splitlines()) if "result" in line]
        assert len(counts) >= calls  # a final call may follow
        return counts

    return run


def test_collections_do_not_depend_on_the_environment(count_finalised, monkeypatch):
    first = count_finalised(calls=120, cycles=100)
    assert first[-1] > 0
    for number in range(40):
        monkeypatch.setenv(f"UNRELATED_{number}", "x" * number)
    assert count_finalised(calls=120, cycles=100) == first


def test_long_call_does_not_keep_all_its_garbage(count_finalised):
    assert count_finalised(calls=1, cycles=250_000)[0] > 100_000


def test_class_can_disable_collections(count_finalised):
    assert count_finalised(calls=120, cycles=100, prelude="gc.disable()")[-1] == 0


def test_the_threshold_of_python_starts_no_collection(count_finalised):
    assert count_finalised(calls=1, cycles=5000)[0] == 0
