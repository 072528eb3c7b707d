"""Patterns that classify error messages: did the call have no effect, an unknown one, or find nothing?

They are searched for in a message in lower case, as `words.normalise_cell` returns it:

>>> bool(TIMEOUT_TEXT.search("context deadline exceeded")), bool(REJECTION_TEXT.search("write conflict"))
(True, True)

A message may match several patterns. `histories/tables/statuses.py` decides which one counts.

The numbers in the patterns are status codes:

    HTTP       404 and 410 not found, 408 and 499 timeouts, 412 precondition failed, 5xx server errors
    gRPC       5 not found, 6 already exists, 9 failed precondition, 10 aborted
    SQLSTATE   02000 no data, 23505 unique violation, 40001 serialization failure, 40P01 deadlock
"""

import re
from typing import Final

ERROR_TEXT: Final = re.compile(
    r"time.?out|timed.?out|deadline|refused|unavailable|exception|error|(?<![a-z])fail(ed|ure)?\b|\bfatal\b"
    r"|abort|reject|conflict|roll.{0,3}back|reset by|connection.?reset|broken pipe|could ?n.t|cannot"
    r"|unable to|unreachable"
)
"""The text may report an error, whatever its column."""
FAILURE_TEXT: Final = re.compile(
    r"fail|reject|refus|denied|abort|conflict|time.?out|timed.out|deadline|exception"
)
"""The text says that a call did not succeed. The word `error` does not suffice: it may be a log level."""
TIMEOUT_TEXT: Final = re.compile(
    r"time.?out|timed.?out|deadline|reset by|broken pipe|\beof\b"
    r"|connection.(reset|lost|closed)|lost.connection"
    r"|no.(reply|response)|indeterminate|ambiguous|unavailable|(^|(status|code|http)\W{1,3})(408|499|5[0-9]{2})\b"
)
"""The client got no definite reply."""
REFUSED_CONNECTION: Final = re.compile(r"conn(ection)?.?refused|connectexception")
"""The request did not reach the system, unless the client had tried before."""
TURNED_AWAY_TEXT: Final = r"^(refused|rejected)\W*$|too.?many.?requests|rate.?limit|throttl"
"""The server did not process the request, as under a rate limit. That says nothing about the data."""
REJECTION_TEXT: Final = re.compile(
    r"conflict|precondition|condition.{0,3}check|reject|abort|roll.{0,3}back|serializ|deadlock|duplicate|exhausted"
    r"|denied|forbidden|mismatch|already|\b4(?!08|99)[0-9]{2}\b|\b(40(001|p01)|23505)\b|^(6|9|10)$"
    r"|\b(lock|lock.wait|statement).time.?out"
)
"""The call probably had no effect. Includes the codes of HTTP, gRPC and SQLSTATE."""
REFUSAL: Final = r"^412\b|precondition.?failed|conditional.?check.?failed|condition.?not.?met|^not.stored$"
"""On a conditional write, the condition was false."""
LIKELY_REFUSAL: Final = r"conflict|already.?exists|mismatch|failed.precondition"
"""On a conditional write, the condition was probably false."""

PLAINLY_MISSING: Final = re.compile(r"not.?found|no.?such|not.?exist")
"""Nothing was found. These phrases are clear enough to count in any column."""
PERHAPS_MISSING: Final = re.compile(
    r"not.?found|no.?such|not.?exist|n't.exist|no.?(rows|key|node|data|value|entry)|key.?error|enoent"
    r"|miss(?!ion)|absent|empty|unknown.key|(?<!\w )\bnil\b(?! pointer)|^(404|410|5|02000)$"
    r"|(status|code|http)\W{1,3}404\b"
)
"""Perhaps nothing was found. Vague words, such as a cache's `MISS`, count only in outcomes and messages."""
SERVER_MISSING: Final = re.compile(
    r"no.?such.?host|no.?nodes?.?(was.|were.)?available|empty.(reply|response)"
    r"|(host|leader|replica|route|session|shard|region|server|peer).?(was.|is.)?not.?found"
)
"""What is missing is a server, and not the data."""
