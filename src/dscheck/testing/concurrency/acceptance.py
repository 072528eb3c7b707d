"""The argument `accept=` of a test decorator, which has known outcomes and the names of doubts.

An outcome is a sentence, and a name has hyphens in place of spaces:

>>> parse_acceptance(["more calls of mailer.send", "always-raised:close"])
Acceptance(outcomes=('more calls of mailer.send',), doubts=('always-raised:close',))
"""

import re
from collections.abc import Container, Iterable, Iterator
from typing import Final, NamedTuple

from dscheck.common.account import Doubt, parse_accepted
from dscheck.common.errors import DscheckError

_DOUBT_NAME: Final = re.compile(r"[a-z]+[-:]\S+")


class Acceptance(NamedTuple):
    outcomes: tuple[str, ...]
    doubts: tuple[str, ...]


def parse_acceptance(accept: str | Iterable[str]) -> Acceptance:
    """Raises TypeError, as for any other invalid option of a decorator."""
    try:
        entries = parse_accepted(accept)
    except DscheckError:
        problem = f"accept={accept!r} has an entry that names no outcome or doubt"
        raise TypeError(f"{problem}: copy the entry from the report of the failed test") from None
    doubts = tuple(filter(_DOUBT_NAME.fullmatch, entries))
    return Acceptance(tuple(entry for entry in entries if entry not in doubts), doubts)


def take_until_open(doubts: Iterable[Doubt], accepted: Container[str]) -> Iterator[Doubt]:
    """Yield the doubts up to the first that is not accepted. The later ones may only follow from it."""
    for doubt in doubts:
        yield doubt
        if doubt.name not in accepted:
            return
