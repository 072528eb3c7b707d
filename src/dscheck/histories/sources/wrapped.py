"""Find operations that are not the rows of a file, but are wrapped in something else.

    {"run": 7, "ops": [{"client": "ann", "op": "get"}, {"client": "bob", "op": "get"}]}

Read as a table, this is one row with the columns `run` and `ops`. Those are not the columns of a history, but
the fields in `ops` are. So `unwrap_rows` returns that list as a table of two rows, and reports `run` as left
out.

If the operations are in several lists, or are JSON inside a text cell, it raises an error that recommends a
mapping.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from dscheck.common.account import Guess
from dscheck.common.formatting import plural
from dscheck.histories.accounting import name_omission
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.logfmt import parse_logfmt
from dscheck.histories.normalize.objects import parse_json_object
from dscheck.histories.normalize.report import Report
from dscheck.histories.sources.column import MISSING, Column, transpose
from dscheck.histories.sources.initial_fields import INITIAL
from dscheck.histories.sources.json_paths import find_items, iter_fields, list_record_paths
from dscheck.histories.sources.nested import flatten_columns
from dscheck.histories.sources.rows import Rows
from dscheck.histories.sources.table_header import is_header
from dscheck.histories.vocabulary import current_vocabulary

MAPPING_FIX: Final = "it needs a mapping, which `dscheck verify --draft-mapping FILE` starts"
_SAMPLE_ROWS: Final = 100
_TOTALS: Final = ("total", "total_count", "totalCount")
"""Fields in which the answer to a query states the number of all its results."""
_OPERATION_ROLES: Final = {"function", "key", "argument", "result", "value"}


def unwrap_rows(rows: Rows, user_roles: Mapping[str, str]) -> Rows:
    """Return the rows, or, if they are one JSON document with one list of operations, those of that list.

    Raises HistoryError if the operations are wrapped in another way, which only a mapping can undo.
    """
    sample = [cells[:_SAMPLE_ROWS] for cells in rows.columns]
    columns = list(flatten_columns(rows.headers, sample, user_roles.values()))
    headers = [name for name, _ in columns]
    if is_header(headers, user_roles):
        return rows
    # With a column for the function or for micro-operations, the rows are probably the operations themselves.
    # A later stage then reports which columns they lack.
    has_function = bool(_list_roles(headers, user_roles) & {"function", "micro"})
    records = [dict(zip(rows.headers, cells, strict=True)) for cells in zip(*sample, strict=True)]
    paths = [
        path for path in list_record_paths(records) if _is_history(find_items(records, path)[0], user_roles)
    ]
    if len(paths) == len(rows.lines) == 1:
        unwrapped = _load_list(records[0], paths[0], rows.report)
        if unwrapped is not None:
            return unwrap_rows(unwrapped, user_roles)
    # A single row is a whole document, so its lists are the operations even if it has a function itself.
    if paths and (len(rows.lines) == 1 or not has_function):
        problem = f"the operations are in several lists, at {', '.join(paths)}"
        raise HistoryError(problem, file=rows.report.path, fix=MAPPING_FIX)
    if has_function:
        return rows
    for name, cells in columns:
        if _is_history([_parse_text(cell) for cell in cells.distinct if type(cell) is str], user_roles):
            problem = f"the operations are inside the text of {name}"
            raise HistoryError(problem, file=rows.report.path, fix=MAPPING_FIX)
    return rows


def _parse_text(cell: str) -> Mapping[str, Any]:
    return parse_json_object(cell.encode(errors="replace")) or parse_logfmt(cell)


def _list_headers(items: Sequence[Any], user_roles: Mapping[str, str]) -> list[str]:
    sample = [item for item in items[:_SAMPLE_ROWS] if type(item) is dict]
    return [name for name, _ in flatten_columns(*transpose(sample), user_roles.values())]


def _is_history(items: Sequence[Any], user_roles: Mapping[str, str]) -> bool:
    return is_header(_list_headers(items, user_roles), user_roles)


def _list_roles(headers: Sequence[str], user_roles: Mapping[str, str]) -> set[str]:
    usable = {role: name for role, name in user_roles.items() if headers.count(name) == 1}
    return set(assign_roles(headers, usable).columns)


def _load_list(document: Mapping[str, Any], path: str, report: Report) -> Rows | None:
    """Return the objects at a path as rows, numbered from 1, and report the document's other fields.

    Return None if the path passes through another list, or if an item is not an object.
    """
    others = dict(iter_fields(document, path))
    records = others.pop(path, None)
    if type(records) is not list or any(type(record) is not dict for record in records):
        return None
    _check_total(others, path, len(records), report)
    headers, columns = transpose(records)
    keys = [name for name in others if "key" in _list_roles([name], {}) and type(others[name]) in (str, int)]
    # A key beside the list applies to all its operations. It becomes a column, because other files of the
    # same history may have other keys.
    if keys and "key" not in _list_roles(_list_headers(records, {}), {}):
        headers.append(keys[0])
        columns.append(Column.repeat(others.pop(keys[0]), len(records)))
    # The user's option `ignore` may name a field beside the list, or a part of one, such as `meta.host`.
    for name in sorted(current_vocabulary().ignored):
        if name not in headers and any(f"{name}.".startswith(f"{other}.") for other in others):
            others.pop(name, None)
            headers.append(name)  # it is then listed as ignored, like a column
            columns.append(Column.repeat(MISSING, len(records)))
    possible_operations = [name for name, value in others.items() if _may_be_operations(value)]
    doubt = name_omission("field", possible_operations, "may have operations", remedy=MAPPING_FIX)
    report.guesses.append(Guess("records", path))
    # A later stage looks among these fields for initial values. It uses an integer in the field INITIAL, so
    # that one is not left out. The possible operations get an entry of their own, which prevents "holds".
    report.documents.append(others)
    reported = [*possible_operations, INITIAL] if type(others.get(INITIAL)) is int else possible_operations
    report.left_out += [
        name_omission("field", [name for name in others if name not in reported], remedy=MAPPING_FIX),
        replace(doubt, may_hide_violation=True, name="fields-with-operations"),
    ]
    return Rows(headers, columns, range(1, len(records) + 1), report)


def _check_total(fields: Mapping[str, Any], path: str, count: int, report: Report) -> None:
    """Raise HistoryError if a field beside the list shows that it is only one page of a query's results."""
    prefix = path[: path.rfind(".") + 1]
    for name in (prefix + name for name in _TOTALS):
        total = fields.get(name)
        # Elasticsearch writes the total as {"value": 120}.
        total = total.get("value") if type(total) is dict else total
        if type(total) is int and total > count:
            problem = f"{path} has {plural(count, 'record')}, but {name} is {total:,}"
            raise HistoryError(problem, file=report.path, fix="export all of them")


def _may_be_operations(value: Any) -> bool:
    return type(value) is list and len(_list_roles(_list_headers(value, {}), {}) & _OPERATION_ROLES) > 1
