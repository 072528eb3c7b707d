"""The questions that must be answered before a table can be read."""

from __future__ import annotations

from collections.abc import Sequence

from dscheck.histories.errors import HistoryError


class OpenQuestions(HistoryError):  # noqa: N818 - it names what the user must settle
    """A table is ambiguous. `problem`, `fix` and `line` are those of the first question."""

    def __init__(self, questions: Sequence[HistoryError]) -> None:
        first = questions[0]
        super().__init__(first.problem, file=first.file, line=first.line, fix=first.fix)
        self.questions = tuple(questions)
        """Each has a `problem`, and may have a `fix` and a `line`."""

    def __str__(self) -> str:
        if len(self.questions) == 1:
            return super().__str__()
        heading = HistoryError(f"{len(self.questions)} open questions:", file=self.file)
        return "\n".join([str(heading), *(f"  - {question}" for question in self.questions)])
