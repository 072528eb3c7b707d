"""The headers that give a column of a table its role, such as the process or the key.

A header is looked up as a whole, without case and punctuation (`words.normalise_name`). So `Client-ID`
becomes `clientid`, which is listed for the role `process`. The option `--columns ROLE=HEADER` overrides these
lists.
"""

from typing import Final

from dscheck.common.lexicon.times import TTL_UNITS
from dscheck.common.lexicon.words import word_set

_HEADERS: Final = {
    "process": "process client clientid thread threadid session sessionid worker goroutine sid user userid",
    "function": "function f op operation operationname method command cmd call",
    "key": "key k object register variable",
    "argument": "argument arg args input request parameter",
    "result": "result output returnvalue retval response ret",
    "value": "value v val",
    "outcome": "outcome status statuscode httpstatus ok success",
    "error": "error err exception errortype errormessage errorcode errmsg",
    "event": "type event phase",
    "time": "time timestamp ts at",
    "invoked": "invoked invoke invoketime start starttime started begin begintime calltime",
    "returned": "returned return returntime end endtime ended finish finished completed",
    "duration": "duration dur latency elapsed took",
    "call": "id callid requestid reqid operationid opid correlationid spanid",
    "transaction": "transaction transactionid txn txnid tid",
    "micro": "micro ops operations microoperations",
    "begin_stamp": "beginstamp sts startts begints",
    "ttl": "ttl ttlseconds ttlsec expire expires expiry expiration expiresin expiresat",
    "commit_stamp": "commitstamp cts committs",
}
ROLE_HEADERS: Final = {role: tuple(headers.split()) for role, headers in _HEADERS.items()}
"""The headers that imply each role in any table.

These roles are not obvious from their names:

    value                        the argument of a write, and the result of a read
    event                        whether the row is a call or its return, if each has a row of its own
    call                         the id of a request, which links those two rows
    micro                        the list of a transaction's reads and writes
    begin_stamp, commit_stamp    the database's own timestamps of a transaction
"""

_STORE_HEADERS: Final = {
    "if_absent": "ifabsent ifnotexists onlyifabsent createonly nx",
    "if_present": "ifpresent ifexists onlyifpresent xx",
    "if_value": "ifvalue expected expectedvalue",
    "if_match": "ifmatch ifversion ifrevision ifgenerationmatch expectedversion expectedrevision "
    "expectedmodrevision expectedgeneration expectedetag comparerevision comparemodrevision compareversion",
    "if_none_match": "ifnonematch",
    "version": "etag version rowversion resourceversion generation",
    "mod_revision": "modrevision modrev",
    "create_revision": "createrevision",
    "writes": "",
    "revision": "revision rev headerrevision storerevision",
    "succeeded": "succeeded applied swapped",
    "previous": "prev previous prevvalue previousvalue oldvalue",
    "count": "deleted deletedcount numdeleted rowsaffected",
    "lease": "lease leaseid",
    "prefix": "prefix",
    "limit": "limit maxkeys",
    "keys": "keys listedkeys contents",
    "more": "more hasmore truncated istruncated",
    "watch": "watchid",
    "from_revision": "fromrevision startrevision",
    "change": "change event eventtype type",
}
STORE_ROLES: Final = tuple(_STORE_HEADERS)
"""The further roles in the log of a key-value store with versions, conditions or expiry.

These roles are not obvious from their names:

    if_*                    a condition of the request; `if_match` is the version that a write expects
    version                 an opaque tag of the key's value
    revision                the store's counter of changes, after the call
    mod_revision            that counter at the key's last write; `create_revision`, at its creation
    writes                  etcd's count of the writes of a key. It has no header of its own: etcd calls it
                            `version`, which is read so if the table has the two roles above too.
    succeeded               whether the condition was true
    previous, count         the value before a write, and the number of deleted keys
    prefix, limit           what a listing selects
    keys, more              what it returned, and whether that page is incomplete
    watch, from_revision    the id of a watch, and the revision at which it starts
    change                  whether a watch's event is a put or a delete
"""
STORE_ROLE_BY_HEADER: Final = {name: role for role, names in _STORE_HEADERS.items() for name in names.split()}
"""The role that a header suggests in such a log. The column gets it only if its cells fit too."""
TTL_HEADER: Final = rf"ex|px|(ttl|timetolive|expires?(in|after))({'|'.join(sorted(TTL_UNITS))})?"
"""Matches the whole header of a time to live in such a log, such as `px` or `expiresinms`."""

REQUEST_GROUPS: Final = word_set("request req input args params options opts")
"""The parents of a request's fields, as in `request.ttl`."""
REPLY_GROUPS: Final = word_set("response resp reply output result")
"""The parents of a reply's fields, as in `response.etag`."""
NEUTRAL_GROUPS: Final = word_set("header headers grpc attributes fields")
"""The parents that the fields of both a request and a reply may have, as in `headers.etag`."""

PAIR_NAME_FIELDS: Final = ("key", "name", "field", "Key", "Name")
"""The exact fields for the name in a list of pairs, such as `[{"key": "ttl", "value": 5}]`, best first."""
PAIR_VALUE_FIELDS: Final = ("value", "Value")
"""The exact fields for the value in such a list."""
