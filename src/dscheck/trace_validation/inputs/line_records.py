"""Records of a log that remember the line that they came from, and a test of which fields a mapping reads.

For the line `INFO enter {"client": "c1"}`, a mapping gets:

>>> record = LineRecord({"client": "c1"}, prefix="INFO enter")
>>> record["prefix"], list(record)
('INFO enter', ['client'])
"""

from collections.abc import Callable
from contextlib import suppress
from typing import Any


class LineRecord(dict[str, Any]):
    """The fields of a line, and `extras` such as its text.

    An extra is found by its name, but is not listed. So it cannot be mistaken for a variable or an argument
    by a mapping that passes on all fields.
    """

    __slots__ = ("extras",)

    def __init__(self, fields: dict[str, Any], **extras: Any) -> None:
        super().__init__(fields)
        self.extras = extras

    def __missing__(self, name: str) -> Any:
        return self.extras[name]

    def __contains__(self, name: object) -> bool:
        return super().__contains__(name) or name in self.extras

    def get(self, name: str, default: Any = None) -> Any:
        return super().get(name, self.extras.get(name, default))


class Prefix(str):
    """The text before a line's JSON, such as `INFO enter c1`.

    The check for fields that a mapping ignores recognises it by this type. It looks for values inside such a
    text, such as `c1`, but does not treat the whole text as one value.
    """

    __slots__ = ()


class _ObservedRecord(dict[str, Any]):
    was_read = False

    def __getitem__(self, name: str) -> Any:
        self.was_read |= name in self
        return super().__getitem__(name)

    def get(self, name: str, default: Any = None) -> Any:
        self.was_read |= name in self
        return super().get(name, default)


def reads_field(mapping: Callable[[Any], Any], name: str, value: Any) -> bool:
    """Call a mapping on the record `{name: value}`, and return whether it accessed that field.

    The log reader uses this to decide, for example, whether the mapping wants the lines without JSON.

    >>> reads_field(lambda record: [record["text"]], "text", "starting up")
    True
    """
    record = _ObservedRecord({name: value})
    with suppress(Exception):  # a real error recurs when the log is read, and is reported then
        for _ in mapping(record):  # it may be a generator
            pass
    return record.was_read
