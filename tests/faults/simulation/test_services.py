"""The services are as weak as they claim to be, and no weaker."""

from __future__ import annotations

from random import Random
from typing import Any

import pytest

from dscheck import verify
from dscheck.common.verdict import Verdict
from dscheck.simulation.execution.rpc import Body
from dscheck.simulation.execution.services import Services


class Store:
    def __init__(self, name: str, seed: int = 0) -> None:
        self.name, self.services = name, Services(seed)

    def request(self, kind: str, sender: str = "n0", **fields: Any) -> Body:
        return self.services.handle(self.name, sender, {"type": kind, "key": 1, **fields}, 0) or {}

    def cas(self, old: Any, new: Any, **fields: Any) -> int | None:
        """Return the error code."""
        return self.request("cas", **{"from": old, "to": new, **fields}).get("code")


def test_lin_kv_compares_json_values() -> None:
    store = Store("lin-kv")
    assert store.cas(None, 1) == 20
    assert store.cas(5, 1, create_if_not_exists=True) is None
    assert [store.cas(old, 2, create_if_not_exists=True) for old in (True, 1.0, "1")] == [22] * 3
    assert [store.request("read", key=key)["code"] for key in (True, "1", [1])] == [20] * 3
    assert store.cas(1, {"a": 1, "b": 2}) is None
    assert store.cas({"b": 2, "a": 1}, None) is None
    assert store.request("read", msg_id=4) == {"type": "read_ok", "value": None, "in_reply_to": 4}


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("name", "verdict"), [("lin-kv", Verdict.HOLDS), ("seq-kv", Verdict.VIOLATED)])
def test_only_lin_kv_is_linearizable(name: str, verdict: Verdict) -> None:
    store, random, history = Store(name), Random(0), []
    for _ in range(80):
        sender, key, value = random.choice("abc"), random.randrange(2), random.choice([None, None, 1, 2, 3])
        kind = "read" if value is None else "write"
        result = store.request(kind, sender, key=key, value=value).get("value")
        history.append({"process": sender, "f": kind, "key": key, "argument": value, "result": result})
    assert verify(history, consistency=["sequential"]).verdict is Verdict.HOLDS
    assert verify(history, consistency=["linearizable"]).verdict is verdict


def test_seq_kv_shows_the_last_32_versions_until_the_sender_writes() -> None:
    store = Store("seq-kv")
    for value in range(100):
        store.request("write", value=value)
    assert {store.request("read", f"n{node}")["value"] for node in range(300)} == set(range(68, 100))
    store.request("write", "writer", key="other", value=1)
    assert store.request("read", "writer")["value"] == 99


def test_the_reads_of_one_sender_never_go_back_in_seq_kv() -> None:
    store = Store("seq-kv")
    for value in range(30):
        store.request("write", value=value)
    values = [store.request("read", "reader").get("value", -1) for _ in range(30)]
    assert values == sorted(values)


def test_lww_kv_loses_writes_but_converges() -> None:
    winners = set()
    for seed in range(8):
        store = Store("lww-kv", seed)
        for value in (2, 1):
            store.request("write", value=value)
        reads = [store.request("read").get("value") for _ in range(150)]
        assert len(set(reads[-20:])) == 1
        winners.add(reads[-1])
    assert winners == {1, 2}


def test_lin_tso_counts_and_ignores_other_requests() -> None:
    oracle = Store("lin-tso")
    assert [oracle.request("ts", sender)["ts"] for sender in "aba"] == [0, 1, 2]
    assert not oracle.request("read")
