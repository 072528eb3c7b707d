"""Immutable maps, for the arguments and results of calls in a model, which must be hashable."""

from dataclasses import dataclass
from typing import Any, Final

CONDITIONS: Final = ("if_absent", "if_present", "if_value", "if_version")
"""The fields of an argument that make a write conditional."""


@dataclass(frozen=True, repr=False)
class Fields:
    """An immutable map from names to values. `fields` creates one."""

    pairs: tuple[tuple[str, Any], ...]

    def __getitem__(self, name: str) -> Any:
        return dict(self.pairs)[name]

    def __repr__(self) -> str:
        return "{" + ", ".join(f"{name}: {value!r}" for name, value in self.pairs) + "}"


def fields(**named: Any) -> Fields:
    """Return an immutable map, for an argument or a result of `VersionedKeyValue` in a model.

    The calls that a model records must be hashable, so they cannot hold a dict. For a name that is a Python
    keyword, write `if_`, `else_` or `is_`.

    Examples:
        >>> argument = fields(key="a", value=1, if_absent=True)
        >>> argument["key"], argument
        ('a', {if_absent: True, key: 'a', value: 1})
    """
    return Fields(tuple((name.removesuffix("_"), named[name]) for name in sorted(named)))


def thaw(value: Any) -> Any:
    """Replace `Fields` with dicts, as in histories, at every depth."""
    if isinstance(value, Fields):
        return {name: thaw(item) for name, item in value.pairs}
    return tuple(map(thaw, value)) if type(value) is tuple else value
