"""Former module paths and the former method names of a cluster keep working."""

from __future__ import annotations

from importlib import import_module

import pytest

from dscheck._compat.moved import MOVED, current_path
from dscheck.common.cluster import Cluster


@pytest.mark.sampled(7)
@pytest.mark.parametrize("former", MOVED)
def test_former_path_gives_the_same_module(former):
    assert import_module(former) is import_module(current_path(former))
    assert import_module(former).__name__ == current_path(former) != former


def test_submodule_of_a_moved_package_is_not_loaded_twice():
    from dscheck.checker.specifications import register

    from dscheck.specifications.register import Register

    assert register.Register is Register


def test_missing_submodule_of_a_moved_package_is_an_import_error():
    with pytest.raises(ModuleNotFoundError):
        import_module("dscheck.checker.consistency.nothing")


def test_cluster_method_overridden_under_its_former_name_is_called():
    class Doubling(Cluster):
        def hire(self, count, make, *arguments):
            return super().hire(2 * count, make, *arguments)

    assert Doubling(1).spawn(1, list) == Doubling(1).hire(1, list) == [[], []]
