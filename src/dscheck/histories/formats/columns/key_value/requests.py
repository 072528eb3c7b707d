"""Read the arguments in a key-value store's table: values, conditions, times to live, leases and selections.

    op   key  value  nx    ttl_ms
    set  x    a      true  500

The argument of this write gets the fields `{"value": "a", "if_absent": True, "ttl": 0.5}`.

Each `read_` function raises HistoryError if the cells do not fit the role. It accepts more if the user has
named the column.
"""

import re
from collections.abc import Callable
from functools import partial
from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.lexicon.cells import FLAG_CELLS, UNSET_CELLS
from dscheck.common.lexicon.commands import DELETING_COMMANDS, EXPIRING_COMMANDS, STORE_COMMANDS
from dscheck.common.lexicon.times import TTL_UNITS
from dscheck.common.lexicon.words import normalise_cell, normalise_name, split_name
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.key_value.log import Log
from dscheck.histories.formats.columns.parsing.dates import rewrite_durations
from dscheck.histories.tables.cells import UNITS, is_empty, parse_identifier
from dscheck.histories.tables.fields import Field, combine
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.versioned_kv.maps import CONDITIONS

LEASE_FUNCTIONS: Final = ("grant", "renew", "revoke")
_COMMAND_UNITS: Final = {**EXPIRING_COMMANDS, "leasekeepalive": "s"}
"""The unit of the time to live that each command implies."""
_NOT_POSITIVE: Final = re.compile("0|-[0-9]+")
_MAX_TTL_SECONDS: Final = 10**9
"""A larger number may be the time of expiry instead."""


def parse_flag(cell: Any) -> bool:
    if (word := normalise_cell(cell)) not in FLAG_CELLS:
        raise ValueError(f"{word[:40]!r} is neither true nor false")
    return FLAG_CELLS[word]


def parse_count(cell: Any) -> int:
    if not (word := normalise_cell(cell)).isdecimal():
        raise ValueError(f"{word[:40]!r} is not a whole number")
    return int(word)


def parse_tag(cell: Any) -> Any:
    """Parse a version. An ETag is the same with and without its quotes.

    >>> parse_tag("17"), parse_tag('"a1"')
    (17, 'a1')
    """
    text = str(cell).strip().removesuffix(".0")
    if text.isdecimal() and text[0] != "0":  # the common case, for speed
        return int(text)
    # Reject a weak ETag, a list or map of versions, and a flag or placeholder.
    if text.startswith(("W/", "[", "{")) or "," in text or text.lower() in ("true", "false", "-1"):
        raise ValueError(f"{text[:40]!r} is not one version or strong ETag")
    return parse_identifier(text.strip('"'))


def read_values(log: Log) -> None:
    history, arguments = log.history, log.details.arguments
    old, new = history.argument.copy(), history.argument.copy()
    for row in np.flatnonzero(history.calls("cas")).tolist():
        pair = history.values.value(int(history.argument[row]))
        if not isinstance(pair, tuple) or len(pair) != 2:
            raise HistoryError("the argument of cas is not [old, new]", line=int(history.line[row]))
        old[row], new[row] = map(history.values.code, pair)
    log.reject(history.calls("put", "cas") & (new == NIL), "the write has no value")
    arguments.add("value", history.calls("put", "cas"), new)
    arguments.add("if_value", history.calls("cas"), old)


def read_flag(log: Log, column: Field, role: str) -> None:
    """Read a column such as `nx`, whose cells are Booleans or repeat its name.

    The operations whose cell is true get the field `role`, such as `if_absent`.
    """
    column = log.take_cells(column, role, "put", "delete")
    flags = log.encode(
        column, lambda cell: normalise_name(cell) == normalise_name(column.header) or parse_flag(cell)
    )
    if (rows := flags == log.history.values.code(True)).any():
        log.details.arguments.add(role, rows, flags)
        log.use(column, role)


def read_if_value(log: Log, column: Field, role: str) -> None:
    column = log.take_cells(column, role, "put", "delete")
    # A header such as `expected` does not say what is expected. If the table has versions, and no other
    # column has the expected version (`if_match`), this one may have it.
    if "value" not in column.header_words and not log.is_named(role) and "if_match" not in log.candidates:
        may_be_version = bool(log.candidates.keys() & {"version", "mod_revision", "revision"})
        log.reject(column.filled & may_be_version, f"{column.header} may be a value or a version")
    codes = encode_stored_values(log, column, role)
    is_given = codes != NIL
    # A column that always equals the written value is more likely a copy of it than a condition.
    if not log.is_named(role) and (codes == log.history.argument)[is_given].all():
        log.reject(is_given, f"{column.header} only repeats the written value")
    is_cas = log.mark_commands(*STORE_COMMANDS["cas"]) & ~log.mark_arguments(*CONDITIONS)
    # A cas must have a condition. So if its cell is empty, and it has no other condition, it expects nil.
    log.details.arguments.add(role, is_given | is_cas, codes)
    log.use(column, role)


def encode_stored_values(log: Log, column: Field, role: str) -> Codes:
    """Encode a column that should hold values of the store, such as the expected or the previous ones.

    A cell is *unseen* if no operation has it as its argument or result. A few unseen cells are normal, but
    two patterns suggest that the column means something else: most filled cells are unseen, or an unseen cell
    is a placeholder such as 0 or -1. Both raise HistoryError, unless the user has named the column.
    """
    history = log.history
    codes = log.table.syntax.encode(column, "result", history.values)
    is_unseen = (codes != NIL) & ~np.isin(codes, [history.argument, history.result])
    if not log.is_named(role):
        is_placeholder = column.words.map(UNSET_CELLS.__contains__, np.bool_)
        is_mostly_unseen = 2 * is_unseen.sum() > (codes != NIL).sum()
        log.reject(is_unseen & (is_placeholder | is_mostly_unseen), f"{column.header} is no stored value")
    return codes


def read_ttl(log: Log, column: Field, role: str) -> None:
    """Read the times to live, in seconds.

    The unit is the first that one of these gives: the cell (`500ms`), the user's option (`ttl=COLUMN:ms`),
    the last word of the header (`ttl_ms`), or the command (`psetex`).
    """
    column = log.take_cells(column, role, "put", "cas", "expire", "grant", "renew")
    # Expiry is compared with the times of the calls, so those need a known unit, and not just a default one.
    if log.history.invoke_time is None or log.table.units.defaulted:
        fix = "give it, as in {columns=invoked=start:ms,returned=end:ms}"
        raise HistoryError(f"{column.header} needs times with a unit", fix=fix)
    unit = log.table.roles.units.get(role) if log.is_named(role) else None
    unit = unit or TTL_UNITS.get("".join(split_name(column.header)[-1:]))
    units = log.commands.recode(lambda command: unit or _COMMAND_UNITS.get(command))
    texts = column.cells.recode(_to_text)
    # In Redis, EXPIRE with a time of 0 or less deletes the key. Such a call gets no time to live.
    deletes_now = texts.map(lambda text: bool(_NOT_POSITIVE.fullmatch(text)), np.bool_)
    deletes_now &= log.mark_commands(*DELETING_COMMANDS)
    pairs = combine(lambda cell, unit: (cell, unit) if cell else None, texts.replace(deletes_now, ""), units)
    try:
        codes = log.encode(column.with_cells(pairs), lambda pair: _parse_seconds(*pair))
    except HistoryError as error:
        give_unit = f"if it is a duration, give the unit, as in {{columns=ttl={column.header}:s}}"
        error.fix = "if the column has other things too, read the log with a mapping" if unit else give_unit
        raise
    log.details.deletions += np.flatnonzero(deletes_now).tolist()
    # Other stores have a command `expire` too, in which 0 may mean no expiry. Those rows are noted, so that
    # both meanings are checked.
    log.details.unsure_deletions += np.flatnonzero(deletes_now & log.mark_commands("expire")).tolist()
    log.reject((codes != NIL) & log.mark_arguments(role), "the row has two times to live")
    log.details.arguments.add(role, codes != NIL, codes)
    log.use(column, role)
    log.guesses.append(Guess(f"unit of {column.header}", unit or "that of its cell or command"))


def _to_text(cell: Any) -> str:
    return "" if is_empty(cell) else normalise_cell(cell)


def _parse_seconds(text: str, unit: str | None) -> float | None:
    """Parse a time to live; None if there is no expiry."""
    if text in UNSET_CELLS:
        return None
    # Only texts with a valid unit are returned, as integers in `own_unit`. So the first entry is the cell
    # itself if it has a unit, and otherwise the cell with `unit` appended. `UNITS` is in nanoseconds.
    durations, own_unit = rewrite_durations([text, f"{text}{unit}"])
    if not durations:
        raise ValueError(f"{text[:40]!r} is not a duration with a unit")
    seconds = int(next(iter(durations.values()))) * UNITS[own_unit] / UNITS["s"]
    if seconds >= _MAX_TTL_SECONDS:
        raise ValueError(f"{text[:40]} may be the time of expiry")
    return (int(seconds) if seconds.is_integer() else seconds) or None


def choose_tolerance(log: Log) -> None:
    """Narrow the tolerance for early expiry, if the default of 1 second is too wide for the times to live.

    The tolerance is how much too early a key may expire without a violation. With the default, a key that
    should live for 0.5 s could vanish at once. So the tolerance becomes a tenth of the shortest time to live,
    here 0.05 s, but no less than the resolution of the log's times. The option `late` keeps the tolerance for
    late expiry at 1 second.
    """
    if "ttl" not in log.details.arguments:
        return
    codes = np.unique(log.details.arguments["ttl"][log.mark_arguments("ttl")])
    shortest = min(map(log.history.values.value, codes.tolist()))
    tick = max(map(log.table.resolution, log.table.headers("time", "invoked", "returned"))) / UNITS["s"]
    if (tolerance := max(round(shortest / 10, 9), tick)) < 1:
        log.details.options |= {"tolerance": tolerance, "late": 1}


def read_lease(log: Log, column: Field, role: str) -> None:
    """Read the id of each call's lease. As in etcd, 0 means none."""
    column = log.take_cells(column, role, "put", "cas", *LEASE_FUNCTIONS)
    if "grant" not in log.history.functions and not log.is_named(role):
        raise HistoryError(f"no row grants a lease, so {column.header} may be a duration")
    codes = log.encode(column, parse_tag)
    log.details.arguments.add(role, (codes != NIL) & (codes != 0), codes)
    log.use(column, role)


def _read_argument(
    name: str, functions: tuple[str, ...], parse: Callable[[Any], Any], log: Log, column: Field, role: str
) -> None:
    codes = log.encode(log.take_cells(column, role, *functions), parse)
    if (codes != NIL).any():
        log.details.arguments.add(name, codes != NIL, codes)
        log.use(column, role)


read_prefix: Final = partial(_read_argument, "prefix", ("list", "watch", "delete_prefix"), str)
read_limit: Final = partial(_read_argument, "limit", ("list",), parse_count)
read_stream: Final = partial(_read_argument, "stream", ("watch",), parse_identifier)
read_from_revision: Final = partial(
    _read_argument, "from", ("watch",), lambda cell: parse_count(cell) or None
)


def check_requests(log: Log) -> None:
    history, has = log.history, log.mark_arguments
    fix = "name its column, as in {columns=ttl=...:s}; then an empty cell means no expiry"
    lacks_ttl = log.mark_commands(*EXPIRING_COMMANDS, "grant", "touch") & ~has("ttl")
    lacks_ttl[log.details.deletions] = False
    log.reject(lacks_ttl & (not log.is_named("ttl")), "the row has no time to live", fix)
    fix = "name its column: {columns=if_value=...} or {columns=if_match=...}"
    is_cas = log.mark_commands(*STORE_COMMANDS["cas"])
    log.reject(is_cas & ~has(*CONDITIONS), "cas has no condition", fix)
    fix = "name its column: {columns=lease=...}"
    log.reject(log.mark_ok(*LEASE_FUNCTIONS) & ~has("lease"), "the row has no lease", fix)
    log.reject(history.calls("put", "cas") & has("ttl") & has("lease"), "the write has a ttl and a lease")
    has_key, key = history.key != NIL, log.table.roles.header("key")
    fix = f"if it is a prefix, use {{columns=key={key},prefix={key}}}"
    log.reject(history.calls("list") & has_key & ~has("prefix"), "the listing has a key", fix)
    is_keyless = history.calls("list", *LEASE_FUNCTIONS) | (history.calls("delete_prefix") & has("prefix"))
    log.reject(~has_key & ~is_keyless, "the row has no key")
    log.reject(has_key & history.calls(*LEASE_FUNCTIONS), "the call on a lease has a key")
    if log.table.has("argument"):
        log.reject(~history.calls("put", "cas") & (history.argument != NIL), "the argument is not understood")
