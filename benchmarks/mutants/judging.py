"""Finds a failing quick test for each mutant, without running all tests once per mutant.

1. One run with a probe at each mutant shows which tests reach it.
2. Each mutant runs alone on the cheapest of these tests, within `_BUDGET_SECONDS`.
3. The remaining mutants are applied together, and all tests run. Bisection finds the mutant behind a failure,
   which is removed at once, since it may make hundreds of tests hang. This step adds the costly tests, and
   those that depend on a mutant through a cache or a constant.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, closing
from typing import Final

from benchmarks.mutants.mutants import Mutant, apply_mutants, insert_probes
from benchmarks.mutants.runner import Outcome, Runner, write_probe
from benchmarks.process import BenchmarkError, log

_BUDGET_SECONDS: Final = 0.6
"""The CPU time for the tests of one mutant in step 2. It is short, because most mutants fail at once."""
_BATCH_SIZE: Final = 300
"""The number of tests in one run of step 3, which collects all their files."""
_FILE_SECONDS: Final = 0.08
"""The estimated cost of collecting a file."""


class Judge:
    def __init__(self, runner: Runner, mutants: Sequence[Mutant]) -> None:
        self._runner = runner
        self._mutants = mutants
        self._tests = self._run_with_probes()

    def count_reaching_tests(self, mutant: Mutant) -> int:
        return len(self._list_reaching_tests(mutant))

    def find_failures(self) -> dict[Mutant, str]:
        """Return a test that fails for each mutant that is caught."""
        failures = {}
        for number, mutant in enumerate(self._mutants, 1):
            if test := self._try_alone(mutant):
                failures[mutant] = test
            log(f"{number}/{len(self._mutants)} {mutant.file}:{mutant.line} {test or 'not caught yet'}")
        for group in _group_compatible([mutant for mutant in self._mutants if mutant not in failures]):
            failures.update(self._try_together(group))
        if test := self._find_failure([], sorted(set(failures.values()))):
            raise BenchmarkError(f"{test} fails without a mutant too")
        return failures

    def _run_with_probes(self) -> list[Outcome]:
        """Return the tests that pass, cheapest first."""
        probes = defaultdict(dict)
        for number, mutant in enumerate(self._mutants):
            probes[mutant.file][write_probe(number)] = mutant.line
        texts = {file: insert_probes(self._runner.read(file), probes[file]) for file in probes}
        with self._runner.with_files(texts):
            outcomes = list(self._runner.run())
        for outcome in outcomes:
            if outcome.has_failed:
                log(f"left out, because it fails without a mutant: {outcome.test}")
        if not (passed := [outcome for outcome in outcomes if not outcome.has_failed]):
            raise BenchmarkError("no test passes; run pytest to see why")
        return sorted(passed, key=lambda outcome: outcome.seconds)

    def _list_reaching_tests(self, mutant: Mutant) -> list[Outcome]:
        """Return the cheapest case of each test function, then the second cheapest, and so on."""
        number = self._mutants.index(mutant)
        seen, ranks = Counter(), {}
        for outcome in self._tests:
            if number in outcome.probes:
                function = outcome.test.partition("[")[0]
                ranks[outcome] = seen[function]
                seen[function] += 1
        return sorted(ranks, key=ranks.get)

    def _try_alone(self, mutant: Mutant) -> str | None:
        tests = _choose_within_budget(self._list_reaching_tests(mutant) or self._tests[:1])
        return self._find_failure([mutant], tests)

    def _try_together(self, mutants: list[Mutant]) -> Iterator[tuple[Mutant, str]]:
        """Yield each mutant that fails some test by itself, with that test."""
        tests = sorted(outcome.test for outcome in self._tests)
        while tests and mutants:
            log(f"{len(tests)} tests are left for {len(mutants)} mutants together")
            if not (test := self._find_failure(mutants, tests[:_BATCH_SIZE])):
                tests = tests[_BATCH_SIZE:]
                continue
            if mutant := self._bisect(mutants, test):
                log(f"{mutant.file}:{mutant.line} {test}")
                yield mutant, test
                mutants = [other for other in mutants if other != mutant]
            tests = tests[tests.index(test) + (mutant is None) :]

    def _bisect(self, mutants: list[Mutant], test: str) -> Mutant | None:
        probes = next(outcome.probes for outcome in self._tests if outcome.test == test)
        reached = [mutant for mutant in mutants if self._mutants.index(mutant) in probes]
        if reached and self._find_failure(reached, [test]):
            mutants = reached
        elif not self._find_failure(mutants, [test]):
            return None
        while len(mutants) > 1:
            first, second = mutants[: len(mutants) // 2], mutants[len(mutants) // 2 :]
            mutants = first if self._find_failure(first, [test]) else second
        is_cause = self._find_failure(mutants, [test]) and not self._find_failure([], [test])
        return mutants[0] if is_cause else None

    def _find_failure(self, mutants: list[Mutant], tests: list[str]) -> str | None:
        with self._with_mutants(mutants), closing(self._runner.run(tests)) as outcomes:
            return next((outcome.test for outcome in outcomes if outcome.has_failed), None)

    def _with_mutants(self, mutants: list[Mutant]) -> AbstractContextManager[None]:
        by_file = defaultdict(list)
        for mutant in mutants:
            by_file[mutant.file].append(mutant)
        texts = {file: apply_mutants(self._runner.read(file), by_file[file]) for file in by_file}
        return self._runner.with_files(texts)


def _choose_within_budget(outcomes: list[Outcome]) -> list[str]:
    chosen, files, budget = [], set(), _BUDGET_SECONDS
    for outcome in outcomes:
        file = outcome.test.partition("::")[0]
        cost = outcome.seconds + (0 if file in files else _FILE_SECONDS)
        if cost <= budget:
            budget -= cost
            chosen.append(outcome.test)
            files.add(file)
    return chosen


def _group_compatible(mutants: list[Mutant]) -> list[list[Mutant]]:
    groups = []
    for mutant in mutants:
        group = next((group for group in groups if not any(map(mutant.overlaps, group))), None)
        if group is None:
            groups.append([mutant])
        else:
            group.append(mutant)
    return groups
