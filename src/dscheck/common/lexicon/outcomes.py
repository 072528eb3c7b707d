"""The words for how a call ended: in the header of a column, and as a status in its cells.

The header says how to read the cells: 1 means success under `acked`, but failure under `failed`, and under
`rc` success is 0. A status such as `ok`, `aborted` or `timeout` has its meaning under any header.
"""

from typing import Final

from dscheck.common.lexicon.cells import PLACEHOLDERS, TRUE_CELLS
from dscheck.common.lexicon.words import word_set

# In a header, which is split into lower-case words: `exitCode` has "exit" and "code"

SUCCESS_WORDS: Final = word_set(
    "ok okay success successful succeeded ack acked acknowledged committed applied done complete completed "
    "accepted confirmed passed worked swapped matched written stored acquired affected"
)
"""A column in which true means success."""
ERROR_WORDS: Final = word_set("error err errno exception failure")
"""A column of errors."""
TIMEOUT_WORDS: Final = word_set("timeout timedout timed")
"""A column in which true means that there was no reply."""
FAILURE_WORDS: Final = (
    ERROR_WORDS
    | TIMEOUT_WORDS
    | word_set("fail failed errors errored fault aborted rejected rolled rollback cancelled canceled")
)
"""A column in which true means anything but success."""
RETURN_CODE_WORDS: Final = word_set("rc retcode returncode exitcode sqlstate")
"""A column of return codes."""
CODE_WORDS: Final = RETURN_CODE_WORDS | word_set("grpc errno exit")
"""Any column of codes in which zero means success."""
OUTCOME_WORDS: Final = RETURN_CODE_WORDS | word_set("outcome status verdict")
"""A column of outcomes, whether good or bad."""
COMMON_OUTCOME_WORDS: Final = word_set("status code outcome success rc")
"""The most common names of such a column."""
STATEMENT_WORDS: Final = word_set("sql txn tx op request db")
"""On their own, these name what was sent (`sql`, `txn`).

With another word, they may name an outcome (`sql_code`).
"""
WEAK_OUTCOME_WORDS: Final = STATEMENT_WORDS | word_set(
    "code state res result response resp reply return exit http grpc rpc is was sc"
)
"""These suggest an outcome only if the header has no other words: `exit_code`, but not `zip_code`."""

# In a cell, in lower case and without surrounding spaces. Numbers of three digits are HTTP statuses.

PLAIN_OK_STATUSES: Final = word_set("ok success")
"""Success, in whichever column."""
OK_STATUSES: Final = PLAIN_OK_STATUSES | TRUE_CELLS | word_set("succeeded committed commit done unset stored")
"""Success, in a column of outcomes."""
FAILED_STATUSES: Final = word_set("fail failed aborted abort rejected")
"""The call had no effect."""
UNKNOWN_STATUSES: Final = word_set(
    "info unknown timeout timed_out pending crashed error exception indeterminate cancelled canceled "
    "unavailable deadline_exceeded internal 408 499"
)
"""The call may have had its effect. `info` is Jepsen's word for that."""
NOT_FOUND_CODES: Final = word_set("404 410")
"""Nothing was found, in HTTP."""
NOT_FOUND_STATUSES: Final = NOT_FOUND_CODES | word_set("not_found notfound absent")
"""Nothing was found."""
REJECTED_STATUSES: Final = word_set(
    "conflict already_exists failed_precondition precondition_failed failure not_stored ko"
)
"""The call probably had no effect."""
ACCEPTED_STATUSES: Final = word_set("202 303")
"""The call probably had its effect, or will have it."""
TURNED_AWAY_STATUSES: Final = word_set("400 401 403 429")
"""The server did not process the request, which says nothing about the data."""
ZERO_CODES: Final = word_set("0 00000")
"""Success, in a column of codes. 00000 is the SQLSTATE for it."""
NO_ERROR_CELLS: Final = PLAIN_OK_STATUSES | PLACEHOLDERS | word_set("no f 00000")
"""The texts that mean "no error" in a column of errors."""

# As the reply to a conditional write, exactly

APPLIED_REPLIES: Final = (True, 1, "OK", "ok", "STORED")
"""The condition was true."""
REFUSED_REPLIES: Final = (False, 0, "NOT_STORED")
"""The condition was false."""
_ACKNOWLEDGEMENTS: Final = frozenset({"ok", "done", "success", "succeeded", "stored", "acknowledged", "ack"})
"""Results that only say that a call succeeded."""


def is_acknowledgement(value: object) -> bool:
    return isinstance(value, bool) or (
        isinstance(value, str) and value.lower().strip(":+ ") in _ACKNOWLEDGEMENTS
    )
