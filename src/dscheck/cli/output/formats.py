"""The output files of a command, each requested by its own option.

A command declares its formats once, and uses that object three times:

    _outputs = Outputs(Output(shared_options.JSON, JSON))

    @_outputs                                      # adds --json FILE and --force
    def command(**options):
        files = _outputs.pop_files(options)        # checks the paths, before any long work
        ...
        _outputs.write(result, files)
"""

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from importlib import import_module
from pathlib import Path
from typing import Any, Final, NamedTuple

import click

from dscheck.cli.options.common import derive_option
from dscheck.cli.output.console import show
from dscheck.cli.output.files import FORCE, check_output_path, check_replaceable, is_stdout, write_text
from dscheck.common import shared_options
from dscheck.common.files import is_stream
from dscheck.common.options import Option
from dscheck.common.text import Line, escape_lines

_PREFIX: Final = "output_"
"""Prepended to the names of outputs, so that they cannot collide with other arguments."""


class Output(NamedTuple):
    option: Option
    writer: str
    """The `module:function` that renders an outcome as text, or returns None if there is nothing to render.

    It is imported only on demand, to keep start-up fast. A name without a module is a method of the outcome.
    """

    is_file_optional: bool = False
    """Whether the option alone stands for standard output."""
    lack: str = "there is no trace to render"
    """Why the writer may return None."""

    @property
    def name(self) -> str:
        return self.option.flags[0].removeprefix("--")

    def render(self, outcome: Any) -> str | None:
        module, _, name = self.writer.rpartition(":")
        render = getattr(import_module(module) if module else type(outcome), name)
        text: str | None = render(outcome)
        return text


JSON: Final = "dscheck.cli.output.formats:render_json"
HTML: Final = "to_html"
VERIFICATION_JUNIT: Final = "dscheck.consistency.junit:render_junit"
DIAGRAMS: Final = (
    Output(shared_options.HTML, HTML),
    Output(shared_options.SVG, "dscheck.cli.output.diagrams:render_svg"),
    Output(shared_options.MERMAID, "dscheck.cli.output.diagrams:render_mermaid"),
    Output(shared_options.ITF, "dscheck.cli.output.diagrams:render_itf"),
    Output(shared_options.DOT, "dscheck.cli.output.diagrams:render_dot"),
)
"""The outputs that `explore` and `replay` share."""


def render_json(outcome: Any) -> str:
    """Render an outcome as JSON. Non-ASCII characters are escaped only if some are unprintable."""
    data = outcome.to_json()
    text = json.dumps(data, indent=1, ensure_ascii=False)
    return (text if text == escape_lines(text) else json.dumps(data, indent=1)) + "\n"


class Outputs:
    """The output formats of a command. As a decorator, it adds their options."""

    def __init__(self, *outputs: Output, other_outputs: Sequence[str] = ()) -> None:
        """`other_outputs` names further options of the command to which `--force` applies."""
        self._outputs, self._other_outputs = outputs, other_outputs

    def __call__[F: Callable[..., Any]](self, function: F) -> F:
        output_options = [*(_PREFIX + output.name for output in self._outputs), *self._other_outputs]
        force = shared_options.FORCE.adapt(no_effect=(dict.fromkeys(output_options, False),))
        function = derive_option(FORCE, force, default=False)(function)
        # Decorators apply from the bottom up, so this keeps the declared order in `--help`.
        for output in reversed(self._outputs):
            optional = (
                {"metavar": "[FILE]", "is_flag": False, "flag_value": "-"} if output.is_file_optional else {}
            )
            function = derive_option(_PREFIX + output.name, output.option, **optional)(function)
        return function

    def pop_files(self, options: dict[str, Any], *, inputs: Iterable[Path] = ()) -> dict[str, Path]:
        """Remove the output options from `options`, and return the requested files by format.

        A path is refused at once if it cannot be written, or if it is one of the command's `inputs`. Without
        `--force`, an existing file is refused too, unless it begins like an earlier output of the same
        command and format. So a run can be repeated, but a mistyped name destroys no other file.
        """
        force = options.pop(FORCE, False)
        values = {output.name: options.pop(_PREFIX + output.name) for output in self._outputs}
        files = {name: file for name, file in values.items() if file is not None}
        format_by_path: dict[str, str] = {}
        for name, file in files.items():
            check_output_path(file, f"--{name}", inputs)
            if not force:
                check_replaceable(file, f"--{name}", name)
            # Two outputs may share a pipe or a device such as /dev/null, but neither a regular file nor
            # standard output. Case is ignored, as some file systems ignore it.
            if is_stdout(file) or not is_stream(file):
                path = "-" if is_stdout(file) else str(file.resolve()).casefold()
                other = format_by_path.setdefault(path, name)
                if other != name:
                    raise click.UsageError(
                        f"--{other} and --{name} name the same file, {file}; use different files"
                    )
        return files

    @staticmethod
    def uses_stdout(files: Mapping[str, Path]) -> bool:
        """Return whether an output goes to standard output, so that the report must go to standard error."""
        return any(map(is_stdout, files.values()))

    def write(self, outcome: Any, files: Mapping[str, Path]) -> None:
        for output in self._outputs:
            if output.name in files:
                text = output.render(outcome)
                if text is None:
                    message = f"{files[output.name]} was not written: {output.lack}"
                    show([Line("plain", message)], err=True)
                else:
                    write_text(files[output.name], text)
