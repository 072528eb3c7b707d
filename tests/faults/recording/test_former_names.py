"""Systems and workloads that were written with former names keep working."""

from __future__ import annotations

import signal
from pathlib import Path

import pytest

from dscheck.recording import processes
from dscheck.recording.run import Run
from dscheck.recording.systems import lines, system
from dscheck.recording.systems.databases.sqlite import Sqlite
from dscheck.recording.workloads.objects import Counter
from dscheck.recording.workloads.workload import Workload


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("base", "former", "current", "value"),
    [
        (Sqlite, "known_as", "consistency_names", {"deferred": "serializable"}),
        (Sqlite, "election", "election_seconds", 9.0),
        (Sqlite, "believes_clock", "supports_clock_skew", True),
        (Sqlite, "promotes", "supports_failover", True),
        (Sqlite, "has_one_process", "requires_single_process", False),
        (Sqlite, "ends_by", "stop_signal", signal.SIGINT),
        (Sqlite, "usual", "default_workload", "bank"),
        (Workload, "filled", "key_table", ("mine", "0")),
        (Workload, "asks", "verify_level", "linearizable"),
    ],
)
def test_class_attribute_is_shared_by_both_names(
    base: type, former: str, current: str, value: object
) -> None:
    default = getattr(base, current)
    for name in (former, current):
        declared = type("Declared", (base,), {name: value})
        mixed_in = type("MixedIn", (type("Mixin", (), {name: value}), base), {})
        assigned = type("Assigned", (base,), {})
        setattr(assigned, name, value)
        for subclass in (declared, mixed_in, assigned):
            assert getattr(subclass, former) == getattr(subclass, current) == value
    assert getattr(base, former) == getattr(base, current) == default != value


def test_instance_attribute_is_shared_by_both_names(tmp_path: Path) -> None:
    class Mine(Sqlite):
        election = 7.0

    database = Mine(tmp_path)
    database.election, database.room = 9.0, "mine"
    assert (database.election_seconds, database.schema_name, Mine.election_seconds) == (9.0, "mine", 7.0)


@pytest.mark.slow
def test_run_accepts_former_names(tmp_path: Path) -> None:
    class Mine(Counter):
        def act(self, client):
            assert client.dice is client.random
            super().act(client)

    messages: list[str] = []
    Run(database=Sqlite, workload=Mine(2), seconds=0, clients=1).record(
        tmp_path / "run", told=messages.append
    )
    assert "is ready" in messages[0]


def test_module_level_names() -> None:
    assert lines.Lines is lines.JsonLinesSystem
    assert system.connected is system.open_connection
    assert (processes.program, processes.free_port) == (processes.find_program, processes.find_free_port)
