"""Finds the pages of the manual that are about some words, for `dscheck guide`.

A page is described by *phrases*: its entries in the index, with their keywords, and its headings.

>>> pages = {
...     "index": "# Manual\\n* [Clocks](models/clocks.md): timeouts, retries",
...     "clocks": "# Model time\\n## Leases",
... }
>>> search_pages("timeout", pages)
{'clocks': 'Clocks: timeouts, retries'}
>>> search_pages("a lease", pages)
{'clocks': 'Leases'}
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final, NamedTuple

_INDEX_ENTRY: Final = re.compile(r"\[([^][]+)\]\(([\w./-]+\.md)\)(:[^[;\n]*)?")
"""A link, and the keywords that follow its colon."""
_CODE_BLOCK: Final = re.compile(r"^ *```.*?^ *```", re.S | re.M)
_ENDING: Final = re.compile(r"(ies|es|ing|ed|(?<!s)s|e|y)$")
_ARTICLES: Final = ("a", "an", "the")


class _Phrase(NamedTuple):
    topic: str
    text: str


def name_topic(path: str) -> str:
    """Return the topic of a page, or of a link to it."""
    return Path(path.partition("#")[0].replace("catalogue/index", "catalogue")).stem


def search_pages(query: str, pages: Mapping[str, str]) -> dict[str, str]:
    """Return the topics whose phrases have all words of the query, each with its best phrase.

    `pages` has the Markdown of each topic. A phrase with more of the words comes first, and then one of the
    index.
    """
    wanted = _list_stems(query)
    matches: list[tuple[_Phrase, set[str]]] = []
    found_in_page: dict[str, set[str]] = {}
    for phrase in _list_phrases(pages):
        if found := wanted & _list_stems(phrase.text):
            matches.append((phrase, found))
            found_in_page.setdefault(phrase.topic, set()).update(found)
    best: dict[str, str] = {}
    for phrase, _ in sorted(matches, key=lambda match: -len(match[1])):
        if found_in_page[phrase.topic] == wanted:
            best.setdefault(phrase.topic, phrase.text)
    return best


def _list_phrases(pages: Mapping[str, str]) -> Iterator[_Phrase]:
    for label, path, keywords in _INDEX_ENTRY.findall(pages.get("index", "")):
        yield _Phrase(name_topic(path), label + keywords.rstrip())
    for topic, markdown in pages.items():
        for heading in re.findall(r"(?m)^#+ (.*)", _CODE_BLOCK.sub("", markdown)):
            yield _Phrase(topic, re.sub(r"\[([^][]+)\]\(\S+\)", r"\1", heading))


def _list_stems(text: str) -> set[str]:
    """Return the words without their endings, so that `retry` finds `retries`."""
    words = re.findall(r"[^\W_]+", text.lower())
    return {_ENDING.sub("", word) for word in words if word not in _ARTICLES}
