"""Two threads get the same item: github.com/peter-wangxu/persist-queue/issues/19."""

import pytest
from persistqueue import SQLiteQueue

from dscheck.testing import concurrently, database, interleavings

db = database("sqlite")


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "data.db").symlink_to(db.path)  # the library fixes the file's name
    return str(tmp_path)


@interleavings(db)
def test_race(folder):
    queue = SQLiteQueue(folder, multithreading=True)
    queue.auto_commit = True  # the old release always commits, and has no such argument
    queue.put("first")
    queue.put("second")
    concurrently(queue.get, queue.get)
