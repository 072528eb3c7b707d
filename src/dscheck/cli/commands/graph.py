"""The `graph` command: draw all states and transitions of a small model."""

from dataclasses import replace
from typing import Any, Final

import click

from dscheck.checker.search.explore import explore as search
from dscheck.checker.search.graph import format_caveat
from dscheck.checker.search.pictures.dot import render_dot
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import derive_option
from dscheck.cli.options.models import (
    ModelCommand,
    get_model,
    model_arguments,
    pop_model_params,
)
from dscheck.cli.output.console import show
from dscheck.cli.output.files import STDOUT, write_text
from dscheck.cli.output.formats import Output, Outputs
from dscheck.common import shared_options
from dscheck.common.errors import DscheckError
from dscheck.common.options import Option
from dscheck.common.shared_options import DEPTH, STATES
from dscheck.common.text import Line

_outputs: Final = Outputs(
    Output(shared_options.SVG, "dscheck.checker.search.pictures.svg:svg"),
    Output(shared_options.DOT, "dscheck.checker.search.pictures.dot:render_dot"),
    Output(
        Option("Output", "file", "Write GraphML.", flags=("--graphml",)),
        "dscheck.checker.search.pictures.graphml:render_graphml",
    ),
)


@click.command(cls=ModelCommand, no_args_is_help=True, main_options=("--svg", "--depth"))
@model_arguments("Model")
@derive_option("depth", DEPTH)
@derive_option("limit", STATES.adapt("A larger graph is refused."), default=500)
@_outputs
@click.pass_context
def graph(ctx: click.Context, /, depth: int | None, limit: int, **options: Any) -> None:
    """Render the state graph of a small MODEL: all reachable states and the transitions between them.

    States that violate an @always invariant are marked. Without an output file, the graph is printed in
    Graphviz format. If the model raises an exception, that is reported instead.
    """
    output_files = _outputs.pop_files(options)
    model, params = get_model(ctx), pop_model_params(options)
    with located_errors(model):
        # No property is checked, since a violation would end the search early. The search may find one state
        # more than the limit, which shows that the graph is too large.
        result = search(
            model(**params),
            depth=depth,
            states=limit + 1,
            properties=(),
            deadlock=False,
            auto_walks=False,
            raise_on_interrupt=True,
        )
        if not result.is_finished and result.stop != "states":
            show(replace(result, invocation=None).lines(), err=True)
            show([Line("note", "no graph was written, since the search did not finish")], err=True)
            ctx.exit(result.exit_code)
        if result.stop == "states" or result.states > limit:
            raise DscheckError(
                f"{result.model} has more than {limit:,} states, too many to render: "
                "choose smaller parameters, --depth N, or a larger --limit"
            )
        state_graph = result.to_networkx(limit)
    if not output_files:
        write_text(STDOUT, render_dot(state_graph))
    _outputs.write(state_graph, output_files)
    transitions = state_graph.number_of_edges()
    size = f"{len(state_graph):,} states and {transitions:,} transitions"
    if caveat := format_caveat(state_graph):
        summary = f"{caveat} It shows {size} of {result.model}."
    else:
        summary = f"{result.model} has {size}"
    notes = [Line("warning", f"note: {doubt}") for doubt in result.lint_account.untested]
    show([Line("plain", summary), *notes], err=True)
