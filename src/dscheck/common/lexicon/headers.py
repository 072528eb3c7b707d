"""The words in a header that suggest what its column is about.

The header `TenantID` has the words `tenant` and `id`. The first is in `SCOPE_WORDS`, so the column may be a
namespace of keys. A word is only a hint: it may be in several lists, and the readers also examine the cells.
"""

from typing import Final

from dscheck.common.lexicon.times import DURATION_WORDS
from dscheck.common.lexicon.words import word_set

# What an operation acts on

KEY_WORDS: Final = word_set("key queue topic lock resource counter object register partition doc pk")
"""The object of an operation."""
POSSIBLE_KEY_WORDS: Final = KEY_WORDS | word_set(
    "keys item name path uri url account document row record entity obj reg var cell slot address addr "
    "location loc file sku set list target"
)
"""Perhaps the object of an operation."""
SCOPE_WORDS: Final = word_set("table bucket namespace ns keyspace tenant db database collection queue topic")
"""A namespace of keys."""
TRANSACTION_ABBREVIATIONS: Final = word_set("tx txn trx xid txid")
"""A transaction, in the usual short forms."""
TRANSACTION_WORDS: Final = TRANSACTION_ABBREVIATIONS | word_set("xact trans transaction gtid uow")
"""A transaction."""

# Its arguments and results

VALUE_WORDS: Final = word_set("value val body payload data item element member amount delta new")
"""The value that is written or read."""
AMOUNT_WORDS: Final = word_set("amount amt delta by value n")
"""The amount that is added or transferred."""
RANGE_WORDS: Final = word_set("range prefix limit keys kvs contents")
"""A part of a listing, which a read of one key lacks."""
PRIORITY_WORDS: Final = word_set("priority prio score rank weight")
"""The priority of an element in a queue."""
FIRST_OPERAND_WORDS: Final = word_set("old expected expect from src source prev compare")
"""The first of two operands: the old value of a compare-and-set, or the source of a transfer."""
EXPECTED_VALUE_WORDS: Final = word_set("match if where expected old")
"""The value that a plain write expects, which makes it a compare-and-set."""
CONDITION_WORDS: Final = word_set("if prev expect expected")
"""A condition on a write."""
ONLY_IF_ABSENT: Final = r"(?i)\bnx\b|none.?match|not.?exist|absent|\bcreate\b"
"""Matches "only if absent" in Redis, HTTP, DynamoDB and Java, in a whole header or in its cells."""
EXPIRY_WORDS: Final = word_set("ttl lease expire expires expiry expiration exptime")
"""The lifetime of a key."""
PARAMETER_WORDS: Final = (
    CONDITION_WORDS
    | EXPIRY_WORDS
    | word_set("previous old cond condition precondition nx xx age delta affected applied")
)
"""Anything that changes what a call does: a condition, an amount or a lifetime."""
VERSION_WORDS: Final = word_set("version ver revision rev etag generation lsn zxid fence fencing modified")
"""A version."""
SOFTWARE_WORDS: Final = word_set("http api app client server service sdk protocol tls schema build")
"""Beside one of these, a version is that of a program, and not of the data."""
DIGEST_WORDS: Final = word_set("checksum crc hash digest md sha")
"""A checksum."""
PRESENCE_WORDS: Final = word_set("found exists present")
"""A flag that is true if a read found something."""
BOOLEAN_RESULT_WORDS: Final = word_set("reply found acquired granted swapped applied")
"""The result of a function that returns true or false."""

# Where it ran

CLIENT_WORDS: Final = word_set("client thread worker session conn connection vu goroutine owner tid")
"""A client, which makes one call at a time."""
ADDRESS_WORDS: Final = word_set("addr address ip remote peer pid user process")
"""The origin of a call, which several clients may share."""
PLACE_WORDS: Final = (
    (CLIENT_WORDS - {"session", "vu", "owner"})
    | (ADDRESS_WORDS - {"user"})
    | word_set(
        "host hostname node server pod container instance machine replica upstream backend leader "
        "coordinator region zone az dc datacenter rack port served"
    )
)
"""A machine, process or connection at either end of a call."""

# What was measured

SIZE_WORDS: Final = word_set("bytes nbytes byte size sz length len kb")
"""A size."""
ATTEMPT_WORDS: Final = word_set("retry retries attempt attempts tries")
"""A count of attempts."""
MEASURE_WORDS: Final = SIZE_WORDS | ATTEMPT_WORDS | word_set("cpu mem memory redirects hops depth inflight")
"""A size, a load or a count of attempts."""
QUANTITY_WORDS: Final = (
    MEASURE_WORDS | DURATION_WORDS | word_set("rtt ttl ms us ns seconds port zip price amount")
)
"""Any number that is no status code, although it may look like one."""
ATTRIBUTE_WORDS: Final = SIZE_WORDS | word_set("time count code status type ms at")
"""A property of a thing, as opposed to its id: `tx_status` is no transaction id."""

# How it was sent and logged

CONTEXT_WORDS: Final = word_set(
    "level lvl levelname levelno severity log logger category caller file filename line lineno func module "
    "class source src component service svc app application build sdk api driver library "
    "cluster shard session user trace traceid traceparent span spanid request req rid correlation uuid "
    "agent ua useragent http method verb url uri path route endpoint protocol proto scheme transport "
    "encoding codec referer cipher browser os country facility"
)
"""The logger, the program, the trace or the protocol."""
CONTEXT_FLAG_WORDS: Final = word_set(
    "sampled sample sampling traced tls ssl https secure encrypted compressed gzip debug canary cache cached "
    "retried slow reused keepalive authenticated internal cold readonly read write mutation leader local "
    "alive resumed pipelined verbose warmup http ipv"
)
"""A flag that describes a call, and is not its outcome."""
MESSAGE_WORDS: Final = word_set("message msg detail details description")
"""A message."""
FREE_TEXT_WORDS: Final = MESSAGE_WORDS | word_set("text note comment event template")
"""Any text for people to read."""
FILLER_WORDS: Final = word_set("id ids name no num number count total in out is by enabled")
"""Words that say nothing on their own."""
