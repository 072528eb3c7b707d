"""A call as a shape sees it: with clock times, the shape's spelling, and irrelevant fields."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from random import Random
from typing import Any, Final

from benchmarks.detection.verify.simulation import Call

IRRELEVANT: Final[dict[str, Callable[[Random, int], Any]]] = {
    "host": lambda random, _: f"app-{random.randint(1, 3)}",
    "region": lambda *_: "eu-west-1",
    "trace_id": lambda random, _: random.randbytes(16).hex(),
    "request_bytes": lambda random, _: random.randint(180, 900),
    "retries": lambda random, _: random.choices([0, 1, 2], [90, 8, 2])[0],
    "row_number": lambda _, number: number,
    "note": lambda random, _: random.choice(["reused connection", "new connection", "pool was busy"]),
    "sampled": lambda random, _: random.random() < 0.5,
    "build": lambda *_: "2.14.1",
    "cpu_load": lambda random, _: round(random.uniform(0.1, 3), 2),
    "log_level": lambda random, _: random.choices(["info", "debug"], [4, 1])[0],
}
"""Fields that say nothing about the call, as functions of a generator and the row's number."""


@dataclass(frozen=True)
class Time:
    """A duration, or a time since 1970. Every form cuts off the digits that it lacks."""

    ns: int

    @property
    def us(self) -> int:
        return self.ns // 1_000

    @property
    def ms(self) -> int:
        return self.ns // 1_000_000

    @property
    def float_ms(self) -> float:
        return self.us / 1_000

    @property
    def float_s(self) -> float:
        return self.us / 1_000_000

    def fraction(self, digits: int) -> str:
        return f"{self.ns % 10**9:09}"[:digits]

    def seconds(self, digits: int) -> str:
        return f"{self.ns // 10**9}.{self.fraction(digits)}"

    def format(self, pattern: str, hours: int = 0) -> str:
        return datetime.fromtimestamp(self.ns // 10**9, timezone(timedelta(hours=hours))).strftime(pattern)

    def iso(self, digits: int = 3, hours: int = 0) -> str:
        zone = f"{hours:+03}:00" if hours else "Z"
        return f"{self.format('%Y-%m-%dT%H:%M:%S', hours)}.{self.fraction(digits)}{zone}"

    def sql(self, digits: int = 6) -> str:
        return f"{self.format('%Y-%m-%d %H:%M:%S')}.{self.fraction(digits)}"


@dataclass(frozen=True)
class Row:
    call: Call
    number: int
    f: str
    """The function, as the shape spells it."""
    start: Time
    end: Time
    extras: dict[str, Any]
    """Irrelevant fields; none in the plain variant."""
    random: Random
    """For ids and sizes. It gives the same numbers in both twins."""

    @property
    def client(self) -> int:
        return self.call.client

    @property
    def key(self) -> str | None:
        return self.call.key

    @property
    def argument(self) -> Any:
        return self.call.argument

    @property
    def result(self) -> Any:
        return self.call.result

    @property
    def took(self) -> Time:
        return Time(self.end.ns - self.start.ns)

    @property
    def is_cas(self) -> bool:
        return self.call.function == "cas"

    @property
    def expected(self) -> Any:
        return self.argument[0] if self.is_cas else None

    @property
    def written(self) -> Any:
        return self.argument[1] if self.is_cas else self.argument

    @property
    def value(self) -> Any:
        """What was written or, if nothing was, returned."""
        return self.result if self.written is None else self.written

    @property
    def http_status(self) -> int:
        if self.call.outcome != "ok":
            return 429 if self.call.outcome == "fail" else 504
        if self.result is False:
            return {"cas": 412, "acquire": 409, "contains": 404}[self.call.function]
        return 404 if self.call.function in ("get", "read") and self.result is None else 200

    def by_outcome(self, ok: Any, fail: Any, unknown: Any) -> Any:
        return {"ok": ok, "fail": fail, "unknown": unknown}[self.call.outcome]

    def hex(self, digits: int) -> str:
        return self.random.randbytes(digits // 2).hex()

    def store_fields(self, version: str, ttl: str) -> dict[str, int]:
        """Return the call's version and its time to live under these names, if it has them."""
        fields = {version: self.call.version, ttl: self.call.ttl}
        return {name: value for name, value in fields.items() if value is not None}
