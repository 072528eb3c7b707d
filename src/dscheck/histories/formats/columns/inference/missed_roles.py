"""Find the roles that a table needs but no column has, and the columns whose role may have been overlooked.

    op     doc_id  value
    write  a       1
    write  b       2
    read   a       1

`doc_id` is not a known header for the key. Without it, all rows would act on one register, and the read would
seem stale. So the reader stops with a question: "the column 'doc_id' may be the key". The user answers with
`--columns key=doc_id`, or with `--columns key=` if no column is the key.

Unused columns whose headers suggest nothing are left to `histories/unused_columns/`. A parameter `calls` is a
mask of the rows that invoke an operation.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Final

import numpy as np

from dscheck.common.formatting import join_with_and
from dscheck.common.lexicon.cells import FLAG_CELLS
from dscheck.common.lexicon.commands import AUXILIARY_COMMANDS, STORE_FUNCTIONS, TRANSACTION_MARKERS
from dscheck.common.lexicon.headers import ATTRIBUTE_WORDS, POSSIBLE_KEY_WORDS, SCOPE_WORDS, TRANSACTION_WORDS
from dscheck.common.lexicon.words import normalise_name
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.functions import returns_value
from dscheck.histories.formats.columns.inference.row_kinds import RowKind
from dscheck.histories.formats.columns.table import COLUMNS_FIX, Table
from dscheck.histories.sources.column import Mask
from dscheck.histories.tables.cells import is_fraction
from dscheck.histories.tables.fields import Field, check_rows, count_groups
from dscheck.histories.tables.statuses import lookup_status
from dscheck.histories.values import NIL, Values
from dscheck.histories.vocabulary import has_usual_functions
from dscheck.specifications.functions import ArgumentKind
from dscheck.specifications.meanings import declared_functions, possible_meanings

_KEYLESS_TYPES: Final = ("cas-register", "mutex", "set", "queue", "stack", "counter", "append-list")
"""Each function of these data types acts on one object, which needs no key if it is the only one."""
_SCOPES: Final = SCOPE_WORDS | {"field", "stream", "channel", "subject"}
"""The words for a namespace of keys."""
_KEYS: Final = _SCOPES | POSSIBLE_KEY_WORDS
_COMPOUND_ARGUMENTS: Final = {
    ArgumentKind.OLD_AND_NEW,
    ArgumentKind.MEMBER_AND_SCORE,
    ArgumentKind.START_AND_STOP,
    ArgumentKind.ID_AND_AMOUNT,
    ArgumentKind.TRANSFER,
}
_SAMPLE_ROWS: Final = 100
_MANY_ROWS: Final = 8
"""In fewer rows than this, all keys may differ by chance."""
_MAX_FUNCTIONS: Final = 1000
"""A column with more distinct cells holds ids or messages, and not functions."""
_MAX_RENAMED: Final = 10
"""With more unknown names, the column is probably not the function."""


def check_needed_roles(table: Table, kind: RowKind) -> None:
    columns = f"the columns are {table.roles.list_headers()}"
    if kind is RowKind.STEP and not table.has("function", "key"):
        problem = "micro-operation rows need a function (r, w, append) and a key"
        raise HistoryError(problem, fix=f"{columns}; use {{columns=function=...,key=...}}")
    if kind is RowKind.STEP and table.roles.explicit.get("event"):
        header = table.roles.header("transaction")
        fix = f"if {header} is a call id, use {{columns=call={header}}}; if not, a mapping is needed"
        raise HistoryError("the steps of transactions cannot have separate call and return rows", fix=fix)
    if kind is RowKind.EVENT and not (table.has("function", "call") or table.has("function", "process")):
        missing = ",".join(f"{role}=..." for role in ("function", "process") if not table.has(role))
        fix = f"{columns}; use {{columns={missing}}}"
        raise HistoryError("event rows need a function, and a process or a call id", fix=fix)
    if not table.has("function") and not table.has("micro"):
        others = [role for role in ("process", "key") if not table.has(role) and role not in table.named]
        if not table.headers("argument", "result", "value"):
            others.append("value")
        likely = (column.header for column in table.all_fields if _has_only_functions(column))
        fix = f"name it: {{columns=function={next(likely, '...')}}}"
        if others:
            fix += f", and likewise the {join_with_and(others)}, unless there is none"
        raise HistoryError(f"no column is the function; {columns}", fix=fix)
    if len(table.calls.names.distinct) > _MAX_FUNCTIONS:
        problem = f"the function column has more than {_MAX_FUNCTIONS:,} distinct values"
        raise HistoryError(problem, fix=COLUMNS_FIX)


def _has_only_functions(column: Field) -> bool:
    return (
        not column.is_varied and len(column.vocabulary) > 1 and all(map(possible_meanings, column.vocabulary))
    )


def iter_function_questions(table: Table) -> Iterator[HistoryError]:
    """Yield a question about the functions that no built-in data type has.

    The commands of stores such as etcd, and markers such as `begin` and `commit`, have other readers and get
    no question. Nor do those that the checker accepts beside a type's functions, such as `ack`.
    """
    if not table.has("function") or not has_usual_functions():
        return
    known = AUXILIARY_COMMANDS.union(STORE_FUNCTIONS)
    unknown = [
        name
        for name in table.calls.names.distinct
        if name and not possible_meanings(name) and normalise_name(name) not in known
    ]
    if 0 < len(unknown) <= _MAX_RENAMED and not set(unknown) & TRANSACTION_MARKERS.keys():
        pairs = ",".join(f"{name}=..." for name in unknown)
        fix = f"rename them with {{functions={pairs}}}, unless the data type is your own"
        yield HistoryError(f"no built-in data type has the functions {join_with_and(unknown)}", fix=fix)


def check_thread_id(table: Table) -> None:
    """Raise HistoryError if `tid` was inferred to be the transaction, but may be a thread id.

        client  tid  op  key  value
        ann     7    w   x    1
        ann     7    w   x    2

    These may be two steps of transaction 7, or two calls of thread 7. `tid` counts as the transaction only if
    the rows of each id are consecutive rows of one process, and some process has several ids. If no id is
    repeated, each row stands alone under either meaning, so there is no question.
    """
    column = table.fields["transaction"]
    count = len(column.cells.distinct)
    if "transaction" in table.named or "tid" not in column.header_words or count == len(table.lines):
        return
    if table.has("process"):
        process = table.fields["process"].cells
        order = np.argsort(process.codes, kind="stable")
        changes = (np.diff(process.codes[order]) != 0) | (np.diff(column.cells.codes[order]) != 0)
        runs = changes.sum() + 1  # of consecutive rows with the same process and id
        if runs == count and count > len(process.distinct):
            return
    fix = f"use {{columns=process={column.header}}} or {{columns=transaction={column.header}}}"
    raise HistoryError(f"the column {column.header!r} may be a thread or a transaction", fix=fix)


def iter_column_questions(table: Table, unused: Sequence[Field]) -> Iterator[HistoryError]:
    if not table.has("function") or table.has("micro"):
        return
    if "key" not in table.named:
        yield from (
            _iter_scope_questions(table, unused) if table.has("key") else _iter_key_questions(table, unused)
        )
    if table.has("transaction") or "transaction" in table.named:
        return
    rows_per_operation = 2 if table.has("event") else 1
    for column in unused:
        # `tx_id` may be the transaction, but `tx_status` only describes one.
        if column.header_words & TRANSACTION_WORDS and not column.header_words & ATTRIBUTE_WORDS:
            rows = column.filled & table.calls.mark_named()
            # an id that several operations share may group them into a transaction
            if rows.sum() > count_groups(column.cells.codes[rows]) * rows_per_operation:
                yield _build_role_question(column, "transaction")


def _iter_scope_questions(table: Table, unused: Sequence[Field]) -> Iterator[HistoryError]:
    """In a table with keys, yield a question for each unused column that may be the key, or a part of it.

        op   key  bucket  value
        put  x    photos  1
        get  x    backup

    The read seems to miss a write, but each bucket may have its own `x`.
    """
    key = table.fields["key"]
    # a "key" that never repeats may be an idempotency key, and then a column that does repeat is the real one
    if len(key.cells.distinct) == len(table.lines) >= _MANY_ROWS:
        repeating = (column for column in unused if len(column.cells.distinct) <= len(table.lines) / 2)
        if other := next((column for column in repeating if is_key_header(column.header_words)), None):
            fix = f"use {{columns=key={other.header}}} or {{columns=key={key.header}}}"
            yield HistoryError(
                f"no two rows have the same {key.header}, so {other.header!r} may be the key", fix=fix
            )
    for column in unused:
        # The header must name a namespace and nothing else, as `bucket` and `bucket_name` do.
        if column.header_words & _SCOPES and column.header_words - {"id", "name"} <= _SCOPES:
            if any(map(is_fraction, column.cells[:_SAMPLE_ROWS].distinct)):
                continue  # 0.25 under `db` is the time spent there, and no name
            keys = key.cells.codes[column.filled]
            # The column can matter only if some key occurs with two different cells of it.
            if count_groups(keys, column.cells.codes[column.filled]) > count_groups(keys):
                fix = f"if it is, a mapping is needed; if not, confirm the key: {{columns=key={key.header}}}"
                yield HistoryError(f"the column {column.header!r} may be a part of the key", fix=fix)


def _iter_key_questions(table: Table, unused: Sequence[Field]) -> Iterator[HistoryError]:
    """In a table without keys, yield a question if a function needs one, or if a header suggests one.

    A function needs a key if only key-value stores have it. The question then arises only if the key could be
    somewhere: in an unused column, or inside an argument that has several parts.
    """
    # A column of durations cannot be the key.
    unused = [column for column in unused if "duration" not in assign_roles([column.header], {}).columns]
    needing_keys = declared_functions("kv").keys() - _list_functions(_KEYLESS_TYPES)
    functions = sorted(
        name for name, function in table.calls.declared.items() if function.name in needing_keys
    )
    arguments: Sequence[Any] = (
        table.fields["argument"].non_integers if functions and table.has("argument") else ()
    )
    if len(arguments) and "cas" in table.calls.names:  # its pair of values has no key
        arguments = (
            table.fields["argument"].cells.take(table.calls.names.map("cas".__ne__, np.bool_)).distinct
        )
    if functions and not table.is_from_mapping and (unused or any(map(_is_compound, arguments))):
        verb = "needs" if len(functions) == 1 else "need"
        problem = f"{join_with_and(functions)} {verb} a key, but no column is the key"
        fix = "use {columns=key=...}" if unused else "if the argument has it, a mapping is needed"
        fix = f"the columns are {table.roles.list_headers()}; {fix}; if there is none, use {{columns=key=}}"
        yield HistoryError(problem, fix=fix)
        return
    for column in unused:
        if is_key_header(column.header_words) and count_groups(column.cells.codes[column.filled]) > 1:
            yield _build_role_question(column, "key")


def is_key_header(words: set[str]) -> bool:
    return bool(words & _KEYS) and words <= _KEYS | {"id", "no", "number"}


def _build_role_question(column: Field, role: str) -> HistoryError:
    fix = f"if it is, use {{columns={role}={column.header}}}; if no column is, use {{columns={role}=}}"
    return HistoryError(f"the column {column.header!r} may be the {role}", fix=fix)


def check_arguments(table: Table, calls: Mask, unused: Sequence[Field]) -> None:
    """Raise HistoryError if a row in `calls` lacks its argument, or has its parts in several columns.

    A `cas` with the columns `old` and `new`, for example, needs a mapping that joins them.
    """
    rows = calls & table.calls.mark(lambda function: function.argument in _COMPOUND_ARGUMENTS)
    if rows.any():
        row, arguments = int(np.argmax(rows)), table.argument_field
        # A column may hold a part if all these rows fill it, and some other rows do not.
        parts = ", ".join(
            column.header for column in unused if column.filled[rows].all() and not column.filled.all()
        )
        if parts and not (arguments and _is_compound(arguments.cells[row])):
            problem = f"the argument of {table.calls.names[row]} has several parts, perhaps in {parts}"
            fix = "no option joins columns, so a mapping is needed"
            raise HistoryError(problem, line=table.lines[row], fix=fix)
    table.check_arguments(calls)


def check_missing_keys(table: Table, kind: RowKind, calls: Mask) -> None:
    """Raise HistoryError if some operations have a key and others lack one.

    Those without would be checked as a separate object. That is intended only in tables that dscheck wrote.
    """
    if not table.has("key") or "key" in table.named or table.has("micro") or table.is_written_by_dscheck:
        return
    key = table.fields["key"]
    is_empty = key.cells.mark_empty()
    if not is_empty.any() or is_empty[calls].all():
        return
    if kind is RowKind.STEP:
        needs_key = table.calls.names.map(lambda name: name not in TRANSACTION_MARKERS, np.bool_)
    else:
        keyed = _list_functions(("kv", *_KEYLESS_TYPES))
        needs_key = calls & table.calls.mark(lambda function: function.name in keyed)
    # In a bank, a read may return the balances of all accounts, and then needs no key. So there, a read needs
    # one only if its result is a single value.
    if table.calls.has("transfer"):
        results = table.result_field
        is_single = results.filled & ~results.cells.map(_is_compound, np.bool_) if results else np.False_
        needs_key &= is_single | ~table.calls.mark(returns_value)
    fix = f"add it, or confirm with {{columns=key={key.header}}} that such rows act on a separate object"
    check_rows(needs_key & is_empty, table.lines, f"the row has no {key.header}, but other rows do", fix)


def check_value_and_result(table: Table) -> None:
    """Raise HistoryError if a read has both a value and a result, since one of them may be its outcome.

        op   key  value  result
        put  x    1      ok
        get  x    1      ok

    By the headers, the read returned "ok". But `result` is evidently the outcome. A read is refused in two
    cases: its result is a status word that never occurs in the value column, or its value and its result
    differ, and neither is nil.
    """
    if table.has("argument") or table.has("micro") or not table.has("value", "result"):
        return
    value, result = table.fields["value"], table.fields["result"]
    reads = table.calls.mark(returns_value) & result.filled
    invalid = reads & result.words.map(
        lambda word: _is_status(word) and word not in value.vocabulary, np.bool_
    )
    if (both := reads & value.filled).any():
        values = Values()
        first, second = (table.codes(role, values) for role in ("value", "result"))
        invalid |= both & (first != second) & (first != NIL) & (second != NIL)
    name = table.calls.names[int(np.argmax(invalid))]
    problem = f"{name} has both a {value.header} and a {result.header}, but returns only one value"
    fix = f"if {result.header} is the outcome, use {{columns=outcome={result.header}}}"
    check_rows(invalid, table.lines, problem, fix)


def _list_functions(datatypes: Sequence[str]) -> set[str]:
    return {name for datatype in datatypes for name in declared_functions(datatype)}


def _is_status(word: str) -> bool:
    """A number or a flag such as `true` may be a value too, so it is no status here."""
    return word not in FLAG_CELLS and not word.isdigit() and lookup_status(word) is not None


def _is_compound(cell: Any) -> bool:
    return isinstance(cell, list | tuple | dict) or (isinstance(cell, str) and cell.startswith(("[", "{")))
