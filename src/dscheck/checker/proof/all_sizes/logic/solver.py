"""Passes SMT-LIB text to Z3, which is many times faster than building terms through its Python classes."""

import re
from collections.abc import Iterable
from typing import Any, Final

import z3

from dscheck.checker.proof.all_sizes.logic.work import SECOND, Work
from dscheck.checker.proof.solving import Context, ProofAborted

_STEPS_PER_SECOND: Final = 2_500_000
_QUANTIFIED_STEPS_PER_SECOND: Final = 1_500_000
"""These two convert Z3's count of its work, which is the same on every machine."""
_WORK_PER_CHARACTER: Final = 0.15
_WORK_PER_QUERY: Final = 500
_TOKEN: Final = re.compile(r'[()]|"[^"]*"|[^\s()]+')


class TextSolver:
    def __init__(self, work: Work, *, has_quantifiers: bool = False) -> None:
        self._rate = _QUANTIFIED_STEPS_PER_SECOND if has_quantifiers else _STEPS_PER_SECOND
        self._context, self._work = Context(), work

    def send(self, lines: Iterable[str]) -> list[Any]:
        """Run commands, and return their answers as nested lists of strings."""
        text = "\n".join(lines)
        try:
            output = z3.Z3_eval_smtlib2_string(self._context.ref(), text)
        except z3.Z3Exception as error:
            raise ProofAborted(str(error)) from None
        self._work.add(len(text) * _WORK_PER_CHARACTER + len(output))
        return _parse(output)

    def check(self, seconds: float, command: str = "(check-sat)") -> bool | None:
        """Return whether the assertions are satisfiable; None if Z3 does not know after this much work."""
        [(_, before), answer, (_, reason), (_, after)] = self.send(
            [
                f"(set-option :rlimit {int(seconds * self._rate)})",
                "(get-info :rlimit)",
                command,
                "(get-info :reason-unknown)",
                "(get-info :rlimit)",
                "(set-option :rlimit 0)",
            ]
        )
        if answer == "unknown" and "keyboard" in reason:
            raise KeyboardInterrupt
        self._work.queries += 1
        self._work.add(_WORK_PER_QUERY + (int(after) - int(before)) * SECOND / self._rate)
        return {"sat": True, "unsat": False}.get(answer)


def _parse(text: str) -> list[Any]:
    stack: list[list[Any]] = [[]]
    for token in _TOKEN.findall(text):
        if token == "(":
            stack.append([])
        else:
            item = stack.pop() if token == ")" else token
            stack[-1].append(item)
    return stack[0]


def parse_value(answer: Any) -> int:
    """Return a value of a model as a number. That of an enumerated element is its position."""
    if isinstance(answer, list):
        return -int(answer[1])
    if answer in ("true", "false"):
        return bool(answer == "true")
    return int(f"0{answer[1:]}", 0) if answer.startswith("#") else int(answer.rpartition(".")[2])
