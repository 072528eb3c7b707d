"""Compare `verify` on runs of the simulated broker with what happened, and with the brute-force check."""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import NamedTuple

from dscheck import verify
from dscheck.histories.history import History
from history_checker.brute import logs as brute
from history_checker.deliveries.broker import FAULTS, Broker, Shape

LEVELS = ("at-least-once", "at-most-once", "in-order", "durable-acks")


class Comparison(NamedTuple):
    seed: int
    level: str
    verdict: str
    """`holds`, `violated`, `undecided`, or `untested` if nothing in the run could violate the level."""
    expected: str | None
    """The result of the brute-force check; None for a large run."""
    is_wrong: bool

    @property
    def is_decidable(self) -> bool:
        return self.expected == brute.VIOLATED or (
            self.expected == brute.HOLDS and self.verdict != "untested"
        )


def simulate(seed: int, level: str, *, is_small: bool) -> tuple[Broker, str | None, History]:
    """Return a run and its planted fault. A quarter of the runs have none.

    Few runs would test `durable-acks` by chance, so most for that level get groups, commits and their faults.
    """
    random = Random(seed)
    fault = random.choice(list(FAULTS)) if seed % 4 else None
    shape = Shape.draw(random, is_small=is_small)
    if level == "durable-acks" and seed % 5:
        fault = fault and random.choice(["lose-commit", "forget-commits", fault])
        commits = random.choice(["next", "next", "last", "bare"])
        shape = replace(shape, joining="subscribe", commits=commits, crashes=True, records=shape.records + 2)
    broker = Broker(shape, random, fault=fault)
    return broker, fault, broker.run()


def compare(seed: int, level: str, *, is_small: bool) -> Comparison:
    broker, fault, history = simulate(seed, level, is_small=is_small)
    may_violate = fault is not None and bool(broker.struck) and level in FAULTS[fault]
    result = verify(history, model="log", consistency=[level])
    verdict = "untested" if result.level_result(level).vacuous else str(result.verdict)
    expected = brute.check(history, level) if is_small else None
    assert may_violate or expected != brute.VIOLATED, f"the brute-force check accuses seed {seed} of {level}"
    if verdict == "violated":
        is_wrong = not may_violate or expected in (brute.HOLDS, brute.OPEN)
    else:
        has_lost = level == "at-least-once" and bool(broker.undelivered)
        is_wrong = verdict == "holds" and (has_lost or expected not in (brute.HOLDS, None))
    return Comparison(seed, level, verdict, expected, is_wrong)
