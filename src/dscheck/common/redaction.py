"""Masking of secrets in all that dscheck saves or prints.

`mask` replaces the values of secret variables, also where they are encoded. A mask names its variable, so
distinct values stay distinct, and `restore` can take the value from the environment again:

>>> register_passed({"SHOP_KEY": "made/up+4711", "SHOP_MODE": "production"})
>>> mask("production: made/up+4711, or ?key=made%2Fup%2B4711")
'production: ***SHOP_KEY***, or ?key=***SHOP_KEY:1***'

`redact` is for error messages. It also recognises a password by its position in a URL, or after `password=`:

>>> redact("cannot connect to postgresql://ann:s3cret@db/test")
'cannot connect to postgresql://ann:***@db/test'

A library's error may quote a password, or a part of one, on its own. So `redact` takes the command's
arguments, finds the passwords in them, and masks those wherever they appear:

>>> redact("invalid port 'open'", ["postgresql://ann:open/sesame@db/test"])
"invalid port '***'"
"""

import json
import os
import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.common.files import atomic_write
from dscheck.common.secret_values import (
    IN_ARGUMENT,
    IN_TEXT,
    find_secrets,
    find_spans,
    find_weak_password,
    is_token,
    list_encodings,
)

_MASK: Final = "***"
_NAMED_MASK: Final = r"\*\*\*([A-Za-z_][\w.-]*)(?:~\d+)?(?::(\d{1,6}))?(?::cut\d+)?\*\*\*"
"""The variable, `~2` for its second value, the number of the form, and the length of a truncated form."""
_JSON_STRING: Final = r'"[a-z_]+":|"(?:[^"\\]++|\\.)*+"'
"""A field's name with its colon, or any other string."""
_SHORTEST: Final = 3
"""A shorter password, or word of one, is masked only within its URL or `password=` pair."""
_SHORTEST_CUT: Final = 10
"""Reports truncate long texts. The start of a token is masked if this much of it is left."""
_SCANNED_BYTES: Final = 1 << 24

_passed: Final[dict[tuple[str, str], None]] = {}
"""The names and values of the variables that programs have got, the latest last."""


def register_passed(variables: Mapping[str, str]) -> None:
    """Note the variables that a program under test gets from the user, so that their secrets are masked."""
    for variable in variables.items():
        _passed.pop(variable, None)
        _passed[variable] = None


def create_password() -> str:
    """Return a random password for a private server. It is masked from now on, and never needs escaping."""
    password = f"p{os.urandom(16).hex()}"
    register_passed({"password": password})
    return password


@cache
def _list_forms(name: str, value: str, is_passed: bool) -> list[str]:
    """Return the texts that would reveal a variable. Unless there are none, the first is its value."""
    secrets = find_secrets(name, value, is_passed=is_passed)
    texts = (form for secret in (value, *secrets) for form in list_encodings(secret))
    return list(dict.fromkeys(texts)) if secrets else []


_masks_by_state: Final[dict[tuple[object, ...], dict[str, str]]] = {}
"""The last result of `_get_masks`, by all that it depends on."""


def _get_masks() -> dict[str, str]:
    """Return the replacement of each secret text. A test may set a variable at any time."""
    # The undecoded variables are thirty times as fast to list, and each printed line comes here.
    state = (*_passed, *getattr(os.environ, "_data", os.environ).items())
    if (masks := _masks_by_state.get(state)) is None:
        masks = _build_masks()
        _masks_by_state.clear()
        _masks_by_state[state] = masks
    return masks


def _build_masks() -> dict[str, str]:
    masks: dict[str, str] = {}
    counts: dict[str, int] = {}
    passed = list(_passed)
    for name, value in dict.fromkeys([*reversed(passed), *os.environ.items()]):
        forms = _list_forms(name, value, (name, value) in _passed)
        if not (forms or find_weak_password(name, value)):
            continue
        label = _make_label(name)
        counts[label] = counts.get(label, 0) + 1
        label += f"~{counts[label]}" if counts[label] > 1 else ""
        for number, form in enumerate(forms):
            masks.setdefault(form, f"***{label}:{number}***" if number else f"***{label}***")
        if not forms:  # it looks like any other word, so only its place shows that it is the password
            masks.setdefault(f"{name}={value}", f"{name}=***{label}***")
    return masks


def _make_label(name: str) -> str:
    return re.sub(r"[^\w.-]|^(?![A-Za-z_])", "_", name)


def _select_masks(text: str) -> dict[str, str]:
    """Return the replacements for the secrets that occur in a text, whole or truncated."""
    selected = {}
    for form, replacement in _get_masks().items():
        if form[:_SHORTEST_CUT] not in text:
            continue
        if form in text:
            selected[form] = replacement
        if len(form) > _SHORTEST_CUT and is_token(form):
            for word in set(re.findall(rf"{re.escape(form[:_SHORTEST_CUT])}[\w+/=.%-]*", text)):
                if form.startswith(start := word.rstrip(".")) and start != form:
                    selected.setdefault(start, f"{replacement.removesuffix(_MASK)}:cut{len(start)}***")
    return selected


def _replace(text: str, masks: Mapping[str, str]) -> str:
    """Replace the longest texts first, and nothing within a mask."""
    if not masks:
        return text
    pattern = "|".join([_NAMED_MASK, *map(re.escape, sorted(masks, key=len, reverse=True))])
    return re.sub(pattern, lambda match: masks.get(match[0], match[0]), text)


def _decode(data: bytes) -> str:
    return data.decode(errors="surrogateescape")


def _encode(text: str) -> bytes:
    return text.encode(errors="surrogateescape")


def mask[Text: (str, bytes)](text: Text) -> Text:
    """Replace the secrets of this process's environment, and those that programs have got."""
    if isinstance(text, bytes):
        return _encode(mask(_decode(text)))
    return _replace(text, _select_masks(text))


def mask_json[Text: (str, bytes)](text: Text) -> Text:
    """Mask within the strings of JSON or JSON Lines, so that the structure stays."""
    if isinstance(text, bytes):
        return _encode(mask_json(_decode(text)))
    if not _select_masks(text):
        return text

    @cache
    def mask_string(string: str) -> str:
        with suppress(ValueError):  # a field's name, or a node's malformed message
            if (masked := mask(value := json.loads(string))) != value:
                return json.dumps(masked)
        return string

    return re.sub(_JSON_STRING, lambda match: mask_string(match[0]), text)


def blank(data: bytes) -> bytes:
    """Overwrite the secrets with asterisks, in data of an unknown format, whose offsets must stay."""
    text = _decode(data)
    return _encode(_replace(text, {form: "*" * len(_encode(form)) for form in _select_masks(text)}))


def mask_variables(variables: Mapping[str, str]) -> dict[str, str]:
    """Return a program's variables for a stored file, with its own name in place of each secret value."""
    return {
        name: f"***{_make_label(name)}***"
        if _list_forms(name, value, (name, value) in _passed) or find_weak_password(name, value)
        else value
        for name, value in variables.items()
    }


def mask_folder(folder: Path) -> None:
    """Mask a run's own files in a folder, and blank the files of its programs, which are in subfolders."""
    for parent, _, names in folder.walk():
        for file in (parent / name for name in names):
            if file.is_symlink() or not file.is_file() or not _may_have_secret(file):
                continue
            convert = blank if parent != folder else mask_json if ".json" in file.suffix else mask
            with atomic_write(file) as temp, temp.open("wb") as target, file.open("rb") as source:
                while lines := source.readlines(_SCANNED_BYTES):
                    target.write(convert(b"".join(lines)))


def _may_have_secret(file: Path) -> bool:
    with suppress(PermissionError), file.open("rb") as source:
        while _get_masks() and (lines := source.readlines(_SCANNED_BYTES)):
            if _select_masks(_decode(b"".join(lines))):
                return True
    return False


def restore(data: Any, source: object) -> Any:
    """Return stored JSON data with the secrets that its masks name: the passed ones, or the environment's.

    Raises DscheckError if a variable is missing. `source` is the file.
    """

    def look_up(match: re.Match[str]) -> str:
        name, number = match[1], int(match[2] or 0)
        if (value := dict(list(_passed)).get(name, os.environ.get(name))) is None:
            raise DscheckError(
                f"{source} needs the variable {name}, whose value is secret and was not saved: "
                f"set {name} in the environment, and run this again"
            )
        register_passed({name: value})
        forms = _list_forms(name, value, True)
        return forms[number] if number < len(forms) else value

    if isinstance(data, dict):
        return {key: restore(value, source) for key, value in data.items()}
    if isinstance(data, list):
        return [restore(item, source) for item in data]
    return re.sub(_NAMED_MASK, look_up, data) if isinstance(data, str) and _MASK in data else data


def redact(text: str, arguments: Iterable[str] = ()) -> str:
    """Mask the passwords in `text`: in URLs, in `password=` pairs, and those that `arguments` contain.

    Parsers cut, decode and quote what they complain about, so each word of a known password is masked too,
    unless it is also a public part of its argument, as in `postgres:postgres@localhost`. Masking the user
    name there would reveal that the password equals it. It also does all that `mask` does.

    For the argument `db://ann:open%2Fsesame@host`, `public` is `db://ann:***@host`. The `forms` are
    `open%2Fsesame` and `open/sesame`, and their `words` are `open`, `2Fsesame` and `sesame`.
    """
    from urllib.parse import unquote  # slow to import, and every command imports this module

    from_environment = {find_weak_password(name, value) for name, value in os.environ.items()}
    secrets = set[str]()
    for argument in arguments:
        # The same exception holds for a password from the environment that occurs in an argument, for example
        # as the user name. If it occurs there as the password, it is added to `secrets` below.
        from_environment = {secret for secret in from_environment if secret not in argument}
        if not (passwords := find_passwords(argument)):
            continue
        public = _masked(argument, IN_ARGUMENT)
        # A message may quote the argument as it is, as its repr, or as a normalised path.
        for spell in (str, lambda raw: repr(raw)[1:-1], lambda raw: str(Path(raw))):
            text = text.replace(spell(argument), spell(public))
        forms = {*passwords, *map(unquote, passwords)}
        words = {word for form in forms for word in re.findall(r"[^\W_]+", form)}
        secrets |= {secret for secret in forms | words if secret not in public}
    text = _masked(text, IN_TEXT)
    long_enough = (secret for secret in secrets | from_environment if len(secret) >= _SHORTEST)
    for secret in sorted(long_enough, key=len, reverse=True):  # a whole password before its words
        # The secret must be a whole word, which may follow an escape such as the two characters of `\n`.
        # `[^\W_]` is a letter or a digit.
        text = re.sub(rf"(?:(?<![^\W_])|(?<=\\[nrt])){re.escape(secret)}(?![^\W_])", _MASK, text)
    return mask(text)


def contains_password(text: str) -> bool:
    """Return whether free text has a URL with a password, or a `password=` pair.

    >>> contains_password("db://ann:s3cret@host"), contains_password("error: why does @always fail?")
    (True, False)
    """
    return bool(find_spans(text, IN_TEXT))


def find_passwords(argument: str) -> list[str]:
    """Return the parts of an argument that are, or could be, passwords."""
    return [argument[start:end] for start, end in find_spans(argument, IN_ARGUMENT)]


def _masked(text: str, patterns: Iterable[str]) -> str:
    edges = [0, *(edge for span in find_spans(text, patterns) for edge in span), len(text)]
    return _MASK.join(text[start:end] for start, end in zip(edges[::2], edges[1::2], strict=True))


def redact_command_line(url: str) -> None:
    """Overwrite the password of an argument in what `ps` shows of this process and its forks (Linux only)."""
    if not (spans := find_spans(url, IN_ARGUMENT)):
        return
    with suppress(OSError, IndexError), open("/proc/self/mem", "r+b", buffering=0) as memory:
        fields_after_name = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
        # This is field 48 in proc(5), arg_start: the address of the arguments, each of which ends with NUL.
        address = int(fields_after_name[45])
        for argument in Path("/proc/self/cmdline").read_bytes().split(b"\0"):
            if argument == os.fsencode(url):
                for start, end in spans:
                    memory.seek(address + len(os.fsencode(url[:start])))
                    memory.write(b"*" * len(os.fsencode(url[start:end])))
            address += len(argument) + 1
