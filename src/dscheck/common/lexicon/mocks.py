"""The words in the name of a mock that excuse a surplus call.

`@interleavings` compares the calls of mocks with those of the serial orders. A mock has no behaviour that
shows what the real function would do, so any difference fails, except for the few calls that these lists and
the test's own set-up identify together. A word that some service uses for an effect does not belong here.
"""

from typing import Final

from dscheck.common.lexicon.words import word_set

LOGGER_NAMES: Final = word_set("log logger logging")
"""The last word in the name of an object whose methods `info`, `error` and the like only log."""
TELEMETRY_NAMES: Final = word_set("metrics statsd prometheus telemetry tracer span sentry sentry_sdk")
"""The whole name of an object whose calls only report on the program."""
READING_WORDS: Final = word_set(
    "get fetch read find lookup list query search select retrieve is has exists json "
    "now utcnow today time monotonic random randint uniform uuid"
)
"""The first word of a function that changes nothing, provided that the test supplies its result."""
IDEMPOTENCY_WORDS: Final = word_set("idem idempotency idempotence idempotent dedup dedupe deduplication")
"""In the name of an argument: the receiver ignores a second call with the same value."""
KEY_WORDS: Final = word_set("key id token")
"""The last word in the name of such an argument, unlike that in `dedupe_seconds`."""
