"""Runs each twin with no option, with the unedited draft of a mapping, and with the shape's mapping."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Final

from benchmarks.detection.command_line import CommandLine, Reply
from benchmarks.detection.outcomes import (
    Outcome,
    Report,
    Request,
    Trial,
    format_counts,
    format_share,
    format_table,
)
from benchmarks.detection.verify.rows import IRRELEVANT
from benchmarks.detection.verify.shape import Shape
from benchmarks.detection.verify.shapes import SHAPES
from benchmarks.detection.verify.simulation import generate_twins
from benchmarks.detection.verify.workloads import WORKLOADS

NAMES: Final = tuple(SHAPES)
SIZES: Final = {8: 25, 20: 40, 50: 25, 120: 8, 400: 2}
"""Numbers of calls, each with its share of the twins in percent."""
TIME_LIMIT: Final = ("--time", "20s")
"""A history whose times were not read can take hours. Reaching the limit counts as no verdict."""

NO_OPTION: Final = "no option"
DRAFT: Final = "unedited draft"
MAPPING: Final = "mapping"


@dataclass(frozen=True)
class Case:
    """One twin in one file."""

    shape: Shape
    path: Path
    buggy: bool
    is_mapped: bool
    model: str | None
    """The `--model` of the run with the shape's mapping, which serves several data types."""


Trials = dict[str, Trial]
"""The runs of one case, by the way in which it was run."""


def write_cases(shape: Shape, folder: Path, seed: int, *, quick: bool) -> Iterator[Case]:
    """Write twins for each workload, with and without irrelevant fields; if `quick`, one small pair."""
    variants = [(workload, variant) for workload in shape.workloads for variant in ("plain", "extras")]
    if quick:
        variants = [Random(f"{seed} {shape.name}").choice(variants)]
    for workload, variant in variants:
        label = f"{seed} {shape.name} {workload} {variant}"
        random, store = Random(label), WORKLOADS[workload]
        bug, size = random.choice(store.bugs), random.choices(list(SIZES), list(SIZES.values()))[0]
        twins = generate_twins(store, bug, min(size, 20) if quick else size, random)
        extras = random.sample(list(IRRELEVANT), random.randint(2, 5)) if variant == "extras" else []
        for buggy, calls in ((False, twins.correct), (True, twins.buggy)):
            path = folder / f"{shape.name}-{workload}-{variant}-{bug if buggy else 'correct'}{shape.suffix}"
            path.write_bytes(shape.export(calls, extras, label))
            yield Case(shape, path, buggy, store.is_mapped, store.model)


def run_case(case: Case, dscheck: CommandLine, *, mappings: bool, options: Sequence[str] = ()) -> Trials:
    def verify(*more: str | Path) -> Reply:
        return dscheck.run("verify", case.path, *more, *options)

    replies = {NO_OPTION: verify()}
    if mappings:
        draft = case.path.with_suffix(".draft.py")
        draft.unlink(missing_ok=True)
        drafting = dscheck.run("verify", case.path, "--draft-mapping", draft)
        replies[DRAFT] = verify("--mapping", draft) if drafting.code == 0 else drafting
        model = ("--model", case.model) if case.model else ()
        replies[MAPPING] = verify("--mapping", case.shape.mapping, *model)
    return {way: Trial(case.buggy, reply) for way, reply in replies.items()}


def _run_cases(cases: Sequence[Case], dscheck: CommandLine) -> Iterator[Trials]:
    mappings = "--draft-mapping" in dscheck.run("verify", "--help").output
    return (run_case(case, dscheck, mappings=mappings, options=TIME_LIMIT) for case in cases)


def is_right_unaided(trials: Trials) -> bool:
    """Return whether the verdict is right with no option or, if there is none, with the draft."""
    if trials[NO_OPTION].outcome is Outcome.NO_VERDICT and DRAFT in trials:
        return trials[DRAFT].outcome.is_right
    return trials[NO_OPTION].outcome.is_right


def _format_counts(cases: Sequence[Case], versions: dict[str, list[Trials]]) -> str:
    groups: dict[str, list[Trial]] = {}
    for is_mapped, remark in ((True, ""), (False, "versions and expiry: ")):
        for version, results in versions.items():
            for case, trials in zip(cases, results, strict=True):
                if case.is_mapped == is_mapped:
                    for way, trial in trials.items():
                        groups.setdefault(f"{remark}{version}{way}", []).append(trial)
    return format_counts(groups)


def _format_shares(cases: Sequence[Case], versions: dict[str, list[Trials]]) -> str:
    rows = []
    for version, results in versions.items():
        criteria: dict[str, Callable[[Trials], bool]] = {NO_OPTION: lambda t: t[NO_OPTION].outcome.is_right}
        if MAPPING in results[0]:
            criteria[f"{NO_OPTION}, or else the {DRAFT}"] = is_right_unaided
            criteria[MAPPING] = lambda t: t[MAPPING].outcome.is_right
        for label, is_right in criteria.items():
            by_shape: dict[str, list[bool]] = {}
            for case, trials in zip(cases, results, strict=True):
                if case.is_mapped:
                    by_shape.setdefault(case.shape.name, []).append(is_right(trials))
            shapes = [all(flags) for flags in by_shape.values()]
            twins = [flag for flags in by_shape.values() for flag in flags]
            rows.append([version + label, format_share(shapes), format_share(twins)])
    return format_table(["right verdict", "shapes", "twins"], rows)


def _find_regressions(cases: Sequence[Case], before: list[Trials], now: list[Trials]) -> list[Trial]:
    return [
        new[NO_OPTION]
        for case, old, new in zip(cases, before, now, strict=True)
        if case.is_mapped and old[NO_OPTION].outcome is Outcome.HOLDS and new[NO_OPTION].reply.code != 0
    ]


def measure(request: Request) -> Report:
    cases: list[Case] = []
    for name in request.names:
        cases += write_cases(SHAPES[name], request.folder, request.seed, quick=request.quick)
    results = []
    for trials in _run_cases(cases, request.dscheck):
        results.append(trials)
        for trial in trials.values():
            request.on_trial(trial)
    versions, regressions, remarks = {"": results}, [], []
    if request.baseline:
        version = request.baseline.version()
        before = list(_run_cases(cases, request.baseline))
        versions = {f"{version}, ": before} | versions
        regressions = _find_regressions(cases, before, results)
        remarks = [
            f"Correct twins that hold with no option on {version}, and no longer do: {len(regressions)}."
        ]
    markdown = "\n\n".join([_format_counts(cases, versions), _format_shares(cases, versions), *remarks])
    return Report(markdown, [trial for trials in results for trial in trials.values()], regressions)
