"""Encode a table's values, keys and ids as value codes, according to how the table spells them.

    op   key  value
    put  x    1
    get  x    1.0
    get  y    <nil>

Taken literally, both reads return values that were never written. But pandas writes 1 as 1.0, and Go writes
nil as `<nil>`. Since no row writes those spellings, `infer_syntax` concludes that they mean 1 and nil. The
resulting `Syntax` then parses and encodes each column.

`cells.codes` are indices into a column's distinct cells, and not value codes.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from itertools import compress
from typing import Any, Final

import numpy as np

from dscheck.common.lexicon.cells import (
    ALL_BOOLEANS,
    AMBIGUOUS_NULLS,
    NOT_AVAILABLE,
    NULLS,
    POSTGRES_BOOLEANS,
)
from dscheck.histories.alternatives import with_alternatives
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.functions import Functions
from dscheck.histories.history import Alternative, History
from dscheck.histories.sources.column import MISSING
from dscheck.histories.tables.cells import detect_booleans, parse_identifier, parse_value
from dscheck.histories.tables.fields import Field
from dscheck.histories.values import Codes, Values

VALUE_ROLES: Final = ("argument", "result", "value")
ID_ROLES: Final = ("process", "transaction", "call")
NULL_SPELLINGS: Final = AMBIGUOUS_NULLS | NOT_AVAILABLE | {"-", "N/A"}
"""As a result, each of these means nil, unless some row writes it as a value."""
_WORDS: Final = {*NULLS, *ALL_BOOLEANS}
_NUMBER_OR_JSON: Final = re.compile(r'[-0-9][-+.e0-9]*|[\[{"].*', re.DOTALL)
"""A cell that does not match this, and spells neither null nor a Boolean, is a plain string."""
_MAX_OWN_CODE: Final = 2**59
"""An integer of a smaller magnitude is certainly its own code."""


@dataclass(frozen=True)
class Syntax:
    """How the cells of a table spell values."""

    booleans: Mapping[str, bool] = field(default_factory=dict)
    """The table's words for true and false."""
    whole_floats: Mapping[str, int] = field(default_factory=dict)
    """The integers that cells such as "1.0" stand for."""
    results: Mapping[str, Any] = field(default_factory=dict)
    """The meaning, as results, of words such as `<nil>`. A word that some row writes is not included."""
    is_from_mapping: bool = False

    def make_parser(self, role: str) -> Callable[[Any], Any]:
        """Return the function that reads a cell of this role; it raises ValueError for an invalid one."""
        if role in ID_ROLES:
            return partial(_parse_required, role, self.make_parser("key"))
        if self.is_from_mapping:
            return lambda cell: None if cell is MISSING else cell
        if role == "key":
            return parse_identifier
        overrides: dict[str, Any] = dict(self.whole_floats)
        # `results` applies to a "value" column too. That is safe, because it has no word that is an argument.
        if role != "argument":
            overrides.update(self.results)
        return lambda cell: (
            overrides[str(cell)]
            if isinstance(cell, str | float) and str(cell) in overrides
            else parse_value(cell, self.booleans)
        )

    def parse_initial(self, types: set[type], nulls: set[Any], given: Any, history: History) -> History:
        """Set the initial value, given the `types` of the results' cells and their spellings of nil."""

        def parse(value: Any) -> Any:
            if not isinstance(value, str | float) or history.values.find(value) is not None:
                return value
            try:
                parsed = self.make_parser("result")(value)
            except ValueError:
                return value
            # A file that has real numbers or lists distinguishes them from their texts.
            is_distinct = type(value) is str and (list if type(parsed) is tuple else type(parsed)) in types
            return value if parsed is None or is_distinct else parsed

        if isinstance(given, tuple) and not history.values.kinds:  # each element has a cell of its own
            return history.with_initial(tuple(map(parse, given)))
        if isinstance(given, str) and given in nulls and history.values.find(given) is None:
            if len(nulls) == 1 and "delete" not in history.functions:
                return history.with_initial(None)
            cause = f"the initial value {given!r}, which the table reads as nil, like a missing key"
            remedy = "leave it out if it means no value, or else write it in JSON quotes in the table"
            history = with_alternatives(history, Alternative(cause, remedy, name="initial-nil"))
        return history.with_initial(parse(given))

    def encode(self, column: Field, role: str, values: Values) -> Codes:
        """Return the value code of each row's cell. Raises HistoryError for an invalid one."""
        # Each distinct cell is encoded once. For speed, integers and plain strings are encoded in bulk, and
        # only the other cells are parsed. For the cells 7, "a" and "<nil>":
        #
        #   7        is an integer, and its own code
        #   "a"      is `pending` and `is_text`, so `code_texts` encodes it
        #   "<nil>"  is `pending` but one of the `words`, so `read` parses it
        #
        # `pending` has the indices of the cells that remain after the integers, and `cells` has those cells.
        read, code = self.make_parser(role), values.code
        codes = np.zeros(len(column.cells.distinct), np.int64)
        if self.is_from_mapping:
            pending, cells = np.arange(len(codes)), list(column.cells.distinct)
            is_text = [type(cell) is str for cell in cells]
        else:
            is_integer, integers = column.integers
            is_large = (integers >= _MAX_OWN_CODE) | (integers <= -_MAX_OWN_CODE)
            codes[:] = integers
            codes[is_large] = list(map(code, integers[is_large].tolist()))
            pending, cells = np.flatnonzero(~is_integer), column.non_integers
            words, may_parse = {*_WORDS, *self.results}, _NUMBER_OR_JSON.fullmatch
            is_text = [type(cell) is str and cell not in words and not may_parse(cell) for cell in cells]
        text_mask = np.array(is_text, np.bool_)
        codes[pending[text_mask]] = values.code_texts(list(compress(cells, is_text)))
        others = list(compress(cells, (~text_mask).tolist()))
        codes[pending[~text_mask]] = column.parse_distinct(lambda cell: code(read(cell)), others)
        return codes[column.cells.codes]


def infer_syntax(fields: Mapping[str, Field], functions: Functions, *, is_canonical: bool) -> Syntax:
    """Infer the spellings from the columns of values. Raises HistoryError for mixed spellings of Booleans.

    `is_canonical` says that dscheck wrote the table, so that 1.0 is never the integer 1.
    """
    columns = [fields[role] for role in VALUE_ROLES if role in fields]
    texts = {str(cell) for column in columns for cell in column.non_integers if type(cell) in (str, float)}
    try:
        booleans = detect_booleans([texts.intersection(ALL_BOOLEANS)])
    except ValueError as error:
        raise HistoryError(str(error), fix="or write strings in JSON quotes") from None
    floats = [text for text in texts if text.endswith(".0") and isinstance(parse_value(text), float)]
    # The candidates for `Syntax.results`: the spellings of nil, which map to None, and PostgreSQL's `t` and
    # `f`. Those that some row writes are stored values, and are removed below.
    results: dict[str, Any] = dict.fromkeys(texts & NULL_SPELLINGS)
    if texts.intersection(POSTGRES_BOOLEANS) and not is_canonical and not _reads_letters(fields, functions):
        results |= POSTGRES_BOOLEANS
    written = _collect_arguments(fields, functions) if floats or results else set()
    results = {word: meaning for word, meaning in results.items() if word not in written}
    if not floats or is_canonical:
        return Syntax(booleans, {}, results)
    return Syntax(booleans, _find_whole_floats(floats, columns, texts, written), results)


def _find_whole_floats(
    floats: list[str], columns: list[Field], texts: set[str], written: set[str]
) -> dict[str, int]:
    """Return the integers that `floats`, such as "1.0", stand for; {} if they are real floats.

    pandas writes 1 as 1.0 in a column that has an empty cell. One decision is made for the whole table:

        the table has                          its floats are
        some number written as 1 and as 1.0    real floats, since these may be two values
        otherwise, some number in both forms   integers
        no number in both forms                real floats, since nothing suggests otherwise

    `written` are the arguments. `texts` are the cells of the `columns` that are not integers. The items of a
    list such as `[1, 2]` count as occurrences too.
    """
    spellings = set(texts)
    for column in columns:
        is_integer, integers = column.integers
        spellings.update(map(str, integers[is_integer].tolist()))
    spellings |= {item for text in texts if text[:1] == "[" for item in re.split(r"[][, ]", text)}
    pairs = [{text, text.removesuffix(".0")} for text in floats]
    if any(pair <= written for pair in pairs) or not any(pair <= spellings for pair in pairs):
        return {}
    return {text: int(text.removesuffix(".0")) for text in floats}


def _collect_arguments(fields: Mapping[str, Field], functions: Functions) -> set[str]:
    if "argument" in fields:
        return set(map(str, fields["argument"].cells.distinct))
    if "value" in fields:
        return set(map(str, fields["value"].cells.take(functions.mark_value_arguments()).distinct))
    return set()


def _reads_letters(fields: Mapping[str, Field], functions: Functions) -> bool:
    """Return whether the results `t` and `f` may be stored letters, rather than PostgreSQL's Booleans.

    They may if they are the result of a function such as `get`, or of an unknown one.
    """
    results = fields.get("result") or fields.get("value")
    # `mark` selects among the rows with a known function, so the complement has the unknown functions, and
    # those that return a stored value or nil (`may_find_nothing`).
    rows = ~functions.mark(lambda function: not function.may_find_nothing)
    return results is None or any(letter in results.cells.take(rows) for letter in POSTGRES_BOOLEANS)


def check_mixed_types(column: Field, role: str) -> None:
    """Raise HistoryError if a column has a string and a non-string that look alike, such as "7" and 7.

    In CSV all cells are strings, so this cannot happen. In typed formats the system may distinguish the two.
    """
    types = column.cells.types - {type(None), type(MISSING)}
    if str not in types or len(types) == 1:
        return
    code = Values().code
    # The first row of each parsed value, separately for strings and other cells. "7" and 7 parse alike.
    first_rows: dict[tuple[int, bool], int] = {}
    cells = column.cells.distinct, column.parse_distinct(parse_value), column.cells.first_rows.tolist()
    for cell, parsed, row in zip(*cells, strict=True):
        is_text = type(cell) is str
        first_rows.setdefault((code(parsed), is_text), row)
        if parsed is not None and (earlier := first_rows.get((code(parsed), not is_text))) is not None:
            problem = (
                f"{cell!r:.40} is {'a' if is_text else 'not a'} string, unlike the same cell on line "
                f"{column.line(earlier):,}, so they may be one {role} or two"
            )
            raise HistoryError(problem, line=column.line(row), fix="use one type for it")


def _parse_required(role: str, read: Callable[[Any], Any], cell: Any) -> Any:
    identifier = read(cell)
    if identifier is None:
        raise ValueError(f"the row has no {role}")
    return identifier
