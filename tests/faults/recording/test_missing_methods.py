"""A user's system that lacks what a run needs gets an error that names it."""

from __future__ import annotations

from io import StringIO
from pathlib import Path
from unittest.mock import Mock

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.systems import SYSTEMS, load_system_class
from dscheck.recording.systems.interfaces import INTERFACES
from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.lines import JsonLinesSession, JsonLinesSystem
from dscheck.recording.systems.system import NoEffect, Session, System
from dscheck.recording.workloads import load_workload_class


class ReadOnly(Session):
    errors, is_open, run, close = (), True, None, None

    def read(self, key: int) -> None:
        return None


class Nodes(JsonLinesSystem):
    name, command, reply = "nodes", None, ""

    def session(self, client: int = 0) -> JsonLinesSession:
        session = JsonLinesSession(self, 0)
        session._socket, session._reader = Mock(), StringIO(self.reply)
        return session


def test_all_missing_methods_are_named() -> None:
    with pytest.raises(DscheckError, match="ReadOnly does not define `write`, `cas` for the workloads cas, "):
        ReadOnly().increment(1)
    with pytest.raises(NotImplementedError, match="`enqueue`, `dequeue` for the workload queue"):
        ReadOnly().dequeue()


def test_a_missing_promote_is_named(tmp_path: Path) -> None:
    with pytest.raises(DscheckError, match="Nodes does not define `promote`, which the fault failover calls"):
        Nodes(tmp_path).promote(1)


def test_a_function_that_a_node_does_not_know_ends_the_run(tmp_path: Path) -> None:
    system = Nodes(tmp_path)
    system.reply = '{"no": "unknown function"}\n'
    with pytest.raises(NoEffect) as refusal:
        system.session().acknowledge(1)
    with pytest.raises(DscheckError, match=r"`done`: .* of Nodes must implement it for the workload queue"):
        raise_if_invalid(refusal.value)
    with pytest.raises(DscheckError, match="rejects `leads`"):
        system.answers()


def test_other_refusals_and_lost_replies_do_not_end_the_run(tmp_path: Path) -> None:
    system = Nodes(tmp_path)
    with pytest.raises(ValueError, match="closed the connection without a reply to `add`"):
        system.session().add(1)
    system.reply = '{"no": "unknown key"}\n'
    assert not system.answers()


@pytest.mark.parametrize("interface", INTERFACES)
def test_the_default_workload_is_one_that_the_system_offers(interface: str) -> None:
    system = type("Own", (System,), {"offers": (interface,)})
    assert system.default_workload == INTERFACES[interface].workloads[0]
    assert {load_workload_class(name).needs for name in INTERFACES[interface].workloads} == {interface}


@pytest.mark.slow
def test_built_in_systems_offer_their_default_workloads() -> None:
    for system in map(load_system_class, SYSTEMS):
        assert load_workload_class(system.default_workload).needs in system.offers
