"""Runs are compared with serial orders up to their generated values, and otherwise exactly."""

from __future__ import annotations

import base64
import json
import pickle
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime
from decimal import Decimal
from itertools import permutations, product
from random import Random
from uuid import UUID

import pytest

from dscheck.testing.handlers.comparison import constraints
from dscheck.testing.handlers.comparison.outcomes import Outcome, freeze
from dscheck.testing.handlers.comparison.serial import SerialOutcomes
from dscheck.testing.handlers.comparison.tables import TableReader
from dscheck.testing.handlers.comparison.values import build_bag, build_record
from dscheck.testing.handlers.databases.base import Table, TimeToLive

NOW = 1_800_000_000.123456
DAY = 86400


def build_run(*results: object, start: float = NOW, keys: dict | None = None, **rows: list[dict]) -> Outcome:
    tables = [Table(name, table) for name, table in rows.items()]
    if keys is not None:
        tables.append(Table("keys", [{"key": key, "value": keys[key]} for key in keys], name_column="key"))
    labelled = {f"call {number}": freeze(result) for number, result in enumerate(results, 1)}
    return Outcome(labelled, tables, [], start, start + 0.05)


def learn(base: Outcome, probe: Outcome | None = None, ignore: tuple[str, ...] = ()) -> SerialOutcomes:
    serial = SerialOutcomes(ignore)
    serial.add(base, probe or base)
    return serial


def test_the_difference_is_from_the_nearest_order() -> None:
    def run(first: bool, second: bool, used: int) -> Outcome:
        return build_run(first, second, coupons=[{"code": "A", "used": used}])

    serial = learn(run(False, False, 0))
    serial.add(run(True, False, 1), run(True, False, 1))
    assert serial.compare(run(True, False, 1)) is None
    difference = serial.compare(run(True, True, 2))
    assert difference.lines == [
        "call 2 returns True; the nearest serial order gives False",
        "coupons.used is 2 in (code='A', used=2); the nearest serial order gives 1",
    ]
    assert difference.entry == "call returns True instead of False; coupons.used is 2 instead of 1"
    assert serial.list_liberties() == []


def test_true_is_not_one() -> None:
    assert learn(build_run(True)).compare(build_run(1))


def test_an_absent_result_is_not_compared() -> None:
    assert learn(build_run(1, 2)).compare(build_run(1)) is None


def test_rows_are_counted_but_not_ordered() -> None:
    one, two = {"n": 1}, {"n": 2}
    serial = learn(replace(build_run(log=[one, two]), initial=[Table("log", [one])]))
    assert serial.compare(build_run(log=[two, one])) is None
    assert serial.compare(build_run(log=[one, two, one])).entry == "log has an extra row (n=1)"
    assert serial.compare(build_run(log=[two])).entry == "log lacks row (n=1)"
    assert serial.compare(build_run(log=[one, two], new=[one])).entry == "new has an extra row (n=1)"
    assert len(serial.compare(build_run(log=[two] * 30)).lines) == 8


def test_tables_of_two_databases_may_have_one_name() -> None:
    def run(*counts: int) -> Outcome:
        return replace(build_run(), tables=[Table("stock", [{"n": count}]) for count in counts])

    assert learn(run(1, 2)).compare(run(0, 2)).entry == "stock.n is 0 instead of 1"


def build_shop(ids: tuple, references: tuple, results: tuple = (), *, is_sqlite: bool = False) -> Outcome:
    orders = [{"id": number, "user": user} for number, user in zip(ids, "ab", strict=True)]
    items = [{"of": number, "name": name, "count": 1} for number, name in zip(references, "xy", strict=True)]
    tables = [
        Table("orders", orders, {"id": "orders"} if is_sqlite else {}),
        Table("items", items, {"of": "orders"} if is_sqlite else {}),
    ]
    return replace(build_run(*results), tables=tables)


@pytest.mark.parametrize("is_sqlite", [False, True])
@pytest.mark.parametrize(
    "wrap", [int, str, "/orders/{}/".format, lambda n: {"id": n, "count": 1}, lambda n: (n, 1)]
)
def test_ids_are_renamed_consistently(is_sqlite: bool, wrap: Callable) -> None:
    def run(ids: tuple, references: tuple = (), results: tuple = ()) -> Outcome:
        return build_shop(ids, references or ids, tuple(map(wrap, results or ids)), is_sqlite=is_sqlite)

    serial = learn(run((1, 2)), run((1, 2) if is_sqlite else (1001, 1002)))
    assert serial.compare(run((2, 1))) is None
    assert serial.compare(run((5, 3))) is None
    assert serial.compare(run((1, 1)))
    assert serial.compare(run((2, 1), results=(1, 1)))
    assert serial.compare(run((1, 2), results=(2, 1)))
    assert "items.of" in serial.compare(run((1, 2), references=(2, 1))).entry
    assert "orders.id" in serial.list_liberties()[0]


def test_a_counter_that_equals_a_rowid_is_exact() -> None:
    def run(ids: tuple, stored: int, cached: str) -> Outcome:
        outcome = build_shop(ids, ids, is_sqlite=True)
        outcome.tables += build_run(totals=[{"orders": stored}], keys={"count": cached}).tables
        return outcome

    serial = learn(run((1, 2), 2, "2"))
    assert serial.compare(run((2, 1), 2, "2")) is None
    assert serial.compare(run((2, 1), 1, "2")).entry == "totals.orders is 1 instead of 2"
    assert serial.compare(run((2, 1), 2, "1")).entry == "count is 1 instead of 2"


def test_ids_of_different_generators_may_be_equal() -> None:
    serial = learn(build_run([1, 1], [2, 2]), build_run([1001, 2001], [1002, 2002]))
    assert serial.compare(build_run([1, 2], [2, 1])) is None
    assert serial.compare(build_run([1, 2], [2, 2]))


TOKENS = {
    "uuid": lambda random: UUID(int=random.getrandbits(128)),
    "hex": lambda random: random.randbytes(16).hex(),
    "base64": lambda random: base64.b64encode(random.randbytes(16)).decode(),
    "urlsafe": lambda random: base64.urlsafe_b64encode(random.randbytes(24)).decode(),
    "integer": lambda random: random.getrandbits(50),
}
WRAPPERS = {
    "plain": lambda token: token,
    "key": "session:{}:user".format,
    "prefix": "sk_live_{}".format,
    "url": "Open https://example.org/reset?token={}&n=1.".format,
    "json": lambda token: json.dumps({"token": str(token)}).encode(),
    "pickle": lambda token: pickle.dumps({"token": str(token)}),
    "field": lambda token: {str(token): 1},
}


@pytest.mark.parametrize(("kind", "wrapper"), list(product(TOKENS, WRAPPERS)))
def test_a_returned_token_must_be_the_stored_one(kind: str, wrapper: str) -> None:
    def run(returned: int, stored: int) -> Outcome:
        first, second = (TOKENS[kind](Random(seed)) for seed in (returned, stored))
        return build_run(first, users=[{"token": WRAPPERS[wrapper](second)}])

    for seed in range(0, 40, 4):
        serial = learn(run(seed, seed), run(seed + 1, seed + 1))
        assert serial.compare(run(seed + 2, seed + 2)) is None
        assert serial.compare(run(seed + 2, seed + 3))


def test_a_conflict_shows_which_values_should_be_equal() -> None:
    serial = learn(build_run("k3j4h5", "k3j4h5"), build_run("p0o9i8", "p0o9i8"))
    assert serial.compare(build_run("k3j4h5", "z1x2c3")).lines == [
        "the generated values in call() are repeated or linked differently",
        "call 1 returns 'k3j4h5'",
        "  the nearest serial order gives <value 1>",
        "call 2 returns 'z1x2c3'",
        "  the nearest serial order gives <value 1>",
    ]


@pytest.mark.parametrize("stale", ["old-token", "denied", "", None])
def test_a_constant_is_no_new_token(stale: object) -> None:
    def run(token: object) -> Outcome:
        return build_run("denied", users=[{"token": token}])

    serial = learn(replace(run("k3j4h5g6"), initial=run("old-token").tables), run("p0o9i8u7"))
    assert serial.compare(run("z1x2c3v4")) is None
    assert serial.compare(run(stale))


def test_an_entry_has_no_generated_values() -> None:
    def run(*seeds: int) -> Outcome:
        tokens = {seed: TOKENS["urlsafe"](Random(seed)) for seed in seeds}
        rows = [
            {"id": seed, "token": token, "at": NOW + seed / 1e6, "n": 5} for seed, token in tokens.items()
        ]
        return build_run(payments=rows, keys={f"job:{token}": "new" for token in tokens.values()})

    serial = learn(run(1), run(1001))
    assert {serial.compare(run(seed, seed + 1)).entry for seed in range(1, 9)} == {
        "keys has an extra key job:*: ('new'); payments has an extra row (id=*, token=*, at=*, n=5)"
    }


TIMES = {
    "seconds": int,
    "float": float,
    "decimal": Decimal,
    "milliseconds": lambda time: str(int(time * 1e3)),
    "nanoseconds": lambda time: int(time * 1e9),
    "stream": lambda time: f"{int(time * 1e3)}-0",
    "key": lambda time: f"rate:{int(time)}:a",
    "datetime": lambda time: datetime.fromtimestamp(time, UTC),
    "iso": lambda time: f"paid at {datetime.fromtimestamp(time, UTC).isoformat()}.",
    "sqlite": lambda time: f"{datetime.fromtimestamp(time, UTC):%Y-%m-%d %H:%M:%S}",
    "pickle": lambda time: pickle.dumps(datetime.fromtimestamp(time, UTC)),
}


@pytest.mark.parametrize("is_from_body", [False, True])
@pytest.mark.parametrize("kind", TIMES)
def test_times_are_compared_by_their_offsets(kind: str, is_from_body: bool) -> None:
    def run(start: float, days: int) -> Outcome:
        outcome = build_run(start=start, plans=[{"expires": TIMES[kind](start + 0.02 + days * DAY)}])
        return replace(outcome, initial=outcome.tables if is_from_body else [])

    serial = learn(run(NOW, 60), run(NOW + 0.1, 60))
    assert serial.compare(run(NOW + 77.7, 60)) is None
    assert serial.compare(run(NOW + 77.7, 30))
    assert serial.list_liberties()[0].startswith("as times: plans.expires")


def build_expiring(start: float, seconds: float | None) -> Outcome:
    return build_run(start=start, locks=[{"expires": seconds is not None and TimeToLive(seconds)}])


@pytest.mark.parametrize(
    ("seconds", "matches"), [(600, True), (599, True), (500, True), (550, False), (700, False), (None, False)]
)
def test_a_time_to_live_is_a_duration_or_ends_at_a_time(seconds: float | None, matches: bool) -> None:
    serial = learn(build_expiring(NOW, 600), build_expiring(NOW + 0.1, 599.99))
    assert (serial.compare(build_expiring(NOW + 100, seconds)) is None) == matches


def test_a_random_time_to_live_must_only_exist() -> None:
    serial = learn(build_expiring(NOW, 600), build_expiring(NOW, 640))
    assert serial.compare(build_expiring(NOW, 9)) is None
    assert serial.compare(build_expiring(NOW, None))
    for seconds, fields in (9, {"locks.expires"}), (599.9, set()):
        assert serial.compare(run := build_expiring(NOW, seconds)) is None
        assert serial.find_doubtful_fields(run) == fields


@pytest.mark.parametrize(
    "values", [(0.013, 0.017, 2.5), (3, 5, 3), ("took 0.1 s", "took 0.25 s", "took 3 s")]
)
def test_a_varying_duration_is_not_compared(values: tuple) -> None:
    base, probe, run = (build_run({"took": value, "n": 1}) for value in values)
    serial = learn(base, probe)
    assert serial.compare(run) is None
    assert serial.compare(build_run({"took": None, "n": 1}))
    assert serial.compare(build_run({"took": values[0], "n": 2})).entry == "call().n is 2 instead of 1"
    assert serial.find_doubtful_fields(run) == (set() if values[0] == values[2] else {"call().took"})


def test_random_choices_may_repeat() -> None:
    base = build_run("orange", "orange")
    assert learn(base, build_run("purple", "yellow")).compare(base) is None


def test_a_random_number_of_keys_leaves_the_others_compared() -> None:
    serial = learn(build_run(keys={"n": "2"}), build_run(keys={"n": "2", "sample": "a"}))
    assert serial.compare(build_run(keys={"n": "2", "sample": "b"})) is None
    assert serial.compare(build_run(keys={"n": "1"}))


def test_ignore() -> None:
    def run(noise: int, kept: int = 0) -> Outcome:
        keys = {f"{noise}:cache": 1, "n": kept}
        return build_run(log=[{"n": noise}], users=[{"seen": noise, "n": kept}], keys=keys)

    serial = learn(run(1), ignore=("log", "*.seen", "*e", "typo"))
    assert serial.compare(run(2)) is None
    assert serial.compare(run(2, 1)).entry == "n is 1 instead of 0; users.n is 1 instead of 0"
    assert list(map(str, serial.build_account().left_out)) == ["ignore='typo' (it matched nothing)"]


def build_graph(edges: list[tuple], skip: int = 0) -> Outcome:
    return build_run(edges=[{"a": a + skip, "b": b + skip, "kind": kind} for a, b, kind in edges])


def test_the_limit_of_the_search_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    ring = [(1, 2, 0), (2, 3, 0), (3, 4, 0), (4, 1, 0)]
    pairs = build_graph([(1, 2, 0), (2, 1, 0), (3, 4, 0), (4, 3, 0)])
    serial = learn(build_graph(ring), build_graph(ring, 1000))
    assert serial.compare(pairs)
    monkeypatch.setattr(constraints, "MAX_WORK", 1)
    assert serial.compare(pairs) is None
    assert [doubt.name for doubt in serial.build_account().doubts] == ["unchecked-links"]


def test_a_duplicate_among_many_similar_rows_is_found() -> None:
    base, probe, run = (
        build_run(tickets=[{"id": number} for number in numbers])
        for numbers in (range(1, 16), range(1001, 1016), [1, *range(1, 15)])
    )
    assert learn(base, probe).compare(run)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_verdicts_are_those_of_trying_every_renaming(seed: int) -> None:
    random, ids = Random(seed), range(1, 5)

    def draw_edge() -> tuple:
        return random.choice(ids), random.choice(ids), random.choice([1, 1, 2])

    def rename(edges: list[tuple], names: tuple) -> list[tuple]:
        return sorted((names[a - 1], names[b - 1], kind) for a, b, kind in edges)

    verdicts = []
    for _ in range(60):
        size = random.randint(1, 6)
        orders = [[draw_edge() for _ in range(size)] for _ in range(2)]
        serial = SerialOutcomes()
        for edges in orders:
            serial.add(build_graph(edges), build_graph(random.sample(edges, size), 1000))
        allowed = [rename(edges, names) for edges in orders for names in permutations(ids)]
        for _ in range(5):
            edges = random.sample(random.choice(allowed), size)
            if random.random() < 0.7:
                edges[0] = draw_edge()
            verdicts.append(sorted(edges) in allowed)
            assert (serial.compare(build_graph(edges)) is None) == verdicts[-1], (orders, edges)
    assert 0.2 < sum(verdicts) / len(verdicts) < 0.8


@pytest.mark.parametrize(
    "results",
    [
        ("10 left", "20 left", "30 left"),
        ("ok", "INSUFFICIENT_FUNDS", "ACCOUNT_IS_SUSPENDED"),
        (None, "ConstraintViolation", "SerializationFailure"),
        (None, [0] * 50, [0] * 49 + [1]),
        (None, KeyError(), ValueError()),
    ],
)
def test_different_outcomes_have_different_entries(results: tuple) -> None:
    base, first, second = map(build_run, results)
    assert learn(base).compare(first).entry != learn(base).compare(second).entry


def test_a_table_is_read_the_same_whatever_was_read_before() -> None:
    random, reader = Random(0), TableReader(["t.noise"])
    for _ in range(100):
        cells = random.choices([1, 2, "a", [1], float("nan")], k=random.randrange(5))
        table = Table("t", [{"n": cell, "noise": random.randrange(2)} for cell in cells])
        assert reader.read([table]) == {
            "t": build_bag(build_record("", {"n": freeze(cell)}) for cell in cells)
        }


def test_a_text_may_have_a_rowid_and_a_count() -> None:
    def run(*ids: int) -> Outcome:
        return build_shop(ids, ids, tuple(f"order {number} has 1 item" for number in ids), is_sqlite=True)

    assert learn(run(1, 2)).compare(run(2, 1)) is None


def test_an_entry_has_the_count_beside_an_id() -> None:
    serial = learn(build_run((1, 1)), build_run((1001, 1)))
    assert serial.compare(build_run((2, 2))).entry == "call()[1] is 2 instead of 1"
    assert serial.list_liberties() == ["up to renaming: call()[0]"]
