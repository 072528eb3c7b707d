"""Runs a store with ten overlapping clients, and writes the history in dscheck's format."""

from __future__ import annotations

import json
from collections.abc import Iterable
from pathlib import Path
from random import Random
from typing import Any, Final, NamedTuple

from benchmarks.verify.general.runs import Call, Timing, Workload, schedule
from benchmarks.verify.scaling.stores import AbortedError, Request, Store

CLIENTS: Final = 10
TIMEOUTS: Final = ("none", "spread", "bursts")
"""In the last two, 5 % of the calls time out, and half of those take effect.

With "spread", any call may time out, and its client keeps its name. With "bursts", half of the last 50 of
every 500 calls do, the others are slow, some effects come late, and clients are renamed as in Jepsen.
"""
_PROBE_PROCESS: Final = 10**6
_PROBE_TIME: Final = 10_000
_SETTLE_TIME: Final = 20 * 10**9
"""After so many nanoseconds, a missing write is lost, and not just late."""


class Setup(NamedTuple):
    store: type[Store]
    repeats: bool
    """Whether the clients write five values, instead of each value once."""
    probes_last: bool = False
    """Whether the probe ends the run, and its last call is a final read."""
    has_stamps: bool = False


class _Run:
    def __init__(self, setup: Setup, store: Store, *, renames: bool) -> None:
        self.setup, self.store, self.renames = setup, store, renames
        self.lines: list[dict[str, Any]] = []
        self.now = 0
        """The time of the client that makes the probe and the final reads."""

    def execute_all(self, calls: Iterable[Call]) -> None:
        for call in sorted(calls, key=_get_moment):
            self._execute(call, self.store.draw(call))

    def send(self, *fields: Any) -> Any:
        self.now += _SETTLE_TIME if self.setup.probes_last else 10
        call = Call(_PROBE_PROCESS, _PROBE_PROCESS, 0, self.now, self.now + 5, self.now + 2)
        return self._execute(call, Request(*fields))

    def _execute(self, call: Call, request: Request) -> Any:
        line: dict[str, Any] = {"process": call.process if self.renames else call.client, "call": call.start}
        if request.function == "txn":
            line["txn"] = request.argument
        else:
            line |= {"f": request.function, "argument": request.argument}
        if request.key is not None:
            line["key"] = request.key
        try:
            outcome, result = "ok", None if call.effect is None else self.store.apply(request, call)
        except AbortedError:
            outcome, result = "fail", None
        line |= {"type": "info"} if call.end is None else {"type": outcome, "return": call.end}
        if line["type"] == "ok":
            _set_result(line, result)
            if self.setup.has_stamps:
                line |= {"begin_stamp": call.start * 10**6, "commit_stamp": int(_get_moment(call) * 10**6)}
        self.lines.append(line)
        return result


def _get_moment(call: Call) -> float:
    return call.effect or call.start


def _set_result(line: dict[str, Any], result: Any) -> None:
    line["txn" if "txn" in line else "result"] = result


def _pause(calls: list[Call], time: int) -> None:
    """Delay all that happens after `time`, to make room for the probe."""
    for call in calls:
        for field in ("start", "effect", "end"):
            if (getattr(call, field) or 0) > time:
                setattr(call, field, getattr(call, field) + _PROBE_TIME)


def write_runs(correct: Path, wrong: Path, setup: Setup, timeouts: str, length: int, seed: int) -> None:
    """Write two histories that differ in one result."""
    rng = Random(seed)
    timing = Timing(has_faults=True, late_share=0.2) if timeouts == "bursts" else Timing()
    calls = schedule(rng, Workload(CLIENTS, length, 0 if timeouts == "none" else 0.05, timing))
    end = 1 + int(max(call.end or _get_moment(call) for call in calls))
    probe_start = end if setup.probes_last else calls[int(0.5125 * length)].start  # between two bursts
    _pause(calls, probe_start)

    store = setup.store(rng, length, repeats=setup.repeats)
    run = _Run(setup, store, renames=timeouts == "bursts")
    run.execute_all(call for call in calls if _get_moment(call) <= probe_start)
    run.now = probe_start
    wrong_result, probed = store.probe(run.send), run.lines[-1]
    if setup.probes_last:
        probed["final"] = True
    run.execute_all(call for call in calls if _get_moment(call) > probe_start)
    run.now = max(run.now, end + _PROBE_TIME)
    for request in store.list_final_reads():
        if not setup.probes_last or request.key != probed.get("key"):
            run.send(*request)
            run.lines[-1]["final"] = True

    run.lines.sort(key=lambda line: line["call"])
    lines = [{"dscheck": 1, "hints": {"whole_final_reads": setup.probes_last}}, *run.lines]
    texts = [json.dumps(line) + "\n" for line in lines]
    correct.write_text("".join(texts), encoding="utf-8")
    _set_result(probed, wrong_result)
    texts[lines.index(probed)] = json.dumps(probed) + "\n"
    partial = wrong.with_suffix(".partial")  # so that `wrong` exists only if both are complete
    partial.write_text("".join(texts), encoding="utf-8")
    partial.rename(wrong)
