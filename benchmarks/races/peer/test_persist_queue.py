from tempfile import mkdtemp

import frontrun
from persistqueue import SQLiteQueue

from support import check


def test_race(tmp_path):
    def setup():
        queue = SQLiteQueue(mkdtemp(dir=tmp_path), multithreading=True)
        queue.auto_commit = True  # the old release always commits, and has no such argument
        queue.put("first")
        queue.put("second")
        return queue, []

    def get(state):
        queue, items = state
        items.append(queue.get())

    def is_each_once(state):
        _, items = state
        return sorted(items) == ["first", "second"]

    check(frontrun.explore(setup, [get, get], is_each_once, trace_packages=["persistqueue.*"]))
