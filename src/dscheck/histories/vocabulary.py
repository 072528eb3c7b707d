"""The options by which a user explains the words of a log: `functions`, `outcomes`, `decimal`, `ignore`.

>>> with use_vocabulary(functions="publish=enqueue", outcomes="404=absent,5*=unknown"):
...     current_vocabulary().lookup_outcome("503")
'unknown'

The options must be known during parsing, because the name of a function decides how its values are read. So
`read` puts them into a context variable, where every reader finds them, and calls `Vocabulary.finish` on the
result.

A reader that uses an option adds its name to `applied`. Of the options that are not there, `finish` applies
`functions` itself, and rejects the others.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from fnmatch import fnmatchcase
from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.histories.accounting import with_account
from dscheck.histories.errors import WrongOption
from dscheck.histories.function_table import FUNCTION_TABLE, FunctionTable
from dscheck.histories.history import History, change_versioned

Pairs = str | Mapping[Any, str] | None
"""A dict, or its text form `old=new,old=new`."""
Names = str | Iterable[str] | None
"""Some names, or their text form `one,two`."""

DECIMALS: Final = ("point", "comma")
_MEANINGS: Final = ("ok", "fail", "unknown", "absent", "refused")
"""What a status can mean. "absent": the key was not found. "refused": the condition of the call was false."""
_MEANING_SYNONYMS: Final = {"failed": "fail", "info": "unknown"}
_EXAMPLES: Final = {"functions": "publish=enqueue,0=get", "outcomes": "404=absent,503=unknown"}


@dataclass(slots=True)
class Vocabulary:
    """The options `functions`, `outcomes`, `decimal` and `ignore`. Recorded words are in lower case."""

    functions: Mapping[str, str] = field(default_factory=dict)
    outcomes: Mapping[str, str] = field(default_factory=dict)
    """The meaning of each recorded status or error."""
    decimal: str | None = None
    """The decimal separator of the log's numbers, one of `DECIMALS`; None if the user gave none."""
    ignored: frozenset[str] = frozenset()
    """The columns or fields that the user has declared harmless. A name covers the fields nested in it."""
    applied: set[str] = field(default_factory=set)
    guesses: list[Guess] = field(default_factory=list)
    """The meanings that were applied, for the account."""

    def lookup_outcome(self, word: str) -> str:
        """Return the meaning that `outcomes` gives a word, or "". A `*` there stands for any text."""
        if word in self.outcomes:
            return self.outcomes[word]
        patterns = (pattern for pattern in self.outcomes if "*" in pattern and word)
        return next(
            (self.outcomes[pattern] for pattern in patterns if fnmatchcase(word, _escape(pattern))), ""
        )

    def apply_ignored(self) -> frozenset[str]:
        """Return the ignored names, for a reader that skips them."""
        self.applied.add("ignore")
        return self.ignored

    def export_to_engine(
        self,
    ) -> tuple[list[tuple[str, str]], list[tuple[str, str]], FunctionTable, list[str]]:
        """Return the `vocabulary` argument of the engine's reader, which applies all but `decimal`.

        It is the pairs of both options, the table of the built-in functions, and the ignored fields. That
        reader supports neither patterns nor the meaning "refused", so those raise WrongOption.
        """
        for word, meaning in self.outcomes.items():
            if meaning == "refused" or "*" in word:
                fix = (
                    "in {outcomes=}, name the first word of an error, and one of ok, fail, unknown and absent"
                )
                raise WrongOption(f"{word}={meaning} applies only to tables and mappings", fix=fix)
        self.applied |= {"functions", "outcomes"}
        self.guesses = [Guess(word, meaning, "--outcomes") for word, meaning in self.outcomes.items()]
        return [*self.functions.items()], [*self.outcomes.items()], FUNCTION_TABLE, sorted(self.ignored)

    def finish(self, history: History) -> History:
        """Rename the functions unless the reader did, and enter the options in the account.

        Raises WrongOption if another option does not apply to the format.
        """
        for name in ("outcomes", "decimal"):
            if getattr(self, name) and name not in self.applied:
                problem = f"the format {history.format} is not a table, so the option does not apply"
                raise WrongOption(problem, fix=f"omit {{{name}=}}")
        if self.ignored and "ignore" not in self.applied:
            raise WrongOption(f"the format {history.format} has no fields to ignore", fix="omit {ignore=}")
        if self.functions and "functions" not in self.applied:
            history = self._rename(history)
        renamed = [Guess.of_renaming(old, new, "--functions") for old, new in self.functions.items()]
        return with_account(history, guesses=renamed + self.guesses) if renamed or self.guesses else history

    def _rename(self, history: History) -> History:
        # Two functions may get the same name, so the indices are renumbered.
        names = [self.functions.get(name.lower(), name) for name in history.functions]
        functions = tuple(dict.fromkeys(names))
        numbers = np.array([functions.index(name) for name in names], history.function.dtype)
        history = change_versioned(history, self._rename)
        return replace(history, functions=functions, function=numbers[history.function])


def _escape(pattern: str) -> str:
    """Escape all special characters of `fnmatch` but `*`."""
    return pattern.replace("[", "[[]").replace("?", "[?]")


_current: ContextVar[Vocabulary | None] = ContextVar("vocabulary", default=None)


class FunctionNames(Enum):
    """What a reader may conclude from a name such as `get`."""

    USUAL = auto()
    """The input is checked against a built-in data type, so the names have their usual meanings."""
    DECLARED = auto()
    """A user's specification declares what its functions do, or the input is not read for a check."""
    UNDECLARED = auto()
    """A user's specification declares no meanings, or is not loaded yet, so a name may mean anything."""


function_names: Final = ContextVar("function names", default=FunctionNames.DECLARED)


def has_own_functions() -> bool:
    """Return whether a reader must not conclude anything from the name of a function."""
    return function_names.get() is FunctionNames.UNDECLARED


def has_usual_functions() -> bool:
    return function_names.get() is FunctionNames.USUAL


def current_vocabulary() -> Vocabulary:
    return _current.get() or Vocabulary()


@contextmanager
def use_vocabulary(
    functions: Pairs = None, outcomes: Pairs = None, decimal: str | None = None, ignore: Names = None
) -> Iterator[Vocabulary]:
    """Put the options into effect for the readers in this block. Raises WrongOption if one is invalid."""
    meanings = {
        word: _MEANING_SYNONYMS.get(meaning.lower(), meaning.lower())
        for word, meaning in _parse_pairs("outcomes", outcomes).items()
    }
    if unknown := [meaning for meaning in meanings.values() if meaning not in _MEANINGS]:
        fix = f"in {{outcomes=}}, a status means one of {', '.join(_MEANINGS)}"
        raise WrongOption(f"{unknown[0]!r} is not an outcome", fix=fix)
    if decimal not in (None, *DECIMALS):
        fix = "use {decimal=point} or {decimal=comma}"
        raise WrongOption(f"{decimal!r} is not a decimal separator", fix=fix)
    vocabulary = Vocabulary(_parse_pairs("functions", functions), meanings, decimal, parse_names(ignore))
    token = _current.set(vocabulary)
    try:
        yield vocabulary
    finally:
        _current.reset(token)


def parse_names(names: Names) -> frozenset[str]:
    if names is None:
        return frozenset()
    if isinstance(names, str):
        listed = names.split(",")
    else:
        listed = list(names) if isinstance(names, Iterable) else [names]
    if not all(isinstance(name, str) for name in listed):
        raise WrongOption(f"{names!r:.60} is not a list of names", fix="write {ignore=level,trace_id}")
    return frozenset(filter(None, map(str.strip, listed)))


def _parse_pairs(option: str, pairs: Pairs) -> dict[str, str]:
    fix = f"write pairs, as in {{{option}={_EXAMPLES[option]}}}"
    if isinstance(pairs, str):
        parts = [part.rpartition("=") for part in pairs.split(",") if part.strip()]
        items = [(word, meaning) for word, _, meaning in parts]
    elif pairs is None or isinstance(pairs, Mapping):
        items = [(str(word), str(meaning)) for word, meaning in (pairs or {}).items()]
    else:
        raise WrongOption(f"{pairs!r:.60} is not a mapping", fix=fix)
    parsed: dict[str, str] = {}
    for item in items:
        # A word may be written as a keyword of Jepsen's logs, such as `:read`.
        word, meaning = (text.strip().removeprefix(":") for text in item)
        if not word or not meaning:
            raise WrongOption(f"{word or meaning!r} is only half of a pair", fix=fix)
        if parsed.setdefault(word.lower(), meaning) != meaning:
            problem = f"{word!r} cannot mean both {parsed[word.lower()]} and {meaning}"
            raise WrongOption(problem, fix=f"list it once in {{{option}=}}")
    return parsed
