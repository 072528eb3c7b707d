"""`VersionedKeyValue` as the specification of a model's client operations."""

from __future__ import annotations

from typing import Any, NamedTuple

import pytest

from dscheck import (
    Model,
    Node,
    Verdict,
    action,
    choose,
    explore,
    invoke,
    linearizable,
    param,
    require,
    respond,
    var,
)
from dscheck.common.errors import DscheckError
from dscheck.specifications.versioned_kv import VERSIONS, Fields, VersionedKeyValue, fields


class Client(Node):
    request: Fields | None = var(None)
    result: Fields | None = var(None)


class Store(Model):
    """Conditional puts and listings. A reply arrives after the effect, so its version is known only later."""

    versions: str = param("consecutive")
    log: tuple[Fields, ...] = var(())

    def setup(self) -> None:
        self.make(Client, 2, "c")

    def entries(self) -> dict[str, Fields]:
        return {entry["key"]: entry for entry in self.log}

    def listed(self) -> tuple[Fields, ...]:
        return tuple(self.entries().values())

    def may_write(self, c: Client) -> bool:
        entry = self.entries().get(c.request["key"])
        return c.request["if_version"] == (entry["version"] if entry else None)

    @action
    def send_put(self, c: Client) -> None:
        require(c.request is None and len(self.log) < 2)
        key = choose(["a", "b"])
        entry = self.entries().get(key)
        c.request = fields(
            key=key, value=c, if_absent=not entry, if_version=entry["version"] if entry else None
        )
        invoke(c, "put", c.request)

    @action
    def execute(self, c: Client) -> None:
        require(c.request is not None and c.result is None)
        if self.may_write(c):
            self.log += (fields(key=c.request["key"], value=c, version=len(self.log) + 1),)
            c.result = fields(version=len(self.log))
        else:
            c.result = fields(succeeded=False)

    @action
    def receive_reply(self, c: Client) -> None:
        require(c.result is not None)
        respond(c, c.result)
        c.request = c.result = None

    @action
    def list_all(self, c: Client) -> None:
        require(c.request is None)
        invoke(c, "range", fields(prefix=""))
        respond(c, self.listed())

    @linearizable(lambda model: VersionedKeyValue(versions=model.versions, known_versions=range(1, 4)))
    def atomic(self) -> None: ...


class CheckThenWrite(Store):
    """It relies on the condition having been true when the request was sent."""

    def may_write(self, c: Client) -> bool:
        return True


class StaleListing(Store):
    def listed(self) -> tuple[Fields, ...]:
        return self.log[:1]


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("versions", VERSIONS)
def test_a_correct_store_holds(versions: str) -> None:
    assert explore(Store(versions=versions)).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("mutant", [CheckThenWrite, StaleListing])
@pytest.mark.parametrize("versions", ["tags", "revisions"])
def test_a_buggy_store_is_not_linearizable(mutant: type[Store], versions: str) -> None:
    assert "violates atomic: not linearizable" in explore(mutant(versions=versions)).sentence()


def explore_loop(*calls: tuple[str, Any, Any], **options: Any) -> Verdict:
    """Explore one client that repeats these calls forever."""

    class Loop(Model):
        position: int = var(0)

        def setup(self) -> None:
            self.make(Client, 1, "c")

        @action
        def call(self, c: Client) -> None:
            function, argument, result = calls[self.position]
            invoke(c, function, argument)
            respond(c, result)
            self.position = (self.position + 1) % len(calls)

        @linearizable(VersionedKeyValue(**options))
        def atomic(self) -> None: ...

    return explore(Loop()).verdict


PUT, KEY = fields(key="a", value=1), fields(key="a")
PUT_WITH_TTL = fields(key="a", value=1, ttl=5)


@pytest.mark.slow
@pytest.mark.parametrize("versions", VERSIONS)
def test_endless_writes_have_finitely_many_states(versions: str) -> None:
    txn = fields(if_=(fields(key="a", value=1, is_="!="),), else_=(fields(f="put", key="a", value=2),))
    calls = ("put", PUT, None), ("txn", txn, False), ("get", KEY, 2)
    assert explore_loop(*calls, versions=versions, known_versions=range(3)) is Verdict.HOLDS


@pytest.mark.slow
def test_a_key_may_expire_at_any_moment_but_does_not_come_back() -> None:
    put, found, gone = ("put", PUT_WITH_TTL, None), ("get", KEY, 1), ("get", KEY, None)
    assert explore_loop(put, found, gone, tolerance="inf") is Verdict.HOLDS
    assert explore_loop(put, gone, found, tolerance="inf") is Verdict.VIOLATED


class Reply(NamedTuple):
    value: None


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (("put", PUT, fields(version=7)), "version 7, which is not in known_versions"),
        (("put", PUT_WITH_TTL, None), "has no clock"),
        (("put", KEY, None), "needs a value"),
        (("put", 1, None), "needs the field key"),
        (("get", KEY, fields(valeu=1)), 'no field "valeu"'),
        (("get", KEY, fields(writes=2)), "counting 2 writes"),
        (("get", KEY, Reply(None)), "may be a map or a value"),
        (("get", fields(key="a", at=1), None), "needs revisions"),
        (("watch", KEY, ()), "one moment"),
    ],
)
def test_what_cannot_be_decided_is_an_error(call: tuple[str, Any, Any], message: str) -> None:
    with pytest.raises(DscheckError, match=message):
        explore_loop(call)
