"""Runs each case with all outputs of its command, and looks for each notice in each of them.

The other tests fail if a command, a format or a class of results is added without a place here.
"""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from dscheck import Verdict
from dscheck.cli import main
from dscheck.cli.output.formats import Outputs
from dscheck.common.account import Account
from dscheck.common.notices import Notice
from dscheck.common.outcome import CheckFailed, Outcome
from dscheck.recording.matrix.cells import list_notices, sum_accounts
from dscheck.recording.matrix.schedules import Schedule
from dscheck.recording.matrix.table import Table
from dscheck.sweep.table import SweepTable
from product.notices.cases import CASES, FILES, MARKUP, Case
from product.notices.readers import read_json, read_junit, read_page, read_sarif
from support.command import dscheck

READERS = {"json": read_json, "junit": read_junit, "sarif": read_sarif, "html": read_page}
"""By output option."""
REPORTS = ("text", "html", "page.html", "to_html", "_repr_html_", "__str__", "failed check")
"""These have their own tables of undecided parts, and may separate a doubt from its remedy."""
TRACE_FORMATS = {"svg", "mermaid", "itf", "dot"}
"""These have one trace, and no verdict."""
OTHER_OUTPUT_OPTIONS = {
    *("force", "verbose", "into", "progress", "all-steps", "hide", "profile", "coverage"),
    "certificate",
}
WITHOUT_VERDICT = {"convert", "graph", "guide", "models", "new", "skill", "stats", "step"}
METHOD_READERS = {"to_html": read_page, "_repr_html_": read_page, "__str__": str, "to_junit": read_junit}
OTHER_METHODS = {"to_json", "to_itf", "to_networkx", "to_certificate"}
"""`--json` calls the first. The others have a trace, a graph or a solver's input, and no verdict."""
RESULT_CLASSES = {
    "dscheck.checker.mutation.report.MutationReport",
    "dscheck.checker.proof.proof.Proof",
    "dscheck.checker.search.result.Result",
    "dscheck.checker.traces.replay.Replay",
    "dscheck.consistency.verification.Verification",
    "dscheck.simulation.crash.result.CrashTest",
    "dscheck.simulation.replay.Replay",
    "dscheck.simulation.search.result.Simulation",
    "dscheck.testing.model_based.result.Conformance",
    "dscheck.trace_validation.result.Validation",
}


@pytest.fixture
def results(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[Any]:
    """Write the inputs, and collect the result of each command."""
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)
    collected, write = [], Outputs.write

    def collect(outputs: Outputs, result: Any, files: Any) -> None:
        collected.append(result)
        write(outputs, result, files)

    monkeypatch.setattr(Outputs, "write", collect)
    return collected


@pytest.mark.parametrize("case", [pytest.param(case, marks=case.marks, id=case.line) for case in CASES])
def test_every_notice_is_in_every_output(
    case: Case, results: list[Any], request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Schedule, "explain_vacuity", lambda *_: MARKUP)  # `matrix` needs a meddling server
    if {"simulate", "crash"} & {*case.line.split(), *case.before.split()}:
        request.getfixturevalue("needs_supervisor")
    if case.before:
        dscheck(*split(case.before))
    notices, output = run_with_all_outputs(case, [], case.exit_code, results)
    for kind, text in case.expected.items():
        assert any(notice.kind == kind and text in str(notice) for notice in notices), notices

    if names := {notice.name for notice in notices if notice.kind == "doubt"}:
        assert all(f"--accept {name}" in squeeze(output) for name in names), output
        shutil.rmtree("run", ignore_errors=True)  # a recording needs a new folder
        options = [f"--accept={name}" for name in names]
        notices, _ = run_with_all_outputs(case, options, case.accepted_code, results)
        assert case.accepted_code or names == {notice.name for notice in notices if notice.kind == "accepted"}


def run_with_all_outputs(
    case: Case, options: list[str], exit_code: int, results: list[Any]
) -> tuple[list[Notice], str]:
    """Assert that each output has each notice. Return those, and the report."""
    formats = sorted(list_output_options(case.command) & READERS.keys())
    command, *arguments = split(case.line)
    end = arguments.index("--") if "--" in arguments else len(arguments)
    arguments[end:end] = [*options, *(f"--{name}=out.{name}" for name in formats)]
    completed = dscheck(command, *arguments)
    assert completed.exit_code == exit_code, completed.output

    result = results[-1]
    assert type(result) in (Table, SweepTable) or format_class(type(result)) in RESULT_CLASSES
    notices = list_notices(result.rows) if isinstance(result, Table) else result.list_notices()
    for text in list_from_fields(result):
        assert any(text in str(notice) for notice in notices), text

    outputs = {"text": completed.stdout}
    outputs |= {name: READERS[name](Path(f"out.{name}").read_text()) for name in formats}
    outputs |= read_saved_run(command)
    if isinstance(result, Outcome):
        outputs |= read_in_python(result)
    for name, output in outputs.items():
        for notice in notices:
            for text in list_required(notice, is_report=name in REPORTS):
                assert squeeze(text) in squeeze(output), f"{name} lacks {notice}:\n{output}"
    return notices, completed.stdout


def split(line: str) -> list[str]:
    return [sys.executable if word == "PYTHON" else word for word in line.split()]


def squeeze(text: str) -> str:
    """A page shows a text in backquotes as code."""
    return " ".join(text.replace("`", "").split())


def list_output_options(command: str) -> set[str]:
    """Return the options that write a file, or that `--help` lists as output."""
    options = main.get_command(None, "explore" if command == "resume" else command).params
    return {
        option.opts[0].removeprefix("--")
        for option in options
        if option.name.startswith("output_") or getattr(option, "section", "") == "Output"
    }


def list_from_fields(result: Any) -> Iterator[str]:
    """Yield the doubts in the result's account, which its list must not lose."""
    if isinstance(result, SweepTable):
        accounts = [Account.from_json(search["account"]) for search in result.results]
    elif isinstance(result, Table):
        accounts = [sum_accounts(result.rows)]
    else:  # what was left untested does not affect a violation
        accounts = [] if result.verdict is Verdict.VIOLATED else [result.account]
    return (doubt.reason for account in accounts for doubt in account.doubts)


def list_required(notice: Notice, *, is_report: bool) -> list[str]:
    if not is_report:
        return [str(notice)]
    if notice.part:
        return [notice.part]
    return [notice.text, notice.remedy]


def read_saved_run(command: str) -> dict[str, str]:
    """`record` and `simulate` also save their result in the folder of the run."""
    if command not in ("record", "simulate"):
        return {}
    readers = {"page.html": read_page, "verdict.json": read_json}
    files = (file for file in Path().glob("*/*") if file.name in readers)
    return {file.name: readers[file.name](file.read_text()) for file in files}


def read_in_python(result: Outcome) -> dict[str, str]:
    """Return what a script, a notebook and pytest show."""
    names = (name for name in METHOD_READERS if hasattr(result, name))
    outputs = {name: METHOD_READERS[name](getattr(result, name)()) for name in names}
    try:
        result.check()
    except CheckFailed as failure:
        outputs["failed check"] = str(failure)
    return outputs


@pytest.mark.slow
@pytest.mark.parametrize("command", sorted(set(main.list_commands(None)) - WITHOUT_VERDICT))
def test_the_cases_cover_the_command_and_its_formats(command: str) -> None:
    assert list_output_options(command) <= {*READERS, *TRACE_FORMATS, *OTHER_OUTPUT_OPTIONS}
    kinds = {kind for case in CASES if case.command == command for kind in case.expected}
    # A replay never holds, so nothing is a doubt.
    assert kinds >= ({"undecided"} if command == "replay" else {"doubt", "undecided"})


@pytest.mark.slow
def test_the_cases_cover_each_class_of_results_and_its_formats() -> None:
    for command in main.list_commands(None):
        main.get_command(None, command)
    for name in RESULT_CLASSES:  # some are imported only when they are needed
        import_module(name.rpartition(".")[0])
    classes = {cls for cls in list_subclasses(Outcome) if not cls.__abstractmethods__}
    assert set(map(format_class, classes)) == RESULT_CLASSES
    methods = {name for cls in classes for name in dir(cls) if name.startswith(("to_", "_repr_"))}
    assert methods <= {*METHOD_READERS, *OTHER_METHODS}


def format_class(cls: type) -> str:
    return f"{cls.__module__}.{cls.__name__}"


def list_subclasses(cls: type) -> Iterator[type]:
    for subclass in cls.__subclasses__():
        if subclass.__module__.startswith("dscheck."):
            yield subclass
            yield from list_subclasses(subclass)
