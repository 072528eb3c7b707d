"""A schedule for each anomaly in Martin Kleppmann's Hermitage, and the levels that allow it."""

from collections.abc import Callable
from typing import NamedTuple

from services.sql_programs import COMMIT, LEVELS, ROLLBACK, Client, Delete, Insert, Select, Update


class Anomaly(NamedTuple):
    transactions: list[tuple]
    order: str
    """The client of each statement. One that waits is passed over."""
    is_shown: Callable
    """It gets the results of each client, and the final rows."""

    def list_outcomes(self, run, level):
        program = tuple(Client(level, operations) for operations in self.transactions)
        return run(program, tuple(map(int, self.order)))

    def occurs(self, outcomes):
        return any(
            self.is_shown(*results, rows)
            for results, rows in outcomes
            if not any(isinstance(result, str) for client in results for result in client)
        )


def read(id_):
    return Select(f"id = {id_}")


def write(id_, v):
    return Update(f"v = {v}", f"id = {id_}")


def values(rows):
    return [v for _, _, v in rows]


ANOMALIES = {
    "G0": Anomaly(
        [(write(1, 3), write(2, 3), COMMIT), (write(1, 4), write(2, 4), COMMIT)],
        "011001",
        lambda a, b, rows: len(set(values(rows))) > 1,
    ),
    "G1a": Anomaly(
        [(write(1, 3), ROLLBACK), (read(1), COMMIT)], "0101", lambda a, b, rows: values(b[0]) == [3]
    ),
    "G1b": Anomaly(
        [(write(1, 3), write(1, 4), COMMIT), (read(1), COMMIT)],
        "01001",
        lambda a, b, rows: values(b[0]) == [3],
    ),
    "G1c": Anomaly(
        [(write(1, 3), read(2), COMMIT), (write(2, 4), read(1), COMMIT)],
        "010101",
        lambda a, b, rows: values(a[1] + b[1]) == [4, 3],
    ),
    "OTV": Anomaly(
        [(write(1, 3), write(2, 3), COMMIT), (write(1, 4), write(2, 4), COMMIT), (Select(), COMMIT)],
        "00102112",
        lambda a, b, c, rows: values(c[0]) == [4, 3],
    ),
    "PMP": Anomaly(
        [(Select("v = 3"), Select("v >= 2"), COMMIT), (Insert(3, None, 3), COMMIT)],
        "01100",
        lambda a, b, rows: not a[0] and values(a[1]) == [2, 3],
    ),
    "PMP-write": Anomaly(
        [(Select("v = 2"), Delete("v = 2"), COMMIT), (Update("v = v + 1", "TRUE"), COMMIT)],
        "01010",
        lambda a, b, rows: a[0] == ((2, 20, 2),) and (2, 20, 3) in rows,
    ),
    "P4": Anomaly([(read(1), write(1, 2), COMMIT)] * 2, "010101", lambda a, b, rows: a[0] == b[0]),
    "G-single": Anomaly(
        [(read(1), read(2), COMMIT), (write(1, 3), write(2, 3), COMMIT)],
        "011100",
        lambda a, b, rows: values(a[0] + a[1]) == [1, 3],
    ),
    "G-single-write": Anomaly(
        [(read(1), Delete("v = 2"), COMMIT), (write(1, 3), write(2, 3), COMMIT)],
        "011100",
        lambda a, b, rows: values(a[0]) == [1] and a[1] == 0,
    ),
    "G2-item": Anomaly(
        [(Select(), write(1, 3), COMMIT), (Select(), write(2, 3), COMMIT)],
        "010101",
        lambda a, b, rows: a[0] == b[0],
    ),
    "G2": Anomaly(
        [(Select("v = 3"), Insert(None, None, 3), COMMIT)] * 2,
        "010101",
        lambda a, b, rows: not a[0] and not b[0],
    ),
    "G2-read-only": Anomaly(
        [(Select(), write(1, 5), COMMIT), (write(2, 3), COMMIT), (Select(), COMMIT)],
        "0112200",
        lambda a, b, c, rows: values(a[0]) == [1, 2] and values(c[0]) == [1, 3],
    ),
}
_SNAPSHOT_ISOLATION = {"G2-item", "G2", "G2-read-only"}
_INNODB_REPEATABLE_READ = _SNAPSHOT_ISOLATION | {"PMP-write", "P4", "G-single-write"}
_READ_COMMITTED = _INNODB_REPEATABLE_READ | {"PMP", "G-single"}
ALLOWED = {
    ("postgres", "read committed"): _READ_COMMITTED,
    ("postgres", "repeatable read"): _SNAPSHOT_ISOLATION,
    ("mariadb", "read uncommitted"): _READ_COMMITTED | {"G1a", "G1b", "G1c", "OTV"},
    ("mariadb", "read committed"): _READ_COMMITTED,
    ("mariadb", "repeatable read"): _INNODB_REPEATABLE_READ,
    ("mariadb-snapshot", "read committed"): _READ_COMMITTED,
    ("mariadb-snapshot", "repeatable read"): _SNAPSHOT_ISOLATION,
    **{(product, "serializable"): set() for product in LEVELS},
}
ALLOWED_WITH_AN_INDEX = {("mariadb-snapshot", "repeatable read"): {"G-single-write"}}
"""Through an index on `v`, a delete does not visit the row that has changed."""
