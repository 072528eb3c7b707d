"""Writes and reads the `plan.json` of a recorded run, from which `record --plan` repeats it.

The file has the run's options, and the faults that it injected. In part:

    {"system": "redis", "system_options": {"nodes": 3, ...}, "workload": "cas", "load_options": {...},
     "plan": {"seed": 0, "steps": [{"time": 501694395, "fault": "kill", "nodes": ["node 1"], ...}]}}

It has neither the server's URL nor the commands of a user's faults, since they may contain passwords.
"""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.launching.access import get_access
from dscheck.common.redaction import mask_variables, restore
from dscheck.common.stored import RECORDING_PLAN, StoredFileError
from dscheck.harness.plan import PLAN_FILE, FaultStep, Plan
from dscheck.harness.relocation import PLACE_SHAPE, Place, describe_place

_FIX: Final = "correct it, or record again"
_SYSTEM_OPTIONS: Final = {
    "level": str,
    "nodes": int,
    "program": (str, None),
    "server_settings": {"*": str},
    "start_timeout": (float, None),
}
_LOAD_OPTIONS: Final = {
    **dict.fromkeys(("clients", "processes", "keys", "longest"), int),
    **dict.fromkeys(("seconds", "skew"), float),
    **dict.fromkeys(("rate", "recovery_timeout"), (float, None)),
}
_SHAPE: Final = {
    "schema": str,
    "system": str,
    "has_url": bool,
    "system_options": _SYSTEM_OPTIONS,
    "workload": str,
    "load_options": _LOAD_OPTIONS,
    "commands": [str],
    "node_names": [str],
    "plan": dict,
    "model?": str,
    "variables?": {"*": str},
    **PLACE_SHAPE,
}
SYSTEM_OPTIONS: Final = tuple(_SYSTEM_OPTIONS)
LOAD_OPTIONS: Final = tuple(_LOAD_OPTIONS)


class SavedPlan(NamedTuple):
    system: str
    """A built-in name, or `file.py:Class`."""
    has_url: bool
    """Whether the run used a user's server, whose URL must be given again."""
    system_options: Mapping[str, Any]
    """Arguments of `Run`, by name."""
    workload: str
    """A built-in name, or `file.py:Class`."""
    load_options: Mapping[str, Any]
    """Arguments of `Run` and of the workload, such as the number of clients, by name."""
    commands: list[str]
    """The names of the faults that the user has defined by shell commands. The commands are not saved."""
    node_names: list[str]
    """The names by which those commands refer to the nodes, if the user has chosen them."""
    plan: Plan
    variables: Mapping[str, str] = MappingProxyType({})
    """What the programs got with `--env`. The file has only the names of secret ones."""

    @property
    def faults(self) -> list[str]:
        return list(dict.fromkeys(step.fault for step in self.plan.steps if isinstance(step, FaultStep)))


def check_steps(plan: Plan, targets: Mapping[str, Sequence[str]]) -> None:
    """Raise DscheckError unless each step is one of a run's faults, on the nodes that `targets` has for that
    fault."""
    for index, step in enumerate(plan.steps):
        if not isinstance(step, FaultStep) or step.trigger != "healthy":
            problem = 'a recorded run takes only faults, with the trigger "healthy"'
        elif step.fault not in targets:
            problem = f"the run has no fault {step.fault!r:.80}"
        elif unknown := set(step.nodes).difference(targets[step.fault]):
            problem = f"there is no node {min(unknown)!r:.80}, only {', '.join(targets[step.fault])}"
        else:
            continue
        raise DscheckError(f"plan.steps[{index}] does not fit: {problem}; correct the plan or the options")


def write_plan(folder: Path, saved: SavedPlan, model: str | None = None) -> None:
    stored = {**RECORDING_PLAN.header(), **saved._asdict(), "plan": saved.plan.to_json()}
    stored["variables"] = mask_variables(get_access().variables)
    stored |= describe_place(folder) | ({"model": model} if model else {})
    (folder / PLAN_FILE).write_text(json.dumps(stored, indent=1) + "\n", "utf-8")


def read_plan(path: Path, system: str = "") -> SavedPlan:
    """Read the options and faults that a recorded run has saved. No code of the run is imported.

    To inject the same faults again, pass its `plan`, `tuple(faults)` and `variables` (as `env`) to `Run`.

    Args:
        path: A run's folder, or its `plan.json`.
        system: The `file.py:Class` to use instead of a saved class of the same name. By default the plan's
            files are looked for in the current checkout.

    Returns:
        A named tuple. `system` and `workload` are arguments for `resolve_system` and `load_workload_class`.
        `system_options` and `load_options` have the arguments of `Run` and of the workload, by their names.

    Raises:
        StoredFileError: If the file is missing or damaged. It is a `DscheckError`.
        DscheckError: If the plan names a secret variable that is not set.
    """
    file = path / PLAN_FILE if path.is_dir() else path
    if path.is_dir() and not file.exists():
        raise StoredFileError(
            f"{path} has no {PLAN_FILE}: a run of an earlier release saved none, so record again"
        )
    stored = restore(RECORDING_PLAN.read(file, _SHAPE, _FIX), file)
    try:
        plan = Plan.from_json(stored["plan"])
    except StoredFileError as error:
        raise StoredFileError(f"{file} is damaged: {_FIX} ({error})") from None
    options = {name: stored["system_options"][name] for name in SYSTEM_OPTIONS}
    program, settings = options["program"], options["server_settings"]
    is_replaced = ".py:" in system and system.rpartition(".py:")[2] == stored["system"].rpartition(".py:")[2]
    sources = [
        stored["system"],
        stored["workload"],
        stored.get("model", ""),
        program or "",
        *settings.values(),
    ]
    relocate = Place(file.parent, stored.get("place")).locate(sources, system if is_replaced else "").apply
    options["program"] = program and relocate(program)
    options["server_settings"] = {name: relocate(value) for name, value in settings.items()}
    model = {"model": relocate(stored["model"])} if "model" in stored else {}
    return SavedPlan(
        system=system if is_replaced else relocate(stored["system"]),
        has_url=stored["has_url"],
        system_options=options,
        workload=relocate(stored["workload"]),
        load_options={name: stored["load_options"][name] for name in LOAD_OPTIONS} | model,
        commands=stored["commands"],
        node_names=stored["node_names"],
        plan=plan,
        variables={name: relocate(value) for name, value in stored.get("variables", {}).items()},
    )
