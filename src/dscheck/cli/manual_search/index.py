"""Ranks entries for a question, with the BM25 of SQLite's full-text search."""

import sqlite3
from collections.abc import Iterable, Sequence
from contextlib import closing
from typing import Final, NamedTuple

from dscheck.cli.manual_search.entries import Entry
from dscheck.cli.manual_search.query import list_keywords, list_phrases

_COLUMN_WEIGHTS: Final = {
    "prose": 0.7,
    "code": 0.3,
    "title": 5,
    "synonyms": 4,
    "labels": 2,
    "page": 1.5,
    "page_keywords": 1,
}
"""How much a word counts in each field of `Entry`. Excerpts come from the first."""
_KEYWORD_WEIGHT: Final = 3
"""How much a keyword counts beside a phrase. Phrases are rare, so BM25 would overrate a chance match."""
_TOKENIZER: Final = "tokenize = 'porter unicode61'"
_EXCERPT_WORDS: Final = 24


class Hit(NamedTuple):
    entry: Entry
    excerpt: str
    score: float


def has_fts5() -> bool:
    with closing(sqlite3.connect(":memory:")) as db:
        try:
            db.execute("CREATE VIRTUAL TABLE probe USING fts5(text)")
        except sqlite3.OperationalError:
            return False
    return True


class Index:
    """A full-text index in memory. Building it is quick, so none is stored."""

    def __init__(self, entries: Sequence[Entry]) -> None:
        self._entries = entries
        self._db = sqlite3.connect(":memory:")
        columns = ", ".join(_COLUMN_WEIGHTS)
        self._db.execute(
            f"CREATE VIRTUAL TABLE entries USING fts5({columns}, weight UNINDEXED, {_TOKENIZER})"
        )
        values = ", ".join(f":{column}" for column in _COLUMN_WEIGHTS)
        self._db.executemany(
            f"INSERT INTO entries (rowid, {columns}, weight) VALUES (:number, {values}, :weight)",
            ({"number": number, **entry._asdict()} for number, entry in enumerate(entries)),
        )

    def close(self) -> None:
        self._db.close()

    def search(self, question: str, limit: int) -> list[Hit]:
        """Return the best entries that have any phrase of the question."""
        phrases = list_phrases(question)
        return self.rank(phrases + list_keywords(question) * (_KEYWORD_WEIGHT - 1), limit)

    def rank(self, phrases: Sequence[str], limit: int) -> list[Hit]:
        """Return the best entries that have any of the phrases. One that ends in `*` is a prefix.

        FTS5 has no weights for phrases, but scores each repetition of one.
        """
        if not phrases:
            return []
        weights = ", ".join(map(str, _COLUMN_WEIGHTS.values()))
        rows = self._db.execute(
            f"SELECT rowid, snippet(entries, 0, '', '', '...', {_EXCERPT_WORDS}), "
            f"-bm25(entries, {weights}) * weight AS score "
            "FROM entries WHERE entries MATCH ? ORDER BY score DESC, rowid LIMIT ?",
            (_match_any(phrases), limit),
        )
        return [Hit(self._entries[number], excerpt, score) for number, excerpt, score in rows]

    def list_unknown_words(self, question: str) -> list[str]:
        """Return the keywords that no entry has."""
        return [word for word in dict.fromkeys(list_keywords(question)) if not self._has(word)]

    def _has(self, word: str) -> bool:
        rows = self._db.execute("SELECT 1 FROM entries WHERE entries MATCH ? LIMIT 1", (_match_any([word]),))
        return rows.fetchone() is not None


def _match_any(phrases: Iterable[str]) -> str:
    return " OR ".join(f'"{phrase[:-1]}"*' if phrase.endswith("*") else f'"{phrase}"' for phrase in phrases)
