"""Parsing and running the code blocks of a Markdown file."""

from __future__ import annotations
import __future__

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from contextlib import chdir, contextmanager
from dataclasses import dataclass
from pathlib import Path
from types import ModuleType

from dscheck.cli import main
from support.command import CliRunner

FENCE = re.compile(r"^```(\w+)(?: ([\w.-]+))?\n(.*?)^```$", re.MULTILINE | re.DOTALL)

MEASURED = re.compile(r"\d[\d,.]*\s?(?:ms|s|min|h|[kMG]?i?B|(?:bytes|states|B)(?:/| per )\w+|bytes)\b")
"""Numbers that differ from run to run: durations, sizes, rates."""
TIMED_ROWS = ("  slowest ", "  change ", "  slow at ")
"""Lines of a result that appear only if the machine is slow or busy."""

COMMANDS = {
    "dscheck": "from dscheck.cli import main; main(prog_name='dscheck')",
    "pytest": "import sys, pytest; sys.exit(pytest.main())",
    "python": "import runpy, sys; runpy.run_path(sys.argv[1], run_name='__main__')",
}
"""Stand-ins for the installed scripts, which may not be on the PATH."""


@dataclass(frozen=True)
class Block:
    """A fenced block of a document."""

    language: str
    name: str
    """The file to save the block in, given after the language, as in ```` ```jsonl run.jsonl ````."""
    text: str
    line: int


@dataclass(frozen=True)
class Command:
    """A command of a console block, with its documented output."""

    line: str
    output: str


def parse_blocks(document: Path) -> Iterator[Block]:
    """Yield the fenced blocks that specify a language."""
    text = document.read_text("utf-8")
    for fence in FENCE.finditer(text):
        yield Block(fence[1], fence[2] or "", fence[3], text.count("\n", 0, fence.start()) + 2)


@contextmanager
def importing_from(folder: Path) -> Iterator[None]:
    """Make the folder's modules importable, and unload them afterwards."""
    sys.path.insert(0, str(folder))
    try:
        yield
    finally:
        sys.path.remove(str(folder))
        for name in find_modules_in(folder):
            del sys.modules[name]


def find_modules_in(folder: Path) -> dict[str, ModuleType]:
    """Return the modules that were imported from a folder, by name."""
    files = [(name, getattr(module, "__file__", None) or "/") for name, module in sys.modules.items()]
    prefix = f"{folder}{os.sep}"
    return {name: sys.modules[name] for name, file in files if file.startswith(prefix)}


def parse_commands(block: Block) -> Iterator[Command]:
    """Yield the commands of a console block. A trailing backslash continues a line."""
    for part in re.split(r"^\$ ", block.text, flags=re.MULTILINE)[1:]:
        line, _, output = part.replace("\\\n", " ").partition("\n")
        yield Command(line.strip(), output)


class Session:
    """Runs a document's blocks from top to bottom, in one interpreter and one folder."""

    def __init__(self, document: Path, folder: Path):
        self.document = document
        self.folder = folder
        self.module = ModuleType(f"document_{document.stem.lower().replace('-', '_')}")
        sys.modules[self.module.__name__] = self.module
        self.features = 0
        """The compiler flags of the `from __future__ import ...` that were executed so far."""
        self.exit_code = 0
        (folder / ".bin").mkdir()
        for name, program in COMMANDS.items():
            command = folder / ".bin" / name
            command.write_text(f'#!/bin/sh\nexec "{sys.executable}" -c "{program}" "$@"\n')
            command.chmod(0o755)

    def run_block(self, block: Block) -> list[tuple[Command, str]]:
        """Save or execute a block, and return each command that was run, with its real output."""
        self.save(block)
        if block.language == "python" and not block.name:
            self.run_python(block)
        commands = parse_commands(block) if block.language == "console" else ()
        programs = ("dscheck ", "pytest ", "python ", "go ", "echo $?")
        return [
            (command, self.run_command(command)) for command in commands if command.line.startswith(programs)
        ]

    def run_python(self, block: Block) -> None:
        """Execute a block as at a prompt, where `from __future__ import ...` also applies to later blocks.

        A block that begins with a file name in a comment is also saved in that file.
        """
        if name := re.match(r"# (\w+\.py)\n", block.text):
            (self.folder / name[1]).write_text(block.text, "utf-8")
        padding = "\n" * (block.line - 1)
        code = compile(padding + block.text, str(self.document), "exec", self.features, dont_inherit=True)
        self.features |= code.co_flags & __future__.annotations.compiler_flag
        with chdir(self.folder):
            exec(code, vars(self.module))

    def save(self, block: Block) -> None:
        """Save a block that has a file name, for later commands. A diff block patches that file."""
        if not block.name:
            return
        file = self.folder / block.name
        if block.language == "diff":
            file.write_text(apply_diff(file.read_text("utf-8"), block.text), "utf-8")
        else:
            file.write_text(block.text, "utf-8")

    def run_command(self, command: Command) -> str:
        """Run a command without colours, and return its combined output and errors."""
        if command.line == "echo $?":
            return f"{self.exit_code}\n"
        plain = {"NO_COLOR": "1", "COLUMNS": "", "PYTHONIOENCODING": "utf-8"}
        if re.fullmatch(r"dscheck [^|<>&;$`*]+", command.line):  # quicker than in a shell
            loaded = find_modules_in(self.folder)
            with chdir(self.folder), importing_from(self.folder):
                words = shlex.split(command.line)[1:]
                done = CliRunner(env=plain).invoke(main, words, prog_name="dscheck", terminal_width=78)
            sys.modules.update(loaded)
            self.exit_code = done.exit_code
            return done.output
        path = f"{self.folder / '.bin'}{os.pathsep}{os.environ['PATH']}"
        process = subprocess.run(
            command.line,
            shell=True,
            cwd=self.folder,
            env={**os.environ, "PATH": path, **plain},
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=240,
            check=False,
        )
        self.exit_code = process.returncode
        return process.stdout


def apply_diff(text: str, diff: str) -> str:
    """Apply a diff in which `-` removes a line, `+` adds one, and `@@` separates hunks."""
    for hunk in re.split(r"^@@.*\n", diff, flags=re.MULTILINE):
        lines = [(line[:1].strip(), line[1:]) for line in hunk.splitlines(keepends=True)]
        before = "".join(line or "\n" for mark, line in lines if mark != "+")
        after = "".join(line or "\n" for mark, line in lines if mark != "-")
        assert text.count(before) == 1, f"found {text.count(before)} matches of\n{before}"
        text = text.replace(before, after)
    return text


def normalise_output(output: str) -> str:
    """Remove what differs from run to run: measured numbers and column widths."""
    kept = (line for line in output.splitlines() if not line.startswith(TIMED_ROWS))
    lines = (re.sub(r"\s+", " ", MEASURED.sub("#", line)).strip() for line in kept)
    return "\n".join(lines).strip()


def matches_output(shown: str, printed: str) -> bool:
    """Return whether the documented output matches the real one.

    `...` matches anything, and a document may wrap a long line as a terminal does.
    """
    pattern = ".*".join(re.escape(part.strip("\n")) for part in normalise_output(shown).split("..."))
    pattern = pattern.replace(re.escape("\n"), r"\s")
    return re.fullmatch(pattern, normalise_output(printed), flags=re.DOTALL) is not None
