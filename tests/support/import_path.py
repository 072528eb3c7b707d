"""A fixture that keeps a test's simulated runs independent of the tests before it."""

from __future__ import annotations

import os
import sys

import pytest


@pytest.fixture(autouse=True)
def short_import_path(tmp_path_factory: pytest.TempPathFactory) -> None:
    """Remove the temporary folders of earlier tests from `sys.path`.

    The folder of each file that dscheck loads stays there, and a simulated client program inherits them all.
    Its imports then search hundreds of folders, which takes simulated seconds, and so gives another run.
    """
    temporary = os.path.join(tmp_path_factory.getbasetemp(), "")
    sys.path[:] = [folder for folder in dict.fromkeys(sys.path) if not str(folder).startswith(temporary)]
