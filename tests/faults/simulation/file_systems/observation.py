"""The states that real file systems leave after a power loss, and those that `dscheck crash` tries."""

import shlex
import shutil
import sys
from collections import defaultdict
from contextlib import chdir, contextmanager
from functools import lru_cache
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from dscheck import DscheckError, crash
from dscheck.simulation.crash.checks import Answer, Checker
from dscheck.simulation.machines.machine import Caveats
from faults.simulation.file_systems import calls
from faults.simulation.file_systems.programs import PREPARATION, drop_background, prepare_tree
from faults.simulation.file_systems.snapshots import describe, take_snapshot

PYTHON = (sys.executable, "-IS")


def prepare_folder(folder):
    folder.mkdir()
    with chdir(folder):
        for step in PREPARATION:
            step.run()
    return folder


@contextmanager
def prepare_real_folder(image):
    """Yield a folder in the image, whose content is durable."""
    folder = prepare_folder(image.root / "data")
    try:
        with chdir(folder):
            calls.syncfs()
        yield folder
    finally:
        shutil.rmtree(folder)


def lose_real_power(image, steps):
    """Return the snapshot that a power loss leaves after these steps."""
    with prepare_real_folder(image) as folder:
        with chdir(folder):
            for step in steps:
                step.run()
        assert take_snapshot(folder) == prepare_tree().run(steps).take_snapshot()
        image.lose_power()
        return take_snapshot(folder)


def run_crash(steps, check):
    command = [*PYTHON, calls.__file__, *map(str, drop_background(steps))]
    with TemporaryDirectory() as temporary:
        folder = prepare_folder(Path(temporary, "data"))
        try:
            return crash(command, folder=folder, check=check, faults=["power"], workers=1)
        except DscheckError as error:
            error.add_note(shlex.join(command))
            raise


@lru_cache(maxsize=100)  # for the second file system
def list_tried_states(steps):
    """Return the snapshots that dscheck would give to a check, for each number of steps that have ended.

    Starting a check for each would take ten times as long.
    """
    tried = defaultdict(list)

    def record(_checker, state):
        snapshot = {path: describe(entry.mode, entry.content) for path, entry in state.entries.items()}
        if snapshot not in tried[len(state.output)]:
            tried[len(state.output)].append(snapshot)
        return Answer(0, "", Caveats())

    with patch.object(Checker, "check", record):
        run_crash(steps, "true")
    return tried
