"""Kafka: a log whose consumers by default commit by themselves, and start at the end."""

from __future__ import annotations

from collections.abc import Collection
from typing import Literal

from dscheck import Usage
from dscheck.checker.notation.usage import Remark
from dscheck.common.account import name_doubt
from dscheck.services.log import Callback, Consumer, Log


class Kafka(Log):
    """A topic of Kafka, with the defaults of its Java client."""

    _commits_by_hand = _starts_at_earliest = None  # type: ignore[assignment]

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
