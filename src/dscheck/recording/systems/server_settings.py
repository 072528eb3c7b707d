"""The settings that a user gives the servers of a run, as in `--setting fsync=off`.

A setting that is silently ignored would make a weak configuration look safe. So a system must read each
setting while it starts, by looking it up in `ServerSettings`, or the run is refused. It should also confirm
each setting, which means that it has checked that the server uses it. The user sees which were not confirmed:

>>> settings = ServerSettings({"fsync": "off", "work_mem": "4M"})
>>> settings.confirm_value("fsync", actual="false")
>>> settings.describe()
'settings: fsync=off, work_mem=4M (not confirmed)'

Settings of addresses and files are reserved, because they could expose a server, or let it write outside the
run's folder. `SettingRules` refuses them.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.spelling import similar_names

_NAME: Final = re.compile(r"[A-Za-z0-9][\w.-]*", re.ASCII)
_RESERVED: Final = re.compile(
    r"((?<!sup)port|addr|address|addresses|host|url|socket|listen|dir|directory|directories|path|file|filename"
    r"|command|libraries|library)s?$|(^|_)(ssl|tls)"
)
"""Matches the normalized names of any server's settings for addresses, files, programs and TLS.

A name that ends in `port` matches, but one that ends in `support` does not.
"""
_PATH: Final = re.compile(r"(^|[=,;:\s])(/|\.\./)")
"""Matches a value that contains an absolute path, or one that leads to the parent folder."""
_BOOLEANS: Final = {"on": 1, "true": 1, "yes": 1, "off": 0, "false": 0, "no": 0}
_SIZE: Final = re.compile(r"(-?\d{1,30}(?:\.\d{1,30})?)([kmg]?)")
_UNITS: Final = {"": 1, "k": 2**10, "m": 2**20, "g": 2**30}
_COMPLAINT: Final = re.compile(
    r"error|fatal|invalid|unknown|unrecognized|not defined|exception|^>>>", re.IGNORECASE
)
"""Matches a line of a server's log that may say why it did not start."""


class Flag(str):
    """The value of a setting that was given without one. As text, it is "true"."""

    __slots__ = ()


FLAG: Final = Flag("true")


@dataclass(frozen=True, slots=True)
class SettingRules:
    """The settings that a built-in system refuses before it starts.

    The patterns are regular expressions, which are searched in the result of `normalize_name`.
    """

    reserved: str = ""
    """A pattern for the settings that dscheck depends on in this system, in addition to `_RESERVED`."""
    set_by_level: str = ""
    """A pattern for the settings of a default isolation level.

    They would have no effect, because each client selects the level that `--isolation` gives.
    """
    has_flags: bool = False
    """Whether a setting may lack a value."""

    def find_problem(self, name: str, value: str) -> str:
        """Return why a setting is refused, or an empty string."""
        key = normalize_name(name)
        if self.set_by_level and re.search(self.set_by_level, key):
            return "it has no effect on the clients; use `--isolation`"
        if _RESERVED.search(key) or _PATH.search(value) or (self.reserved and re.search(self.reserved, key)):
            return "dscheck chooses the addresses, files, logins and members of its servers; remove it"
        return ""


class ServerSettings(Mapping[str, str]):
    """Maps the names of settings to their values, and remembers which were read and which confirmed."""

    def __init__(self, values: Mapping[str, str], rules: SettingRules | None = None) -> None:
        """Raises DscheckError for a setting that is malformed, repeated, or refused by the `rules`."""
        self._values = dict(values)
        self._read, self._confirmed = set[str](), set[str]()
        for name, value in self._values.items():
            _require_well_formed(name, value, allows_flag=bool(rules and rules.has_flags))
            if rules and (problem := rules.find_problem(name, value)):
                raise self.refuse(name, problem)
        require_distinct(self._values)

    def __getitem__(self, name: str) -> str:
        self._read.add(name)
        return self._values[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    @property
    def concern_syncing(self) -> bool:
        """Whether any setting is about syncing to disk.

        If so, dscheck must not switch syncing off for speed, since that would override the user's choice.
        """
        return any(re.search("sync|flush", name, re.IGNORECASE) for name in self)

    def confirm(self, *names: str) -> None:
        """Declare that the servers run with these settings."""
        self._confirmed.update(names)

    def confirm_value(self, name: str, actual: object, *meanings: object) -> None:
        """Confirm a setting by the value that the server reports. Raises DscheckError if that differs.

        `meanings` are other forms in which the server may report the value that was given.
        """
        if parse_value(actual) not in map(parse_value, (self._values[name], *meanings)):
            raise self.refuse(name, f"the server uses {actual} instead; choose a value that it supports")
        self.confirm(name)

    def require_known(self, name: str, known: Collection[str]) -> None:
        if name not in known:
            similar = " or ".join(similar_names(name, known))
            advice = f"did you mean {similar}?" if similar else "see its documentation for the names"
            raise self.refuse(name, f"the server has no such setting; {advice}")

    def require_read(self, system: str) -> None:
        """Raise DscheckError if the system has started without reading one of the settings."""
        if unread := [name for name in self if name not in self._read]:
            raise DscheckError(
                f"{system} has no setting {', '.join(unread)}: check the name, or read it from "
                "`self.server_settings` while the system starts"
            )

    def refuse(self, name: str, reason: str) -> DscheckError:
        return DscheckError(f"cannot use the setting {name}={self._values[name]}: {reason}")

    def explain_failure(self, error: DscheckError, log: str) -> DscheckError:
        """Return the error for a server that did not start, with the line of its log that names a setting."""
        lines = [line.strip() for line in log.splitlines()]
        for name in self:
            for index, line in enumerate(lines):
                if _COMPLAINT.search(line) and normalize_name(name) in normalize_name(line):
                    # Redis quotes the faulty setting after `>>>`, and gives the reason on the next line.
                    is_quotation = line.startswith(">>>")
                    reason = " ".join(lines[index + 1 : index + 2]) if is_quotation else line
                    return self.refuse(name, f"the server did not start: {reason}")
        given = ", ".join(f"{name}={value}" for name, value in self._values.items())
        return DscheckError(f"{error} (with the settings {given})")

    def describe(self) -> str:
        """Return a line such as "settings: fsync=off, snapCount=9 (not confirmed)"; empty without any."""
        parts = [
            f"{name}={value}" if name in self._confirmed else f"{name}={value} (not confirmed)"
            for name, value in self._values.items()
        ]
        return f"settings: {', '.join(parts)}" if parts else ""


def normalize_name(name: str) -> str:
    """Return a name in lower case and with underscores, since many servers accept several spellings."""
    return re.sub("[.-]", "_", name.lower())


def parse_value(value: object) -> float | str:
    """Return a Boolean or a size such as "16M" as a number, and any other value as text in lower case."""
    text = str(value).lower()
    if size := _SIZE.fullmatch(text):
        return float(size[1]) * _UNITS[size[2]]
    return _BOOLEANS.get(text, text)


def format_properties(properties: Mapping[str, object]) -> str:
    """Return the text of a Java properties file, in which a backslash would continue the line."""
    escaped = {name: str(value).replace("\\", "\\\\") for name, value in properties.items()}
    return "".join(f"{name}={value}\n" for name, value in escaped.items())


def require_distinct(names: Collection[str]) -> None:
    seen = set[str]()
    for name in names:
        if normalize_name(name) in seen:
            raise DscheckError(f"the setting {name} is given twice: remove one")
        seen.add(normalize_name(name))


def _require_well_formed(name: object, value: object, *, allows_flag: bool) -> None:
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        raise DscheckError(f"{name!r} is not the name of a setting: write NAME=VALUE, without leading dashes")
    if not isinstance(value, str) or not value.isprintable():
        raise DscheckError(f"the value of the setting {name} must be one line of text, not {value!r}")
    if isinstance(value, Flag) and not allows_flag:
        raise DscheckError(f"the setting {name} has no value: write {name}=VALUE")
