"""What the text of a statement says. One that is not recognised is a step, and counts as a write."""

import re
from math import inf
from typing import Final, NamedTuple

from dscheck.recording.systems.databases.statements import MARIADB_QUOTED

_COMPOUND: Final = re.compile(
    r"\s*(CREATE\b[^(]*\b(PROCEDURE|FUNCTION|TRIGGER|EVENT|PACKAGE|DEFINER)\b"
    r"|BEGIN\s+NOT\b|(IF|CASE|LOOP|WHILE|REPEAT|FOR|DECLARE)\b|\w+\s*:)"
)
"""The start of a statement that may contain semicolons."""
_LOCAL: Final = re.compile(
    r"(USE|SAVEPOINT|RELEASE|DEALLOCATE)\b|$"
    r"|SHOW ((SESSION |GLOBAL )?VARIABLES|WARNINGS|ERRORS|COLLATION|CHARACTER SET|ENGINES)\b"
)
_MAY_END_TRANSACTION: Final = re.compile(
    r"(BEGIN( WORK)?|START TRANSACTION( READ \w+)?)$|(COMMIT|ROLLBACK)\b|SET [^(]*\bAUTOCOMMIT\b[^(]*$"
)
_WRITE: Final = re.compile(r"(SET STATEMENT .*? FOR )?(INSERT|UPDATE|DELETE|REPLACE|LOAD (DATA|XML))\b")
_COMMITS_FIRST: Final = re.compile(
    r"(CREATE( OR REPLACE)?( UNIQUE)?|DROP|ALTER|RENAME) (TABLE|INDEX|VIEW)\b|(TRUNCATE|LOCK)\b"
    r"|START TRANSACTION\b.*\bSNAPSHOT\b"
)
_LOCAL_FUNCTIONS: Final = frozenset(
    {"VERSION", "DATABASE", "SCHEMA", "USER", "CURRENT_USER", "CONNECTION_ID", "LAST_INSERT_ID", "ROW_COUNT"}
    | {
        "SELECT",
        "CAST",
        "CHAR",
        "CONVERT_TZ",
        "CONCAT",
        "CONCAT_WS",
        "REPLACE",
        "LEFT",
        "MD5",
        "SHA1",
        "SHA2",
    }
)
_NAME: Final = r"(`[^`]*`|[\w$]+)"


class NamedLock(NamedTuple):
    """A call of GET_LOCK."""

    name: str
    """An SQL expression."""
    seconds: float
    attempt: str
    """The whole statement, with a timeout of 0."""


class Statement:
    def __init__(self, text: str) -> None:
        self.text = text
        self._masked = mask(text)
        self.code = " ".join(self._masked.split()).strip("; ").lstrip("( ")
        """In capitals, and without comments and the content of quotes."""
        self.verb = re.split(r"\W", self.code, maxsplit=1)[0]

    @property
    def is_read(self) -> bool:
        """Whether it can write only through a function or a sequence."""
        if self.verb == "WITH":
            return not re.search(r"\b(UPDATE|DELETE|INSERT|REPLACE)\b", self.code)
        return self.verb in ("SELECT", "SHOW", "DESCRIBE", "DO") and ";" not in self.code

    @property
    def is_write(self) -> bool:
        return bool(_WRITE.match(self.code)) or (self.verb == "WITH" and not self.is_read)

    @property
    def locks_rows(self) -> bool:
        return self.is_read and bool(re.search(r"\b(FOR UPDATE|FOR SHARE|IN SHARE MODE)\b", self.code))

    @property
    def commits_first(self) -> bool:
        """Whether it commits an open transaction, and then does something that others can notice."""
        return bool(_COMMITS_FIRST.match(self.code)) and ";" not in self.code

    @property
    def may_end_transaction(self) -> bool:
        return bool(_MAY_END_TRANSACTION.match(self.code)) and ";" not in self.code

    @property
    def is_local(self) -> bool:
        """Whether it concerns only its own session."""
        if ";" in self.code:
            return False
        if self.verb in ("SELECT", "SET", "DO"):
            return _is_local_expression(self.code)
        return bool(_LOCAL.match(self.code))

    def find_name(self, start: str) -> str:
        """Return the name after the pattern `start`, or "" if the statement does not begin with that."""
        pattern = rf"\s*(?:{start})\b(?: IF(?: NOT)? EXISTS)?\s*{_NAME}".replace(" ", r"\s+")
        match = re.match(pattern, self._masked)
        return self.text[match.start(1) : match.end(1)].strip("`") if match else ""

    def list_qualifiers(self) -> set[str]:
        """Return the names before a dot, which include the databases that it names."""
        matches = re.finditer(rf"{_NAME}(\s*\.)?", self._masked)
        return {self.text[match.start(1) : match.end(1)].strip("`") for match in matches if match[2]}

    def find_local_file(self) -> str | None:
        """Return the name of the client's file that it loads."""
        match = re.match(r"""\s*LOAD\s[\w\s]*\bLOCAL\s+INFILE\s*(['"])([_'"]*)\1""", self._masked)
        if not match:
            return None
        return re.sub(rf"\\(.)|{match[1]}({match[1]})", r"\1\2", self.text[match.start(2) : match.end(2)])

    def find_timeout(self) -> float | None:
        """Return its own limit on waiting for a row or a table."""
        match = re.search(r"\bNOWAIT\b|(?:\bWAIT |LOCK_WAIT_TIMEOUT ?= ?)(\d+)", self.code)
        return float(match[1] or 0) if match else None

    def find_time_limit(self) -> float | None:
        """Return its own limit on its whole duration, in seconds."""
        if setting := re.match(r"SET STATEMENT .*?MAX_STATEMENT_TIME ?= ?([\d.]+)", self.code):
            return float(setting[1])
        hint = re.search(r"(?i)/\*\+[^*]*MAX_EXECUTION_TIME\s*\(\s*(\d+)", self.text)
        return int(hint[1]) / 1000 if hint else None

    def find_named_lock(self) -> NamedLock | None:
        """Return its only call of GET_LOCK, if the arguments are constant and it reads no table."""
        call = re.search(r"\bGET_LOCK\s*\(((?:[^()]|\((?:[^()]|\([^()]*\))*\))*),([^(),]*)\)", self._masked)
        if not call or "@" in call[1] or not _is_local_expression(self.code.replace("GET_LOCK", "CAST", 1)):
            return None
        start, end = call.span(2)
        try:
            seconds = float(self.text[start:end].strip().strip("'"))
        except ValueError:
            return None
        name, attempt = self.text[call.start(1) : call.end(1)], f"{self.text[:start]} 0{self.text[end:]}"
        return NamedLock(name, inf if seconds < 0 else seconds, attempt)


def split(text: str) -> list[str]:
    """Return the statements of a query. A compound statement stays together with all that follow it."""
    masked, parts, start = mask(text).rstrip("; \t\r\n"), [], 0
    while (end := masked.find(";", start)) >= 0:
        if _COMPOUND.match(masked, start, end) or not masked[start:end].strip():
            break
        parts.append(text[start:end])
        start = end + 1
    return [*parts, text[start:]]


def bind(text: str, values: list[str]) -> str:
    """Put values in place of the question marks."""
    result, start = "", 0
    for mark, value in zip(re.finditer(r"\?", mask(text)), values, strict=False):
        result += text[start : mark.start()] + value
        start = mark.end()
    return result + text[start:]


def split_words(text: str) -> set[str]:
    """Return the words in ASCII, which are the same in each client's encoding."""
    return set(re.findall(r"[a-z_][a-z0-9_]*", text.lower()))


def _is_local_expression(code: str) -> bool:
    functions = re.findall(r"(?<![\w`])([\w`]++) ?\(", code)
    return _LOCAL_FUNCTIONS.issuperset(functions) and not re.search(r"\b(FROM|FOR|TABLE|NEXTVAL)\b", code)


def mask(text: str) -> str:
    """Return a text of the same length in capitals, with blanks for comments and `_` within quotes."""
    masked = MARIADB_QUOTED.sub(_mask_quoted, text)
    return re.sub(r"[^\0-\x7f]", "_", masked).upper()


def _mask_quoted(match: re.Match[str]) -> str:
    text = match[0]
    if opening := re.match(r"/\*M?!\d*", text):  # the server runs such a comment
        return (" " * opening.end() + mask(text[opening.end() : -2])).ljust(len(text))
    if text[0] in "'\"`":
        return f"{text[0]}{'_' * (len(text) - 2)}{text[0]}"[: len(text)]
    return " " * len(text)
