"""The parts of the relay for MySQL that need no server."""

import struct
from math import inf

import pytest

from dscheck.testing.handlers.databases.mysql.packets import Stream
from dscheck.testing.handlers.databases.mysql.statements import Statement, bind, split
from dscheck.testing.handlers.databases.mysql.values import Prepared


@pytest.mark.parametrize("size", [0, 300, pytest.param(0xFFFFFF, marks=pytest.mark.slow)])
def test_payload_is_taken_only_when_complete(size):
    sender, receiver = Stream(), Stream()
    data = sender.frame(b"a" * size)
    receiver.input += data[:-1]
    assert receiver.take() is None
    receiver.input += data[-1:]
    assert receiver.take() == b"a" * size
    assert receiver.sequence == sender.sequence


@pytest.mark.parametrize(
    "parts",
    [
        ["BEGIN", " SELECT 'ß;\\'', `;` /* ; */", "COMMIT; "],
        ["DO 1", " CREATE PROCEDURE p() BEGIN DO 1; END; CALL p()"],
        ["/*!50003 CREATE*/ /*!50003 TRIGGER t BEFORE INSERT ON a FOR EACH ROW BEGIN DO 1; END */"],
    ],
)
def test_query_is_split_into_statements(parts):
    assert split(";".join(parts)) == parts


@pytest.mark.parametrize(
    "text", ["set names utf8", "SELECT VERSION(), @@sql_mode", "/* from */ SELECT 'f()'", "SAVEPOINT `a`"]
)
def test_statement_is_local(text):
    assert Statement(text).is_local


@pytest.mark.parametrize(
    "text",
    [
        "SET @a = (SELECT a FROM t)",
        "SELECT `take` ()",
        "SELECT NEXT VALUE FOR s",
        "SELECT 1 /*!50000 FROM t */",
        "SET STATEMENT max_statement_time = 1 FOR UPDATE t SET a = 1",
        "START TRANSACTION WITH CONSISTENT SNAPSHOT",
        "BEGIN NOT ATOMIC DELETE FROM t; END",
    ],
)
def test_statement_is_always_a_step(text):
    assert not Statement(text).is_local
    assert not Statement(text).may_end_transaction


def test_named_lock():
    lock = Statement("select get_lock(concat('a,', 1), -1) = 1").find_named_lock()
    assert lock == ("concat('a,', 1)", inf, "select get_lock(concat('a,', 1), 0) = 1")
    assert Statement("SELECT GET_LOCK(name, 1) FROM t").find_named_lock() is None


def test_parameters_are_put_inline():
    prepared = Prepared("DO '?', ?, ?, ?, ?, ?", 5)
    start, types = bytes(10) + b"\x02", struct.pack("<5H", 3, 3, 253, 5, 12)
    values = struct.pack("<i4pdBH5B", -1, b"a'b", 0.5, 7, 2020, 1, 2, 3, 4, 5)
    for payload in (start + b"\x01" + types + values, start + b"\x00" + values):
        text = bind(prepared.text, prepared.read_parameters(payload))
        assert text == "DO '?', -1, NULL, 'a''b', 0.5, '2020-01-02 03:04:05'"
