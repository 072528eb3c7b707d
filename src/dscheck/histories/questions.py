"""Report all ambiguities of a table in one error, so that the user need not fix them one run at a time.

>>> questions = Questions()
>>> for header in ("start", "took"):
...     with questions.collect():
...         raise HistoryError(f"{header} has no unit")
>>> questions.raise_any()
Traceback (most recent call last):
dscheck.histories.questions.OpenQuestions: 2 open questions:
  - start has no unit
  - took has no unit
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from dscheck.histories.errors import HistoryError, WrongOption


class OpenQuestions(HistoryError):  # noqa: N818 - it names what the user must settle
    """A table is ambiguous. `problem`, `fix` and `line` are those of the first question."""

    def __init__(self, questions: Sequence[HistoryError]) -> None:
        first = questions[0]
        super().__init__(first.problem, file=first.file, line=first.line, fix=first.fix)
        self.index = first.index
        self.questions = tuple(questions)
        """Each has a `problem`, and may have a `fix` and a `line`."""
        self.advice = ""
        """A last line of the message, which a caller may set: a way to settle all questions at once."""

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.questions,), vars(self)

    def __str__(self) -> str:
        return "\n".join(self.format_lines())

    def format_lines(self) -> list[str]:
        lines = [super().__str__()]
        if len(self.questions) > 1:
            heading = HistoryError(f"{len(self.questions)} open questions:", file=self.file)
            lines = [str(heading), *(f"  - {question}" for question in self.questions)]
        return [*lines, self.advice] if self.advice else lines


class Questions:
    def __init__(self) -> None:
        self._open: list[HistoryError] = []

    def __bool__(self) -> bool:
        return bool(self._open)

    def add(self, questions: Iterable[HistoryError]) -> None:
        self._open.extend(questions)

    @contextmanager
    def collect(self) -> Iterator[None]:
        """End the block at a HistoryError, and keep it as a question. An invalid option is raised at once."""
        try:
            yield
        except WrongOption:
            raise
        except HistoryError as error:
            self.add(error.questions if isinstance(error, OpenQuestions) else [error])

    def raise_any(self) -> None:
        if self._open:
            raise OpenQuestions(self._open)
