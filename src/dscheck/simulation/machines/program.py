"""A node's command line and environment, in a form that does not depend on the working directory.

Each node starts in an empty folder of its own. So in /project, `Program.resolve` turns

    python3 ./node.py serve    into    /usr/bin/python3 /project/node.py serve
"""

import os
import re
import shlex
import shutil
import site
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.launching.access import RUNTIME_VARIABLES, SEARCH_PATHS, inherit_variables

_INTERPRETER: Final = re.compile(r"(python|pypy|java|dotnet)[0-9.]*")
_SCRIPTS: Final = (".js", ".mjs", ".cjs", ".ts", ".rb", ".clj")


@dataclass(frozen=True, slots=True)
class Program:
    command: tuple[str, ...]
    """The first word is the absolute path of the executable."""
    environment: Mapping[str, str]
    """The complete environment."""

    @classmethod
    def resolve(cls, command: Sequence[str], variables: Mapping[str, str] | None = None) -> Program:
        """Find the executable, and make each argument that names a file or a package absolute.

        `variables` are added to the environment. Raises DscheckError if there is no such executable.
        """
        if not command:
            raise DscheckError("the node's command is missing; write it last, as in `-- ./node`")
        environment = inherit_variables(RUNTIME_VARIABLES)
        environment |= {"LANG": "C.UTF-8", "TZ": "UTC", **(variables or {})}
        for name in environment.keys() & SEARCH_PATHS:
            environment[name] = _resolve_search_path(environment[name])
        words = [_find_executable(command[0], environment.get("PATH"))]
        for word in command[1:]:
            if words[-1] in ("-cp", "-classpath", "--class-path"):  # Java's search path
                words.append(_resolve_search_path(word))
            else:
                words.append(os.path.abspath(word) if _is_input(word) else word)
        # `python -m node` looks for the module in the working directory, but the node starts in another one.
        if "-m" in words and Path(words[0]).name.startswith("python"):
            environment.setdefault("PYTHONPATH", str(Path.cwd()))
        return cls(tuple(words), environment)

    @property
    def is_interpreted(self) -> bool:
        """Whether its executable is a script, or a known interpreter, or gets a script as an argument.

        Such a program is expected to start slowly.
        """
        with suppress(OSError), open(self.command[0], "rb") as executable:
            if executable.read(2) == b"#!":
                return True
        name = Path(self.command[0]).name
        return bool(_INTERPRETER.fullmatch(name)) or any(word.endswith(_SCRIPTS) for word in self.command[1:])

    def format_for_shell(self) -> str:
        """Return the command for a shell, such as `DEBUG=1 /project/node`.

        It begins with those variables that `resolve` would not give the same value by itself.
        """
        usual = Program.resolve(self.command).environment
        variables = [
            f"{name}={shlex.quote(value)}"
            for name, value in self.environment.items()
            if usual.get(name) != value
        ]
        return " ".join([*variables, shlex.join(self.command)])


def build_home_variables(own_home: str | None) -> dict[str, str]:
    """Return the defaults for a node with a home folder of its own, or else with the user's."""
    if own_home:
        return {"HOME": own_home, "PYTHONUSERBASE": site.getuserbase()}  # packages keep their real paths
    return {"HOME": os.environ["HOME"]} if "HOME" in os.environ else {}


def _is_input(word: str) -> bool:
    """Return whether an argument names an existing file, or the folder of a Python or Node.js package.

    Any other folder, such as `./data`, may be where the node writes. It must stay relative, so that each node
    has its own.
    """
    entry_points = (os.path.join(word, name) for name in ("__main__.py", "package.json"))
    is_path = "/" in word or "." in word  # a bare word may be a subcommand that is named like a file
    return is_path and any(map(os.path.isfile, (word, *entry_points)))


def _resolve_search_path(text: str) -> str:
    return os.pathsep.join(os.path.abspath(part) for part in text.split(os.pathsep) if part)


def _find_executable(name: str, search_path: str | None) -> str:
    if found := shutil.which(name, path=search_path):
        return os.path.abspath(found)
    if not os.path.isfile(name):
        raise DscheckError(f"cannot find the program {name!r}; build it first, or correct its path")
    if os.access(name, os.X_OK):
        raise DscheckError(f"{name!r} is not on the PATH; write ./{name}")
    raise DscheckError(f"{name!r} is not executable; use `chmod +x`, or put its interpreter before it")
