"""The examples in docstrings, which begin with `>>>`, print what they show."""

from __future__ import annotations

import doctest
import linecache
from importlib import import_module

import pytest

from support.source_tree import list_modules

WITH_EXAMPLES = [name for name, path in list_modules().items() if ">>> " in path.read_text("utf-8")]


@pytest.mark.parametrize("name", WITH_EXAMPLES)
def test_examples_are_true(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    # doctest checks every cached file again. Clearing the cache would lose the entries that have no file.
    monkeypatch.setattr(linecache, "cache", {})
    flags = doctest.ELLIPSIS | doctest.NORMALIZE_WHITESPACE
    failed, attempted = doctest.testmod(import_module(name), verbose=False, optionflags=flags)
    assert attempted
    assert not failed
