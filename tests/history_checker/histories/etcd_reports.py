"""A correct etcd that writes a report as its robustness tests do. Tests falsify the records."""

from __future__ import annotations

import json
from copy import deepcopy
from pathlib import Path
from typing import Any

Record = dict[str, Any]


class Etcd:
    """Three clients take turns. At first, a has been put at revision 2, b at 3, and a has been read."""

    def __init__(self) -> None:
        self.stores: list[dict[str, Record]] = [{}, {}]
        """By revision."""
        self.operations: list[Record] = []
        self.watches: list[Record] = []
        self._leases: dict[str, int] = {}
        self.put("a")
        self.put("b")
        self.read("a")

    def put(self, key: str, expected: int | None = None, lease: int = 0) -> Record:
        value, old = {"Value": str(len(self.operations))}, self.stores[-1].get(key, {})
        step = {"Type": "put-operation", "Put": {"Key": key, "Value": value, "LeaseID": lease}}
        conditions = None if expected is None else [{"Key": key, "ExpectedRevision": expected}]
        has_failed = expected not in (None, old.get("ModRevision", 0))
        if not has_failed:
            entry = {"Value": value, "ModRevision": len(self.stores), "Version": old.get("Version", 0) + 1}
            self.stores.append({**self.stores[-1], key: entry})
            self._leases[key] = lease
        request = {"Txn": {"Conditions": conditions, "OperationsOnSuccess": [step]}}
        return self._record(
            "txn", request, {"Txn": {"Failure": has_failed, "Results": [] if has_failed else [{}]}}
        )

    def delete(self, key: str) -> Record:
        deleted = self._remove([key] if key in self.stores[-1] else [])
        request = {"Txn": {"OperationsOnSuccess": [{"Type": "delete-operation", "Delete": {"Key": key}}]}}
        return self._record("txn", request, {"Txn": {"Results": [{"Deleted": deleted}]}})

    def grant(self, lease: int) -> Record:
        return self._record("leaseGrant", {"LeaseGrant": {"LeaseID": lease}}, {})

    def revoke(self, lease: int) -> Record:
        self._remove([key for key in self.stores[-1] if self._leases[key] == lease])
        return self._record("leaseRevoke", {"LeaseRevoke": {"LeaseID": lease}}, {})

    def compact(self, revision: int) -> Record:
        return self._record("compact", {"Compact": {"Revision": revision}}, {"Revision": -1})

    def defragment(self) -> Record:
        return self._record("defragment", {}, {"Revision": -1})

    def read(self, start: str, end: str = "", limit: int = 0, revision: int = 0) -> Record:
        store = self.stores[revision or -1]
        found = [{"Key": key, **store[key]} for key in sorted(store) if key == start or start <= key < end]
        request = {"Range": {"Start": start, "End": end, "Limit": limit, "Revision": revision}}
        return self._record("range", request, {"Range": {"KVs": found[: limit or None], "Count": len(found)}})

    def watch(self, start: int, *responses: Record) -> Record:
        """Record a watch of all keys that receives these responses now."""
        request = {
            "Key": "",
            "Revision": start,
            "WithPrefix": True,
            "WithProgressNotify": True,
            "WithPrevKV": True,
        }
        timed = [{**response, "Time": 10 * len(self.operations)} for response in responses]
        self.watches.append({"Request": request, "Responses": timed})
        return self.watches[-1]

    def events(self, *revisions: int) -> Record:
        """Return a response with the changes of these revisions."""
        events = []
        for revision in revisions:
            old, new = self.stores[revision - 1 : revision + 1]
            for key in (key for key in old | new if old.get(key) != new.get(key)):
                event = {"Type": "delete-operation", "Key": key, "Value": {}, "Revision": revision}
                if key in new:
                    event |= {"Type": "put-operation", "Value": new[key]["Value"]}
                events.append(event | ({"PrevValue": old[key]} if key in old else {"IsCreate": True}))
        return {"Events": deepcopy(events)}

    def _remove(self, keys: list[str]) -> int:
        if keys:
            self.stores.append({key: entry for key, entry in self.stores[-1].items() if key not in keys})
        return len(keys)

    def _record(self, kind: str, request: Record, response: Record) -> Record:
        number = len(self.operations)
        output = deepcopy({"Revision": len(self.stores) - 1, **response})
        fields = {"Input": {"Type": kind, **request}, "Call": 10 * number, "Return": 10 * number + 5}
        self.operations.append({"ClientId": number % 3, **fields, "Output": output})
        return self.operations[-1]

    def write(self, folder: Path, indent: int | None = None) -> Path:
        files = {f"client-{client}/operations.json": self.operations[client::3] for client in range(3)}
        if self.watches:
            files["client-3/watch.json"] = self.watches
        for name, records in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text("".join(json.dumps(one, indent=indent) + "\n" for one in records))
        return folder


def progress(revision: int) -> Record:
    return {"IsProgressNotify": True, "Revision": revision}
