"""Concatenate the tables of several files, such as one per client, into one table.

    ann.csv                 bob.csv
    op,value,start,end      op,value,start,end
    put,1,10,20             get,1,30,40

become one table with two rows. Neither file has a column for the process, so a column "file name" is added
for it, with the cells "ann" and "bob".

All files must use the same header for each of the `_ESSENTIAL_ROLES`.
"""

from array import array
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.report import Report
from dscheck.histories.sources.column import MISSING, Column
from dscheck.histories.sources.locations import get_line_offset
from dscheck.histories.sources.nested import flatten_columns
from dscheck.histories.sources.rows import Rows

_FILE_COLUMN: Final = "file name"
_TIME_ROLES: Final = {"time", "invoked", "returned"}
_ESSENTIAL_ROLES: Final = ("process", "function", "key", "transaction", "micro", "time", "invoked")
_LIST_FILES: Final = "list only the files of one history"


def concatenate(parts: Sequence[Rows], user_roles: Mapping[str, str]) -> tuple[Rows, dict[str, str]]:
    """Return one table, and `user_roles` with the added process column, if any.

    Each line number of the table gets an offset that identifies its file. Raises HistoryError if the files do
    not fit together.
    """
    report = _merge_reports([part.report for part in parts])
    truncated_rows = sum(part.truncated_rows for part in parts)
    # Files without rows are dropped. If all are empty, the first is kept for its headers.
    offsets = [get_line_offset(index) for index, part in enumerate(parts) if len(part.lines)] or [0]
    parts = [_flatten(part, user_roles) for part in parts if len(part.lines)] or parts[:1]
    roles = [_assign_headers(part, user_roles) for part in parts]
    _check_same_roles(parts, roles)
    has_times = bool(_TIME_ROLES & roles[0].keys())
    if has_times:
        report.guesses.append(Guess("clock", "the same in all files"))
    tables = [dict(zip(part.headers, part.columns, strict=True)) for part in parts]
    names = _name_files([part.report.path for part in parts])
    user_roles = dict(user_roles)
    if "process" not in roles[0]:
        user_roles["process"] = _FILE_COLUMN
        for table, part, name in zip(tables, parts, names, strict=True):
            table[_FILE_COLUMN] = Column.repeat(name, len(part.lines))
    # If each process is in one file, that file gives the order of its rows. If a process is in several, only
    # times can order them.
    shared_processes = _list_shared(tables, user_roles.get("process") or roles[0]["process"])
    if not shared_processes:
        for role in roles[0].keys() & {"call", "transaction"}:
            _qualify_shared_ids(tables, roles[0][role], names)
    elif not has_times:
        problem = "a process occurs in several files without times, so the order of its rows is unknown"
        raise HistoryError(problem, fix="if each file is a process, use {columns=process=}")
    headers = list(dict.fromkeys(chain.from_iterable(tables)))
    columns = [
        Column.concatenate(
            table.get(name) or Column.repeat(MISSING, len(part.lines))
            for table, part in zip(tables, parts, strict=True)
        )
        for name in headers
    ]
    lines = array("q")
    for offset, part in zip(offsets, parts, strict=True):
        lines.frombytes((offset + np.asarray(part.lines, np.int64)).tobytes())
    return Rows(headers, columns, lines, report, truncated_rows, parts[0].is_from_porcupine), user_roles


def _merge_reports(reports: Sequence[Report]) -> Report:
    merged = Report(reports[0].path)
    for report in reports:
        merged.guesses += report.guesses
        merged.left_out += report.left_out
        merged.documents += report.documents or [{}]
        merged.dropped += report.dropped
    # Each rests on the lack of something, such as outputs, so it applies only if all files lack that.
    merged.alternatives = [
        one for one in reports[0].alternatives if all(one in report.alternatives for report in reports)
    ]
    return merged


def _flatten(part: Rows, user_roles: Mapping[str, str]) -> Rows:
    flattened = list(flatten_columns(part.headers, part.columns, user_roles.values()))
    headers = [header.strip() for header, _ in flattened]
    if repeated := [header for header, count in Counter(headers).items() if count > 1 and header]:
        fix = "read the files with a mapping, in which all but the last are called NAME#POSITION"
        raise HistoryError(f"two columns are called {repeated[0]!r}", file=part.report.path, fix=fix)
    return replace(part, headers=headers, columns=[column for _, column in flattened])


def _assign_headers(part: Rows, user_roles: Mapping[str, str]) -> dict[str, str]:
    # A name that this file lacks is dropped.
    present = {role: name for role, name in user_roles.items() if not name or name in part.headers}
    return {role: part.headers[index] for role, index in assign_roles(part.headers, present).columns.items()}


def _check_same_roles(parts: Sequence[Rows], roles: Sequence[Mapping[str, str]]) -> None:
    for part, own in zip(parts, roles, strict=True):
        for role in _ESSENTIAL_ROLES:
            if own.get(role) != roles[0].get(role):
                here, there = (repr(found[role]) if role in found else "missing" for found in (own, roles[0]))
                problem = f"the {role} column is {here} here, but {there} in {parts[0].report.path.name}"
                raise HistoryError(
                    problem, file=part.report.path, fix=f"use the same columns, or {_LIST_FILES}"
                )


def _name_files(paths: Sequence[Path]) -> list[str]:
    """Return distinct names: without suffixes if possible, and with folders if necessary.

    The first attempt removes all suffixes, and the second only the last: `run.1.csv` gives `run`, and then
    `run.1`. Two files such as `ann.csv` and `ann.json` are refused, since their operations may count twice.
    """
    for shorten in (lambda path: path.name.partition(".")[0], lambda path: path.stem):
        if len(set(names := list(map(shorten, paths)))) == len(paths):
            return names
    if len(copies := {path.with_suffix("") for path in paths}) < len(paths):
        twice = next(stem for stem in copies if sum(path.with_suffix("") == stem for path in paths) > 1)
        raise HistoryError(f"{twice.name} exists in several formats, which may be copies", fix=_LIST_FILES)
    names = [f"{path.parent.name}/{path.stem}" for path in paths]
    return names if len(set(names)) == len(paths) else list(map(str, paths))


def _list_shared(tables: Sequence[Mapping[str, Column]], header: str) -> set[str]:
    columns = [table[header] for table in tables if header in table]
    counts = Counter(cell for column in columns for cell in set(map(str, column.distinct)))
    return {cell for cell, count in counts.items() if count > 1} - {"", "None", str(MISSING)}


def _qualify_shared_ids(tables: Sequence[dict[str, Column]], header: str, names: Sequence[str]) -> None:
    """Prefix an id with its file's name if several files have it: 7 becomes "ann/7" and "bob/7".

    The files have no process in common, so each client has numbered its own calls or transactions.
    """
    shared = _list_shared(tables, header)
    for table, name in zip(tables, names, strict=True):
        if shared and header in table:
            table[header] = table[header].recode(partial(_qualify_id, name, shared))


def _qualify_id(file: str, shared: set[str], cell: Any) -> Any:
    return f"{file}/{cell}" if str(cell) in shared else cell
