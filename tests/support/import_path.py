"""The pytest plugin that keeps the imports of a test independent of the tests before it."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest


@pytest.fixture(autouse=True)
def short_import_path(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Remove the temporary folders of other tests from `sys.path`.

    The folder of each file that dscheck loads stays there, and subprocesses may inherit them all. A file in
    one can hide a standard module. A simulated client program searches hundreds of folders, which takes
    simulated seconds, and so gives another run.

    It is done after the test too, because the fixtures of the next module precede this one.
    """
    _remove_folders(tmp_path_factory.getbasetemp())
    yield
    _remove_folders(tmp_path_factory.getbasetemp())


def _remove_folders(parent: Path) -> None:
    prefix = os.path.join(parent, "")
    sys.path[:] = [folder for folder in dict.fromkeys(sys.path) if not str(folder).startswith(prefix)]
