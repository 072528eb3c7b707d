"""Normalise names and cells, so that they can be looked up in the lexicon."""

import re
from typing import Any


def word_set(text: str) -> frozenset[str]:
    """Return a list of the lexicon, given its words with spaces between them."""
    return frozenset(text.split())


def split_name(name: str) -> list[str]:
    """Return the words of a name in lower case, without digits: `HTTPCode2` gives `http` and `code`."""
    return [word.lower() for word in re.findall("[A-Z]?[a-z]+|[A-Z]+(?![a-z])", name)]


def split_identifier(name: str) -> list[str]:
    """Return the words of a Python name. Unlike `split_name`, it does not take `log2` for `log`."""
    return [word.lower() for word in re.split("_|(?<=[a-z])(?=[A-Z])", name)]


def normalise_name(name: Any) -> str:
    """Return a whole name without case and punctuation: `If-Match` gives `ifmatch`."""
    return re.sub(r"[\W_]+", "", str(name).lower())


def normalise_cell(cell: Any) -> str:
    """Return a cell as a word in lower case. EDN writes ok as `:ok`, and pandas writes 200 as 200.0."""
    return str(cell).strip().removeprefix(":").removesuffix(".0").lower()
