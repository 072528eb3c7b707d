"""Times and numbers in the forms of other programs give the verdict of the clean table, or a clear error."""

from __future__ import annotations

import random
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from dscheck import Verdict, read, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History

PARIS = ZoneInfo("Europe/Paris")
FORMS: dict[str, Callable[[datetime], str]] = {
    "go": lambda t: f"{t:%Y-%m-%d %H:%M:%S.%f}".rstrip("0").rstrip(".") + " +0000 UTC",
    "go monotonic": lambda t: f"{t.astimezone(PARIS):%Y-%m-%d %H:%M:%S.%f %z %Z} m=+0.001",
    "go log": lambda t: f"{t:%Y/%m/%d %H:%M:%S.%f}",
    "go stamp": lambda t: f"{t:%b %e %H:%M:%S.%f}",
    "java zoned": lambda t: f"{t.astimezone(PARIS).isoformat()}[Europe/Paris]",
    "java date": lambda t: f"{t.astimezone(PARIS):%a %b %d %H:%M:%S.%f %Z %Y}",
    "log4j": lambda t: f"{t:%d %b %Y %H:%M:%S,%f}"[:-3] + "{GMT}",
    "python logging": lambda t: f"{t:%Y-%m-%d %H:%M:%S,%f}"[:-3],
    "utc": lambda t: f"{t:%Y-%m-%d %H:%M:%S.%f} UTC",
    "zone name": lambda t: f"{t.astimezone(PARIS):%Y-%m-%d %H:%M:%S.%f} Europe/Paris",
    "unknown zone": lambda t: f"{t:%Y-%m-%d %H:%M:%S.%f} IST",
    "http": lambda t: f"{t:%a, %d %b %Y %H:%M:%S.%f} GMT",
    "apache": lambda t: f"[{t:%d/%b/%Y:%H:%M:%S.%f} +0000]",
    "german": lambda t: f"{t:%d.%m.%Y %H:%M:%S,%f}",
    "american": lambda t: f"{t.month}/{t.day}/{t.year} {t:%I:%M:%S.%f %p}",
    "british": lambda t: f"{t:%d/%m/%Y %H:%M:%S.%f}",
    "time of day": lambda t: f"{t:%H:%M:%S,%f}"[:-3],
    "decimal comma": lambda t: f"{t.timestamp():.3f}".replace(".", ","),
    "grouped": lambda t: f"{round(t.timestamp() * 1000):,}",
    "german grouped": lambda t: f"{t.timestamp():,.3f}".translate(str.maketrans(",.", ".,")),
}


def read_rows(
    folder: Path, *rows: str, header: str = "client;op;key;value;start;end", **options: Any
) -> History:
    (folder / "run.csv").write_text("\n".join([header, *rows]) + "\n", "utf-8")
    return read(folder / "run.csv", **options)


@pytest.mark.sampled(45)
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("start", ["2024-03-05T23:59:55", "2024-03-31T00:59:55"], ids=["midnight", "dst"])
def test_time_formats_keep_all_intervals(form: str, start: str, tmp_path: Path) -> None:
    generator, first = random.Random(form), datetime.fromisoformat(start).replace(tzinfo=UTC)
    offsets = [0, *sorted(generator.sample(range(1, 10_000), 11))]
    times = [FORMS[form](first + timedelta(milliseconds=offset)) for offset in offsets]
    history = read_rows(tmp_path, *(f"{row};put;a;1;{times[row]};{times[row + 6]}" for row in range(6)))
    assert history.invoke_time is not None
    assert history.return_time is not None
    parsed = [*history.invoke_time, *history.return_time]
    assert [time - parsed[0] for time in parsed] == [offset * 10**6 for offset in offsets]


@pytest.mark.parametrize(
    ("times", "message"),
    [
        ("1,500;2,500", 'decimal comma or a thousands separator; use decimal="comma" or decimal="point"'),
        ("1,5;2.5", "'1,5' is not a number if other times have a decimal point"),
        ("1,70963E+12;1,70963E+12", "a spreadsheet has rounded it"),
        ("1.70963e+09;1.70963e+09", "a spreadsheet has rounded it"),
        ("00:01.5;00:02.5", "a spreadsheet has rounded it"),
        ("3/5/2024 10:00;3/5/2024 10:01", "rounded it to minutes"),
        ("3/5/2024 10:00:00;5/3/2024 10:00:00", "day or month may come first"),
        ("00:00:01;23:59:58", "unclear which times are after midnight"),
        ("10:00:01;2024/03/05 10:00:02", "has no date, but other times do"),
        ("2024-03-05 10:00:01 CST;2024-03-05 10:00:01 UTC", "time zone CST"),
        ("2024-10-27 02:30:00 Europe/Paris;2024-10-27 04:00:00 Europe/Paris", "no unique offset"),
        ("Dec 31 23:59:59;Jan  1 00:00:01", "has no year"),
        ("2024/13/45 10:00:00;2024/13/45 10:00:01", "is not a time"),
    ],
)
def test_ambiguous_or_rounded_times_are_refused(times: str, message: str, tmp_path: Path) -> None:
    with pytest.raises(HistoryError, match=f"line 2: .*{message}"):
        read_rows(tmp_path, f"a;put;k;1;{times}")


@pytest.mark.parametrize(("decimal", "start"), [("comma", 1_500_000_000), ("point", 1_500)])
def test_decimal_option_resolves_the_separator(decimal: str, start: int, tmp_path: Path) -> None:
    history = read_rows(tmp_path, "a;put;k;1;1,500;2,500", decimal=decimal)
    assert history.invoke_time is not None
    assert history.invoke_time[0] == start
    assert f"decimal separator={decimal}" in dict(history.account.rows())["read as"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("other", "times", "expected"),
    [
        ("put;k;2", "1,5;2,5", 1.5),
        ("put;k;2", "1;2", "1,5"),
        ("put;k;x", "1,5;2,5", "1,5"),
        ("append;k;5", "1,5;2,5", "1,5"),
    ],
)
def test_values_have_decimal_commas_only_in_numeric_tables(
    other: str, times: str, expected: object, tmp_path: Path
) -> None:
    assert read_rows(tmp_path, f"a;put;k;1,5;{times}", f"b;{other};3;4").operation(0).argument == expected


@pytest.mark.sampled(2)
@pytest.mark.parametrize("rows", [("put;k;1", "get;k;1,0"), ("write;k;1.0", "cas;k;[1, 2]")])
def test_whole_floats_equal_integers(rows: tuple[str, str], tmp_path: Path) -> None:
    history = read_rows(tmp_path, f"a;{rows[0]};1,5;2", f"b;{rows[1]};3;4")
    assert type(history.operation(0).argument) is int
    assert verify(history).verdict is Verdict.HOLDS


@pytest.mark.sampled(3)
@pytest.mark.parametrize("duration", ["1.5s", "1500ms", "PT1.5S", "0:00:01.500000", "1s500000µs"])
def test_durations_with_their_own_units(duration: str, tmp_path: Path) -> None:
    history = read_rows(tmp_path, f"a;put;k;1;0;{duration}", header="client;op;key;value;start_ns;took")
    assert history.return_time is not None
    assert history.return_time[0] == 1_501_000_000


def test_unused_time_column_may_have_any_form(tmp_path: Path) -> None:
    header = "client;op;key;value;start;end;time"
    assert len(read_rows(tmp_path, "a;put;k;1;1.5;2;noon", header=header)) == 1
