"""Tracks the requests for which the nodes of a simulated run still owe an answer.

At the end of a run, such a node gets further calls, to find out whether it hangs. But a fault may lose a
request, and the protocol lets a node ignore one. So a request is also settled by the answer to a clearly
later one of its type:

>>> log, second = RequestLog(), 1000 * MILLISECOND
>>> lost = log.add_request(("n0", "cas"), now=0)
>>> log.count_unanswered(since=0)
{('n0', 'cas'): 1}
>>> log.add_reply(log.add_request(("n0", "cas"), now=second), now=second)
>>> log.count_unanswered(since=0)
{}

Requests that were sent at nearly the same time do not settle each other. If three arrive together and only
the second is answered, the node may be stuck in either of the others, and must answer a fourth.
"""

from collections import Counter, defaultdict
from dataclasses import dataclass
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


class RequestLog:
    def __init__(self) -> None:
        self._unsettled = defaultdict[Target, list[Request]](list)
        self._first_replies: dict[Target, int] = {}
        self.ignored = Counter[Target]()
        """For each target, the number of requests that timed out although it had answered an earlier one.

        That answer shows that the node handles the type. In a run without faults, many such timeouts cause a
        doubt.
        """

    def add_timeout(self, request: Request) -> None:
        request.has_timed_out = True
        if self._first_replies.get(request.target, request.sent) < request.sent:
            self.ignored[request.target] += 1

    def add_request(self, target: Target, now: int) -> Request:
        request = Request(target, now)
        self._unsettled[target].append(request)
        return request

    def add_reply(self, request: Request, now: int) -> None:
        requests, earliest = self._unsettled[request.target], request.sent - _REORDERING_TIME
        self._first_replies.setdefault(request.target, now)
        requests[:] = [other for other in requests if other is not request and other.sent > earliest]

    def count_unanswered(self, since: int) -> dict[Target, int]:
        """For each target that owes an answer, count the unsettled requests that were sent since a time.

        A target owes an answer if one of its unsettled requests was sent at `since` or before, or has timed
        out. A later request that has not timed out may simply still be in progress. The count is 0 if all
        the unsettled requests are older than `since`.
        """
        return {
            target: sum(request.sent >= since for request in requests)
            for target, requests in self._unsettled.items()
            if any(request.has_timed_out or request.sent <= since for request in requests)
        }
