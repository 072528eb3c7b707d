"""The words that may appear in a log's column of functions or events, and that no data type declares.

For example, `begin` starts a transaction, `reply` marks a row as the return of a call, and Redis's `setnx` is
a `put` that writes only if the key is absent. The names and synonyms of a built-in function are not here, but
in its `Specification`.

A function is dscheck's own name for an operation of a data type, such as `put`. A command or verb is a name
that a log uses for it.
"""

from typing import Final

from dscheck.common.lexicon.times import END_WORDS, START_WORDS
from dscheck.common.lexicon.words import word_set

# Events

CALL_EVENTS: Final = START_WORDS | word_set(
    "invocation calling starting requested send enter entered entry before issued"
)
"""The words that mark a row as an invocation."""
RETURN_EVENTS: Final = (END_WORDS - {"done", "stop"}) | word_set(
    "response resp reply replied received exit exited after complete answer answered"
)
"""The words that mark a row as a return, without giving its outcome."""
ARROW_EVENTS: Final = {"->": "call", "-->": "call", "<-": "return", "<--": "return"}
"""The event that an arrow stands for."""
RESULT_MARKS: Final = word_set("=> -> <- <-- returned")
"""In a line of text, what precedes a result."""
REPLY_MARKS: Final = RESULT_MARKS | word_set("threw raised error:")
"""In a line of text, what precedes a result or an error."""

# Transactions

TRANSACTION_MARKERS: Final = {
    **dict.fromkeys(("begin", "start", "begin transaction", "start transaction"), "begin"),
    "commit": "commit",
    **dict.fromkeys(("abort", "rollback"), "abort"),
}
"""The names in the rows that begin or end a transaction."""
TRANSACTION_VERBS: Final = word_set("begin commit abort rollback")
"""The markers that show that a log has transactions. `start` does not: it may mark an invocation."""
STEP_SYNONYMS: Final = {
    "read": "r",
    "get": "r",
    "write": "w",
    "put": "w",
    "set": "w",
    "a": "append",
    "del": "delete",
}
"""The kind of step, such as a read ("r") or a write ("w"), that each name stands for inside a transaction."""

# Functions

ALWAYS_RETURNING: Final = word_set(
    "read get load dequeue pop peek poll pop_front pop_back receive consume members elements shift "
    "peek_front peek_back try_lock trylock try_acquire tryacquire acquire lock"
)
"""The functions that return something, and take no argument, in any data type.

If a table has one column for both arguments and results, the cell of such a function is its result. That is
less certain for `take` or `find`: a user's own function of that name may take an argument.
"""
FUNCTION_BY_VERB: Final = {
    "sadd": "add",
    "srem": "remove",
    "sismember": "contains",
    "smembers": "members",
    "setnx": "set",
    "select": "read",
    "update": "write",
    "replace": "write",
    "recv": "receive",
    "lpush": "push_front",
    "rpush": "push_back",
    "lpop": "pop_front",
    "rpop": "pop_back",
    "allocate": "generate",
    "compare_and_swap": "cas",
    "compare_exchange": "cas",
}
"""The functions that some commands of Redis and SQL, and some other verbs, probably stand for."""
COUNTING_COMMANDS: Final = word_set("sadd srem")
"""These return the number of elements that they added or removed."""
EXISTENCE_METHODS: Final = {"PUT": "add", "DELETE": "remove", "HEAD": "contains"}
"""The function of a set that each method of HTTP stands for in a log without GET.

Such a log shows no content, but only which objects exist.
"""

# Commands that neither add, deliver nor remove data; the names are in lower case and without separators

ACK_COMMANDS: Final = word_set("ack acknowledge basicack")
"""With these a consumer settles a delivered message, which the queue would otherwise deliver again."""
NACK_COMMANDS: Final = word_set("nack basicnack basicreject")
"""With these it gives a delivered message back."""
SETTLING_COMMANDS: Final = ACK_COMMANDS | NACK_COMMANDS
"""The acks and nacks."""
AUXILIARY_COMMANDS: Final = SETTLING_COMMANDS | word_set(
    "commit assign subscribe unsubscribe seek crash debugtopicpartitions peek size length stats connect "
    "disconnect reconnect ping heartbeat sleep noop wait await health healthcheck status compact vacuum "
    "analyze checkpoint snapshot backup gc sync fsync len isempty"
)
"""All commands that the checker accepts beside the functions of a data type."""

# Key-value stores; the names are in lower case and without separators, so `GetObject` is "getobject"

STORE_COMMANDS: Final = {
    "get": word_set("get read r load lookup find getobject"),
    "head": word_set("head exists headobject"),
    "put": word_set("put set write w store putobject setnx putifabsent setex psetex"),
    "cas": word_set("cas compareandset compareandswap"),
    "delete": word_set("delete del remove deleteobject"),
    "list": word_set("list range listobjects listobjectsv2"),
    "expire": word_set("expire redisexpire pexpire touch persist"),
    "grant": word_set("grant leasegrant"),
    "renew": word_set("renew keepalive leasekeepalive"),
    "revoke": word_set("revoke leaserevoke"),
    "watch": word_set("watch watchevent"),
}
"""The commands for each function of a store."""
STORE_FUNCTIONS: Final = {name: function for function, names in STORE_COMMANDS.items() for name in names}
"""The function of each command."""
CREATING_COMMANDS: Final = ("setnx", "putifabsent")
"""The commands that write only if the key is absent."""
CREATING_VERBS: Final = word_set("add insert create")
"""In a log that also has a plain write, these probably write only if the key is absent, as in memcached."""
CREATING_ENDINGS: Final = ("ifnotexists", "ifabsent", "ifmissing")
"""A command that ends in one of these writes only if the key is absent."""
EXPIRING_COMMANDS: Final = {
    "setex": "s",
    "expire": "s",
    "redisexpire": "s",
    "psetex": "ms",
    "pexpire": "ms",
    "leasegrant": "s",
}
"""The commands that need a time to live, with its unit."""
DELETING_COMMANDS: Final = word_set("expire redisexpire pexpire")
"""In Redis, these delete the key if the time is not positive. Elsewhere, 0 means no expiry."""
ZERO_IF_REFUSED_COMMANDS: Final = DELETING_COMMANDS | word_set("setnx persist")
"""In Redis, these return 0 if they had no effect. Elsewhere, 0 may mean success."""
WATCH_EVENTS: Final = {"put": True, "added": True, "modified": True, "delete": False, "deleted": False}
"""Whether the key exists after each kind of event that a watch reports."""
