"""Records the dependences on the order of a set, which a result does not show once they are searched."""

from contextlib import contextmanager
from unittest.mock import patch

from dscheck.checker.rules import system
from dscheck.checker.rules.audits.set_dependences import SetOrderFindings


@contextmanager
def recording_dependences():
    """Yield a set, which has those of all searches once the block has ended."""
    found, created = set(), []

    def create():
        created.append(SetOrderFindings())
        return created[-1]

    with patch.object(system, "SetOrderFindings", create):
        yield found
    found.update(dependence for findings in created for dependence in findings.dependences)
