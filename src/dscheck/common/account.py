"""The account behind a verdict: what was read, left out, exercised and assumed.

Finding no violation is not enough for "holds": the check may have tested nothing, or skipped the part of the
input that has one. Such a doubt makes the verdict "undecided":

>>> account = Account(exercised=(Exercise("operation", 100),))
>>> print(account.verdict(complete=True))
holds
>>> rows = Omission("3 rows", 3, "unreadable", may_hide_violation=True, name="unreadable-rows")
>>> account += Account(left_out=(rows,))
>>> print(account.verdict(complete=True), "-", account.obstacle)
undecided - a violation may be hidden in 3 rows (unreadable)

Each doubt has a name, by which the user can accept it:

>>> print((account + Account(accepted=("unreadable-rows",))).verdict(complete=True))
holds

The checker of one key or one level may report that its part holds. But a whole result gets the verdict
"holds" only from `Account.verdict`.

Whatever a check learns is a violation, a doubt or a row. A row states a scope that the user chose, or that
every such check has. `--allow-vacuous` accepts all doubts, and `--strict` turns the rows about sampled or
unused input into doubts.
"""

import re
from binascii import crc32
from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from itertools import groupby
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.common.notices import Notice, describe_notices
from dscheck.common.option_names import format_option, format_repeated_option
from dscheck.common.report.text import format_facts
from dscheck.common.report.tree import Fact, Facts
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict

_MAX_SUBJECT_LENGTH: Final = 80


def check_strictness(*, strict: bool, allow_vacuous: bool) -> None:
    if strict and allow_vacuous:
        flags = f"{format_option('strict', 'True')} and {format_option('allow_vacuous', 'True')}"
        raise DscheckError(f"{flags} are opposites; use only one of them")


def name_doubt(kind: str, *subjects: object) -> str:
    """Return the name of a doubt about a part of the user's input. It needs no quotes in a shell.

    >>> name_doubt("never-enabled", "Client.retry"), name_doubt("unused-column", "user id, ($)")
    ('never-enabled:Client.retry', 'unused-column:user_id')
    """
    words = (re.sub(r"[^\w./@-]+", "_", str(subject)) for subject in subjects)
    return ":".join([kind, *(_abbreviate(word.removesuffix("_") or word) for word in words)])


def _abbreviate(word: str) -> str:
    """A checksum keeps long subjects distinct."""
    if len(word) <= _MAX_SUBJECT_LENGTH:
        return word
    return f"{word[: _MAX_SUBJECT_LENGTH - 9]}-{crc32(word.encode()):08x}"


def parse_accepted(names: str | Iterable[str], source: str = "accept") -> tuple[str, ...]:
    """Return the names of the accepted doubts. `source` is the argument or attribute that has them."""
    listed = tuple(names) if isinstance(names, Iterable) and not isinstance(names, str) else (names,)
    if not all(isinstance(name, str) and name for name in listed):
        raise DscheckError(f'{source}={names!r}: write the names of doubts, as in ["never-enabled:reset"]')
    return tuple(dict.fromkeys(listed))


def _format_override(flag: str) -> str:
    """Spell a flag such as `--columns` as the user must write it, on the command line or in Python."""
    return format_option(flag[2:].replace("-", "_")) if flag.startswith("--") else flag


@dataclass(frozen=True, slots=True)
class Guess:
    """A choice that was inferred from the input, such as the column that holds the process."""

    name: str
    value: str
    override: str = ""
    """The option with which the user can replace the guess, such as `--columns`."""
    is_renaming: bool = field(default=False, compare=False, repr=False)
    """Whether `name` is a function of dscheck, and `value` is its name in the input. It is not stored."""
    status: str = field(default="", compare=False, repr=False)
    """The word of the input, if the guess is what a status means. It is not stored."""

    @classmethod
    def of_renaming(cls, recorded: str, function: str, override: str = "") -> Guess:
        """Return the guess that the input's function `recorded`, such as `del`, means `function`."""
        return cls(function, recorded, override, is_renaming=True)

    def __str__(self) -> str:
        if self.is_renaming:  # in the order of `--functions del=delete`
            return f"{self.value}={self.name}"
        # The name is left out if the option repeats it: `csv` for `--format`, but `process=client`.
        return self.value if self.override == f"--{self.name}" else f"{self.name}={self.value}"


@dataclass(frozen=True, slots=True)
class Omission:
    """A part of the input that was not checked."""

    what: str
    """The part, with its amount or name: "3 rows", "column node"."""
    count: int
    reason: str
    remedy: str = ""
    may_hide_violation: bool = False
    """Whether the part could contain a violation. The omission is then a doubt."""
    ignored: bool = False
    """Whether it is left out on purpose: the user chose so, or it needs no check, like the records of
    faults in a Jepsen history. With `Account.strict`, every other omission is a doubt."""
    name: str = field(default="", kw_only=True)
    """The name that it has as a doubt. Only an omission that is `ignored` needs none."""
    unit: str = field(default="", compare=False, repr=False)
    """The singular noun, if `what` begins with a count of these, so that counts add up.  It is not stored."""
    qualifier: str = field(default="", compare=False, repr=False)
    """The rest of `what` after that count, such as " of qsize". It is not stored."""
    field_names: tuple[str, ...] = field(default=(), compare=False, repr=False)
    """The names, if the part consists of whole fields of the input. They are not stored."""

    def with_count(self, count: int) -> Omission:
        what = plural(count, self.unit) + self.qualifier if self.unit else self.what
        return replace(self, what=what, count=count)

    def __str__(self) -> str:
        return f"{self.what} ({self.reason})"

    def to_json(self) -> dict[str, Any]:
        """Return the stored fields."""
        return {
            "what": self.what,
            "count": self.count,
            "reason": self.reason,
            "remedy": str(self.remedy),  # it may be of a subclass
            "may_hide_violation": self.may_hide_violation,
            "ignored": self.ignored,
            "name": self.name,
        }


@dataclass(frozen=True, slots=True)
class Exercise:
    """A count of what was checked, such as operations or states, and its parts by outcome."""

    unit: str
    """What is counted, as a singular noun: "operation"."""
    count: int
    parts: Mapping[str, int] = field(default_factory=dict)

    def __str__(self) -> str:
        # A zero is printed only if it says that something was not exercised, as in "0 ok".
        shown = [name for name, count in self.parts.items() if count or name not in ("failed", "unknown")]
        parts = ", ".join(f"{self.parts[name]:,} {name}" for name in shown)
        return f"{plural(self.count, self.unit)}: {parts}" if parts else plural(self.count, self.unit)


@dataclass(frozen=True, slots=True)
class Doubt:
    """A reason why the absence of a violation proves nothing. `remedy` says how the user can remove it."""

    reason: str
    remedy: str = ""
    name: str = field(kw_only=True)
    """What `--accept` takes: the kind of doubt, and its subject if there can be several; see `name_doubt`.
    Users keep it in their files, so it has no count, line number or seed."""
    is_vacuity: bool = field(default=False, compare=False, repr=False)
    """Whether the doubt is that the run tested nothing. In a search of many runs, another run that does test
    something may remove such a doubt. The field is not stored."""
    level: str = field(default="", compare=False, repr=False)
    """The consistency level that was not tested, if the doubt is about no other. It is not stored."""

    @classmethod
    def of_vacuity(cls, reason: str, remedy: str = "", *, name: str) -> Doubt:
        return cls(f"nothing was tested: {reason}", remedy, name=name, is_vacuity=True)

    def __str__(self) -> str:
        return f"{self.reason}; {self.remedy}" if self.remedy else self.reason


@dataclass(frozen=True, slots=True, kw_only=True)
class Account:
    """The evidence for a verdict other than "violated".  Each stage adds its part with `+`."""

    guesses: tuple[Guess, ...] = ()
    left_out: tuple[Omission, ...] = ()
    exercised: tuple[Exercise, ...] = ()
    """What was checked. If this is empty, the verdict cannot be "holds"."""
    assumptions: tuple[str, ...] = ()
    """Fairness, bounds, reused results: what "holds" is conditional on."""
    untested: tuple[Doubt, ...] = ()
    """The doubts that are not omissions: why the check could not have failed, or may be incomplete."""
    accepted: tuple[str, ...] = ()
    """The names of the doubts that the user accepts."""
    declared: tuple[str, ...] = ()
    """The names in the `accepted_doubts` of a class. They serve all its runs, so none is listed as unused."""
    allow_vacuous: bool = False
    """Whether the user accepts all `doubts`."""
    strict: bool = False
    """Whether each omission that is not `ignored` is a doubt too."""

    def __add__(self, other: Account) -> Account:
        # A saved history may have `allow_vacuous` in its account. A strict check of it overrides that.
        strict = self.strict or other.strict
        return Account(
            guesses=tuple(dict.fromkeys(self.guesses + other.guesses)),
            left_out=self.left_out + other.left_out,
            exercised=self.exercised + other.exercised,
            assumptions=tuple(dict.fromkeys(self.assumptions + other.assumptions)),
            untested=tuple(dict.fromkeys(self.untested + other.untested)),
            accepted=tuple(dict.fromkeys(self.accepted + other.accepted)),
            declared=tuple(dict.fromkeys(self.declared + other.declared)),
            allow_vacuous=(self.allow_vacuous or other.allow_vacuous) and not strict,
            strict=strict,
        )

    @property
    def doubts(self) -> tuple[Doubt, ...]:
        """Omissions that may hide a violation, the other doubts, and what `strict` adds; accepted or not."""
        hiding = (omission for omission in self.left_out if omission.may_hide_violation)
        return (
            *(Doubt(f"a violation may be hidden in {one}", one.remedy, name=one.name) for one in hiding),
            *self.untested,
            *self._find_strict_doubts(),
        )

    def _find_strict_doubts(self) -> Iterator[Doubt]:
        if not self.strict:
            return
        for omission in self.left_out:
            if not (omission.ignored or omission.may_hide_violation):
                reason = f"a strict check leaves nothing out: {omission}"
                yield Doubt(reason, omission.remedy, name=omission.name)

    def accepts(self, name: str) -> bool:
        """Return whether the user accepts the doubt of this name."""
        return self.allow_vacuous or name in self.accepted or name in self.declared

    @property
    def open_doubts(self) -> tuple[Doubt, ...]:
        """The doubts that the user has not accepted."""
        return tuple(doubt for doubt in self.doubts if not self.accepts(doubt.name))

    @property
    def obstacle(self) -> str:
        """The first reason why this account does not support "holds"; empty if it does."""
        if doubts := self.open_doubts:
            return doubts[0].reason or "a stored doubt has no reason"
        return "" if self.exercised else "nothing was checked"

    @property
    def advice(self) -> str:
        """How to accept the run despite its doubts."""
        names = dict.fromkeys(doubt.name for doubt in self.open_doubts)
        return f"to accept such a run anyway, use {format_repeated_option('accept', names)}"

    def verdict(self, *, complete: bool) -> Verdict:
        """Return the verdict of a check that found no violation.

        Args:
            complete: whether the check covered all that was requested; `allow_vacuous` does not waive this.
        """
        return Verdict.HOLDS if complete and not self.obstacle else Verdict.UNDECIDED

    def qualify(self, headline: str) -> str:
        """Return the headline of a pass, which must say so if it was accepted although it tested nothing."""
        reason = next((doubt.reason for doubt in self.untested if doubt.is_vacuity), "")
        return f"{headline}, but {reason}" if reason else headline

    def rows(self) -> Iterator[tuple[str, str]]:
        """Yield a title and a text for each part that is not empty, except the doubts."""
        parts = {
            "read as": [self._format_guesses()],
            "left out": map(str, self.left_out),
            "checked": map(str, self.exercised),
            "assumed": self.assumptions,
            "unused": self._describe_unused_names(),
        }
        yield from ((title, text) for title, texts in parts.items() if (text := "; ".join(texts)))

    def _describe_unused_names(self) -> list[str]:
        names = {doubt.name for doubt in self.doubts}
        return [f"the accepted doubt {name} did not arise" for name in self.accepted if name not in names]

    def _format_guesses(self) -> str:
        """Return `csv; process=client (override with --format, --columns)`."""
        groups = groupby(self.guesses, lambda guess: guess.override)
        text = "; ".join(", ".join(map(str, guesses)) for _, guesses in groups)
        options = dict.fromkeys(_format_override(guess.override) for guess in self.guesses if guess.override)
        return f"{text} (override with {', '.join(options)})" if options else text

    def list_notices(self) -> list[Notice]:
        """Return the doubts, accepted or not."""
        return [
            Notice("accepted" if self.accepts(one.name) else "doubt", one.reason, one.remedy, name=one.name)
            for one in self.doubts
        ]

    def advise(self, verdict: Verdict | None) -> str:
        """Return `advice`, unless there is no doubt to accept, or no option would change the `verdict`."""
        is_final = verdict in (Verdict.VIOLATED, Verdict.INVALID)
        return self.advice if self.open_doubts and not is_final else ""

    def doubt_rows(
        self, verdict: Verdict | None = None, *, without: Container[Doubt] = (), headline: str = ""
    ) -> Iterator[tuple[str, str]]:
        """Yield a title and a text for each doubt, with its remedy, and then how to accept the doubts.

        That advice is left out if the run's `verdict` is violated or invalid, which no option changes.
        `without` has the doubts that the report has already given. Of a doubt that the report's `headline`
        states, only the remedy is new.
        """
        new = [
            one for one in self.list_notices() if Doubt(one.text, one.remedy, name=one.name) not in without
        ]
        facts = describe_notices(new, headline=headline)
        yield from ((fact.label, fact.text) for fact in facts)
        if advice := self.advise(verdict):
            yield "" if facts or without else "remedy", advice

    def describe(self, *, without: str = "") -> list[Fact]:
        """Return the `rows` for a report, except that with the title `without`."""
        return [Fact(title, text, "note") for title, text in self.rows() if title != without]

    def facts(self, verdict: Verdict | None = None, *, without: str = "", headline: str = "") -> list[Fact]:
        """Return the rows, except that with the title `without`, and then the doubts."""
        notices = describe_notices(self.list_notices(), headline=headline, advice=self.advise(verdict))
        return self.describe(without=without) + notices

    def lines(self, verdict: Verdict | None = None) -> Iterator[Line]:
        return format_facts(self.facts(verdict))

    def to_html(self) -> str:
        from dscheck.common.report.html import render_block  # slow to import, and seldom needed

        return render_block(Facts(self.facts()))

    def to_json(self) -> dict[str, Any]:
        """Return plain data; docs/reference/json.md#account describes it."""
        data = {name: list(part) if isinstance(part, tuple) else part for name, part in asdict(self).items()}
        for guess in data["guesses"]:
            del guess["is_renaming"], guess["status"]
        left_out = [omission.to_json() for omission in self.left_out]
        untested = [
            {"reason": str(one.reason), "remedy": str(one.remedy), "name": one.name} for one in self.untested
        ]
        return data | {"left_out": left_out, "untested": untested}

    @classmethod
    def from_json(cls, data: Any) -> Account:
        """Rebuild an account from all or some fields of `to_json`.  Raises ValueError for other data."""
        from dscheck.common.migration import migrate_account  # most commands read no stored account

        try:
            data = migrate_account(data)
            account = cls(
                guesses=tuple(Guess(**one) for one in data.get("guesses", ())),
                left_out=tuple(Omission(**one) for one in data.get("left_out", ())),
                exercised=tuple(Exercise(**one) for one in data.get("exercised", ())),
                assumptions=tuple(data.get("assumptions", ())),
                untested=tuple(Doubt(**one) for one in data.get("untested", ())),
                accepted=tuple(data.get("accepted", ())),
                declared=tuple(data.get("declared", ())),
                allow_vacuous=data.get("allow_vacuous") is True,
                strict=data.get("strict") is True,
            )
            list((account + account).lines())  # fails for values of the wrong type
        except (AttributeError, TypeError, ValueError) as error:
            raise ValueError(f"the account is malformed: {error}") from error
        return account
