"""Turns a question into the phrases to search for.

A phrase consists only of letters, digits and spaces, so nothing that a user types can be FTS5 syntax.

>>> list_phrases('Why is it "out of memory*"?')
['out', 'memory', 'out of memory']
>>> list_phrases("P ~> Q")
['p', 'q', 'p q', 'leads to']
"""

import re
from itertools import pairwise
from typing import Final

from dscheck.cli.manual_search.synonyms import OPERATORS

_STOP_WORDS: Final = frozenset(
    """
    a about am an and any anyone are as at be because been being but by can could d deal did do does doesn
    doing don dscheck for from get gets give had handle handled handles has have help here how i if in into
    is isn issue issues it its just know let like ll m me might my need of on or our please problem problems
    question s should so some t tell than that the their them then there these they this those to tool us use
    using ve want was way we were what when where whether which while who why will with would you your
    """.split()  # noqa: SIM905
)
_OPERATOR: Final = re.compile("|".join(map(re.escape, sorted(OPERATORS, key=len, reverse=True))))


def list_keywords(question: str) -> list[str]:
    """Return the words that are not stop words, or all words if there are no others."""
    words = split_words(question)
    return [word for word in words if word not in _STOP_WORDS] or words


def list_phrases(question: str) -> list[str]:
    """Return the keywords, the text from each to the next, and the names of the question's operators."""
    words, keywords = split_words(question), list_keywords(question)
    positions = [position for position, word in enumerate(words) if word in keywords]
    spans = [" ".join(words[first : last + 1]) for first, last in pairwise(positions)]
    operators = [OPERATORS[symbol] for symbol in _OPERATOR.findall(question)]
    return list(dict.fromkeys([*keywords, *spans, *operators]))


def split_words(text: str) -> list[str]:
    return re.findall(r"[^\W_]+", text.lower())
