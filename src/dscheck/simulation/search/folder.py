"""Writes the folder of a simulated run.

lin-kv-17/
    plan.json        the command, the settings and the steps: all that a replay needs
    history.jsonl    the clients' calls, for `dscheck verify`
    messages.jsonl   each message, with its times and its fate
    host-files.json  the programs, libraries and other files of the host that the run has read
    n0.log           a node's standard error
    n0/              the files that it left
    page.html        the report, with a sequence diagram

Secrets are masked in all of them. A replay takes those of the plan from the environment.
"""

import json
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from dscheck.common.errors import DscheckError
from dscheck.common.files import check_writable, create_folder
from dscheck.common.formatting import join_first
from dscheck.common.redaction import blank, mask, mask_json, mask_variables
from dscheck.common.stored import PLAN
from dscheck.common.text import escape_unprintable
from dscheck.harness.plan import PLAN_FILE
from dscheck.harness.relocation import describe_place, replace_paths
from dscheck.simulation.search.failed_run import describe_steps
from dscheck.simulation.search.host_files import HostFiles
from dscheck.simulation.search.result import Simulation
from dscheck.simulation.search.starting import FailedStart, StartError
from dscheck.simulation.search.trial import Setup, Trial
from dscheck.simulation.trace import Message, Run


def check_new_folder(path: Path) -> None:
    """Raise DscheckError unless the folder can be created. Call this before a long search."""
    if os.path.lexists(path):
        raise DscheckError(f"{path} already exists: name a new folder")
    try:
        first_to_create = next(folder for folder in (path, *path.parents) if folder.parent.exists())
        check_writable(first_to_create)
    except OSError as error:
        raise DscheckError(f"cannot write to {path}: {error.strerror}") from error


def save_run[Result: Simulation](result: Result, path: Path | None = None) -> Result:
    """Write the run that a result shows to a new folder, by default WORKLOAD-SEED, numbered if it exists.

    Return the result with its folder, or with a note: a full disk must not lose the finding.
    """
    if (trial := result._example) is None:
        return result
    # The search may have fallen back from virtual to real time, so the mode that it really used is saved.
    setup = replace(result._setup, real_time=bool(result.real_time_reason))
    path = path or Path(f"{setup.name}-{trial.run.plan.seed}")
    try:
        with create_folder(path, numbered=os.path.lexists(path)) as folder:
            _write_run(folder, setup, trial)
            # A node's file is missing if it could not be read after the run, or cannot be written here.
            notes = _describe_unsaved(trial.run.caveats.unread_files | _write_files(folder, trial.run))
            saved = replace(result, folder=folder, _notes=(*result._notes, *notes))
            (folder / "page.html").write_text(saved.to_html(), "utf-8")
    except (OSError, DscheckError) as error:
        return replace(result, _notes=(*result._notes, f"the run was not saved: {error}"))
    return saved


@contextmanager
def saving_failed_start(path: Path | None) -> Iterator[None]:
    """If the nodes cannot start, write their logs to a new folder, by default NAME-start, and say so."""
    try:
        yield
    except StartError as error:
        if (start := error.unsaved) is None:
            raise
        path = path or Path(f"{start.name}-start")
        try:
            with create_folder(path, numbered=os.path.lexists(path)) as folder:
                _write_output(folder, start)
                _write_files(folder, start)
            remark = f"the nodes' logs, messages and files are in {folder}"
        except (OSError, DscheckError) as problem:
            remark = f"the logs were not saved: {problem}"
        raise StartError(*error.args, remark) from None


def _write_run(folder: Path, setup: Setup, trial: Trial) -> None:
    run = trial.run
    stored = {
        **PLAN.header(),
        "workload": setup.workload.source,
        "command": setup.program.command,
        "environment": mask_variables(setup.program.environment),
        "variables": mask_variables(setup.variables),
        **setup.list_further_fields(run),
        **describe_place(folder, setup.relocation.working_folder),
        "consistency": setup.consistency,
        "time": "real" if setup.real_time else "virtual",
        "settings": run.settings.to_json(),
        "plan": {**run.plan.to_json(), "steps": describe_steps(run)},
        "anomalies": sorted(trial.check.signature),
        "digest": run.digest,
    }
    # The plan has the paths that the nodes saw, since the run may depend on them.
    aliases = {json.dumps(path)[1:-1]: json.dumps(alias)[1:-1] for path, alias in setup.aliases.items()}
    text = replace_paths(json.dumps(stored, indent=1), aliases)
    (folder / PLAN_FILE).write_text(mask_json(text) + "\n", "utf-8")
    (folder / "history.jsonl").write_bytes(mask_json(run.history))
    HostFiles.of(run, setup.aliases).write(folder)
    _write_output(folder, run)


def _write_output(folder: Path, run: Run | FailedStart) -> None:
    with (folder / "messages.jsonl").open("wb") as file:
        file.writelines(map(Message.to_json_line, run.messages))
    for node, log in run.logs.items():
        (folder / f"{node}.log").write_bytes(mask(log))


def _write_files(folder: Path, run: Run | FailedStart) -> dict[str, str]:
    """Write the nodes' files, and return the reason for each that failed."""
    reasons = {}
    for node, files in run.files.items():
        for name, data in files.items():
            path = folder / node / name
            try:
                path.parent.mkdir(parents=True, exist_ok=True)
                with path.open("xb") as file:  # two names may be one file here, as when case is ignored
                    file.write(blank(data))
            except OSError as error:
                reasons[f"{node}/{name}"] = str(error.strerror)
    return reasons


def _describe_unsaved(reasons: Mapping[str, str]) -> Iterator[str]:
    for reason in dict.fromkeys(reasons.values()):
        paths = [escape_unprintable(path) for path in reasons if reasons[path] == reason]
        yield f"could not save {join_first(paths)}: {reason}"
