"""Notices: the doubts and undecided parts of a result, which no output may leave out.

`Outcome.list_notices` is their only source. JSON, JUnit XML and SARIF give each of them in full:

>>> doubt = Notice("doubt", "never enabled: reset", name="never-enabled:reset")
>>> for notice in (Notice.of_undecided("progress", "it needs all states"), doubt):
...     print(f"{notice.kind}: {notice}")
undecided: progress is undecided: it needs all states
doubt: never enabled: reset

The text and the page have the same doubts, as the rows of `describe_notices`. They show what is
undecided in their first line, and in their own tables of properties, levels or runs.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields
from typing import Any, Final, Literal, get_args

from dscheck.common.report.tree import Fact

Kind = Literal["undecided", "doubt", "accepted"]
NOTICE_SHAPE: Final = {"kind": set(get_args(Kind)), "text": str, "remedy": str, "part": str}
"""The shape of a stored notice; see stored.py."""


@dataclass(frozen=True, slots=True)
class Notice:
    """One reason not to take a verdict at face value."""

    kind: Kind
    """A doubt that the user has accepted is of the kind "accepted"."""
    text: str
    remedy: str = ""
    part: str = ""
    """The name of the property, level, run or the like that is undecided; empty for the whole result."""
    name: str = ""
    """The name of a doubt, which `--accept` takes."""

    @classmethod
    def of_undecided(cls, part: str, reason: str) -> Notice:
        return cls("undecided", f"{part} is undecided: {reason}", part=part)

    @property
    def is_doubt(self) -> bool:
        return self.kind in ("doubt", "accepted")

    def __str__(self) -> str:
        return f"{self.text}; {self.remedy}" if self.remedy else self.text

    def to_fact(self) -> Fact:
        return Fact(self.kind, str(self), "warning")

    def to_json(self) -> dict[str, str]:
        # The strings may be of subclasses.
        return {field.name: str(getattr(self, field.name)) for field in fields(self)}

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Notice:
        """Rebuild a notice from data that has `NOTICE_SHAPE`."""
        return cls(data["kind"], data["text"], data["remedy"], data["part"], data.get("name", ""))


def describe_notices(notices: Sequence[Notice], *, headline: str = "", advice: str = "") -> list[Fact]:
    """Return the rows of a report for the doubts.

    Args:
        headline: the report's first line. Of a notice that it ends with, only the remedy is new.
        advice: how to accept the doubts; it follows them.
    """
    facts = []
    for notice in notices:
        if notice.kind == "doubt" and headline.endswith(notice.text):
            if notice.remedy:
                facts.append(Fact("remedy", notice.remedy, "warning"))
        elif notice.is_doubt:
            facts.append(notice.to_fact())
    if advice:
        facts.append(Fact("" if facts else "remedy", advice, "warning"))
    return facts
