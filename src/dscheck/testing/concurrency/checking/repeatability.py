"""Measures which parts of results depend on something other than the calls and their order.

A difference between a concurrent run and its replays proves a race only if the results are repeatable. So
runs are repeated, at the start of a test and before a violation is reported:

    the repetitions differ in    what then varies
    nothing                      process-wide counters, addresses, unseeded generators
    their threads                the ids of threads
    inputs that replays lack     a duration that is measured only if a lock is taken, the UUID of a retry

If something varies, `VariationsFound` restarts the test, which then masks it (see `variations`).
"""

from collections import Counter
from collections.abc import Callable, Sequence
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.concurrency.checking.result_texts import distinguish
from dscheck.testing.concurrency.execution.concurrent import run_concurrently
from dscheck.testing.concurrency.execution.run import Perturbation, RecordedCalls
from dscheck.testing.concurrency.execution.sequential import Order, run_sequentially
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.equivalence import are_equivalent
from dscheck.testing.concurrency.objects.operations import CallRecord, Program
from dscheck.testing.concurrency.objects.variations import (
    Place,
    Variation,
    VariationsFound,
    find_variations,
)
from dscheck.testing.scheduling.actors import Actor
from dscheck.testing.scheduling.call_inputs import Site
from dscheck.testing.scheduling.executed_lines import ExecutedLine
from dscheck.testing.scheduling.gated_threads import use_other_threads
from dscheck.testing.scheduling.schedules import Choices

_SAMPLES: Final = 8
"""Once two runs have differed, this many show how the values vary."""

Run = Sequence[CallRecord]


class NondeterminismError(DscheckError):
    """Repeating the same calls gave results that differ in more than some of their values."""


def have_same_results(first: Run, second: Run) -> bool:
    return are_equivalent([call.outcome for call in first], [call.outcome for call in second])


def differ_only_in_fields(subject: Subject, first: Run, second: Run) -> bool:
    if have_same_results(first, second):
        return True
    places = find_variations([first, second], subject.variations)
    return bool(places) and all(place.fields and place.class_name for place in places)


def require_repeatable(subject: Subject, original: Run, repeat: Callable[[], Run], times: int = 1) -> None:
    """Repeat a run, and raise VariationsFound or NondeterminismError if its results change."""
    runs = [original]
    for _ in range(times):
        runs.append(repeat())
        if not have_same_results(original, runs[-1]):
            break
    else:
        return
    differing = runs[-1]
    runs += [repeat() for _ in range(_SAMPLES - len(runs))]
    found = _find(subject, runs)
    if all(have_same_results(differing, run) for run in runs[2:]):
        # An answer that has changed once and for all shows that one run has left state for the next.
        found = {place: variation for place, variation in found.items() if not _is_answer(place)}
    _restart_if_found(found)
    raise NondeterminismError(_describe_difference(original, differing))


def require_repeatable_replay(subject: Subject, program: Program, replay: Order) -> None:
    def repeat() -> Run:
        return run_sequentially(subject, program, replay)

    require_repeatable(subject, replay, repeat)
    with use_other_threads(len(program)):
        require_repeatable(subject, replay, repeat)


def require_replayed_inputs(
    subject: Subject, program: Program, original: RecordedCalls, replays: Sequence[Order]
) -> None:
    """Raise VariationsFound for the values that come from inputs which the replays did not get.

    These inputs are the clock readings and random values of the object's own threads and tasks, and those
    that a call took only in the concurrent run. That run is repeated with other such inputs. A repetition
    counts only if the same lines run, so that a value which merely depends on a branch is not masked.
    """
    sites, calls = _find_missing_inputs(original, [call for replay in replays for call in replay])
    if not any(call.end_time for call in original):
        sites = frozenset()  # no time has passed, so all readings are the same
    if not (sites or calls or original.background_draws):
        return

    def repeat(perturbation: Perturbation) -> tuple[Run, list[tuple[Actor, str, int]]]:
        lines: list[ExecutedLine] = []
        choices = Choices(original.choices.schedule)
        run = run_concurrently(subject, program, choices, lines, perturbation=perturbation)
        return run, [(line.actor, line.file, line.number) for line in lines]

    plain, plain_lines = repeat(Perturbation())

    def measure(perturbations: Sequence[Perturbation], *, may_rename: bool) -> None:
        runs = [run for run, lines in map(repeat, perturbations) if lines == plain_lines]
        if runs:
            _restart_if_found(_find(subject, [plain, *runs], may_rename=may_rename))

    if sites:
        measure([Perturbation(sites)], may_rename=False)
    if calls:
        salts = (dict.fromkeys(calls, f" {salt}") for salt in range(1, _SAMPLES))
        measure([Perturbation(salts=salt) for salt in salts], may_rename=True)
    if original.background_draws:
        measure([Perturbation(shared_seed=seed) for seed in range(1, _SAMPLES)], may_rename=True)


def _find_missing_inputs(
    original: RecordedCalls, replayed: Sequence[CallRecord]
) -> tuple[frozenset[Site], set[tuple[int, int]]]:
    """Return the sites that read the clock, and the calls that drew, more often than in any replay."""
    sites, calls = set(original.background_sites), set[tuple[int, int]]()
    for call in original:
        copies = [other for other in replayed if other.replay_key[:3] == call.replay_key[:3]]
        if not copies:
            continue
        counts = Counter(reading.site for reading in call.readings)
        excess = [counts - Counter(reading.site for reading in copy.readings) for copy in copies]
        sites.update(site for site in counts if all(site in more for more in excess))
        if all(call.draws > copy.draws for copy in copies):
            calls.add((call.client, call.index))
    return frozenset(sites), calls


def _find(subject: Subject, runs: Sequence[Run], *, may_rename: bool = True) -> dict[Place, Variation]:
    # A value may name one of the object's threads, and only overlapping calls make a pool use several.
    has_threads = subject.background_work["thread"] > 0
    return find_variations(runs, subject.variations, may_rename=may_rename and not has_threads)


def _is_answer(place: Place) -> bool:
    return len(place.path) == 1 and place.class_name == "builtins.bool"


def _restart_if_found(found: dict[Place, Variation]) -> None:
    if found:
        raise VariationsFound(found)


def _describe_difference(original: Run, repeated: Run) -> str:
    lengths = range(1, min(len(original), len(repeated)) + 1)
    position = next((n - 1 for n in lengths if not have_same_results(original[:n], repeated[:n])), -1)
    original, repeated = distinguish(original, [repeated])
    return (
        f"{original[position]}, but {repeated[position].outcome_text or 'blocks forever'} when repeated: "
        "the object is not deterministic. "
        "Create all state inside the test (a fixture is shared by all runs), leave the method out with "
        "exclude=, or define the allowed results with `spec`"
    )
