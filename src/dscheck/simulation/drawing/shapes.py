"""Draws the shape of a run: its length, its number of calls, and how they spread over keys and functions.

Some bugs need many calls, as when a log segment must fill up. Others need a quiet system, in which no later
write repairs the damage. So most runs have roughly the usual number of calls, and a few have many more:

>>> usual = Settings(drawn=("duration", "rate", "keys"))
>>> [draw_shape(usual, seed).calls for seed in (0, 1, 2, 7, 23, 71)]
[100, 51, 139, 422, 1295, 3164]

The seed's `Style` has its own factors for the length and the calls, and its own choices for the number of
keys. The factors in this file are empirical.
"""

from dataclasses import replace
from random import Random
from typing import Final

from dscheck.harness.plan import SECOND
from dscheck.simulation.drawing.styles import choose_style
from dscheck.simulation.events import draw_log_uniform
from dscheck.simulation.settings import Settings

_GROWTH_PERIODS: Final = (8, 24, 72)
"""One seed in 8 has three times the calls, one in 24 has nine times, and one in 72 has 27 times."""
_MAX_CALLS: Final = 4_000
"""The limit on a drawn number of calls. The user's options may set a higher number."""


def draw_shape(settings: Settings, seed: int) -> Settings:
    """Return the settings of one run. Seed 0 keeps the given values."""
    drawn = settings.drawn
    if seed == 0:
        return settings
    rng, style = Random(f"{seed} shape"), choose_style(settings, seed)
    growth = 3 ** sum((seed + 1) % period == 0 for period in _GROWTH_PERIODS)
    if "keys" in drawn:
        settings = replace(
            settings,
            keys=rng.choice(style.keys),
            # A large run is meant to collect much data under one key.
            key_lifetime=rng.choice((0.25, 0.25, 1) if growth == 1 else (4, 16)),
            read_weight=rng.choice((0.3, 1, 1, 1, 2)),
        )
    factor = style.calls * draw_log_uniform(0.3, 2, rng) if growth == 1 else growth * rng.uniform(1, 1.5)
    calls = min(max(settings.calls, _MAX_CALLS), settings.calls * factor)
    duration, rate = settings.duration, settings.rate
    if "duration" in drawn and "rate" in drawn:
        duration = int(duration * style.length * rng.choice((1, 1.5)))
        rate = calls * SECOND / duration
    elif "duration" in drawn:
        duration = int(duration * calls / settings.calls)
    elif "rate" in drawn:
        rate *= calls / settings.calls
    # A correct program may work off its calls so slowly that the usual number takes a whole usual run,
    # including the pause. Three times the calls then take three times as long. So `backlog` extends the pause
    # until the whole run has grown in proportion to its calls.
    relative_calls = (duration / settings.duration) * (rate / settings.rate)
    needed_time = int(relative_calls * (settings.duration + settings.settle))
    backlog = max(0, needed_time - duration - settings.settle)
    return replace(settings, duration=duration, rate=rate, backlog=backlog)
