"""Read the conditions on versions in a key-value store's table: HTTP's If-Match and If-None-Match.

    op   key  value  if_match
    put  x    a      e1          {"value": "a", "if_version": "e1"}
    put  x    b      *           {"value": "b", "if_present": True}

On the right is the argument that each write gets.
"""

from dscheck.common.account import Guess
from dscheck.common.option_names import format_option
from dscheck.histories.formats.columns.key_value.log import Log
from dscheck.histories.formats.columns.key_value.requests import parse_tag
from dscheck.histories.formats.columns.key_value.translation import UNSET
from dscheck.histories.formats.columns.key_value.versions import READS, note_compression_suffixes
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.tables.fields import Field
from dscheck.histories.values import NIL


def read_if_match(log: Log, column: Field, role: str) -> None:
    """Read the version that each write expects. As in HTTP, `*` means that the key must exist."""
    code, arguments = log.history.values.code, log.details.arguments
    tags = log.encode(log.take_cells(column, role, "put", "delete"), parse_tag)
    is_any, is_zero = tags == code("*"), tags == 0
    # A read has no such condition. If reads fill the column anyway, the logger writes defaults, so the 0 of a
    # write may be a default too.
    if not log.is_named(role):
        is_default = column.filled[log.calls] & log.history.calls(*READS) & is_zero.any()
        log.reject(is_default, f"0 in {column.header} may be no condition")
    arguments.add("if_present", is_any, code(True))
    arguments.add("if_version", (tags != NIL) & ~is_any, tags)
    note_compression_suffixes(log, column, "if_version", tags)
    log.use(column, role)


def read_if_none_match(log: Log, column: Field, role: str) -> None:
    """Read HTTP's If-None-Match.

    On a write, `*` means that the key must be absent. On a read, the status 304 means that the key has this
    version.
    """
    history, code = log.history, log.history.values.code
    tags = log.encode(log.take_cells(column, role, "put", "get", "head"), parse_tag)
    is_any, is_put = tags == code("*"), history.calls("put")
    log.reject(is_put & (tags != NIL) & ~is_any, f"{column.header} of a write is not *")
    log.details.arguments.add("if_absent", is_put & is_any, code(True))
    is_unchanged = ~is_put & (tags != NIL) & log.mark_statuses(r"^304\b|not.?modified")
    log.treat_as_result(is_unchanged, "the key has that version")
    log.details.results.add("exists", is_unchanged, code(True))
    log.details.results.add("version", is_unchanged & ~is_any, tags)
    note_compression_suffixes(log, column, "version", tags)
    log.use(column, role)


def resolve_version_zero(log: Log) -> None:
    """Read the expected version 0 as "if absent", unless entries have that version, as in ZooKeeper."""
    arguments, versions = log.details.arguments, log.details.results.get("version")
    if "if_version" not in arguments or (versions is not None and (versions == 0).any()):
        return
    is_zero = arguments["if_version"] == 0
    if is_zero.any():
        arguments.add("if_version", is_zero, UNSET)
        arguments.add("if_absent", is_zero, log.history.values.code(True))
        log.guesses.append(Guess("expected version 0", "if absent"))
        column = log.candidates["if_match"][0]
        # Stores that speak of a revision or a generation, as etcd does, define 0 as "absent".
        if not log.is_named("if_match") and not column.header_words & {"revision", "generation"}:
            remedy = ColumnRemedy(f"if it does, use {format_option('columns', f'if_match={column.header}')}")
            log.note_uncertain(
                "if_absent", is_zero, f"0 in {column.header}, which may not mean absent", remedy
            )
