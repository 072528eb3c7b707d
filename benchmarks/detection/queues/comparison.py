"""Check a run of the simulated broker with dscheck, and with the brute-force search."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from random import Random
from typing import Final, NamedTuple

from benchmarks.detection.queues.broker import Run, Settings, simulate
from dscheck import Verdict, verify
from dscheck.histories.building import Builder
from dscheck.histories.history import OUTCOMES, History

sys.path.append(str(Path(__file__).parents[3] / "tests"))
from history_checker.brute.queues import TOO_LARGE, decide

LEVELS: Final = ("at-least-once", "at-most-once", "exactly-once", "durable-acks")


class Comparison(NamedTuple):
    seed: int
    run: Run
    level: str
    expected: str
    """The verdict of the brute-force search."""
    found: str

    @property
    def is_wrong(self) -> bool:
        """A verdict is also wrong where the search shows that the history has none."""
        is_false_alarm = self.found == "violated" and self.level not in self.run.violated
        return is_false_alarm or (
            self.expected != TOO_LARGE and self.found not in (self.expected, "undecided")
        )

    @property
    def is_decidable(self) -> bool:
        return self.expected in ("holds", "violated")

    @property
    def is_undecided(self) -> bool:
        return self.found == "undecided" and self.is_decidable


def generate(seed: int) -> Run:
    random = Random(seed)
    return simulate(Settings.draw(random), random)


def build_history(run: Run) -> History:
    builder = Builder(hints={"whole_final_reads": True} if run.settings.drain == "whole" else {})
    for call in run.calls:
        handle = builder.invoke(
            call.process, call.function, call.argument, key=call.key, at=call.invoked, final=call.is_final
        )
        builder.respond(handle, call.result, outcome=OUTCOMES.index(call.outcome), at=call.returned)
    return builder.build()


def check(history: History, level: str) -> str:
    """Return the verdict of the level alone; the hint of a whole drain makes `verify` check `durable` too."""
    result = verify(history, model="queue", consistency=[level]).level_result(level)
    is_doubtful = result.verdict is Verdict.HOLDS and (result.vacuous or result.account.doubts)
    return "undecided" if is_doubtful else str(result.verdict)


def compare(seeds: Iterable[int], levels: Sequence[str] = LEVELS) -> Iterator[Comparison]:
    for seed in seeds:
        run = generate(seed)
        history, expected = build_history(run), decide(run.calls, is_whole=run.settings.drain == "whole")
        for level in levels:
            yield Comparison(seed, run, level, expected[level], check(history, level))
