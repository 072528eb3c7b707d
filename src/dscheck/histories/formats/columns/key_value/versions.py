"""Read the versions in a key-value store's table into the results of its operations.

    op   key  value  version
    put  x    a      1
    put  x    b      2
    get  x    b      2

The header does not suffice: `version` may be that of the application. But here it changes with each write,
and the read repeats that of the write it saw. So it is the version of the entry. If reads instead repeat the
numbers of writes to other keys, a column `revision` is that of the whole store. Unless the user names a
column, its cells must show what it is.
"""

from typing import Final

import numpy as np

from dscheck.common.lexicon.words import normalise_name
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import count_omission
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.key_value.log import Log
from dscheck.histories.formats.columns.key_value.requests import parse_count, parse_tag
from dscheck.histories.formats.columns.key_value.version_order import doubt_order
from dscheck.histories.formats.columns.key_value.version_patterns import (
    fits_entries,
    fits_store,
    has_unwritten_versions,
    is_store_wide,
    mark_hits,
    mark_writes,
)
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.tables.fields import Field
from dscheck.histories.values import COMPOUND, NIL, Codes

READS: Final = ("get", "head", "watch")
_ENCODINGS: Final = ("gzip", "-br", "deflate", "zstd")
"""What web servers append to the ETag of a compressed response."""


def note_compression_suffixes(log: Log, column: Field, name: str, tags: Codes) -> None:
    """Note the tags that end like `-gzip` as uncertain: a web server may have added that suffix."""
    if log.is_named("version"):
        return
    value = log.history.values.value
    texts = np.unique(tags[tags >= COMPOUND]).tolist()
    rows = np.isin(tags, [tag for tag in texts if str(value(tag)).endswith(_ENCODINGS)])
    remedy = ColumnRemedy(
        f"remove them; if they are a part of the version, use {format_option('columns', 'version=...')}"
    )
    log.note_uncertain(
        name, rows, f"the suffixes in column {column.header}, which may name a compression", remedy
    )


def read_version(log: Log, column: Field, role: str) -> None:
    """Read a column whose header suggests the role `version`, `mod_revision` or `revision`.

    `version` is any tag of the entry. `mod_revision` is the store's revision at the entry's last write.
    `revision` may be either of those, or the store's revision at the time of the call. The first case that
    applies decides:

        role          evidence                                                the column is read as
        revision      it is named, or its header has "header" or "store",     the store's revision
                      or a column `mod_revision` was read before it
        any           it is named                                             what the role says
        revision      reads have numbers that no write of their key has       the store's revision, if it fits
        any           the cells do not behave like versions of entries        nothing: HistoryError
        mod_revision  (no more is needed)                                     mod_revision
        revision      the log has watches, and all keys share one counter     mod_revision
        any           (no more is needed)                                     a tag

    A tag need not rise. So unless the last case is an ETag, `doubt_order` looks for numbers that do not.
    """
    column = log.take_cells(column, role, *log.history.functions)
    is_etag = normalise_name(column.header).endswith("etag")
    codes = log.encode(column, parse_tag if role == "version" else parse_count)
    if role == "version" and log.has_versions:
        raise HistoryError(f"{column.header} is a second column of versions", fix="name only one")
    if role == "revision" and (
        log.is_named(role) or log.has_revisions or column.header_words & {"header", "store"}
    ):
        _add_store_revisions(log, column, codes)
    elif log.is_named(role):
        _add_entry_versions(log, column, codes, role)
    elif role == "revision" and has_unwritten_versions(log, codes):  # so it is not that of the entry
        if not fits_store(log, codes):
            raise _build_version_question(column)
        _add_store_revisions(log, column, codes)
    elif not fits_entries(log, codes, is_evident=is_etag or role == "mod_revision"):
        raise _build_version_question(column)
    elif role == "mod_revision" or (
        role == "revision" and "watch" in log.history.functions and is_store_wide(log, codes)
    ):
        _add_entry_versions(log, column, codes, "mod_revision")
    else:
        _add_entry_versions(log, column, codes, "version")
        if not is_etag:
            log.omissions += doubt_order(log, column, codes)


def read_entry_number(log: Log, column: Field, role: str) -> None:
    """Read etcd's `create_revision`, or the role `writes`, which counts the writes of a key."""
    if not log.has_revisions:
        raise HistoryError(f"{column.header} needs revisions", fix="use {columns=mod_revision=...}")
    codes = log.encode(log.take_cells(column, role, *READS), parse_count)
    name = "created" if role == "create_revision" else role
    log.details.results.add(name, log.mark_ok(*READS) & (codes > 0), codes)
    log.use(column, role)


def _build_version_question(column: Field) -> HistoryError:
    fix = f"use {{columns=version={column.header}}}, or the role mod_revision or revision"
    return HistoryError(f"{column.header} may not be the version of the key", fix=fix)


def _add_store_revisions(log: Log, column: Field, codes: Codes) -> None:
    """Add the cells to the results as the store's revision. That of a watch's event is also the entry's."""
    is_event = log.history.calls("watch")
    log.details.results.add("revision", (codes > 0) & ~is_event, codes)
    if not log.has_versions:
        log.details.results.add("version", (codes > 0) & is_event, codes)
    log.details.options["versions"] = "revisions"
    log.has_versions = True
    log.use(column, "revision", "the store's revision after the call")


def _add_entry_versions(log: Log, column: Field, codes: Codes, role: str) -> None:
    is_given = codes != NIL
    # 0 stands for no version, unless reads find entries that have it
    if role == "mod_revision" or not (codes[mark_hits(log)] == 0).any():
        is_given &= codes != 0
    has_entry = mark_writes(log) | mark_hits(log) | log.history.calls("watch")
    log.details.results.add("version", is_given & has_entry, codes)
    note_compression_suffixes(log, column, "version", codes)
    unchecked = is_given & ~has_entry & log.mark_ok(*log.history.functions)
    reason = f"{column.header} of a call that neither wrote nor found a value"
    log.omissions.append(count_omission(int(unchecked.sum()), "cell", reason, name="unchecked-versions"))
    if role == "mod_revision":
        log.details.options["versions"] = "revisions"
    log.has_versions = True
    log.use(column, role, "that of the key's last write")
