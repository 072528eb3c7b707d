"""The command lines of the command and the check, and their environment.

Both run in the folder, but the user has typed them elsewhere. So a relative path that names nothing in the
folder is looked up in the user's working directory. In /project, with the folder `data`:

    python check.py state.json data/log    becomes    python /project/check.py state.json /project/data/log

The bare name of the folder stays, since it may be any word, as in `git config`. `baseline` reads it as a path
only if the command does not work otherwise.
"""

import os
import re
import shlex
from collections.abc import Collection, Sequence
from itertools import pairwise
from pathlib import Path
from typing import Final

from dscheck.common.launching.access import get_access, inherit_variables
from dscheck.simulation.machines.program import Program

CACHE_FOLDER: Final = "/tmp/dscheck-cache"
"""The caches are outside the home folder, so that they are no part of a state."""
_SHELL: Final = "/bin/sh"
_SHELLS: Final = ("sh", "bash", "dash", "zsh")
_SHELL_WORD: Final = re.compile(
    r"""(?P<redirection>>+\s*)?(?P<word>(?:'[^']*'|"[^"]*"|\\.|[^\s;&|()<>'"`])+)"""
)
_PLAIN_WORD: Final = re.compile(r"[\w./+=@,:-]+")
_BEFORE_PROGRAM: Final = re.compile(r"(^|[;&|(`\n!{]|\b(if|then|elif|else|while|until|do|exec))\Z")


class CommandResolver:
    """`names` are the paths that the folder has at some time."""

    def __init__(self, folder: Path, names: Collection[str], *, reads_name_as_path: bool = False) -> None:
        self._folder, self._names, self._reads_name_as_path = folder, names, reads_name_as_path
        self.replaced: dict[str, str] = {}
        """The absolute path for each relative one that was replaced."""
        self.kept_names: set[str] = set()
        """The arguments that were not replaced, although they are bare names of the folder."""

    def describe_kept_names(self) -> list[str]:
        return [
            f"the word `{name}` was passed as it is; if it means the folder, write ./{name}"
            for name in sorted(self.kept_names)
        ]

    def resolve_words(self, words: Sequence[str]) -> Program:
        is_shell = Path(words[0]).name in _SHELLS
        resolved = [self._resolve(words[0], is_program=True)]
        for before, word in pairwise(words):
            is_script = is_shell and re.fullmatch("-[a-z]*c", before)
            resolved.append(self._resolve_script(word) if is_script else self._resolve(word))
        return self._build('exec "$@"', resolved, runs_module="-m" in words)

    def resolve_script(self, script: str) -> Program:
        return self._build(self._resolve_script(script), [], runs_module="-m" in script.split())

    def _build(self, script: str, arguments: Sequence[str], *, runs_module: bool) -> Program:
        # A machine shows those entries of the real /tmp that its environment names, such as these two.
        environment = inherit_variables() | {"PWD": str(self._folder), "OLDPWD": os.getcwd()}
        environment |= {"XDG_CACHE_HOME": CACHE_FOLDER, "PYTHONDONTWRITEBYTECODE": "1"}
        environment |= get_access().variables
        if runs_module:  # `python -m` looks for it in the working directory
            paths = [*environment.get("PYTHONPATH", "").split(os.pathsep), os.getcwd()]
            environment["PYTHONPATH"] = os.pathsep.join(filter(None, paths))
        return Program((_SHELL, "-c", f"exec </dev/null; {script}", "sh", *arguments), environment)

    def _resolve_script(self, script: str) -> str:
        """Replace the words of a shell's command line that have no quotes, variables or patterns."""

        def replace(match: re.Match[str]) -> str:
            redirection, word = match["redirection"] or "", match["word"]
            if not _PLAIN_WORD.fullmatch(word) or (redirection and not self._leads_into_folder(word)):
                return match[0]
            is_program = (
                bool(_BEFORE_PROGRAM.search(script[: match.start()].rstrip(" \t"))) and "=" not in word
            )
            return redirection + shlex.quote(self._resolve(word, is_program=is_program))

        return _SHELL_WORD.sub(replace, script)

    def _resolve(self, word: str, *, is_program: bool = False) -> str:
        """The path may be the value of an option, as in `--config=app.toml`."""
        option, equals, path = word.rpartition("=")
        if not self._means_working_directory(path):
            return word
        if self._is_bare_name(path):
            if is_program:
                return word
            if not self._reads_name_as_path:
                self.kept_names.add(path)
                return word
        self.replaced[path] = os.path.abspath(path) + ("/" if path.endswith("/") else "")
        return option + equals + self.replaced[path]

    def _means_working_directory(self, path: str) -> bool:
        first, *_ = os.path.normpath(path).split("/")
        if os.path.isabs(path) or first == "." or first in self._names or Path.cwd() == self._folder:
            return False
        if os.path.lexists(first) and self._leads_into_folder(path):
            return True
        # A bare word may be a subcommand that is named like a file.
        return ("/" in path or "." in path) and os.path.exists(path)

    def _is_bare_name(self, path: str) -> bool:
        return "/" not in path and path != ".." and Path(os.path.realpath(path)) == self._folder

    def _leads_into_folder(self, path: str) -> bool:
        return Path(os.path.realpath(path)).is_relative_to(self._folder)
