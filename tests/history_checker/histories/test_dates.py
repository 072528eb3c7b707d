"""Dates, times of day and durations are rewritten to what Python's `datetime` means by them."""

from __future__ import annotations

from datetime import datetime, timedelta

import pytest

from dscheck.histories.formats.columns.parsing.dates import DateError, rewrite_dates, rewrite_durations
from dscheck.histories.tables.cells import parse_time


def rewrite(*texts: str) -> list[str | None]:
    return list(map(rewrite_dates(texts)[0].get, texts))


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    "form",
    [
        *("%Y/%m/%d %I:%M:%S %p", "%m/%d/%Y %I:%M:%S%p", "%d/%m/%y %H:%M:%S", "%d-%m-%Y %H:%M:%S"),
        *("%d.%m.%Y, %H:%M:%S", "%a %b %d %H:%M:%S %Y", "%A, %d %B %Y %H:%M:%S", "[%d/%b/%Y:%H:%M:%S]"),
        *("%d-%b-%y %H:%M:%S", "%Y%m%dT%H:%M:%S", "%Y-%m-%d_%H:%M:%S"),
    ],
)
def test_each_hour_of_a_day_is_read_in_each_form(form):
    times = [
        datetime(2024, 12, 30, 23, 59, 59) + timedelta(hours=hours, seconds=hours) for hours in range(26)
    ]
    for case in (str, str.lower):
        texts = [case(time.strftime(form)) for time in times if "T" not in form or case is str]
        assert rewrite(*texts) == [time.isoformat() for time in times[: len(texts)]]


ZONES = "UTC 0 WET 0 CET 1 CEST 2 WEST 1 EET 2 EEST 3 MSK 3 JST 9 KST 9 AEST 10 AEDT 11"
AMERICAN_ZONES = "EST -5 EDT -4 MST -7 MDT -6 PST -8 PDT -7"


def test_a_zone_becomes_its_offset():
    words = f"{ZONES} {AMERICAN_ZONES}".split()
    offsets = {name: f"{int(hours):+03}:00" for name, hours in zip(words[::2], words[1::2], strict=True)}
    offsets |= {"GMT+2": "+02:00", "-0330": "-03:30", "+05:45 (NPT)": "+05:45", "[Asia/Tokyo]": "+09:00"}
    texts = [f"2024/03/05 11:00:01,25 {zone}" for zone in offsets]
    assert rewrite(*texts) == [f"2024-03-05T11:00:01.25{offset}" for offset in offsets.values()]


@pytest.mark.parametrize(
    ("texts", "days", "guesses"),
    [
        (["3/5/24 1:00:00"], ["2024-03-05"], {"dates": "month/day"}),
        (["3/5/24 1:00:00", "4/5/24 1:00:00"], ["2024-05-03", "2024-05-04"], {"dates": "day/month"}),
        (["3/5/24 1:00:00", "3/25/24 1:00:00"], ["2024-03-05", "2024-03-25"], {"dates": "month/day"}),
        (["Feb 29 1:00:00", "Aug 30 1:00:00"], ["1972-02-29", "1972-08-30"], {}),
        (["2024/3/5 1:00:00 m=+0.5"], ["2024-03-05"], {"clock": "wall (not m=)"}),
        (["13:00:00", "1:00:00"], ["1970-01-01"] * 2, {"times of day": "of one day"}),
        (["1:00:00", "13:00:00", "23:00:00"], ["1970-01-01"] * 3, {"times of day": "of one day"}),
        (["13:00:01", "1:00:00"], ["1970-01-01", "1970-01-02"], {"times of day": "across one midnight"}),
    ],
)
def test_what_a_date_leaves_open_is_guessed_and_reported(texts, days, guesses):
    assert [text[:10] for text in rewrite(*texts)] == days
    assert rewrite_dates(texts)[1] == guesses


@pytest.mark.parametrize(
    ("texts", "problem"),
    [
        (["3/5/24 1:00:00", "3/7/24 1:00:00"], "day or month may come first"),
        (["Feb 29 1:00:00", "Aug 31 1:00:00"], "has no year"),
        (["1:00:00", "2024/3/5 1:00:00"], "has no date, but other times do"),
        (["1:00:00", "13:00:01"], "which times are after midnight"),
        (["23:00:00", "1:00:00", "12:00:00"], "which times are after midnight"),
        (["2024/3/5 1:00"], "lost its precision"),
        (["2024/3/5 1:00:00 CST", "2024/3/5 1:00:00 UTC"], "ambiguous or unknown"),
        (["2024/10/27 2:30:00 Europe/Berlin"], "no unique offset"),
        (["2024/10/27 2:30:00 Europe/Atlantis"], "time zone Europe/Atlantis"),
    ],
)
def test_times_whose_order_is_unclear_are_refused(texts, problem):
    with pytest.raises(DateError, match=problem) as raised:
        rewrite_dates(texts)
    assert raised.value.text == texts[0]


@pytest.mark.parametrize("time", ["1:00:00\u202fPM", "1:00:00 p.m.", "13:00:00\xa0"])
def test_typographic_forms_of_a_time(time):
    assert rewrite(f"Mar 12, 2025 {time} \u22120200") == ["2025-03-12T13:00:00-02:00"]


def test_no_time_follows_the_end_of_a_day():
    assert parse_time("1970-01-01T24:00:00.0", None) == 86_400 * 10**9
    with pytest.raises(ValueError, match="is not a time"):
        parse_time("1970-01-01T24:00:00.5", None)


def test_what_is_no_time_is_left_alone():
    texts = ["2024/3/5 24:00:00", "2024/3/5 1:60:00", "2024/3/5 1:00:60", "2024/2/30 1:00:00", "soon"]
    texts.append("2024/3/5 1:00:00 +2500")
    assert rewrite("2024/3/5 1:00", *texts) == ["2024-03-05T01:00:00", *[None] * len(texts)]


@pytest.mark.parametrize(
    ("amounts", "unit"),
    [
        ({"1h2m3s": 3723, "PT2M": 120, "0 days 01:02:03": 3723}, "s"),
        ({"1.5 s": 1500, " 2ms": 2, "0:00:00.25": 250}, "ms"),
        ({"1us": 1, "2µs": 2, "3\N{GREEK SMALL LETTER MU}s": 3, "1ms": 1000}, "us"),
        ({"1ns": 1, "1us": 1000, "1s": 10**9, "1m": 60 * 10**9, "1h": 3600 * 10**9}, "ns"),
    ],
)
def test_durations_become_whole_numbers_of_one_unit(amounts, unit):
    expected = {text: str(amount) for text, amount in amounts.items()}
    assert rewrite_durations([*amounts, "", "5", "1s later"]) == (expected, unit)
