"""Saves the points that have passed, so that a later call tries only the others.

A point is an index into the run without a fault, which each call repeats. So the saved points count only
while that run and the check are the same. `describe_subject` and the digests of the programs' files decide
that.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from hashlib import sha256
from pathlib import Path
from time import monotonic
from typing import Any, Final

from dscheck.common.checkpoints import (
    OutdatedCheckpointError,
    acquire_lock,
    read_checkpoint_file,
    wrap_write_errors,
)
from dscheck.common.files import atomic_write
from dscheck.common.stored import CRASH_CHECKPOINT
from dscheck.common.version import version
from dscheck.simulation.crash.baseline import Baseline
from dscheck.simulation.crash.faults import FaultTest
from dscheck.simulation.crash.machine import FolderHost
from dscheck.simulation.machines.machine import Caveats
from dscheck.simulation.search.host_files import find_changed_file, hash_files, list_sources

_INTERVAL_SECONDS: Final = 10
_CAVEATS: Final = ("system_calls", "syncs", "outside_files", "denials", "withheld")
"""The sets of `Caveats` that the account of a crash test uses."""
_FAULT_SHAPE: Final = {
    "tried": [int],
    "states": [str],
    "seconds": float,
    "sampled_points": [int],
    "has_diverged": bool,
    "caveats": {**{name: [str] for name in _CAVEATS}, "spared_files": {"*": str}},
}
_SHAPE: Final = {"version": str, "subject": {"*": str}, "files": {"*": str}, "faults": {"*": _FAULT_SHAPE}}


class Checkpoint:
    """`subject` is the result of `describe_subject`."""

    def __init__(self, folder: Path, subject: Mapping[str, str], host: FolderHost) -> None:
        self._folder, self._file, self._subject = folder, folder / "search.json", subject
        self._host = host
        self._files: dict[str, str] = {}
        """The digests of the host's files that any run has read, in this call or an earlier one."""
        self._faults: dict[str, Any] = {}
        self._saved_at = monotonic()

    @contextmanager
    def keep(self, tests: Sequence[FaultTest]) -> Iterator[None]:
        """Add the saved points to the tests, and save them again after the block, however that ends."""
        with wrap_write_errors(self._folder):
            self._folder.mkdir(parents=True, exist_ok=True)
            lock = acquire_lock(self._folder / "lock")
        with lock:
            self._load(tests)
            try:
                yield
            finally:
                self._save(tests)

    def save_if_due(self, tests: Sequence[FaultTest]) -> None:
        if monotonic() - self._saved_at >= _INTERVAL_SECONDS:
            self._save(tests)

    def _load(self, tests: Sequence[FaultTest]) -> None:
        stored = read_checkpoint_file(self._file, CRASH_CHECKPOINT, _SHAPE)
        if stored is None or stored["version"] != version():  # another release may have other points
            return
        parts = (part for part, digest in self._subject.items() if stored["subject"].get(part) != digest)
        if changed := find_changed_file(stored["files"]) or next(parts, None):
            raise OutdatedCheckpointError(
                f"{changed} has changed since the checkpoint {self._folder} was saved; start a new test"
            )
        self._files, self._faults = stored["files"], stored["faults"]
        for test in tests:
            if test.fault in self._faults:
                _restore(test, self._faults[test.fault])

    def _save(self, tests: Sequence[FaultTest]) -> None:
        """A fault with a failure keeps its earlier points, so that the next call finds that failure again."""
        self._faults |= {test.fault: _to_json(test) for test in tests if not test.failure}
        new = (path for path in list_sources(self._host.list_read_files()) if path not in self._files)
        self._files |= hash_files(new, self._host.start_time)
        data = {
            "schema": CRASH_CHECKPOINT.schema,
            "version": version(),
            "subject": self._subject,
            "files": self._files,
            "faults": self._faults,
        }
        with wrap_write_errors(self._folder), atomic_write(self._file) as temporary:
            temporary.write_text(json.dumps(data), "utf-8")
        self._saved_at = monotonic()


def _to_json(test: FaultTest) -> dict[str, Any]:
    caveats = asdict(test.caveats)
    return {
        "tried": sorted(test.tried),
        "states": sorted(test.states),
        "seconds": float(test.seconds),
        "sampled_points": sorted(test.sampled_points),
        "has_diverged": test.has_diverged,
        "caveats": {name: sorted(caveats[name]) for name in _CAVEATS}
        | {"spared_files": caveats["spared_files"]},
    }


def _restore(test: FaultTest, data: Mapping[str, Any]) -> None:
    test.tried, test.states, test.seconds = set(data["tried"]), set(data["states"]), data["seconds"]
    test.sampled_points, test.has_diverged = set(data["sampled_points"]), data["has_diverged"]
    sets: dict[str, Any] = {name: set(data["caveats"][name]) for name in _CAVEATS}
    test.caveats = Caveats(**sets, spared_files=data["caveats"]["spared_files"])


def describe_subject(baseline: Baseline, check: str) -> dict[str, str]:
    """Return a digest of each thing on which the saved points depend, by its name in a message."""
    first, checker = baseline.first, baseline.checker
    parts = {
        "the command": first.program.command,
        "the check": check,
        "the folder": first.final.entries.original.compute_fingerprint(),
        "what the command does": (first.run.operations, first.run.points, checker.identify(first.final)),
    }
    return {name: sha256(ascii(part).encode()).hexdigest() for name, part in parts.items()}
