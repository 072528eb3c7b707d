"""A rate limiter in a table: buckets of tokens that fill with time."""

from __future__ import annotations

from time import monotonic_ns
from typing import ClassVar, Final

from dscheck.recording.workloads.workload import Client, Workload

_CAPACITY: Final = 5
_RATE: Final = 100
"""Tokens a second."""
_TICK: Final = 10_000_000
"""Nanoseconds after which the clock moves: the fewer moments there are, the sooner all is judged."""
_TOKEN: Final = 1_000_000_000
"""What a bucket holds of one: as many parts as a second has nanoseconds, so that all numbers are whole."""


class RateLimiter(Workload):
    """Who finds a token takes it: with the last one two get through, if both find it."""

    tables = (
        "CREATE TABLE @.buckets (id INTEGER PRIMARY KEY, tokens BIGINT NOT NULL, moment BIGINT NOT NULL)",
    )
    filled = ("buckets", f"{_CAPACITY * _TOKEN}, 0")
    header: ClassVar = {"datatype": "rate-limiter", "hints": {"capacity": _CAPACITY, "rate": _RATE}}

    def act(self, client: Client) -> None:
        key, moment = self.key(client, uses=30), monotonic_ns() // _TICK * _TICK
        with client.call("allow", moment, key=key) as call:
            [[tokens, latest]] = client.session.run_qualified(
                "SELECT tokens, moment FROM @.buckets WHERE id = ?", key
            )
            moment = max(moment, latest)
            tokens = min(tokens + (moment - latest) * _RATE, _CAPACITY * _TOKEN)
            call.result = tokens >= _TOKEN
            client.session.run_qualified(
                "UPDATE @.buckets SET tokens = ?, moment = ? WHERE id = ?",
                tokens - _TOKEN * call.result,
                moment,
                key,
            )
