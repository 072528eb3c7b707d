"""Finds the points that only a fault leads to, in an aimed run.

    kill mail    the worker sends `RPUSH retries`, as it did not in the survey     error handling
    kill worker  after its restart, it sends `LRANGE active` and `LREM active`     recovery

A later run repeats the fault, and adds one at such a point.
"""

from collections.abc import Iterator, Sequence
from enum import IntEnum
from math import inf
from typing import Final, NamedTuple

from dscheck.harness.environment import Fault
from dscheck.harness.plan import SECOND, FaultStep
from dscheck.simulation.drawing.points.aims import Aim, list_aims
from dscheck.simulation.drawing.points.survey import Phase, Point, Survey, find_roles, name_points
from dscheck.simulation.settings import RESTARTS
from dscheck.simulation.trace import NodeEvent, Run

MAX_DEPTH: Final = 3
_RECOVERY_TIME: Final = SECOND
"""From its first event after a restart, all that a node does in this time counts as its recovery."""


class Novelty(IntEnum):
    """Where else the events of a point occur. A fault at the first of these is the most promising."""

    NOWHERE = 0
    IN_START = 1
    IN_NORMAL_OPERATION = 2


class Discovery(NamedTuple):
    aim: Aim
    leaders: tuple[FaultStep, ...]
    """The faults that have led to its point."""
    novelty: Novelty


def list_chains(faults: Sequence[Fault]) -> list[list[Fault]]:
    """Group the faults of a run. Those of the first start are one chain."""
    chains: list[list[Fault]] = []
    for fault in faults:
        if chains and fault.step and fault.step.trigger in ("next-point", "start-point"):
            chains[-1].append(fault)
        else:
            chains.append([fault])
    return chains


def discover(run: Run, survey: Survey) -> Iterator[Discovery]:
    chains = list_chains(run.faults)
    ends = [*(chain[0].begin for chain in chains[1:]), inf]
    for chain, end in zip(chains, ends, strict=False):
        leaders = tuple(fault.step for fault in chain if fault.step and fault.point and fault.has_struck)
        if len(leaders) == len(chain) < MAX_DEPTH and not leaders[0].needs_point:
            events = [one for one in run.node_events if chain[-1].begin < one.time < end and not one.is_input]
            for point, novelty in _find_points(run, survey, chain[-1], events):
                for fault in run.settings.faults:
                    yield from (
                        Discovery(aim, leaders, novelty) for aim in list_aims(fault, run.settings, [point])
                    )


def _find_points(
    run: Run, survey: Survey, fault: Fault, events: Sequence[NodeEvent]
) -> Iterator[tuple[Point, Novelty]]:
    """`events` are those that have followed the fault."""
    for node, role in find_roles(run.settings).items():
        own = [event for event in events if event.node == node]
        restart = fault.end if fault.kind in RESTARTS and node in fault.nodes else inf
        recovery_end = min((event.time for event in own if event.time >= restart), default=0) + _RECOVERY_TIME
        for name, event in name_points(own).items():
            novelty = _find_novelty(survey, role, event.kind)
            if novelty < Novelty.IN_NORMAL_OPERATION or restart <= event.time < recovery_end:
                phase: Phase = "recovery" if event.time >= restart else "error"
                yield Point(role, name, interval=max(0, event.time - fault.end), phase=phase), novelty


def _find_novelty(survey: Survey, role: str, kind: str) -> Novelty:
    if (role, kind) in survey.normal_kinds:
        return Novelty.IN_NORMAL_OPERATION
    return Novelty.IN_START if (role, kind) in survey.start_kinds else Novelty.NOWHERE
