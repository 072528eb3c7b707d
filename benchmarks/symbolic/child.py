"""Runs one job in a subprocess: `python -m benchmarks.symbolic.child '{...}'`."""

from __future__ import annotations

import json
import sys
from importlib import import_module
from time import process_time
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from dscheck import Model


def _search(model: Model, job: dict[str, Any]) -> dict[str, Any]:
    """Run a normal search, including the audit, but without symmetry reduction."""
    from benchmarks.explore.child import count_visited
    from dscheck import Verdict, explore

    options = {key: job[key] for key in ("engine", "layers", "workers", "properties") if key in job}
    if options.get("properties") == "always":
        options["properties"] = [declared.name for declared in model.declared("always")]
    started = process_time()
    result = explore(model, time=job["limit"], symmetry="off", **options)
    cpu = process_time() - started
    if result.verdict not in (Verdict.HOLDS, Verdict.UNDECIDED):
        sys.exit(f"unexpected verdict: {result.sentence()}")
    if count_visited(result) != result.states:
        sys.exit(
            f"{result.states:,} states were reported but {count_visited(result):,} visited: a reduction is on"
        )
    return {
        "states": result.states,
        "cpu": cpu,
        "nodes": result.nodes,
        "made": None,
        "python_calls": result.python_calls,
        "is_done": result.stop == "exhausted",
    }


def _saturate_in_order(model: Model, job: dict[str, Any]) -> dict[str, Any]:
    """Run saturation on fully learned rules, with the job's variable order."""
    from benchmarks.symbolic.orders import LearnedRules

    learned = LearnedRules(model)
    slots = learned.order(job["order"])
    started = process_time()
    diagrams, states, halted = learned.saturate(slots, job["limit"])
    cpu = process_time() - started
    is_done = halted is None
    nodes, made, _ = diagrams.size(states)
    return {
        "states": diagrams.count(states) if is_done else 0,
        "cpu": cpu,
        "nodes": nodes if is_done else None,
        "made": made,
        "python_calls": learned.system.python_calls,
        "is_done": is_done,
    }


def _search_with_oxidd(model: Model, job: dict[str, Any]) -> dict[str, Any]:
    """Compute the reachable states with oxidd's BDDs."""
    from benchmarks.symbolic.orders import LearnedRules
    from benchmarks.symbolic.peer import BddSearch

    learned = LearnedRules(model)
    slots = learned.order(job["order"])
    bits = BddSearch(learned.system, slots)
    is_done = bits.compute_closure(job["limit"])
    cpu = process_time() - bits.started
    return {
        "states": bits.count() if is_done else 0,
        "cpu": cpu,
        "nodes": bits.states.node_count(),
        "made": bits.made,
        "python_calls": learned.system.python_calls,
        "is_done": is_done,
    }


def main() -> None:
    """Run the job. Only the child imports dscheck (see `process.Cost.peak`)."""
    from dscheck import models

    job = json.loads(sys.argv[1])
    module_name, _, name = job["model"].partition(":")
    module = import_module(module_name) if "." in module_name else models.module(module_name)
    model = getattr(module, name)(**job["params"])
    work = {"search": _search, "order": _saturate_in_order, "oxidd": _search_with_oxidd}[job["work"]]
    print(json.dumps(work(model, job)))


if __name__ == "__main__":
    main()
