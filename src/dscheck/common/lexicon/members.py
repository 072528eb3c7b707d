"""The words in the fields and docstrings of a Python object whose concurrent calls are tested.

`@linearizable` compares the results of concurrent calls with those of a sequential run. If a call returns
`Stats(size=3, waits=2)`, then `size` must agree, but `waits` need not: it is 0 in every sequential run. These
lists recognise the fields that depend on how calls overlap by the words in their names.
"""

import re
from typing import Final

from dscheck.common.lexicon.times import DURATION_WORDS
from dscheck.common.lexicon.words import word_set

ID_WORDS: Final = word_set("id ident uuid uid guid token nonce seq serial")
"""A generated id. Overlapping calls may take theirs in any order, so it only matters which ids are equal."""
REFERENCE_WORDS: Final = word_set("id pk rowid lastrowid ref parent")
"""The last word in the name of a field that may hold the id of a row."""
CONTENTION_WORDS: Final = word_set("waits waited contended contention contentions stalls")
"""A cumulative statistic of waiting."""
RETRY_WORDS: Final = DURATION_WORDS | word_set("attempts retries delay backoff slept wait")
"""How often or how long a call has tried, which is more if another call interferes."""
CACHE_HIT_WORDS: Final = word_set("cache cached hit")
"""Whether a call has found its result in a cache."""
WAIT_VERBS: Final = word_set("wait blocked queued")
"""These name a statistic of waiting only together with one of `STATISTIC_WORDS`, as in `wait_time`."""
STATISTIC_WORDS: Final = word_set("count total time seconds ms ns duration max")
"""A count, a sum or a maximum."""
IN_PROGRESS_WORDS: Final = word_set("waiting waiters pending tasks flight inflight")
"""A count of the calls in progress."""
UNSAFE_DISCLAIMER: Final = re.compile(
    r"not thread.?safe|unsafe|caller must|must hold|not synchroni", re.IGNORECASE
)
"""Matches a docstring that warns against concurrent calls."""
