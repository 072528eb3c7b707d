"""Draws the plan of a run: its timed calls, and the rules by which it gets faults.

>>> plan = draw_plan(Settings(rate=0.3), seed=1)
>>> [(call.time // MILLISECOND, call.node) for call in plan.steps]
[(8177, 'n2'), (9264, 'n0'), (9264, 'n1')]

A step says only when a node is called. What the call does follows from the seed and the step's number.
"""

from dataclasses import replace
from random import Random
from typing import Final

from dscheck.harness.plan import MILLISECOND, CallStep, Step
from dscheck.simulation.drawing.catch_up import draw_episodes
from dscheck.simulation.drawing.rules import OpenPlan
from dscheck.simulation.drawing.styles import CATCH_UP, choose_style, draw_rules
from dscheck.simulation.settings import Settings

_ONE_NODE_SHARE: Final = 0.4
"""The share of bursts whose calls all go to the same node."""


def draw_plan(settings: Settings, seed: int) -> OpenPlan:
    calls = draw_calls(settings, Random(f"{seed} calls"))
    steps: list[Step] = list(calls)
    if choose_style(settings, seed) is CATCH_UP:
        steps += draw_episodes(settings, calls[-1].time, Random(f"{seed} episodes"))
    return OpenPlan(seed, tuple(sorted(steps, key=lambda step: step.time)), rules=draw_rules(settings, seed))


def vary_plan(settings: Settings, parent: OpenPlan, seed: int, start: int, target: str) -> OpenPlan:
    """Return a variation that repeats the run of `parent` up to the time `start`.

    To repeat that run, the plan keeps the parent's earlier steps and its `random_seed`. The later calls are
    drawn from `seed`. If none is drawn that late, the last one is moved to `start`.

    The fault rules are the parent's or new ones, with equal probability, and add nothing before `start`.
    `target` is a node at which the rules may aim faults at that time.
    """
    kept = tuple(step for step in parent.steps if step.time < start)
    first_number = sum(isinstance(step, CallStep) for step in kept)
    fresh = draw_calls(settings, Random(f"{seed} calls"))
    later_calls = [call for call in fresh if call.time >= start] or [replace(fresh[-1], time=start)]
    steps = (*kept, *(replace(call, number=number) for number, call in enumerate(later_calls, first_number)))
    rules = Random(f"{seed} variation").choice((parent.rules, draw_rules(settings, seed)))
    return OpenPlan(seed, steps, parent.random_seed, rules, start, target)


def draw_calls(settings: Settings, rng: Random) -> tuple[CallStep, ...]:
    """Draw bursts of up to 8 calls. Handlers are so fast that evenly spread calls would never overlap."""
    names, max_burst = settings.called_names, rng.choice((1, 2, 4, 8))
    weights = [1] * len(names)
    # In one run of four, one node gets most of the calls.
    weights[rng.randrange(len(names))] = rng.choice((1, 1, 1, 4 * len(names)))
    calls: list[tuple[int, str]] = []  # the time and the node of each
    while len(calls) < settings.calls:
        start = rng.randrange(settings.duration)
        spread = rng.choice((0, 0, MILLISECOND, 20 * MILLISECOND))
        nodes = rng.choices(names, weights, k=min(rng.randint(1, max_burst), settings.calls - len(calls)))
        if rng.random() < _ONE_NODE_SHARE:
            nodes = nodes[:1] * len(nodes)
        calls += [(min(start + rng.randint(0, spread), settings.duration - 1), node) for node in nodes]
    return tuple(CallStep(time, node, number) for number, (time, node) in enumerate(sorted(calls)))
