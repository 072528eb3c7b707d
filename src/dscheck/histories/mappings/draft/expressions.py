"""Write the expressions of a draft mapping: literals, comments, and the code that reads a field of a record.

For the record `{"request": {"key": "x", "value": "1"}}`, a draft has lines such as these:

    request = fields_of(record, "request")     one of the `assignments`: a field with parts gets a variable
    request.get("key")                         from `write_access`
    parse_value(request.get("value"))          from `write_value`, which turns the string "1" into a number

The draft is executed, so text from the log may enter it only through `quote`, through `format_comment`, or as
the name of a variable, which keeps only ASCII letters, digits and underscores.
"""

import json
import keyword
import re
from collections.abc import Iterable, Mapping
from textwrap import wrap
from typing import Any, Final

from dscheck.common.text import escape_unprintable
from dscheck.histories.mappings.draft.guesses import Guesses, Source
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.fields import FieldPath, parse_value
from dscheck.histories.tables.cells import is_empty

_WIDTH: Final = 100
_RESERVED_NAMES: Final = (
    "record function argument result status message field fields mapping fields_of parse_value parse "
    "read_record all str int float cell calls parse_tag is_true events"
)
"""The names that a draft's code uses, and that a variable for a field therefore cannot have."""


def quote(value: Any) -> str:
    """Return a Python literal. Text from the log can only ever be the content of a string."""
    is_plain = isinstance(value, str) and value.isascii()
    return json.dumps(value) if is_plain else ascii(value)


def quote_all(values: Iterable[Any]) -> str:
    items = list(map(quote, values))
    return f"({items[0]},)" if len(items) == 1 else f"({', '.join(items)})"


def format_comment(text: str, first: str = "# ", following: str = "# ") -> list[str]:
    return wrap(escape_unprintable(text), _WIDTH, initial_indent=first, subsequent_indent=following)


class FieldAccess:
    def __init__(self, guesses: Guesses) -> None:
        self._guesses = guesses
        self._variables: dict[FieldPath, str] = {(): "record"}
        self.assignments: list[str] = []
        """The lines that set variables, with which the body of the mapping begins."""
        self._used: list[Field] = []
        self.nulls = self._find_nulls()
        """If there are any, the draft defines `parse`, a `parse_value` that also turns these into None."""

    def _name_variable(self, path: FieldPath) -> str:
        if path not in self._variables:
            owner = self._name_variable(path[:-1])
            name = re.sub(r"\W+", "_", str(path[-1]), flags=re.ASCII).strip("_").lower()[:30]
            name = name if name[:1].isalpha() else f"{owner}_{name}"
            taken = {*_RESERVED_NAMES.split(), *self._variables.values()}
            while keyword.iskeyword(name) or name in taken:
                name += "_"
            self._variables[path] = name
            self.assignments.append(f"{name} = fields_of({owner}, {quote(path[-1])})")
        return self._variables[path]

    def write_access(self, field: Field) -> str:
        """Return the code for a field's cell, such as `request.get("key")`, and note the field as read."""
        self._used.append(field)
        if field.instant:  # a time in two parts, whose names these are
            seconds, nanoseconds = (
                f"{self._name_variable(field.path)}[{quote(name)}]" for name in field.instant
            )
            return f"{seconds} * 10**9 + {nanoseconds}"
        owner, name = self._name_variable(field.path[:-1]), quote(field.path[-1])
        is_item = self._guesses.sample.has_list_records and len(field.path) == 1
        return f"{owner}[{name}]" if is_item else f"{owner}.get({name})"

    def write_text(self, field: Field) -> str:
        """Return the code for a field's cell as a string, by which a table is indexed."""
        return self.write_access(field) if field.is_text else f"str({self.write_access(field)})"

    def write_optional(self, field: Field) -> str:
        """Return the code for a field such as a time: "1,5" becomes "1.5", or else "-" becomes None."""
        code = self.write_access(field)
        if field.has_decimal_commas:
            return f'{code} and {code}.replace(",", ".")'
        return f'None if {code} == "-" else {code}' if "-" in field.cells else code

    def write_value(self, source: Source) -> str:
        """Return the code for an argument or a result, which parses cells that are strings."""
        if isinstance(source, Mapping):
            entries = (f"{quote(name)}: {self.write_value(field)}" for name, field in source.items())
            return "{" + ", ".join(entries) + "}"
        if isinstance(source, tuple):
            return f"({', '.join(map(self.write_value, source))})"
        if not any(isinstance(cell, str) for cell in source.cells):
            return self.write_access(source)
        return f"{'parse' if self.nulls else 'parse_value'}({self.write_access(source)})"

    def list_unread(self) -> list[str]:
        """Return the names of the fields that the code does not read. Call it when all is written.

        If the code reads no part of `request`, the list has `request` itself. If it reads some, `request` has
        a variable, and the list has its other parts instead. It omits `copies`, the fields that only repeat
        one that is read.
        """
        return [
            field.name
            for field in self._guesses.sample.fields
            if field.path[:-1] in self._variables
            and field.path not in self._variables
            and all(field.path != used.path for used in self._used)
            and field not in self._guesses.copies
        ]

    def is_listed(self, field: Field) -> bool:
        """Return whether `verify` will know of this field when it runs the draft.

        It reports each field that it knows of and that the code does not read, unless the mapping's option
        `ignore` names it. It always knows the parts of an object. It knows those of a string, such as the `x`
        of "x=1&y=2", only if the code splits the string with `fields_of`, and so has a variable for it.
        """
        owners = [owner for owner in self._guesses.sample.fields if field.is_part_of(owner)]
        return all(owner.path in self._variables or dict in map(type, owner.cells) for owner in owners)

    def _find_nulls(self) -> list[str]:
        """Return the results, such as "-", that mean nil, but that `parse_value` would leave as they are.

        If some write has such a string as its argument, it is a real value, and is not included.
        """
        guesses = self._guesses
        written = {
            source.cells[row]
            for name, row in zip(guesses.functions, guesses.call_rows, strict=True)
            if isinstance(source := guesses.arguments.get(name), Field) and isinstance(source.cells[row], str)
        }
        cells = {cell for field in guesses.results.values() for cell in field.cells if isinstance(cell, str)}
        nulls = (cell for cell in cells - written if is_empty(cell) or cell == "-")
        return sorted(cell for cell in nulls if parse_value(cell) is not None)
