"""Reads the folder that `search/folder.py` has written for a run of `simulate` or `record --simulate`."""

from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.options import OptionError
from dscheck.common.redaction import restore
from dscheck.common.stored import PLAN, StoredFileError
from dscheck.common.version import version
from dscheck.harness.plan import PLAN_FILE, Plan
from dscheck.harness.relocation import PLACE_SHAPE, Place
from dscheck.simulation.execution.topologies import TOPOLOGIES
from dscheck.simulation.execution.workloads import WorkloadFactory
from dscheck.simulation.machines.program import Program
from dscheck.simulation.search.host_files import HostFiles
from dscheck.simulation.search.starting import check_process_arguments
from dscheck.simulation.search.trial import Setup
from dscheck.simulation.settings import Settings

_FIX: Final = "correct it, or simulate again"
_SHAPE: Final = {
    "schema": str,
    "dscheck": str,
    "workload": str,
    "command": [str],
    "environment": {"*": str},
    "variables": {"*": str},
    "consistency": [str],
    "time": {"virtual", "real"},
    "settings": {"topology": set(TOPOLOGIES)},
    "plan": dict,
    "anomalies": [str],
    "digest": str,
    **PLACE_SHAPE,
}
"""The types of the fields of plan.json. A set lists the allowed values, and "*" stands for any key."""


class SavedRun(NamedTuple):
    setup: Setup
    plan: Plan
    anomalies: Sequence[str]
    """The names of what was wrong with the run; empty if it did not fail."""
    digest: str
    place: Place
    host_files: HostFiles
    release: str
    """The version of dscheck that saved it."""

    @property
    def is_of_this_release(self) -> bool:
        """Whether a replay can be compared with it. Each release may change how a plan runs."""
        return self.release == version()


def read_run(folder: Path) -> SavedRun:
    """Read a folder's plan, without running any code. Raises StoredFileError."""
    file = folder / PLAN_FILE
    if not file.is_file():
        raise StoredFileError(f"{folder} has no {PLAN_FILE}: name a folder that `dscheck simulate` saved")
    stored = restore(PLAN.read(file, _SHAPE, _FIX), file)
    try:
        settings, plan = Settings.from_json(stored["settings"]), Plan.from_json(stored["plan"])
        plan.validate(settings)
        check_process_arguments(stored["command"], stored["environment"])
        check_process_arguments([stored["workload"]], stored["variables"])
    except DscheckError as error:
        raise StoredFileError(f"{file} is damaged: {_FIX} ({error})") from None
    place = Place(folder, stored.get("place"))
    setup: Setup
    if "system" in stored:  # a run of `record --simulate`
        from dscheck.simulation.servers.setup import SERVERS_SHAPE, ServerSetup  # the systems load slowly

        PLAN.validate(stored, file, SERVERS_SHAPE, _FIX)
        try:
            setup = ServerSetup.from_json(stored, settings)
        except OptionError as error:
            raise StoredFileError(f"{file} is damaged: {_FIX} ({error})") from None
    else:
        setup = Setup(
            program=Program(tuple(stored["command"]), stored["environment"]),
            variables=stored["variables"],
            workload=WorkloadFactory(stored["workload"]),
            settings=settings,
            consistency=tuple(stored["consistency"]),
            real_time=stored["time"] == "real",
        )
    host_files = HostFiles.read(folder)
    return SavedRun(setup, plan, stored["anomalies"], stored["digest"], place, host_files, stored["dscheck"])
