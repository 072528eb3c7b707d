"""An object store, behind the methods of `S3Session`."""

from __future__ import annotations

from typing import Any

from dscheck.recording.runtime import monotonic
from dscheck.recording.systems.s3.bucket import S3Session
from faults.recording.fakes.running import FakeSystem


class Session(S3Session):
    def __init__(self, bucket: Bucket) -> None:
        self.bucket, self._is_open = bucket, True

    def close(self) -> None:
        pass

    def get(self, key: str) -> dict[str, Any]:
        value = self.bucket.view("get").get(key)
        return {"value": None} if value is None else {"value": value, "version": f"e{value}"}

    def head(self, key: str) -> dict[str, Any]:
        value = self.bucket.view("head").get(key)
        return {"exists": False} if value is None else {"version": f"e{value}"}

    def put(self, key: str, value: str, *, if_absent: bool = False, if_version: str = "") -> dict[str, Any]:
        old = self.bucket.view("put").get(key)
        if refusal := self.bucket.check(old, if_absent, if_version):
            return refusal
        self.bucket.change(key, value)
        return {"succeeded": True, "version": f"e{value}"}

    def delete(self, key: str) -> None:
        self.bucket.travel()
        self.bucket.change(key, None)

    def list_objects(self, prefix: str, limit: int) -> dict[str, Any]:
        entries = self.list_all(prefix, 1000)
        return {"entries": entries[:limit], "more": len(entries) > limit}

    def list_all(self, prefix: str, page_size: int) -> list[dict[str, str]]:
        objects = self.bucket.view("list")
        keys = sorted(key for key, value in objects.items() if key.startswith(prefix) and value is not None)
        return [{"key": key, "version": f"e{objects[key]}"} for key in self.bucket.page(keys, page_size)]


class Bucket(FakeSystem):
    offers = ("S3",)
    stale_function = ""

    def start(self) -> None:
        self.changes: list[tuple[float, str, str | None]] = []

    def session(self, client: int = 0) -> Session:
        return Session(self)

    def view(self, function: str) -> dict[str, str | None]:
        self.travel()
        end = monotonic() - (0.01 if function == self.stale_function else 0)
        return {key: value for time, key, value in self.changes if time <= end}

    def change(self, key: str, value: str | None) -> None:
        self.changes.append((monotonic(), key, value))

    def check(self, old: str | None, if_absent: bool, if_version: str) -> dict[str, Any] | None:
        """Return the refusal of a put whose condition is false."""
        if old is None:
            return {"succeeded": False, "previous": None} if if_version else None
        return {"succeeded": False} if if_absent or if_version not in ("", f"e{old}") else None

    def page(self, keys: list[str], size: int) -> list[str]:
        """Return the keys of all pages."""
        return keys


class StaleGet(Bucket):
    stale_function = "get"


class StaleHead(Bucket):
    stale_function = "head"


class StaleListing(Bucket):
    stale_function = "list"


class SecondPageSkipsAKey(Bucket):
    def page(self, keys: list[str], size: int) -> list[str]:
        return keys[:size] + keys[size + 1 :]


class IgnoresDelete(Bucket):
    def change(self, key: str, value: str | None) -> None:
        if value is not None:
            super().change(key, value)


class LosesLastPut(Bucket):
    def view(self, function: str) -> dict[str, str | None]:
        objects = super().view(function)
        if self.changes and self.changes[-1][0] < monotonic() - 0.5:
            del objects[next(key for _, key, _ in reversed(self.changes) if objects[key] is not None)]
        return objects


class IgnoresIfNoneMatch(Bucket):
    def check(self, old, if_absent, if_version):
        return super().check(old, False, if_version)


class IgnoresIfMatch(Bucket):
    def check(self, old, if_absent, if_version):
        return super().check(old, if_absent, if_version if old is None else "")


class IfMatchCreates(Bucket):
    def check(self, old, if_absent, if_version):
        return None if old is None else super().check(old, if_absent, if_version)


class IfNoneMatchRaces(Bucket):
    def check(self, old, if_absent, if_version):
        if if_absent:
            self.travel()
        return super().check(old, if_absent, if_version)


class IfMatchRaces(Bucket):
    def check(self, old, if_absent, if_version):
        if if_version:
            self.travel()
        return super().check(old, if_absent, if_version)
