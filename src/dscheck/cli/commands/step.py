"""The `step` command: serve a page in which the user chooses the steps of a model."""

import webbrowser
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from threading import Thread
from typing import Any

import click
from click.core import ParameterSource

from dscheck.checker.catalogue import find_reference
from dscheck.checker.notation.model import Model
from dscheck.checker.stepping.browser.server import Server
from dscheck.checker.stepping.browser.session import Session
from dscheck.checker.stepping.browser.sources import Sources
from dscheck.checker.stepping.stepper import Stepper
from dscheck.checker.traces.saved_results import read_result, read_saved_trace
from dscheck.cli.loading import is_reference, load, load_saved_model, mutant_of, resolve_properties
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import derive_option
from dscheck.cli.options.completion import complete_properties
from dscheck.cli.options.models import PREFIX, ModelCommand, get_model, model_arguments, pop_model_params
from dscheck.cli.options.violations import read_violation, violation_option
from dscheck.cli.output.console import show
from dscheck.common.errors import DscheckError
from dscheck.common.options import Option
from dscheck.common.shared_options import DEADLOCK, PROPERTIES
from dscheck.common.text import Line

_PORT = Option(
    "Page", "integer", "Listen on this port.", minimum=0, maximum=65_535, default_text="a free one"
)
_NO_BROWSER = Option("Page", "flag", "Only print the URL, without opening a browser.")


class _StepCommand(ModelCommand):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """If a saved result is given without a model, add the model that it names."""
        reference, _ = self._find_model_and_mutant(args, may_load=False)
        is_result = reference.endswith(".json") or Path(reference or "-").is_dir()
        if is_result and not ctx.resilient_parsing and not is_reference(reference):
            file = Path(reference)
            model = load_saved_model(file, read_result(_refuse_folder(file))["model"], "the argument ")
            if (found := find_reference(model)) is None:
                raise click.UsageError(f"name the model too: dscheck step MODEL {file}")
            args = [f"{found.file}:{model.__name__}", *args]
        return super().parse_args(ctx, args)


@click.command(cls=_StepCommand, no_args_is_help=True, main_options=("--mutant", "--port", "--no-browser"))
@model_arguments("Checks")
@click.argument("file", required=False, type=click.Path(path_type=Path))
@violation_option("Checks")
@derive_option("properties", PROPERTIES, shell_complete=complete_properties)
@derive_option("deadlock", DEADLOCK)
@derive_option("port", _PORT, default=0)
@derive_option("no_browser", _NO_BROWSER, default=False)
@click.pass_context
def step(ctx: click.Context, /, file: Path | None, port: int, no_browser: bool, **options: Any) -> None:
    """Choose the steps of MODEL yourself, in a page of your browser.

    The page shows the state, the enabled steps, the guards that fail, the properties and a sequence diagram.
    If you edit the model's file, it is loaded again, and the run is kept as far as it is still possible.

    FILE is a counterexample of `dscheck explore --json FILE`, or a run that the page has saved. Its
    parameters are the defaults, and MODEL may then be left out. Ctrl-C ends the command.
    """
    if file is None and options["violation"]:
        raise click.UsageError("--violation needs a FILE of `dscheck explore --keep-going --json FILE`")
    cls = get_model(ctx)
    saved = None if file is None else read_violation(_refuse_folder(file), options["violation"])
    reference, mutant = options["model"], options["mutant"]
    # Only these are fixed. A default may change when the file is edited.
    given = {
        name: value
        for name, value in pop_model_params(options).items()
        if ctx.get_parameter_source(f"{PREFIX}{name}") is not ParameterSource.DEFAULT
    }
    params = given if saved is None else saved["model"]["params"] | given

    def load_again() -> Model:
        try:
            edited = load(reference)
            return _set_up(mutant_of(edited, mutant) if mutant else edited, params)
        except click.UsageError as error:  # the mutant is gone
            raise DscheckError(error.message) from None

    with located_errors(cls):
        properties = resolve_properties(cls, options["properties"])
        stepper = Stepper(_set_up(cls, params), properties=properties, deadlock=options["deadlock"])
        session = Session(stepper, Sources(stepper.model, load_again), located_errors)
        if file is not None and saved is not None:
            read_saved_trace(saved, file)  # so that an error names the file
            session.announce(f"Opened {file.name}", stepper.load(saved))
    server = Server(session, port)
    with suppress(KeyboardInterrupt):
        show([Line("plain", f"{cls.__name__} is at {server.url}"), Line("note", "Ctrl-C ends it")])
        if not no_browser:  # the call may last as long as the browser runs
            Thread(target=webbrowser.open, args=(server.url,), daemon=True).start()
        server.serve()


def _refuse_folder(file: Path) -> Path:
    if file.is_dir():
        raise click.UsageError(
            f"{file} is a folder: name a JSON file of `dscheck explore`, or for a simulated or recorded run "
            "use `dscheck replay`"
        )
    return file


def _set_up(cls: type[Model], params: Mapping[str, Any]) -> Model:
    """A mutant's defaults are the values that expose its bug. An edit may have removed a parameter."""
    defaults = cls.caught.params if cls.caught else {}
    return cls(**{name: value for name, value in {**defaults, **params}.items() if name in cls.parameters()})
