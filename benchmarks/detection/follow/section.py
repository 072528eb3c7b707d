"""Follows true and edited logs in each shape, and compares the verdicts with the reference search."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from random import Random
from typing import TYPE_CHECKING, Final

from benchmarks.detection.follow.shapes import SHAPES
from benchmarks.detection.outcomes import Outcome, Report, Request, Trial, find_regressions, format_table

if TYPE_CHECKING:
    from benchmarks.detection.follow.reference import Event

NAMES: Final = tuple(SHAPES)
MODELS: Final = (
    "two_phase_commit",
    "paxos",
    "raft",
    "lamport_mutex",
    "peterson",
    "ewd998",
    "cache_aside",
    "work_queue",
)
EDITS: Final = ("changed", "dropped", "repeated", "moved")
WALKS: Final = 3
LENGTH: Final = 30
_QUICK_MODELS: Final = ("lamport_mutex",)


@dataclass(frozen=True)
class Twin:
    """The events of a log, and the true ones from which they were made."""

    name: str
    model: str
    events: Sequence[Event]
    original: Sequence[Event]
    is_forbidden: bool


def _change(events: Sequence[Event], random: Random) -> list[Event]:
    """Give one field of one event a value that this field has in another event."""
    changes = [
        (index, replace(event, **{part: {**getattr(event, part), name: getattr(other, part)[name]}}))
        for index, event in enumerate(events)
        for part in ("arguments", "message", "variables")
        for name, value in getattr(event, part).items()
        for other in events
        if other.action == event.action or part == "variables"
        if name != "type" and getattr(other, part).get(name, value) != value
    ]
    edited = list(events)
    if changes:
        index, edited[index] = random.choice(changes)
    return edited


def _edit(events: Sequence[Event], kind: str, random: Random) -> list[Event]:
    if kind == "changed":
        return _change(events, random)
    edited, index = list(events), random.randrange(len(events))
    if kind == "repeated":
        edited.insert(index, events[index])
        return edited
    event = edited.pop(index)
    if kind == "moved":
        edited.insert(random.choice([place for place in range(len(events)) if place != index]), event)
    return edited


def generate_twins(seed: int, *, quick: bool) -> Iterator[Twin]:
    """Yield true logs, each followed by one with each kind of edit."""
    from benchmarks.detection.follow.reference import is_allowed, walk  # only this section needs the tests
    from dscheck.cli.loading import load

    for name in _QUICK_MODELS if quick else MODELS:
        model = load(name)()
        for number in range(1 if quick else WALKS):
            random = Random(f"{seed} {name} {number}")
            events = walk(model, random, LENGTH)
            yield Twin(f"{name}_{number}_true", name, events, events, is_forbidden=False)
            for kind in EDITS:
                edited = _edit(events, kind, random)
                yield Twin(f"{name}_{number}_{kind}", name, edited, events, not is_allowed(model, edited))


def _count(label: str, trials: Sequence[Trial]) -> list[object]:
    forbidden = Counter(trial.outcome for trial in trials if trial.buggy)
    allowed = Counter(trial.outcome for trial in trials if not trial.buggy)
    return [
        label,
        forbidden[Outcome.FOUND],
        forbidden[Outcome.NO_VERDICT],
        forbidden[Outcome.MISSED],
        allowed[Outcome.HOLDS],
        allowed[Outcome.NO_VERDICT],
        allowed[Outcome.FALSE_ALARM],
        forbidden[Outcome.CRASH] + allowed[Outcome.CRASH],
    ]


def measure(request: Request) -> Report:
    twins = list(generate_twins(request.seed, quick=request.quick))
    rows, trials, regressions = [], [], []
    for shape in request.names:
        now, before = [], []
        for twin in twins:
            random = Random(f"{request.seed} {shape} {twin.name}")
            arguments = SHAPES[shape](twin.events, twin.original, request.folder / shape / twin.name, random)
            now.append(Trial(twin.is_forbidden, request.dscheck.run("follow", twin.model, *arguments)))
            request.on_trial(now[-1])
            if request.baseline:
                reply = request.baseline.run("follow", twin.model, *arguments)
                before.append(Trial(twin.is_forbidden, reply))
        if request.baseline:
            regressions += find_regressions(before, now)
            if any(trial.reply.code != 2 for trial in before):  # 2: it lacks the option
                rows.append(_count(f"{request.baseline.version()}, `{shape}`", before))
        rows.append(_count(f"`{shape}`", now))
        trials += now
    head = ["shape", "forbidden: found", "no verdict", "missed", "allowed: fits", "no verdict", "false alarm"]
    return Report(format_table([*head, "crash"], rows), trials, regressions)
