"""The spellings of null, true, false and log levels in a cell of a log.

In a column of values, `True` and `true` may be different values, so the first lists are compared exactly. The
others are for columns such as a flag or a status, whose cells are put in lower case first.
"""

from typing import Final

from dscheck.common.lexicon.words import word_set

# Exact spellings, for cells that may hold values

NULLS: Final = ("", "nil", "null", "None", "NULL")
"""Null in any column."""
AMBIGUOUS_NULLS: Final = word_set(r"<nil> (nil) \N undefined none Null Nil NIL <null> (null)")
"""Null in Go, redis-cli, database dumps and others. They could also be real values."""
NOT_AVAILABLE: Final = word_set("NaN nan <NA> NA")
"""Null in pandas and R."""
BOOLEAN_SPELLINGS: Final = (("true", "false"), ("True", "False"), ("TRUE", "FALSE"))
"""The pairs in which programs write Booleans."""
ALL_BOOLEANS: Final = {word: word.lower() == "true" for words in BOOLEAN_SPELLINGS for word in words}
"""The value of each of those spellings."""
POSTGRES_BOOLEANS: Final = {"t": True, "f": False}
"""Booleans in PostgreSQL's output. They could also be real values."""

# In lower case, for cells that hold no values

TRUE_CELLS: Final = word_set("true t yes 1")
"""A flag that is set."""
FALSE_CELLS: Final = word_set("false f no 0")
"""A flag that is not set."""
FLAG_CELLS: Final = dict.fromkeys(FALSE_CELLS, False) | dict.fromkeys(TRUE_CELLS, True)
"""The value of each spelling of a flag."""
PLACEHOLDERS: Final = word_set("- n/a")
"""What logs write for a field that does not apply."""
UNSET_CELLS: Final = word_set("0 -1 false")
"""What programs log for a number that was not given, such as a time to live."""
NULL_PATTERN: Final = r"[<(]?(nil|null|none|nan|n/?a|undefined)[>)]?|\\n|-|\[\]|\{\}"
"""Matches the whole of any null, placeholder or empty collection."""
EMPTY_QUEUE_PATTERN: Final = (
    r"false|0|-1|nothing|eof|timed?.?out|(no|none).?(messages?|msgs?|elements?|items?|jobs?|tasks?|available)"
)
"""Matches the whole of the further results by which a queue or a stack says that it is empty."""
LOG_LEVELS: Final = word_set("trace debug info notice warn warning error")
"""The levels of a logger."""
