"""Print the rates of wrong and undecided verdicts on small runs, or the time for long ones."""

from __future__ import annotations

import argparse
from collections import Counter, defaultdict
from dataclasses import replace
from random import Random
from time import process_time
from typing import Final

from benchmarks.detection.queues.broker import Settings, simulate
from benchmarks.detection.queues.comparison import LEVELS, build_history, compare
from dscheck import verify

_LONG: Final = Settings(
    steps=13_300, producers=2, consumers=5, timeouts=0.01, nacks=0.05, expiries=0.01, fault_rate=0.002
)
_AMQP: Final = replace(_LONG, acks="tag", prefetch=10, crashes=0.002, keeps_names=True)
_LONG_RUNS: Final = {
    "no acks": replace(_LONG, acks="none"),
    "no acks, two values": replace(_LONG, acks="none", values="repeated"),
    "acks name elements": replace(_LONG, crashes=0.01),
    "acks name elements, two values": replace(_LONG, crashes=0.01, values="repeated"),
    "acks name elements, losses": replace(_LONG, timeouts=0, fault="loses a ready message"),
    "bare acks": replace(_LONG, acks="bare", crashes=0.01),
    "tags, prefetch": _AMQP,
    "tags, prefetch, two values": replace(_AMQP, values="repeated"),
    "tags, prefetch, losses": replace(_AMQP, drain="whole", fault="loses a nacked message", fault_rate=0.02),
}


def _print_rates(seeds: range, levels: list[str], *, lists_cases: bool) -> bool:
    counts = defaultdict[tuple[str, str], Counter[str]](Counter)
    for one in compare(seeds, levels):
        row = counts["without acks" if one.run.settings.acks == "none" else "with acks", one.level]
        row.update(runs=1, wrong=one.is_wrong, undecided=one.is_undecided)
        row["decidable"] += one.is_decidable
        row["too large to search"] += one.expected == "too large"
        if one.level == "at-least-once" and one.run.has_loss:
            row[f"with a loss: {one.found}"] += 1
        if lists_cases and (one.is_wrong or one.is_undecided):
            print(f"seed {one.seed}, {one.level}: {one.found}, not {one.expected}")
    for (queues, level), row in sorted(counts.items()):
        print(f"{queues}, {level}: {', '.join(f'{name} {number:,}' for name, number in row.items())}")
    total = sum(counts.values(), Counter[str]())
    share = total["undecided"] / total["decidable"]
    print(f"{total['wrong']:,} of {total['runs']:,} verdicts are wrong")
    print(f"{total['undecided']:,} of the {total['decidable']:,} decidable ones are undecided ({share:.1%})")
    return not total["wrong"]


def _print_speed() -> None:
    for name, settings in _LONG_RUNS.items():
        history = build_history(simulate(settings, Random(1)))
        levels = ["exactly-once"] if settings.acks == "none" else []
        seconds = []
        for _ in range(3):
            start = process_time()
            verdict = verify(history, consistency=levels).verdict
            seconds.append(process_time() - start)
        print(f"{name:32} {len(history):8,} calls  {min(seconds):5.2f} CPU s  {verdict}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.detection.queues", description=__doc__)
    parser.add_argument("--runs", type=int, default=3000, help="the number of small runs")
    parser.add_argument("--seed", type=int, default=0, help="the seed of the first")
    parser.add_argument("--level", action="append", choices=LEVELS, help="only this level; repeatable")
    parser.add_argument("--list", action="store_true", help="print each wrong or undecided case")
    parser.add_argument("--speed", action="store_true", help="time long runs instead")
    args = parser.parse_args()
    if args.speed:
        _print_speed()
        return 0
    seeds = range(args.seed, args.seed + args.runs)
    return 0 if _print_rates(seeds, args.level or list(LEVELS), lists_cases=args.list) else 1


if __name__ == "__main__":
    raise SystemExit(main())
