"""Checkpoints, from which another process can resume a search, and disk storage for large state sets.

A checkpoint is a folder:

    search.json   the manifest: the model, its parameters, and the options that determine the result
    journal       written by the engine: the states, and its requests to run the model's methods
    lock          held by the process that searches
    restarted/    a manifest and a journal that take the place of the two above; see below

The journal holds numbers, not Python values. So a process that resumes must run the same methods in the same
order, which gives each value its former number. If a method then behaves differently, the model has changed,
and the checkpoint is refused.

The journal of another release may fail to replay although the model is the same. So may one from another
version of Python, whose bytecode decides which loops are filtered, and one with another setting of `compile`
or `coverage`, which decide how values are numbered. The search then starts again in `restarted`, and the
files are kept. After a further upgrade, `restarted` can have such a subfolder too.
"""

import json
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NoReturn

from dscheck._engine import ModelChanged
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import Precision
from dscheck.common.checkpoints import CheckpointError as CheckpointError
from dscheck.common.checkpoints import OutdatedCheckpointError as OutdatedCheckpointError
from dscheck.common.checkpoints import acquire_lock, read_checkpoint_file, wrap_write_errors
from dscheck.common.errors import DscheckError
from dscheck.common.files import atomic_write
from dscheck.common.interpreter import is_bytecode_known
from dscheck.common.migration import migrate_manifest
from dscheck.common.option_names import format_option
from dscheck.common.stored import CHECKPOINT, JOURNAL
from dscheck.common.text import escape_unprintable
from dscheck.common.version import version

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.request import Request

SCHEMA: Final = CHECKPOINT.schema
_RESTARTED: Final = "restarted"
_MANIFEST_SHAPE: Final = {
    "search": dict,
    "bytecode?": str,
    "compiles?": bool,
    "unsplit?": ([str], None),
    "precision?": {
        f"{name}?": bool if isinstance(default, bool) else [str]
        for name, default in Precision()._asdict().items()
    },
    "exchanges?": {"classes": [[str]], "refused": [str]},
}
""""exchanges" has the symmetry classes."""


class CheckpointReopened(CheckpointError):  # noqa: N818 - it never reaches the user
    """The checkpoint has prepared another attempt, so the caller must start the search again."""


def _name_bytecode() -> str:
    return f"{sys.version_info.major}.{sys.version_info.minor}" if is_bytecode_known() else "unknown"


class Checkpoint:
    def __init__(self, folder: Path, interval: float, model: Model, request: Request) -> None:
        """Create the checkpoint, or read it. An existing one is not changed before the engine accepts it.

        `interval` is the number of seconds between two syncs of the journal to the disk.
        """
        self.folder, self._interval, self._request = folder, interval, request
        self._model = model
        while (folder / _RESTARTED / "search.json").exists():
            folder /= _RESTARTED
        self._open(folder)

    def _open(self, folder: Path, **fields: Any) -> None:
        """Read the manifest in this folder. If there is none, create one that also has the `fields`."""
        self._file, self._journal = folder / "search.json", folder / "journal"
        if self._journal.exists() and not self._file.exists():
            raise CheckpointError(
                f"{self._journal} is not from a checkpoint and would be overwritten: choose another folder"
            )
        search = _describe_search(self._model, self._request)
        stored = read_checkpoint_file(self._file, CHECKPOINT, _MANIFEST_SHAPE)
        self._manifest = stored or {
            "search": {"dscheck": version(), **search},
            "bytecode": _name_bytecode(),
            "compiles": self._request.compile != "off",
            "unsplit": None if self._request.coverage else [],
            **fields,
        }
        may_replay = migrate_manifest(self._manifest, type(self._model), search["params"])
        for name, value in search.items():
            if (before := self._manifest["search"].get(name)) != value:
                raise self._report_other_search(f"{name} {before} instead of {value}")
        if stored is None:
            self._save()
        if not may_replay:
            self._start_again()

    @property
    def _is_foreign(self) -> bool:
        """Whether the journal may number the values of the same model in another way than this search."""
        return (
            self._manifest["search"].get("dscheck") != version()
            or self._manifest.get("bytecode") != _name_bytecode()
            or self._manifest.get("compiles") != (self._request.compile != "off")
            or (self._request.coverage and self.unsplit is not None)
        )

    def _start_again(self, **fields: Any) -> None:
        """Continue with an empty journal, and with these fields in the manifest. A foreign one is kept."""
        if not self._is_foreign:
            self._journal.unlink(missing_ok=True)
            self._manifest |= fields
            self._save()
            return
        folder = self._file.parent / _RESTARTED
        with wrap_write_errors(folder):
            folder.mkdir(exist_ok=True)
        self._open(folder, **{"precision": self.precision.to_json(), **fields})
        _log_note(
            f"the search in {self.folder} starts again, because another release, version of Python or "
            f"setting of {format_option('compile')} or {format_option('coverage')} saved it, and its states "
            f"cannot be used. Its files are kept, and progress is saved in {folder}"
        )

    def _report_other_search(self, difference: str) -> CheckpointError:
        return CheckpointError(
            f"{self.folder} belongs to another search, with {difference}: "
            "choose another folder, or remove this one"
        )

    def _save(self) -> None:
        """The manifest includes the journal's version, since the engine must not open a newer one."""
        self._manifest |= {"schema": SCHEMA, "journal": JOURNAL.schema}
        with wrap_write_errors(self.folder), atomic_write(self._file) as temp:
            temp.write_text(json.dumps(self._manifest, indent=2), "utf-8")

    def upgrade(self) -> None:
        """Give the manifest the current version. Call it once the engine has accepted the journal."""
        if self._manifest.get("schema") != SCHEMA:
            with suppress(CheckpointError):  # harmless: the former version can be resumed too
                self._save()

    @property
    def symmetry_classes(self) -> dict[str, Any] | None:
        """The saved form of the symmetry classes that the previous process used last."""
        return self._manifest.get("exchanges")

    def restart(self, symmetry_classes: dict[str, Any]) -> None:
        """Start again with other symmetry classes. The caller goes on with the same split of the values."""
        unsplit = None if self._request.coverage else self._manifest.get("unsplit")
        self._start_again(exchanges=symmetry_classes, unsplit=unsplit)

    @property
    def precision(self) -> Precision:
        return Precision.from_json(self._manifest.get("precision", {}))

    def restart_with(self, precision: Precision) -> None:
        """Start again, because the states lack something that the model depends on."""
        self._start_again(precision=precision.to_json())

    @property
    def unsplit(self) -> frozenset[str] | None:
        """As for `System`."""
        labels = self._manifest.get("unsplit")
        return None if labels is None else frozenset(labels)

    def restart_unsplit(self, labels: frozenset[str]) -> None:
        self._start_again(unsplit=sorted(labels))

    def wrap_progress(
        self, progress: Callable[[dict[str, Any]], None] | None
    ) -> Callable[[dict[str, Any]], None]:
        """Wrap a progress callback for the engine, so that a failed write is logged at once."""

        def report(event: dict[str, Any]) -> None:
            if "journal_error" in event:
                _log_note(
                    f"cannot write the checkpoint in {self.folder}: {event['journal_error']}. The search "
                    "continues, but its progress is no longer saved; to save it, stop the search, free some "
                    "space and resume"
                )
            elif progress is not None:
                progress(event)

        return report

    def handle_failed_replay(self, change: str) -> NoReturn:
        """Prepare another attempt, or refuse the checkpoint. `change` says what differs from the journal."""
        if self._is_foreign:
            self._start_again()
            raise CheckpointReopened from None
        raise OutdatedCheckpointError(
            f"{type(self._model).__name__} has changed since this search began: {change}; "
            "start a new search in another folder"
        ) from None

    @property
    def engine_options(self) -> dict[str, Any]:
        return {"journal": self._journal, "sync_seconds": self._interval}


@contextmanager
def storage_options(
    checkpoint: Checkpoint | None, disk: str | None, system: System
) -> Iterator[dict[str, Any]]:
    """Yield the engine's disk and journal arguments, and turn its storage errors into CheckpointError.

    `disk` is the folder for states that are stored on disk, if any. After CheckpointReopened, the caller
    must search again.
    """
    try:
        if disk is not None:
            Path(disk).mkdir(parents=True, exist_ok=True)
        yield {"disk": disk, **(checkpoint.engine_options if checkpoint else {})}
        if checkpoint is not None:
            checkpoint.upgrade()
    except ModelChanged as error:
        assert checkpoint is not None
        checkpoint.handle_failed_replay(_describe_change(error, system))
    except OSError as error:
        folders = [disk, checkpoint and checkpoint.folder]
        location = (
            " or ".join(str(folder) for folder in folders if folder is not None) or "the temporary folder"
        )
        raise CheckpointError(f"cannot store states in {location}: {error}") from None


def require_resumable(request: Request) -> None:
    if request.engine != "explicit" or request.walks is not None:
        raise CheckpointError(
            f"{format_option('checkpoint')} needs an exhaustive explicit search; "
            f"leave out {format_option('engine')} and {format_option('walks')}"
        )


@contextmanager
def open_checkpoint(folder: Path, interval: float, model: Model, request: Request) -> Iterator[Checkpoint]:
    """Open and lock a checkpoint. Raises CheckpointError if it is in use, or belongs to another search."""
    require_resumable(request)
    with wrap_write_errors(folder):
        folder.mkdir(parents=True, exist_ok=True)
        lock_file = folder / "lock"
        had_lock_file = lock_file.exists()
        lock = acquire_lock(lock_file)
    with lock:
        try:
            yield Checkpoint(folder, interval, model, request)
        except DscheckError:
            if not had_lock_file:  # a folder that is refused stays as it was
                with suppress(OSError):
                    lock_file.unlink()
            raise


def _describe_change(error: ModelChanged, system: System) -> str:
    tree, detail = error.args
    if tree is None or tree >= len(system.instances):
        change = "its variables, actions or properties differ"
    else:
        change = f"{system.instances[tree].label()} behaves differently"
    return f"{change} ({detail})" if detail else change


def _describe_search(model: Model, request: Request) -> dict[str, Any]:
    """Return the settings that determine the result of a search. Limits, which may change, are excluded.

    So are the release and the source text: the journal's digests detect a changed model.
    """
    return {
        "model": type(model).__name__,
        "params": {name: repr(value) for name, value in model.params.items()},
        "depth": request.depth,
        "deadlock": request.deadlock,
        "properties": None if request.properties is None else list(request.properties),
        "symmetry": request.symmetry,
        "merge_steps": "on" if request.merge_steps == "on" else None,  # with a checkpoint, "auto" is "off"
        "cluster": request.cluster,
    }


def _log_note(text: str) -> None:
    import logging  # rarely needed; without a configured handler it prints to stderr

    logging.getLogger("dscheck").warning("note: %s", escape_unprintable(text))
