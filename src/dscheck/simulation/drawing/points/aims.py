"""Decides which faults are tried at which points, and in which order. The ranks are heuristics."""

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import zip_longest
from random import Random
from typing import Final, NamedTuple

from dscheck.harness.plan import get_fault_kind
from dscheck.simulation.drawing.points.survey import ANY_NODE, Point
from dscheck.simulation.settings import CRASHES, NETWORK_FAULTS, RESTARTS, Settings

HOLD: Final = "hold"
"""The kind of a hold. Its step is a `delay`. A user need not request it, since any thread may be slow."""
_WITHOUT_EFFECT: Final = re.compile(r"`(H?M?GET|SELECT|EXISTS|BEGIN|WATCH|CLIENT|HELLO|PING|INFO|SHOW)")
"""Requests that usually change nothing, so that a fault before one is like a fault before the next."""
_FILE_CHANGE: Final = re.compile(r"after (?!sending|receiving|syncing)")
_BEYOND_NETWORK: Final = re.compile(r"^before receiving|^\w+ syncing|sending .* to a client$")
"""A fault of the network affects neither a message that has arrived, nor files, nor clients."""
_BEFORE_REQUEST: Final = re.compile(r"before sending (?!the reply|an empty reply)")
_POSTGRES_LOCK: Final = "`postmaster.pid`"
"""This file gets no faults. If a crash leaves it empty, PostgreSQL does not start, which hides other bugs."""
_QUOTED: Final = re.compile(r"`([^`]*)`")


class Aim(NamedTuple):
    fault: str
    point: Point

    @property
    def kind(self) -> str:
        return get_fault_kind(self.fault)


def list_aimed_roles(fault: str, settings: Settings) -> list[str]:
    """Return the roles at whose points a fault is tried; none for one such as `kill:all`."""
    if not settings.roles:
        return [] if ":" in fault or fault in settings.own_steps else [ANY_NODE]
    return [role for role in dict.fromkeys(settings.roles) if fault.partition(":")[2] in ("", role)]


def list_aims(fault: str, settings: Settings, points: Iterable[Point]) -> list[Aim]:
    """Return the aims of one of the user's faults, or of `HOLD`, in the order of the points."""
    roles = list_aimed_roles(fault, settings)
    aims = (Aim(fault, point) for point in points if point.role in roles and _POSTGRES_LOCK not in point.name)
    return [aim for aim in aims if _can_have_effect(aim)]


def _can_have_effect(aim: Aim) -> bool:
    name = aim.point.name
    if aim.point.phase == "start":  # many programs exit if their first connection fails
        return aim.kind in CRASHES
    if aim.kind == HOLD:
        return bool(_BEFORE_REQUEST.match(name))
    if _FILE_CHANGE.match(name):
        return aim.kind in RESTARTS
    return not (aim.kind in NETWORK_FAULTS and _BEYOND_NETWORK.search(name))


class Rank(NamedTuple):
    """What makes an aim less promising, with the gravest first."""

    is_rare: bool
    is_between_outputs: bool
    is_read: bool
    is_of_timer: bool


def rank_aim(aim: Aim) -> Rank:
    """Other nodes see only what a node sends, so the points before its writes differ most.

    A fault of the network matters as much after a request, whose reply is then lost. So does a crash after a
    reply, which may have acknowledged what is then lost, and after a change of a file.
    """
    point = aim.point
    after = "after sending" if aim.kind in NETWORK_FAULTS else "after sending the reply"
    changes_file = bool(_FILE_CHANGE.match(point.name))
    is_at_output = changes_file or point.name.startswith(("before sending", "before syncing", after))
    is_read = bool(_WITHOUT_EFFECT.search(point.name))
    return Rank(not (point.is_repeated or changes_file), not is_at_output, is_read, not point.needs_calls)


def is_promising(aim: Aim) -> bool:
    """Return whether its point is at an output that may have an effect. Others resemble a neighbour."""
    rank = rank_aim(aim)
    return not (rank.is_rare or rank.is_between_outputs or rank.is_read)


def sort_aims(aims: Sequence[Aim]) -> list[Aim]:
    """Put the most promising of one fault's aims first."""
    shuffled = list(aims)
    if shuffled:
        Random(shuffled[0].fault).shuffle(shuffled)  # neighbouring points tend to show the same bugs
    return sorted(shuffled, key=rank_aim)


def sort_by_difference(aims: Sequence[Aim]) -> list[Aim]:
    """Reorder sorted aims, so that each is promising, and differs from those before it.

    The points around one request resemble each other most. Less so do requests with one verb, such as
    `UPDATE jobs` and `UPDATE locks`, and the points of one role.
    """
    uses, left, result = Counter[tuple[str, ...]](), {aim: _list_traits(aim) for aim in aims}, list[Aim]()
    penalties = {aim: _weigh(rank_aim(aim)) for aim in aims}

    def measure_cost(aim: Aim) -> int:
        return penalties[aim] + sum(weight * uses[trait] for trait, weight in left[aim].items())

    while left:
        result.append(min(left, key=measure_cost))
        uses.update(left.pop(result[-1]).keys())
    return result


def _weigh(rank: Rank) -> int:
    return 64 * rank.is_rare + 32 * rank.is_between_outputs + 16 * rank.is_read + 8 * rank.is_of_timer


def _list_traits(aim: Aim) -> dict[tuple[str, ...], int]:
    """Return what an aim may have in common with another, each with its weight."""
    role, name = aim.point.role, aim.point.name
    subject = quoted[1] if (quoted := _QUOTED.search(name)) else name.partition(" ")[2]
    return {("subject", role, subject): 12, ("verb", role, subject.partition(" ")[0]): 2, ("role", role): 1}


def group_start_aims(aims: Sequence[Aim], size: int) -> list[list[Aim]]:
    """Divide one fault's aims at one role into the groups that share a first start.

    After a crash, a node begins its start again, and so reaches the later points. But it may repeat or skip
    some events, so a point that is not the first of its kind needs a start of its own.
    """
    groups: list[list[Aim]] = []
    shared: list[Aim] = []
    for aim in sorted(_spread(aims), key=rank_aim):
        if aim.point.occurrence > 1:
            groups.append([aim])
        elif 0 < len(shared) < size:
            shared.append(aim)
        else:
            shared = [aim]
            groups.append(shared)
    return groups


def _spread[Item](items: Sequence[Item]) -> list[Item]:
    """Order items so that the first few are far apart.

    >>> _spread(range(7))
    [3, 1, 5, 0, 4, 2, 6]
    """
    if not items:
        return []
    middle = len(items) // 2
    return [items[middle], *interleave([_spread(items[:middle]), _spread(items[middle + 1 :])])]


def interleave[Item](lists: Iterable[Iterable[Item]]) -> list[Item]:
    return [item for items in zip_longest(*lists) for item in items if item is not None]
