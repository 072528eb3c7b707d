"""`dscheck models --search`: the index of `dscheck guide`, on the catalogue's models and their mutants."""

from contextlib import closing
from typing import Final, NamedTuple

from dscheck.checker.notation.model import Model
from dscheck.cli.loading import load
from dscheck.cli.manual_search.entries import Entry, list_models
from dscheck.cli.manual_search.index import Index
from dscheck.cli.manual_search.query import list_keywords, list_phrases, split_words

_PHRASE_WEIGHT: Final = 3
"""How much a phrase counts beside a word, so that "write skew" finds no clock skew."""
_MIN_SCORE: Final = 0.01
"""BM25 gives almost nothing for a word that most models have, such as "the"."""
_MIN_RELATIVE_SCORE: Final = 0.5
"""Matches that score less than this fraction of the best one are dropped."""
_MAX_MATCHES: Final = 7


class Match(NamedTuple):
    """A matching model, and its best-matching mutant if any matches."""

    name: str
    model: type[Model]
    mutant: type[Model] | None


def search_models(query: str) -> list[Match]:
    """Return the matching models, best first."""
    # A word of the name counts for more than it does in the manual.
    entries = [entry._replace(synonyms=entry.labels) for entry in list_models()]
    with closing(Index(entries)) as index:
        phrases = _list_phrases(query, index.list_unknown_words(query))
        hits = index.rank(phrases, _MAX_MATCHES)
    threshold = max(_MIN_SCORE, _MIN_RELATIVE_SCORE * hits[0].score) if hits else _MIN_SCORE
    models = {hit.entry.labels: load(hit.entry.labels) for hit in hits if hit.score >= threshold}
    return [Match(name, model, _find_mutant(model, phrases)) for name, model in models.items()]


def _list_phrases(query: str, unknown_words: list[str]) -> list[str]:
    """Return what to search for. A word that no model has may be the start of one, such as `idempot`."""
    words = [f"{word}*" if word in unknown_words else word for word in list_keywords(query)]
    # The whole query is a phrase too, since it may begin with a stop word, as "OR-Set" does.
    phrases = dict.fromkeys([*list_phrases(query), " ".join(split_words(query))])
    return words + [phrase for phrase in phrases if " " in phrase] * _PHRASE_WEIGHT


def _find_mutant(model: type[Model], phrases: list[str]) -> type[Model] | None:
    mutants = {
        Entry("", "", "", prose=mutant.__doc__ or "", code=f"{mutant.__name__} {mutant.breaks}"): mutant
        for mutant in model.mutants
    }
    with closing(Index(list(mutants))) as index:
        hits = index.rank(phrases, 1)
    return mutants[hits[0].entry] if hits else None
