"""The reasons why mutants of the catalogue's models survive, and the check that every survivor has one.

Run it in `tests/`:

    python -m model_checker.models.survivors                   # all models
    python -m model_checker.models.survivors lease_lock saga   # some models, or folders such as `services`
    python -m model_checker.models.survivors saga --runs       # with a shortest run unique to each survivor
    python -m model_checker.models.survivors saga --toml       # print entries for mutants that lack a reason
    python -m model_checker.models.survivors saga --only undo  # only the mutants whose key contains this text

It prints survivors and undecided mutants without a reason, and stale reasons: those for a mutant that no
longer exists, is caught, or changes nothing. The exit status is 1 if there is any.

Each folder of the catalogue has one TOML file here, such as `services.toml`:

    [lease_lock]
    size = { leases = 2 }                     # optional: the parameters to mutate at; default: the model's
    retry = [{ crashes = 2 }, { leases = 3 }] # optional: what survives is tried again at each of these sizes

    [[lease_lock.accepted]]
    reason = "The bound only limits the search."
    mutants = [
        "LeaseLock.on_acquire: without `lock.token < self.leases`",
        "LeaseLock.on_acquire: `lock.token <= self.leases` instead of `lock.token < self.leases`",
    ]

A mutant's key is its class and method, and the description of the change. Line numbers, comments and
formatting are no part of it; a second equal description in one method ends in " (2)". In a key, `*` matches
any text: "Raft.timeout: *". Each size is complete by itself, with the model's defaults for what it omits. It
may also have the options `depth`, `states` (the limit for each mutant) and `deadlock`. A search that `depth`
cuts leaves every mutant undecided that it does not catch, so use `depth` under `retry`. The model must hold
at every size. An undecided mutant, such as one without a bound, needs a reason too. Under `retry`,
symmetry reduction is much faster, since runs are then not compared.

A mutant needs no reason if, at any size, it is caught, raises or loops; or if it changes nothing at `size`.
"""

from __future__ import annotations

import re
import tomllib
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from dscheck import mutate
from dscheck.checker import catalogue
from dscheck.checker.mutation.outcome import OPEN, Mutant, Mutation

FOLDER = Path(__file__).parent
_OPTIONS = ("depth", "states", "deadlock", "symmetry")


@dataclass(frozen=True)
class Findings:
    """The result of checking one model against its reasons."""

    mutants: list[Mutant]
    unexplained: list[Mutant]
    """The survivors and undecided mutants without a reason."""
    stale: list[str]
    """The keys that match no survivor and no undecided mutant."""


def read_entry(name: str) -> dict[str, Any]:
    """Return the sizes and reasons of a catalogue model."""
    [topic] = [topic for topic, names in catalogue.topics().items() if name in names]
    file = FOLDER / f"{topic}.toml"
    entries = tomllib.loads(file.read_text("utf-8")) if file.exists() else {}
    assert entries.keys() <= set(catalogue.topics()[topic]), f"{file.name} names an unknown model"
    entry = entries.get(name, {})
    assert entry.keys() <= {"size", "retry", "accepted"}, f"{file.name}: [{name}] has an unknown key"
    for group in entry.get("accepted", ()):
        assert group.keys() == {"reason", "mutants"}, f"{file.name}: {name} needs `reason` and `mutants`"
        assert group["reason"].strip(), f"{file.name}: a reason of {name} is empty"
    return entry


def list_patterns(entry: Mapping[str, Any]) -> list[str]:
    return [pattern for group in entry.get("accepted", ()) for pattern in group["mutants"]]


def matches(pattern: str, key: str) -> bool:
    return pattern == key or re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), key) is not None


def _mutate(
    name: str, size: Mapping[str, Any], select: Callable[[Mutation], bool], jobs: int
) -> list[Mutant]:
    options = {key: value for key, value in size.items() if key in _OPTIONS}
    model = catalogue.model_class(name)(**{key: value for key, value in size.items() if key not in _OPTIONS})
    # At a small size, some properties and steps have no use.
    report = mutate(model, select=select, workers=jobs, allow_vacuous=True, **options)
    report.original.check()
    return list(report.mutants)


def check_model(
    name: str, entry: Mapping[str, Any], select: Callable[[Mutation], bool] | None = None, jobs: int = 1
) -> Findings:
    """Mutate a model, or make only the selected mutations, and compare the survivors with the reasons."""
    first = _mutate(name, entry.get("size", {}), select or (lambda _: True), jobs)
    mutants = {mutant.mutation: mutant for mutant in first}
    for size in entry.get("retry", ()):
        if remaining := {mutation for mutation, mutant in mutants.items() if mutant.status in OPEN}:
            for mutant in _mutate(name, size, remaining.__contains__, jobs):
                if mutant.status not in (*OPEN, "unchanged"):
                    mutants[mutant.mutation] = mutant
    patterns = list_patterns(entry)
    survivors = {mutation.key: mutant for mutation, mutant in mutants.items() if mutant.status in OPEN}
    checked = {mutation.key for mutation in mutants}
    return Findings(
        mutants=list(mutants.values()),
        unexplained=[one for key, one in survivors.items() if not any(matches(p, key) for p in patterns)],
        stale=[
            pattern
            for pattern in patterns
            if (select is None or pattern in checked) and not any(matches(pattern, key) for key in survivors)
        ],
    )
