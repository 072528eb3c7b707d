"""A process that tests with `is` whether a value was replaced by an equal one does not pass in silence."""

import pytest

from dscheck import HiddenState, Verdict, explore
from dscheck.checker.catalogue import load_class

TEMPLATE = """
import asyncio

from dscheck import Model, always, at, process, var


class Cache:
    def __init__(self, entry):
        self.entry = entry


class Subject(Model):
    held: {annotation} = var({initial})
    updates: int = var(0)

    @process
    {define} update(self):
        {prepare}
        seen = {entry}
        {pause}
        if {entry} is seen:
            self.updates += 1

    @process
    {define} touch(self):
        {prepare}
        {entry} = {new}

    @always
    def update_counts(self):
        return not at("done", self.update) or self.updates == 1
"""
HOLDERS = {
    "variable": ("tuple", "(0, 1)", "self.held"),
    "attribute": ("Cache", "Cache((0, 1))", "self.held.entry"),
    "shared object": ("Cache", "Cache((0, 1))", "held.entry"),
    "item": ("list", "[(0, 1)]", "self.held[0]"),
    "nested item": ("list", "[[(0, 1)]]", "self.held[0][0]"),
    "entry": ("dict", "{'a': (0, 1)}", "self.held['a']"),
    "nested entry": ("dict", "{'a': {'b': (0, 1)}}", "self.held['a']['b']"),
    "shared dict": ("dict", "{'a': (0, 1)}", "held['a']"),
}
KINDS = {
    "coroutine": {"define": "async def", "pause": "await asyncio.sleep(0)"},
    "generator": {"define": "def", "pause": "yield"},
}
pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("kind", KINDS),
    pytest.mark.parametrize("holder", HOLDERS),
]


def search(holder, kind, new, path):
    annotation, initial, entry = HOLDERS[holder]
    prepare = "held = self.held" if entry.startswith("held") else "pass"
    parts = {"annotation": annotation, "initial": initial, "entry": entry, "prepare": prepare}
    path.write_text(TEMPLATE.format(new=new.format(entry), **parts, **KINDS[kind]))
    return explore(load_class(path, "Subject")(), strict=True)


@pytest.mark.sampled(ci=3)
def test_an_equal_replacement_is_refused(holder, kind, tmp_path):
    with pytest.raises(HiddenState, match="`is`"):
        search(holder, kind, "({}[0], 1)", tmp_path / "subject.py")


@pytest.mark.sampled(ci=3)
def test_assigning_the_same_object_holds(holder, kind, tmp_path):
    assert search(holder, kind, "{}", tmp_path / "subject.py").verdict is Verdict.HOLDS
