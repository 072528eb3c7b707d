"""The words in the names of times, durations and their units, and in dates."""

from typing import Final

from dscheck.common.lexicon.words import word_set

TIME_WORDS: Final = word_set("t ts at time timestamp date datetime")
"""A point in time."""
NON_TIME_WORDS: Final = word_set("id bytes size")
"""With one of these, a name is that of no time: `request_id`, `sent_bytes`."""
SEQUENCE_WORDS: Final = word_set("seq seqno sequence lamport clock order")
"""A logical time."""
START_WORDS: Final = word_set("start started begin began invoke invoked call sent request req")
"""The time of an invocation."""
END_WORDS: Final = word_set("end ended finish finished return returned done stop completed")
"""The time of a return."""
BOUND_WORDS: Final = word_set("start started begin end ended finished")
"""The start or the end of a call, even beside a unit.

`start_ms` is a time, while `request_ms` may be a duration.
"""

DURATION_WORDS: Final = word_set("duration elapsed latency")
"""A duration, in any program."""
LATENCY_WORDS: Final = DURATION_WORDS | word_set("dur lat took rtt")
"""A duration, also as logs abbreviate it."""
DURATION_GROUP_STEMS: Final = ("latenc", "duration", "timing")
"""The start of the name of a group of durations, as in `latencies.request`."""
OTHER_TIME_STEMS: Final = DURATION_WORDS | word_set("expir deadline until timeout ttl")
"""A name that contains one of these is not the time of its event: `expires_at`, `elapsed_time`."""

UNIT_WORDS: Final = {
    "s": word_set("s sec secs seconds"),
    "ms": word_set("ms msec millis milliseconds"),
    "us": word_set("us usec micro micros microseconds"),
    "ns": word_set("ns nano nanos nanoseconds"),
}
"""The spellings of each unit of time, by its symbol."""
FINE_UNIT_WORDS: Final = word_set("us ns usec nsec micros nanos")
"""Units that suggest a measured latency, which a check can ignore, rather than a time to live."""
TTL_UNITS: Final = {
    **dict.fromkeys(UNIT_WORDS["s"] | {"ex"}, "s"),
    **dict.fromkeys(UNIT_WORDS["ms"] | {"px"}, "ms"),
    "us": "us",
    "ns": "ns",
}
"""The unit that the last word in the header of a time to live implies. `ex` and `px` are options of Redis."""

MONTHS: Final = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
"""The months in a date."""
UTC_NAMES: Final = ("Z", "z", "UTC", "GMT", "UT")
"""The names of UTC after a time of day."""
