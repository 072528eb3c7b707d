"""`dscheck verify FOLDER`: checks a saved run at the level that it was recorded for.

For a bare history, `verify` checks the strongest level. That is often more than the system has promised: a
run that was recorded at read committed is seldom strictly serializable.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.common.stored import PLAN, RUN
from dscheck.consistency.levels import resolve, split_levels
from dscheck.consistency.request import Request
from dscheck.consistency.verification import Verification
from dscheck.consistency.verify import run
from dscheck.harness.plan import PLAN_FILE
from dscheck.histories.history import History
from dscheck.histories.reading import read
from dscheck.recording.systems import SYSTEMS, load_system_class
from dscheck.simulation.verdict.recorded_check import Claim, check_claim, find_consistency_name


def check_folder(folder: Path, request: Request, on_read: Callable[[History], None]) -> Verification:
    """Check the history in a folder as `record` or `simulate` did.

    If its description is missing or damaged, the history is checked like any other.
    """
    try:
        levels, claimed = _read_levels(folder)
    except DscheckError:
        return run([folder], request, on_read)
    request = replace(request, consistency=levels)
    if claimed is None:
        return run([folder], request, on_read)
    history = read(folder, **request.reader_options)
    on_read(history)
    promised = history.metadata.promised_level  # a level, or SYSTEM:MODE
    known = filter(_is_level, (*claimed, promised, promised.rpartition(":")[2]))
    return check_claim(history, Claim(next(known, None), "the run declares no consistency level"), request)


def _read_levels(folder: Path) -> tuple[tuple[str, ...], list[str] | None]:
    """Return the levels that the run requested, and the possible names of the one that its system claims.

    A node program of `simulate` has no system.
    """
    if (folder / "run.json").is_file():
        shape = {"system": str, "level": str, "consistency?": (str, None), "requested_levels?": [str]}
        stored = RUN.read(folder / "run.json", shape, "record again")
        return tuple(split_levels(stored.get("requested_levels", ()))), [_find_claim(stored)]
    plan = PLAN.read(folder / PLAN_FILE, {"consistency": [str]}, "simulate again")
    return tuple(split_levels(plan["consistency"])), [] if "system" in plan else None


def _find_claim(stored: dict[str, Any]) -> str:
    """In `run.json`, `level` is the system's mode, and any `consistency` the level that it claims."""
    if name := stored.get("consistency"):
        return str(name)
    # The system is stored with its version: "PostgreSQL 15.4".
    product = stored["system"].partition(" ")[0].lower().replace("postgresql", "postgres")
    if product in SYSTEMS:
        return find_consistency_name(load_system_class(product), stored["level"]) or ""
    return str(stored["level"])


def _is_level(name: str) -> bool:
    with suppress(DscheckError):
        return bool(name and resolve(name))
    return False
