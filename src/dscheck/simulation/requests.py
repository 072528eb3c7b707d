"""The requests for which the nodes of a simulated run owe an answer.

A fault may lose a request, and the protocol lets a node ignore one. So a request is also settled by the
answer to a later one of its type. If requests 1, 2 and 3 arrive together and only 2 is answered, the node
may be stuck in either of the others, and must answer a fourth.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import Final

from dscheck.harness.plan import MILLISECOND

_REORDERING_TIME: Final = 100 * MILLISECOND
"""Requests that are sent within this time may be handled in any order."""

Target = tuple[str, str]
"""A node, and a type of request."""


@dataclass(slots=True, eq=False)
class Request:
    target: Target
    sent: int
    has_timed_out: bool = False


@dataclass(slots=True)
class _Traffic:
    unsettled: list[Request] = field(default_factory=list)
    last_reply: int = -1
    since_last_reply: list[Request] = field(default_factory=list)


class RequestLog:
    def __init__(self) -> None:
        self._traffic = defaultdict[Target, _Traffic](_Traffic)
        self._first_replies: dict[Target, int] = {}
        self.ignored = Counter[Target]()
        """The requests that timed out after the node had started up, and had answered one like them."""

    def add_timeout(self, request: Request) -> None:
        request.has_timed_out = True
        if self._first_replies.get(request.target, request.sent) < request.sent:
            self.ignored[request.target] += 1

    def add_request(self, target: Target, now: int) -> Request:
        request, traffic = Request(target, now), self._traffic[target]
        traffic.unsettled.append(request)
        traffic.since_last_reply.append(request)
        return request

    def add_reply(self, request: Request, now: int) -> None:
        traffic, earliest = self._traffic[request.target], request.sent - _REORDERING_TIME
        self._first_replies.setdefault(request.target, now)
        unsettled = [one for one in traffic.unsettled if one is not request and one.sent > earliest]
        self._traffic[request.target] = _Traffic(unsettled, now)

    def count_unanswered(self, since: int) -> dict[Target, int]:
        """For each target that owes an answer, count its unsettled requests since a time.

        A request since that time is not overdue until it has timed out.
        """
        return {
            target: sum(one.sent >= since for one in traffic.unsettled)
            for target, traffic in self._traffic.items()
            if any(one.has_timed_out or one.sent <= since for one in traffic.unsettled)
        }

    def count_without_any_reply(self, since: int) -> dict[Target, int]:
        """The same by the rules of revision 1, in which any reply settles all requests of its type."""
        return {
            target: sum(one.sent >= since for one in traffic.since_last_reply)
            for target, traffic in self._traffic.items()
            if traffic.since_last_reply and traffic.last_reply < since
        }
