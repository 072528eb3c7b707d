"""File signatures: recognise dscheck's own earlier output by its first bytes.

Without `--force`, an output replaces only a file of its own kind. So `explore --json FILE` replaces a file
that begins with `{"schema": "dscheck.result/2"`, but not a history, and not the JSON of `verify`. Some kinds
are shared: all JUnit reports are of one kind, and so are the pages of a trace, whichever command wrote them.

Each signature is a regular expression. HTML pages have no schema, and are distinguished by a CSS rule that
only their own style sheet has.

If a writer changes so that its signature no longer matches, the older files are replaced only with `--force`.
"""

import re
from pathlib import Path
from typing import Final

from dscheck.common.stored import (
    CONFORMANCE,
    CRASH,
    MATRIX,
    MUTATION,
    PROOF,
    RESULT,
    SIMULATION,
    STATISTICS,
    SWEEP,
    VALIDATION,
    VERIFICATION,
    Format,
)

_HEAD_BYTES: Final = 1 << 20
_STYLE: Final = rb"<style>[^<{]*:root \{ color-scheme: light dark; --paper:"
"""The start of dscheck's style sheet, in a page or an SVG file."""

_PAGE: Final = rb'<!doctype html>\s*<html lang="en"><head>(<meta [^<]*|<title>[^<]*</title>\s*)++' + _STYLE
_DOT_NODES: Final = rb' \{\s+node \[shape=box, style="rounded,filled", fillcolor=white, '
"""What follows the name of the graph in a Graphviz file."""


def _json(format: Format) -> bytes:
    """Return the signature of a JSON format, up to its current version.

    A file with a later version comes from a newer release, and is not replaced.
    """
    versions = "|".join(map(str, range(1, format.version + 1)))
    return rf'\{{\s*"schema": ?"dscheck\.{format.name}/({versions})"'.encode()


def _page(rule: bytes) -> bytes:
    """Return the signature of the pages whose style sheet has a line that starts with `rule`."""
    return _PAGE + rb"(?:(?!</style>).)*?\n" + re.escape(rule)


_TRACES: Final = {
    "html": _page(b"body { max-width: 1560px; }"),
    "svg": rb'<svg [^<]*?class="sequence"[^<]*' + _STYLE,
    "itf": rb'\{"#meta": \{"format": "ITF", "source": "dscheck",',
    "mermaid": rb"sequenceDiagram\s+participant n0 as ",
    "dot": b"digraph trace" + _DOT_NODES,
}
"""The signatures of a counterexample, by output option."""
_SIMULATION_TITLE: Final = rb".{0,80}<title>(run \d+ |no violation in |the simulation )"
"""The pages of `simulate` and `verify` have the same style sheet, so the title distinguishes them."""
_CERTAINLY_SIMULATED: Final = (
    rb".{0,80}<title>(run \d+ [^<]*; [\d,]+ step|no violation in \d|the simulation is )"
)
"""A stricter test, since the title of `verify` begins with the history's name, which may be "run 1 a.edn"."""
_SIMULATION_PAGE: Final = b"(?=%b)" % _SIMULATION_TITLE + _page(b":root { --wr:")
_VERIFICATION_PAGE: Final = b"(?!%b)" % _CERTAINLY_SIMULATED + _page(b":root { --wr:")
_JUNIT: Final = rb'<\?xml [^<]*<testsuite name="dscheck '

_REPORTS: Final = {
    "explore": {
        **_TRACES,
        "json": _json(RESULT),
        "junit": _JUNIT,
        "sarif": rb'\{\s*"\$schema":[^{]*\{\s*"tool": ?\{\s*"driver": ?\{\s*"name": ?"dscheck"',
    },
    "follow": {"json": _json(VALIDATION), "html": _TRACES["html"], "itf": _TRACES["itf"], "junit": _JUNIT},
    "graph": {
        "svg": rb'<svg (?![^<]*class="sequence")[^<]*' + _STYLE,
        "dot": b"digraph states" + _DOT_NODES,
        "graphml": rb'<graphml [^<]*(<key [^<]*)*?<key id="d\d+" for="node" attr.name="broken" ',
    },
    "crash": {"json": _json(CRASH), "html": _page(b"/* The page of a crash test "), "junit": _JUNIT},
    "matrix": {
        "json": rb"\[\s*" + _json(MATRIX) + rb"|\[\]\n\Z",
        "html": _page(b"tbody th { white-space: nowrap; } td.kept {"),
    },
    # If the unchanged model does not hold, the page is that of its search.
    "mutate": {"json": _json(MUTATION), "html": _page(b".survived {") + b"|" + _TRACES["html"]},
    "prove": {"json": _json(PROOF), "html": _TRACES["html"], "certificate": rb"; A proof by dscheck\. "},
    "record": {"json": _json(SIMULATION) + b"|" + _json(VERIFICATION), "junit": _JUNIT},
    "replay": {**_TRACES, "html": _TRACES["html"] + b"|" + _SIMULATION_PAGE},
    "simulate": {"json": _json(SIMULATION), "html": _SIMULATION_PAGE, "junit": _JUNIT},
    "stats": {
        "json": _json(STATISTICS),
        "html": _page(b":root { --grid:"),
    },
    "sweep": {"json": _json(SWEEP)},
    "conform": {"json": _json(CONFORMANCE), "html": _TRACES["html"], "itf": _TRACES["itf"]},
    "verify": {"json": _json(VERIFICATION), "html": _VERIFICATION_PAGE, "junit": _JUNIT},
}
"""The signatures of reports, by command and output option.

No history begins like any of them, so a report never replaces a history.
"""

_HISTORIES: Final = {
    "jsonl": rb'\{"dscheck": \d+, "exact": true, "order": "line"[},]',
    "csv": (
        rb"process,function(,key)?(,argument)?(,result)?(,outcome)?(,invoked(_ns)?,returned(_ns)?)?"
        rb"(,micro)?(,begin_stamp)?(,commit_stamp)?\n"
    ),
    "jepsen-edn": rb"\{:type :\w+, :f [^\n]*, :index 0\}\n",
    "jepsen-json": rb'\[(\{"type":"\w+","f":[^\n]*,"index":0\}[],]|\])\n',
    "dbcop": rb".{48}written by dscheck",
    "plume": rb"[rw]\(-?\d+,-?\d+,\d+,-?\d+\)\n",
    "awdit": rb"([rw] \d+ \d+|-----|=====)\n",
    "limo": rb"# @object atomic-\w+\n",
    "polylin": rb"# \w+\n",
    "timekiller": rb'\[\n(\{"tid": 0, "sid": |\n\])',
}
"""The signatures of the histories that `convert` writes, by format.

Most of these formats have no place for the writer's name, so a user's original history can match too.
"""


def get_signature(kind: str, command: str) -> bytes | None:
    """Return the pattern for a command's output of this kind, or None if there is no such output.

    For a command in `_REPORTS`, `kind` is an output option such as "json". For any other command, such as
    `convert`, it is a history format.
    """
    return _REPORTS.get(command, _HISTORIES).get(kind)


def may_be_own_output(file: Path, kind: str, command: str) -> bool:
    """Return whether the file is blank or begins like the command's output of this kind."""
    with file.open("rb") as stream:
        head = stream.read(_HEAD_BYTES)
    if len(head) < _HEAD_BYTES and not head.strip():
        return True
    pattern = get_signature(kind, command)
    return pattern is not None and re.match(pattern, head, re.DOTALL) is not None


def find_writer(file: Path, kind: str) -> str | None:
    """Return the first command whose output option `kind` may have written the file."""
    return next((command for command in _REPORTS if may_be_own_output(file, kind, command)), None)
