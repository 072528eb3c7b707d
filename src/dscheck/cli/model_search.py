"""Keyword search of the catalogue, over the names and docstrings of models, properties and mutants.

This is `dscheck models --search`. A model's score is a sum over the words of the query, each reduced to its
stem. A word counts for more if few models have it, and if it stands in a prominent position. So for "fencing
tokens", `lease_lock` comes first: few models have these words, and it has both in its title.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator
from math import log
from typing import Final, NamedTuple

from dscheck.checker.catalogue import names
from dscheck.checker.notation.marks import declared_in
from dscheck.checker.notation.model import Model
from dscheck.cli.loading import load

_PART_OF_WORD: Final = re.compile(r"[A-Z]?[^\W\d_A-Z]+\d*|[A-Z]+\d*(?![a-z])")
"""Splits both `LostUpdate` and `lost_update` into two words."""
_SUFFIX: Final = re.compile(r"(?<=...)(ies|ie|ing|ed|es|s|y|e)$")
"""Removed for stemming, so that `retries` matches `retry`, and `cache` matches `caching`."""
_NAME_WEIGHT, _TITLE_WEIGHT, _DOC_WEIGHT, _MEMBER_WEIGHT = 4, 3, 2, 1
"""The weight of a word by where it stands: in the model's name; in the first line of its class's or module's
docstring; in the rest of those; in the name or docstring of a method or mutant."""
_MIN_RELATIVE_SCORE: Final = 0.5
"""Matches that score less than this fraction of the best one are dropped."""
_MAX_MATCHES: Final = 7


class Match(NamedTuple):
    """A matching model, and its best-matching mutant if any matches."""

    score: float
    name: str
    model: type[Model]
    mutant: type[Model] | None


def search_models(query: str) -> list[Match]:
    """Return the matching models, best first.

    Words are weighted by inverse document frequency, so one that every model has, such as "the", matches
    nothing. Models that contain a query of several words as a phrase come first.
    """
    models = {name: load(name) for name in names()}
    weights = {name: _index_words(name, model) for name, model in models.items()}
    acronyms = _extract_stems(" ".join(re.findall(r"\b[A-Z]+\b", query)))

    def get_weight(stem: str, words: dict[str, int]) -> int:
        """Return the highest weight of a word with this prefix. Acronyms and short stems match exactly."""
        if len(stem) < 3 or stem in acronyms:
            return words.get(stem, 0)
        return max((weight for word, weight in words.items() if word.startswith(stem)), default=0)

    idf = {}  # inverse document frequency, by stem
    for stem in _extract_stems(query):
        frequency = sum(get_weight(stem, words) > 0 for words in weights.values())
        idf[stem] = log(len(models) / frequency) if frequency else 0.0

    def compute_score(words: dict[str, int]) -> float:
        return sum(value * get_weight(stem, words) for stem, value in idf.items())

    matches: list[Match] = []
    for name, model in models.items():
        scores = {
            mutant: compute_score(dict.fromkeys(_extract_stems(_describe_mutant(mutant)), _MEMBER_WEIGHT))
            for mutant in model.mutants
        }
        best = max(model.mutants, key=scores.__getitem__)
        # This is the highest score that the words alone can give, so a phrase outranks them.
        bonus = _NAME_WEIGHT * sum(idf.values()) if _contains_phrase(name, model, query) else 0
        score = compute_score(weights[name]) + bonus
        matches.append(Match(score, name, model, best if scores[best] else None))
    matches.sort(key=lambda match: -match.score)
    threshold = _MIN_RELATIVE_SCORE * matches[0].score
    return [match for match in matches[:_MAX_MATCHES] if match.score >= threshold] if threshold > 0 else []


def _contains_phrase(name: str, model: type[Model], query: str) -> bool:
    def normalise(text: str) -> str:
        return " " + " ".join(re.findall(r"[^\W_]+", text.lower()))

    phrase = normalise(query)
    texts = (normalise(text) for _, text in _iter_weighted_texts(name, model))
    # `normalise` puts a space before each word. So this counts the words, and a match begins at a word.
    return phrase.count(" ") > 1 and any(phrase in text for text in texts)


def _index_words(name: str, model: type[Model]) -> dict[str, int]:
    """Return the highest weight of each word stem in a model's texts."""
    # In ascending order, a stem's highest weight is the last to be stored.
    texts = sorted(_iter_weighted_texts(name, model))
    return {stem: weight for weight, text in texts for stem in _extract_stems(text)}


def _iter_weighted_texts(name: str, model: type[Model]) -> Iterator[tuple[int, str]]:
    yield _NAME_WEIGHT, name
    yield _DOC_WEIGHT, model.__module__
    for doc in (model.__doc__, inspect.getdoc(inspect.getmodule(model))):
        title, _, rest = (doc or "").partition("\n")
        yield from ((_TITLE_WEIGHT, title), (_DOC_WEIGHT, rest))
    yield from ((_MEMBER_WEIGHT, f"{method.name} {method.function.__doc__}") for method in declared_in(model))
    yield from ((_MEMBER_WEIGHT, _describe_mutant(mutant)) for mutant in model.mutants)


def _describe_mutant(mutant: type[Model]) -> str:
    return f"{mutant.__name__} {mutant.breaks} {mutant.__doc__}"


def _extract_stems(text: str) -> set[str]:
    """Return the stems of the words, and of their parts.

    "least" is left out, because "leas", the stem of the common query "lease", is a prefix of it.
    """
    words = {*_PART_OF_WORD.findall(text), *re.findall(r"\w+", text)} - {"least"}
    return {_SUFFIX.sub("", word.lower()) for word in words}
