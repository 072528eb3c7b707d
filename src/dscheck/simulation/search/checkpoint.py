"""The checkpoint of `record --simulate`, from which a later search continues without repeating a run.

    search.json   what is tested: the options, the nodes' commands, and the digest of each file that was read
    runs/17       the summary of a run, with the points that it has covered and discovered
    lock          held by the process that searches

A summary is written when its run has ended. A run that has failed, is undecided or was cut off has none. So
it is executed again, and its verdict is never lost.

The summaries count only for the same system. Each search repeats the survey, and the checkpoint is refused if
that has other commands, calls or events, or if any file that a stored run has read has changed.
"""

import hashlib
import io
import json
import os
import pickle
import secrets
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from dscheck.common.account import Account, Doubt, Omission
from dscheck.common.checkpoints import (
    CheckpointError,
    OutdatedCheckpointError,
    acquire_lock,
    read_checkpoint_file,
    wrap_write_errors,
)
from dscheck.common.files import atomic_write
from dscheck.common.redaction import blank, mask_json
from dscheck.common.stored import Format
from dscheck.common.version import version
from dscheck.harness.plan import CallStep, FaultStep
from dscheck.recording.assertions.results import AssertionCounts, Label
from dscheck.simulation.drawing.points.aims import Aim
from dscheck.simulation.drawing.points.coverage import Coverage, Hit
from dscheck.simulation.drawing.points.discovery import Discovery, Novelty
from dscheck.simulation.drawing.points.follow_ups import Feedback
from dscheck.simulation.drawing.points.survey import Point
from dscheck.simulation.drawing.rules import Action, FaultRule, OpenPlan
from dscheck.simulation.machines.machine import Caveats
from dscheck.simulation.search.differences import Difference
from dscheck.simulation.search.features import Occurrence
from dscheck.simulation.search.host_files import find_changed_file, hash_files, list_sources
from dscheck.simulation.search.seeds import Summaries
from dscheck.simulation.search.series import Parent, Seeds
from dscheck.simulation.search.statistics import Statistics
from dscheck.simulation.search.tally import Summary
from dscheck.simulation.search.trial import Setup
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import Run

_FORMAT: Final = Format("simulation-checkpoint", "a checkpoint of a simulation")
_SHAPE: Final = {
    "schema": str,
    "id": str,
    "options": dict,
    "survey": {"*": str},
    "files": {"*": str},
}
"""The checksum of each summary includes `id`, so that a summary of another checkpoint is not accepted."""
_STORED_STATUSES: Final = ("passed", "vacuous", "too large")
_SUMMARY_CLASSES: Final = (
    *(Counter, defaultdict),
    *(Summary, Statistics, AssertionCounts, Label, Caveats, Account, Doubt, Omission, Difference),
    *(Coverage, Hit, Aim, Point, Feedback, Discovery, Novelty),
    *(Parent, Settings, OpenPlan, FaultRule, Action, CallStep, FaultStep, Occurrence),
)
_CHECKSUM_BYTES: Final = 32


@contextmanager
def open_checkpoint(folder: Path, setup: Setup) -> Iterator[Checkpoint]:
    """Lock a new or existing checkpoint. Raises CheckpointError if it is damaged, or has other options."""
    with wrap_write_errors(folder):
        folder.mkdir(parents=True, exist_ok=True)
        lock = acquire_lock(folder / "lock")
    with lock:
        try:
            yield Checkpoint(folder, setup)
        finally:
            (folder / "lock").unlink(missing_ok=True)


class Checkpoint:
    """Call `verify` before `add_to`."""

    def __init__(self, folder: Path, setup: Setup) -> None:
        self.folder, self._file, self._runs = folder, folder / "search.json", folder / "runs"
        self._start_time = time.time_ns()
        options = json.loads(mask_json(json.dumps({"dscheck": version(), **setup.describe_options()})))
        stored = read_checkpoint_file(self._file, _FORMAT, _SHAPE)
        if stored is None and self._runs.exists():
            raise CheckpointError(f"{self._runs} is not from a checkpoint: choose another folder")
        if stored and stored["options"].get("dscheck") != version():
            stored = None  # another release makes other runs; under a new id, its summaries do not count
        self._is_new = stored is None
        self._manifest = stored or {
            "schema": _FORMAT.schema,
            "id": secrets.token_hex(8),
            "options": options,
            "survey": {},
            "files": {},
        }
        if name := _find_difference(self._manifest["options"], options):
            before, now = self._manifest["options"].get(name), options.get(name)
            raise self._refuse(f"it has {name} {before!r:.200}, and not {now!r:.200}")
        if path := find_changed_file(self._manifest["files"]):
            raise self._refuse(f"{path} has changed")
        self.summaries = dict(self._read_summaries())
        """The summaries of earlier searches, by their seeds."""

    def _refuse(self, difference: str) -> OutdatedCheckpointError:
        return OutdatedCheckpointError(
            f"cannot continue the search in {self.folder}, since {difference}; start again in another folder"
        )

    def verify(self, survey: Run | None) -> None:
        """Compare this search's survey, if it has one, with the stored one. A new checkpoint stores it."""
        description = _describe_survey(survey) if survey else {}
        read = list_sources(file.path for file in survey.host_files) if survey else []
        if self._is_new:
            self._manifest["survey"] = description
        elif name := _find_difference(self._manifest["survey"], description):
            raise self._refuse(f"{name} changed")
        elif new := [path for path in read if path not in self._manifest["files"]]:
            raise self._refuse(f"the system now reads {new[0]}")
        self._add_files(read)

    def add_to(self, run: Callable[[Seeds], Summaries]) -> Callable[[Seeds], Summaries]:
        """Return a version of `run` that first yields the stored summaries, and stores the new ones."""

        def run_and_store(seeds: Seeds) -> Summaries:
            yield from self.summaries.values()
            with closing(run(seeds)) as summaries:
                for summary in summaries:
                    if summary.status in _STORED_STATUSES:
                        self._write_summary(summary)
                    yield summary

        return run_and_store

    def _add_files(self, paths: Iterable[str]) -> None:
        """Store the digests of these files, and of the modules of this process, such as the workload's."""
        files = self._manifest["files"]
        new = [path for path in dict.fromkeys([*paths, *_list_modules()]) if path not in files]
        files |= hash_files(new, self._start_time)
        if new:
            with wrap_write_errors(self.folder), atomic_write(self._file) as temporary:
                temporary.write_text(json.dumps(self._manifest, indent=1), "utf-8")

    def _write_summary(self, summary: Summary) -> None:
        """The digests come first, so that no summary is stored without them."""
        self._add_files(list_sources(summary.host_files))
        # A report gives the simulated time beside the real time, which is that of one search.
        content = blank(pickle.dumps(replace(summary, run=None, host_files=frozenset(), simulated_time=0)))
        with wrap_write_errors(self.folder):
            self._runs.mkdir(exist_ok=True)
            with atomic_write(self._runs / str(summary.seed)) as temporary:
                temporary.write_bytes(self._compute_checksum(summary.seed, content) + content)

    def _read_summaries(self) -> Iterator[tuple[int, Summary]]:
        """A damaged one, as after a power cut, is left out. Its run is then executed again."""
        names = (file.name for file in self._runs.glob("*"))
        for seed in sorted(int(name) for name in names if name.isascii() and name.isdigit()):
            try:
                data = (self._runs / str(seed)).read_bytes()
                checksum, content = data[:_CHECKSUM_BYTES], data[_CHECKSUM_BYTES:]
                if checksum == self._compute_checksum(seed, content):
                    yield seed, _SummaryReader(io.BytesIO(content)).load()
            except (OSError, pickle.UnpicklingError) as error:
                raise CheckpointError(f"cannot read {self._runs / str(seed)}: {error}; delete it") from None

    def _compute_checksum(self, seed: int, content: bytes) -> bytes:
        return hashlib.sha256(f"{self._manifest['id']} {seed} ".encode() + content).digest()


class _SummaryReader(pickle.Unpickler):
    """Creates only plain data and the parts of a summary, so that reading a checkpoint runs no other code."""

    def find_class(self, module: str, name: str) -> type:
        for known in _SUMMARY_CLASSES:
            if (known.__module__, known.__name__) == (module, name):
                return known
        raise pickle.UnpicklingError(f"{name!r:.80} is no part of a summary")


def _find_difference(stored: Mapping[str, Any], current: Mapping[str, Any]) -> str | None:
    return next((name for name in {**stored, **current} if stored.get(name) != current.get(name)), None)


def _describe_survey(run: Run) -> dict[str, str]:
    """Return a digest of each part, since an environment may have passwords. Times are left out, which a
    new file in the project's folder can shift."""
    parts: dict[str, object] = {
        f"the command or the environment of {node} has": [program.command, dict(program.environment)]
        for node, program in run.programs.items()
    }
    parts["the calls of the run without faults have"] = run.step_descriptions
    parts["the events of the run without faults have"] = sorted(
        {(one.node, one.kind) for one in run.node_events}
    )
    texts = {name: json.dumps(part, sort_keys=True) for name, part in parts.items()}
    return {name: hashlib.sha256(text.encode()).hexdigest() for name, text in texts.items()}


def _list_modules() -> Iterator[str]:
    for name, module in list(sys.modules.items()):
        file = getattr(module, "__dict__", {}).get("__file__")
        if isinstance(file, str) and name.partition(".")[0] not in sys.stdlib_module_names:
            yield os.path.abspath(file)
