"""Extract a history from Clojure source or a REPL session, in which users of Elle and Knossos write them.

    (require '[jepsen.history :as h])                  becomes a blank line
    (def h (h/history [{:type :invoke, ...}            becomes [{:type :invoke, ...}
                       (ok-op 0 :read 1)]))            becomes {:type :ok :process 0 :f :read :value 1}]

The vector must be bound by `def` or `let`, or be passed to a checker, perhaps through functions that only
index it. Or a REPL has printed it as the value of a name. Any other function might change the history.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Final

from dscheck.common.account import Guess
from dscheck.histories.normalize.objects import EDN_TOKEN
from dscheck.histories.normalize.report import Report

_PROMPT: Final = re.compile(rb"^[ \t]*+(?:#_|[\w.-]++)=>", re.MULTILINE)
_CONSTRUCTOR: Final = re.compile(
    rb"\((?:[\w.]++/)?(?P<type>invoke|ok|fail|info)(?:-op)?\s++(?P<process>\d++|:[\w-]++)\s++(?P<f>:[\w-]++)"
)
"""A call of a function with which the tests of Knossos and Jepsen build an operation, up to its value."""
_VECTOR: Final = (
    rb"(?=\[\s*+(?:\{(?=\s*+:)[^}]{0,4096}?:type\s|\((?:[\w.]++/)?(?:invoke|ok|fail|info)(?:-op)?\s))"
)
_INDEXING: Final = rb"(?:\((?:[\w.]++/)?(?:history|index)\s++)*+'?"
_OTHER_ARGUMENT: Final = (
    rb"(?:[\w./-]++|\([\w./-]++\)|\([\w./-]*register -?\d{1,18}\)|\{[^{}]{0,4096}+\})\s++"
)
"""A name, a call without arguments, a register, or options. Other arguments may change the initial state."""
_DEFINITION: Final = re.compile(
    rb"^[ \t]*+\((?:def\s++|let\s++\[)(?P<name>\S++)\s++" + _INDEXING + _VECTOR, re.MULTILINE
)
_ARGUMENT: Final = re.compile(
    rb"^[ \t]*+(?:\((?:is|=|pprint)\s++)*+\((?P<name>(?:[\w.-]++/)?(?:check|check-safe|analysis))\s++"
    rb"(?:%b){0,4}?%b%b" % (_OTHER_ARGUMENT, _INDEXING, _VECTOR),
    re.MULTILINE,
)
_PRINTED: Final = re.compile(
    rb"^[\w.-]++=>[ \t]*+(?:\(pprint\s++)?(?P<name>[\w-]++)\)?[ \t\r]*+\n" + _VECTOR, re.MULTILINE
)
_REGISTER: Final = re.compile(rb"^[^;\n]*?\((?:[\w.]++/)?(?:cas-)?register\s*+(-?\d{1,18})?\)", re.MULTILINE)
_WORD: Final = re.compile(
    rb'"(?:[^"\\]++|\\.)*+"|;.*+|(?P<symbol>[A-Za-z][^\s,;()\[\]{}"]*+)|[^\s,;()\[\]{}"]++', re.ASCII
)
"""A string, a comment, a symbol, or another word, such as a keyword, a number or a tag."""
_ROLES: Final = {_DEFINITION: "definition", _ARGUMENT: "argument", _PRINTED: "value"}


def is_clojure_source(head: bytes) -> bool:
    """Return whether a history is defined before any event occurs."""
    if not any(word in head for word in (b":type", b"(invoke", b"/invoke")) or head.startswith(
        (b"{", b"#jepsen")
    ):
        return False
    found = _find_histories(head)
    return bool(found) and b"invoke" not in found[0].string[: found[0].start()]


def extract_definition(chunks: Iterable[bytes], report: Report) -> Iterator[bytes]:
    """Yield the vector of the one history that the source defines, on its own lines."""
    first, *others = _find_histories(b"".join(chunks))
    source, role = first.string, _ROLES[first.re]
    if others:
        line = source.count(b"\n", 0, others[0].start()) + 1
        report.refuse("the source defines a second history", line=line, fix="save each in a file of its own")
    start = first.end()
    report.guesses.append(Guess("history", f"the {role} of {first['name'].decode(errors='replace')}"))
    text = b"\n" * source.count(b"\n", 0, start) + _expand_constructors(
        source[start : _find_end(source, start)]
    )
    if first.re is not _PRINTED and not source[:start].endswith(b"'"):
        _refuse_symbols(text, report)
    _read_initial_value(source, report)
    yield text


def _refuse_symbols(text: bytes, report: Report) -> None:
    """In source code a symbol stands for its value, and would be misread as a string."""
    for token in _WORD.finditer(text):
        if token["symbol"] and token["symbol"] not in (b"nil", b"true", b"false"):
            problem = f"the value of {token['symbol'].decode(errors='replace')} is unknown"
            line = text.count(b"\n", 0, token.start()) + 1
            report.refuse(problem, line=line, fix="print the history with prn, and check that output")
            return


def _read_initial_value(source: bytes, report: Report) -> None:
    """Take it from the model of Knossos, as in `(cas-register 0)`."""
    values = set(_REGISTER.findall(source))
    if len(values) == 1 and (value := values.pop()):
        report.hints["initial"] = int(value)
        report.guesses.append(Guess("initial", value.decode()))


def _find_histories(text: bytes) -> list[re.Match[bytes]]:
    """Return a match that ends at each history. A printed one counts only if the source of none is shown."""
    source = _PROMPT.sub(b"", text)
    found = sorted([*_DEFINITION.finditer(source), *_ARGUMENT.finditer(source)], key=re.Match.start)
    return found or list(_PRINTED.finditer(text))


def _find_end(source: bytes, start: int) -> int:
    """Return the position after the bracket that closes the one at `start`."""
    depth = 0
    for token in EDN_TOKEN.finditer(source, start):
        if token["open"]:
            depth += 1
        elif token["close"] and (depth := depth - 1) == 0:
            return token.end()
    return len(source)


def _expand_constructors(vector: bytes) -> bytes:
    """Rewrite the calls that are elements of the vector as maps, with the same line breaks."""
    pieces, copied, depth = [], 0, 0
    for token in EDN_TOKEN.finditer(vector):
        if token["close"]:
            depth -= 1
        elif (
            token["open"]
            and (depth := depth + 1) == 2
            and (call := _CONSTRUCTOR.match(vector, token.start()))
        ):
            end = _find_end(vector, call.start())
            fields = call.expand(rb"{:type :\g<type> :process \g<process> :f \g<f> :value ")
            value = vector[call.end() : end - 1]
            pieces += [vector[copied : call.start()], b"\n" * call[0].count(b"\n"), fields, value, b"}"]
            copied = end
    return b"".join([*pieces, vector[copied:]])
