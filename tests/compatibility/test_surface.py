"""Nothing that a release offered goes missing by accident. `snapshot.py` writes the lists in `releases/`."""

from __future__ import annotations

import re
from contextlib import suppress
from functools import cache
from pathlib import Path

import click
import pytest
from dscheck.checker.consistency.judgement import Judgement

import dscheck
from compatibility import other_surface
from compatibility.python_surface import incompatibility, problem
from compatibility.snapshot import ungrouped
from dscheck._compat.translation import translate_name
from dscheck.checker import aliases
from dscheck.cli.commands.explore import explore
from dscheck.cli.loading import load, mutant_of
from dscheck.models.consensus.raft import Raft

RELEASES = sorted(Path(__file__).with_name("releases").iterdir())
each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.name)

EXEMPT = {
    "2658974": (
        # These work, but no signature shows it: see test_former_names.py.
        "dscheck:Model.in_flight(",
        "dscheck.checker.specifications.queue:PriorityQueue(",
        # Only dscheck constructs these, and 998f328 released them with other arguments.
        "dscheck:Counter(",
        "dscheck:Result(",
        # Internals of the table reader that 998f328 released with another meaning.
        "dscheck.histories.formats.columns.cells:nanoseconds(",
        "dscheck.histories.formats.columns.mapping:Roles(",
        "dscheck.histories.formats.columns.mapping:Roles.told(",
    )
}
REMOVED_MEMBERS = (
    *("warning", "warnings", "import_warnings", "mistakes", "with_warnings_accounted", "revision_note"),
    *("beyond_depth", "failed_advisory", "untested_durable", "request->omission", "request->selected"),
    "MutationReport.strict",
)
CHANGED_SIGNATURES = ("MutationReport", "Proof", "Result", "Validation", "of_vacuity", "simplification")
REMOVED = re.compile(rf"[:.>](({'|'.join(REMOVED_MEMBERS)})($|\(|->)|({'|'.join(CHANGED_SIGNATURES)})\()")
REMOVED_FIELDS = re.compile(r": warnings$|\bbeyond_depth\b|\.request(: |\.)omission\b")
"""These went on purpose, and CHANGELOG.md has the steps for upgrading."""
WITHOUT_SAMPLE = "simulation.failure.verification.notices:"
"""The violation of the sample has no notices, so their fields do not appear there."""
BEFORE_RENAMES = ("2658974", "998f328", "f25ede26")
"""The catalogue of every later release has its names unchanged, since they appear in output."""


def listed(release: Path, name: str) -> list[str]:
    lines = (release / f"{name}.txt").read_text("utf-8").splitlines()
    assert lines
    return lines


def broken(release: Path) -> dict[str, str]:
    entries = (one for one in listed(release, "python") if not one.startswith(EXEMPT.get(release.name, ())))
    return {entry: why for entry in entries if not REMOVED.search(entry) and (why := problem(entry))}


def resolve_former_name(entry: str) -> str:
    """Return an entry of the catalogue's list with the name that the command line resolves it to."""
    match entry.split():
        case [reference, "mutants:", name]:
            with suppress(click.BadParameter):
                return f"{reference} mutants: {mutant_of(load(reference), name).__name__}"
        case [reference, "actions:" | "properties:" as kind, name]:
            return f"{reference} {kind} {translate_name(load(reference), name)}"
    return entry


def missing(release: Path, name: str) -> set[str]:
    entries = ungrouped(listed(release, name))
    if name == "catalogue" and release.name in BEFORE_RENAMES:
        entries = set(map(resolve_former_name, entries))
    return entries - set(getattr(other_surface, name)())


@pytest.mark.sampled(8)
@each_release
def test_python_names_keep_working(release):
    assert broken(release) == {}


@pytest.mark.sampled(14)
@each_release
@pytest.mark.parametrize("name", ["commands", "catalogue", "names"])
def test_no_name_is_missing(release, name):
    assert missing(release, name) == set()


@cache
def written_today(kind: str) -> set[str]:
    return set(other_surface.json_fields(kind))


@pytest.mark.slow
@pytest.mark.parametrize(
    "kind",
    [
        "result",
        "verification",
        "statistics",
        "validation",
        "conformance",
        *(
            pytest.param(kind, marks=pytest.mark.slow)
            for kind in ("proof", "sweep", "matrix", "run", "mutation", "simulation", "crash")
        ),
    ],
)
def test_no_json_field_is_missing(kind, request):
    if kind in ("simulation", "crash"):
        request.getfixturevalue("needs_supervisor")
    lines = (line for release in RELEASES for line in listed(release, "json"))
    expected = ungrouped(line for line in lines if line.startswith((f"{kind}.", f"{kind}:")))
    assert expected
    lost = (one for one in expected - written_today(kind) if not one.startswith(WITHOUT_SAMPLE))
    assert [one for one in lost if not REMOVED_FIELDS.search(one)] == []


@pytest.mark.slow
def test_removed_python_names_are_detected(monkeypatch):
    monkeypatch.delattr("dscheck.checker.traces.replay.retrace")
    monkeypatch.delattr(dscheck.Result, "to_networkx")
    monkeypatch.delattr(Judgement, "to_json")
    found = {entry.partition("(")[0] for entry in broken(RELEASES[0].with_name("998f328"))}
    assert found == {
        "dscheck:retrace",
        "dscheck:Result.to_networkx",
        "dscheck:Verification.judgement->to_json",
    }


@pytest.mark.slow
def test_removed_flags_and_mutants_are_detected(monkeypatch):
    release, gone = RELEASES[0].with_name("998f328"), Raft.mutants[0].__name__
    monkeypatch.setattr(explore, "params", [one for one in explore.params if one.name != "seed"])
    monkeypatch.setattr(Raft, "mutants", Raft.mutants[1:])
    assert missing(release, "commands") == {"explore: --seed="}
    assert missing(release, "catalogue") == {f"raft:Raft mutants: {gone}"}


@pytest.mark.parametrize(
    ("function", "expected"),
    [
        (lambda a, b=0, *, c=0, **rest: 0, None),
        (lambda a, b=0, d=0, c=0, **rest: 0, None),
        (aliases.keywords({"a": "x"})(lambda x, b=0, *, c=0, **rest: 0), None),
        (lambda x, b=0, *, c=0, **rest: 0, "there is no keyword a"),
        (lambda a, /, b=0, *, c=0, **rest: 0, "there is no keyword a"),
        (lambda a, d=0, b=0, *, c=0, **rest: 0, "b is no longer argument 2"),
        (lambda a, *, b=0, c=0, **rest: 0, "b is no longer argument 2"),
        (lambda a, b=0, *, c, **rest: 0, "c has lost its default"),
        (lambda a, b=0, *, c=0: 0, "rest is no longer accepted"),
        (lambda a, b=0, *, c=0, d, **rest: 0, "d is a new required argument"),
        (3, "it is no longer callable"),
    ],
)
def test_incompatible_signatures_are_detected(function, expected):
    assert incompatibility("(a, b=..., *, c=..., **rest)", function) == expected
