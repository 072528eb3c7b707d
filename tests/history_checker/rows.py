"""The rows of an account, as text."""

from __future__ import annotations

from typing import Any


def list_left_out(subject: Any) -> list[str]:
    """Return the omissions of a history, of a level's result or of a verification."""
    return [str(omission) for omission in subject.account.left_out]


def join_rows(subject: Any) -> str:
    return "\n".join(text for _, text in subject.account.rows())


def is_reinterpreted(subject: Any) -> bool:
    """Whether some results of updates were not taken at face value."""
    account = subject.account
    names = [*(omission.what for omission in account.left_out), *(guess.name for guess in account.guesses)]
    return any(name.startswith("results of") for name in names)
