"""etcd's revisions, conditions, ranges and leases: a report holds only if they can be replayed."""

from __future__ import annotations

import json
from copy import deepcopy
from pathlib import Path
from random import Random
from typing import Any

import pytest

from command import dscheck
from dscheck import DscheckError, Verdict, verify
from sampling import scale_count

Operation = dict[str, Any]
KEYS = "abc"


class Etcd:
    """A correct store that records its operations as etcd's robustness tests do."""

    def __init__(self) -> None:
        self.stores: list[dict[str, dict[str, Any]]] = [{}, {}]
        """By revision."""
        self.operations: list[Operation] = []

    def put(self, key: str, expected: int | None = None, lease: int = 0) -> Operation:
        value = {"Value": str(len(self.operations))}
        step = {"Type": "put-operation", "Put": {"Key": key, "Value": value, "LeaseID": lease}}
        conditions = None if expected is None else [{"Key": key, "ExpectedRevision": expected}]
        has_failed = expected not in (None, self.stores[-1].get(key, {}).get("ModRevision", 0))
        if not has_failed:
            entry = {"Key": key, "Value": value, "ModRevision": len(self.stores), "lease": lease}
            self.stores.append({**self.stores[-1], key: entry})
        request = {"Txn": {"Conditions": conditions, "OperationsOnSuccess": [step]}}
        return self._record(
            "txn", request, {"Txn": {"Failure": has_failed, "Results": [] if has_failed else [{}]}}
        )

    def delete(self, key: str) -> Operation:
        deleted = self._remove([key] if key in self.stores[-1] else [])
        request = {"Txn": {"OperationsOnSuccess": [{"Type": "delete-operation", "Delete": {"Key": key}}]}}
        return self._record("txn", request, {"Txn": {"Results": [{"Deleted": deleted}]}})

    def revoke(self, lease: int) -> Operation:
        self._remove([key for key, entry in self.stores[-1].items() if entry["lease"] == lease])
        return self._record("leaseRevoke", {"LeaseRevoke": {"LeaseID": lease}}, {})

    def read(self, start: str, end: str = "", limit: int = 0, revision: int = 0) -> Operation:
        store = self.stores[revision or -1]
        found = [store[key] for key in sorted(store) if key == start or start <= key < end]
        request = {"Range": {"Start": start, "End": end, "Limit": limit, "Revision": revision}}
        return self._record("range", request, {"Range": {"KVs": found[: limit or None], "Count": len(found)}})

    def _remove(self, keys: list[str]) -> int:
        if keys:
            self.stores.append({key: entry for key, entry in self.stores[-1].items() if key not in keys})
        return len(keys)

    def _record(self, kind: str, request: Operation, response: Operation) -> Operation:
        number = len(self.operations)
        output = deepcopy({**response, "Revision": len(self.stores) - 1})
        fields = {"Input": {"Type": kind, **request}, "Call": 10 * number, "Return": 10 * number + 5}
        self.operations.append({"ClientId": number % 3, **fields, "Output": output})
        return self.operations[-1]

    def write(self, folder: Path) -> Path:
        for client in range(3):
            (folder / f"client-{client}").mkdir(exist_ok=True)
            lines = (json.dumps(one) + "\n" for one in self.operations if one["ClientId"] == client)
            (folder / f"client-{client}" / "operations.json").write_text("".join(lines))
        return folder


@pytest.fixture
def etcd() -> Etcd:
    store = Etcd()
    store.put("a")
    store.put("b")
    store.read("a")
    return store


def test_a_report_is_one_history(etcd, tmp_path):
    etcd.put("a", expected=2)
    etcd.read("a", "z", limit=1)
    watch = {"Request": {"Key": "", "WithProgressNotify": True}, "Responses": []}
    (tmp_path / "client").mkdir()
    (tmp_path / "client" / "watch.json").write_text(json.dumps(watch))
    result = dscheck("verify", etcd.write(tmp_path), "--strict")
    assert (result.exit_code, "5 replayed requests" in result.output) == (0, True), result.output


def test_the_file_of_one_client_gives_no_false_alarm(etcd, tmp_path):
    result = verify(etcd.write(tmp_path) / "client-2" / "operations.json")
    assert result.verdict is Verdict.UNDECIDED
    assert "the whole report folder" in str(result)


@pytest.mark.parametrize(
    ("write", "revision", "problem"),
    [
        (False, 2, "has revision 2, but line 1 of client-1/operations.json had already returned 3"),
        (True, 3, "created revision 3, which had already been returned"),
        (True, 5, "has revision 5, but no request created 4"),
    ],
)
def test_a_wrong_revision_is_a_doubt(etcd, tmp_path, write, revision, problem):
    (etcd.put if write else etcd.read)("a")["Output"]["Revision"] = revision
    result = verify(etcd.write(tmp_path))
    assert result.verdict is Verdict.UNDECIDED
    assert f"line 2 of client-0/operations.json {problem}" in result.sentence()


def test_a_false_condition_that_passes_is_a_doubt(etcd, tmp_path):
    etcd.put("a", expected=2)
    etcd.put("a", expected=4)["Input"]["Txn"]["Conditions"][0]["ExpectedRevision"] = 2
    assert "line 2 of client-1/operations.json does not fit" in verify(etcd.write(tmp_path)).sentence()


def test_a_range_that_misses_a_key_is_a_violation(etcd, tmp_path):
    del etcd.read("a", "z")["Output"]["Range"]["KVs"][1]
    assert verify(etcd.write(tmp_path)).verdict is Verdict.VIOLATED


def test_a_malformed_operation_names_its_file(etcd, tmp_path):
    etcd.operations[1]["Output"]["Revision"] = "3"
    with pytest.raises(DscheckError, match=r"client-1/operations.json, line 1: .*Revision is not an integer"):
        verify(etcd.write(tmp_path))


def test_an_unknown_request_is_not_passed_over(etcd, tmp_path):
    etcd.read("a")["Input"]["Type"] = "rangeStream"
    with pytest.raises(DscheckError, match="unknown request type rangeStream"):
        verify(etcd.write(tmp_path))


def run_randomly(etcd: Etcd, random: Random, *, loses_replies: bool) -> None:
    for _ in range(25):
        key, revision = random.choice(KEYS), random.randrange(len(etcd.stores))
        method, *arguments = random.choice(
            [
                (etcd.put, key),
                (etcd.put, key, revision),
                (etcd.put, "c", None, 7),
                (etcd.delete, key),
                (etcd.revoke, 7),
                (etcd.read, key),
                (etcd.read, key, "z", random.randrange(3), random.choice([0, revision])),
            ]
        )
        operation = method(*arguments)
        if loses_replies and random.random() < 0.2:
            operation["Output"] = {"Error": "timeout"}
    etcd.read("a", "z")


@pytest.mark.parametrize("seed", range(scale_count(100)))
def test_correct_runs_hold_and_no_changed_revision_does(etcd, tmp_path, seed):
    random = Random(seed)
    run_randomly(etcd, random, loses_replies=seed % 2 == 1)
    assert verify(etcd.write(tmp_path)).verdict is Verdict.HOLDS
    if seed % 2 == 0:
        random.choice(etcd.operations)["Output"]["Revision"] += random.choice([-1, 1])
        assert verify(etcd.write(tmp_path)).verdict is Verdict.UNDECIDED
