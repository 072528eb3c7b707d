"""The result of a handler is copied with its data, and without running its code."""

from __future__ import annotations

import pickle
import sqlite3
import subprocess
import sys
from contextlib import closing
from dataclasses import dataclass, field
from http import HTTPStatus

import pytest

from dscheck.testing.handlers.comparison.outcomes import Outcome, format_value, freeze
from dscheck.testing.handlers.comparison.serial import SerialOutcomes


@dataclass
class Receipt:
    total: int
    attempts: int = field(default=0, compare=False)


class Cart:
    def __init__(self) -> None:
        self.items = ["book"]
        self._total = 3
        self._cache = 1

    @property
    def total(self) -> int:
        pytest.fail("a property ran")


class Unloadable:
    def __reduce__(self) -> tuple:
        return sys.exit, (1,)


def build_run(result: object) -> Outcome:
    return Outcome({"get": freeze(result)}, [], [], 1.8e9, 1.8e9)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ({"b": {2, 1}, "a": (None, 1.5)}, "{'a': (None, 1.5), 'b': {1, 2}}"),
        (Receipt(3), "Receipt(total=3)"),
        (Cart(), "Cart(items=['book'], total=3)"),
        (KeyError("order 17"), "KeyError(message='order 17')"),
        (HTTPStatus.OK, "HTTPStatus.OK"),
        (KeyError, "KeyError"),
        ("eyJhbGciOiJIUzI1NiJ9.eyJleHAiOjF9.c2ln", "jwt({'exp': 1})"),
        (float("nan"), "nan"),
        ("[no JSON", "'[no JSON'"),
        (b"\x80\x04\xff.", r"b'\x80\x04\xff.'"),
        (pickle.dumps(Unloadable(), 4), "pickle('sys', 'exit', STACK_GLOBAL, 1, TUPLE1, REDUCE)"),
    ],
)
def test_values(value: object, text: str) -> None:
    assert format_value(freeze(value)) == text
    assert len({freeze(value), freeze(value)}) == 1


def test_a_cycle_is_copied() -> None:
    items: list = [1]
    items.append(items)
    frozen = freeze(items)
    items.clear()
    assert format_value(frozen) == "[1, ...]"


def test_objects_that_all_refer_to_each_other_are_not_copied_for_every_path() -> None:
    lists: list[list] = [[] for _ in range(20)]
    for items in lists:
        items += lists
    assert format_value(freeze(lists)).startswith("[[..., [")


def test_a_shared_part_equals_its_copies() -> None:
    part = {"n": [1]}
    assert freeze([part, part]) == freeze([{"n": [1]}, {"n": [1]}])


def test_a_cursor_is_not_consumed_and_is_reported() -> None:
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.row_factory = sqlite3.Row
        cursor = connection.execute("SELECT 1 AS n")
        serial = SerialOutcomes()
        serial.add(build_run(cursor), build_run(cursor))
        assert [omission.what for omission in serial.build_account().left_out] == ["the data of get()"]
        assert format_value(freeze(cursor.fetchall())) == "[Row(n=1)]"


@pytest.mark.slow
def test_instances_of_sqlalchemy_are_compared_in_what_both_have_loaded() -> None:
    sqlalchemy = pytest.importorskip("sqlalchemy")
    orm = pytest.importorskip("sqlalchemy.orm")

    class User(orm.declarative_base()):
        __tablename__ = "users"
        id = sqlalchemy.Column(sqlalchemy.Integer, primary_key=True)
        name = sqlalchemy.Column(sqlalchemy.String)

    engine = sqlalchemy.create_engine("sqlite://")
    User.metadata.create_all(engine)
    with orm.Session(engine) as session:
        session.add(user := User(name="a"))
        session.commit()
        expired = build_run(user)
        assert not session.in_transaction()
        row = session.execute(sqlalchemy.select(User)).one()
        assert format_value(freeze(row)) == "Row(User=User(id=1, name='a'))"
        serial = SerialOutcomes()
        serial.add(build_run(user), build_run(user))
    engine.dispose()
    assert serial.compare(expired) is None
    assert serial.compare(build_run(User(id=1, name="b"))).entry == "get().name is 'b' instead of 'a'"


DJANGO = """
import django
from django.conf import settings
settings.configure()
django.setup()
from django import http
from django.db import models
from django.utils.functional import SimpleLazyObject
from dscheck.testing.handlers.comparison.outcomes import format_value, freeze

class Coupon(models.Model):
    class Meta:
        app_label = "shop"

lazy = SimpleLazyObject(Coupon.objects.get)
responses = http.JsonResponse({"a": 1}, status=409), http.HttpResponseRedirect("/a")
for value in Coupon(id=3), Coupon.objects.all(), lazy, *responses:
    print(format_value(freeze(value)))
"""


@pytest.mark.slow
def test_objects_of_django_are_read_without_a_database() -> None:
    pytest.importorskip("django")
    assert subprocess.check_output([sys.executable, "-c", DJANGO], text=True).splitlines() == [
        "Coupon(id=3)",
        "<QuerySet>",
        "<SimpleLazyObject>",
        "JsonResponse(status=409, body={'a': 1})",
        "HttpResponseRedirect(status=302, body='', location='/a')",
    ]
