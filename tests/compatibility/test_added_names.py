"""A name that a base class gained does not capture a subclass's own member, and can still be overridden."""

from __future__ import annotations

import pickle
from contextlib import nullcontext

import pytest

from dscheck import Specification, Verdict, verify
from dscheck.common.cluster import Cluster
from dscheck.common.errors import DscheckError
from dscheck.recording.systems.system import Session, System
from dscheck.recording.workloads.workload import Workload
from dscheck.specifications.lock import OwnedLock
from dscheck.specifications.queue import FifoQueue
from dscheck.specifications.specification import REFUSED

CALLS = [(0, "put_in", 2), (0, "count", None, 2)]


class Purse(Specification):
    name, functions = "purse", ("put_in", "count")

    def initial(self):
        return 0

    def step(self, state, call):
        if call.function == "put_in":
            return state + call.argument
        return state if call.returned(state) else REFUSED


class Predicate(Purse):
    def validate_call(self, call):
        return call.function == "count" or call.argument > 0

    def step(self, state, call):
        return super().step(state, call) if self.validate_call(call) is True else REFUSED


class Text(Purse):
    def validate_call(self, call):
        return "fine"

    def step(self, state, call):
        return super().step(state, call) if self.validate_call(call) == "fine" else REFUSED


class OtherSignatures(Purse):
    def validate_call(self, state, call):
        raise AssertionError

    def restricted_to(self, owner):
        raise AssertionError


class Unused(Purse):
    def validate_call(self, call):
        return True

    def restricted_to(self, low, high):
        return [low, high]


class Data(Purse):
    validate_call = True

    def __init__(self):
        self.restricted_to = {"ann"}

    def step(self, state, call):
        return super().step(state, call) if self.validate_call and "ann" in self.restricted_to else REFUSED


class Mixin:
    def validate_call(self):
        raise AssertionError


class Mixed(Mixin, Purse): ...


class Inherited(Predicate): ...


@pytest.mark.sampled(8)
@pytest.mark.parametrize("cls", [Predicate, Text, OtherSignatures, Unused, Data, Mixed, Inherited])
def test_own_members_of_a_specification_are_not_hooks(cls):
    specification = pickle.loads(pickle.dumps(cls()))
    assert verify(CALLS, model=specification).verdict is Verdict.HOLDS
    assert verify([*CALLS, (0, "count", None, 3)], model=specification).verdict is Verdict.VIOLATED


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("base", "name"), [(Purse, "validate_call"), (Purse, "fault"), (Predicate, "fault"), (Data, "fault")]
)
def test_a_hook_is_overridden_under_either_name(base, name):
    cls = type("Strict", (base,), {name: lambda self, call: "too much" if call.argument == 9 else None})
    assert verify(CALLS, model=cls())
    with pytest.raises(DscheckError, match="too much"):
        verify([(0, "put_in", 9)], model=cls())


def test_subclasses_of_built_in_data_types():
    class Own(FifoQueue):
        def make_state(self, items, capacity):
            return items, capacity

    class Reversed(FifoQueue):
        def make_state(self, elements):
            return elements[::-1]

    class Lock(OwnedLock):
        def _acquire(self):
            raise AssertionError

    assert (Own((1, 2)).initial(), Own().make_state((), 3)) == ((1, 2), ((), 3))
    assert Reversed((1, 2)).initial() == (2, 1)
    assert verify([(0, "acquire"), (0, "release")], model=Lock())


def read_in_dscheck(owner, name):
    """Return an attribute as dscheck's own code gets it."""
    return eval(f"owner.{name}", {"__name__": "dscheck.caller", "owner": owner})


class Minimal(System):
    name, levels = "minimal", {"plain": ""}
    start = session = answers = lambda self, node=0: None

    def version(self):
        return "1"


def test_own_members_of_a_system(tmp_path):
    class Own(Minimal):
        usual, default_workload = "set", "mine"
        server_program, schema_name = "my-server", "public"

        def identify(self, node):
            return f"node {node}"

        def supports_failover(self):
            return "asked"

        def start(self):
            self.stop_signal = "stop!"

    with Own.started() as system:
        own = system.default_workload, system.schema_name, system.stop_signal, system.server_program
        assert own == ("mine", "public", "stop!", "my-server")
        assert (system.identify(1), system.supports_failover()) == ("node 1", "asked")
        names = ("default_workload", "schema_name", "stop_signal", "server_program", "supports_failover")
        expected = ["set", "", System.stop_signal, None, False]
        assert [read_in_dscheck(system, name) for name in names] == expected


def test_overrides_of_a_system():
    class Current(Minimal):
        default_workload, election_seconds = "set", 5

        def start(self):
            self.supports_failover = True

        @classmethod
        def identify(cls, url):
            return Minimal if url else cls

    with Current.started() as system, Current.started(url="somewhere") as other:
        assert (system.usual, system.election, system.promotes, type(other)) == ("set", 5, True, Minimal)


def test_own_members_of_a_workload_and_a_session():
    class Connection(Session):
        errors, is_open, close = (), True, nullcontext

        def __init__(self):
            self.table_prefix, self.statements = ["mine"], []

        def run(self, statement, *values):
            self.statements.append(statement)

        def fill(self, table, values, keys):
            self.statements.append(table)

        def run_qualified(self):
            return "own"

    class Own(Workload):
        tables, key_table = ("CREATE TABLE @.registers",), "accounts"

        def act(self, client): ...

        def verify_level(self):
            return self.key_table

    session, workload = Connection(), Own(2)
    workload.prepare(session)
    assert session.statements == ["CREATE TABLE registers", "registers"]
    assert (workload.verify_level(), workload.asks) == ("accounts", "")
    assert (session.table_prefix, session.run_qualified()) == (["mine"], "own")


def test_own_members_of_a_cluster():
    class Own(Cluster):
        def cancel(self, job):
            return job

    assert Own(1).cancel(3) == 3
    assert read_in_dscheck(Own(1), "cancel")() is Own(1).abandon() is None
