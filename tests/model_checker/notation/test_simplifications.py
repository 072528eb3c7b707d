"""A result lists the simplifications of its nodes that matter to the model, and no others."""

import pytest

from dscheck import (
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    budget,
    choose,
    explore,
    param,
    prove,
    simplification,
    var,
)

pytestmark = pytest.mark.slow

KEEPS_DATA = "disk1 and disk2 lose nothing in a crash (add a cache)"


class Disk(Node):
    is_full: bool = var(False)
    spares: int = var(0)

    def write(self, *, direct=False):
        self.is_full = True

    @simplification("{self} lose nothing in a crash", remedy="add a cache")
    def _keeps_data(self, usage):
        return usage.can_happen("crash")

    @simplification("the spares of {self} never fail")
    def _has_perfect_spares(self, usage):
        return self.spares > 0

    @simplification()
    def _has_no_sectors(self, usage):
        raise AssertionError("it only documents a difference")


class Storage(Model):
    crashes: int = budget("crash", 0)
    spares: int = param(0)
    disk_class = Disk

    def setup(self):
        self.make(self.disk_class, 2, "disk")[1].spares = choose([0, self.spares])

    @action
    def fill(self, disk: Disk):
        disk.write()

    @always
    def spares_are_counted(self):
        return all(disk.spares <= self.spares for disk in self.all(Disk))


@pytest.mark.parametrize("check", [explore, prove])
def test_an_assumption_is_listed_once_and_only_if_its_condition_holds(check):
    assert check(Storage()).account.assumptions == ("no crashes",)
    assert check(Storage(crashes=1)).account.assumptions == (KEEPS_DATA,)


def test_the_condition_is_tried_in_each_initial_state_of_each_node():
    assert "the spares of disk2 never fail" in explore(Storage(spares=1)).account.assumptions


@pytest.mark.parametrize(("override", "is_listed"), [(None, False), (lambda self, usage: True, True)])
def test_a_subclass_removes_a_simplification_or_changes_its_condition(override, is_listed):
    class Changed(Storage):
        disk_class = type("OtherDisk", (Disk,), {"_keeps_data": override})

    for crashes in (0, 1):
        assert (KEEPS_DATA in explore(Changed(crashes=crashes)).account.assumptions) == is_listed


@pytest.mark.parametrize("check", [explore, prove])
def test_a_doubt_depends_on_the_names_in_the_code(check):
    class AlignedDisk(Disk):
        @simplification("{self} accept any alignment", is_doubt=True)
        def _ignores_alignment(self, usage):
            return usage.mentions("direct")

    class Buffered(Storage):
        disk_class = AlignedDisk

    class Direct(Buffered):
        def fill(self, disk: Disk):
            disk.write(direct=True)

    assert check(Buffered(), strict=True).verdict is Verdict.HOLDS
    result = check(Direct())
    assert result.verdict is Verdict.UNDECIDED
    assert result.account.obstacle == "disk1 and disk2 accept any alignment"
    assert check(Direct(), accept="simplified:ignores_alignment").verdict is Verdict.HOLDS


def test_the_decorator_needs_its_brackets():
    with pytest.raises(ModelError, match="needs the assumption"):
        simplification(lambda self, usage: True)
