"""A remark in the report of `dscheck verify FOLDER` on the level that the recorded run had requested.

Without `--consistency`, `verify` checks the strongest level. That may be more than the system promised: a run
that was recorded at read committed is seldom strictly serializable. The verdict stays, but the report adds:

    the run asked for read-committed, which holds; to check that level, use --consistency read-committed
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.common.stored import RUN
from dscheck.common.verdict import Verdict
from dscheck.consistency.levels import resolve
from dscheck.consistency.verification import Verification
from dscheck.recording.systems import SYSTEMS, load_system_class
from dscheck.simulation.recorded_check import find_consistency_name


def remark_on_run_level(result: Verification, folder: Path) -> Verification:
    """Return the result with the remark, unless the run's level is among those that decided the verdict.

    In `run.json`, `level` is the name that the user gave, and `consistency`, if present, is that level as
    `--consistency` accepts it. If the file is missing or damaged, there is no remark.
    """
    try:
        run = RUN.read(folder / "run.json", {"system": str, "level": str}, "record again")
    except DscheckError:
        return result
    name, level = _find_level(run)
    if not level or level in result.requested_levels:
        return result
    remark = f"the run asked for {run['level']}"
    if level != run["level"]:
        remark += f" ({level})"
    if checked := next((one for one in result.level_results if one.level == level), None):
        state = f"is {checked.verdict}"
        if checked.verdict is Verdict.HOLDS:
            state = "was not tested" if checked.vacuous else "holds"
        if state == "holds" and result.history.metadata.has_whole_final_reads:
            # The run ended with reads of all data. Requesting the level also compares those with the writes.
            remark += f", which holds apart from any lost write; to check both, use --consistency {name}"
        else:
            remark += f", which {state}; to check that level, use --consistency {name}"
    return replace(result, remarks=(*result.remarks, remark))


def _find_level(run: dict[str, Any]) -> tuple[str, str]:
    """Return the run's level as `--consistency` accepts it, and dscheck's own name for that level.

    They differ for a database's names: `postgres:repeatable-read` is `snapshot-isolation`. Both are empty if
    the level is unknown.
    """
    name = run.get("consistency")
    if not name:  # derive it from the system, which is stored with its version: "PostgreSQL 15.4"
        product = run["system"].partition(" ")[0].lower().replace("postgresql", "postgres")
        is_built_in = product in SYSTEMS
        name = (
            find_consistency_name(load_system_class(product), run["level"]) if is_built_in else run["level"]
        )
    if isinstance(name, str):
        with suppress(DscheckError):
            return name, resolve(name)[0]
    return "", ""
