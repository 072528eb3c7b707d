"""The rate limiter workload: token buckets stored in a table."""

from __future__ import annotations

from time import monotonic_ns
from typing import ClassVar, Final

from dscheck.recording.workloads.workload import Client, Workload

_CAPACITY: Final = 5
_TOKENS_PER_SECOND: Final = 100
_TICK_NS: Final = 10_000_000
"""The resolution of timestamps. Fewer distinct timestamps make the history faster to check."""
_UNITS_PER_TOKEN: Final = 1_000_000_000
"""Buckets count billionths of a token, so that the refill per nanosecond is an integer."""


class RateLimiter(Workload):
    """A request takes a token if there is one.

    Under weak isolation, two requests can share the last token.
    """

    tables = (
        "CREATE TABLE @.buckets (id INTEGER PRIMARY KEY, tokens BIGINT NOT NULL, moment BIGINT NOT NULL)",
    )
    key_table = ("buckets", f"{_CAPACITY * _UNITS_PER_TOKEN}, 0")
    header: ClassVar = {
        "datatype": "rate-limiter",
        "hints": {"capacity": _CAPACITY, "rate": _TOKENS_PER_SECOND},
    }

    def act(self, client: Client) -> None:
        self._request_token(client, self.key(client, uses=30))

    def finish(self, client: Client) -> None:
        """Request a token from every bucket, which is the only way to observe it."""
        for [key] in self._resume_keys(client):
            self._request_token(client, key)

    def _request_token(self, client: Client, key: int) -> None:
        now = monotonic_ns() // _TICK_NS * _TICK_NS
        with client.call("allow", now, key=key) as call:
            [[tokens, latest]] = client.session.run_qualified(
                "SELECT tokens, moment FROM @.buckets WHERE id = ?", key
            )
            now = max(now, latest)
            tokens = min(tokens + (now - latest) * _TOKENS_PER_SECOND, _CAPACITY * _UNITS_PER_TOKEN)
            call.result = tokens >= _UNITS_PER_TOKEN
            client.session.run_qualified(
                "UPDATE @.buckets SET tokens = ?, moment = ? WHERE id = ?",
                tokens - _UNITS_PER_TOKEN * call.result,
                now,
                key,
            )
