"""The `skill` command: copy the instructions for coding assistants into a project."""

from pathlib import Path
from typing import Final

import click

from dscheck.cli.options.common import derive_option
from dscheck.cli.options.sections import SectionedCommand
from dscheck.cli.output.console import show, write_stream
from dscheck.cli.output.files import write_text
from dscheck.common.errors import DscheckError
from dscheck.common.redaction import contains_password
from dscheck.common.shared_options import FORCE
from dscheck.common.text import Line

_SKILL: Final = Path(__file__).resolve().parents[1] / "SKILL.md"
_NAME: Final = "dscheck"
"""The `name` in the skill's front matter. The format requires a folder of the same name."""


@click.command(cls=SectionedCommand)
@click.argument("folder", type=click.Path(file_okay=False, path_type=Path), default=".agents/skills")
@derive_option("force", FORCE, default=False)
def skill(folder: Path, force: bool) -> None:
    """Write FOLDER/dscheck/SKILL.md, which leads a coding assistant from your code to a failing test.

    The file has the open Agent Skills format. FOLDER is where your assistant looks for skills: by default
    .agents/skills, and for Claude Code .claude/skills. With `-` as FOLDER, the skill is printed.

    A copy that differs, because you edited it or upgraded dscheck, is replaced only with --force.
    """
    if contains_password(str(folder)):
        raise click.UsageError("FOLDER has a password, as a URL does; give a folder such as .agents/skills")
    text = _SKILL.read_text("utf-8")
    if folder == Path("-"):
        write_stream(text)
        return
    file = folder / _NAME / _SKILL.name
    try:
        file.parent.mkdir(parents=True, exist_ok=True)
        # Reading as text ignores the line endings that Git may have converted.
        existing = file.read_text("utf-8", "replace") if file.exists() else None
    except OSError as error:
        raise DscheckError(f"cannot write {file}: {error.strerror}") from error
    if existing == text:
        show([Line("plain", f"{file} is up to date")])
        return
    if existing is not None and not force:
        raise click.UsageError(
            f"{file} was edited, or is from another version of dscheck; nothing was written. "
            "Compare it with the output of `dscheck skill -`, and use --force to replace it."
        )
    write_text(file, text)
    show([Line("plain", f"wrote {file}; ask your assistant to check some code with dscheck")])
