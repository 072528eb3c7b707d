"""The cache of results in a sweep folder (`sweep --into`).

Each search has one file in the folder, the JSON of `dscheck explore`, whose name has a hash of its arguments,
the model's source and the version of dscheck. A stored result is reused if it is decided, and if all files
and variables that its search read, its `inputs`, are unchanged. The results of other versions are kept.
"""

import json
from pathlib import Path
from typing import Any, Final

from dscheck.common.files import atomic_write
from dscheck.common.notices import NOTICE_SHAPE
from dscheck.common.stored import RESULT
from dscheck.common.verdict import Verdict
from dscheck.sweep import dependencies
from dscheck.sweep.runner import ClusterRunner, Job, KilledError, LocalRunner, NoResultError

_DOUBT: Final = {"reason": str, "remedy": str}
_SHAPE: Final = {
    "verdict": {verdict.value for verdict in Verdict},
    "sentence": str,
    "notices?": [NOTICE_SHAPE],
    "cost": {"seconds": float},
    "account?": {"assumptions": [str], "untested": [_DOUBT], "left_out": [{"what": str, **_DOUBT}]},
    "inputs?": dependencies.SHAPE,
}
"""The part of a stored result that a sweep uses, against which the file is validated."""


def load_or_run(
    job: Job, runner: LocalRunner | ClusterRunner, file: Path | None
) -> tuple[dict[str, Any], bool]:
    """Return the result of a search as JSON data, and whether it was reused from `file`."""
    try:
        if file and file.exists():
            stored = RESULT.read(file, _SHAPE, "remove it to repeat that search")
            if _is_current(stored, job):
                return stored, True
        result = runner.run(job)
    except NoResultError as error:
        verdict = Verdict.UNDECIDED if isinstance(error, KilledError) else Verdict.INVALID
        return {"verdict": verdict.value, "sentence": str(error)}, False
    if file and result["stop"] != "interrupted":  # for example by a shutdown of its machine
        with atomic_write(file) as temporary:
            temporary.write_text(json.dumps(result, indent=1) + "\n", "utf-8")
    return result, False


def _is_current(stored: dict[str, Any], job: Job) -> bool:
    if Verdict(stored["verdict"]) in (Verdict.UNDECIDED, Verdict.INVALID):
        return False
    if "inputs" not in stored:
        return False
    return dependencies.are_unchanged(stored["inputs"], job.sources.file.parent)
