"""The code of a class's member, and the names that it uses.

>>> list(iter_names(lambda self: self.count() + BONUS))
['count', 'BONUS']
"""

from collections.abc import Iterator
from inspect import isfunction
from types import CodeType


def find_code(member: object) -> CodeType | None:
    function = member.fget if isinstance(member, property) else member
    return function.__code__ if isfunction(function) else None


def iter_names(member: object) -> Iterator[str]:
    code = member if isinstance(member, CodeType) else find_code(member)
    if code is not None:
        yield from code.co_names
        for constant in code.co_consts:
            yield from iter_names(constant)
