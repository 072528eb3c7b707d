"""Split a field of a record into fields: JSON in a string, a list of tags, a URL, or the words of a text."""

from __future__ import annotations

import json
import re
from contextlib import suppress
from functools import reduce
from typing import Any, Final
from urllib.parse import parse_qsl, unquote

_NAME_FIELDS: Final = ("key", "name", "field", "Key", "Name")
_VALUE_FIELDS: Final = ("value", "Value")
_URL: Final = re.compile(r"(?:[a-z][a-z0-9+.-]*+://[^/\s?]*+)?+(/[^\s?]*+)(?:\?(\S*+))?+")
_QUERY: Final = re.compile(r"[\w.%-]++=[^\s&]*+(?:&[\w.%-]++=[^\s&]*+)++")
_DATE: Final = r"\d{4}[-/]\d\d[-/]\d\d \d\d:[\d:]++(?:[.,]\d++)?+(?: ?[+-][\d:]{2,5}|Z)?+(?![^\s|])"
_BRACKETS: Final = reduce(lambda inner, _: rf"[\[{{](?:[^\[\]{{}}]++|{inner})*+[\]}}]", range(4), "(?!)")
"""Square or curly brackets, nested up to four deep."""
_DURATION: Final = r"\d[\d.]*+ (?:[mnuµ]s|s)(?![^\s|,])"
_WORD: Final = re.compile(
    rf"""(?:([^\W\d][\w.@-]*+)=)?+(?:"((?:[^"\\]|\\.)*+)"|({_BRACKETS})(?![^\s,;:])[,;:]?"""
    rf"""|([^\W\d][\w.:]*+)(\([^()]*+\)|{_BRACKETS})(?!\S)|\(([^\s()]++)\)(?!\S)"""
    rf"""|({_DATE}|{_DURATION}|[^\s|]++)|(?(1)|(?!)))"""
)
"""An optional name, and then a quoted or bracketed word, a call, a word in parentheses, or a plain word."""


def split_fields(value: Any) -> dict[Any, Any]:
    """Return the fields in a value, as `fields_of` describes them."""
    if isinstance(value, list):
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
    return _split_words(text)


def _collect_pairs(items: list[Any]) -> dict[Any, Any]:
    """Return the pairs of a list of tags or headers, or else its items by index."""
    first = items[0] if items and isinstance(items[0], dict) else {}
    name = next((name for name in _NAME_FIELDS if name in first), None)
    value = next((name for name in _VALUE_FIELDS if name in first), None)
    if name and value and all(isinstance(item, dict) and isinstance(item.get(name), str) for item in items):
        return {item[name]: item.get(value) for item in items}
    return dict(enumerate(items))


def _split_words(text: str) -> dict[Any, Any]:
    words: dict[Any, Any] = {}
    index = 0
    for name, quoted, nested, callee, arguments, enclosed, plain in _WORD.findall(text):
        if callee and not name:
            parts = _split_arguments(arguments[1:-1])
            if parts.keys().isdisjoint(words) and (arguments[0] == "(" or "=" in arguments):
                words |= parts
                arguments = ""
        plain = plain or callee + arguments or (enclosed and (f"({enclosed})" if name else enclosed))
        word = plain or nested or quoted
        if quoted and "\\" in quoted:
            with suppress(ValueError):
                word = json.loads(f'"{quoted}"'.replace("\\x", "\\u00"), strict=False)
        if name and name not in words:
            words[name] = word.removesuffix(",") if plain else word
        else:
            words[index] = word[1:-1] if nested.startswith("[") and not _is_json(nested) else word
            index += 1
    return words


def _split_arguments(text: str) -> dict[str, Any]:
    """Return the arguments of a call. Those without a name are arg0, arg1 and so on."""
    return {
        name if isinstance(name, str) else f"arg{name}": word.removesuffix(",")
        for name, word in _split_words(text).items()
    }


def _is_json(text: str) -> bool:
    with suppress(ValueError, RecursionError):
        return json.loads(text) is not None
    return False
