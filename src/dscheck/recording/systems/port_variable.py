"""`$PORT` in the command of a role, as in a Procfile.

A word with white space or a semicolon may be a script, whose shell finds the variable in its environment:

>>> expand_port(["serve", "--bind=:$PORT", "${PORT}0", "$PORTAL", "PORT=1; echo $PORT"], "80")
['serve', '--bind=:80', '800', '$PORTAL', 'PORT=1; echo $PORT']
"""

import re
from collections.abc import Sequence
from typing import Final

PORT_VARIABLE: Final = "PORT"
_USE: Final = re.compile(r"\$(PORT\b|\{PORT\})")
_SCRIPT: Final = re.compile(r"[\s;]")


def escape_port(template: str) -> str:
    """Double the braces of `${PORT}`, so that it is no field."""
    return template.replace("${PORT}", "${{PORT}}")


def expand_port(words: Sequence[str], port: str) -> list[str]:
    return [word if _SCRIPT.search(word) else _USE.sub(lambda _: port, word) for word in words]


def mentions_port(words: Sequence[str]) -> bool:
    return any(map(_USE.search, words))
