"""Chooses what a seed adds to the survey's aims, from the results of its parents.

A point that no run has tried comes before a second chain to any other. And since a restart is the main cost
of a crash, few crashes serve only to lead to a point:

    the point                       is first tried
    one that any restart reaches    after a crash that the seed has anyway, together with a few others
    any other discovered one        after the faults that have led there
    one that a parent has missed    once more: after those faults, or in a first start with fewer crashes
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from dscheck.harness.plan import FaultStep
from dscheck.simulation.drawing.points.aims import Aim, group_start_aims, rank_aim
from dscheck.simulation.drawing.points.coverage import Hit
from dscheck.simulation.drawing.points.discovery import Discovery, Novelty
from dscheck.simulation.settings import CRASHES

_MAX_FOLLOWERS: Final = 4
"""So many crashes at points that any restart reaches may follow each other."""
_RETRIES_PER_START: Final = 2


class Feedback(NamedTuple):
    """What later seeds learn from an aimed run."""

    discoveries: Sequence[Discovery] = ()
    hits: Collection[Hit] = ()


class DeepChain(NamedTuple):
    leaders: tuple[FaultStep, ...]
    aims: list[Aim]


class Room(NamedTuple):
    """What a seed has of the survey's aims, and what it may add."""

    start_aims: Sequence[Aim]
    carriers: Sequence[Aim]
    """The crashes that further ones may follow."""
    chains: int
    may_repeat: bool
    """Whether a chain may lead to a point that has been tried after other faults."""


@dataclass
class Choice:
    start_aims: Sequence[Aim]
    followers: dict[Aim, list[Aim]] = field(default_factory=dict)
    """The aims that follow each of `Room.carriers`."""
    chains: list[DeepChain] = field(default_factory=list)


class FollowUps:
    """Call `choose` for each aimed seed of a series, in order."""

    def __init__(self) -> None:
        self._attempts = defaultdict[Hit, list[int]](list)
        """The seeds that have taken each aim."""
        self._start_aims: list[Aim] = []
        self._taken_chains: set[tuple[object, ...]] = set()

    def choose(self, seed: int, room: Room, parents: Mapping[int, Feedback]) -> Choice:
        covered = {hit for feedback in parents.values() for hit in feedback.hits}

        def is_due(aim: Aim) -> bool:
            attempts = self._attempts[Hit.of_aim(aim)]
            may_retry = len(attempts) == 1 and attempts[0] in parents
            return Hit.of_aim(aim) not in covered and (not attempts or may_retry)

        choice = Choice(room.start_aims or _group_retries(list(filter(is_due, self._start_aims))))
        self._start_aims += room.start_aims
        for aim in choice.start_aims:
            self._attempts[Hit.of_aim(aim)].append(seed)
        known = _sort_discoveries([one for feedback in parents.values() for one in feedback.discoveries])
        choice.followers = {carrier: [] for carrier in room.carriers}
        shared: list[DeepChain] = []
        for one in known:
            if is_due(one.aim) and self._place(one, choice, shared, room):
                self._attempts[Hit.of_aim(one.aim)].append(seed)
        if room.may_repeat:
            for one in known:
                if _identify(one) not in self._taken_chains:
                    self._add_chain(one, choice, room)
        return choice

    def _place(self, one: Discovery, choice: Choice, shared: list[DeepChain], room: Room) -> bool:
        """Return whether it has found room. `shared` has the seed's chains that others may join."""
        if self._attempts[Hit.of_aim(one.aim)] or not _follows_any_restart(one):
            return self._add_chain(one, choice, room)
        hosts = [*choice.followers.items(), *((chain.aims[0], chain.aims) for chain in shared)]
        for host, followers in hosts:
            if host.point.role == one.aim.point.role and len(followers) < _MAX_FOLLOWERS:
                followers.append(one.aim)
                return True
        if is_added := self._add_chain(one, choice, room):
            shared.append(choice.chains[-1])
        return is_added

    def _add_chain(self, one: Discovery, choice: Choice, room: Room) -> bool:
        if len(choice.chains) == room.chains:
            return False
        choice.chains.append(DeepChain(one.leaders, [one.aim]))
        self._taken_chains.add(_identify(one))
        return True


def _follows_any_restart(one: Discovery) -> bool:
    is_usual = one.novelty is not Novelty.NOWHERE
    return is_usual and one.aim.point.phase == "recovery" and one.aim.kind in CRASHES


def _group_retries(missed: Sequence[Aim]) -> Sequence[Aim]:
    """Return those that share one first start. An earlier crash may have let their node skip them."""
    return group_start_aims(missed, _RETRIES_PER_START)[0] if missed else ()


def _identify(discovery: Discovery) -> tuple[object, ...]:
    (fault, point), leaders = discovery.aim, discovery.leaders
    return fault, point.role, point.name, *((step.fault, step.point, step.duration) for step in leaders)


def _sort_discoveries(discoveries: Sequence[Discovery]) -> list[Discovery]:
    """Whether a fault does harm may depend on those before it. So a good point is tried after several."""
    leaders = Counter[tuple[object, ...]]()
    costs: dict[Discovery, int] = {}
    for one in {_identify(one): one for one in discoveries}.values():
        aim = _identify(one)[:3]
        costs[one] = leaders[aim] + 2 * (one.novelty + sum(rank_aim(one.aim))) + 3 * len(one.leaders)
        leaders[aim] += 1
    return sorted(costs, key=costs.__getitem__)
