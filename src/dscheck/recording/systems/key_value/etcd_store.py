"""etcd as the data type `versioned-kv`: translates calls into requests, and replies into results.

For example, `call("get", {"key": "k0"})` sends a range request for one key. An entry of the reply, here
without its base64, becomes a result with other names:

    etcd    {"value": "7", "mod_revision": "12", "create_revision": "4", "version": "3"}
    result  {"value": "7", "version": 12,        "created": 4,           "writes": 3}

So `version` means the revision of the last change in a history, but the number of writes in etcd. The gateway
writes 64-bit numbers as strings, and omits every field that is 0, false or empty.

The functions, with the fields of their arguments, are:

    get, range, delete     `key`, or `prefix`, or `start` and `end`; a read may be `at` a past revision
    put                    `key`, `value`, and perhaps a `lease`, whose end deletes the key
    txn                    the comparisons `if`, and the steps `then` and `else`, each with its function `f`
    grant, renew, revoke   `lease`; `grant` also has its `ttl` in seconds
    compact                `at`, the revision before which old versions are discarded
"""

from typing import Any, Final

from dscheck.recording.systems.key_value.etcd import EtcdSession
from dscheck.recording.systems.key_value.etcd_gateway import (
    GatewayError,
    GatewayStream,
    check_page,
    decode,
    encode,
    select_prefix,
    unwrap,
)
from dscheck.recording.systems.system import NoEffect

Fields = dict[str, Any]

_REQUESTS: Final = {"get": "range", "range": "range", "put": "put", "delete": "delete_range", "txn": "txn"}
"""etcd's request for each function on keys."""
_NUMBERS: Final = {"version": "mod_revision", "created": "create_revision", "writes": "version"}
"""etcd's names for the numbers of an entry."""
_TARGETS: Final = {"version": "MOD", "created": "CREATE", "writes": "VERSION"}
"""etcd's names for the same numbers in a transaction's comparison."""
_RELATIONS: Final = {"=": "EQUAL", "!=": "NOT_EQUAL", "<": "LESS", ">": "GREATER"}


class LeaseUnknown(NoEffect):
    """A renewal that the leader refused.

    That does not show that the lease has ended, since the leader may not have applied its grant yet. So the
    call is recorded as failed, and not with a result that the checker would rely on.
    """


class ForeignCompaction(NoEffect):
    """A read of a revision that another client of the user's cluster has compacted.

    The history lacks that compaction, so the result "compacted" would look wrong. The call fails instead.
    """


class EtcdStore:
    """The functions of `versioned-kv` on one session. The key of a call is a field of its argument."""

    def __init__(self, session: EtcdSession, *, is_linearizable: bool = False) -> None:
        """Reads use the run's read mode, unless `is_linearizable`.

        In the mode that etcd calls *serializable*, a node answers reads from its own, perhaps stale data.
        """
        self.session = session
        self._is_serializable = session.is_serializable and not is_linearizable
        self.is_shared = bool(session.key_prefix)
        """Whether it is a user's cluster, which others may write and compact. The run has a prefix there."""
        self._prefix = f"{session.key_prefix}revisions/"

    def call(self, function: str, argument: Fields) -> Fields:
        """Make a call, and return its result.

        An error that says something about the store's state is a result too, such as `{"error":
        "compacted"}`. Otherwise this raises NoEffect or one of the session's errors.
        """
        try:
            return self._send(function, argument)
        except GatewayError as error:
            # A put with a lease that has ended gets an error as its result, and a revoke of such a lease is
            # refused. For a renewal, the error is raised, and is no result.
            if "requested lease not found" in str(error) and function != "renew":
                return {"error": "no-lease"} if function == "put" else {"succeeded": False}
            if "is a future revision" in str(error):
                return {"error": "future"}
            if "has been compacted" not in str(error):
                raise
            if self.is_shared:
                raise ForeignCompaction("another client has compacted that revision") from error
            return {"error": "compacted"}

    def _send(self, function: str, argument: Fields) -> Fields:
        match function:
            case "grant":
                request = {"ID": self._encode_lease(argument), "TTL": argument["ttl"]}
                return {"ttl": int(self.session.request("lease/grant", request)["TTL"])}
            case "renew":
                self._renew(argument)
                return {"succeeded": True}
            case "revoke":
                reply = self.session.request("lease/revoke", {"ID": self._encode_lease(argument)})
                return {"succeeded": True, "revision": int(reply["header"]["revision"])}
            case "compact":
                self.session.run("kv/compaction", {"revision": argument["at"]})
                return {}  # the reply's revision is read separately, and may be stale
        path = "kv/" + _REQUESTS[function].replace("_", "")  # the path is `kv/deleterange`
        request = self._encode(function, argument)
        reply = self.session.run(path, request)
        if function == "range":
            check_page(request, reply)
        return {**self._decode(function, argument, reply), "revision": int(reply["header"]["revision"])}

    def _renew(self, argument: Fields) -> None:
        """Renew a lease. Raises LeaseUnknown if that is refused.

        A keep-alive does not go through Raft, so a later leader never learns of it. The renewal still holds
        after an election, because a new leader extends every lease.
        """
        reply = unwrap(self.session.request("lease/keepalive", {"ID": self._encode_lease(argument)}))
        if int(reply.get("TTL", 0)) <= 0:
            raise LeaseUnknown("the leader does not know the lease")

    def open_watch(self, argument: Fields) -> GatewayStream:
        """Open a stream of the changes to the selected keys, starting at the revision `from`."""
        request = {**self._select(argument), "start_revision": argument["from"], "prev_kv": True}
        return self.session.open_watch(request)

    def decode_event(self, event: Fields) -> Fields:
        """Return one change of a watch: the key, its new entry, and its `previous` entry if etcd sent it."""
        pair = event["kv"]
        if event.get("type") == "DELETE":
            entry: Fields = {"value": None, "version": int(pair["mod_revision"])}
        else:
            entry = _decode_entry(pair)
        if "prev_kv" in event:  # missing for a new key, but also after a compaction
            entry["previous"] = _decode_entry(event["prev_kv"])
        return {"key": self._decode_key(pair), **entry}

    def _encode(self, function: str, argument: Fields) -> Fields:
        if function == "txn":
            return {
                "compare": [self._encode_comparison(comparison) for comparison in argument["if"]],
                "success": [self._encode_step(step) for step in argument["then"]],
                "failure": [self._encode_step(step) for step in argument["else"]],
            }
        request = self._select(argument)
        # `prev_kv` makes the reply include the previous entry. A lease, limit or revision of 0 means none.
        if function == "put":
            lease = self._encode_lease(argument) if "lease" in argument else 0
            return {**request, "value": encode(argument["value"]), "lease": lease, "prev_kv": True}
        if function == "delete":
            return {**request, "prev_kv": True}
        options = {"limit": argument.get("limit", 0), "revision": argument.get("at", 0)}
        return {**request, **options, "serializable": self._is_serializable}

    def _encode_step(self, step: Fields) -> Fields:
        return {f"request_{_REQUESTS[step['f']]}": self._encode(step["f"], step)}

    def _encode_comparison(self, comparison: Fields) -> Fields:
        """Encode a comparison of one number of a key, such as `{"key": "k0", "is": "<", "version": 7}`."""
        [field] = comparison.keys() & _NUMBERS.keys()
        test = {"target": _TARGETS[field], "result": _RELATIONS[comparison["is"]]}
        return {**self._select(comparison), **test, _NUMBERS[field]: comparison[field]}

    def _encode_lease(self, argument: Fields) -> str:
        """Return etcd's id of a lease. The offset keeps it apart from a user's own leases."""
        return str(self.session.first_lease + argument["lease"])

    def _select(self, argument: Fields) -> Fields:
        """Return the request's fields for an argument's `key`, its `prefix`, or its `start` and `end`."""
        if "key" in argument:
            return {"key": encode(self._prefix + argument["key"])}
        if "prefix" in argument:
            return select_prefix(self._prefix + argument["prefix"])
        start, end = self._prefix + argument["start"], self._prefix + argument["end"]
        return {"key": encode(start), "range_end": encode(end)}

    def _decode(self, function: str, argument: Fields, reply: Fields) -> Fields:
        match function:
            case "get":
                return _decode_entry(reply["kvs"][0]) if "kvs" in reply else {"value": None}
            case "range":
                entries = [
                    {"key": self._decode_key(pair), **_decode_entry(pair)} for pair in reply.get("kvs", ())
                ]
                return {
                    "entries": entries,
                    "count": int(reply.get("count", 0)),
                    "more": bool(reply.get("more")),
                }
            case "put":
                return {"previous": _decode_entry(reply["prev_kv"]) if "prev_kv" in reply else None}
            case "delete":
                result: Fields = {"count": int(reply.get("deleted", 0))}
                if "key" in argument:
                    result["previous"] = _decode_entry(reply["prev_kvs"][0]) if "prev_kvs" in reply else None
                return result
        return self._decode_transaction(argument, reply)

    def _decode_transaction(self, argument: Fields, reply: Fields) -> Fields:
        succeeded = bool(reply.get("succeeded"))
        steps = argument["then" if succeeded else "else"]
        results = [
            self._decode(step["f"], step, response[f"response_{_REQUESTS[step['f']]}"])
            for step, response in zip(steps, reply.get("responses", ()), strict=True)
        ]
        return {"succeeded": succeeded, "results": results}

    def _decode_key(self, pair: Fields) -> str:
        return decode(pair["key"]).removeprefix(self._prefix)


def _decode_entry(pair: Fields) -> Fields:
    numbers = {field: int(pair.get(name, 0)) for field, name in _NUMBERS.items()}
    return {"value": decode(pair.get("value", "")), **numbers}
