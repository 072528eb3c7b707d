"""A failure fits a screen, and keeps the lines that explain the race."""

import pytest

from dscheck.common.outcome import CheckFailed
from dscheck.testing.concurrency.checking.interleaving import format_interleaving
from dscheck.testing.concurrency.checking.relevance import select_relevant
from dscheck.testing.scheduling.actors import client_actor
from dscheck.testing.scheduling.executed_lines import Access, ExecutedLine

from .checks import assert_passes


def line(client, number, *accesses, **fields):
    return ExecutedLine(client_actor(client), "pool.py", number, accesses=accesses, **fields)


def test_interrupted_accesses_are_kept_far_from_a_switch():
    first, second = (
        [line(client, number, Access("log", True)) for number in range(10, 60)] for client in (0, 1)
    )
    check, other, own = line(0, 1, Access("size", False)), *(line(n, 2, Access("size", True)) for n in (1, 0))
    lines = [check, *first, *second, other, *second, *first, own, *first]
    selected = [lines[position] for position in select_relevant(lines, 8)]
    assert [item for item in selected if item.number < 10] == [check, other, own]


def test_spin_loop_hides_no_cancellation_and_no_last_line():
    spin = [line(0, 1, Access("flag", False)), line(1, 2, Access("flag", True))] * 100
    text = format_interleaving([line(2, 3), *spin, line(0, 4, is_cancellation=True), line(0, 5), *spin])
    assert text.startswith("Interleaving (18 of 403 lines):")
    assert all(f"pool.py:{number}" in text for number in range(1, 6))


@pytest.mark.parametrize("limit", [5, None])
def test_long_names_of_actors_are_aligned(limit):
    lines = [ExecutedLine(actor, __file__, 1) for actor in ("a", "redeem_the_coupon 2")]
    assert {row.index("concurrency/") for row in format_interleaving(lines, limit).splitlines()[1:]} == {25}


class Seat:
    def __init__(self):
        self._is_free, self._log = True, []

    def take(self):
        was_free = self._is_free
        for number in range(15):
            self._log.append(number)
        self._is_free = False
        return was_free


@pytest.mark.slow
def test_long_run_fits_a_screen_and_the_details_have_the_rest():
    with pytest.raises(CheckFailed) as raised:
        assert_passes(Seat, clients=2, calls=1)
    report, details = str(raised.value), raised.value.dscheck_details
    assert len(report.splitlines()) <= 40
    assert report.count("reads _is_free") == report.count("writes _is_free") == 2
    assert details.count("self._log.append") >= 20
    assert "The search for other outcomes:" in details
