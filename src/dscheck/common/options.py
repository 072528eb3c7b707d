"""Declarations of options on the fields of a request.

Each field is a keyword of the Python function, and its annotation describes the option of the command:

    depth: Annotated[int | None, Option("Limits", "integer", "Maximum search depth, in steps.")] = None

From this, `cli/options/common.py` derives `--depth N`, which the help lists under "Limits". The request
validates its own fields, so that Python and the command line refuse the same values.
"""

from collections.abc import Mapping
from dataclasses import fields
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, get_args

from dscheck.common.formatting import join_with_or

if TYPE_CHECKING:
    from _typeshed import DataclassInstance


class OptionError(ValueError):
    """An option is out of range, or conflicts with another."""


Case = Mapping[str, bool | tuple[str, ...]]
"""A condition on other options, by name. True: the option is given. False: it is not. A tuple: it has one of
these values. So `{"audit": ("none",), "walks": False}` means "with `--audit none` and without `--walks`"."""


class Option(NamedTuple):
    """The description of a request's field for the command line."""

    section: str
    """The heading under which the help lists it."""
    kind: Literal[
        "flag", "switch", "choice", "integer", "number", "duration", "size", "file", "folder", "text"
    ]
    """A "flag" is `--name` alone. A "switch" is `--name/--no-name`, and its field is None if neither is
    given. The other kinds take a value. A "number" is above 0, and a "size" is in bytes, as in `2G`."""
    help: str
    flags: tuple[str, ...] = ()
    """All its spellings on the command line, whatever its kind. By default it has one, the field's name."""
    choices: tuple[str, ...] = ()
    """By default, the values of the field's `Literal` type."""
    minimum: int | None = 1
    """With `maximum`, the inclusive bounds of an integer."""
    maximum: int | None = None
    metavar: str | None = None
    """The placeholder for its value in the help. The default depends on the kind."""
    is_repeatable: bool = False
    """Whether it may be given several times. The field is then a tuple of the values."""
    no_effect: tuple[Case, ...] = ()
    """The cases in which it has no effect. The command then lists it as unused."""
    disables: tuple[str, ...] = ()
    """The options, by name or by section, that have no effect if this one is given."""
    default_text: str = ""
    """The default in words, for the help, if it is not the field's value."""

    def adapt(self, remark: str = "", **changes: Any) -> Option:
        """Return a shared option as one command has it. The remark follows its help, which stays."""
        return self._replace(help=f"{self.help} {remark}".rstrip(), **changes)


def from_arguments[Request: DataclassInstance](
    request_type: type[Request], arguments: Mapping[str, Any], **overrides: Any
) -> Request:
    """Create a request from the arguments that are named like its fields. Other arguments are ignored."""
    values = {field.name: arguments[field.name] for field in fields(request_type) if field.name in arguments}
    return request_type(**values | overrides)


def require_numbers(request: object, *names: str) -> None:
    """The command line takes units, as in `150M` or `10s`, and so a caller may try them too."""
    for name in names:
        value = getattr(request, name)
        if isinstance(value, str):
            raise OptionError(
                f"{name}={value!r}: write a plain number; sizes are in bytes, and times in seconds"
            )


def require_positive(request: object, *names: str) -> None:
    require_numbers(request, *names)
    for name in names:
        value = getattr(request, name)
        if value is not None and value <= 0:
            raise OptionError(f"{name}={value!r}: write a number above 0, or leave it out")


def require_choice(name: str, value: object, literal_type: object) -> None:
    choices = get_args(literal_type)
    if value not in choices:
        quoted = (f'"{choice}"' for choice in choices)
        raise OptionError(f"{name}={value!r}: write {join_with_or(quoted)}")
