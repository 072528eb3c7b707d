"""`Unsupported`, and the line that it names."""

import inspect
import re
from typing import Any


class Unsupported(Exception):  # noqa: N818 - an outcome of the translation, not an error
    """The code has no exact translation. The message names the construct."""

    def __init__(self, construct: str, holder: Any = None, attribute: str = "") -> None:
        """Without a class or function as the `holder`, the statement that is running gives the line."""
        super().__init__(construct)
        self.place = None if holder is None else find_place(holder, attribute)


def find_place(holder: Any, attribute: str = "") -> tuple[str, int] | None:
    """Return the file and the line of a function, a class, or an attribute of a class."""
    if attribute:
        holder = next((base for base in holder.__mro__ if attribute in vars(base)), holder)
    try:
        (lines, first), file = inspect.getsourcelines(holder), inspect.getfile(inspect.unwrap(holder))
    except OSError, TypeError:
        return None
    pattern = re.compile(rf"\s*{re.escape(attribute)}\s*[:=]" if attribute else r"\s*(async def|def|class) ")
    return file, next((number for number, line in enumerate(lines, first) if pattern.match(line)), first)
