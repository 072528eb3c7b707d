"""Make calls of the data type `versioned-kv` on etcd, and record them.

    record_call(client, store, "get", {"key": "k0", "at": 7})    # reads k0 as it was at revision 7

A call selects its keys by {"key": k}, {"prefix": p}, or {"start": a, "end": b}. "limit" is the size of a
page, where 0 means no limit.
"""

from typing import Final

from dscheck.recording.systems.key_value.etcd import EtcdSession
from dscheck.recording.systems.key_value.etcd_store import EtcdStore, Fields
from dscheck.recording.workloads.workload import Client

PROBE_KEY: Final = "k0"
"""The key that is read when only the revision matters, or whether the node serves reads."""
_END_OF_KEYS: Final = "~"
"""A key that sorts after every key of the workload."""


def open_store(client: Client, *, is_linearizable: bool = False) -> EtcdStore:
    assert isinstance(client.session, EtcdSession)
    return EtcdStore(client.session, is_linearizable=is_linearizable)


def record_call(client: Client, store: EtcdStore, function: str, argument: Fields) -> Fields:
    rest = {field: value for field, value in argument.items() if field != "key"}
    with client.call(function, rest or None, key=argument.get("key")) as call:
        call.result = result = store.call(function, argument)
    return result


def read_range(client: Client, store: EtcdStore, argument: Fields) -> list[Fields]:
    """Record each page of a range, and return the entries of all. The limit doubles with each page.

    Later pages are read at the revision of the first. If that is compacted meanwhile, they are missing.
    """
    entries: list[Fields] = []
    while True:
        page = record_call(client, store, "range", argument)
        entries += page.get("entries", ())
        # A range of one key has no further page.
        if not page.get("more") or "key" in argument:
            return entries
        argument = {
            "start": entries[-1]["key"] + "\0",  # the least key after the last one
            "end": argument.get("end", _END_OF_KEYS),
            "limit": 2 * argument.get("limit", 0),
            "at": argument.get("at", page["revision"]),
        }
