"""Extract JSON or EDN objects from a log: strip the prefix of their lines, and drop the other lines.

    server started                            becomes a blank line, so that the others keep their numbers
    12:00:01 INFO {"op": "get", "key": 1}     becomes {"op": "get", "key": 1}
    {"op": "put",                             is unchanged,
     "key": 1}                                and so is the rest of that object

A line without an object may still resemble an operation, as `retrying put key=7` does. Dropping it could
change the verdict, so it is an error.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from itertools import islice
from typing import Any, Final, NamedTuple

from dscheck._engine import count_object_lines
from dscheck.common.account import Guess
from dscheck.histories.normalize.lines import rewrite_block
from dscheck.histories.normalize.other_lines import OperationWords, drop_other_line, refuse_line
from dscheck.histories.normalize.report import Report

_SAMPLE_OBJECTS: Final = 200
EDN_TOKEN: Final = re.compile(
    rb'"(?:[^"\\]++|\\.?)*+(?P<end_quote>")?|\\.|;.*+|(?P<open>[(\[{])|(?P<close>[)\]}])'
)
"""A string with its closing quote if it has one, a character, a comment, or an opening or closing bracket."""
_PREFIX_GUESS: Final = Guess("line prefixes", "ignored")


class Syntax(NamedTuple):
    start: re.Pattern[bytes]
    """The beginning of an object after a prefix."""
    own_line: re.Pattern[bytes]
    """The beginning of a line that is passed to the reader unchanged: an object, a list, or a part of one."""


JSON: Final = Syntax(
    re.compile(rb'\{\s*+"'),
    # A brace, `]` or a comma; a field name; or a `[` that begins a list of objects, lists or strings, or ends
    # the line. `[12]` alone on its line counts too, but a prefix such as `[12:00] INFO` or `[INFO]` does not.
    re.compile(rb'\A\s*+(?:[{}\],]|"[^"]*+"\s*+:|\[\s*+(?:[{\["\]]|$|\d++\]\s*+$))'),
)
EDN: Final = Syntax(
    # A map, perhaps with a tag such as `#jepsen.history.Op`, that begins with a keyword and has `:type`.
    re.compile(rb"(?:#[\w.]++)?\{\s*+(?=:)(?=.{0,4096}?:type\s)"),
    # A brace, a closing bracket, a comma, a comment or a keyword; metadata (`^`); a tagged collection; a
    # discarded form (`#_`); or a `[` or `(` that is followed by more EDN, unlike that of `[INFO]`.
    re.compile(rb"\A\s*+(?:[{}\]),;:]|\^[{:]|#[^\s#]\S*?\s*+[{\[]|#_|[\[(]\s*+(?:[{\[#:;\])]|$))"),
)


def parse_json_object(line: bytes) -> dict[str, Any]:
    """Return the object with which a line ends, or {} if there is none."""
    if start := JSON.start.search(line):
        with suppress(ValueError, RecursionError):
            return dict(json.loads(line[start.start() :]))
    return {}


def collect_words(objects: Iterable[Mapping[str, Any]], user_roles: Mapping[str, str]) -> OperationWords:
    """Return the functions, keys and field names of the first objects, to recognise damaged operations."""
    sample = list(islice(filter(None, objects), _SAMPLE_OBJECTS))
    headers = list({name: None for row in sample for name in row})
    words = OperationWords()
    words.add(headers, [[row.get(name, "") for row in sample] for name in headers], user_roles)
    return words


class ObjectExtractor:
    """Extracts the objects of one file.

    Most files need no change. So a chunk in which every line begins an object passes: it is yielded as it is,
    after one quick test in the engine. Only other chunks are examined line by line.
    """

    def __init__(self, syntax: Syntax, head: bytes, user_roles: Mapping[str, str], report: Report) -> None:
        self._syntax, self._head, self._user_roles, self._report = syntax, head, user_roles, report
        self._opener = ord("#" if syntax is EDN and head.startswith(b"#jepsen") else "{")
        """The first byte of an object. Newer versions of Jepsen write `#jepsen.history.Op{...}`."""
        self._depth = 0
        """Positive if the last line left an object unfinished, so that the next one continues it."""
        self._is_in_string = False
        """Whether the last line of EDN ended inside a string."""

    def extract(self, chunks: Iterable[bytes]) -> Iterator[bytes]:
        """Yield the stream with only its objects.

        Chunks may end in the middle of a line. Suppose that there are these two, with `|` for a line feed:

            {"a": 1}|{"b":          passes, and is yielded at once
            2}|INFO {"c": 3}|{"d    does not pass

        The start of the second, `2}|`, belongs to a line that is partly yielded already, so it is yielded
        unchanged. `passed` has that line's beginning, so the whole line can be tested for an open object. The
        next line loses its prefix. `{"d` is incomplete, and waits in `pending` for the next chunk.
        """
        number, is_at_line_start = 1, True
        passed: list[bytes] = []  # the latest chunks that passed; they include a whole line
        pending: list[bytes] = []  # the beginning of a line that has to be examined
        for chunk in filter(None, chunks):
            continues_line, is_at_line_start = not is_at_line_start, chunk.endswith(b"\n")
            # `count_object_lines` tests the byte after each line feed, so the first byte is tested here. It
            # returns the number of line feeds, or None if some line begins with something else.
            begins_well = continues_line or chunk[0] in (self._opener, *b"{\n")
            may_pass = begins_well and not pending and not self._depth
            if may_pass and (count := count_object_lines(chunk, self._opener)) is not None:
                # This chunk has a whole line, so older ones are not needed to find the last line.
                if count > 1:
                    del passed[:-1]
                passed.append(chunk)
                number += count
                yield chunk
                continue
            if passed:  # finish the last line that passed, and see whether it leaves an object open
                end = chunk.find(b"\n") + 1 if continues_line else 0
                yield chunk[:end]
                self._track_nesting(b"".join([*passed, chunk[:end]]).rstrip().rpartition(b"\n")[2])
                if continues_line:
                    number += 1
                passed, chunk = [], chunk[end:]
            if end := chunk.rfind(b"\n") + 1:
                block, pending = b"".join([*pending, chunk[:end]]), []
                yield rewrite_block(block, number, self._extract_line)
                number += block.count(b"\n")
            if rest := chunk[end:]:
                pending.append(rest)
        yield rewrite_block(b"".join(pending), number, self._extract_line)

    @cached_property
    def _words(self) -> OperationWords:
        return collect_words(map(parse_json_object, self._head.split(b"\n")), self._user_roles)

    def _extract_line(self, line: bytes, number: int) -> bytes:
        if not self._depth and not self._syntax.own_line.match(line):
            start = self._syntax.start.search(line)
            if not start:
                drop_other_line(line.decode(errors="replace"), number, self._words, self._report)
                return b""
            line = self._strip_prefix(line, start.start(), number)
        self._track_nesting(line)
        return line

    def _track_nesting(self, line: bytes) -> None:
        """Update `_depth` after a line.

        A line of JSON counts as unfinished unless it ends with `}` or `]`. In EDN the brackets are counted,
        because an object may have a stack trace of many lines, some of which end with a bracket.
        """
        if self._syntax is JSON:
            self._depth = int(bool(line) and not line.rstrip().endswith((b"}", b"]")))
            return
        if self._is_in_string:
            line = b'"' + line
        for token in EDN_TOKEN.finditer(line):
            self._is_in_string = token[0].startswith(b'"') and not token["end_quote"]
            if token["open"]:
                self._depth += 1
            elif token["close"] and self._depth:
                self._depth -= 1

    def _strip_prefix(self, line: bytes, end: int, number: int) -> bytes:
        prefix = line[:end]
        # A prefix with a field in it is the rest of a damaged object, which must not be dropped silently.
        if b'":' in prefix or (b":type " in prefix and self._syntax is EDN):
            refuse_line(line.decode(errors="replace"), number, self._report)
        if _PREFIX_GUESS not in self._report.guesses:
            self._report.guesses.append(_PREFIX_GUESS)
            self._report.note_prefix(prefix.decode(errors="replace"))
        return line[end:]
