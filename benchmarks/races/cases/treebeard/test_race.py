"""Two children get the same path: github.com/django-treebeard/django-treebeard/issues/53."""

import pytest
from shop.models import Category

from conftest import db
from dscheck.testing import concurrently, interleavings


def add(name):
    return Category.objects.get(name="books").add_child(name=name).path


@pytest.mark.django_db(transaction=True)
@interleavings(db)
def test_race():
    Category.add_root(name="books")
    concurrently(lambda: add("poetry"), lambda: add("drama"))
