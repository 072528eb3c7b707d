"""Checkpoints, from which another process can resume a search, and disk storage for large state sets.

A checkpoint is a folder:

    search.json   the manifest: the model, its parameters, and the options that determine the result
    journal       written by the engine: the states, and its requests to run the model's methods
    lock          held by the process that searches
    restarted/    a manifest and a journal that take the place of the two above; see below

The journal holds numbers, not Python values. So a process that resumes must run the same methods in the same
order, which gives each value its former number. If a method then behaves differently, the model has changed,
and the checkpoint is refused.

A journal of an earlier *encoding*, the way in which values are numbered, may fail to replay although the
model is the same. So may one from another version of Python, whose bytecode decides which loops are filtered,
and one with another setting of `compile`, which decides when values are first numbered.
The search is then *repeated* in `restarted`, and the former files are kept. The sizes of the levels depend on
neither, so they take over the detection of a changed model:

    former journal   repeated search
    1, 3, 9          1, 3, 9, 20, ...    the sizes are confirmed, and the search goes on
    1, 3, 9          1, 4                the checkpoint is refused, and `restarted` is removed

After a further change of the encoding, `restarted` can have such a subfolder too.

Much of `Checkpoint` serves folders of earlier releases: they may name a model or property by a former name,
or be for an earlier model revision.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from inspect import iscoroutinefunction
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NoReturn

from dscheck._compat.catalogue import list_class_names
from dscheck._compat.translation import translate_names
from dscheck._engine import LevelDiffers, ModelChanged, read_level_sizes
from dscheck.checker.notation.copies import CopyMismatch
from dscheck.checker.notation.model import Model, with_revision
from dscheck.checker.notation.precision import MEMBERS, Precision
from dscheck.checker.notation.revisions import find_revision
from dscheck.common.checkpoints import CheckpointError as CheckpointError
from dscheck.common.checkpoints import OutdatedCheckpointError as OutdatedCheckpointError
from dscheck.common.checkpoints import acquire_lock, read_checkpoint_file, wrap_write_errors
from dscheck.common.errors import DscheckError, ModelError
from dscheck.common.files import atomic_write
from dscheck.common.formatting import plural
from dscheck.common.interpreter import is_bytecode_known
from dscheck.common.option_names import format_option
from dscheck.common.stored import CHECKPOINT, JOURNAL
from dscheck.common.text import escape_unprintable
from dscheck.common.version import version

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.request import Request

SCHEMA: Final = CHECKPOINT.schema
_ENCODING: Final = 4
"""The version of the way in which values are numbered. A manifest without one has version 1."""
_RESTARTED: Final = "restarted"
_MANIFEST_SHAPE: Final = {
    "search": dict,
    "revision?": (int, None),
    "encoding?": int,
    "bytecode?": str,
    "compiles?": bool,
    "merges_resets?": bool,
    "finds_stuck?": bool,
    "indexes_code?": bool,
    "chooses_members?": bool,
    "separates_late_requests?": bool,
    "unsplit?": [str],
    "expected_levels?": [int],
    "corrections?": {"*": int},
    "failed_properties?": [str],
    "precision?": {
        f"{name}?": bool if isinstance(default, bool) else [str]
        for name, default in Precision()._asdict().items()
    },
    "exchanges?": {"classes": [[str]], "refused": [str]},
}
""""exchanges" has the symmetry classes. Only a repeated search has "expected_levels": the number of stored
states in each complete level of the former journal."""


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
        self._requested_model = model
        self.model = model
        """The model, in the revision with which the search began."""
        while (folder / _RESTARTED / "search.json").exists():
            folder /= _RESTARTED
        self._open(folder)
        if self._manifest.get("failed_properties"):  # an earlier release went on without violated properties
            self._open_subfolder()

    def _open(self, folder: Path, **fields: Any) -> None:
        """Read the manifest in this folder. If there is none, create one that also has the `fields`."""
        model = self._requested_model
        self._file, self._journal = folder / "search.json", folder / "journal"
        self.has_live_copies = False
        """Whether `copy(node)` must read the node's current values, as in release 0.2.0."""
        if self._journal.exists() and not self._file.exists():
            raise CheckpointError(
                f"{self._journal} is not from a checkpoint and would be overwritten: choose another folder"
            )
        stored = read_checkpoint_file(self._file, CHECKPOINT, _MANIFEST_SHAPE)
        self._manifest = stored or {
            "search": {"dscheck": version(), **_describe_search(self.model, self._request)},
            "revision": find_revision(type(self.model)),
            "encoding": _ENCODING,
            "bytecode": _name_bytecode(),
            "compiles": self._request.compile != "off",
            "merges_resets": True,
            "finds_stuck": True,
            "indexes_code": True,
            "chooses_members": True,
            "separates_late_requests": True,
            **({} if self._request.coverage else {"unsplit": []}),
            **fields,
        }
        if "expected_levels" in self._manifest and folder == self.folder:
            del self._manifest["expected_levels"]  # the subfolder is used alone, without its former files
        self._translate_former_names(type(model))
        self.model = self._restore_revision(model)
        self.has_former_revision = self.model is not model
        for name, value in _describe_search(self.model, self._request).items():
            if (before := self._manifest["search"].get(name)) != value:
                raise self._report_other_search(f"{name} {before} instead of {value}")
        if stored is None:
            self._save()

    def _translate_former_names(self, model: type[Model]) -> None:
        search = self._manifest["search"]
        if search.get("model") in list_class_names(model):
            search["model"] = model.__name__
        if isinstance(names := search.get("properties"), list):
            names[:] = translate_names(model, names) or ()

    def _restore_revision(self, model: Model) -> Model:
        # A manifest of release 0.2.0 has no revision, but counts the corrections of each model: n of them
        # mean revision n + 1. One of 0.1.0 has neither, which means revision 1.
        counts = self._manifest.get("corrections", {}).values()
        revision = self._manifest.get("revision", 1 + max(counts, default=0))
        is_same_class = self._manifest["search"].get("model") == type(model).__name__
        # A model that is not from the catalogue has no revision. Another class is refused by the caller.
        if not is_same_class or revision is None or find_revision(type(model)) is None:
            return model
        try:
            return with_revision(model, revision)
        except ModelError as error:
            raise self._report_other_search(f"revision {revision} of the model ({error})") from None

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
        self._discard_states()
        self._manifest["exchanges"] = symmetry_classes
        self._save()

    @property
    def precision(self) -> Precision:
        return Precision.from_json(self._manifest.get("precision", {}))

    def restart_with(self, precision: Precision) -> None:
        """Start again, because the states lack something that the model depends on. The files of an earlier
        release are kept."""
        stored = precision.to_json()
        if self._manifest.get("encoding", 1) < _ENCODING:
            self._open_subfolder(precision=stored)
            return
        self._discard_states()
        self._manifest["precision"] = stored
        self._save()

    @property
    def unsplit(self) -> frozenset[str] | None:
        """As for `System`. Release 0.6.0 split nothing, and 0.7.0 made no member choices."""
        if "unsplit" not in self._manifest:
            return None
        labels = frozenset(self._manifest["unsplit"])
        return labels if "chooses_members" in self._manifest else labels | {MEMBERS}

    def restart_unsplit(self, labels: frozenset[str]) -> None:
        self._journal.unlink(missing_ok=True)  # the expected levels remain, since the states are the same
        self._manifest["unsplit"] = sorted(labels)
        self._save()

    def _discard_states(self) -> None:
        self._journal.unlink(missing_ok=True)
        self._manifest.pop("expected_levels", None)  # they depend on the symmetry classes and the monitors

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

    @property
    def has_legacy_encoding(self) -> bool:
        """Whether values must be numbered in the way of `_ENCODING` 1, to get the numbers in the journal."""
        return "encoding" not in self._manifest

    @property
    def merges_resets(self) -> bool:
        """False for a search of release 0.5.0 or earlier, which may count more states after a crash."""
        return bool(self._manifest.get("merges_resets"))

    @property
    def predates_node_copies(self) -> bool:
        """Whether the search began with release 0.2.0 or earlier, whose manifests name no revision.

        In those releases, `copy(node)` returned the node itself.
        """
        return "revision" not in self._manifest

    def resolve_copy_mismatch(self) -> None:
        """Prepare the next attempt to resume a checkpoint of release 0.2.0 whose model copies nodes.

        Call it after `storage_options` has raised CopyMismatch. In that release, a copy was the node itself,
        and not a snapshot. So the second attempt imitates that. If it fails too, the stored states may be
        wrong, and the third attempt is a new search in a subfolder.
        """
        if not self.has_live_copies:
            self.has_live_copies = True
            return
        self._open_subfolder()
        self._log_note_on_copies()

    def _log_note_on_copies(self) -> None:
        _log_note(
            f"the states in {self.folder} may be wrong: {type(self.model).__name__} uses copies of nodes, "
            "and this search began with a release in which `copy` and `deepcopy` returned the node itself. "
            f"Its files are kept, and the search starts again in {self._file.parent}"
        )

    def _open_subfolder(self, **fields: Any) -> None:
        """Start a new search beside the current files, which are kept. `fields` go into its manifest."""
        folder = self._file.parent / _RESTARTED
        with wrap_write_errors(folder):
            folder.mkdir(exist_ok=True)
        self._open(folder, **fields)

    def _close_subfolder(self) -> None:
        folder = self._file.parent
        with wrap_write_errors(folder):
            self._journal.unlink(missing_ok=True)  # first, since a journal without a manifest is refused
            self._file.unlink()
        with suppress(OSError):  # it may contain other files
            folder.rmdir()
        self._open(folder.parent)

    @property
    def _expected_levels(self) -> list[int]:
        return list(self._manifest.get("expected_levels", ()))

    def _read_level_sizes(self) -> list[int]:
        try:
            return read_level_sizes(self._journal)
        except OSError as error:
            raise CheckpointError(f"cannot read {self._journal}: {error}") from None

    def handle_failed_replay(self, change: str, *, has_copies: bool) -> NoReturn:
        """Prepare another attempt after the journal has failed to replay, or refuse the checkpoint.

        `change` says what differs from the journal, and `has_copies` whether the model copies nodes.
        """
        if self.predates_node_copies and has_copies:  # the cause may be the changed meaning of a copy
            raise CopyMismatch(change) from None
        if self._expected_levels and len(self._read_level_sizes()) < len(self._expected_levels):
            # An earlier process repeated a part of the search, perhaps with an edit that has since been
            # undone. The former files have more progress, so they decide whether the model has changed.
            self._close_subfolder()
            raise CheckpointReopened
        if self.model.layout.processes and "finds_stuck" not in self._manifest:
            # A loop now keeps the keys of its set or dict, so not even the sizes of the levels need agree.
            self._open_subfolder()
            _log_note(
                f"the search in {self.folder} starts again in {self._file.parent}, because an earlier "
                "release saved it and treated these processes differently, or the model has changed"
            )
            raise CheckpointReopened
        if ("indexes_code" not in self._manifest and _may_have_been_wrong(self.model)) or (
            "separates_late_requests" not in self._manifest and self.model.layout.remote_nodes
        ):
            self._open_subfolder()
            _log_note(
                f"the search in {self.folder} starts again in {self._file.parent}, because an earlier "
                "release saved it and treated some of its code differently, or the model has changed"
            )
            raise CheckpointReopened
        if (
            self._manifest.get("encoding", 1) < _ENCODING
            or "chooses_members" not in self._manifest  # other values and invariants may be split now
            or self._manifest.get("bytecode") != _name_bytecode()
            or self._manifest.get("compiles", False) != (self._request.compile != "off")
            or (self._request.coverage and self.unsplit is not None)
        ):
            self._begin_repeat()
            raise CheckpointReopened
        raise self._report_changed_model(change) from None

    def _begin_repeat(self) -> None:
        # The sizes are comparable only with the same symmetry classes, properties and precision.
        names = ("exchanges", "failed_properties", "precision")
        kept = {name: self._manifest[name] for name in names if name in self._manifest}
        self._open_subfolder(
            expected_levels=self._read_level_sizes(), merges_resets=self.merges_resets, **kept
        )
        _log_note(
            f"the search in {self.folder} is repeated from the start, because an earlier release, another "
            f"version of Python or another {format_option('compile')} saved it and numbered the values "
            "differently, or the model has changed. The counts of states will be compared. The former files "
            f"are kept, and progress is saved in {self._file.parent}"
        )

    def handle_different_level(self, depth: int, size: int, *, has_copies: bool) -> NoReturn:
        """Refuse the checkpoint, because the repeated search has found `size` states at this depth.

        If the meaning of a copy of a node may explain that, prepare another attempt instead.
        """
        former = read_checkpoint_file(self._file.parent.with_name("search.json"), CHECKPOINT, _MANIFEST_SHAPE)
        if has_copies and former is not None and "revision" not in former:  # as `predates_node_copies`
            del self._manifest["expected_levels"]
            self._save()
            self._log_note_on_copies()
            raise CheckpointReopened
        expected = self._expected_levels[depth]
        self._close_subfolder()
        raise self._report_changed_model(
            f"the checkpoint has {plural(expected, 'state')} at depth {depth}, but a new search has {size:,} "
            "(if the model is the same, the earlier release searched it wrongly)"
        ) from None

    def _report_changed_model(self, change: str) -> OutdatedCheckpointError:
        return OutdatedCheckpointError(
            f"{type(self.model).__name__} has changed since this search began: {change}; "
            "start a new search in another folder"
        )

    @property
    def engine_options(self) -> dict[str, Any]:
        return {
            "journal": self._journal,
            "sync_seconds": self._interval,
            "expected_levels": self._expected_levels,
        }


@contextmanager
def storage_options(
    checkpoint: Checkpoint | None, disk: str | None, system: System
) -> Iterator[dict[str, Any]]:
    """Yield the engine's disk and journal arguments, and turn its storage errors into CheckpointError.

    `disk` is the folder for states that are stored on disk, if any. After CopyMismatch or CheckpointReopened,
    the caller must search again.
    """
    try:
        if disk is not None:
            Path(disk).mkdir(parents=True, exist_ok=True)
        yield {"disk": disk, **(checkpoint.engine_options if checkpoint else {})}
        if checkpoint is not None:
            checkpoint.upgrade()
    except ModelChanged as error:
        assert checkpoint is not None
        checkpoint.handle_failed_replay(_describe_change(error, system), has_copies=_has_copies(system))
    except LevelDiffers as error:
        assert checkpoint is not None
        depth, size = error.args
        checkpoint.handle_different_level(depth, size, has_copies=_has_copies(system))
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


def _may_have_been_wrong(model: Model) -> bool:
    """Return whether the states may have been wrong in release 0.7.0 or earlier.

    Those found less of a model's code, and gave some coroutines other outcomes than asyncio does.
    """
    layout = model.layout
    if layout.processes and any(map(iscoroutinefunction, layout.code.functions)):
        return True
    has_own_objects = layout.proxy_uses.exposed_names != frozenset() or layout.precision.modules
    return bool(layout.type_substitutes.found or has_own_objects)


def _has_copies(system: System) -> bool:
    return system.has_copies or (system.spec is not None and system.spec.has_copies)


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
