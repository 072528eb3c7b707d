"""Select the files of a history from the user's files, folders and archives.

A folder usually has other files too. `split_history_files` decides which to read:

    the folder has                             the history is
    history.edn, history.txt, jepsen.log       history.edn, since the others repeat it
    history.jsonl, run.json, n1.log            history.jsonl, as `dscheck record` wrote it
    client0.log, client1.log, client0.debug    both .log files, if one of them has a known format

`report_skipped_files` lists the rest in the report. If one of them may be another part of the history, it
makes "holds" undecided.

A run is the folder of one test run by Jepsen, `dscheck record` or `dscheck simulate`. A file has a known
format if some reader recognises it with a score above `_MAX_ACCIDENTAL_SCORE`.
"""

import json
import os
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from itertools import islice, pairwise
from pathlib import Path
from typing import Final

from dscheck.common.account import Omission
from dscheck.common.stored import RUN
from dscheck.histories.accounting import count_omission
from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.archives import ZIP_MAGIC, extract, has_archive_magic, is_workbook
from dscheck.histories.normalize.raw_input import read_decompressed

Scorer = Callable[[Path], int]
"""Returns the highest score, from 0 to 100, with which any format recognises a file."""

_COMPLETE_HISTORY_FILES: Final = ("history.edn", "history.jsonl")
"""If a folder has one of these, its other files are ignored."""
_TABLE_SUFFIXES: Final = (".csv", ".tsv")
_RUN_FILE: Final = "run.json"
"""The metadata that `dscheck record` writes next to each history."""
_SIMULATION_FILES: Final = ("history.jsonl", "messages.jsonl", "n0.log")
"""With `plan.json`, these identify a folder of `dscheck simulate`."""
_MAX_ACCIDENTAL_SCORE: Final = 20
"""A file that is not a history can score up to this."""
_MAX_LISTED_FILES: Final = 3
_JEPSEN_TEXT_FILE: Final = "history.txt"
"""The complete history in an old Jepsen folder, whose `jepsen.log` repeats it."""
_FILES_OF_RUNS: Final = ("history.edn", _JEPSEN_TEXT_FILE, "operations.json", "watch.json")
"""The history files of Jepsen and etcd. The logs, results and plots beside them are skipped on purpose."""
_BY_KEY_FOLDER: Final = "independent"
"""The folder in which Jepsen repeats the operations of its history, key by key."""
_COMPRESSION_SUFFIXES: Final = (".gz", ".xz", ".bz2", ".zst")
_MAGIC_BYTES: Final = 512


@contextmanager
def extract_archives(paths: Sequence[Path]) -> Iterator[list[Path]]:
    """Yield the paths, with each archive replaced by a temporary folder. Errors name the archive."""
    originals: dict[str, str] = {}
    with ExitStack() as stack:
        expanded = []
        for path in paths:
            head = _read_magic(path) if path.is_file() else b""
            if not has_archive_magic(head) or is_workbook(path):  # an Excel workbook is a zip file too
                expanded.append(path)
                continue
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="dscheck-"))) / path.name
            originals[str(folder)] = str(path)
            extract(path, folder, is_zip=head.startswith(ZIP_MAGIC))
            expanded.append(folder)
        try:
            yield expanded
        except HistoryError as error:
            for copy, original in originals.items():
                error.file = error.file and error.file.replace(copy, original)
                error.problem = error.problem.replace(copy, original)
            raise


def _read_magic(path: Path) -> bytes:
    with closing(read_decompressed(path, _MAGIC_BYTES)) as chunks:
        return next(chunks, b"")


def _strip_compression(path: Path) -> Path:
    return path.with_suffix("") if path.suffix in _COMPRESSION_SUFFIXES else path


def list_files(sources: Iterable[str | os.PathLike[str]]) -> list[Path]:
    """List the files, expanding folders recursively in name order and skipping their hidden files."""
    files: list[Path] = []
    for path in map(Path, sources):
        if not path.is_dir():
            files.append(path)
            continue
        below = sorted(inner for inner in path.rglob("*") if inner.is_file())
        below = [
            inner
            for inner in below
            if not any(part.startswith(".") for part in inner.relative_to(path).parts)
        ]
        if not below:
            raise HistoryError("the folder has no files", file=path)
        files += below
    if not files:
        raise HistoryError("there is no file to read")
    if duplicates := [path for path, following in pairwise(sorted(files)) if path == following]:
        raise HistoryError("the file is listed twice", file=duplicates[0], fix="list it once")
    return files


def _check_run_version(file: Path) -> None:
    """Refuse a run folder of a newer format. A damaged or foreign `run.json` does not affect the history."""
    with suppress(OSError, ValueError, RecursionError, KeyError, TypeError):
        if str(schema := json.loads(file.read_bytes())["schema"]).startswith(f"dscheck.{RUN.name}/"):
            RUN.check(schema, file)


def split_history_files(paths: Sequence[Path], score: Scorer) -> tuple[Sequence[Path], Sequence[Path]]:
    """Split a folder's files into those of the history, and the others that the report should mention.

    The other files of a `dscheck record` or `dscheck simulate` run are in neither list.
    """
    if simulated := _find_simulated_history(paths):
        return [simulated], []  # a node's own files may look like histories
    copies = _find_copies_by_key(paths)
    used, others = _split_run([path for path in paths if path not in copies], score)
    return used, [*others, *sorted(copies)]


def _find_simulated_history(paths: Sequence[Path]) -> Path | None:
    for folder in (path.parent for path in paths if path.name == "plan.json"):
        is_simulation = all(folder / name in paths for name in _SIMULATION_FILES)
        if is_simulation and all(folder in path.parents for path in paths):
            return folder / "history.jsonl"
    return None


def _find_copies_by_key(paths: Sequence[Path]) -> set[Path]:
    names = ("history.edn", _JEPSEN_TEXT_FILE)
    folders = {path.parent / _BY_KEY_FOLDER for path in paths if _strip_compression(path).name in names}
    return {path for path in paths if not folders.isdisjoint(path.parents)}


def _split_run(paths: Sequence[Path], score: Scorer) -> tuple[Sequence[Path], Sequence[Path]]:
    """Select the file that is known to hold a whole history, or else select by suffix.

    Returns the selected files and the others. Raises HistoryError if the files belong to several runs.
    """
    # the folders of `dscheck record`, and those of Jepsen
    runs = [path.parent for path in paths if path.name == _RUN_FILE]
    jepsen_runs = sorted({path.parent for path in paths if _strip_compression(path).name == "history.edn"})
    for folders in (runs, jepsen_runs):
        if len(folders) > 1:
            raise HistoryError(f"{folders[0]} and {folders[1]} are separate runs", fix="check one at a time")
    for run in runs:
        _check_run_version(run / _RUN_FILE)
    plain = {path: _strip_compression(path) for path in paths}
    complete = [path for path in paths if plain[path].name in _COMPLETE_HISTORY_FILES]
    if not complete:  # any file may be called history.txt, so its content must be recognised too
        texts = (path for path in paths if plain[path].name == _JEPSEN_TEXT_FILE)
        complete = [path for path in texts if score(path) > _MAX_ACCIDENTAL_SCORE]
    if not complete:
        return _split_by_suffix(paths, score)
    # If a file is there both plain and compressed, as history.edn and history.edn.gz, keep the plain one.
    complete = [path for path in complete if plain[path] == path or plain[path] not in complete]
    # The other files of `dscheck record` are known to have no operations, so the report omits them.
    return complete, [] if runs else [path for path in paths if path not in complete]


def _split_by_suffix(paths: Sequence[Path], score: Scorer) -> tuple[Sequence[Path], Sequence[Path]]:
    """If any file with a suffix has a known format, select all with that suffix, even damaged ones.

    A damaged part of the history thus causes an error, and is not skipped. If no file has a known format, all
    are selected.
    """
    suffix_of = {path: _strip_compression(path).suffix for path in paths}
    known: set[str] = set()
    for path in paths:
        if suffix_of[path] not in known and score(path) > _MAX_ACCIDENTAL_SCORE:
            known.add(suffix_of[path])
    if not known:
        return paths, []
    used = [path for path in paths if suffix_of[path] in known]
    return used, [path for path in paths if suffix_of[path] not in known]


def report_skipped_files(others: Sequence[Path], first_read: Path, score: Scorer) -> Iterator[Omission]:
    """Yield two omissions for the files of a folder that were not read.

    A file is similar if it has a known format, and the suffix of a table or of `first_read`, the first file
    of the history. It may then be another part of the history, and so may hide a violation. The first
    omission counts the files that are not similar, and the second those that are.

    Beside the history of a Jepsen or etcd run, the first omission is `ignored`: left out on purpose, so that
    even `--strict` accepts it.
    """
    copies = _find_copies_by_key([first_read, *others])
    similar = [
        path
        for path in others
        if _strip_compression(path).suffix in (_strip_compression(first_read).suffix, *_TABLE_SUFFIXES)
        and path.name not in (_JEPSEN_TEXT_FILE, "results.edn")  # they repeat operations
        and path not in copies
        and score(path) > _MAX_ACCIDENTAL_SCORE
    ]
    rest = [path for path in others if path not in similar]
    is_run = _strip_compression(first_read).name in _FILES_OF_RUNS
    for paths, may_hide in ((rest, False), (similar, True)):
        shown = (os.path.relpath(path, first_read.parent) if path in copies else path.name for path in paths)
        listed = list(islice(shown, _MAX_LISTED_FILES))
        names = ", ".join([*listed, "..."] if len(paths) > len(listed) else listed)
        remedy, ignored = "list the history's files explicitly", is_run and not may_hide
        reason = f"in the folder: {names}"
        yield count_omission(
            len(paths),
            "file",
            reason,
            remedy=remedy,
            may_hide=may_hide,
            ignored=ignored,
            name="similar-files" if may_hide else "other-files",
        )
