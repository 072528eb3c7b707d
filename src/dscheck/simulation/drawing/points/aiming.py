"""Divides the aims among the seeds. The numbers are heuristics.

An aimed run has three parts:

    a few crashes in the first start      the seeds go through the survey's aims in a fixed order
    episodes of normal operation          likewise
    episodes at discovered points         these depend on the seed's *parents*; see `follow_ups`

The aimed seeds go through these stages:

    1. Each aim gets one fault. An application has large runs here, which share the cost of their start.
    2. If an application has points of the first start left, short runs try only those.
    3. Each aim gets its other duration, and discovered points get other chains. That ends the first *pass*.
    4. Each further pass over the aims of normal operation has a random order and other durations.

The parents of a seed are the aimed seeds in the first half of those before it, within its series of 50 (see
search/series.py). So a seed is the same run for any number of workers, and wherever the search begins.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import count, groupby, islice
from math import ceil
from random import Random
from typing import Final, NamedTuple

from dscheck.harness.plan import ONE_CONNECTION, SECOND, FaultStep, Step, get_fault_kind
from dscheck.simulation.drawing.plan import draw_calls
from dscheck.simulation.drawing.points.aims import (
    HOLD,
    Aim,
    group_start_aims,
    interleave,
    is_promising,
    list_aimed_roles,
    list_aims,
    sort_aims,
    sort_by_difference,
)
from dscheck.simulation.drawing.points.episodes import REST, AimedPlan, Chain, size_run
from dscheck.simulation.drawing.points.follow_ups import Choice, Feedback, FollowUps, Room
from dscheck.simulation.drawing.points.survey import Survey, find_roles
from dscheck.simulation.events import draw_log_uniform
from dscheck.simulation.settings import CRASHES, DISK_ERROR, OUTAGES, Settings

SERIES: Final = 50
_EPISODES: Final = 8
_FIRST_STAGE_EPISODES: Final = 16
_DISCOVERED_EPISODES: Final = 6
_CRASHES_PER_START: Final = 8
_CRASHES_OF_FIRST_SEED: Final = 3
_MAX_START_RUNS: Final = 21
"""The most runs of stage 2. Later ones try the remaining points along with their episodes."""
_START_RUN_CALLS: Final = 8
_START_WORK: Final = 3
"""The rough cost of the start and the end of a run, as a number of episodes."""
_LONG_FAULT: Final = 90 * SECOND
"""A long fault outlasts the usual leases and visibility timeouts, of 5 to 60 s."""
_SHORT_OUTAGE: Final = 20 * SECOND
"""Such a pause or partition outlasts a short lease, but a watchdog does not yet replace the node."""
_SHORT_FAULT: Final = SECOND // 5
_LEAST_LONG_FAULT: Final = 3 * SECOND
_AMOUNTS: Final = {
    "drop": 60,
    "delay": 100,
    "duplicate": 100,
    HOLD: 100,
    DISK_ERROR: 100,
    "clock": 30 * SECOND,
}
_HOLD_SPACING: Final = 3
"""In stage 1, a hold comes after so many faults."""


class _Try(NamedTuple):
    aim: Aim
    is_long: bool


class Rest(NamedTuple):
    """An estimate of what it takes to try the points that are left."""

    runs: int
    relative_work: float
    """Their cost, divided by that of the runs so far."""


def list_aimed_digits(settings: Settings) -> tuple[int, ...]:
    """Return the last digits of the seeds that may be aimed. The others have random schedules.

    Those suit elections better, so a system without roles keeps most.
    """
    if not settings.faults:  # it gets only holds
        return (1, 2, 5) if settings.roles else ()
    if not any(list_aimed_roles(fault, settings) for fault in settings.faults):
        return ()
    if settings.roles:
        return 0, 1, 2, 4, 5, 6, 9
    return (2, 6) if settings.aims_crashes else (6,)


class Aiming:
    def __init__(self, settings: Settings, survey: Survey) -> None:
        self._settings, self._survey, self._digits = settings, survey, list_aimed_digits(settings)
        normal = [point for point in survey.points if point.phase == "normal"]
        by_fault = [sort_aims(list_aims(fault, settings, normal)) for fault in settings.faults]
        if settings.roles:
            by_fault = list(map(sort_by_difference, by_fault))
        roles = [role for fault in settings.faults or [HOLD] for role in list_aimed_roles(fault, settings)]
        holds = [
            aim for aim in list_aims(HOLD, settings, normal) if settings.roles and aim.point.role in roles
        ]
        first_tries = _list_first_tries(interleave(by_fault), sort_aims(holds), settings)
        self._tries = [*first_tries, *_list_second_tries(first_tries, settings)]
        self._starts = self._group_start_aims()
        self.aims = [
            *dict.fromkeys(one.aim for one in self._tries),
            *(aim for one in self._starts for aim in one),
        ]

        # Runs have fewer and shorter episodes if their nodes poll often.
        idle_time = SECOND * (100_000 if settings.roles else 5_000) / (1 + survey.idle_rate)
        self._long_fault = _LONG_FAULT
        if not settings.roles:
            self._long_fault = max(_LEAST_LONG_FAULT, min(_LONG_FAULT, int(idle_time / 4)))
        affordable = idle_time / max(self._long_fault, settings.fault_duration or 0)
        if not settings.draws_load:
            affordable = settings.duration / (settings.fault_duration or SECOND)
        self._episodes = max(1, min(_EPISODES, int(affordable)))
        # Even a search of one run must have each fault take effect. Only a random schedule tries all.
        are_outages = all(get_fault_kind(fault) in OUTAGES for fault in settings.faults)
        self._first_episodes = max(len(by_fault), self._episodes // 2) if all(by_fault) and are_outages else 0
        """The number of episodes of seed 0, which is short because it is run twice."""
        self._first_tries = len(first_tries)
        self._is_staged = bool(settings.roles and settings.draws_load and settings.faults)
        size = max(1, min(_FIRST_STAGE_EPISODES, int(affordable))) if self._is_staged else self._episodes
        self._early_positions = self._divide_early_stages(size)
        """The positions of each aimed seed up to the end of stage 2."""

    def _divide_early_stages(self, size: int) -> list[range]:
        positions = [range(self._first_episodes)] if 0 in self._digits else []
        end = sum(map(len, positions))
        while end < self._first_tries:
            start, end = end, min(end + size, self._first_tries) if self._is_staged else end + size
            positions.append(range(start, end))
        start_runs = min(_MAX_START_RUNS, self._count_seeds_with_starts() - len(positions))
        return positions + [range(end, end)] * (start_runs if self._is_staged else 0)

    def _count_seeds_with_starts(self) -> int:
        return len(self._starts) + (0 in self._digits and not self._first_episodes) if self._starts else 0

    def _group_start_aims(self) -> list[list[Aim]]:
        groups = interleave(group_start_aims(aims, _CRASHES_PER_START) for aims in self._list_start_aims())
        if groups and len(groups[0]) > _CRASHES_OF_FIRST_SEED:
            groups[:1] = groups[0][:_CRASHES_OF_FIRST_SEED], groups[0][_CRASHES_OF_FIRST_SEED:]
        return groups

    def _list_start_aims(self) -> Iterator[list[Aim]]:
        """Yield those of each fault at each role."""
        points = [point for point in self._survey.points if point.phase == "start"]
        for fault in self._settings.faults:
            for _, aims in groupby(list_aims(fault, self._settings, points), key=lambda aim: aim.point.role):
                yield list(aims)

    def _count_earlier(self, seed: int) -> int:
        """Return how many seeds with an aimed digit precede this one."""
        tens, digit = divmod(seed, 10)
        return tens * len(self._digits) + self._digits.index(digit)

    def _list_positions(self, seed: int) -> range:
        """Return a seed's positions in the endless series of passes; none if its schedule is random."""
        if not self._tries or seed % 10 not in self._digits:
            return range(0)
        index, early = self._count_earlier(seed), self._early_positions
        if index < len(early):
            return early[index]
        start = early[-1].stop + (index - len(early)) * self._episodes
        # After two passes, most runs are random. Without faults, all are.
        is_late = start >= 2 * len(self._tries) and index >= len(self._starts)
        if is_late and (seed % 2 == 0 or not self._settings.faults) and self._settings.roles:
            return range(0)
        return range(start, start + self._episodes)

    def _get_start_aims(self, seed: int) -> Sequence[Aim]:
        if seed % 10 not in self._digits:
            return ()
        index = self._count_earlier(seed) - (0 in self._digits and not self._first_episodes)
        return self._starts[index] if 0 <= index < len(self._starts) else ()

    def is_aimed(self, seed: int) -> bool:
        return bool(self._list_positions(seed) or self._get_start_aims(seed))

    def list_parents(self, seed: int) -> list[int]:
        if not (self._settings.draws_load and self._settings.faults):
            return []
        offset = seed % SERIES
        return list(filter(self.is_aimed, range(seed - offset, seed - offset // 2)))

    @property
    def further_runs(self) -> int:
        """The number of seeds in stage 2, with the random ones between them. Those runs are mostly short."""
        start_runs = sum(not positions for positions in self._early_positions[1:])
        return start_runs * 10 // len(self._digits) if start_runs else 0

    def fit_load(self, settings: Settings) -> Settings:
        """Return the settings for random schedules, with fewer calls if those are expensive."""
        if not settings.draws_load:
            return settings
        return replace(settings, rate=settings.rate * self._survey.call_share)

    def estimate_rest(self, done: Sequence[int], next_seed: int, untried: Collection[Aim]) -> Rest | None:
        """Return None if no later seed is aimed at the `untried` aims. `done` has this search's seeds."""
        if not (done and untried and self._digits and self._settings.draws_load):
            return None
        discovered = sum(aim.point.phase in ("recovery", "error") for aim in untried)
        upcoming = (seed for seed in count(next_seed) if seed % 10 in self._digits)
        first = next(upcoming)
        early = max(len(self._early_positions), self._count_seeds_with_starts())
        needed = max(early - self._count_earlier(first), ceil(discovered / _DISCOVERED_EPISODES))
        if needed <= 0:
            return None
        rest = range(next_seed, max([first, *islice(upcoming, needed - 1)]) + 1)
        return Rest(len(rest), (self._measure_work(rest) + discovered) / self._measure_work(done))

    def _measure_work(self, seeds: Sequence[int]) -> int:
        """A random run counts as a few episodes, and seed 0 is run twice."""
        work = 0
        for seed in seeds:
            faults = len(self._list_positions(seed)) + len(self._get_start_aims(seed))
            work += (_START_WORK + (faults or _START_WORK)) * (1 if seed else 2)
        return work

    def draw(self, seed: int, feedback: Mapping[int, Feedback]) -> tuple[Settings, AimedPlan]:
        """`feedback` must have that of the seed's parents."""
        settings, rng = self._settings, Random(f"{seed} aims")
        choice = self._choose_follow_ups(seed, feedback)
        surveyed = [self._draw_episode(position, choice, rng) for position in self._list_positions(seed)]
        steps: list[Step] = list(self._draw_start(choice.start_aims, rng))
        deep: list[Chain] = [
            (*chain.leaders, *self._draw_followers(chain.aims, rng)) for chain in choice.chains
        ]
        if settings.draws_load and (episodes := interleave([surveyed, deep])):
            plan = AimedPlan(seed, tuple(steps), episodes=episodes, survey=self._survey)
            return size_run(settings, episodes), plan
        if self._is_staged:
            settings = settings.with_load(_START_RUN_CALLS * len(settings.called_names), REST)
        steps += [*_fit_into_load(settings, [chain[0] for chain in surveyed]), *draw_calls(settings, rng)]
        return settings, AimedPlan(seed, tuple(sorted(steps, key=lambda step: step.time)))

    def _choose_follow_ups(self, seed: int, feedback: Mapping[int, Feedback]) -> Choice:
        """The earlier seeds of the series choose first, so that this one takes nothing that they have."""
        follow_ups = FollowUps()
        for earlier in filter(self.is_aimed, range(seed - seed % SERIES, seed + 1)):
            parents = {one: feedback[one] for one in self.list_parents(earlier) if one in feedback}
            choice = follow_ups.choose(earlier, self._find_room(earlier), parents)
        return choice

    def _find_room(self, seed: int) -> Room:
        """A promising aim gets an episode of its own, since a further restart might hide its effect."""
        positions = self._list_positions(seed)
        tries = [self._tries[position] for position in positions if position < self._first_tries]
        crashes = [one.aim for one in tries if one.aim.kind in CRASHES and not is_promising(one.aim)]
        return Room(
            self._get_start_aims(seed),
            carriers=crashes if self._is_staged else (),
            chains=min(_DISCOVERED_EPISODES, self._episodes),
            may_repeat=not self._is_staged or self._count_earlier(seed) >= len(self._early_positions),
        )

    def _draw_episode(self, position: int, choice: Choice, rng: Random) -> Chain:
        is_first = position < self._first_tries
        followers = choice.followers.get(self._tries[position].aim, ()) if is_first else ()
        return self._draw_surveyed(position, rng), *self._draw_followers(followers, rng)

    def _draw_start(self, aims: Sequence[Aim], rng: Random) -> Iterator[FaultStep]:
        for aim in aims:
            step = self._draw_fault(_Try(aim, is_long=False), rng)
            # The other replicas would reach the point at other times.
            nodes = tuple(sorted(step.nodes, key=self._settings.node_names.index)[:1])
            duration = min(step.duration, _LONG_FAULT)
            yield replace(
                step,
                trigger="start-point",
                trigger_count=aim.point.occurrence,
                nodes=nodes,
                duration=duration,
            )

    def _draw_surveyed(self, position: int, rng: Random) -> FaultStep:
        passes, index = divmod(position, len(self._tries))
        if not passes:
            return self._draw_fault(self._tries[index], rng)
        one = Random(passes).sample(self._tries, len(self._tries))[index]
        step = replace(self._draw_fault(one, rng), trigger_count=rng.randint(1, 2))
        if step.duration > _SHORT_FAULT and not self._settings.fault_duration and rng.random() < 0.7:
            step = replace(step, duration=int(draw_log_uniform(_SHORT_FAULT, step.duration, rng)))
        return step

    def _draw_followers(self, aims: Sequence[Aim], rng: Random) -> Iterator[FaultStep]:
        for aim in aims:
            step = self._draw_fault(_Try(aim, is_long=aim.kind not in CRASHES), rng)
            nodes = step.nodes[:1] if aim.point.phase == "recovery" else step.nodes  # see `Chain`
            yield replace(step, trigger="next-point", nodes=nodes)

    def _draw_fault(self, one: _Try, rng: Random) -> FaultStep:
        """Return its step, without a time."""
        (fault, point), kind = one.aim, one.aim.kind
        replicas = [node for node, role in find_roles(self._settings).items() if role == point.role]
        return FaultStep(
            time=0,
            fault=f"delay:{point.role}" if kind == HOLD else fault,
            duration=self._choose_duration(one),
            nodes=tuple(rng.sample(replicas, len(replicas))),
            trigger="point",
            amount=_AMOUNTS.get(kind, 0),
            only=ONE_CONNECTION if kind == HOLD else "",
            point=point.name,
            wait=REST + 2 * point.interval,
        )

    def _choose_duration(self, one: _Try) -> int:
        kind = one.aim.kind
        if kind in self._settings.own_steps:
            return 0
        if kind != HOLD and self._settings.fault_duration:
            return self._settings.fault_duration
        if kind == DISK_ERROR or (kind in (HOLD, *CRASHES) and not one.is_long):
            return _SHORT_FAULT
        return self._long_fault if one.is_long else min(_SHORT_OUTAGE, self._long_fault // 4)


def _list_first_tries(aims: Sequence[Aim], holds: Sequence[Aim], settings: Settings) -> list[_Try]:
    """Return those of stage 1.

    A pause or a partition is long, since it must outlast a lease. After a crash, waiting for the restart
    matters less, and an application does so only at some promising points.
    """
    ranked: list[tuple[int, _Try]] = []
    for index, aim in enumerate(aims):
        is_long = aim.kind != DISK_ERROR
        if aim.kind in CRASHES:
            is_long = index % 5 in (1, 3) and (is_promising(aim) or not settings.roles)
        ranked.append((index, _Try(aim, is_long)))
    for index, aim in enumerate(holds):
        ranked.append((_HOLD_SPACING * index + 2 * _EPISODES, _Try(aim, is_long=False)))
    return [one for _, one in sorted(ranked, key=lambda pair: pair[0])]


def _list_second_tries(first_tries: Sequence[_Try], settings: Settings) -> list[_Try]:
    """Return those of stage 3. A quick restart and a long outage show different bugs."""
    if settings.fault_duration:
        return []
    return [_Try(one.aim, not one.is_long) for one in first_tries if one.aim.kind in OUTAGES]


def _fit_into_load(settings: Settings, faults: Sequence[FaultStep]) -> Iterator[FaultStep]:
    """Spread the faults over a run whose length or rate the user has set.

    If that is only the rate, the last fault keeps its duration, and outlasts the calls.
    """
    share = settings.duration // max(1, len(faults))
    for index, fault in enumerate(faults):
        keeps_duration = settings.fault_duration or (fault is faults[-1] and "duration" in settings.drawn)
        duration = fault.duration if keeps_duration else min(fault.duration, share * 6 // 10)
        yield replace(fault, time=index * share + share // 10, wait=share * 3 // 10, duration=duration)
