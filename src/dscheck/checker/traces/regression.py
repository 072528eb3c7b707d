"""Generation of a regression test from a counterexample. The test fails while the model still has the bug.

The test takes the steps of the counterexample by their labels:

    def test_likes_every_like_counts() -> None:
        outcome = retrace(
            Likes(),
            "read(c1)",
            ...
            breaks="every_like_counts",
        )
        assert outcome.finding is None, str(outcome)
"""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import to_snake_case
from dscheck.common.text import escape_unprintable

if TYPE_CHECKING:
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace


def generate_test(origin: Mapping[str, Any], sentence: str, finding: Finding, trace: Trace) -> str:
    """Return the source of a pytest module.

    `origin` has the model's `name`, `module`, `file` and `params`.
    """
    return "\n".join(_generate_lines(origin, sentence, finding, trace)) + "\n"


def _generate_lines(
    origin: Mapping[str, Any], sentence: str, finding: Finding, trace: Trace
) -> Iterator[str]:
    name = origin["name"]
    params = ", ".join(f"{key}={value!r}" for key, value in origin["params"].items())
    yield f"# {escape_unprintable(sentence)}"
    yield ""
    yield "from dscheck import retrace"
    # A file outside a package may have been loaded under another name, so import it by its own.
    in_package = "." in origin["module"] or not origin["file"]
    module = origin["module"] if in_package else Path(origin["file"]).stem
    _check_names(module, name, *origin["params"])
    yield f"from {module} import {name.partition('.')[0]}"
    yield ""
    yield ""
    yield f"def test_{_to_identifier(name)}_{_to_identifier(finding.name)}() -> None:"
    yield "    outcome = retrace("
    yield f"        {name}({params}),"
    for step in trace.steps:
        picks = "".join(f", {pick}" for pick in step.picks)
        yield f"        ({_quote(step.label)}{picks})," if picks else f"        {_quote(step.label)},"
    yield f"        breaks={_quote(finding.name)},"
    if trace.loop is not None:
        yield f"        loop={trace.loop},"
    if trace.free:
        yield f"        start={ {variable: trace.start[variable] for variable in trace.free}!r},"
    yield "    )"
    yield "    assert outcome.finding is None, str(outcome)"


def _check_names(*names: str) -> None:
    """Reject anything but dotted identifiers, so that an untrusted result file cannot inject code."""
    for name in names:
        if not all(part.isidentifier() for part in name.split(".")):
            raise DscheckError(f"a test cannot import {name!r}: it is not a Python identifier")


def _to_identifier(name: str) -> str:
    return re.sub(r"\W+", "_", to_snake_case(name)).strip("_")


def _quote(text: str) -> str:
    return repr(text) if '"' in text or "\\" in text or not text.isprintable() else f'"{text}"'
