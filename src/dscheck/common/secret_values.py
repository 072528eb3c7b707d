"""Decides which parts of a variable or an argument are secret, and lists their encodings.

A secret is masked wherever it occurs, so a value that ordinary text may contain must not count as one. The
less a variable's name says, the more its value must look like a token:

>>> find_secrets("DB_PASSWORD", "swordfish", is_passed=False)
['swordfish']
>>> find_secrets("MODE", "swordfish", is_passed=True)
[]
>>> find_secrets("OPTIONS", "-Xmx512m -Dlogin=made-up-4711 -Dlog=/tmp/n1.log", is_passed=True)
['made-up-4711']
>>> find_secrets("DATABASE_URL", "postgresql://ann:s3cret@db/test", is_passed=False)
['s3cret']

In each pattern for passwords, group 1 is the password. Patterns are compiled on first use, since every
command imports this module.
"""

import json
import os
import re
from binascii import b2a_base64
from collections.abc import Iterable, Iterator
from typing import Final

_KEY: Final = r"(?i:password|passwd|pwd) {0,9}= {0,9}"
IN_TEXT: Final = (
    # scheme://user:PASSWORD@
    r"\w://?[^\s:/]{0,256}:(\S{1,1024})@",
    # password=PASSWORD, in quotes or up to white space or &
    rf"""{_KEY}('(?:\\.|[^'\\\n]){{0,1024}}'|"[^"\n]{{0,1024}}"|[^\s&]+)""",
)
"""Passwords within any text, where white space ends a URL.  Repeats are bounded to keep the time linear."""
IN_ARGUMENT: Final = (
    # user:PASSWORD@host, with or without a scheme; but not host:5432/db?name=a@b, which has no password.
    # The parts are: an optional scheme, which may lack a slash; the user and a colon; a lookahead that rules
    # out a port with a query, and a scheme's `//`; and the password, up to the last @.
    r"(?s)^(?>[^@]*?://|[\w+=-]*:/)?+[^:]*+:(?!\d+/[^@?]*\?\w+=|//)(.+)@",
    # scheme://user:PASSWORD, where the host was forgotten; but not scheme://host:5432
    r"^[^@]*?://[^:/@\[]*+:(?!\d*(?:[/?,]|$))([^@]+)$",
    # ?password=PASSWORD or &sslpassword=PASSWORD in a URL, up to the next parameter
    rf"(?s)[?&]\w{{0,9}}{_KEY}(.+?)(?=&\w+=|\Z)",
    # password=PASSWORD in a connection string, in quotes or up to the next `name=`
    rf"(?s){_KEY}('(?:\\.|[^'\\])*+'?|.+?(?=[\s;&]\w+ ?=|\Z))",
)
"""Passwords within one argument, which may have any character in them."""

_SECRET_ENDINGS: Final = ("PASSWORD", "PASSWD", "PASSPHRASE", "SECRET", "TOKEN", "APIKEY", "CREDENTIALS")
"""A word of a name may end like this, as in PGPASSWORD."""
_SECRET_WORDS: Final = frozenset(
    {"KEY", "KEYS", "PASS", "PW", "PWD", "AUTH", "AUTHORIZATION", "BEARER", "PAT", "DSN", "COOKIE", "SALT"}
    | {"JWT", "WEBHOOK", "SECRETS", "TOKENS", "CREDENTIAL", "CREDS"}
)
_PUBLIC_ENDINGS: Final = (
    *("PATH", "HOME", "ROOT", "DIR", "FILE", "SOCK", "HOST", "HOSTNAME", "VERSION", "TOOLCHAIN"),
    *("LANG", "LANGUAGE", "TZ", "TERM", "USER", "LOGNAME", "MODULE"),
)
"""A variable with such a name holds no token, although its value may look like one."""
_TOKEN_STARTS: Final = (
    "sk_",
    "sk-",
    "rk_",
    "ghp_",
    "gho_",
    "ghs_",
    "github_pat_",
    "glpat-",
    "xox",
    "AKIA",
    "eyJ",
)
"""How the tokens of well-known services begin. They are secret under any name."""
_PUBLIC_WORDS: Final = frozenset(
    """true false yes no on off none null enabled disabled required optional default localhost password
    changeme postgres postgresql mysql mariadb redis valkey sentinel replica rabbitmq memcached zookeeper
    dscheck history register counter increment enqueue dequeue transaction transfer elements broadcast
    workload operation process invoke partition violated undecided linearizable serializable sequential
    strict strong session snapshot isolation repeatable read reads your write writes committed uncommitted
    monotonic atomic causal consistency at least most exactly once""".split()  # noqa: SIM905
)
"""Default passwords, and the words of stored files. A mask would reveal the former, and damage the latter."""
_PLAIN: Final = (
    r"[\d.:_+-]*[a-zA-Z]{0,3}"  # a number with its unit, a version or an address
    r"|(/[a-z\d_.-]*)+"  # a path
    r"|[a-z\d_./-]+\.[a-z]{2,5}"  # the name of a file or a host
)
_SHORTEST_SECRET: Final = 6
_SHORTEST_WORD: Final = 8
_SHORTEST_PHRASE: Final = 15
_SHORTEST_BASE64: Final = 7
"""A shorter text could be part of any other data in Base64."""


def find_spans(text: str, patterns: Iterable[str]) -> list[tuple[int, int]]:
    """Return the start and end of each password, in order. Overlapping ones are merged."""
    merged: list[tuple[int, int]] = []
    for start, end in sorted(match.span(1) for pattern in patterns for match in re.finditer(pattern, text)):
        if merged and start <= merged[-1][1]:
            merged[-1] = merged[-1][0], max(end, merged[-1][1])
        else:
            merged.append((start, end))
    return merged


def find_secrets(name: str, value: str, *, is_passed: bool) -> list[str]:
    """Return the secret parts of a variable's value. `is_passed`: whether a program under test gets it."""
    marks = [_is_secret_word(word) for word in _split_name(name)]
    secrets = [password for password in _list_passwords(name, value) if _is_distinctive(password)]
    is_suspect = (is_passed or any(marks)) and not name.upper().endswith(_PUBLIC_ENDINGS)
    if marks[-1] or value.startswith(_TOKEN_STARTS) or (is_suspect and not name.startswith("LC_")):
        for word in re.findall(r"""\w+://[^\s"',]+|[^\s"',;:=&{}\[\]]+""", value):
            parts = re.split(r"[/@:?&=#]", word) if "://" in word else [word]
            secrets += filter(is_token, parts)
    if find_weak_password(name, value) not in ("", value.strip()):  # a URL is distinctive as a whole
        secrets.append(value)
    return list(dict.fromkeys(secrets))


def find_weak_password(name: str, value: str) -> str:
    """Return a variable's password if it is too ordinary to be masked everywhere, as `root` is."""
    weak = (one for one in _list_passwords(name, value) if not _is_distinctive(one))
    return next((one for one in weak if len(one) > 2 and not _is_public(one) and not _is_path(one)), "")


def is_token(word: str) -> bool:
    """Return whether a word looks generated, unlike a setting, a flag, a number or a path."""
    if len(word) < _SHORTEST_WORD or word.startswith("-") or "://" in word or not _is_distinctive(word):
        return False
    return len(word) >= _SHORTEST_PHRASE or bool(re.search(r"\d.*\d", word))


def _split_name(name: str) -> list[str]:
    return name.upper().replace("-", "_").replace(".", "_").split("_")


def _is_secret_word(word: str) -> bool:
    return word in _SECRET_WORDS or word.endswith(_SECRET_ENDINGS)


def _list_passwords(name: str, value: str) -> Iterator[str]:
    """Yield what the name, or a place in a URL or a connection string, declares to be a password."""
    if name != "PWD" and _is_secret_word(_split_name(name)[-1]):
        yield value.strip()
    if name.endswith("USER") and ":" in value:  # user:password, as in ETCDCTL_USER
        yield value.partition(":")[2]
    if ("://" in value and "@" in value) or any(
        key in value.lower() for key in ("password", "passwd", "pwd=")
    ):
        from urllib.parse import unquote  # slow to import

        for start, end in find_spans(value, IN_TEXT):
            password = value[start:end].strip("'\"").partition(";")[0]
            yield from (password, unquote(password))


def _is_distinctive(text: str) -> bool:
    """Return whether ordinary output would not contain this text by chance."""
    if len(text) < (_SHORTEST_WORD if text.isalpha() else _SHORTEST_SECRET):
        return False
    return not (re.fullmatch(_PLAIN, text) or _is_public(text) or _is_path(text))


def _is_public(text: str) -> bool:
    return _PUBLIC_WORDS.issuperset(re.split("[-_:]", text.lower()))


def _is_path(text: str) -> bool:
    """A key in Base64 may begin with a slash too, so a path must lead into a folder that exists."""
    if text.startswith(("./", "../", "~/")):
        return True
    start = re.match(r"/?[^/]+(?=/)|/[^/]*$", text)
    return bool(start) and os.path.isdir(start[0] if start else "")


def list_encodings(secret: str) -> Iterator[str]:
    """Yield a secret as it is, and as URLs, JSON, Python, HTML, shells and Base64 write it."""
    yield secret
    data = os.fsencode(secret)
    if not re.fullmatch(r"[A-Za-z\d_.-]*", secret):
        from urllib.parse import quote, quote_plus  # slow to import

        quoted = [quote(data, safe=""), quote(data), quote_plus(data), quote(data, safe="!*'()")]
        yield from quoted
        yield re.sub("%..", lambda escape: escape[0].lower(), quoted[0])
        for escaped in _list_escapes(secret):
            yield from (escaped, *_list_escapes(escaped))  # as in a page that quotes a message
    # In a Basic header, a user name of any length comes first. Three bytes make four characters, and those at
    # either end also depend on the neighbouring bytes.
    for offset, start in enumerate((0, 2, 3)):
        encoded = b2a_base64(bytes(offset) + data).decode()[start : (offset + len(data)) * 4 // 3]
        if len(encoded) >= _SHORTEST_BASE64:
            yield from (encoded, encoded.replace("+", "-").replace("/", "_"))


def _list_escapes(text: str) -> Iterator[str]:
    from html import escape  # slow to import

    in_json = json.dumps(text, ensure_ascii=False)[1:-1]
    yield from (in_json, json.dumps(text)[1:-1], in_json.replace("/", "\\/"))
    yield in_json.replace("<", "\\u003c")
    yield in_json.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")  # as Go writes it
    yield from (repr(text)[1:-1], repr(f'"{text}')[2:-1], repr(os.fsencode(text))[2:-1])
    yield from (escape(text), escape(text, quote=False), escape(text, quote=False).replace('"', "&quot;"))
    yield text.replace("'", """'"'"'""")
