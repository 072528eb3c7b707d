"""The `prove` command: prove a model's invariants by induction."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import click
from click.core import ParameterSource

from dscheck.checker.proof.proof import ProofRequest
from dscheck.checker.proof.prove import prove as prove_model
from dscheck.cli.loading import resolve_properties
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import derive_option
from dscheck.cli.options.models import (
    PREFIX,
    ModelCommand,
    get_model,
    instantiate_model,
    model_arguments,
    model_request_options,
    pop_model_params,
)
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import HTML, JSON, Output, Outputs
from dscheck.cli.output.progress import progress_line, progress_option
from dscheck.common import shared_options
from dscheck.common.formatting import format_duration
from dscheck.common.options import Option

_outputs = Outputs(
    Output(shared_options.JSON, JSON),
    Output(shared_options.HTML, HTML),
    Output(
        Option("Output", "file", "Write the proof as SMT-LIB, for another solver.", flags=("--certificate",)),
        "to_certificate",
        lack="only a proof by inference has a certificate",
    ),
)


@click.command(cls=ModelCommand, no_args_is_help=True, main_options=("--property", "--time"))
@model_arguments("Checks")
@model_request_options(ProofRequest)
@_outputs
@derive_option("verbose", shared_options.VERBOSE.adapt("They include the size of the proof."), default=False)
@progress_option
@click.pass_context
def prove(ctx: click.Context, /, progress: bool | None, verbose: bool, **options: Any) -> None:
    """Prove the invariants of MODEL by induction, for any number of nodes if possible.

    It infers the lemmas that the @always properties need, and prints them. If that fails, it tries the given
    parameters, and then a search. The first line says which of these it has reached. The other properties
    are searched. A violation at another size counts too, unless you have given that parameter.
    """
    model, params = get_model(ctx), pop_model_params(options)
    options["properties"] = resolve_properties(model, options["properties"])
    output_files = _outputs.pop_files(options)
    fixed = [
        name for name in params if ctx.get_parameter_source(PREFIX + name) is ParameterSource.COMMANDLINE
    ]
    with located_errors(model), progress_line(progress, _format_proof_progress) as on_progress:
        instance, setup_seconds = instantiate_model(ctx, model, params, options)
        proof = prove_model(instance, fixed=fixed, progress=on_progress, **options)
    proof = replace(proof, seconds=setup_seconds + proof.seconds)
    show(proof.lines(verbose=verbose), err=_outputs.uses_stdout(output_files))
    _outputs.write(proof, output_files)
    ctx.exit(proof.exit_code)


def _format_proof_progress(counters: Mapping[str, float]) -> str:
    parts = [
        f"{counters['footprints']:,.0f} footprints",
        f"{counters['checked']:,.0f} of {counters['rules']:,.0f} rules",
        f"{counters['questions']:,.0f} Z3 queries",
        f"{counters['python_calls']:,.0f} Python calls",
        format_duration(counters["seconds"]),
    ]
    return "  ".join(parts)
