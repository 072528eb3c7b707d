"""Kafka: a log whose consumers by default commit by themselves, and start at the end."""

from collections.abc import Collection
from typing import Any, Literal

from dscheck import Steps, Usage, must_await, one_way, require
from dscheck.checker.notation.processes.calls import PendingCall, Request
from dscheck.checker.notation.processes.one_way import list_one_way, list_unfinished
from dscheck.checker.notation.usage import Remark
from dscheck.common.account import name_doubt
from dscheck.services.log import Callback, Consumer, Log, Record


class Kafka(Log):
    """A topic of Kafka, with the defaults of its Java client.

    `send` only fills the producer's buffer, and `append` is a send whose result is awaited. The processes of
    a node share one producer.
    """

    _commits_by_hand = _starts_at_earliest = None  # type: ignore[assignment]

    @must_await
    def send(self, value: Any, key: Any = None, partition: int | None = None) -> PendingCall[None]:  # type: ignore[override]
        """Like `append`, but return before the broker has the record.

        The records of a partition arrive in order. A crash of the producer may lose its last ones, and the
        budget "lose" may lose any without an error.
        """
        partition = self._choose_partition(f"send({value!r})", key, partition)
        return self._send(value, key=key, partition=partition)

    @must_await
    def flush(self) -> Steps[None]:
        """Wait until the producer's buffer is empty. As in Kafka, this does not report a lost record."""
        yield
        require(not list_unfinished(self))
        yield

    def append(self, value: Any, key: Any = None, partition: int | None = None) -> Record:  # type: ignore[override]
        """Like `Log.append`. The record follows those that the producer has sent to its partition."""
        partition = self._choose_partition(f"append({value!r})", key, partition)
        require(partition not in map(self._find_lane, list_unfinished(self)))
        return self._store(value, key, partition)

    @one_way
    def _send(self, value: Any, *, key: Any, partition: int) -> None:
        self._store(value, key, partition)

    def _find_lane(self, request: Request) -> object:
        return dict(request.keywords)["partition"]

    def _list_keys(self, partition: int) -> list[Any]:
        """A key keeps its partition while its first record is on its way."""
        sent = [dict(message.request.keywords) for message in list_one_way(self)]
        return super()._list_keys(partition) + [one["key"] for one in sent if one["partition"] == partition]

    def subscribe(
        self,
        group: str,
        *,
        auto_commit: bool | Literal["background"] = True,
        auto_offset_reset: Literal["earliest", "latest"] = "latest",
        on_assign: Callback | None = None,
        on_revoke: Callback | None = None,
        on_lost: Callback | None = None,
    ) -> Consumer:
        """Like `Log.subscribe`, but by default the consumer commits during `poll`, and starts at the end."""
        return super().subscribe(
            group,
            auto_commit=auto_commit,
            auto_offset_reset=auto_offset_reset,
            on_assign=on_assign,
            on_revoke=on_revoke,
            on_lost=on_lost,
        )

    def _review_call(self, method: str, keywords: Collection[str], usage: Usage) -> Remark | None:
        """With the default offset, a model may hold only because its consumers never get a record."""
        has_own_default = type(self).subscribe is not Kafka.subscribe
        if method != "subscribe" or "auto_offset_reset" in keywords or has_own_default:
            return None
        remedy = 'pass auto_offset_reset="earliest", or "latest" if that is intended'
        if self._records and not usage.mentions("seek"):
            text = f"a new group starts at the end of {self}, and so never reads the records of setup"
            return Remark(f"{text}; {remedy}", name_doubt("skipped-records", self.name))
        text = f"a new group may skip the records that precede its first poll ({remedy})"
        return Remark(text)

    def _loses_no_automatic_commits(self, usage: Usage) -> bool:
        return usage.can_happen("lose") and usage.mentions("subscribe")
