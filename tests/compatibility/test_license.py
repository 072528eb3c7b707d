"""The license that the package declares is in the repository and in the distribution."""

from __future__ import annotations

import tomllib
from hashlib import sha256
from importlib.metadata import distribution

import pytest

from support.source_tree import ROOT

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
APACHE_2 = "cfc7749b96f63bd31c3c42b5c471bf756814053e847c10f3eb003417bc523d30"
"""The SHA-256 of the unmodified text."""


def test_the_declared_license_is_in_the_repository():
    assert (PROJECT["license"], PROJECT["license-files"]) == ("Apache-2.0", ["LICENSE"])
    assert sha256((ROOT / "LICENSE").read_text("utf-8").encode()).hexdigest() == APACHE_2


def test_the_installed_distribution_has_the_license():
    installed = distribution("dscheck")
    if installed.version != PROJECT["version"]:
        pytest.skip(f"the installed metadata is of {installed.version}: install dscheck again")
    assert installed.read_text("licenses/LICENSE") == (ROOT / "LICENSE").read_text("utf-8")
