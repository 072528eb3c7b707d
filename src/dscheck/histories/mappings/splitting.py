"""Split a field of a record into fields: JSON in a string, a list of tags, a URL, or the words of a text.

>>> split_fields("/kv/x?ttl=5")
{0: 'kv', 1: 'x', 'ttl': '5'}
>>> split_fields('put(x, 1) user="Ann Lee" => ok (3ms)')
{0: 'put', 'arg0': 'x', 'arg1': '1', 'user': 'Ann Lee', '=>': 'ok', 'duration': '3ms'}

A part without a name gets its position.

The patterns have possessive quantifiers (`*+`, `++`), to avoid backtracking on long lines.
"""

import json
import re
from collections.abc import Container, Iterator
from contextlib import suppress
from functools import reduce
from itertools import count, zip_longest
from typing import Any, Final, NamedTuple
from urllib.parse import parse_qsl, unquote

from dscheck.common.lexicon.commands import REPLY_MARKS
from dscheck.common.lexicon.roles import PAIR_NAME_FIELDS, PAIR_VALUE_FIELDS

_URL: Final = re.compile(r"(?:[a-z][a-z0-9+.-]*+://[^/\s?]*+)?+(/[^\s?]*+)(?:\?(\S*+))?+")
"""The groups are the path and the query."""
_QUERY: Final = re.compile(r"[\w.%-]++=[^\s&]*+(?:&[\w.%-]++=[^\s&]*+)++")
_NUMBERED: Final = re.compile(r"[A-Z_]++/\d{3}")
"""A label and a status, such as `TCP_MISS/200`."""
_DATE: Final = r"\d{4}[-/]\d\d[-/]\d\d \d\d:[\d:]++(?:[.,]\d++)?+(?: ?[+-][\d:]{2,5}|Z)?+(?![^\s|])"
"""A date with a time. Like a duration such as `3 ms`, it is one word although it has a space."""
_BRACKETS: Final = reduce(lambda inner, _: rf"[\[{{](?:[^\[\]{{}}]++|{inner})*+[\]}}]", range(4), "(?!)")
"""Square or curly brackets, nested up to four deep.

`re` has no recursion, so the pattern is inserted into itself. The innermost one, `(?!)`, never matches.
"""
_DURATION: Final = r"\d[\d.]*+ (?:[mnuµ]s|s)(?![^\s|,])"
_WORD: Final = re.compile(
    r"(?:([^\W\d][\w.@-]*+)=)?+(?:"  # name=
    r'"((?:[^"\\]|\\.)*+)"'  # "quoted"
    rf"|({_BRACKETS})(?![^\s,;:])[,;:]?"  # [bracketed]
    rf"|([^\W\d][\w.:]*+)(\([^()]*+\)|{_BRACKETS})(?!\S)"  # callee(arguments)
    r"|\(([^\s()]++(?: [mnuµ]?s)?+)\)(?!\S)"  # (parenthesised)
    rf"|({_DATE}|{_DURATION}|[^\s|]++)"  # plain
    r"|(?(1)|(?!)))"  # nothing, but only after a name
)
"""An optional name, and then a quoted or bracketed word, a call, a word in parentheses, or a plain word.

Spaces and `|` separate words. The lookaheads, such as `(?!\\S)`, require that the word ends there. The last
alternative matches the empty value of `name=`.
"""
_TAGGED: Final = re.compile(r"\{:?(ok|error), ?(.+)\}")
"""A reply of Erlang or Elixir, such as `{ok, 5}`."""
_ELAPSED: Final = re.compile(r"\d[\d.]*+ ?[mnuµ]?s")
"""A duration with or without a space, such as `3ms`. `_DURATION` only keeps `3 ms` together as one word."""


def split_fields(value: Any) -> dict[Any, Any]:
    """Return the parts of a list or a string, by name or position. Any other value has none.

    A string is read as the first of these that fits: JSON, a URL, a query such as `a=1&b=2`, a label with a
    status, or words.
    """
    if isinstance(value, list):
        # A mapping may get a list that tracks which fields are read. Its `original` is the plain list.
        return _collect_pairs(getattr(value, "original", value))
    if not isinstance(value, str):
        return {}
    text = value.strip()
    if text.startswith("{"):
        with suppress(ValueError, RecursionError):
            return dict(json.loads(text))
    if text.startswith("[") and _is_json(text):
        return _collect_pairs(json.loads(text))
    if url := _URL.fullmatch(text):
        segments = map(unquote, url[1][1:].split("/"))
        return {**dict(enumerate(segments)), **dict(parse_qsl(url[2] or "", keep_blank_values=True))}
    if _QUERY.fullmatch(text):
        return dict(parse_qsl(text, keep_blank_values=True))
    if _NUMBERED.fullmatch(text):
        return dict(enumerate(text.split("/")))
    return _split_words(text)


def _collect_pairs(items: list[Any]) -> dict[Any, Any]:
    """Return the pairs of a list of tags or headers, or else its items by index.

    `[{"key": "ttl", "value": 5}]` gives `{"ttl": 5}`, and `["a", "b"]` gives `{0: "a", 1: "b"}`.
    """
    first = items[0] if items and isinstance(items[0], dict) else {}
    name = next((name for name in PAIR_NAME_FIELDS if name in first), None)
    value = next((name for name in PAIR_VALUE_FIELDS if name in first), None)
    if name and value and all(isinstance(item, dict) and isinstance(item.get(name), str) for item in items):
        return {item[name]: item.get(value) for item in items}
    return dict(enumerate(items))


class _Word(NamedTuple):
    """The groups of `_WORD`. Those that did not match are empty."""

    name: str
    quoted: str
    bracketed: str
    callee: str
    arguments: str
    parenthesised: str
    plain: str


def _split_words(text: str) -> dict[Any, Any]:
    """Return the words of a text. A word gets the next position if it has no name, or repeats a name."""
    fields: dict[Any, Any] = {}
    positions = count()
    for word in _name_replies(list(map(_Word._make, _WORD.findall(text)))):
        if word.name and word.name not in fields:
            fields[word.name] = _read_value(word)
        elif word.callee and not word.name:
            fields[next(positions)], arguments = _split_call(word, fields)
            fields |= arguments
        else:
            fields[next(positions)] = _read_word(word)
    return fields


def _name_replies(words: list[_Word]) -> Iterator[_Word]:
    """Give names to a call's reply and its duration, whose positions would vary with the number of arguments.

    A *mark* is a word that precedes a reply, such as `=>`, `returned` or `error:`. It becomes the name of the
    next word. A duration is named only after a reply or in parentheses, since elsewhere it may be an
    argument.

        get x => 5 3ms    {0: 'get', 1: 'x', '=>': '5', 'duration': '3ms'}
        get x => v=5      {0: 'get', 1: 'x', 2: '=>', 'v': '5'}      no plain reply follows, so `=>` is a word
        <- 5              {0: '<-', '<-': '5'}

    A left arrow is kept as a word too, because some logs begin each line of a return with it.
    """
    mark, has_reply = "", False
    for word, following in zip_longest(words, words[1:]):
        lacks_reply = following is None or following.name or following.callee
        if not word.name and word.plain in REPLY_MARKS and not lacks_reply:
            mark, has_reply = word.plain.removesuffix(":"), True
            if mark.startswith("<"):
                yield word
        elif mark:
            yield _name_reply(word, mark)
            mark = ""
        elif not word.name and _ELAPSED.fullmatch(word.parenthesised or (word.plain if has_reply else "")):
            yield word._replace(name="duration", plain=word.plain or word.parenthesised)
        else:
            yield word


def _name_reply(word: _Word, mark: str) -> _Word:
    if tagged := _TAGGED.fullmatch(word.bracketed):
        return word._replace(name=mark if tagged[1] == "ok" else "error", bracketed="", plain=tagged[2])
    return word._replace(name=mark)


def _read_value(word: _Word) -> str:
    """Return the value of a word that has a name. It keeps its brackets and parentheses."""
    if word.quoted:
        return _unescape(word.quoted)
    if word.parenthesised and not word.plain:
        return f"({word.parenthesised})"
    return word.bracketed or (word.plain or word.callee + word.arguments).removesuffix(",")


def _read_word(word: _Word) -> str:
    """Return a word without its quotes or parentheses, and without square brackets unless it is JSON."""
    if word.bracketed.startswith("[") and not _is_json(word.bracketed):
        return word.bracketed[1:-1]
    unquoted = word.plain or word.bracketed or word.parenthesised or word.callee + word.arguments
    return unquoted or _unescape(word.quoted)


def _unescape(text: str) -> str:
    """Decode the escapes of JSON, and hexadecimal ones of two digits. An invalid text stays as it is."""
    if "\\" in text:
        with suppress(ValueError):
            return str(json.loads(f'"{text}"'.replace("\\x", "\\u00"), strict=False))
    return text


def _split_call(word: _Word, taken: Container[Any]) -> tuple[str, dict[str, Any]]:
    """Return the callee and the arguments of `f(a)` or `F[a=1]`.

    Two cases stay one word, without arguments. One is `worker[3]`, which has brackets but no `=`. The other
    is a call whose arguments would overwrite fields in `taken`, as `arg0` would for the second call of a
    line.
    """
    arguments = _split_arguments(word.arguments[1:-1])
    is_call = word.arguments[0] == "(" or "=" in word.arguments
    if is_call and not any(name in taken for name in arguments):
        return word.callee, arguments
    return word.callee + word.arguments, {}


def _split_arguments(text: str) -> dict[str, Any]:
    return {
        name if isinstance(name, str) else f"arg{name}": word.removesuffix(",")
        for name, word in _split_words(text).items()
    }


def _is_json(text: str) -> bool:
    with suppress(ValueError, RecursionError):
        return json.loads(text) is not None
    return False
