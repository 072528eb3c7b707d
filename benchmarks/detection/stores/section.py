"""Runs twins of each bug in dscheck's own format, and in each table that can express it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Final

from benchmarks.detection.command_line import CommandLine
from benchmarks.detection.outcomes import Report, Request, Trial, find_regressions, format_counts
from benchmarks.detection.stores.tables import TABLES, Table
from benchmarks.versioned_kv.bugs import BUGS, Bug
from benchmarks.versioned_kv.simulation import Simulation, format_lines
from benchmarks.versioned_kv.store import REVISIONS
from benchmarks.versioned_kv.workload import NEED_REVISIONS, PARTS, Settings

NAMES: Final = tuple(BUGS)
NATIVE_PAIRS: Final = 4
SIZES: Final = (20, 50, 50, 200, 200, 1000)
MAPPINGS: Final = Path(__file__).with_name("mappings")
TIME_LIMIT: Final = ("--time", "10s")


@dataclass(frozen=True)
class Case:
    """One run of one twin."""

    row: str
    path: Path
    buggy: bool
    options: tuple[str | Path, ...]

    def run(self, dscheck: CommandLine) -> Trial:
        return Trial(self.buggy, dscheck.run("verify", self.path, *self.options, *TIME_LIMIT))


def _can_express(table: Table, bug: Bug) -> bool:
    operations = Simulation(Settings(operations=0), bug.script).run()
    fields = {name for operation in operations for name in operation["argument"]}
    has_versions = any(versions in table.versions for versions in bug.versions)
    return has_versions and set(bug.parts) <= set(table.parts) and fields.isdisjoint(table.lacks)


def _draw_settings(bug: Bug, table: Table | None, random: Random, *, quick: bool) -> Settings:
    versions = random.choice([it for it in bug.versions if not table or it in table.versions])
    unlogged = random.choice([0, 0, 0, 100])
    excluded = set() if versions in REVISIONS else set(NEED_REVISIONS)
    if unlogged:  # an initial entry may expire only if the log has a ttl, which a short one could lack
        excluded |= {"expiry", "leases"}
    others = [part for part in (table.parts if table else PARTS) if part not in excluded]
    parts = {*bug.parts, *random.choices(others, k=random.randint(0, 2)), *(table.always if table else ())}
    return Settings(
        operations=SIZES[0] if quick else random.choice(SIZES),
        clients=random.randint(2, 8),
        keys=random.choice([2, 5, 20]),
        parts=tuple(sorted(parts)),
        versions=versions,
        timeouts=random.choice([0, 0, 0.01, 0.05]),
        values=random.choice([0, 0, 5]),
        unlogged=unlogged,
        lacks=table.lacks if table else (),
        tick=random.choice([1, 5, 20]) * 10**6,
        seed=random.getrandbits(32),
    )


def write_cases(name: str, folder: Path, seed: int, *, quick: bool) -> Iterator[Case]:
    """Write the twins of a bug; if `quick`, one small native pair and at most one of a table."""
    bug = BUGS[name]
    tables = [form for form, table in TABLES.items() if _can_express(table, bug)]
    Random(f"{seed} {name}").shuffle(tables)
    native = [f"native{index}" for index in range(NATIVE_PAIRS)]
    for form in native[:1] + tables[:1] if quick else native + tables:
        table, random = TABLES.get(form), Random(f"{seed} {name} {form}")
        settings = _draw_settings(bug, table, random, quick=quick)
        hints = random.choice([{}, {"versions": settings.versions}])
        initial = ("--initial", "unknown") if settings.unlogged else ()
        for buggy in (False, True):
            operations = list(Simulation(settings, bug.script, buggy=buggy).run())
            path = (
                folder
                / f"{name}-{form}-{'buggy' if buggy else 'correct'}{table.suffix if table else '.jsonl'}"
            )
            if table:
                table.write(operations, path)
                yield Case("table, no option", path, buggy, initial)
                yield Case("table, mapping", path, buggy, (*initial, "--mapping", MAPPINGS / f"{form}.py"))
            else:
                path.write_text("".join(format_lines(operations, **hints)), "utf-8")
                yield Case(bug.group, path, buggy, initial)


def measure(request: Request) -> Report:
    cases: list[Case] = []
    for name in request.names:
        cases += write_cases(name, request.folder, request.seed, quick=request.quick)
    cases.sort(key=lambda case: case.row.startswith("table"))
    rows: dict[str, list[Trial]] = {}
    trials, regressions = [], []
    for case in cases:
        trial = case.run(request.dscheck)
        request.on_trial(trial)
        trials.append(trial)
        rows.setdefault(case.row, []).append(trial)
    if request.baseline:
        before = [case.run(request.baseline) for case in cases]
        rows[f"{request.baseline.version()}, all"] = before
        regressions = find_regressions(before, trials)
    return Report(format_counts(rows), trials, regressions)
