"""Find operations that are not the rows of a file: in a list inside a JSON document, or inside text cells."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from dscheck.common.account import Guess
from dscheck.common.formatting import plural
from dscheck.histories.accounting import name_omission
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.mapping import assign_roles
from dscheck.histories.formats.columns.nested import flatten_columns
from dscheck.histories.normalize.logfmt import parse_logfmt
from dscheck.histories.normalize.objects import parse_json_object
from dscheck.histories.normalize.report import Report
from dscheck.histories.sources.column import MISSING, Column, transpose
from dscheck.histories.sources.initial_fields import INITIAL
from dscheck.histories.sources.json_paths import find_items, iter_fields, list_record_paths
from dscheck.histories.sources.rows import Rows, is_header
from dscheck.histories.vocabulary import current_vocabulary

MAPPING_FIX: Final = "it needs a mapping, which `dscheck verify --draft-mapping FILE` starts"
_SAMPLE_ROWS: Final = 100
_TOTALS: Final = ("total", "total_count", "totalCount")
"""Fields in which the answer to a query states the number of all its results."""
_OPERATION_ROLES: Final = {"function", "key", "argument", "result", "value"}


def unwrap_rows(rows: Rows, mapping: Mapping[str, str]) -> Rows:
    """Return the rows, or, if they are one JSON document with one list of operations, those of that list.

    Raises HistoryError if the operations are wrapped in another way, which only a mapping can undo.
    """
    sample = [cells[:_SAMPLE_ROWS] for cells in rows.columns]
    columns = list(flatten_columns(rows.headers, sample, mapping.values()))
    headers = [name for name, _ in columns]
    if is_header(headers, mapping):
        return rows
    has_function = bool(_list_roles(headers, mapping) & {"function", "micro"})
    values = [dict(zip(rows.headers, cells, strict=True)) for cells in zip(*sample, strict=True)]
    paths = [path for path in list_record_paths(values) if _is_history(find_items(values, path)[0], mapping)]
    if len(paths) == len(rows.lines) == 1:
        unwrapped = _load_list(values[0], paths[0], rows.report)
        if unwrapped is not None:
            return unwrap_rows(unwrapped, mapping)
    if paths and (len(rows.lines) == 1 or not has_function):
        problem = f"the operations are in several lists, at {', '.join(paths)}"
        raise HistoryError(problem, file=rows.report.path, fix=MAPPING_FIX)
    if has_function:
        return rows
    for name, cells in columns:
        if _is_history([_parse_text(cell) for cell in cells.distinct if type(cell) is str], mapping):
            problem = f"the operations are inside the text of {name}"
            raise HistoryError(problem, file=rows.report.path, fix=MAPPING_FIX)
    return rows


def _parse_text(cell: str) -> Mapping[str, Any]:
    return parse_json_object(cell.encode(errors="replace")) or parse_logfmt(cell)


def _list_headers(items: Sequence[Any], mapping: Mapping[str, str]) -> list[str]:
    sample = [item for item in items[:_SAMPLE_ROWS] if type(item) is dict]
    return [name for name, _ in flatten_columns(*transpose(sample), mapping.values())]


def _is_history(items: Sequence[Any], mapping: Mapping[str, str]) -> bool:
    return is_header(_list_headers(items, mapping), mapping)


def _list_roles(headers: Sequence[str], mapping: Mapping[str, str]) -> set[str]:
    usable = {role: name for role, name in mapping.items() if headers.count(name) == 1}
    return set(assign_roles(headers, usable).columns)


def _load_list(document: Mapping[str, Any], path: str, report: Report) -> Rows | None:
    """Return the objects at a path, numbered from 1. Return None if the path passes through another list."""
    others = dict(iter_fields(document, path))
    records = others.pop(path, None)
    if type(records) is not list or any(type(record) is not dict for record in records):
        return None
    _check_total(others, path, len(records), report)
    headers, columns = transpose(records)
    keys = [name for name in others if "key" in _list_roles([name], {}) and type(others[name]) in (str, int)]
    if keys and "key" not in _list_roles(_list_headers(records, {}), {}):  # other files may have other keys
        headers.append(keys[0])
        columns.append(Column.repeat(others.pop(keys[0]), len(records)))
    for name in sorted(current_vocabulary().ignored):
        if name not in headers and any(f"{name}.".startswith(f"{other}.") for other in others):
            others.pop(name, None)
            headers.append(name)  # it is then listed as ignored, like a column
            columns.append(Column.repeat(MISSING, len(records)))
    suspected = [name for name, value in others.items() if _may_be_operations(value)]
    doubt = name_omission("field", suspected, "may have operations", remedy=MAPPING_FIX)
    report.guesses.append(Guess("records", path))
    report.documents.append(others)
    used = [*suspected, INITIAL] if type(others.get(INITIAL)) is int else suspected
    report.left_out += [
        name_omission("field", [name for name in others if name not in used], remedy=MAPPING_FIX),
        replace(doubt, may_hide_violation=True),
    ]
    return Rows(headers, columns, range(1, len(records) + 1), report)


def _check_total(fields: Mapping[str, Any], path: str, count: int, report: Report) -> None:
    """Raise HistoryError if a field beside the list shows that it is only one page of a query's results."""
    prefix = path[: path.rfind(".") + 1]
    for name in (prefix + name for name in _TOTALS):
        total = fields.get(name)
        total = total.get("value") if type(total) is dict else total
        if type(total) is int and total > count:
            problem = f"{path} has {plural(count, 'record')}, but {name} is {total:,}"
            raise HistoryError(problem, file=report.path, fix="export all of them")


def _may_be_operations(value: Any) -> bool:
    return type(value) is list and len(_list_roles(_list_headers(value, {}), {}) & _OPERATION_ROLES) > 1
