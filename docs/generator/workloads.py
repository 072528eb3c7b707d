"""Regenerate the table of workloads in from-jepsen.md: `python docs/generator/workloads.py`."""

from __future__ import annotations

import re
from pathlib import Path

from dscheck.consistency.workloads.catalogue import JEPSEN_WORKLOADS
from dscheck.consistency.workloads.workload import Workload
from dscheck.histories.history import MICRO_KINDS

PAGE = Path(__file__).resolve().parents[1] / "histories" / "from-jepsen.md"
_HEADER = "| workload | calls | rule |\n|---|---|---|\n"


def _describe_calls(workload: Workload) -> str:
    if workload.steps:
        return "transactions of " + ", ".join(f"`{MICRO_KINDS[kind]}`" for kind in workload.steps)
    return ", ".join(f"`{signature.function}`" for signature in workload.calls)


def render() -> str:
    rows = (
        f"| `{one.name}` | {_describe_calls(one)} | {one.summary} |\n" for one in JEPSEN_WORKLOADS.values()
    )
    return _HEADER + "".join(rows)


if __name__ == "__main__":
    table = re.compile(re.escape(_HEADER) + r"(\|.*\n)*")
    PAGE.write_text(table.sub(lambda _: render(), PAGE.read_text("utf-8")), "utf-8")
