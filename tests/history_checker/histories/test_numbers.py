"""Different numbers never become one value, and different spellings of one number do."""

from __future__ import annotations

from collections.abc import Callable
from decimal import Decimal
from fractions import Fraction
from pathlib import Path
from random import Random
from typing import Any

import pytest

from dscheck.common.verdict import Verdict
from dscheck.consistency.verify import verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History
from dscheck.histories.reading import read
from dscheck.histories.writing import write

Literal = tuple[str, Any]
"""The text of a number, and its value."""


def read_edn_numbers(folder: Path, *numbers: str) -> History:
    path = folder / "numbers.edn"
    path.write_text(
        "\n".join(f"{{:type :invoke :f :x :process {index} :value {n}}}" for index, n in enumerate(numbers))
    )
    return read(path)


def read_json_numbers(folder: Path, *numbers: str) -> History:
    path = folder / "numbers.jsonl"
    lines = (
        f'{{"process": {index}, "f": "x", "argument": {n}, "call": 1}}' for index, n in enumerate(numbers)
    )
    path.write_text("\n".join(lines))
    return read(path)


def format_in_base(number: int, radix: int) -> str:
    digits = ""
    while number or not digits:
        number, last = divmod(number, radix)
        digits = "0123456789abcdefghijklmnopqrstuvwxyz"[last] + digits
    return digits


def generate_edn_number(random: Random) -> Literal:
    """Generate a Clojure number. Integers, ratios, floats and decimals are never equal to each other."""
    sign = random.choice(["", "-"])
    number = random.choice([random.randint(0, 20), 10**25 + random.randint(0, 2)])
    signed = -number if sign else number
    radix, places = random.randint(2, 36), random.randint(0, 3)
    integer_forms = [
        f"{number}",
        f"{number}N",
        f"0x{number:X}",
        f"0{number:o}",
        f"{radix}r{format_in_base(number, radix)}",
    ]
    match random.randrange(4):
        case 0:
            return sign + random.choice(integer_forms), signed
        case 1:
            denominator = random.randint(1, 6)
            value = Fraction(signed, denominator)
            return f"{sign}{number}/{denominator}", value if value.denominator > 1 else value.numerator
        case 2:
            text = random.choice([f"{number}.{'0' * places}M", f"{number}M", f"{number * 10}e-1M"])
            return sign + text, Decimal(signed)
        case _:
            text = f"{sign}{number % 100}.{places}" + random.choice(["", "0", "e0"])
            return text, float(text) + 0.0


def generate_json_number(random: Random) -> Literal:
    """Generate a JSON number. Decimals stay distinct even if they round to the same float."""
    integer = random.choice([1, 1470321229476379000])
    part = random.choice(["", "5", "50", f"{random.randint(1, 3):020}"])
    text = f"{integer}.{part}" if part else f"{integer}"
    if not part:
        return text, integer
    exact = Decimal(text)
    return text, float(text) if Decimal(repr(float(text))) == exact else exact


@pytest.mark.slow
@pytest.mark.parametrize(
    ("reader", "generate"),
    [(read_edn_numbers, generate_edn_number), (read_json_numbers, generate_json_number)],
)
def test_codes_are_equal_exactly_for_equal_numbers(
    tmp_path: Path, reader: Callable[..., History], generate: Callable[[Random], Literal]
) -> None:
    random = Random(1)
    written = [generate(random) for _ in range(400)]
    history = reader(tmp_path, *(text for text, _ in written))
    codes = history.argument.tolist()
    for (text, expected), code in zip(written, codes, strict=True):
        decoded = history.values.value(code)
        assert (type(decoded), decoded) == (type(expected), expected), text
    assert len(set(codes)) == len({(type(number), number) for _, number in written})


def test_numbers_survive_a_round_trip(tmp_path: Path) -> None:
    numbers = ["1470321229476379000.0000000001M", "1/3", "-0.5M", "1e40M", "0.0", "12345678901234567890123"]
    history = read_edn_numbers(tmp_path, *numbers)
    for name, format in (("again.jsonl", "jsonl"), ("again.edn", "jepsen-edn")):
        write(history, tmp_path / name, format)
        reread = read(tmp_path / name)
        values = [
            [source.values.value(int(code)) for code in source.argument] for source in (history, reread)
        ]
        assert values[0] == values[1]
        assert list(map(type, values[0])) == list(map(type, values[1]))


def test_stale_read_of_a_high_precision_timestamp_is_detected(tmp_path: Path) -> None:
    """CockroachDB's timestamps have more digits than a float."""
    first, second = "1470321229476379000.0000000001M", "1470321229476379000.0000000002M"
    lines = [
        f"{{:type :{phase} :f {f} :value {value} :process {process}}}"
        for process, f, value in ((0, ":write", first), (0, ":write", second), (1, ":read", first))
        for phase in ("invoke", "ok")
    ]
    path = tmp_path / "history.edn"
    path.write_text("\n".join(lines))
    assert verify(read(path)).verdict is Verdict.VIOLATED


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "text", ["08", "0x", "0xg", "2r2", "37r1", "1/0", "1/2/3", "1.5.2M", "1e99999M", "7abc"]
)
def test_malformed_edn_numbers_are_rejected(tmp_path: Path, text: str) -> None:
    with pytest.raises(HistoryError, match="is not an EDN number"):
        read_edn_numbers(tmp_path, text)


def test_decimals_and_ratios_have_a_json_encoding(tmp_path: Path) -> None:
    history = read_json_numbers(
        tmp_path, '{"$decimal": "1.50"}', '{"$decimal": "1.5"}', '{"$ratio": "2/6"}', "1.5"
    )
    assert [history.values.value(int(code)) for code in history.argument] == [
        Decimal("1.5"),
        Decimal("1.5"),
        Fraction(1, 3),
        1.5,
    ]
    with pytest.raises(HistoryError, match="x is not a valid decimal"):
        read_json_numbers(tmp_path, '{"$decimal": "x"}')
